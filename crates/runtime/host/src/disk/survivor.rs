//! Recovery of a cluster that permanently lost its majority: turns the disk of a stopped node into
//! a new cluster.
//!
//! The node becomes the sole founder and the only voter of a new cluster. Former members that
//! reconnect are rejected because of the new cluster id, and are notified that they were removed.
//! Recovery cannot restore data that only the lost nodes had; the operator is warned about this
//! first.
//!
//! There are two durable steps:
//!
//! 1. The state tables receive the rest of the log and the removal of all other nodes. Their index
//!    jumps above all indexes that the lost nodes can have used (`new_log.rs`).
//! 2. The identity and the log are replaced together.
//!
//! Between them, the tables are ahead of the log. No node runs with such a disk, and a second
//! recovery completes it.

use super::{
    new_log::index_after,
    outdated,
    table_worker::{RESTORE_BYTES_MAX, RESTORE_ROWS_MAX},
};
use base::{LogIndex, NodeId, Now, RecoveredLog, Rng, Row};
use membership::{ClusterId, Identity};
use node::{
    OfflineState, RESTORED_TABLES,
    consensus::{self, LogSummary},
};
use std::{collections::BTreeMap, ops::Bound};
use storage::{Disk, Location, Range};

/// Disk of a stopped node that belongs to a cluster of several nodes. The disk stays locked while
/// this value exists.
#[derive(Debug)]
pub struct Survivor {
    disk: Disk,
    identity: Identity,
    log: RecoveredLog,
    cluster: ClusterId,
    log_summary: LogSummary,
}

/// Reason why a disk cannot be recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The location contains no node.
    #[error("the directory contains no data of a node")]
    NoNode,
    /// The node never belonged to a cluster, or its log is empty.
    #[error("this node was in no cluster yet: there is nothing to recover")]
    NeverFormed,
    /// The node is the only voter, so it needs no recovery.
    #[error("this node is the only voter of its cluster: it needs no other one to serve")]
    SoleVoter,
    /// The log does not list the node as a member.
    #[error("this node was no member of its cluster any more when it stopped")]
    NoMember,
    /// The disk cannot be used.
    #[error(transparent)]
    Disk(#[from] storage::Error),
    /// The identity record is invalid.
    #[error(transparent)]
    Identity(#[from] membership::Error),
    /// The tables or the log contain something that this build cannot apply.
    #[error("the state cannot be used: {0}")]
    State(String),
    /// The log is invalid.
    #[error(transparent)]
    Log(#[from] consensus::Error),
}

impl Survivor {
    /// Opens the disk of a stopped node.
    ///
    /// # Errors
    /// If the disk cannot be recovered.
    pub fn open(place: Location) -> Result<Self, RecoverError> {
        // `Disk::open` would create missing files.
        if !place.is_used() {
            return Err(RecoverError::NoNode);
        }
        let (disk, recovered) = Disk::open_checked(place, outdated::refuse)?;
        let identity = recovered.identity.as_deref().ok_or(RecoverError::NeverFormed)?;
        let identity = Identity::decode(identity)?;
        let log = recovered.log;
        // An interrupted recovery has left the tables ahead of the log.
        let last = log.entries.last().map_or(disk.log.compacted()?, |(index, _)| *index);
        let within_log = RecoveredLog { applied: log.applied.min(last), ..log.clone() };
        let log_summary = consensus::log_summary(within_log)?.ok_or(RecoverError::NeverFormed)?;
        let cluster = identity.formation.cluster().ok_or(RecoverError::NeverFormed)?;
        if !log_summary.named.contains(&identity.node) {
            return Err(RecoverError::NoMember);
        }
        if log_summary.sole_voter == Some(identity.node) {
            return Err(RecoverError::SoleVoter);
        }
        Ok(Self { disk, identity, log, cluster, log_summary })
    }

    #[must_use]
    pub fn node(&self) -> NodeId {
        self.identity.node
    }

    /// Id of the cluster that lost its majority.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    #[must_use]
    pub fn log_summary(&self) -> &LogSummary {
        &self.log_summary
    }

    /// All other nodes that the Raft log mentions. Recovery removes them from the cluster
    /// permanently.
    #[must_use]
    pub fn forgotten(&self) -> Vec<NodeId> {
        self.log_summary.named.iter().copied().filter(|node| *node != self.node()).collect()
    }

    /// Whether the node is missing from the voters of the newest membership in its log.
    #[must_use]
    pub fn has_no_vote(&self) -> bool {
        !self.log_summary.voters.contains(&self.node())
    }

    /// Makes the node the only voter of a new cluster. Returns the id of the new cluster.
    ///
    /// # Errors
    /// If the state is unreadable, or the disk cannot store the change. The recovery can be
    /// repeated.
    pub fn go_alone(mut self, now: Now, rng: &mut Rng) -> Result<ClusterId, RecoverError> {
        let index = index_after(self.log_summary.last.max(self.log.applied), now);
        let rows = self.final_rows(index)?;
        self.disk.tables.apply_rows(index.0, &rows)?;
        self.disk.tables.checkpoint()?;

        let cluster = ClusterId::random(rng);
        let write = consensus::start_after(self.log_summary.engine, index, self.node());
        self.disk.log.append_as(&self.identity.alone_in(cluster).encode(), &write)?;
        Ok(cluster)
    }

    /// The rows that the rest of the log and the removal of the other nodes change.
    fn final_rows(&self, index: LogIndex) -> Result<Vec<Row>, RecoverError> {
        let mut state = self.load_state()?;
        let mut rows = BTreeMap::new();
        if self.log.applied < self.log_summary.last {
            for (index, entry) in consensus::surviving_entries(self.log.clone())? {
                keep_newest(&mut rows, state.apply(index, &entry).map_err(RecoverError::State)?);
            }
        }
        keep_newest(&mut rows, state.continue_without(index, &self.forgotten()));
        Ok(rows.into_values().collect())
    }

    fn load_state(&self) -> Result<OfflineState, RecoverError> {
        let mut state = OfflineState::default();
        for table in RESTORED_TABLES {
            let mut range =
                Range { bytes: RESTORE_BYTES_MAX, ..Range::all(table, RESTORE_ROWS_MAX) };
            loop {
                let found = self.disk.tables.range(&range)?;
                let Some((last_key, _)) = found.last() else { break };
                range.from = Bound::Excluded(last_key.clone());
                let rows =
                    found.into_iter().map(|(key, value)| Row { table, key, value: Some(value) });
                state.restore(rows.collect()).map_err(RecoverError::State)?;
            }
        }
        state.finish_restore().map_err(RecoverError::State)?;
        Ok(state)
    }
}

/// Replaces the rows with the same table and key. Thousands of short entries can each rewrite the
/// same large config.
fn keep_newest(rows: &mut BTreeMap<(u8, Vec<u8>), Row>, changed: Vec<Row>) {
    for row in changed {
        rows.insert((row.table, row.key.clone()), row);
    }
}

#[cfg(test)]
mod tests;
