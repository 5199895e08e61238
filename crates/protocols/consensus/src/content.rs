//! The content of log entries, which is the same in all engines.

use base::MemberChange;
use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;

/// Estimated memory of an entry besides its data, in bytes.
pub(crate) const ENTRY_OVERHEAD_BYTES: usize = 96;

/// Bytes that serde handles as one block instead of byte by byte. With `Bytes` inside, the
/// log, the pending write and the messages to all followers share one copy of an entry's data.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Blob<T = Bytes>(pub(crate) T);

impl<T: AsRef<[u8]>> fmt::Debug for Blob<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} B", self.0.as_ref().len())
    }
}

impl<T: AsRef<[u8]>> Serialize for Blob<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0.as_ref())
    }
}

impl<'de, T: From<Vec<u8>>> Deserialize<'de> for Blob<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl de::Visitor<'_> for Visitor {
            type Value = Vec<u8>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }
            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
                Ok(bytes.to_vec())
            }
        }
        deserializer.deserialize_bytes(Visitor).map(|bytes| Self(bytes.into()))
    }
}

/// Content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Content {
    /// Proposed data. Empty in the no-op entry that a new leader appends.
    Data(Blob),
    /// Membership change. Raft ends a joint change with an empty one.
    Members(Vec<MemberChange>),
}

impl Content {
    pub(crate) const NO_OP: Self = Self::Data(Blob(Bytes::new()));

    pub(crate) fn data_bytes(&self) -> usize {
        match self {
            Self::Data(data) => data.0.len(),
            Self::Members(changes) => size_of_val(&changes[..]),
        }
    }

    /// Estimated memory of an entry with this content, in bytes.
    pub(crate) fn cost(&self) -> usize {
        self.data_bytes() + ENTRY_OVERHEAD_BYTES
    }

    pub(crate) fn changes_members(&self) -> bool {
        matches!(self, Self::Members(_))
    }
}
