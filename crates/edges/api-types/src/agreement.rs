//! History of whether the nodes listed the same instances.

use crate::dates::{parse_rfc3339, rfc3339};
use base::NodeId;
use edge::Disagreement;
use membership::Names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Periods in which the nodes listed different instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Agreement {
    /// Start of the time range that the response covers.
    pub since: String,
    /// End of the time range that the response covers.
    pub until: String,
    /// Whether all nodes listed the same instances at `until`. False if a node did not answer.
    pub agree: bool,
    /// Each member, with the periods in which it differed from the main group. The main group is a
    /// large set of nodes that all listed the same instances.
    pub nodes: Vec<NodeAgreement>,
    /// Pairs of nodes that differed. Two nodes without a link cannot compare their lists, and count
    /// as equal only while a third node matches both.
    pub pairs: Vec<PairAgreement>,
    /// Nodes that did not answer. Their differences are still included as far as the other nodes
    /// have recorded them.
    pub silent: Vec<String>,
}

/// Periods in which a node's instance lists differed from those of the main group of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeAgreement {
    /// Name of the node.
    pub node: String,
    /// The periods, oldest first.
    pub differed: Vec<Span>,
    /// Time since which the node's own records are available. A node loses its records when it
    /// restarts, so any earlier differences were reported by other nodes. Absent if the node did
    /// not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_since: Option<String>,
}

/// Periods in which two nodes listed different instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PairAgreement {
    /// Names of both nodes.
    pub nodes: [String; 2],
    /// The periods, oldest first.
    pub differed: Vec<Span>,
}

/// Period of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Span {
    /// Start of the period.
    pub from: String,
    /// End of the period. Absent if the nodes still differed at the response's `until`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// Period of time in Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    /// Start.
    pub from_ms: u64,
    /// End, or `u64::MAX` if the period has not ended.
    pub to_ms: u64,
}

/// Names of two nodes, in order.
type Pair = (String, String);

/// Time by which the records of nodes that ran all the time can begin apart, because their clocks
/// differ.
const START_TOLERANCE_MS: u64 = 5_000;

/// Time after its start in which a node reports no difference, even with a node that is down.
const UNRECORDED_MS: u64 =
    (edge::DISAGREEMENT_GRACE.as_millis() + edge::DISAGREEMENT_MIN.as_millis()) as u64;

impl Agreement {
    /// Agreement of `node` with its `peers`, from its own records.
    pub fn of_node(
        node: NodeId,
        peers: &BTreeMap<NodeId, Vec<Disagreement>>,
        period: Period,
        names: &Names,
    ) -> Self {
        let own = names.of(node);
        let mut members: Members = peers.keys().map(|peer| (names.of(*peer), None)).collect();
        members.insert(own.clone(), Some(period.from_ms));
        let pairs = peers.iter().map(|(peer, disagreements)| {
            let periods = disagreements.iter().filter_map(|one| {
                let to_ms = one.to_ms.filter(|to| *to <= period.to_ms).unwrap_or(u64::MAX);
                let from_ms = one.from_ms.max(period.from_ms);
                (from_ms < to_ms.min(period.to_ms)).then_some(Period { from_ms, to_ms })
            });
            (ordered(&own, &names.of(*peer)), periods.collect())
        });
        Self::new(period, &members, pairs.collect(), Vec::new())
    }

    /// Merges the answers of several nodes. Two nodes differed if at least one of them has recorded
    /// a difference.
    pub fn of_parts(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let moment = |text: &str| parse_rfc3339(text).unwrap_or_default();
        let mut members: Members = silent.iter().map(|node| (node.clone(), None)).collect();
        let mut pairs: BTreeMap<Pair, Vec<Period>> = BTreeMap::new();
        let mut period = Period { from_ms: u64::MAX, to_ms: 0 };
        for part in parts {
            period.from_ms = period.from_ms.min(moment(&part.since));
            period.to_ms = period.to_ms.max(moment(&part.until));
            for NodeAgreement { node, known_since, .. } in part.nodes {
                let known = members.entry(node).or_default();
                *known = known.or(known_since.as_deref().map(moment));
            }
            for PairAgreement { nodes: [a, b], differed } in part.pairs {
                let spans = differed.iter().map(|span| Period {
                    from_ms: moment(&span.from),
                    to_ms: span.to.as_deref().map_or(u64::MAX, moment),
                });
                pairs.entry(ordered(&a, &b)).or_default().extend(spans);
            }
        }
        Self::new(period, &members, pairs, silent)
    }

