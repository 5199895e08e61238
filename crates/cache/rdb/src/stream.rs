//! Streams.
//!
//! ```text
//!  stream:   number of nodes · (base id · listpack)* · counters · number of groups · group*
//!  group:    name · position · number of pending entries · (id · time · deliveries)* · number of consumers · consumer*
//!  consumer: name · times · number of its pending entries · id*
//! ```
//!
//! | type | since | adds |
//! |---|---|---|
//! | 15 | Redis 5 | |
//! | 19 | Redis 7.0 | the counters for the lag of groups. This type is written |
//! | 21 | Redis 7.2, Valkey | the time of a consumer's last delivery |
//! | 26 | Redis 8.6 | ids of idempotent producers, which are dropped |
//! | 27 | Redis 8.8 | pending entries without an owner, which go to the consumer with the empty name |

mod fields;
mod node;
mod reader;

pub use fields::{EntryFields, Scalar};
pub use node::{entry_size, node_head_size, write_node};
pub(crate) use reader::StreamReader;

use crate::input::{write_length, write_string};

/// Identifies an entry of a stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId {
    /// Usually a Unix time in milliseconds.
    pub ms: u64,
    /// Orders the entries of one millisecond.
    pub sequence: u64,
}

impl StreamId {
    /// `0-0`, which no entry has.
    pub const MIN: Self = Self::from_number(0);
    /// The largest id.
    pub const MAX: Self = Self::from_number(u128::MAX);

    const fn from_number(number: u128) -> Self {
        Self { ms: (number >> 64) as u64, sequence: number as u64 }
    }

    fn number(self) -> u128 {
        u128::from(self.ms) << 64 | u128::from(self.sequence)
    }

    /// The next larger id.
    pub fn successor(self) -> Option<Self> {
        self.number().checked_add(1).map(Self::from_number)
    }

    /// The next smaller id.
    pub fn predecessor(self) -> Option<Self> {
        self.number().checked_sub(1).map(Self::from_number)
    }

    /// The id as clients see it.
    #[must_use]
    pub fn text(self) -> IdText {
        let mut text = IdText { bytes: [b'-'; 41], len: 0 };
        for number in [self.ms, self.sequence] {
            let (start, mut buffer) = (text.len + usize::from(text.len > 0), itoa::Buffer::new());
            let digits = buffer.format(number);
            text.len = start + digits.len();
            text.bytes[start..text.len].copy_from_slice(digits.as_bytes());
        }
        text
    }
}

/// A formatted [`StreamId`].
#[derive(Clone, Copy, Debug)]
pub struct IdText {
    bytes: [u8; 41],
    len: usize,
}

impl std::ops::Deref for IdText {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

/// A part of a stream. Times are Unix times in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum StreamPart<'a> {
    Entry {
        id: StreamId,
        fields: EntryFields<'a>,
        begins_node: bool,
    },
    Counters {
        len: u64,
        last_id: StreamId,
        first_id: StreamId,
        max_deleted: StreamId,
        added: u64,
    },
    /// `entries_read` is negative if it is unknown, and `None` in the data of Redis 5 and 6.
    Group {
        name: &'a [u8],
        last_id: StreamId,
        entries_read: Option<i64>,
    },
    Pending {
        group: &'a [u8],
        id: StreamId,
        delivered_at: i64,
        deliveries: u64,
    },
    Consumer {
        group: &'a [u8],
        name: &'a [u8],
        seen_at: i64,
        active_at: i64,
    },
    /// Assigns a pending entry to its consumer. A group has as many of these parts as pending
    /// entries.
    Owner {
        group: &'a [u8],
        consumer: &'a [u8],
        id: StreamId,
    },
    /// Number of the groups, pending entries, consumers or owners that follow. It is only written.
    Count(usize),
}

impl StreamPart<'_> {
    /// Appends the part. An entry becomes a node of its own; [`write_node`] packs several.
    pub fn write(self, output: &mut Vec<u8>) {
        let write_id = |output: &mut Vec<u8>, id: StreamId| {
            write_length(output, id.ms);
            write_length(output, id.sequence);
        };
        match self {
            Self::Entry { id, fields, .. } => {
                write_node(output, id, fields, 1, [(id, fields)].into_iter())
            }
            Self::Counters { len, last_id, first_id, max_deleted, added } => {
                write_length(output, len);
                [last_id, first_id, max_deleted].into_iter().for_each(|id| write_id(output, id));
                write_length(output, added);
            }
            Self::Group { name, last_id, entries_read } => {
                write_string(output, name);
                write_id(output, last_id);
                write_length(output, entries_read.unwrap_or(-1) as u64);
            }
            Self::Pending { id, delivered_at, deliveries, .. } => {
                output.extend_from_slice(&id.number().to_be_bytes());
                output.extend_from_slice(&delivered_at.to_le_bytes());
                write_length(output, deliveries);
            }
            Self::Consumer { name, seen_at, .. } => {
                write_string(output, name);
                output.extend_from_slice(&seen_at.to_le_bytes());
            }
            Self::Owner { id, .. } => output.extend_from_slice(&id.number().to_be_bytes()),
            Self::Count(count) => write_length(output, count as u64),
        }
    }
}
