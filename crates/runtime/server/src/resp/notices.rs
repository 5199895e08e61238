//! Lines that a store and its cluster bus write to the log.

use crate::net::accept::FailureLog;
use membership::Names;
use store::{BusNotice, LogLevel, Notice, ReplicationEvent};

/// Writes the notices of the cluster bus. Limits the rate of those that other stores can repeat.
#[derive(Default)]
pub(super) struct NoticeLog {
    refused: FailureLog,
    dropped: FailureLog,
}

impl NoticeLog {
    pub(super) fn write_of_bus(&mut self, notice: BusNotice) {
        match notice {
            BusNotice::Line(slots::LogLevel::Info, text) => tracing::info!("cluster bus: {text}"),
            BusNotice::Line(slots::LogLevel::Warn, text) => tracing::warn!("cluster bus: {text}"),
            BusNotice::NotContacted(address) => {
                let Some(count) = self.refused.record() else { return };
                tracing::warn!(
                    %address,
                    count,
                    "other stores not contacted: if the address belongs to a store, add it to bus_allow in [cache]"
                );
            }
            BusNotice::NotFollowed(primary, ip) => tracing::error!(
                %primary,
                ip = ip.to_string(),
                "the store does not copy its primary: if the address belongs to a store, add it to bus_allow in [cache]"
            ),
            BusNotice::PublicationDropped => {
                let Some(count) = self.dropped.record() else { return };
                tracing::warn!(
                    count,
                    "published messages of other stores dropped: this store receives them faster than it can send them to subscribers"
                );
            }
        }
    }
}

/// Writes a notice of a store.
pub(super) fn write(notice: Notice, names: &Names) {
    match notice {
        Notice::Loaded { keys, read_bytes, cut_bytes } => {
            if cut_bytes > 0 {
                tracing::warn!(
                    cut_bytes,
                    "the log of the cache ended within a command, as after a power failure: this end was removed"
                );
            }
            tracing::info!(keys, read_bytes, "keys of the cache read from disk");
        }
        Notice::FileIgnored(path) => tracing::warn!(
            path,
            "data file not loaded into the cache: `trine cluster warnings` says how to load it"
        ),
        Notice::DiskFailed(error) => {
            tracing::error!(%error, "cache cannot write to disk: commands that change keys are refused until it can");
        }
        Notice::DiskRecovered => tracing::info!("cache writes to disk again"),
        Notice::SetAside(path) => {
            tracing::warn!(path, "cache files set aside: they have keys that the cache has lost")
        }
        Notice::SetAsideFailed(error) => {
            tracing::warn!(%error, "cache files with lost keys not set aside: copy appendonlydir")
        }
        Notice::DumpFailed(error) => tracing::warn!(%error, "dump of the cache not written"),
        Notice::BaseFailed(error) => tracing::warn!(%error, "log of the cache not shortened"),
        Notice::Overridden(lines) => tracing::warn!(
            file = store::CONFIG_FILE,
            values = lines.join(", "),
            "values of CONFIG REWRITE override the settings: delete this file in the directory of the store to end that"
        ),
        Notice::RewriteFailed(error) => tracing::warn!(error, "CONFIG REWRITE failed"),
        Notice::MemoryLow(percent) => tracing::warn!(
            percent,
            "memory of the cache nearly full, and writes fail at the limit: raise cache.max_memory, or set cache.eviction"
        ),
        Notice::Replication(event) => write_replication(event, names),
        Notice::Script(LogLevel::Debug | LogLevel::Verbose, line) => {
            tracing::debug!(line, "script logged")
        }
        Notice::Script(LogLevel::Notice, line) => tracing::info!(line, "script logged"),
        Notice::Script(LogLevel::Warning, line) => tracing::warn!(line, "script logged"),
        Notice::ScriptLogLimited => {
            tracing::warn!("further lines of scripts suppressed: call redis.log less often")
        }
    }
}

fn write_replication(event: ReplicationEvent, names: &Names) {
    match event {
        ReplicationEvent::ReplicaOnline(replica) => tracing::info!(replica, "replica has all keys"),
        ReplicationEvent::ReplicaLost(replica) => tracing::info!(replica, "replica disconnected"),
        ReplicationEvent::ReplicaTooSlow(replica) => tracing::warn!(
            replica,
            "replica disconnected, because it does not read or answer: it connects again by itself"
        ),
        ReplicationEvent::ImportFailed { source, reason } => tracing::warn!(
            source = source.describe(|node| names.of(node)),
            reason,
            "no connection to the source of a move: check the peer port of its node"
        ),
        ReplicationEvent::Synced { primary, keys } => {
            tracing::info!(primary, keys, "keys of the primary received");
        }
        ReplicationEvent::Continued(primary) => tracing::info!(primary, "replication continued"),
        ReplicationEvent::Lost { primary, reason } => {
            tracing::warn!(primary, reason, "no connection to the primary: the store tries again");
        }
        ReplicationEvent::Diverged { primary, reason } => tracing::error!(
            primary,
            reason,
            "replica has diverged from its primary: it copies all keys again. Please report this as a bug"
        ),
        ReplicationEvent::Stopped { primary, reason } => tracing::error!(
            primary,
            reason,
            "replication stopped, because the store cannot run a command of its primary: it keeps its keys. To copy all keys again, remove the unsupported keys and send REPLICAOF or CLUSTER REPLICATE"
        ),
    }
}
