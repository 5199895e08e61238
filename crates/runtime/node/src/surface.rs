//! Inputs, outputs and views of a whole node.

use crate::{
    ClientsQuery, DiskJob, HealthReport, Notice, PeerMessage, QueryId, QueryReply, RestoredPiece,
    ViewUpdate,
};
use base::{ConnectionId, Instant, Lane, LogIndex, NodeId, RequestId, Row};
use edge::{Notification, Reply, Request};
use membership::{Address, Introduction};
use naming::ServiceKey;
use std::{net::IpAddr, sync::Arc};

/// Secrets that the first start of a cluster writes to the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialSecrets {
    /// Key that signs login tokens.
    pub token_key: access::Secret,
    /// Password hash of the first administrator.
    pub password_hash: Option<Arc<str>>,
}

/// Input of a node. The `host` crate queues inputs, and passes them to `Node::step` while it holds
/// the node's lock.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A client that can own instances and subscriptions has connected.
    Opened(ConnectionId),
    /// A client sent something on this connection.
    Activity(ConnectionId),
    /// The client was asked to connect to another node. So when this connection closes, the client
    /// is assumed to be moving, not gone.
    Moving(ConnectionId),
    /// The client needs long to register again after it has lost its node, see
    /// `naming::Input::SlowClient`.
    SlowClient(ConnectionId),
    /// A connection closed, whether it was `Opened` or not.
    Closed {
        connection: ConnectionId,
        /// Reason for closing, written to the journal.
        reason: &'static str,
    },
    /// A subscriber confirmed a push.
    Acknowledged {
        connection: ConnectionId,
        service: ServiceKey,
        /// Version of the pushed view.
        version: u64,
    },
    /// The registration of an instance was denied, because its client has no valid login or no
    /// permission.
    RegistrationDenied {
        client: ConnectionId,
        service: ServiceKey,
        /// Address of the instance, as `ip:port`.
        address: Arc<str>,
        why: access::Denial,
    },
    /// A request. It gets exactly one `Output::Reply`.
    Request {
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        request: Request,
        /// Set if the node must check the permissions of a user again before it writes.
        authorization: Option<access::Authorization>,
        /// Result of `edge::Request::audit_event`.
        audit: Option<Box<audit::Event>>,
    },
    /// A record for the audit log, about something that the node does not see, such as a login.
    Audit(Arc<audit::Record>),
    /// Rows of the state tables, at start or after `DiskJob::Restore`.
    Restore(Box<RestoredPiece>),
    /// The warm-start snapshot: its pieces, oldest first.
    WarmStart(Vec<Vec<u8>>),
    /// A `DiskJob::WarmStart` has failed. The disk ignores more until a new snapshot begins.
    WarmStartBroken,
    /// All rows of the state tables were passed in by `Restore`. The node now joins its cluster, or
    /// continues after `DiskJob::Restore`.
    Restored,
    /// A link to a peer is up. It may replace an earlier link, or be an additional one.
    PeerUp {
        /// Address that was dialed.
        address: Address,
        peer: Introduction,
    },
    /// The last link to this peer is down. Messages in flight may be lost.
    PeerDown(NodeId),
    /// After `PeerDown`, nothing listens at the address of this node. Its process has probably
    /// ended.
    PeerEnded(NodeId),
    /// This node or the other one refused a link.
    PeerRefused {
        /// Address that was dialed, or the address of the node that dialed this one.
        address: Address,
        why: membership::LinkRefusal,
    },
    /// Another node dialed this address and expected a member of its cluster. This node has no
    /// cluster secret, so it could not authenticate that node.
    MemberExpected { by: IpAddr },
    /// The connected peers that advertise a wrong address have changed. These are all of them.
    WrongAddresses(Vec<membership::WrongAddress>),
    /// The cluster secret, received from the node that accepted this node's join token.
    Welcome(membership::Secret),
    /// Another node has used a join token at this node.
    Invited { token: membership::TokenId, node: NodeId },
    /// The newest `DiskJob::Identity` is durable.
    IdentityKept,
    /// A message from a peer.
    Peer {
        /// The sender, authenticated by the link.
        from: NodeId,
        message: PeerMessage,
    },
    /// The `Output::ReportHealth` of a peer.
    PeerHealth { from: NodeId, report: HealthReport },
    /// Part of a snapshot or of a long message has arrived. So the lane works, although it delivers
    /// no message.
    PeerActivity { from: NodeId, lane: Lane },
    /// Reply to `DiskJob::OpenSnapshot`.
    SnapshotOpened {
        /// The peer that needs the snapshot.
        to: NodeId,
        /// Last log index that the snapshot contains, or `None` if it could not be opened.
        through: Option<LogIndex>,
    },
    /// Reply to `Output::SendSnapshot`: the link has accepted the whole snapshot, or sending
    /// failed.
    SnapshotSent {
        to: NodeId,
        /// Whether everything was handed to the link.
        ok: bool,
    },
    /// Reply to `Output::QueryClients` or `Output::Forwarded`.
    ClientsReply {
        /// `from` of the output.
        to: NodeId,
        /// `id` of the output.
        id: QueryId,
        /// This node's part of the merged reply.
        reply: QueryReply,
    },
    /// Result of an `Output::Check`.
    Checked {
        id: u64,
        /// Whether the instance answered correctly and in time.
        healthy: bool,
    },
    /// Result of an `Output::Deliver`.
    Delivered { webhook: Arc<str>, result: Result<(), webhook::Failure> },
    /// A `DiskJob::Persist` is durable.
    Persisted(consensus::WriteId),
    /// The state tables are durable up to this log index.
    Checkpointed(LogIndex),
    /// Remove the log entries up to this index, which is that of an old checkpoint.
    CompactLog(LogIndex),
    /// Reply to `DiskJob::Load`.
    Loaded {
        id: u64,
        /// Rows, or the reason why they could not be read.
        rows: config::LoadedRows,
    },
    /// Result of `Output::Encode`.
    Encoded(Box<(crate::Attempt, crate::LargeEntry)>),
    /// The large entries of a peer's message that follows. This input is optional.
    Decoded(Vec<crate::LargeEntry>),
    /// Result of `Output::Compute`.
    Computed(Box<crate::Computed>),
    /// Reply to `Output::NeedSecrets`.
    Secrets(InitialSecrets),
    /// A report of the store with this number.
    StoreReport(u8, Box<shards::Report>),
    /// Clients of the store with this number have published these messages.
    Published(u8, Arc<[shards::Publication]>),
    /// Load of the store with this number.
    StoreLoad(u8, Box<shards::Load>),
    /// The store with this number has learned this about the writes of its predecessor.
    StorePromotion(u8, shards::PromotionEvent),
    /// See [`shards::Input::Address`].
    StoreIp(IpAddr),
    /// See [`shards::Input::Damage`].
    StoreDamage(u8, Option<Arc<str>>),
    /// Whether the disk is too full for writes.
    DiskFull(bool),
    /// The state tables are damaged, so the node cannot send snapshots. Its log and its planes are
    /// intact.
    TablesDamaged,
    /// Size of the file system that holds the data directory, in bytes.
    DiskCapacity(u64),
    /// The TLS certificates of this node, before `Restored` and after each change.
    Certificates(Vec<edge::Certificate>),
    /// The node at a dialed address has presented an expired certificate.
    PeerCertificateExpired(Address),
    /// Free space of the disk in bytes. It has no effect before the first `DiskCapacity`.
    DiskAvailable(u64),
    /// Time since which the disk has had jobs without completing any; `None` if it is idle.
    DiskPending(Option<Instant>),
    /// The shutdown has begun. The node reports this, but works as before until `Leave`.
    Stopping,
    /// The cache primaries look for successors while the clients drain, for at most this time.
    HandOverPrimaries(base::Duration),
    /// Prepare to stop: hand over the shards of the cache, transfer leadership, hand over the
    /// registrations of HTTP clients, and notify the other members. `Output::Left` follows.
    Leave,
    /// See [`consensus::Input::ElectionTimeout`].
    ElectionTimeout,
    /// The deadline has passed.
    Wake,
}

