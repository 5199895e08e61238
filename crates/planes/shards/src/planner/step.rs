//! What the planner wants, and why.

use crate::{
    Command, Lineage, Map, Move, NewShard, Obstacle, Policy, Purpose, SLOTS, ShardChange, ShardId,
    StoreName,
};
use base::NodeId;
use std::{fmt, sync::Arc};

/// A change that the planner wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// What the leader proposes or requests.
    pub action: Action,
    /// The rule that has applied.
    pub reason: Reason,
}

/// What a [`Step`] does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Create a cache.
    Create {
        /// Name that its nodes announce.
        cache: Arc<str>,
        /// The strictest settings of its nodes.
        policy: Policy,
        /// The stores of each shard, the primary first.
        groups: Vec<Vec<StoreName>>,
    },
    /// Change the settings of a cache.
    SetPolicy {
        /// Name of the cache.
        cache: Arc<str>,
        /// The new settings.
        policy: Policy,
    },
    /// Change the stores of a shard.
    Place {
        /// Number of the shard.
        shard: ShardId,
        /// All its stores from now on.
        stores: Vec<StoreName>,
    },
    /// Make a replica the primary.
    HandOver {
        /// Number of the shard.
        shard: ShardId,
        /// A replica that is in sync.
        to: StoreName,
    },
    /// Form a shard of spares.
    AddShard {
        /// Name of the cache.
        cache: Arc<str>,
        /// Its stores, the primary first.
        stores: Vec<StoreName>,
    },
    /// Begin to empty a shard.
    Retire(ShardId),
    /// Stop emptying a shard.
    Keep(ShardId),
    /// Remove an empty shard.
    RemoveShard(ShardId),
    /// Stop evening out the slots of the cache with this name.
    EndResize(Arc<str>),
    /// Forget that this node is drained.
    EndDrain(NodeId),
    /// Begin this move.
    Move(Move),
    /// Nothing, although this shard should give slots away.
    Postpone(ShardId),
}

/// Reason for a [`Step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Nodes have stores for a cache that does not exist yet.
    NewCache,
    /// All nodes of the cache have these settings.
    Settings,
    /// The shard has fewer working stores than it should.
    TooFewReplicas,
    /// The shard has more stores than it should.
    TooManyReplicas,
    /// This store does not exist any more, or has been down for longer than `replace_after`.
    Gone(StoreName),
    /// The numbers of primaries on two nodes differ by more than one.
    UnevenPrimaries,
    /// The replica is in the preferred zone, and the primary is not.
    PreferredZone,
    /// An operator drains the node of this store.
    Draining(StoreName),
    /// The spares are on nodes where they are of no use. One of them replaces a store of another
    /// node.
    MisplacedSpares,
    /// All stores of the shard are in one zone.
    OneZone,
    /// Another shard needs a store outside of the zone that has all spares.
    SparesInOneZone,
    /// The stores suffice for more shards.
    EnoughStores,
    /// The stores do not suffice for all shards and their replicas.
    TooFewStores,
    /// The goal of the earlier steps is reached.
    Done,
    /// The other shards cannot take the keys.
    TooLittleMemory,
    /// The last move of the shard has met this obstacle.
    Cancelled(Obstacle),
    /// The purpose of the move.
    Move(Purpose),
}

impl Purpose {
    /// The reason for a move, as a clause that follows "because".
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::Fill => "the target has less than its share of the slots",
            Self::Empty => "the source is to be removed",
            Self::Memory => "the source is much fuller than the other shards",
            Self::Load => "the source is much busier than the other shards",
            Self::Operator => "an operator has asked for it",
        }
    }
}

impl Action {
    /// The existing shards that this concerns.
    #[must_use]
    pub fn shards(&self) -> Vec<ShardId> {
        match self {
            Self::Place { shard, .. }
            | Self::HandOver { shard, .. }
            | Self::Retire(shard)
            | Self::Keep(shard)
            | Self::RemoveShard(shard)
            | Self::Postpone(shard) => vec![*shard],
            Self::Move(moved) => vec![moved.from, moved.to],
            Self::Create { .. }
            | Self::SetPolicy { .. }
            | Self::AddShard { .. }
            | Self::EndResize(_)
            | Self::EndDrain(_) => Vec::new(),
        }
    }

