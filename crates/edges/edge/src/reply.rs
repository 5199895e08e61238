//! Replies to sessions.

use crate::{
    AnonymousClient, Backup, BackupRefusal, CacheReply, ConnectedClient, Disagreement,
    IdentityError, IdentityReply, JobResult, LoadMinute, NodeResponse, Status, Unmet, limits,
};
use archive::{Archive, ArchiveError};
use base::{Freshness, Limit, NodeId};
use bytes::Bytes;
use std::{collections::BTreeMap, sync::Arc};

/// The reply to a [`crate::Request`].
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// Reply of the service registry.
    Naming(naming::Reply),
    /// Reply of the config center.
    Config(config::Reply),
    /// Reply about users, roles, permissions and namespaces.
    Access(access::Reply),
    /// Reply about the members of the cluster.
    Cluster(membership::Reply),
    /// Reply about locks.
    Lock(lock::Reply),
    /// Reply about the shards of the cache.
    Shards(shards::Reply),
    /// Records of the audit log.
    Audit(audit::Reply),
    /// Never sent, because this plane has no clients.
    Webhooks(webhook::Reply),
    /// Current freshness of the views. It can be lower than requested.
    Fresh(Freshness),
    /// Reply to `Explain`.
    Events {
        /// Found events, oldest first.
        events: Vec<journal::Event>,
        /// Number of events that the journals dropped at their limits. Earlier events may be
        /// missing.
        dropped: u64,
        /// Members that did not reply. Their events are missing.
        silent: Vec<NodeId>,
    },
    /// Reply to `Journal`.
    Journal {
        /// Events after the position, oldest first.
        events: Vec<journal::Event>,
        /// Whether events between the position and the first returned event are missing, because
        /// the journal has dropped them, or the node has restarted.
        has_gap: bool,
    },
    /// Reply to `Read`.
    Responses {
        /// Responses by node.
        responses: Vec<(NodeId, NodeResponse)>,
        /// Nodes that did not reply.
        silent: Vec<NodeId>,
    },
    /// Reply to `Agreement`: for each other node, the periods in which its registry differed from
    /// the local one, oldest first.
    Agreement(BTreeMap<NodeId, Vec<Disagreement>>),
    /// Reply to `CountClients`.
    ClientCounts {
        /// Number of clients by node.
        counts: Vec<membership::ClientCount>,
        /// Members that did not reply.
        silent: Vec<NodeId>,
    },
    /// Reply to `Rebalance`.
    Moved {
        /// Number of clients that will connect to other nodes.
        clients: u64,
        /// Members that did not reply. Their clients are not counted.
        silent: Vec<NodeId>,
    },
    /// The status of the node.
    Status(Box<Status>),
    /// Reply of the host.
    Host(HostReply),
    /// Reply to `Conditional`, if nothing was written because of a condition.
    Unmet(Box<Unmet>),
    /// Reply to any request that the node could not process.
    Unavailable(Unavailable),
}

/// Changed settings, by their keys in the settings file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reloaded {
    /// Settings that are in effect now.
    pub applied: Vec<&'static str>,
    /// Settings that need a restart.
    pub need_restart: Vec<&'static str>,
}

/// The reply to a [`crate::HostRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum HostReply {
    /// Reply to `Verify`: whether the password matches the hash.
    Verified(bool),
    /// Reply to `Hash`: the bcrypt hash.
    Hashed(Arc<str>),
    /// Reply to `Inspect`.
    Inspected(Result<Archive, ArchiveError>),
    /// Reply to `Pack`: the archive.
    Packed(Bytes),
    /// Reply to `Compute`.
    Computed(JobResult),
    /// Reply to `HeavyStep`.
    Stepped,
    /// Reply to `Request::Backup`.
    BackupBegun(Result<Backup, BackupRefusal>),
    /// Reply to `ReadBackup`: the next part, or `None` at the end.
    BackupPart(Option<Bytes>),
    /// Reply to `NewId`: a random UUID.
    NewId(Arc<str>),
    /// Reply to `NewTokenKey`.
    NewTokenKey(access::Secret),
    /// Reply to `Clients`, `FindClients` and `CloseClient`.
    Clients(Vec<ConnectedClient>),
    /// Reply to `Load`: the load of each minute of the last day in which the node was running,
    /// oldest first.
    Load(Vec<LoadMinute>),
    /// Reply to `AnonymousClients`.
    AnonymousClients(Vec<AnonymousClient>),
    /// Reply to `Reload`, or the reason why nothing has changed.
    Reloaded(Result<Reloaded, Arc<str>>),
    /// Reply to `Move`: number of clients that will connect to other nodes.
    Moved(usize),
    /// Reply to `Cache`: one reply from each store that received the request, in order. Empty if no
    /// store received it.
    Cache(Vec<CacheReply>),
    /// Reply to `Identity`.
    Identity(Result<IdentityReply, IdentityError>),
}

