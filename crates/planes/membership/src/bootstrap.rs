//! Bootstrap: forming exactly one cluster from new nodes.
//!
//! # Problem
//!
//! All nodes start with the same settings, in any order: the addresses of the others (*seeds*) and
//! the number of founders (*expect*). Some nodes start minutes late, some restart in between, some
//! lose their disk. Raft needs the same initial voters on all of them, exactly once. Two groups
//! that each consider the other one late must not form two clusters.
//!
//! # Steps
//!
//! A *link* is an open connection to another node.
//!
//! ```text
//! Fresh ──(all of S propose S)──► Adopted S ──(all of S have adopted S)──► Formed S: Raft starts with voters S
//!   └────(linked to a member of a cluster)──► Joining
//! ```
//!
//! A node persists each step before it announces it. The module `survey` describes clusters that
//! must not start empty, and `non_voter` the nodes that only ever join.
//!
//! 1. A fresh node proposes a set S: the `expect` lowest ids among itself and the fresh nodes
//!    linked at seed addresses. If another node has already adopted a set that contains this node,
//!    this node proposes that set. A proposal is not binding.
//! 2. When all other nodes of S have proposed or adopted S, the node adopts S. This is binding for
//!    its id.
//! 3. When all other nodes of S have adopted S, or one of them has formed the cluster, the node
//!    forms it too.
//!
//! # Why there is at most one cluster
//!
//! * An id adopts at most one set: S is written once, and a node that gives up takes a new id. So
//!   if two sets have a common id, at most one of them is adopted by all of its nodes. Only such a
//!   set forms a cluster.
//! * As long as no disk is lost, two sets without a common id consist of nodes at different
//!   addresses. But all nodes of a set are linked at seed addresses, and `expect` is more than half
//!   of these. So any two sets share an address.
//! * After a disk loss, one address has had two ids. If the founders occupy all addresses, a second
//!   set would need a node of the first set that still has its disk. Such a node is not fresh. With
//!   a smaller `expect`, a disk loss can lead to a second cluster while some nodes have never been
//!   linked to a node of the first cluster. Operators must wait for all nodes before they wipe a
//!   disk.
//!
//! # Messages
//!
//! The only message is [`Forming`], with the sender's persisted bootstrap state (its *formation*)
//! and its proposal. A node sends the message to all linked nodes every [`SEND_INTERVAL`] until the
//! node belongs to a cluster, and afterwards only in reply to nodes without a cluster. A lost
//! message is replaced by the next one. An old message is harmless: `Adopted` and `Formed` are
//! final, and a proposal expires after [`PROPOSAL_TTL`] and is not binding.
//!
//! # When S cannot be completed
//!
//! If a founder loses its disk or has adopted another set, S never forms. A node gives up S after
//! it has observed this for [`GRACE`], with all remaining founders linked. The node then takes a
//! new id, which is as safe as a disk loss. It never gives up while a founder is merely absent,
//! because that founder may have formed the cluster.
//!
//! # Invariants
//!
//! ```text
//! formation ∈ Fresh → {Adopted → Formed, Joining}; never back, never to another set
//! announced formation is on disk
//! Formed S at any node ⇒ every id of S has Adopted S or Formed S on its disk, or has lost its disk
//! ```
//!
//! # Left out
//!
//! A seed address that resolves to several nodes; founders chosen by zone.

pub(crate) mod survey;