    fn new(
        period: Period,
        members: &Members,
        mut pairs: BTreeMap<Pair, Vec<Period>>,
        silent: Vec<String>,
    ) -> Self {
        pairs.values_mut().for_each(unite);
        remove_indirect_matches(&mut pairs, members, period);
        pairs.retain(|_, periods| !periods.is_empty());
        let nodes = differing(members, &pairs, period);
        let has_ended = nodes.values().flatten().all(|differed| differed.to_ms < u64::MAX);
        let node = |(node, periods): (&str, Vec<Period>)| NodeAgreement {
            node: node.to_owned(),
            differed: periods.into_iter().map(Span::from).collect(),
            known_since: members[node].map(rfc3339),
        };
        Self {
            since: rfc3339(period.from_ms),
            until: rfc3339(period.to_ms),
            agree: has_ended && silent.is_empty(),
            nodes: nodes.into_iter().map(node).collect(),
            pairs: pairs.into_iter().map(PairAgreement::from).collect(),
            silent,
        }
    }
}

/// Each member, with the time at which its own records begin. `None` if they are missing.
type Members = BTreeMap<String, Option<u64>>;

fn ordered(a: &str, b: &str) -> Pair {
    (a.min(b).to_owned(), a.max(b).to_owned())
}

/// Sorts periods, and merges those that overlap or are adjacent.
fn unite(periods: &mut Vec<Period>) {
    periods.sort_unstable();
    periods.dedup_by(|next, last| {
        let overlaps = next.from_ms <= last.to_ms;
        if overlaps {
            last.to_ms = last.to_ms.max(next.to_ms);
        }
        overlaps
    });
}

/// Removes the times in which both nodes of a pair matched a third node. A node records the lack of
/// a match, which is no difference if only the link of the pair is broken.
fn remove_indirect_matches(
    pairs: &mut BTreeMap<Pair, Vec<Period>>,
    members: &Members,
    period: Period,
) {
    let all: Vec<Pair> = pairs.keys().cloned().collect();
    for (third, known_since) in members {
        let Some(known_since) = *known_since else { continue };
        let is_new = known_since > period.from_ms.saturating_add(START_TOLERANCE_MS);
        let unrecorded = is_new.then(|| Period { from_ms: 0, to_ms: known_since + UNRECORDED_MS });
        for pair in all.iter().filter(|(a, b)| a != third && b != third) {
            let differed = [&pair.0, &pair.1].map(|node| pairs.get(&ordered(node, third)));
            let mut unmatched: Vec<Period> =
                differed.into_iter().flatten().flatten().copied().chain(unrecorded).collect();
            unite(&mut unmatched);
            let remaining = intersect(&pairs[pair], &unmatched);
            pairs.insert(pair.clone(), remaining);
        }
    }
}

/// The times that are in both lists. Each list must be sorted, and free of overlaps.
fn intersect(periods: &[Period], others: &[Period]) -> Vec<Period> {
    let mut common = Vec::new();
    for one in periods {
        let first = others.partition_point(|other| other.to_ms <= one.from_ms);
        let overlapping = others[first..].iter().take_while(|other| other.from_ms < one.to_ms);
        common.extend(overlapping.map(|other| Period {
            from_ms: one.from_ms.max(other.from_ms),
            to_ms: one.to_ms.min(other.to_ms),
        }));
    }
    common
}

