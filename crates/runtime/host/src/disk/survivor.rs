//! Recovery of a cluster that permanently lost its majority: turns the disk of a stopped node into a new cluster.
//!
//! One disk transaction makes all changes. The node becomes the sole founder and the only voter of a new cluster, its whole
//! log counts as committed, and all other nodes are marked as removed. After a crash, either the old or the new state
//! exists. Former members that reconnect are rejected because of the new cluster id, and are notified that they were
//! removed.
//!
//! `node::consensus::make_sole_voter` creates the log write of this transaction. Recovery cannot restore data that only the
//! lost nodes had; the operator is warned about this first.

use base::{NodeId, RecoveredLog, Rng};
use membership::{ClusterId, Identity};
use node::consensus::{self, LogSummary};
use storage::{Disk, Location};

/// Disk of a stopped node that belongs to a cluster of several nodes. The disk stays locked while this value exists.
#[derive(Debug)]
pub struct Survivor {
    disk: Disk,
    identity: Identity,
    log: RecoveredLog,
    cluster: ClusterId,
    log_summary: LogSummary,
}

/// Reason why a disk cannot be recovered. Nothing was changed.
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
        let (disk, recovered) = Disk::open(place)?;
        let identity = recovered.identity.as_deref().ok_or(RecoverError::NeverFormed)?;
        let identity = Identity::decode(identity)?;
        let log = recovered.log;
        let log_summary = consensus::log_summary(log.clone())?.ok_or(RecoverError::NeverFormed)?;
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

    /// All other nodes that the Raft log mentions. Recovery removes them from the cluster permanently.
    #[must_use]
    pub fn forgotten(&self) -> Vec<NodeId> {
        self.log_summary.named.iter().copied().filter(|node| *node != self.node()).collect()
    }

    /// Whether the node is missing from the voters of the newest membership in its log.
    #[must_use]
    pub fn has_no_vote(&self) -> bool {
        !self.log_summary.voters.contains(&self.node())
    }

    /// Makes the node the only voter of a new cluster, in one durable transaction. Returns the id of the new cluster.
    ///
    /// # Errors
    /// If the disk cannot store the change. After a failed fsync, the change may be stored or not; after other errors,
    /// nothing has changed. The recovery can be repeated in both cases.
    pub fn go_alone(mut self, rng: &mut Rng) -> Result<ClusterId, RecoverError> {
        let cluster = ClusterId::random(rng);
        let (me, forgotten) = (self.node(), self.forgotten());
        let write = consensus::make_sole_voter(me, self.log, node::removals(me, &forgotten))?;
        let identity = self.identity.alone_in(cluster);
        self.disk.append_as(&identity.encode(), &write)?;
        Ok(cluster)
    }
}

#[cfg(test)]
mod tests;
