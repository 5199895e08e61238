//! Inputs and outputs of the registry.

use crate::{
    Check, ClusterNames, Command, Comparison, Member, PeerMessage, Reply, Request, ServiceKey,
    ServiceView, Switches, WarmStartPiece,
};
use base::{ConnectionId, Deferred, HybridTime, Instant, NodeId, RequestId, Row};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// An input of `Naming::step`.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A connection opened. It can now register instances and subscribe.
    Opened(ConnectionId),
    /// A connection closed. Its instances and subscriptions end.
    Closed(ConnectionId),
    /// The client of this connection was asked to move to another node. After the connection
    /// closes, its instances stay listed until the client has registered them there, at most for as
    /// long as orphans.
    Moving(ConnectionId),
    /// The client of this connection needs up to 30 s to register again after it has lost its node.
    /// The instances that it registers from now on stay listed as orphans for
    /// [`SLOW_ORPHAN_LISTED_TIME`](crate::SLOW_ORPHAN_LISTED_TIME).
    SlowClient(ConnectionId),
    /// Data arrived on the connection (reported at most once a second).
    Activity(ConnectionId),
    /// A subscriber confirmed a view.
    Acknowledged {
        /// Connection of the subscriber.
        connection: ConnectionId,
        /// Service of the subscription.
        service: ServiceKey,
        /// The confirmed `ServiceView::version`.
        version: u64,
    },
    /// A request of a client. It leads to exactly one `Output::Reply` or `Output::Propose` with the
    /// same connection and id. After a `Propose`, the node sends the outcome to the client.
    Request {
        /// Connection that sent the request.
        from: ConnectionId,
        /// Number of the request, unique within the connection.
        id: RequestId,
        /// The request itself.
        request: Request,
    },
    /// Restores the warm-start snapshot of an earlier generation: the bytes of each
    /// [`WarmStartPiece`] on disk, oldest first. Its registrations are orphans until their clients
    /// are back. Unreadable pieces are ignored.
    WarmStart(Vec<Vec<u8>>),
    /// A [`WarmStartPiece`] has not reached the disk, so a new snapshot must begin.
    WarmStartBroken,
    /// A part of the state tables, in any order. Sent only at start or while a snapshot is
    /// installed.
    Restore(Vec<Row>),
    /// Clears the replicated state. A snapshot follows as `Restore`. Readers keep their views until
    /// `Restored`.
    Reset,
    /// All `Restore` inputs were sent. The first `apply` after a restore implies it. The views of a
    /// snapshot follow in several steps, see [`Naming::is_switching`](crate::Naming::is_switching).
    Restored,
    /// A link to a peer is open. It replaces an earlier link to the same peer.
    PeerUp(NodeId),
    /// The link to a peer is broken.
    PeerDown(NodeId),
    /// A peer has closed its link and refused the next dial, so its process has ended.
    PeerEnded(NodeId),
    /// Replaces the other members of the cluster. Instances are preserved while one of them is
    /// silent.
    Members(BTreeMap<NodeId, Member>),
    /// Replaces the voters of the cluster. They confirm failed health checks.
    Voters(BTreeSet<NodeId>),
    /// A peer has reported that it serves the registry. A starting node keeps waiting for the
    /// records of such a peer.
    PeerServes(NodeId),
    /// A message arrived on the link to a peer.
    Peer {
        /// The sending peer.
        from: NodeId,
        /// The decoded message.
        message: PeerMessage,
    },
    /// A node is alive.
    NodeAlive {
        /// The live node.
        node: NodeId,
        /// Generation of the node: the time of its start on its hybrid clock.
        generation: HybridTime,
    },
    /// A node is down. Its registrations become orphans, which stay listed for a limited time.
    NodeGone {
        /// The failed node.
        node: NodeId,
        /// Time when any node last received something from the failed node.
        last_seen: Instant,
    },
    /// Result of an [`Effect::Check`].
    Checked {
        /// The `Check::id`.
        id: u64,
        /// Whether the instance gave the expected answer in time.
        healthy: bool,
    },
    /// Result of an [`Effect::Compare`].
    Compared(Comparison),
    /// The node is about to stop. The registry hands off the registrations of HTTP clients,
    /// completes the warm-start snapshot, and then emits `Effect::Left`.
    Leave,
    /// The deadline has passed.
    Wake,
}

/// Output of the registry, see [`plane::Output`].
pub type Output = plane::Output<Command, Reply, ViewUpdate, Effect>;

/// Change of the published lists.
#[derive(Clone, Debug, PartialEq)]
pub enum ViewUpdate {
    /// Replaces the view of a service.
    Service(Arc<ServiceView>),
    /// Removes a service from the lists.
    ServiceRemoved(ServiceKey),
    /// Replaces the switches.
    Switches(Switches),
}

/// Output that only this plane has.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Sends a view to a subscriber. The session keeps only the newest unsent view per
    /// subscription.
    Push {
        /// Connection of the subscriber.
        to: ConnectionId,
        /// Cluster names that the subscriber wants to see.
        clusters: ClusterNames,
        /// The newest view of the service.
        view: Arc<ServiceView>,
    },
    /// Notifies a watcher that a service was added to the lists or removed from them.
    Watched {
        /// Connection of the watcher.
        to: ConnectionId,
        /// The added or removed service.
        service: ServiceKey,
    },
    /// Sends a message to a peer. Messages with the same [`PeerMessage::is_awaited`] keep their
    /// order.
    Peer {
        /// The receiving peer.
        to: NodeId,
        /// The message to send.
        message: PeerMessage,
    },
    /// Checks the health of an instance in the background. `Input::Checked` returns the result
    /// once.
    Check(Check),
    /// Compares lists in the background. `Input::Compared` returns the result once.
    Compare(Deferred<Comparison>),
    /// Writes a piece of the warm-start snapshot to disk in the background. `Input::WarmStart`
    /// returns it after a restart.
    WarmStart(WarmStartPiece),
    /// The work started by `Input::Leave` is finished or timed out.
    Left,
}
