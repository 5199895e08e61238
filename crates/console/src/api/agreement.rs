//! History of whether the nodes listed the same instances.

use crate::{
    dates::{parse_rfc3339, rfc3339},
    names,
};
use base::NodeId;
use edge::Disagreement;
#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Periods in which the nodes listed different instances.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Agreement {
    /// Start of the time range that the response covers.
    pub since: String,
    /// End of the time range that the response covers.
    pub until: String,
    /// Whether all nodes listed the same instances at `until`.
    pub agree: bool,
    /// Each member, with the periods in which it differed from the main group. The main group is a
    /// large set of nodes that all listed the same instances.
    pub nodes: Vec<NodeAgreement>,
    /// Pairs of nodes that differed.
    pub pairs: Vec<PairAgreement>,
    /// Nodes that did not answer. Their differences are still included as far as the other nodes have recorded them.
    pub silent: Vec<String>,
}

/// Periods in which a node's instance lists differed from those of the main group of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct NodeAgreement {
    /// Short name of the node.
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct PairAgreement {
    /// Short names of both nodes.
    pub nodes: [String; 2],
    /// The periods, oldest first.
    pub differed: Vec<Span>,
}

/// Period of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
pub struct Span {
    /// Start of the period.
    pub from: String,
    /// End of the period. Absent if the nodes still differed at the response's `until`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// Period of time in Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Period {
    pub(crate) from_ms: u64,
    /// End, or `u64::MAX` if the period has not ended.
    pub(crate) to_ms: u64,
}

type Pair = (NodeId, NodeId);

impl Agreement {
    /// Agreement of `node` with its `peers`, from its own records.
    pub(crate) fn of_node(
        node: NodeId,
        peers: &BTreeMap<NodeId, Vec<Disagreement>>,
        period: Period,
    ) -> Self {
        let members = peers.keys().copied().chain([node]).collect();
        let pairs = peers.iter().map(|(peer, disagreements)| {
            let periods = disagreements.iter().filter_map(|one| {
                let to_ms = one.to_ms.filter(|to| *to <= period.to_ms).unwrap_or(u64::MAX);
                let from_ms = one.from_ms.max(period.from_ms);
                (from_ms < to_ms.min(period.to_ms)).then_some(Period { from_ms, to_ms })
            });
            (ordered(node, *peer), periods.collect())
        });
        let known_since = BTreeMap::from([(node.to_string(), rfc3339(period.from_ms))]);
        Self::new(period, &members, pairs.collect(), &[]).with_starts(&known_since)
    }

    fn with_starts(mut self, known_since: &BTreeMap<String, String>) -> Self {
        for member in &mut self.nodes {
            member.known_since = known_since.get(&member.node).cloned();
        }
        self
    }

    /// Merges the answers of several nodes. Two nodes differed if at least one of them has recorded a difference.
    pub(crate) fn of_parts(parts: Vec<Self>, silent: &[NodeId]) -> Self {
        let moment = |text: &str| parse_rfc3339(text).unwrap_or_default();
        let mut members: BTreeSet<NodeId> = silent.iter().copied().collect();
        let mut pairs: BTreeMap<Pair, Vec<Period>> = BTreeMap::new();
        let mut period = Period { from_ms: u64::MAX, to_ms: 0 };
        let mut known_since = BTreeMap::new();
        for part in parts {
            let starts =
                part.nodes.iter().filter_map(|it| Some((&it.node, it.known_since.as_ref()?)));
            known_since.extend(starts.map(|(node, since)| (node.clone(), since.clone())));
            period.from_ms = period.from_ms.min(moment(&part.since));
            period.to_ms = period.to_ms.max(moment(&part.until));
            members.extend(part.nodes.iter().filter_map(|member| names::node(&member.node).ok()));
            for PairAgreement { nodes: [a, b], differed } in part.pairs {
                let (Ok(a), Ok(b)) = (names::node(&a), names::node(&b)) else { continue };
                let spans = differed.iter().map(|span| Period {
                    from_ms: moment(&span.from),
                    to_ms: span.to.as_deref().map_or(u64::MAX, moment),
                });
                pairs.entry(ordered(a, b)).or_default().extend(spans);
            }
        }
        Self::new(period, &members, pairs, silent).with_starts(&known_since)
    }

    fn new(
        period: Period,
        members: &BTreeSet<NodeId>,
        mut pairs: BTreeMap<Pair, Vec<Period>>,
        silent: &[NodeId],
    ) -> Self {
        pairs.retain(|_, periods| !periods.is_empty());
        pairs.values_mut().for_each(unite);
        let nodes = differing(members, &pairs, period);
        Self {
            since: rfc3339(period.from_ms),
            until: rfc3339(period.to_ms),
            agree: nodes.values().flatten().all(|differed| differed.to_ms < u64::MAX),
            nodes: nodes.into_iter().map(NodeAgreement::from).collect(),
            pairs: pairs.into_iter().map(PairAgreement::from).collect(),
            silent: silent.iter().map(ToString::to_string).collect(),
        }
    }
}

