//! Sockets for replication. The event loop of the store serves them.

mod files;
mod link;

pub(super) use files::FileTransfers;
pub(super) use link::PrimarySocket;

use store::ReplicationEvent;

pub(super) fn log(event: ReplicationEvent) {
    match event {
        ReplicationEvent::ReplicaOnline(replica) => tracing::info!(replica, "replica has all keys"),
        ReplicationEvent::ReplicaLost(replica) => tracing::info!(replica, "replica disconnected"),
        ReplicationEvent::ReplicaTooSlow(replica) => tracing::warn!(
            replica,
            "replica disconnected, because it does not read or answer: it connects again by itself"
        ),
        ReplicationEvent::Synced { primary, keys } => {
            tracing::info!(primary, keys, "keys of the primary received");
        }
        ReplicationEvent::Continued(primary) => tracing::info!(primary, "replication continued"),
        ReplicationEvent::Lost { primary, reason } => {
            tracing::warn!(primary, reason, "no connection to the primary: the store tries again");
        }
        ReplicationEvent::Stopped { primary, reason } => tracing::error!(
            primary,
            reason,
            "replication stopped, because the store cannot run a command of its primary: it keeps its keys. To copy all keys again, remove the unsupported keys and send REPLICAOF or CLUSTER REPLICATE"
        ),
    }
}
