//! Membership, stored in the log. Members are identified by node id, never by address.

use base::{MemberChange, NodeId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Maximum number of nodes in each member list.
pub const MEMBERS_MAX: usize = 1024;

/// Members as of some log index.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// Nodes with a vote.
    pub voters: Vec<NodeId>,
    /// Nodes that receive the log without a vote.
    pub learners: Vec<NodeId>,
    /// Voters before a joint change. During the change, decisions need a majority of these voters
    /// and of the new ones.
    pub voters_outgoing: Vec<NodeId>,
    /// Former voters that become learners when the joint change ends.
    pub learners_next: Vec<NodeId>,
    /// Whether the leader ends the joint change automatically.
    pub auto_leave: bool,
}

impl Members {
    /// Whether a joint change is in progress.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.voters_outgoing.is_empty()
    }

    /// Whether `id` is the only voter.
    #[must_use]
    pub fn is_sole_voter(&self, id: NodeId) -> bool {
        self.voters == [id] && !self.is_joint()
    }

    pub(crate) fn is_alone(&self, id: NodeId) -> bool {
        self.is_sole_voter(id) && self.learners.is_empty()
    }

    pub(crate) fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.voters_outgoing.contains(&id)
    }

    /// Whether the voters that satisfy `agrees` are a majority. During a joint change, they must be
    /// a majority of both the old and the new voters.
    pub(crate) fn is_majority(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let decides =
            |voters: &[NodeId]| voters.iter().filter(|id| agrees(**id)).count() * 2 > voters.len();
        decides(&self.voters) && (!self.is_joint() || decides(&self.voters_outgoing))
    }

    /// The members of a new cluster.
    pub(crate) fn of_voters(mut voters: Vec<NodeId>) -> Self {
        voters.sort_unstable();
        Self { voters, ..Self::default() }
    }

    /// Voters, outgoing voters and learners, each once.
    pub(crate) fn all(&self) -> BTreeSet<NodeId> {
        [&self.voters, &self.voters_outgoing, &self.learners]
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }

    /// Members after a change that takes effect in one step. An invalid change changes nothing.
    pub(crate) fn changed(&self, changes: &[MemberChange]) -> Self {
        if self.check_changes(changes).is_err() {
            return self.clone();
        }
        let mut members = self.clone();
        for change in changes {
            members.voters.retain(|voter| *voter != change.node());
            members.learners.retain(|learner| *learner != change.node());
            match *change {
                MemberChange::AddVoter(node) => members.voters.push(node),
                MemberChange::AddLearner(node) => members.learners.push(node),
                MemberChange::Remove(_) => {}
            }
        }
        members.voters.sort_unstable();
        members.learners.sort_unstable();
        members
    }

    /// Rejects member lists that contradict themselves.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        let lists = [&self.voters, &self.learners, &self.voters_outgoing, &self.learners_next];
        if lists.iter().any(|ids| ids.len() > MEMBERS_MAX) {
            return Err("too many members");
        }
        if lists.iter().any(|ids| ids.iter().any(|id| id.0 == 0) || !ids.is_sorted_by(|a, b| a < b))
        {
            return Err("member ids are not sorted, not unique, or 0");
        }
        if self.voters.is_empty() {
            return Err("there is no voter");
        }
        let both = |a: &[NodeId], b: &[NodeId]| a.iter().any(|id| b.contains(id));
        if both(&self.learners, &self.voters)
            || both(&self.learners, &self.voters_outgoing)
            || both(&self.learners_next, &self.voters)
            || both(&self.learners_next, &self.learners)
        {
            return Err("a node is both voter and learner");
        }
        if self.learners_next.iter().any(|id| !self.voters_outgoing.contains(id)) {
            return Err("a future learner was not a voter before");
        }
        if self.auto_leave && !self.is_joint() {
            return Err("there is no joint change to leave");
        }
        Ok(())
    }

    /// Checks whether `changes` can be proposed now, by applying them to a copy.
    pub(crate) fn check_changes(&self, changes: &[MemberChange]) -> Result<(), &'static str> {
        if self.is_joint() {
            return Err("another membership change is in progress");
        }
        if changes.is_empty() || changes.len() > MEMBERS_MAX {
            return Err("a change needs between one and MEMBERS_MAX nodes");
        }
        let mut seen: Vec<NodeId> = Vec::new();
        let mut voters = self.voters.clone();
        for change in changes {
            let node = change.node();
            if node.0 == 0 {
                return Err("node id 0 is reserved");
            }
            if seen.contains(&node) {
                return Err("a node is listed twice");
            }
            seen.push(node);
            voters.retain(|voter| *voter != node);
            if let MemberChange::AddVoter(_) = change {
                voters.push(node);
            }
        }
        if voters.is_empty() {
            return Err("no voter would remain");
        }
        Ok(())
    }
}