use crate::{Address, ClusterId, Formation, Forming, Founder, Introduction, non_voter::ABSTAINS};
use base::{Duration, Instant, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use survey::Founding;

/// Interval between announcements until the node belongs to a cluster.
pub(crate) const SEND_INTERVAL: Duration = Duration::from_millis(300);
/// Validity of a received proposal.
pub(crate) const PROPOSAL_TTL: Duration = Duration::from_secs(3);
/// Time after which this node gives up a set of founders that cannot form a cluster, and takes a
/// new id.
pub(crate) const GRACE: Duration = Duration::from_secs(30);
/// Maximum number of other nodes that the bootstrap tracks. Further nodes are ignored until a
/// tracked node is gone.
pub(crate) const OTHERS_MAX: usize = 128;

/// Effect requested by [`Bootstrap`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Persist this bootstrap state, then call `persisted`.
    Persist(Formation),
    /// Send the result of [`Bootstrap::message`] to this node.
    Send(NodeId),
    /// Take a new node id and stop, for this reason.
    GiveUp(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Other {
    address: Address,
    linked: bool,
    at_seed: bool,
    /// Cluster of the node, from the introduction on the link.
    cluster: Option<ClusterId>,
    /// Whether the node has reported that its cluster admits nodes that never vote.
    admits_non_voters: bool,
    /// Last message of the node, and the time of arrival.
    announcement: Option<(Instant, Forming)>,
}

/// Bootstrap state machine of one node.
#[derive(Clone, Debug)]
pub(crate) struct Bootstrap {
    me: Founder,
    expect: Option<usize>,
    founding: Founding,
    never_votes: bool,
    seeds: BTreeSet<Address>,
    /// Bootstrap state on disk.
    formation: Formation,
    /// Next bootstrap state, while it is being written to disk.
    writing: Option<Formation>,
    others: BTreeMap<NodeId, Other>,
    proposes: Vec<NodeId>,
    unformable_since: Option<Instant>,
    send_at: Instant,
    given_up: bool,
}

impl Bootstrap {
    pub(crate) fn new(
        now: Instant,
        me: Founder,
        formation: Formation,
        seeds: &[Address],
        expect: Option<u32>,
    ) -> Self {
        Self {
            me,
            expect: expect.map(|expect| expect as usize),
            founding: Founding::default(),
            never_votes: false,
            seeds: seeds.iter().cloned().collect(),
            formation,
            writing: None,
            others: BTreeMap::new(),
            proposes: Vec::new(),
            unformable_since: None,
            send_at: now,
            given_up: false,
        }
    }

    pub(crate) fn with_abstention(mut self, never_votes: bool) -> Self {
        self.never_votes = never_votes;
        if never_votes {
            self.proposes = ABSTAINS.into();
        }
        self
    }

    /// A member has reported that its cluster admits nodes that never vote.
    pub(crate) fn admitted_by(&mut self, now: Instant, member: NodeId) -> Vec<Action> {
        let mut actions = Vec::new();
        if let Some(other) = self.others.get_mut(&member) {
            other.admits_non_voters = true;
            self.advance(now, &mut actions);
        }
        actions
    }

    /// The message that the node sends to all linked nodes.
    pub(crate) fn message(&self) -> Forming {
        Forming { formation: self.formation.clone(), proposes: self.proposes.clone() }
    }

    /// Time at which `wake` is due. `None` once the node belongs to a cluster, or while it has no
    /// links.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let alone = self.others.values().all(|other| !other.linked);
        (!self.is_over() && !alone).then_some(self.send_at)
    }

    /// A link to a node is up.
    pub(crate) fn linked(
        &mut self,
        now: Instant,
        dialed: &Address,
        peer: &Introduction,
    ) -> Vec<Action> {
        if self.is_over() || !self.has_room_for(now, peer.node) {
            return Vec::new();
        }
        let at_seed = self.seeds.contains(dialed);
        let other = self.others.entry(peer.node).or_insert_with(|| Other {
            address: peer.address.clone(),
            linked: true,
            at_seed,
            cluster: None,
            admits_non_voters: false,
            announcement: None,
        });
        other.linked = true;
        other.at_seed |= at_seed;
        other.address = peer.address.clone();
        other.cluster = peer.cluster.or(other.cluster);
        let mut actions = vec![Action::Send(peer.node)];
        self.advance(now, &mut actions);
        actions
    }

    /// The last link to a node is down.
    pub(crate) fn unlinked(&mut self, node: NodeId) {
        if let Some(other) = self.others.get_mut(&node) {
            other.linked = false;
        }
    }

    /// Whether `node` can be tracked. If too many nodes are tracked, first removes those that are
    /// gone: a node that restarts with an empty disk has a new id each time.
    fn has_room_for(&mut self, now: Instant, node: NodeId) -> bool {
        if self.others.len() >= OTHERS_MAX && !self.others.contains_key(&node) {
            let founders = match &self.formation {
                Formation::Adopted { founders, .. } => &founders[..],
                Formation::Fresh | Formation::Formed { .. } | Formation::Joining { .. } => &[],
            };
            self.others.retain(|id, other| {
                other.linked
                    || other.recent(now).is_some()
                    || founders.iter().any(|founder| founder.node == *id)
            });
        }
        self.others.len() < OTHERS_MAX || self.others.contains_key(&node)
    }

    pub(crate) fn received(
        &mut self,
        now: Instant,
        from: NodeId,
        address: &Address,
        forming: Forming,
    ) -> Vec<Action> {
        // Replies to a sender that has no cluster yet, because it needs this node's bootstrap state
        // to make progress.
        let needs_reply = self.is_over() && forming.formation.cluster().is_none();
        let mut actions = if needs_reply { vec![Action::Send(from)] } else { Vec::new() };
        if !self.has_room_for(now, from) {
            return actions;
        }
        let other = self.others.entry(from).or_insert_with(|| Other {
            address: address.clone(),
            linked: false,
            at_seed: false,
            cluster: None,
            admits_non_voters: false,
            announcement: None,
        });
        // Ignores a reordered message with an earlier bootstrap state, because that state only
        // moves forward.
        let older = other.announcement.as_ref().is_some_and(|(_, announcement)| {
            rank(&announcement.formation) > rank(&forming.formation)
        });
        if !older {
            other.announcement = Some((now, forming));
        }
        self.advance(now, &mut actions);
        actions
    }

    /// Nodes that have just been looking for a cluster, while this node has one. The reply to them
    /// needs a link, and they may be neither seeds nor members.
    pub(crate) fn newcomers(&self, now: Instant) -> impl Iterator<Item = (NodeId, &Address)> {
        let recent = move |other: &Other| self.is_over() && other.recent(now).is_some();
        let others = self.others.iter().filter(move |(_, other)| recent(other));
        others.map(|(node, other)| (*node, &other.address))
    }

    /// Continues after the state from `Action::Persist` has reached the disk.
    pub(crate) fn persisted(&mut self, now: Instant, formation: &Formation) -> Vec<Action> {
        self.writing = None;
        self.formation = formation.clone();
        self.proposes.clear();
        let mut actions = self.send_to_all();
        self.advance(now, &mut actions);
        actions
    }

    pub(crate) fn wake(&mut self, now: Instant) -> Vec<Action> {
        if self.is_over() || self.send_at > now {
            return Vec::new();
        }
        self.send_at = now.after(SEND_INTERVAL);
        let mut actions = Vec::new();
        self.advance(now, &mut actions);
        actions.extend(self.send_to_all());
        actions
    }

    /// Whether the node belongs to a cluster, or is about to take a new id.
    fn is_over(&self) -> bool {
        self.given_up || self.formation.cluster().is_some()
    }

    fn send_to_all(&self) -> Vec<Action> {
        let linked = self.others.iter().filter(|(_, other)| other.linked);
        linked.map(|(node, _)| Action::Send(*node)).collect()
    }

    /// Starts the next step if its condition holds.
    fn advance(&mut self, now: Instant, actions: &mut Vec<Action>) {
        if self.writing.is_some() || self.is_over() {
            return;
        }
        let next = match &self.formation {
            Formation::Fresh => self.next_from_fresh(now, actions),
            Formation::Adopted { cluster, founders } => {
                let (cluster, founders) = (*cluster, founders.clone());
                if self.is_formed(cluster, &founders) {
                    Some(Formation::Formed { cluster, founders })
                } else {
                    self.check_feasible(now, cluster, &founders, actions);
                    None
                }
            }
            Formation::Formed { .. } | Formation::Joining { .. } => None,
        };
        if let Some(next) = next {
            self.writing = Some(next.clone());
            actions.push(Action::Persist(next));
        }
    }

    /// The cluster of a linked node, if this node may join it.
    fn linked_cluster(&self) -> Option<ClusterId> {
        let admits = |other: &&Other| !self.never_votes || other.admits_non_voters;
        self.others.values().filter(|other| other.linked).filter(admits).find_map(Other::cluster)
    }

    fn next_from_fresh(&mut self, now: Instant, actions: &mut Vec<Action>) -> Option<Formation> {
        if let Some(cluster) = self.linked_cluster() {
            return (!self.founding.is_survey).then_some(Formation::Joining { cluster });
        }
        if self.never_votes || !self.founding.may_found() {
            return None;
        }
        let set = self.choose(now);
        if set != self.proposes {
            self.proposes = set;
            actions.extend(self.send_to_all());
        }
        let is_proposed_by_all = !self.proposes.is_empty()
            && self.proposes.iter().filter(|node| **node != self.me.node).all(|node| {
                self.others.get(node).is_some_and(|other| {
                    other.has_adopted(&self.proposes)
                        || other
                            .recent(now)
                            .is_some_and(|announcement| announcement.proposes == self.proposes)
                })
            });
        is_proposed_by_all.then(|| {
            let founders: Vec<Founder> =
                self.proposes.iter().map(|node| self.founder(*node)).collect();
            Formation::Adopted { cluster: ClusterId::of_founders(&founders), founders }
        })
    }

    fn founder(&self, node: NodeId) -> Founder {
        let address = self.others.get(&node).map(|other| other.address.clone());
        if node == self.me.node { self.me.clone() } else { Founder { node, address } }
    }

    /// Founders to propose. Empty while fewer than `expect` nodes are available, or if this node is
    /// not among the lowest ids.
    fn choose(&self, now: Instant) -> Vec<NodeId> {
        let Some(expect) = self.expect else { return Vec::new() };
        let candidates = || self.others.iter().filter(|(_, other)| other.linked && other.at_seed);
        for (_, other) in candidates() {
            if let Some(set) = other.adopted()
                && set.len() == expect
                && set.iter().any(|founder| founder.node == self.me.node)
            {
                return set.iter().map(|founder| founder.node).collect();
            }
        }
        let fresh = candidates().filter(|(_, other)| {
            other.recent(now).is_some_and(|it| it.formation == Formation::Fresh && !it.abstains())
        });
        let mut set: Vec<NodeId> = fresh.map(|(node, _)| *node).chain([self.me.node]).collect();
        set.sort_unstable();
        if set.len() < expect {
            return Vec::new();
        }
        set.truncate(expect);
        if set.contains(&self.me.node) { set } else { Vec::new() }
    }

    /// Whether all founders have adopted the set, or one node already belongs to the cluster.
    fn is_formed(&self, cluster: ClusterId, founders: &[Founder]) -> bool {
        let others = || founders.iter().filter(|founder| founder.node != self.me.node);
        let set: Vec<NodeId> = founders.iter().map(|founder| founder.node).collect();
        self.others.values().any(|other| other.cluster() == Some(cluster))
            || others().all(|founder| {
                self.others.get(&founder.node).is_some_and(|other| other.has_adopted(&set))
            })
    }

    /// Gives up if the adopted set of founders has been impossible to complete for [`GRACE`].
    fn check_feasible(
        &mut self,
        now: Instant,
        cluster: ClusterId,
        founders: &[Founder],
        actions: &mut Vec<Action>,
    ) {
        let others = founders.iter().filter(|founder| founder.node != self.me.node);
        let mut lost = None;
        let mut all_here = true;
        for founder in others {
            if self.is_lost(cluster, founder) {
                lost = Some(founder.node);
            } else {
                let here = self.others.get(&founder.node);
                all_here &= here.is_some_and(|other| other.linked && other.recent(now).is_some());
            }
        }
        let Some(lost) = lost.filter(|_| all_here) else {
            self.unformable_since = None;
            return;
        };
        let since = *self.unformable_since.get_or_insert(now);
        if now.since(since) >= GRACE {
            self.given_up = true;
            actions.push(Action::GiveUp(format!(
                "bootstrap failed: founder {lost} lost its data or belongs to another cluster. \
                 This node has taken a new id; start it again"
            )));
        }
    }

    /// Whether this founder can never adopt the set of founders, because it has chosen another
    /// cluster or another node has its address.
    fn is_lost(&self, cluster: ClusterId, founder: &Founder) -> bool {
        let here = self.others.get(&founder.node);
        if let Some(other) = here {
            if other.cluster().is_some_and(|its| its != cluster) {
                return true;
            }
            if let Some((_, Forming { formation: Formation::Adopted { cluster: its, .. }, .. })) =
                &other.announcement
            {
                return *its != cluster;
            }
        }
        let linked = here.is_some_and(|other| other.linked);
        !linked
            && self.others.iter().any(|(node, other)| {
                *node != founder.node
                    && other.linked
                    && Some(&other.address) == founder.address.as_ref()
            })
    }
}

impl Other {
    fn cluster(&self) -> Option<ClusterId> {
        let announcement = self
            .announcement
            .as_ref()
            .and_then(|(_, announcement)| announcement.formation.cluster());
        announcement.or(self.cluster)
    }

    fn recent(&self, now: Instant) -> Option<&Forming> {
        let (at, announcement) = self.announcement.as_ref()?;
        (now.since(*at) <= PROPOSAL_TTL).then_some(announcement)
    }

    fn adopted(&self) -> Option<&[Founder]> {
        match &self.announcement.as_ref()?.1.formation {
            Formation::Adopted { founders, .. } => Some(founders),
            Formation::Fresh | Formation::Formed { .. } | Formation::Joining { .. } => None,
        }
    }

    fn has_adopted(&self, set: &[NodeId]) -> bool {
        let founders =
            match self.announcement.as_ref().map(|(_, announcement)| &announcement.formation) {
                Some(Formation::Adopted { founders, .. } | Formation::Formed { founders, .. }) => {
                    founders
                }
                Some(Formation::Fresh | Formation::Joining { .. }) | None => return false,
            };
        founders.len() == set.len()
            && founders.iter().zip(set).all(|(founder, node)| founder.node == *node)
    }
}

/// Order of the bootstrap states. A node never returns to a lower rank.
fn rank(formation: &Formation) -> u8 {
    match formation {
        Formation::Fresh => 0,
        Formation::Adopted { .. } => 1,
        Formation::Formed { .. } | Formation::Joining { .. } => 2,
    }
}
