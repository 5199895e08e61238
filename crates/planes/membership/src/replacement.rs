//! Replacement of a voter that lost its disk and came back with a new id at the same address.
//!
//! Without a replacement, the old id would remain a voter that never answers. A three-node cluster
//! would have four voters, one of them dead, and the next failure would stop all writes. Therefore
//! the leader removes the old id for good, and gives its vote to the new id in the same membership
//! change.
//!
//! # Conditions
//!
//! The leader must observe all of this itself:
//!
//! * The old node is down or unknown to gossip, and there is no link to it.
//! * The old node has sent nothing for [`REPLACED_AFTER`], and this node has been leader for all of
//!   that time.
//! * Another node is linked at the last known address of the old one.
//! * That node is a learner that has caught up and asks for a vote. Other members replace only a
//!   learner: two voters share an address if it identifies no machine, as with containers on
//!   different hosts.
//!
//! A slow node does not meet these conditions, nor does a node whose disk was moved to another
//! machine: it would be alive at another address.
//!
//! # Safety
//!
//! * This is what an operator would do with [`crate::Command::Remove`], under the same guard: a
//!   majority of the remaining voters is alive. The joint change needs majorities of the old and
//!   the new voters, so it loses no committed entry, and a minority cannot complete it.
//! * The old id is banned before it loses its vote. If its disk reappears, the node is refused and
//!   never votes again.
//! * No committed entry is lost with the old disk: a majority stored each entry, and the other
//!   nodes of that majority still have it.
//! * The new node has caught up first, so the number of complete copies never falls.
//!
//! The last known address comes from gossip, or else from the log, or else from the list of
//! founders.

use crate::{Address, Cluster, Command, Formation, Output};
use base::{Duration, NodeId};
use journal::{Kind, Subject};

/// Silence after which a member can be replaced.
pub(crate) const REPLACED_AFTER: Duration = Duration::from_secs(10);

impl Cluster {
    /// Proposes to ban a replaced id. The membership change follows once this is committed.
    pub(crate) fn next_replacement(&self) -> Option<Output> {
        let members = self.membership.voters.iter().chain(&self.membership.learners).copied();
        let lost = members
            .filter(|node| !self.replicated.removed.contains(node) && self.is_lost(*node))
            .find(|node| self.replaced_by(*node).is_some() && self.can_do_without(*node));
        lost.map(|node| Output::ProposeInternal(Command::Remove(node)))
    }

    pub(crate) fn log_replacement(&mut self, change: &Output) {
        let Output::ProposeInternal(Command::Remove(old)) = change else { return };
        if let (Some(new), Some(address)) = (self.replaced_by(*old), self.address_of(*old)) {
            let why = format!("{old} is removed for good: {new} has replaced it at {address}");
            self.outputs.push_back(Output::Event(Kind::Replaced(why.into()), Subject::Node));
        }
    }

    /// Whether a learner may get a vote of its own, because it is known not to replace a member.
    /// That needs a link to it. Without one, the learner may be a replacement that has died too,
    /// and two dead voters of four would end the quorum.
    pub(crate) fn is_additional(&self, newcomer: NodeId) -> bool {
        let Some(linked) = self.links.up.get(&newcomer) else { return false };
        let members = self.membership.voters.iter().chain(&self.membership.learners).copied();
        // The link to a lost machine can still seem to be up when its replacement arrives.
        let arrival = self.alive.get(&newcomer).map(|known| known.since);
        let is_present = |node: &NodeId| {
            self.links.up.contains_key(node) && self.last_seen.get(node).map(|it| it.at) >= arrival
        };
        members
            .filter(|node| *node != self.me.node && *node != newcomer && !is_present(node))
            .all(|node| self.address_of(node) != Some(&linked.peer.address))
    }

    /// Whether another member had the address of this node, and has not been removed yet.
    pub(crate) fn has_predecessor(&self) -> bool {
        let members = self.membership.voters.iter().chain(&self.membership.learners).copied();
        members
            .filter(|node| *node != self.me.node && !self.replicated.removed.contains(node))
            .filter(|node| !self.links.up.contains_key(node))
            .any(|node| self.address_of(node) == Some(&self.settings.advertise))
    }

    /// Whether a banned node still has its vote.
    #[must_use]
    pub fn is_removing_voter(&self) -> bool {
        self.membership.voters.iter().any(|voter| self.replicated.removed.contains(voter))
    }

    /// Number of voters at other addresses. A predecessor does not count, because this node will
    /// inherit its vote.
    #[must_use]
    pub fn voters_elsewhere(&self) -> usize {
        let here = Some(&self.settings.advertise);
        self.membership.voters.iter().filter(|voter| self.address_of(**voter) != here).count()
    }

    /// The node that has replaced a member: it is alive at the member's address. To replace a
    /// voter, it must have caught up, and ask for a vote.
    pub(crate) fn replaced_by(&self, old: NodeId) -> Option<NodeId> {
        let address = self.address_of(old)?;
        let at_address = self.links.up.iter().filter(|(node, linked)| {
            **node != old && linked.peer.address == *address && self.is_alive(**node)
        });
        at_address.map(|(node, _)| *node).find(|node| {
            let has_no_vote_to_pass = !self.membership.voters.contains(&old);
            !self.replicated.removed.contains(node)
                && (self.is_ready(*node) || has_no_vote_to_pass && self.membership.is_member(*node))
        })
    }

    fn is_lost(&self, node: NodeId) -> bool {
        let now = self.now.instant;
        let silent_since =
            |since| self.last_seen.get(&node).map_or(since, |last_seen| last_seen.at.max(since));
        node != self.me.node
            && !self.is_alive(node)
            && !self.links.up.contains_key(&node)
            && self
                .membership
                .leads_since
                .is_some_and(|since| now.since(silent_since(since)) >= REPLACED_AFTER)
    }

    /// Last known address of a member.
    fn address_of(&self, node: NodeId) -> Option<&Address> {
        let known = self.gossip.as_ref().and_then(|gossip| gossip.member(node));
        if let Some(member) = known {
            return Some(member.record.address());
        }
        if let Some(address) = self.replicated.addresses.get(&node) {
            return Some(address);
        }
        match &self.identity.formation {
            Formation::Formed { founders, .. } => {
                founders.iter().find(|founder| founder.node == node)?.address.as_ref()
            }
            Formation::Fresh | Formation::Adopted { .. } | Formation::Joining { .. } => None,
        }
    }
}
