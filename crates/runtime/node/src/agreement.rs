//! Records when the registry of this node matched the registries of other nodes.
//!
//! Nodes compare the digests of their registrations every two seconds. A disagreement is a period
//! of at least five seconds without a match: the nodes had no link, or one of them lacked
//! registrations of the other. The history begins with the start of the node.

use base::{Duration, Instant, NodeId, Now};
use edge::{DISAGREEMENT_GRACE, DISAGREEMENT_KEPT, DISAGREEMENT_MIN, Disagreement};
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of disagreements per node. Older ones are dropped.
const DISAGREEMENTS_MAX: usize = 1_000;

/// Another member of the cluster.
pub(crate) struct Member {
    pub(crate) node: NodeId,
    /// Start of the node by its own wall clock, in Unix milliseconds.
    pub(crate) started_ms: Option<u64>,
    /// Whether the node has announced a planned stop. A stopped node lists no instances, which does
    /// not count as a disagreement.
    pub(crate) is_stopped: bool,
}

/// Disagreements with all other nodes.
#[derive(Debug)]
pub(crate) struct Agreements {
    started: Now,
    peers: BTreeMap<NodeId, PeerAgreement>,
}

#[derive(Debug)]
struct PeerAgreement {
    /// Time of the last match.
    last_match: Now,
    ended: VecDeque<Disagreement>,
    /// Whether the node has stopped in an orderly way since the last match.
    has_stopped: bool,
}

impl Agreements {
    pub(crate) fn new(started: Now) -> Self {
        Self { started, peers: BTreeMap::new() }
    }

    /// Time from which a missing match counts, for a node that has never matched:
    /// [`DISAGREEMENT_GRACE`] after the later of the two nodes has started. `started_ms` is the
    /// start of the other node, by its own wall clock.
    fn due(&self, now: Now, started_ms: Option<u64>) -> Now {
        let own_age = now.instant.since(self.started.instant);
        let age = started_ms.map(|ms| Duration::from_millis(now.unix_ms.saturating_sub(ms)));
        let age = age.map_or(own_age, |age| age.min(own_age)).saturating_sub(DISAGREEMENT_GRACE);
        back(now, age)
    }

    /// Records that the registry of `peer` last matched the local one at `agreed_at`. Call this
    /// method after each registry message from `peer`.
    pub(crate) fn update(
        &mut self,
        now: Now,
        peer: NodeId,
        agreed_at: Instant,
        started_ms: impl Fn() -> Option<u64>,
    ) {
        let last_match = back(now, now.instant.since(agreed_at));
        if !self.peers.contains_key(&peer) {
            let last_match = self.due(now, started_ms());
            let history = PeerAgreement { last_match, ended: VecDeque::new(), has_stopped: false };
            self.peers.insert(peer, history);
        }
        let has_stopped = self.peers.get(&peer).is_some_and(|peer| peer.has_stopped);
        let started_ms = if has_stopped { started_ms() } else { None };
        let due = self.due(now, started_ms);
        let peer = self.peers.get_mut(&peer).expect("inserted above");
        // If the peer has restarted after a planned stop, treat it like a new node. Its downtime is
        // not a disagreement, because a stopped node lists no instances.
        if started_ms.is_some_and(|started_ms| started_ms > peer.last_match.unix_ms) {
            peer.has_stopped = false;
            peer.last_match = due;
        }
        if agreed_at.since(peer.last_match.instant) >= DISAGREEMENT_MIN {
            let (from_ms, to_ms) = (peer.last_match.unix_ms, Some(last_match.unix_ms));
            peer.ended.push_back(Disagreement { from_ms, to_ms });
            let oldest_ms = back(now, DISAGREEMENT_KEPT).unix_ms;
            while peer.ended.len() > DISAGREEMENTS_MAX
                || peer.ended.front().is_some_and(|first| first.to_ms < Some(oldest_ms))
            {
                peer.ended.pop_front();
            }
        }
        if agreed_at > peer.last_match.instant {
            peer.last_match = last_match;
        }
    }

    /// Records that a node has stopped in an orderly way.
    pub(crate) fn stopped(&mut self, peer: NodeId) {
        if let Some(peer) = self.peers.get_mut(&peer) {
            peer.has_stopped = true;
        }
    }

