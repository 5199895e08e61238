//! Published copy of the cluster's state. Reading it needs no request.

use crate::{
    Address, Cluster, Finding, Formation, Founding, Introduction, LinkRefusal, Names, Output,
    Secret, State, Stranger, TokenId,
    liveness::{announcement, started_ms},
    non_voter::NEVER_VOTES,
    reach::unreachable_by,
    stalls::stalled_at,
    version::version_of,
};
use base::{HybridTime, NodeId};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The cluster as one node sees it. Immutable; replaced as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// Introduction that this node sends on every link.
    pub me: Introduction,
    pub formation: Formation,
    pub founding: Founding,
    /// `None` unless the node runs a survey, and has a result.
    pub finding: Option<Finding>,
    /// All known nodes including this one, sorted by id.
    pub members: Vec<Member>,
    /// Addresses that the other members advertise. Unlike `members`, they are known right after a
    /// restart.
    pub peers: Vec<Address>,
    /// Secret by which members authenticate to each other. `None` until one exists.
    pub secret: Option<Secret>,
    /// Open join tokens.
    pub tokens: BTreeMap<TokenId, Token>,
    /// Node ids that are banned for good and no longer members.
    pub removed: BTreeSet<NodeId>,
    /// Nodes running on copied data directories: node id and generation of the copy.
    pub duplicates: BTreeMap<NodeId, HybridTime>,
    /// Recent contacts with nodes that do not belong to this cluster, by their address.
    pub strangers: BTreeMap<String, Stranger>,
    /// Addresses in `join` that this node ignores, because it is already the only member of a
    /// cluster.
    pub ignored_seeds: Vec<Address>,
    /// Whether this node would form a new cluster after a loss of its disk: `join` names no other
    /// node.
    pub lacks_seeds: bool,
    /// Newest protocol version in use, see [`crate::PROTOCOLS`].
    pub protocol: u16,
    /// Node that runs the cache. It may be down.
    pub cache: Option<NodeId>,
    /// Nodes that run stores of a Redis Cluster. They may be down.
    pub with_stores: BTreeSet<NodeId>,
    /// Nodes that have been healthy in the preferred zone for a minute. Empty if this node is in
    /// that zone itself.
    pub preferred_successors: BTreeSet<NodeId>,
    /// Whether a joint change is in progress. Decisions then also need a majority of the former
    /// voters.
    pub is_joint: bool,
    pub names: Names,
}

/// Published state of one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub node: NodeId,
    /// Address for other nodes, if known.
    pub peer: Option<Address>,
    /// Address for clients, if known.
    pub api: Option<Address>,
    /// Hybrid clock of the node at its start. Later than every timestamp of earlier generations, so
    /// it may be ahead of `started_ms`.
    pub generation: Option<HybridTime>,
    /// Wall clock of the node at its start, in milliseconds since 1970.
    pub started_ms: Option<u64>,
    /// Version of Trine that the node runs, or ran when it was last heard of.
    pub version: Option<Arc<str>>,
    pub state: State,
    pub role: Role,
    /// Whether it stays a learner by its settings. `false` until gossip knows the node.
    pub never_votes: bool,
    pub is_self: bool,
    /// Whether the member is the Raft leader, as far as the local node knows.
    pub is_leader: bool,
    /// Whether the local node has an open link to the member. Always true for the local node
    /// itself. An open link need not work, see [`Self::has_broken_link_to`].
    pub is_linked: bool,
    /// Live voters from which the member receives nothing, according to its gossip record.
    pub unreachable: Vec<NodeId>,
    /// Voters whose small packets reach the member, while large ones have recently not.
    pub stalled: Vec<NodeId>,
    /// Its last [`crate::Input::Announce`].
    pub announcement: Vec<u8>,
}

impl Member {
    /// Whether both nodes run, but messages do not pass between them in both directions. A link
    /// that drops packets stays open for a while, and behind a proxy even for good.
    #[must_use]
    pub fn has_broken_link_to(&self, other: &Self) -> bool {
        let misses = |one: &Self, peer: &Self| {
            one.unreachable.contains(&peer.node) || one.is_self && !peer.is_linked
        };
        let both_run = self.state.is_present() && other.state.is_present();
        both_run && (misses(self, other) || misses(other, self))
    }
}

