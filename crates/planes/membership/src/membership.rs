//! Raft membership: adding learners and voters, removing members.
//!
//! The replicated state lists the removed ids, and Raft keeps its own member list. The leader
//! reconciles the two, together with the pending join requests, by one membership change at a time.
//! This needs no state of its own: after a leader failure, the next leader finds the same
//! differences.

use crate::{Body, Cluster, Effect, Formation, Output};
use base::{Duration, Instant, LogIndex, MemberChange, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// Interval at which a joining node repeats its request, and the leader compares the Raft members
/// with the wanted ones.
pub(crate) const RECONCILE_INTERVAL: Duration = Duration::from_secs(1);
/// Time after which a join request expires.
const JOIN_TTL: Duration = Duration::from_secs(3);
/// A learner may lack at most this many entries when it becomes a voter.
const LAG_MAX: u64 = 256;
/// Number of voters from which joining nodes stay learners, because more voters make commits
/// slower. Founders always vote.
pub const VOTERS_MAX: usize = 9;
/// An unfinished membership change is repeated after this time.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of pending join requests.
const JOINS_MAX: usize = 256;

/// Raft membership as this node knows it.
#[derive(Debug, Default)]
pub(crate) struct Membership {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    pub(crate) is_joint: bool,
    pub(crate) leader: Option<NodeId>,
    pub(crate) leads: bool,
    /// `None` while this node is not the leader.
    pub(crate) leads_since: Option<Instant>,
    pub(crate) applied: LogIndex,
    /// Peers that report good health.
    pub(crate) serving: BTreeSet<NodeId>,
    /// See [`crate::Input::YieldCache`].
    pub(crate) yields_cache: bool,
    /// See [`crate::Input::CacheSettingsAccepted`].
    pub(crate) has_accepted_cache_settings: bool,
    /// Pending join requests: time of arrival and applied index.
    joins: BTreeMap<NodeId, (Instant, LogIndex)>,
    /// Deadline of the membership change in progress.
    changing_until: Option<Instant>,
}

impl Membership {
    pub(crate) fn is_member(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.learners.contains(&node)
    }

    /// Whether the leader has pending changes.
    fn has_work(&self, removed: &BTreeSet<NodeId>) -> bool {
        !self.joins.is_empty() || removed.iter().any(|node| self.is_member(*node))
    }
}

impl Cluster {
    /// Whether the removal of a node is committed. It can still be a Raft member.
    #[must_use]
    pub fn is_banned(&self, node: NodeId) -> bool {
        self.replicated.removed.contains(&node)
    }

    /// Whether a node was removed for good and is no longer a Raft member.
    pub(crate) fn is_removed(&self, node: NodeId) -> bool {
        self.is_banned(node) && !self.membership.is_member(node)
    }

    pub(crate) fn members_changed(&mut self, voters: Vec<NodeId>, learners: Vec<NodeId>) {
        let before: BTreeSet<NodeId> =
            self.membership.voters.union(&self.membership.learners).copied().collect();
        self.membership.voters = voters.into_iter().collect();
        self.membership.learners = learners.into_iter().collect();
        self.membership.changing_until = None;
        let membership = &self.membership;
        self.links.reported.retain(|node, _| membership.is_member(*node));
        self.clocks.retain(|node, _| membership.is_member(*node));
        // Drops the pending join requests, because a new member sent them before it received the
        // log. Each joining node reports its progress again.
        self.membership.joins.clear();
        self.view_is_old = true;
        self.links_are_old = true;
        for node in before {
            if node != self.me.node && self.is_removed(node) {
                self.send(node, Body::Removed);
            }
        }
        self.check_own_removal();
        self.check_own_vote();
        self.reconcile_members();
        self.reconcile_name();
    }

    /// Stops this node if it was removed.
    pub(crate) fn check_own_removal(&mut self) {
        if !self.membership.voters.is_empty() && self.is_removed(self.me.node) {
            self.halt_as_removed();
        }
    }

    pub(crate) fn halt_as_removed(&mut self) {
        self.outputs.push_back(Output::Effect(Effect::Removed(format!(
            "node {} was removed from the cluster for good: an operator removed it, or a new node took its place. To add this machine again, start it with an empty data directory (but keep `cache*`) and the same settings. Without the cluster secret, it needs a new join token (`trine cluster join-token` creates one)",
            self.replicated.names.of(self.me.node)
        ))));
    }

    pub(crate) fn leader_changed(&mut self, leader: Option<NodeId>, is_self: bool) {
        self.membership.leader = leader;
        self.membership.leads = is_self;
        let since = self.membership.leads_since.unwrap_or(self.now.instant);
        self.membership.leads_since = is_self.then_some(since);
        self.membership.changing_until = None;
        if !is_self {
            self.membership.joins.clear();
        }
        if leader.is_some() {
            self.succession.leader_changed(self.now.instant, is_self);
            self.publish_roles();
        }
        self.view_is_old = true;
        self.answer_transfers();
        self.continue_leaving();
        self.reconcile_members();
        self.reconcile_cache();
        self.reconcile_name();
    }

    /// Whether this node is joining, and does not have the role of its settings yet.
    fn is_joining(&self) -> bool {
        let Membership { voters, learners, .. } = &self.membership;
        let me = &self.me.node;
        let has_role = voters.contains(me) || self.never_votes() && learners.contains(me);
        self.started && matches!(self.identity.formation, Formation::Joining { .. }) && !has_role
    }

    /// Sends `Join` to all linked nodes, because the leader may be unknown. If all votes are taken,
    /// a learner asks only its leader: it may wait forever, and the traffic would grow with the
    /// square of the cluster.
    pub(crate) fn request_join(&mut self) {
        if self.is_joining() {
            // No leader promotes a learner that has applied nothing, see `is_ready`.
            let applied = if self.never_votes() { LogIndex(0) } else { self.membership.applied };
            let only =
                self.membership.leader.filter(|_| self.membership.voters.len() >= VOTERS_MAX);
            let mut linked: Vec<NodeId> = self.links.up.keys().copied().collect();
            linked.retain(|node| only.is_none_or(|leader| *node == leader));
            for node in linked {
                self.send(node, Body::Join { applied });
            }
        }
    }

    pub(crate) fn join_requested(&mut self, from: NodeId, applied: LogIndex) {
        let joins = &mut self.membership.joins;
        if self.membership.leads && (joins.len() < JOINS_MAX || joins.contains_key(&from)) {
            joins.insert(from, (self.now.instant, applied));
            self.reconcile_members();
        }
    }

    /// Starts the next membership change, if this node leads and none is in progress.
    pub(crate) fn reconcile_members(&mut self) {
        let now = self.now.instant;
        let membership = &mut self.membership;
        membership.joins.retain(|_, (at, _)| now.since(*at) <= JOIN_TTL);
        if !membership.leads || membership.changing_until.is_some_and(|until| now < until) {
            return;
        }
        membership.changing_until = None;
        if let Some(change) = self.next_change() {
            self.log_replacement(&change);
            self.membership.changing_until = Some(now.after(CHANGE_TIMEOUT));
            self.outputs.push_back(change);
        }
    }

    fn next_change(&self) -> Option<Output> {
        let Membership { voters, learners, joins, .. } = &self.membership;
        let me = self.me.node;
        for node in self.replicated.removed.iter().filter(|node| self.membership.is_member(**node))
        {
            if *node != me {
                return Some(Output::Effect(Effect::Change(self.removal(*node))));
            }
            // A leader cannot remove itself, so its successor does.
            if let Some(next) = self.successor() {
                return Some(Output::Effect(Effect::TransferLeader(next)));
            }
        }
        if let Some(first) = self.next_replacement() {
            return Some(first);
        }
        for node in joins.keys() {
            if voters.contains(node) || self.replicated.removed.contains(node) {
                continue;
            }
            if !learners.contains(node) {
                return Some(Output::Effect(Effect::Change(vec![MemberChange::AddLearner(*node)])));
            }
            if self.is_ready(*node) && voters.len() < VOTERS_MAX && self.is_additional(*node) {
                return Some(Output::Effect(Effect::Change(vec![MemberChange::AddVoter(*node)])));
            }
        }
        None
    }

    /// Whether a learner has asked to become a voter (`Join`) and is at most `LAG_MAX` entries
    /// behind.
    pub(crate) fn is_ready(&self, node: NodeId) -> bool {
        let Membership { learners, applied, joins, .. } = &self.membership;
        let its = joins.get(&node).map_or(0, |(_, its)| its.0);
        learners.contains(&node) && its > 0 && its + LAG_MAX >= applied.0
    }

    /// Changes that remove a member. If another node has replaced the member, that node receives
    /// the vote.
    fn removal(&self, old: NodeId) -> Vec<MemberChange> {
        let voters = &self.membership.voters;
        let next = self.replaced_by(old).filter(|new| !voters.contains(new));
        match next {
            Some(new) if voters.contains(&old) => {
                vec![MemberChange::Remove(old), MemberChange::AddVoter(new)]
            }
            Some(_) | None => vec![MemberChange::Remove(old)],
        }
    }

    /// Whether the periodic reconciliation is needed.
    pub(crate) fn needs_reconcile(&self) -> bool {
        let is_joining = self.is_joining() && !self.links.up.is_empty();
        let mut members = self.membership.voters.iter().chain(&self.membership.learners);
        let leads = self.membership.leads
            && (self.membership.has_work(&self.replicated.removed)
                || !self.replicated.tokens.is_empty()
                || members.any(|node| !self.is_alive(*node)));
        is_joining || leads || self.cache_change().is_some() || self.name_change().is_some()
    }
}
