//! Keeps room on the disk for the next rewrite of the AOF.
//!
//! Only a rewrite frees disk space, and it needs room for all keys beside the old files. A store
//! that let its log take this room could never shrink again. So it rewrites early as space gets
//! short, and rejects growing writes at the limit.
//!
//! ```text
//!  |◄──────────────────────── quota ────────────────────────►|
//!  |    base    |    logs    |    slack    |    next base    |
//! ```

use shards::DiskRoom;

/// A store is short of room if its slack is less than this part of its quota.
const SLACK_SHARE_MIN: u64 = 16;
/// An early rewrite must free at least this part of the keys' size, which bounds the cost of
/// rewrites for each written byte.
const GARBAGE_SHARE_MIN: u64 = 16;
const GARBAGE_BYTES_MIN: u64 = 1 << 20;
/// Scripts may exceed the quota by this part of it, up to a maximum that is well within the room
/// for configs.
const OVERDRAFT_SHARE: u64 = 16;
const OVERDRAFT_BYTES_MAX: u64 = 4 << 20;
/// A smaller base is always tried, because the free space is not known that exactly.
const SMALL_BASE_BYTES: u64 = 1 << 20;

/// Disk space for the append-only files of one store, including what they take now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    /// The store's share. It leaves room for the node and for the other stores.
    pub quota_bytes: u64,
    /// The size at which the disk would be full.
    pub limit_bytes: u64,
}

impl Default for DiskSpace {
    /// A disk without a known size.
    fn default() -> Self {
        Self { quota_bytes: u64::MAX, limit_bytes: u64::MAX }
    }
}

/// Sizes of a store, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskUse {
    /// The base and the logs, including what has not been written yet.
    pub files: u64,
    /// Estimated size of the next base.
    pub keys: u64,
    /// Size of the logs and of the deleted keys since the last base began.
    pub changes: u64,
}

impl DiskSpace {
    pub(crate) fn room(self, used: DiskUse) -> DiskRoom {
        match self.slack(used) {
            0 => DiskRoom::Exhausted,
            slack if slack < self.quota_bytes / SLACK_SHARE_MIN => DiskRoom::Short,
            _ => DiskRoom::Ample,
        }
    }

    /// Whether scripts must not write at all. One that begins with a delete cannot be stopped from
    /// adding data afterwards.
    pub(crate) fn is_overdrawn(self, used: DiskUse) -> bool {
        let overdraft = (self.quota_bytes / OVERDRAFT_SHARE).min(OVERDRAFT_BYTES_MAX);
        (used.files + used.keys).saturating_sub(self.quota_bytes) > overdraft
    }

    /// Whether other files have filled the disk. The log does not fail then, because growing writes
    /// are rejected before it.
    pub(crate) fn is_full(self, used: DiskUse) -> bool {
        self.limit_bytes <= used.files
    }

    /// Whether a rewrite can succeed, if need be beyond the quota. One that fills the disk would
    /// make the log fail, too.
    pub(crate) fn fits_rewrite(self, used: DiskUse) -> bool {
        used.keys < SMALL_BASE_BYTES || used.files + used.keys.min(used.files) <= self.limit_bytes
    }

    /// Whether a rewrite would at least double the slack. The rest takes the writes that arrive
    /// meanwhile.
    pub(crate) fn needs_rewrite(self, used: DiskUse) -> bool {
        let garbage = used.files.saturating_sub(used.keys).min(used.changes);
        garbage >= self.slack(used).max(used.keys / GARBAGE_SHARE_MIN).max(GARBAGE_BYTES_MIN)
    }

    fn slack(self, used: DiskUse) -> u64 {
        self.quota_bytes.saturating_sub(used.files + used.keys)
    }
}