/// For each node, the periods in which it was not in the group that `agreeing_group` finds.
fn differing<'a>(
    members: &'a Members,
    pairs: &BTreeMap<Pair, Vec<Period>>,
    period: Period,
) -> BTreeMap<&'a str, Vec<Period>> {
    // For each point in time, the pairs that start to differ (`true`) or stop differing (`false`).
    let mut changes: BTreeMap<u64, Vec<(&Pair, bool)>> = BTreeMap::from([(period.from_ms, vec![])]);
    for (pair, periods) in pairs {
        for one in periods {
            changes.entry(one.from_ms).or_default().push((pair, true));
            if one.to_ms < u64::MAX {
                changes.entry(one.to_ms).or_default().push((pair, false));
            }
        }
    }
    let ends: Vec<u64> = changes.keys().skip(1).copied().chain([u64::MAX]).collect();
    let mut differ = BTreeMap::new();
    let mut found: BTreeMap<&str, Vec<Period>> =
        members.keys().map(|node| (node.as_str(), Vec::new())).collect();
    for ((from_ms, changed), to_ms) in changes.into_iter().zip(ends) {
        for (pair, begins) in changed {
            if begins {
                differ.insert(pair, from_ms.max(period.from_ms.saturating_add(START_TOLERANCE_MS)))
            } else {
                differ.remove(pair)
            };
        }
        let group = agreeing_group(members, &differ);
        for (_, periods) in found.iter_mut().filter(|(node, _)| !group.contains(*node)) {
            periods.push(Period { from_ms, to_ms });
        }
    }
    found.values_mut().for_each(unite);
    found
}

/// Finds a large group of nodes that all agree with each other. `differ` has the pairs that differ,
/// with the time at which they began to.
///
/// The search is greedy. It starts with the nodes whose records cover their differences, because
/// missing records are no agreement: two restarted nodes must not outvote the node that ran all the
/// time. Among these, it starts with the nodes that differ from the fewest others.
fn agreeing_group<'a>(members: &'a Members, differ: &BTreeMap<&Pair, u64>) -> BTreeSet<&'a str> {
    let mut candidates: Vec<_> = members.iter().collect();
    candidates.sort_by_cached_key(|(node, known_since)| {
        let own = differ.iter().filter(|((a, b), _)| a == *node || b == *node);
        let has_records = known_since.is_some_and(|since| own.clone().all(|(_, at)| since <= *at));
        (!has_records, own.count())
    });
    let mut group = BTreeSet::<&str>::new();
    for (node, _) in candidates {
        if !group.iter().any(|member| differ.contains_key(&ordered(node, member))) {
            group.insert(node);
        }
    }
    group
}

impl From<(Pair, Vec<Period>)> for PairAgreement {
    fn from(((a, b), periods): (Pair, Vec<Period>)) -> Self {
        Self { nodes: [a, b], differed: periods.into_iter().map(Span::from).collect() }
    }
}

