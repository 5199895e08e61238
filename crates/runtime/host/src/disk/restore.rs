//! Restores a backup: creates the disk of a node that is the only member of a new cluster.
//!
//! Clients of the old cluster can continue with the new one:
//!
//! * Log indexes continue above those of the old cluster. So fencing tokens and revisions are never
//!   repeated. A client that asks for data at least as new as the log index of its last response is
//!   still served.
//! * The hybrid clock continues above that of the old cluster. So subscribers accept the new
//!   service lists.
//! * Given the old cluster secret, the key that signs login tokens stays the same, so existing
//!   tokens remain valid.
//!
//! The node has a new id and a new cluster, and no cluster secret. So nodes of the old cluster
//! cannot connect.
//!
//! A backup contains no log, so the new cluster can have any consensus engine.

use super::{CLOCK_VALUE, new_log::index_after};
use crate::{clock::clock_ceiling, start::random_node, token_keys::Unsealer};
use base::{Engine, HybridTime, LogIndex, NodeId, Now, Rng, Row};
use membership::{ClusterId, Identity, Secret};
use node::{BackupCheck, BackupCounts, consensus};
use std::{
    io::{self, Read},
    sync::Arc,
};
use storage::{BackupDecoder, BackupError, BackupHeader, BackupPart, Location, NewDisk, SavedKeys};

const CHUNK_BYTES: usize = 256 << 10;

/// Header, counts, configs and size of a checked backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupSummary {
    pub header: BackupHeader,
    pub counts: BackupCounts,
    /// The configs of all namespaces, ordered by their keys.
    pub configs: Vec<Arc<config::Entry>>,
    /// `None` for a backup without the keys of the cache.
    pub keys: Option<SavedKeys>,
    /// Size of the file.
    pub bytes: u64,
}

/// The node and the cluster that a restore has created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestoredNode {
    pub node: NodeId,
    pub cluster: ClusterId,
    /// Last log index of the restored state.
    pub index: LogIndex,
    /// Whether login tokens of the old cluster remain valid.
    pub keeps_logins: bool,
}

/// Reason why a backup was not restored, or is invalid.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("the backup cannot be read: {0}")]
    Read(#[from] io::Error),
    #[error("the backup cannot be used: {0}")]
    Backup(#[from] BackupError),
    /// The file is undamaged, but this version cannot restore its state.
    #[error("the state in the backup cannot be used: {0}")]
    State(String),
    #[error("the backup was made with another cluster secret")]
    WrongSecret,
    #[error(transparent)]
    Disk(#[from] storage::Error),
}

/// Checks a backup completely. Its encrypted token keys are covered only by the checksums.
///
/// # Errors
/// If it is damaged, or this version cannot restore it.
pub fn verify_backup(source: impl Read) -> Result<BackupSummary, RestoreError> {
    let mut backup = BackupReader::new(source);
    let header = backup.header()?;
    // Nothing is stored, so the new key need not be random.
    let mut unsealer = Unsealer::new(None, &mut Rng::from_seed([0; 32]));
    backup.check(header, &mut unsealer, |_| Ok(()))
}

/// Creates the files of a node from a backup. If the restore is interrupted, a node refuses to
/// start with the incomplete files, and the next restore replaces them. Without `secret`, the
/// cluster secret at the time of the backup, the new cluster gets a new token key.
///
/// # Errors
/// As [`verify_backup`], and if the secret is wrong, or the location contains other files or cannot
/// be written.
pub fn restore_backup(
    source: impl Read,
    secret: Option<&Secret>,
    place: Location,
    engine: Engine,
    now: Now,
    rng: &mut Rng,
) -> Result<(BackupSummary, RestoredNode), RestoreError> {
    let mut backup = BackupReader::new(source);
    let header = backup.header()?;
    let mut disk = NewDisk::create(place)?;
    let mut unsealer = Unsealer::new(secret, rng);
    let summary = backup.check(header, &mut unsealer, |rows| disk.put(rows))?;
    let cluster = ClusterId::random(rng);
    let index = index_after(LogIndex(summary.header.index), now);
    let keeps_logins = !unsealer.has_replaced;
    let restored = RestoredNode { node: random_node(rng), cluster, index, keeps_logins };
    let identity = Identity { engine, ..Identity::fresh(restored.node) }.alone_in(cluster).encode();
    let clock = clock_after(&summary.header, now).0.to_be_bytes();
    let write = consensus::start_after(engine, index, restored.node);
    disk.finish(&identity, (CLOCK_VALUE, &clock), &write)?;
    Ok((summary, restored))
}

/// Returns a hybrid time later than all times that the old cluster can have issued by now. If the
/// hybrid clock of the old cluster was ahead of the wall clock at the time of the backup, it is
/// assumed to be still ahead by the same amount.
fn clock_after(backup: &BackupHeader, now: Now) -> HybridTime {
    let ahead_ms = HybridTime(backup.clock).unix_ms().saturating_sub(backup.created_ms);
    clock_ceiling(HybridTime::from_unix_ms(now.unix_ms + ahead_ms), now)
}

/// Reads the parts of a backup from a file.
struct BackupReader<R> {
    source: R,
    decoder: BackupDecoder,
    chunk: Vec<u8>,
    bytes: u64,
}

impl<R: Read> BackupReader<R> {
    fn new(source: R) -> Self {
        let chunk = vec![0; CHUNK_BYTES];
        Self { source, decoder: BackupDecoder::default(), chunk, bytes: 0 }
    }

    /// Next part, or `None` at the end of a complete backup.
    fn next_part(&mut self) -> Result<Option<BackupPart>, RestoreError> {
        loop {
            if let Some(part) = self.decoder.next_part()? {
                return Ok(Some(part));
            }
            match self.source.read(&mut self.chunk) {
                Ok(0) => {
                    self.decoder.finish()?;
                    return Ok(None);
                }
                Ok(length) => {
                    self.bytes += length as u64;
                    self.decoder.push(&self.chunk[..length]);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn header(&mut self) -> Result<BackupHeader, RestoreError> {
        match self.next_part()? {
            Some(BackupPart::Header(header)) => Ok(header),
            Some(BackupPart::Rows(_) | BackupPart::Keys(_)) | None => {
                unreachable!("a backup starts with its header")
            }
        }
    }

    /// Checks all rows, and passes them to `put`.
    fn check(
        mut self,
        header: BackupHeader,
        unsealer: &mut Unsealer<'_>,
        mut put: impl FnMut(&[Row]) -> Result<(), storage::Error>,
    ) -> Result<BackupSummary, RestoreError> {
        let mut check = BackupCheck::default();
        while let Some(part) = self.next_part()? {
            let BackupPart::Rows(mut rows) = part else { continue };
            rows.iter_mut().try_for_each(|row| unsealer.unseal(row))?;
            put(&rows)?;
            check.restore(rows).map_err(RestoreError::State)?;
        }
        put(&check.finalize_if_outdated())?;
        let (counts, configs) = check.finish().map_err(RestoreError::State)?;
        Ok(BackupSummary {
            header,
            counts,
            configs,
            keys: self.decoder.saved_keys().cloned(),
            bytes: self.bytes,
        })
    }
}

#[cfg(test)]
mod tests;