    /// Disagreements with each of these nodes, oldest first. Deletes the history of all other
    /// nodes.
    pub(crate) fn with_members(
        &mut self,
        now: Now,
        members: impl Iterator<Item = Member>,
    ) -> BTreeMap<NodeId, Vec<Disagreement>> {
        let mut histories = std::mem::take(&mut self.peers);
        let mut found = BTreeMap::new();
        for Member { node: member, started_ms, is_stopped } in members {
            let history = histories.remove(&member);
            let last_match = history.as_ref().map(|history| history.last_match);
            let last_match = last_match.unwrap_or_else(|| self.due(now, started_ms));
            let ended = history.iter().flat_map(|history| history.ended.iter().copied());
            let lasts = !is_stopped && now.instant.since(last_match.instant) >= DISAGREEMENT_MIN;
            let current =
                lasts.then_some(Disagreement { from_ms: last_match.unix_ms, to_ms: None });
            found.insert(member, ended.chain(current).collect());
            self.peers.extend(history.map(|history| (member, history)));
        }
        found
    }
}

/// The time `age` before `now`, on both clocks.
fn back(now: Now, age: Duration) -> Now {
    let nanos = u64::try_from(age.as_nanos()).unwrap_or(u64::MAX);
    Now {
        instant: Instant::from_nanos(now.instant.as_nanos().saturating_sub(nanos)),
        unix_ms: now.unix_ms.saturating_sub(age.as_millis() as u64),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: NodeId = NodeId(2);

    fn at(second: u64) -> Now {
        Now::START.after(Duration::from_secs(second))
    }

    fn spans(agreements: &mut Agreements, second: u64) -> Vec<(u64, Option<u64>)> {
        let found = agreements.with_members(at(second), [member(None)].into_iter());
        let seconds = |ms: u64| ms / 1_000;
        found[&PEER].iter().map(|it| (seconds(it.from_ms), it.to_ms.map(seconds))).collect()
    }

    fn member(started_ms: Option<u64>) -> Member {
        Member { node: PEER, started_ms, is_stopped: false }
    }

    fn agree(agreements: &mut Agreements, second: u64) {
        agreements.update(at(second + 1), PEER, at(second).instant, || None);
    }

    #[test]
    fn gap_between_two_matches_becomes_a_disagreement() {
        let mut agreements = Agreements::new(at(100));
        assert_eq!(spans(&mut agreements, 114), []);
        assert_eq!(spans(&mut agreements, 115), [(110, None)], "no match since the start");
        [103, 105, 107, 146, 148].iter().for_each(|second| agree(&mut agreements, *second));
        assert_eq!(spans(&mut agreements, 150), [(107, Some(146))]);
        assert_eq!(spans(&mut agreements, 160), [(107, Some(146)), (148, None)]);
        agreements.with_members(at(160), std::iter::empty());
        assert_eq!(spans(&mut agreements, 161), [(110, None)], "it was removed and added again");
    }

    #[test]
    fn new_member_disagrees_only_after_its_start() {
        let mut agreements = Agreements::new(at(0));
        let started_ms = Some(at(1_000).unix_ms);
        let mut count = |second| {
            agreements.with_members(at(second), [member(started_ms)].into_iter())[&PEER].len()
        };
        assert_eq!((count(1_014), count(1_015)), (0, 1));
        agreements.update(at(1_003), PEER, at(1_002).instant, || started_ms);
        assert_eq!(spans(&mut agreements, 1_004), []);
    }

    #[test]
    fn time_after_orderly_stop_is_no_disagreement() {
        let mut agreements = Agreements::new(at(0));
        let mut agree = |second, started| {
            agreements
                .update(at(second + 1), PEER, at(second).instant, || Some(at(started).unix_ms));
            spans(&mut agreements, second)
        };
        agree(12, 0);
        agree(100, 0);
        let crash = vec![(12, Some(100))];
        assert_eq!(agree(102, 0), crash);
        agreements.stopped(PEER);
        let mut agree = |second, started| {
            agreements
                .update(at(second + 1), PEER, at(second).instant, || Some(at(started).unix_ms));
            spans(&mut agreements, second)
        };
        assert_eq!(agree(104, 0), crash, "it still sends its last messages");
        assert_eq!(agree(164, 160), crash);
        assert_eq!(agree(200, 160), [crash, vec![(165, Some(200))]].concat());
    }

    #[test]
    fn old_disagreements_are_dropped() {
        let mut agreements = Agreements::new(at(0));
        (1..100).for_each(|hour| agree(&mut agreements, hour * 3_600));
        assert_eq!(spans(&mut agreements, 99 * 3_600 + 1).len(), 24);
        (400_000..).step_by(10).take(2_000).for_each(|second| agree(&mut agreements, second));
        assert_eq!(spans(&mut agreements, 419_991).len(), DISAGREEMENTS_MAX);
    }
}