/// Role of a node in Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Voter,
    /// Receives the log but has no vote.
    Learner,
    /// Not a Raft member, or not yet.
    None,
}

/// An open join token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token {
    pub key: Secret,
    /// Expiry by the wall clock, in milliseconds since 1970.
    pub expires_ms: u64,
    pub admits: Admission,
}

/// Nodes that a join token admits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Admission {
    /// Any number of nodes.
    All,
    /// One node; none has used the token yet.
    First,
    /// Only the given node, which used the token first.
    Node(NodeId),
}

impl View {
    pub(crate) fn empty(me: Introduction, formation: Formation) -> Self {
        Self {
            me,
            formation,
            founding: Founding::default(),
            finding: None,
            members: Vec::new(),
            secret: None,
            tokens: BTreeMap::new(),
            removed: BTreeSet::new(),
            duplicates: BTreeMap::new(),
            strangers: BTreeMap::new(),
            ignored_seeds: Vec::new(),
            lacks_seeds: false,
            peers: Vec::new(),
            protocol: 0,
            cache: None,
            with_stores: BTreeSet::new(),
            preferred_successors: BTreeSet::new(),
            is_joint: false,
            names: Names::default(),
        }
    }

    /// Checks whether this node accepts a link from or to another node.
    ///
    /// # Errors
    /// The reason to refuse the link.
    pub fn admits(&self, other: &Introduction) -> Result<(), LinkRefusal> {
        if other.node == self.me.node && other.generation == self.me.generation {
            return Err(LinkRefusal::Itself);
        }
        if other.node == self.me.node {
            // Of two nodes with one id, the one that started later is the copy.
            return Err(if other.generation > self.me.generation {
                LinkRefusal::DuplicateIdentity
            } else {
                LinkRefusal::Itself
            });
        }
        if self.removed.contains(&other.node) {
            return Err(LinkRefusal::Removed);
        }
        if self
            .duplicates
            .get(&other.node)
            .is_some_and(|generation| *generation == other.generation)
        {
            return Err(LinkRefusal::DuplicateIdentity);
        }
        if other.engine != self.me.engine {
            return Err(LinkRefusal::OtherEngine(self.me.engine, other.engine));
        }
        self.check_protocols(other)?;
        match (self.me.cluster, other.cluster) {
            (Some(mine), Some(other)) if mine != other => Err(LinkRefusal::OtherCluster),
            _ => Ok(()),
        }
    }

    /// Secret key of a join token, if the token exists and has not expired.
    #[must_use]
    pub fn token_key(&self, id: TokenId, now_ms: u64) -> Option<&Secret> {
        self.tokens.get(&id).filter(|token| now_ms < token.expires_ms).map(|token| &token.key)
    }

    /// Whether two members run, but have no working link.
    #[must_use]
    pub fn is_link_broken(&self, a: NodeId, b: NodeId) -> bool {
        self.member(a).zip(self.member(b)).is_some_and(|(a, b)| a.has_broken_link_to(b))
    }

    /// Whether large packets are lost between two members, in either direction.
    #[must_use]
    pub fn is_link_stalled(&self, a: NodeId, b: NodeId) -> bool {
        let stalls = |from, to| self.member(to).is_some_and(|it| it.stalled.contains(&from));
        stalls(a, b) || stalls(b, a)
    }

    fn member(&self, node: NodeId) -> Option<&Member> {
        self.members.iter().find(|member| member.node == node)
    }

    /// The leader, as far as this node knows.
    #[must_use]
    pub fn leader(&self) -> Option<&Member> {
        self.members.iter().find(|member| member.is_leader)
    }
}

