//! Inputs and outputs of the plane.

use crate::{
    Address, Command, Fitness, Identity, Introduction, LinkRefusal, Message, Outcome, Reply,
    Request, Secret, TokenId, View,
};
use base::{
    ConnectionId, HybridTime, Instant, Lane, LogIndex, MemberChange, NodeId, RequestId, Row,
};
use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// The node at a dialed address has presented an expired certificate.
    PeerCertificateExpired(Address),
    /// The state tables are restored, so consensus may start.
    Restored,
    /// A link to `peer` is up.
    PeerUp {
        /// Address that was dialed.
        address: Address,
        peer: Introduction,
    },
    /// The last link to the given node is down.
    PeerDown(NodeId),
    /// Either side refused a link.
    PeerRefused {
        /// Address that was dialed, or the address of the node that dialed this one.
        address: Address,
        why: LinkRefusal,
    },
    /// An unauthenticated node expects a member of its cluster here, while this node has no cluster
    /// secret.
    MemberExpected { by: IpAddr },
    /// A message of this plane from another node.
    Peer { from: NodeId, message: Message },
    /// Any message of any plane from another node. Proves that the sender is alive.
    Activity { node: NodeId, lane: Lane },
    /// Cluster secret, received from a member in exchange for a join token.
    SecretReceived(Secret),
    /// A node has authenticated to this one with a join token.
    TokenUsed { token: TokenId, node: NodeId },
    /// The newest `Effect::KeepIdentity` is durable.
    IdentityKept,
    /// The Raft leader changed.
    Leader {
        /// `None` while no leader is known.
        leader: Option<NodeId>,
        is_self: bool,
    },
    /// The Raft members changed. During a joint change, `voters` are the new ones.
    Members { voters: Vec<NodeId>, learners: Vec<NodeId>, is_joint: bool },
    /// All entries up to this index are applied.
    Applied(LogIndex),
    /// A client request. The plane answers it with one `Reply`, or emits one `Propose`. Then the
    /// node sends the outcome of the proposal to the client.
    Request {
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        request: Request,
    },
    /// Part of the state tables.
    Restore(Vec<Row>),
    /// Clear the replicated state. The rows of a snapshot follow as `Restore`.
    Reset,
    /// The peers that report good health have changed. They are preferred as leaders.
    ServingPeers(BTreeSet<NodeId>),
    /// This node is not the last primary of a replicated `single` cache, so another node may claim
    /// the cache.
    YieldCache,
    /// The node has caught up, and its cache settings hide no keys. It may now record them in the
    /// log.
    CacheSettingsAccepted,
    /// The fitness of this node to lead. It may be repeated.
    Fitness(Fitness),
    /// Put these bytes of another plane into the gossip record of this node: at most
    /// [`crate::ANNOUNCEMENT_BYTES_MAX`].
    Announce(Vec<u8>),
    /// Leave the cluster for a planned stop.
    Leave,
    /// The deadline has passed.
    Wake,
}

/// Output of the plane, see [`plane::Output`]. `Publish` replaces the whole view.
pub type Output = plane::Output<Command, Reply, Arc<View>, Effect>;

/// Result of applying a command.
pub type Applied = plane::Applied<Outcome>;

/// Output that only this plane has.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Persist this record, then send `Input::IdentityKept`.
    KeepIdentity(Identity),
    /// Start consensus with these initial voters. A joining node has none.
    StartConsensus { voters: Vec<NodeId> },
    /// Keep links to exactly these addresses.
    Links(Vec<Address>),
    /// Send a message to a node. Dropped if there is no link.
    Peer { to: NodeId, message: Message },
    /// A node is alive.
    NodeAlive {
        node: NodeId,
        /// Hybrid clock of the node at its start.
        generation: HybridTime,
    },
    /// A node is down or has left.
    NodeGone {
        node: NodeId,
        /// Time at which the local node last received anything from `node`.
        last_seen: Instant,
    },
    /// Propose these changes of the Raft members as one entry. Only the leader emits this.
    Change(Vec<MemberChange>),
    /// Transfer the Raft leadership to the given node.
    TransferLeader(NodeId),
    /// This node has announced its departure by gossip, or the announcement has timed out.
    Left,
    /// Stop the node for this reason. It has a new id on disk and must be started again.
    Restart(String),
    /// Stop the node with this message, because it was removed from the cluster.
    Removed(String),
}