impl Input {
    /// Creates an `Input::Restore`. Call this outside of the node's lock, because it decodes the
    /// contents of configs.
    #[must_use]
    pub fn restore(rows: Vec<Row>) -> Self {
        Self::Restore(Box::new(RestoredPiece::new(rows)))
    }
}

/// Read status of the node. It determines the freshness of reads from the views.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadStatus {
    /// Whether the node has read its disk. Unlike the other conditions, this needs no other node.
    pub loaded: bool,
    /// Whether the node serves clients. Reads of configs may still have to wait, or be stale.
    pub ready: bool,
    /// Whether the node has caught up once since its start. If so, a config that is missing here
    /// does not exist, or is very new.
    pub caught_up: bool,
    /// Whether the node leads as the only voter, so nothing newer than its views can exist.
    pub sole_voter: bool,
    /// Last log index that the views contain.
    pub applied: LogIndex,
    /// The views contain at least everything that was committed before this time.
    pub confirmed: Option<Instant>,
    /// See [`edge::Views::awaits_providers`].
    pub awaits_providers: bool,
    /// The time by which sessions issue and check tokens.
    pub clock: membership::AgreedClock,
}

/// Output of a node. The `host` crate starts to carry out outputs in order, and does not wait for
/// their completion.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    /// Update a view, before any later output.
    Publish(ViewUpdate),
    /// Reply to `Input::Request`.
    Reply {
        to: ConnectionId,
        id: RequestId,
        reply: Reply,
    },
    /// Notify a session of a change.
    Notify {
        to: ConnectionId,
        notification: Notification,
    },
    Disk(DiskJob),
    /// Send a message to a peer, in order within its lane. If the link breaks, the message may be
    /// lost.
    Peer {
        to: NodeId,
        message: PeerMessage,
    },
    /// Send this report to all connected nodes, no matter which side has dialed.
    ReportHealth(HealthReport),
    /// Count or move the clients of this node. `Input::ClientsReply` follows.
    QueryClients {
        from: NodeId,
        id: QueryId,
        query: ClientsQuery,
    },
    /// Answer a client's request that a node (possibly this one) has forwarded.
    /// `Input::ClientsReply` follows.
    Forwarded {
        /// Node that sent the query.
        from: NodeId,
        /// That node's id for the query.
        id: QueryId,
        request: crate::Forwarded,
    },
    /// Pass an order to the store with this number. It replaces one that the store has not taken
    /// yet.
    Order(u8, Box<shards::Order>),
    /// Pass published messages to the stores.
    Published {
        /// The store that has them already.
        except: Option<u8>,
        publications: Arc<[shards::Publication]>,
    },
    /// Keep links to exactly these addresses. Each list replaces the previous one.
    Links(Vec<Address>),
    /// The preparations for `Input::Leave` are complete, and the process may end.
    Left,
    /// Send the opened snapshot, then the message. `Input::SnapshotSent` follows.
    SendSnapshot {
        to: NodeId,
        /// Last log index that the snapshot contains.
        through: LogIndex,
        /// Message to send after the last piece.
        message: PeerMessage,
    },
    /// Check the health of an instance. Exactly one `Input::Checked` follows.
    Check(naming::Check),
    /// Send an event to the receiver of a webhook. Exactly one `Input::Delivered` follows.
    Deliver(webhook::Delivery),
    /// Write an event to the log that operators read.
    Notice(Notice),
    /// Write a line about this audit record to the log that operators read.
    Audited(Arc<audit::Record>),
    /// First start of a cluster: create a token key and the first administrator's password hash.
    /// `Input::Secrets` follows.
    NeedSecrets,
    /// Encode a write without holding the node's lock, and step the node with the result.
    Encode(Box<crate::LargeWrite>),
    /// Compute a value on a worker thread, and return it once as `Input::Computed`.
    Compute(base::Deferred<Box<crate::Computed>>),
    /// This node must stop. No output follows.
    Halt(Halt),
}

/// Reason why a node stops by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Halt {
    /// The reason in words, and what to do next.
    pub reason: String,
    pub kind: HaltKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltKind {
    /// A restart can help.
    Transient,
    /// The node halts again until an operator changes something.
    Permanent,
    /// The node was removed from its cluster, and can return only with an empty data directory.
    Removed,
}

impl Halt {
    pub(crate) fn permanent(reason: String) -> Self {
        Self { reason, kind: HaltKind::Permanent }
    }

    #[must_use]
    pub fn transient(reason: String) -> Self {
        Self { reason, kind: HaltKind::Transient }
    }
}