impl From<Period> for Span {
    fn from(Period { from_ms, to_ms }: Period) -> Self {
        Self { from: rfc3339(from_ms), to: (to_ms < u64::MAX).then(|| rfc3339(to_ms)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Period = Period { from_ms: 0, to_ms: 3_600_000 };

    /// Agreement of `node` with `others`. Each tuple in `differed` is (other node, start, end),
    /// with times in seconds.
    fn part(node: u64, others: &[u64], differed: &[(u64, u64, Option<u64>)]) -> Agreement {
        let mut peers: BTreeMap<_, _> = others.iter().map(|id| (NodeId(*id), Vec::new())).collect();
        for (other, from, to) in differed {
            let one = Disagreement { from_ms: from * 1_000, to_ms: to.map(|to| to * 1_000) };
            peers.entry(NodeId(*other)).or_default().push(one);
        }
        Agreement::of_node(NodeId(node), &peers, HOUR, &Names::default())
    }

    /// Agreement of a node that has started at this second, and has recorded no difference since.
    fn restarted(node: u64, second: u64) -> Agreement {
        let period = Period { from_ms: second * 1_000, ..HOUR };
        let peers = BTreeMap::from([(NodeId(1), vec![])]);
        Agreement::of_node(NodeId(node), &peers, period, &Names::default())
    }

    #[test]
    fn restarted_nodes_do_not_outvote_the_one_that_ran() {
        let down = [(2, 100, Some(162)), (3, 101, Some(164))];
        let parts = vec![part(1, &[2, 3], &down), restarted(2, 160), restarted(3, 161)];
        let merged = Agreement::of_parts(parts, Vec::new());
        assert_eq!(shown(&merged), "n2 01:40-02:42, n3 01:41-02:44");
        assert!(merged.agree);
    }

    fn shown(agreement: &Agreement) -> String {
        let time = |text: &str| text[14..19].to_owned();
        let spans = |all: &[Span]| -> String {
            let ends = |one: &Span| one.to.as_deref().map_or("now".to_owned(), time);
            all.iter().map(|one| format!(" {}-{}", time(&one.from), ends(one))).collect()
        };
        let nodes = agreement.nodes.iter().filter(|node| !node.differed.is_empty());
        nodes
            .map(|node| format!("{}{}", node.node, spans(&node.differed)))
            .collect::<Vec<_>>()
            .join(", ")
    }

    #[test]
    fn node_without_links_differs_from_the_majority() {
        let cut = [(3, 100, Some(139))];
        let parts = vec![part(1, &[2, 3], &cut), part(2, &[1, 3], &[(3, 101, Some(140))])];
        let merged = Agreement::of_parts(parts, vec!["n3".to_owned()]);
        assert_eq!((shown(&merged).as_str(), merged.agree), ("n3 01:41-02:19", false));
        assert_eq!((merged.nodes.len(), merged.silent), (3, vec!["n3".to_owned()]));
    }

    #[test]
    fn merged_agreement_names_start_of_each_record() {
        let restarted = restarted(2, 1_800);
        let merged =
            Agreement::of_parts(vec![part(1, &[2, 3], &[]), restarted], vec!["n3".to_owned()]);
        let starts = merged.nodes.iter().map(|node| node.known_since.as_deref());
        let expected = [Some("1970-01-01T00:00:00.000Z"), Some("1970-01-01T00:30:00.000Z"), None];
        assert_eq!(starts.collect::<Vec<_>>(), expected);
    }

    /// The answers of n1 and n3, whose link is cut after a minute, merged with that of n2.
    fn cut_with(third: Agreement) -> Agreement {
        let [one, other] = [part(1, &[2, 3], &[(3, 60, None)]), part(3, &[1, 2], &[(1, 61, None)])];
        Agreement::of_parts(vec![one, other, third], Vec::new())
    }

    #[test]
    fn nodes_without_a_link_agree_if_both_match_a_third() {
        let merged = cut_with(part(2, &[1, 3], &[]));
        assert_eq!((shown(&merged).as_str(), merged.agree), ("", true));
        assert_eq!(merged.pairs, []);
    }

    #[test]
    fn nodes_without_a_link_differ_while_the_third_does() {
        let merged = cut_with(part(2, &[1, 3], &[(3, 100, Some(130)), (3, 200, None)]));
        assert_eq!((shown(&merged).as_str(), merged.agree), ("n3 01:40-02:10 03:20-now", false));
        assert_eq!(merged.pairs[0].nodes, ["n1", "n3"]);
    }

    #[test]
    fn restarted_third_node_counts_once_it_keeps_records() {
        assert_eq!(shown(&cut_with(restarted(2, 120))), "n3 01:00-02:15");
    }

    #[test]
    fn disagreement_after_the_period_is_not_shown() {
        assert_eq!(shown(&part(1, &[2], &[(2, 3_601, None)])), "");
        assert_eq!(shown(&part(1, &[2], &[(2, 3_000, Some(4_000))])), "n2 50:00-now");
        assert_eq!(
            shown(&part(1, &[2], &[(2, 10, Some(20)), (2, 20, Some(30))])),
            "n2 00:10-00:30"
        );
    }
}
