//! Detection of broken links between live voters.
//!
//! A single link can break while both nodes stay reachable through others, so gossip reports both
//! as alive. If one of them is the leader, the other cannot forward writes or follow the log until
//! the link recovers. Therefore each node publishes in its gossip record the live voters from which
//! it receives nothing, and `succession` ranks the voters by their broken links.

use crate::{Cluster, membership::VOTERS_MAX};
use base::{Duration, NodeId};
use gossip::{Description, Fact, State};

/// A live node counts as unreachable after this much silence on its bulk lane. On a working link,
/// that lane carries a registry digest every 2 s. Traffic on the urgent lane does not count,
/// because some faults drop only long messages.
const UNREACHABLE_AFTER: Duration = Duration::from_millis(2_500);

/// Key of the `gossip::Fact` that lists the unreachable voters.
const UNREACHABLE_FACT: u16 = 2;
const _: () = assert!((VOTERS_MAX - 1) * 8 <= gossip::FACT_BYTES_MAX);

/// Gossip fact that lists the unreachable voters. `None` if there are none.
pub(crate) fn unreachable_fact(unreachable: &[NodeId]) -> Option<Fact> {
    nodes_fact(UNREACHABLE_FACT, unreachable)
}

pub(crate) fn unreachable_by(description: &Description) -> impl Iterator<Item = NodeId> {
    nodes_in(description, UNREACHABLE_FACT)
}

/// Gossip fact with the ids of nodes, 8 bytes each, little-endian. `None` if there are none.
pub(crate) fn nodes_fact(key: u16, nodes: &[NodeId]) -> Option<Fact> {
    let value: Box<[u8]> = nodes.iter().flat_map(|node| node.0.to_le_bytes()).collect();
    (!nodes.is_empty()).then_some(Fact { key, value })
}

pub(crate) fn nodes_in(description: &Description, key: u16) -> impl Iterator<Item = NodeId> {
    let fact = description.facts.iter().find(|fact| fact.key == key);
    let (ids, _) = fact.map_or(&[][..], |fact| &fact.value).as_chunks::<8>();
    ids.iter().map(|id| NodeId(u64::from_le_bytes(*id)))
}

impl Cluster {
    /// Publishes the unreachable voters.
    pub(crate) fn update_reachability(&mut self) {
        let unreachable = self.find_unreachable();
        if unreachable != self.unreachable {
            self.unreachable = unreachable;
            let description = self.description();
            self.gossip_step(gossip::Input::SetLocal(description));
        }
    }

    fn find_unreachable(&self) -> Vec<NodeId> {
        let voters = self.membership.voters.iter().copied();
        let alive = voters.filter(|node| *node != self.me.node && self.is_surely_alive(*node));
        let unreachable = alive.filter(|node| {
            let last = self.last_seen.get(node).and_then(|last_seen| last_seen.bulk_at);
            let last = last.max(self.alive.get(node).map(|known| known.since));
            last.is_some_and(|last| last.after(UNREACHABLE_AFTER) <= self.now.instant)
        });
        unreachable.take(VOTERS_MAX - 1).collect()
    }

    /// Whether anything has recently arrived from a node, on either lane.
    pub(crate) fn is_heard(&self, node: NodeId) -> bool {
        let last = self.last_seen.get(&node);
        last.is_some_and(|seen| self.now.instant < seen.at.after(UNREACHABLE_AFTER))
    }

    /// Whether a node is alive and not even suspected.
    fn is_surely_alive(&self, node: NodeId) -> bool {
        let member = self.gossip.as_ref().and_then(|gossip| gossip.member(node));
        node == self.me.node || member.is_some_and(|member| member.state == State::Alive)
    }

    /// Number of broken links between `node` and other live voters.
    pub(crate) fn broken_links(&self, node: NodeId) -> usize {
        let voters = self.membership.voters.iter().copied();
        let others = voters.filter(|other| *other != node && self.is_surely_alive(*other));
        others
            .filter(|other| self.cannot_reach(node, *other) || self.cannot_reach(*other, node))
            .count()
    }

    /// Whether `node` reports that it receives nothing from `other`.
    pub(crate) fn cannot_reach(&self, node: NodeId, other: NodeId) -> bool {
        if node == self.me.node {
            return self.unreachable.contains(&other);
        }
        let member = self.gossip.as_ref().and_then(|gossip| gossip.member(node));
        member
            .is_some_and(|member| unreachable_by(&member.record.description).any(|id| id == other))
    }

    /// Whether an unreachable node may have crashed too recently for gossip to suspect it. An idle
    /// bulk lane can be overdue half a second after a crash.
    fn may_have_crashed(&self, node: NodeId) -> bool {
        let Some(seen) = self.last_seen.get(&node) else { return false };
        let has_sent_since = seen.bulk_at.is_none_or(|at| at.after(UNREACHABLE_AFTER) <= seen.at);
        let is_running = has_sent_since || self.cannot_reach(node, self.me.node);
        !is_running && self.now.instant < seen.at.after(UNREACHABLE_AFTER)
    }

    /// Whether a broken link of this node may turn out to be a crash.
    pub(crate) fn may_mistake_a_crash(&self) -> bool {
        self.unreachable.iter().any(|node| self.may_have_crashed(*node))
    }
}