fn ordered(a: NodeId, b: NodeId) -> Pair {
    (a.min(b), a.max(b))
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

/// For each node, the periods in which it was not in the group that `agreeing_group` finds.
fn differing(
    members: &BTreeSet<NodeId>,
    pairs: &BTreeMap<Pair, Vec<Period>>,
    period: Period,
) -> BTreeMap<NodeId, Vec<Period>> {
    // For each point in time, the pairs that start to differ (`true`) or stop differing (`false`).
    let mut changes: BTreeMap<u64, Vec<(Pair, bool)>> = BTreeMap::from([(period.from_ms, vec![])]);
    for (pair, periods) in pairs {
        for one in periods {
            changes.entry(one.from_ms).or_default().push((*pair, true));
            if one.to_ms < u64::MAX {
                changes.entry(one.to_ms).or_default().push((*pair, false));
            }
        }
    }
    let ends: Vec<u64> = changes.keys().skip(1).copied().chain([u64::MAX]).collect();
    let mut differ = BTreeSet::new();
    let mut found: BTreeMap<NodeId, Vec<Period>> =
        members.iter().map(|node| (*node, Vec::new())).collect();
    for ((from_ms, changed), to_ms) in changes.into_iter().zip(ends) {
        for (pair, begins) in changed {
            if begins {
                differ.insert(pair)
            } else {
                differ.remove(&pair)
            };
        }
        let group = agreeing_group(members, &differ);
        for (_, periods) in found.iter_mut().filter(|(node, _)| !group.contains(node)) {
            periods.push(Period { from_ms, to_ms });
        }
    }
    found.values_mut().for_each(unite);
    found
}

/// Finds a large group of nodes that all agree with each other. The search is greedy: it starts with the nodes that
/// differ from the fewest others.
fn agreeing_group(members: &BTreeSet<NodeId>, differ: &BTreeSet<Pair>) -> BTreeSet<NodeId> {
    let count = |node: &NodeId| differ.iter().filter(|(a, b)| a == node || b == node).count();
    let mut candidates: Vec<NodeId> = members.iter().copied().collect();
    candidates.sort_by_key(|node| (count(node), *node));
    let mut group = BTreeSet::new();
    for node in candidates {
        if !group.iter().any(|member| differ.contains(&ordered(node, *member))) {
            group.insert(node);
        }
    }
    group
}

impl From<(NodeId, Vec<Period>)> for NodeAgreement {
    fn from((node, periods): (NodeId, Vec<Period>)) -> Self {
        let differed = periods.into_iter().map(Span::from).collect();
        Self { node: node.to_string(), differed, known_since: None }
    }
}

impl From<(Pair, Vec<Period>)> for PairAgreement {
    fn from(((a, b), periods): (Pair, Vec<Period>)) -> Self {
        let differed = periods.into_iter().map(Span::from).collect();
        Self { nodes: [a.to_string(), b.to_string()], differed }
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
        Agreement::of_node(NodeId(node), &peers, HOUR)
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
        let merged = Agreement::of_parts(parts, &[NodeId(3)]);
        assert_eq!((shown(&merged).as_str(), merged.agree), ("n3 01:40-02:20", true));
        assert_eq!((merged.nodes.len(), merged.silent), (3, vec!["n3".to_owned()]));
    }

    #[test]
    fn merged_agreement_names_start_of_each_record() {
        let mut late = HOUR;
        late.from_ms = 1_800_000;
        let restarted = Agreement::of_node(NodeId(2), &BTreeMap::from([(NodeId(1), vec![])]), late);
        let merged = Agreement::of_parts(vec![part(1, &[2, 3], &[]), restarted], &[NodeId(3)]);
        let starts = merged.nodes.iter().map(|node| node.known_since.as_deref());
        let expected = [Some("1970-01-01T00:00:00.000Z"), Some("1970-01-01T00:30:00.000Z"), None];
        assert_eq!(starts.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn cut_between_two_of_three_nodes_concerns_one() {
        let parts = vec![part(1, &[2, 3], &[(3, 60, None)]), part(3, &[1, 2], &[(1, 61, None)])];
        let merged = Agreement::of_parts(parts, &[]);
        assert_eq!((shown(&merged).as_str(), merged.agree), ("n3 01:00-now", false));
        assert_eq!(merged.pairs[0].nodes, ["n1", "n3"]);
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
