//! Messages between nodes.

use crate::{BucketSet, Record, Summary, Version};
use alloc::vec::Vec;
use base::NodeId;
use core::fmt;
use serde::{Deserialize, Serialize};

/// Maximum number of records in one `Delta`.
pub const RECORDS_PER_DELTA: usize = 64;

/// Maximum number of versions in one `Versions`, and of keys in one `Fetch`.
pub const VERSIONS_PER_MESSAGE: usize = 1000;

/// Maximum number of owners in one `Digest`. Former nodes count until their records have expired.
pub const OWNERS_PER_DIGEST: usize = 1024;

/// One message between two nodes. A link delivers messages in order, or breaks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Message<K, V> {
    /// Complete states of records. If lost, digests find the difference. If repeated or late,
    /// outdated versions are ignored.
    Delta {
        /// Sequence number of the delta on this link.
        number: u64,
        /// At most `RECORDS_PER_DELTA`.
        records: Vec<Record<K, V>>,
    },
    /// The deltas up to this one were merged, and more may follow. If lost, the sender continues
    /// after `DELTA_TIMEOUT`.
    DeltaAck {
        /// Sequence number of the delta.
        number: u64,
    },
    /// Checksums of all records the sender lists, by owner. If lost, the next digest follows after
    /// `DIGEST_PERIOD`.
    Digest {
        /// Sorted by owner; at most `OWNERS_PER_DIGEST`.
        summaries: Vec<Summary>,
    },
    /// Reply to a digest that differs for one owner: the sender's bucket checksums. If this message
    /// or a `Versions`, `More` or `Fetch` is lost, the exchange restarts after `EXCHANGE_TIMEOUT`.
    Buckets {
        /// Owner of the records.
        owner: NodeId,
        /// One checksum per bucket. Empty if the sender has no records of this owner, or if an
        /// operator requested a full comparison.
        sums: Vec<u64>,
    },
    /// Reply to `Buckets` or `More`: the sender's versions in the buckets that differ, for one
    /// range of keys.
    Versions {
        /// Owner of the records.
        owner: NodeId,
        /// The buckets that differ.
        buckets: BucketSet,
        /// Exclusive start of the range; `None` for the first key.
        after: Option<K>,
        /// Inclusive end of the range; `None` for the last key.
        until: Option<K>,
        /// All versions in the range, sorted by key.
        versions: Vec<(K, Version)>,
    },
    /// Requests the next range of `Versions`.
    More {
        /// Owner of the records.
        owner: NodeId,
        /// The buckets that differ.
        buckets: BucketSet,
        /// End of the previous range.
        after: K,
    },
    /// Requests the records of which the receiver has a newer version than the sender.
    Fetch {
        /// At most `VERSIONS_PER_MESSAGE`.
        keys: Vec<K>,
    },
}

impl<K: Ord, V> Message<K, V> {
    /// Checks limits and ordering.
    pub(crate) fn check(&self) -> Result<(), Malformed> {
        let (what, count, count_max) = match self {
            Self::Delta { records, .. } => ("records", records.len(), RECORDS_PER_DELTA),
            Self::Digest { summaries } => ("owners", summaries.len(), OWNERS_PER_DIGEST),
            Self::Versions { after, until, versions, .. } => {
                let sorted = versions.is_sorted_by(|(a, _), (b, _)| a < b);
                let keys = || versions.iter().map(|(key, _)| Some(key));
                let begun = after.is_none() || keys().all(|key| key > after.as_ref());
                let ended = until.is_none() || keys().all(|key| key <= until.as_ref());
                let range = after.is_none() || until.is_none() || after < until;
                if !(sorted && begun && ended && range) {
                    return Err(Malformed::OutOfOrder);
                }
                ("versions", versions.len(), VERSIONS_PER_MESSAGE)
            }
            Self::Fetch { keys } => ("keys", keys.len(), VERSIONS_PER_MESSAGE),
            Self::Buckets { sums, .. } if sums.is_empty() => return Ok(()),
            Self::Buckets { sums, .. } if sums.len() != crate::BUCKETS_COUNT => {
                return Err(Malformed::Buckets { count: sums.len() });
            }
            Self::Buckets { .. } | Self::DeltaAck { .. } | Self::More { .. } => return Ok(()),
        };
        if count > count_max {
            return Err(Malformed::TooMany { what, count, count_max });
        }
        Ok(())
    }
}

/// Reason for rejecting a message. A rejected message changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Malformed {
    /// The message exceeds a limit.
    TooMany {
        /// Name of the limited field.
        what: &'static str,
        /// Number in the message.
        count: usize,
        /// Highest number allowed.
        count_max: usize,
    },
    /// The versions are not sorted by key, or outside of the declared range.
    OutOfOrder,
    /// The number of checksums is not the number of buckets.
    Buckets {
        /// Number of checksums in the message.
        count: usize,
    },
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooMany { what, count, count_max } => {
                write!(f, "{count} {what} in one message, at most {count_max} are allowed")
            }
            Self::OutOfOrder => f.write_str("versions unsorted or outside of the declared range"),
            Self::Buckets { count } => {
                write!(f, "{count} checksums for {} buckets", crate::BUCKETS_COUNT)
            }
        }
    }
}

impl core::error::Error for Malformed {}
