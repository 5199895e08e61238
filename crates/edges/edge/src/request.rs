//! Requests of sessions.

use crate::{
    Backup, CacheRequest, Condition, HeavyStep, IdentityRequest, Job, MoveClients, NodeRead,
    Password, QuotaOwner,
};
use base::{ConnectionId, Demand, HybridTime, NodeId};
use bytes::Bytes;
use std::{collections::BTreeSet, sync::Arc};

/// A request that a session cannot answer from its views.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Request to the service registry.
    Naming(naming::Request),
    /// Request to the config center.
    Config(config::Request),
    /// Request about users, roles, permissions and namespaces.
    Access(access::Request),
    /// Request about the members of the cluster.
    Cluster(membership::Request),
    /// Request about locks.
    Lock(lock::Request),
    /// Request about the shards of the cache.
    Shards(shards::Request),
    /// A write to the log that takes effect only if all conditions hold. Otherwise the reply is
    /// `Unmet`.
    Conditional {
        /// The conditions.
        conditions: Vec<Condition>,
        /// A request to a plane.
        write: Box<Request>,
    },
    /// Searches the audit log.
    Audit(audit::Request),
    /// Replies once the views are as fresh as demanded, or as fresh as they can be in time.
    Fresh(Demand),
    /// The newest events about a subject in the journals of all nodes.
    Explain {
        /// Sender of the request.
        by: QuotaOwner,
        /// Subject of the events. For an instance, the events of its service and the ends of its
        /// connections are included.
        subject: journal::Subject,
        /// Largest number of events.
        limit: usize,
        /// Time of the newest event, in Unix milliseconds; `None` for all events.
        until_ms: Option<u64>,
    },
    /// The first events after a position in the journal of this node.
    Journal {
        /// Hybrid time of the position.
        after: HybridTime,
        /// Largest number of events.
        limit: usize,
    },
    /// Passes a read to one or all nodes, which answer from their own state.
    Read {
        /// Sender of the request.
        by: QuotaOwner,
        /// The answering node. `None` for all nodes, including this one.
        from: Option<NodeId>,
        /// The read itself.
        read: NodeRead,
    },
    /// Forward a write to the node that must carry it out. The reply is like that to `Read`.
    Write {
        /// Sender of the request.
        by: QuotaOwner,
        /// That node.
        to: NodeId,
        /// The write itself.
        write: Box<crate::NodeWrite>,
    },
    /// Periods in which the registry of this node differed from those of other nodes.
    Agreement,
    /// The number of clients of each node.
    CountClients {
        /// Sender of the request.
        by: QuotaOwner,
    },
    /// Asks clients of some nodes to connect to others.
    Rebalance {
        /// Sender of the request.
        by: QuotaOwner,
        /// Number of clients that move from one node to another.
        moves: Vec<membership::ClientMove>,
    },
    /// The status of the node.
    Status,
    /// Begins a backup of the replicated state. The reply is `HostReply::BackupBegun`.
    Backup,
    /// Request to the host of the node. The node never receives it.
    Host(HostRequest),
}

/// Kind of a request. It determines the priority, and whether a node answers the request while it
/// is still starting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Keeps an instance or a lock of a client alive.
    KeepAlive,
    /// Any other request to a plane that serves clients.
    Plane,
    /// Request about the members of the cluster.
    Membership,
    /// Read that waits for fresh data, or for the disk.
    Read,
    /// Request about status, journal or clients of the nodes.
    Diagnostic,
    /// Request that the host handles itself, without passing it to the node.
    Host,
}

impl Request {
    /// The request without its conditions.
    #[must_use]
    pub fn unconditional(&self) -> &Self {
        if let Self::Conditional { write, .. } = self { write } else { self }
    }

    /// The kind of this request.
    #[must_use]
    pub fn kind(&self) -> RequestKind {
        match self {
            Self::Naming(naming::Request::Beat { .. })
            | Self::Lock(lock::Request::Renew { .. } | lock::Request::KeepAlive { .. }) => {
                RequestKind::KeepAlive
            }
            Self::Naming(_) | Self::Config(_) | Self::Access(_) | Self::Lock(_) => {
                RequestKind::Plane
            }
            Self::Conditional { write, .. } => write.kind(),
            Self::Cluster(_) | Self::Shards(_) => RequestKind::Membership,
            Self::Audit(_) | Self::Fresh(_) | Self::Backup => RequestKind::Read,
            Self::Explain { .. }
            | Self::Journal { .. }
            | Self::Read { .. }
            | Self::Write { .. }
            | Self::Agreement
            | Self::CountClients { .. }
            | Self::Rebalance { .. }
            | Self::Status => RequestKind::Diagnostic,
            Self::Host(_) => RequestKind::Host,
        }
    }
}

/// A request that the host of a node carries out itself.
#[derive(Clone, Debug, PartialEq)]
pub enum HostRequest {
    /// Checks a password against a bcrypt hash on a worker thread.
    Verify {
        /// Waiting checks of the same user, password and hash share one computation. Checks of
        /// different users never do, or its time would tell which of them are unknown.
        user: Arc<str>,
        /// The password from the client.
        password: Password,
        /// `None` for an unknown user. The check then fails, and takes as long as for a known user.
        hash: Option<Arc<str>>,
    },
    /// Hashes a new password on a worker thread.
    Hash(Password),
    /// Like `Hash`, but the reply is `current` if that is a hash of the password. So an equal
    /// password changes nothing.
    Rehash {
        /// The new password.
        password: Password,
        /// The user's stored hash.
        current: Arc<str>,
    },
    /// Checks a zip archive on a worker thread.
    Inspect(Bytes),
    /// Makes a zip archive of names and contents on a worker thread.
    Pack(Vec<(Arc<str>, Arc<str>)>),
    /// Runs a long computation on a worker thread.
    Compute(Job),
    /// Runs a step of a heavy operation on a worker thread.
    HeavyStep(HeavyStep),
    /// Reads the next part of a backup on a worker thread.
    ReadBackup(Backup),
    /// A random UUID: sessions have no randomness of their own.
    NewId,
    /// A random key for signing login tokens.
    NewTokenKey,
    /// Clients that are connected to this node by a stream.
    Clients {
        /// Largest number of clients.
        limit: usize,
    },
    /// Finds which of the given clients are connected to this node by a stream.
    FindClients(BTreeSet<ConnectionId>),
    /// Closes the connection of a client with a stream.
    CloseClient(ConnectionId),
    /// Load of this node by minute.
    Load,
    /// Clients that would be refused if login were required.
    AnonymousClients,
    /// Reads the settings and certificates of the server again.
    Reload,
    /// Asks clients of this node to connect to other nodes.
    Move(MoveClients),
    /// Request to the cache of this node.
    Cache(CacheRequest),
    /// Request to an identity provider, and the client against whose limits it counts.
    Identity(IdentityRequest, access::ClientNetwork),
}

impl From<HostRequest> for Request {
    fn from(request: HostRequest) -> Self {
        Self::Host(request)
    }
}

impl HostRequest {
    /// Requests the hash of a new password. `current` is the stored hash, if the user exists.
    #[must_use]
    pub fn hash(password: Password, current: Option<&str>) -> Self {
        match current.filter(|hash| *hash != access::NO_PASSWORD) {
            Some(current) => Self::Rehash { password, current: current.into() },
            None => Self::Hash(password),
        }
    }
}