impl Cluster {
    /// Publishes a new view if anything in it has changed.
    pub(crate) fn refresh_view(&mut self) {
        if !std::mem::take(&mut self.view_is_old) {
            return;
        }
        let view = self.view_from_scratch();
        if view != *self.view {
            self.view = Arc::new(view);
            self.outputs.push_back(Output::Publish(self.view.clone()));
        }
    }

    /// Builds the view of the current state.
    #[must_use]
    pub fn view_from_scratch(&self) -> View {
        View {
            me: self.me.clone(),
            formation: self.identity.formation.clone(),
            founding: self.settings.founding,
            finding: self.finding(),
            members: self.listed(),
            peers: self.identity.peers.clone(),
            secret: self.secret().cloned(),
            tokens: self.replicated.tokens.clone(),
            removed: self
                .replicated
                .removed
                .iter()
                .copied()
                .filter(|n| self.is_removed(*n))
                .collect(),
            duplicates: self.duplicates.clone(),
            strangers: self.strangers.listed(),
            ignored_seeds: self.ignored_seeds(),
            lacks_seeds: self.settings.is_alone(),
            protocol: self.replicated.protocol,
            cache: self.replicated.cache,
            with_stores: self.replicated.with_stores.clone(),
            preferred_successors: self.preferred_successors(),
            is_joint: self.membership.is_joint,
            names: self.replicated.names.clone(),
        }
    }

    /// All nodes known to gossip or Raft, except removed ones.
    fn listed(&self) -> Vec<Member> {
        let gossip = self.gossip.as_ref();
        let known = gossip.into_iter().flat_map(gossip::Gossip::members).map(gossip::Member::node);
        let raft = self.membership.voters.iter().chain(&self.membership.learners).copied();
        let mut nodes: BTreeSet<NodeId> = known.chain(raft).chain([self.me.node]).collect();
        nodes.retain(|node| !self.is_removed(*node));
        nodes.into_iter().map(|node| self.list(node)).collect()
    }

    fn list(&self, node: NodeId) -> Member {
        let is_self = node == self.me.node;
        let gossip = self.gossip.as_ref();
        let known = gossip.and_then(
            |gossip| {
                if is_self { Some(gossip.own()) } else { gossip.member(node) }
            },
        );
        let addresses = known.map(|member| &member.record.description.addresses);
        let peer = addresses.and_then(|addresses| addresses.first()).cloned();
        let api = addresses.and_then(|addresses| addresses.get(1)).cloned();
        let role = if self.membership.voters.contains(&node) {
            Role::Voter
        } else if self.membership.learners.contains(&node) {
            Role::Learner
        } else {
            Role::None
        };
        Member {
            node,
            peer: peer
                .or_else(|| is_self.then(|| self.settings.advertise.clone()))
                .or_else(|| self.replicated.addresses.get(&node).cloned()),
            api: api.or_else(|| self.settings.api.clone().filter(|_| is_self)),
            generation: if is_self {
                Some(self.me.generation)
            } else {
                known.map(|member| HybridTime(member.generation().0))
            },
            started_ms: if is_self {
                Some(self.started_at.unix_ms)
            } else {
                known.and_then(|member| started_ms(&member.record.description))
            },
            version: if is_self {
                self.settings.version.map(Arc::from)
            } else {
                known.and_then(|member| version_of(&member.record.description))
            },
            state: match known {
                Some(member) => member.state,
                None if is_self => State::Alive,
                None => State::Down,
            },
            role,
            never_votes: role != Role::Voter
                && if is_self { self.never_votes() } else { self.has_role(node, NEVER_VOTES) },
            is_self,
            is_leader: self.membership.leader == Some(node),
            is_linked: is_self || self.links.up.contains_key(&node),
            unreachable: known.map_or_else(Vec::new, |member| {
                unreachable_by(&member.record.description).collect()
            }),
            stalled: if is_self {
                self.stalls.reported()
            } else {
                known.iter().flat_map(|member| stalled_at(&member.record.description)).collect()
            },
            announcement: if is_self {
                self.announcement.clone()
            } else {
                known.map_or_else(Vec::new, |member| announcement(&member.record.description))
            },
        }
    }
}