    /// The entry that carries this out, if one does.
    pub(crate) fn command(
        self,
        map: &Map,
        mut new_lineage: impl FnMut() -> Lineage,
    ) -> Option<Command> {
        let version = |shard: ShardId| map.shards[&shard].version;
        let mut goals = map.goals.clone();
        match self {
            Self::Create { cache, policy, groups } => {
                let count = groups.len();
                let start = |number: usize| (number * usize::from(SLOTS) / count) as u16;
                let shard = |(number, stores)| {
                    let slots = (start(number), start(number + 1) - 1);
                    NewShard { lineage: new_lineage(), slots, stores }
                };
                let shards = groups.into_iter().enumerate().map(shard).collect();
                return Some(Command::Create { cache, policy, shards });
            }
            Self::SetPolicy { cache, policy } => {
                return Some(Command::SetPolicy { cache, expected: map.version, policy });
            }
            Self::Place { shard, stores } => {
                let change = ShardChange::Place(stores);
                return Some(Command::Change { shard, expected: version(shard), change });
            }
            Self::AddShard { cache, stores } => {
                let expected = map.version;
                let lineage = new_lineage();
                return Some(Command::AddShard { cache, expected, lineage, stores });
            }
            Self::RemoveShard(shard) => {
                return Some(Command::RemoveShard { shard, expected: version(shard) });
            }
            Self::Move(moved) => {
                return Some(Command::BeginMove { expected: version(moved.from), moved });
            }
            Self::HandOver { .. } | Self::Postpone(_) => return None,
            Self::Retire(shard) => {
                goals.retiring.insert(shard);
                goals.resizing.insert(map.shards[&shard].cache.clone());
            }
            Self::Keep(shard) => goals.retiring.retain(|other| *other != shard),
            Self::EndResize(cache) => goals.resizing.retain(|other| *other != cache),
            Self::EndDrain(node) => goals.draining.retain(|other| *other != node),
        }
        Some(Command::SetGoals(goals))
    }
}

impl Step {
    /// The step and its reason in words. `name` gives the name of a node.
    pub fn describe<N: fmt::Display>(&self, name: impl Fn(NodeId) -> N) -> String {
        let store = |store: &StoreName| store.describe(&name);
        let list = |stores: &[StoreName]| stores.iter().map(store).collect::<Vec<_>>().join(", ");
        let action = match &self.action {
            Action::Create { cache, groups, .. } => {
                format!("create the cache {cache} with {} shards", groups.len())
            }
            Action::SetPolicy { cache, .. } => format!("change the settings of the cache {cache}"),
            Action::Place { shard, stores } => format!("place shard {shard} on {}", list(stores)),
            Action::AddShard { stores, .. } => format!("add a shard on {}", list(stores)),
            Action::Retire(shard) => format!("empty shard {shard}"),
            Action::Keep(shard) => format!("keep shard {shard}"),
            Action::RemoveShard(shard) => format!("remove shard {shard}"),
            Action::EndResize(cache) => format!("stop resizing the cache {cache}"),
            Action::EndDrain(node) => format!("stop draining {}", name(*node)),
            Action::Move(moved) => format!("move {moved}"),
            Action::Postpone(shard) => format!("wait with the slots of shard {shard}"),
            Action::HandOver { shard, to } => format!("hand shard {shard} over to {}", store(to)),
        };
        let reason = match &self.reason {
            Reason::NewCache => "its nodes are there",
            Reason::Settings => "all its nodes have new ones",
            Reason::TooFewReplicas => "it has too few replicas",
            Reason::TooManyReplicas => "it has too many replicas",
            Reason::Gone(gone) => &format!("{} is gone", store(gone)),
            Reason::UnevenPrimaries => "the nodes have different numbers of primaries",
            Reason::PreferredZone => "that store is in the preferred zone",
            Reason::Draining(store) => &format!("{} is being drained", name(store.node)),
            Reason::MisplacedSpares => "that frees a store on a node where one is needed",
            Reason::OneZone => "all its stores are in one zone",
            Reason::SparesInOneZone => "that frees a store in a zone where one is needed",
            Reason::EnoughStores => "there are enough stores",
            Reason::TooFewStores => "the stores do not suffice for all shards",
            Reason::Done => "nothing is left to do",
            Reason::TooLittleMemory => {
                "the other shards have too little memory: add a node, or raise `--cache-max-memory`"
            }
            Reason::Cancelled(obstacle) => &format!("their last move was cancelled: {obstacle}"),
            Reason::Move(purpose) => purpose.describe(),
        };
        format!("{action}, because {reason}")
    }
}
