//! Inputs and outputs of the plane.

use crate::{
    Command, EndedMove, Epoch, Load, Message, Order, Primary, PromotionEvent, Publication, Reply,
    Report, Request, ShardId, Step, StoreName, View,
};
use base::{ConnectionId, Duration, HybridTime, NodeId, RequestId, Row};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
};

/// Input of the plane.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// Part of the state tables.
    Restore(Vec<Row>),
    /// All rows are restored.
    Restored,
    /// Clear the replicated state. The rows of a snapshot follow.
    Reset,
    /// Entries were applied.
    Applied,
    /// The leader has confirmed that this node has every entry from before its start.
    CaughtUp,
    /// The consensus leader has changed. `None` while none is known.
    Leader(Option<NodeId>),
    /// The members have changed.
    Members(Members),
    /// A message of another node.
    Peer(NodeId, Message),
    /// A link to this node is new, so earlier messages may be lost.
    PeerUp(NodeId),
    /// A report of the store with this number.
    Report(u8, Report),
    /// The reason why the store with this number cannot use its files, or `None` when it tries
    /// again.
    Damage(u8, Option<Arc<str>>),
    /// Clients now reach the stores of this node at this address. With it, they must still
    /// [fit](crate::NodeStores::fit) into an announcement.
    Address(IpAddr),
    /// The load of the store with this number, which is a primary.
    Load(u8, Load),
    /// The store with this number, which is a primary, has learned this.
    Promotion(u8, PromotionEvent),
    /// Clients of the store with this number have published these messages.
    Publish(u8, Arc<[Publication]>),
    /// A request of an operator.
    Request {
        /// Connection of the client.
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        /// Its rights are already checked.
        request: Request,
    },
    /// The node lags, so its primaries should move to these serving nodes. An empty set ends this.
    Evacuate(BTreeSet<NodeId>),
    /// The node will stop. Its primaries look for successors, for at most this time.
    HandOverAll(Duration),
    /// The node stops. [`Effect::Left`] follows.
    Leave,
    /// The deadline has passed.
    Wake,
}

/// The cluster as the membership plane knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The members of the consensus group.
    pub nodes: BTreeMap<NodeId, Member>,
    /// Those that vote.
    pub voters: BTreeSet<NodeId>,
    /// Whether this node gets no vote if it has none: by its settings, or because the number of
    /// voters is at its maximum.
    pub expects_no_vote: bool,
    /// Former members that can never return.
    pub removed: BTreeSet<NodeId>,
    /// For nodes that have returned with a new id: that id, by the former one.
    pub successors: BTreeMap<NodeId, NodeId>,
    /// Healthy nodes in the preferred zone. Empty if this node is in that zone itself.
    pub preferred_successors: BTreeSet<NodeId>,
    /// Whether a member owns a `single` cache without replicas. No other cache is created beside
    /// it.
    pub has_standalone_cache: bool,
}

/// One member, by gossip.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// Differs after each restart. `None` while gossip has no record of the node.
    pub generation: Option<HybridTime>,
    /// Whether it is alive, or only suspected.
    pub is_up: bool,
    /// Its last [`Effect::Announce`].
    pub announcement: Vec<u8>,
}

/// Output of the plane, see [`plane::Output`]. `Publish` replaces the whole view.
pub type Output = plane::Output<Command, Reply, Arc<View>, Effect>;

/// Output that only this plane has.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// This node runs no stores of this mode, and did not run the last primary of a cache with one
    /// shard. Sent once.
    YieldCache,
    /// Send a message to another node.
    Peer(NodeId, Message),
    /// Put these bytes into the gossip record of this node.
    Announce(Vec<u8>),
    /// Pass an order to the store with this number. It replaces an earlier one that has not reached
    /// the store.
    Order(u8, Box<Order>),
    /// Pass published messages to the stores of this node.
    Deliver {
        /// The store that has them already.
        except: Option<u8>,
        /// In the order of publication.
        publications: Arc<[Publication]>,
    },
    /// Tell the operator.
    Notice(Notice),
    /// The primaries of this node have handed over, or cannot.
    Left,
}

/// Event for the log and the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// A shard with a store on this node has a new primary.
    Promoted {
        /// Number of the shard.
        shard: ShardId,
        /// The new epoch.
        epoch: Epoch,
        /// The new primary.
        primary: Primary,
        /// The primary before it.
        former: Option<StoreName>,
        /// The voters whose failure reports about `former` this node had.
        reported_by: BTreeSet<NodeId>,
    },
    /// A primary on this node has learned something about the writes of its predecessor.
    AfterPromotion {
        /// Number of the shard.
        shard: ShardId,
        /// The new primary.
        primary: StoreName,
        /// The facts.
        event: PromotionEvent,
    },
    /// A shard stays without a primary, because only these stores can have its keys.
    Waiting {
        /// Number of the shard.
        shard: ShardId,
        /// The stores that are silent or loading. Empty if no store has the keys, and an operator
        /// must accept that.
        stores: Vec<StoreName>,
    },
    /// A move of a shard with a store on this node has ended.
    Moved(EndedMove),
    /// The planner on this node has begun a step.
    Planned(Step),
    /// The map has the cache of this node, whose setting is `manual`.
    Adopted,
    /// The map has given the cache of this node to the buses.
    Released,
    /// The settings ask for shards, but a store has keys outside of database 0.
    HasDatabases,
    /// Published messages were not sent to this node, because it has not confirmed the earlier
    /// ones.
    PublicationsDropped(NodeId),
}