impl From<HostReply> for Reply {
    fn from(reply: HostReply) -> Self {
        Self::Host(reply)
    }
}

/// Reason why a node could not process a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unavailable {
    /// The node has not read its disk yet, or is not up to date with its peers.
    #[error("the node is starting: try again in a moment")]
    Starting,
    /// No leader of the Raft group is known; nothing was written.
    #[error("no leader is known: nothing was written; try again, or another node")]
    NoLeader,
    /// The leader has rejected the write, because it arrived too late; nothing was written.
    #[error(
        "the write took more than 1.5 s to reach the leader: nothing was written; try again, send it to the leader, \
         or make it smaller"
    )]
    SlowLink,
    /// The write may or may not have happened.
    #[error("the outcome of the write is unknown: read before you write again")]
    OutcomeUnknown,
    /// The disk is (nearly) full; nothing was written.
    #[error("the disk is full: nothing was written; free space on the data directory")]
    DiskFull,
    /// Too many requests of this user, or too many bytes, wait for other nodes; nothing happened.
    #[error("too many requests wait for other nodes: nothing was done; try again in a moment")]
    TooManyQueries,
    /// A queue is full; nothing happened.
    #[error("overloaded: nothing was done; try again in a moment")]
    Overloaded,
    /// The previous release cannot read this change, and the cluster may still return to it;
    /// nothing was written.
    #[error(
        "this change waits for the upgrade to be finalized: nothing was written; upgrade all nodes, then run \
         `trine cluster finalize-upgrade`"
    )]
    NotFinalized,
    /// The request was admitted with outdated users or permissions; nothing was written.
    #[error("the login or the permission has been revoked: nothing was written")]
    Revoked,
    /// The change does not fit into a log entry; nothing was written.
    #[error("the change is too large for one log entry: nothing was written; split or shorten it")]
    TooLarge,
    /// The node is stopping.
    #[error("the node is stopping: nothing was done; use another node")]
    Stopping,
}

impl Reply {
    /// The limit at which the request was refused, if any.
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::Naming(reply) => reply.limit(),
            Self::Config(reply) => reply.limit(),
            Self::Access(reply) => reply.limit(),
            Self::Lock(reply) => reply.limit(),
            // The host counts the requests that it rejects itself. The node rejects only writes as
            // overloaded.
            Self::Unavailable(Unavailable::Overloaded) => Some(limits::WRITES_PENDING),
            Self::Unavailable(Unavailable::TooLarge) => Some(limits::LOG_ENTRY),
            Self::Unavailable(Unavailable::TooManyQueries) => Some(naming::limits::QUERIES),
            Self::Unavailable(
                Unavailable::Starting
                | Unavailable::NoLeader
                | Unavailable::SlowLink
                | Unavailable::OutcomeUnknown
                | Unavailable::DiskFull
                | Unavailable::NotFinalized
                | Unavailable::Revoked
                | Unavailable::Stopping,
            )
            | Self::Fresh(_)
            | Self::Events { .. }
            | Self::Journal { .. }
            | Self::Responses { .. }
            | Self::Agreement(_)
            | Self::ClientCounts { .. }
            | Self::Moved { .. }
            | Self::Cluster(_)
            | Self::Shards(_)
            | Self::Audit(_)
            | Self::Webhooks(_)
            | Self::Status(_)
            | Self::Unmet(_)
            | Self::Host(_) => None,
        }
    }
}
