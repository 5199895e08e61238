//! The content of log entries, which is the same in all engines.

use base::MemberChange;
use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{fmt, ops::Deref};

/// Estimated memory of an entry besides its data, in bytes.
pub(crate) const ENTRY_OVERHEAD_BYTES: usize = 96;

/// Size from which the data of an entry is large: no step copies or reads it.
pub const LARGE_BYTES_MIN: usize = 16 << 10;

/// Data of an entry. The log, the pending write and the messages to all followers share one copy.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "Blob<Vec<u8>>")]
pub struct Data {
    pub(crate) bytes: Bytes,
    /// CRC-32 of large data, from the thread that has encoded or received it.
    pub(crate) checksum: Option<u32>,
}

impl Data {
    /// Whether it has at least [`LARGE_BYTES_MIN`] bytes.
    #[must_use]
    pub fn is_large(&self) -> bool {
        self.checksum.is_some()
    }
}

impl Deref for Data {
    type Target = Bytes;

    fn deref(&self) -> &Bytes {
        &self.bytes
    }
}

impl From<Vec<u8>> for Data {
    fn from(bytes: Vec<u8>) -> Self {
        let checksum = (bytes.len() >= LARGE_BYTES_MIN).then(|| crc32fast::hash(&bytes));
        Self { bytes: bytes.into(), checksum }
    }
}

impl From<Blob<Vec<u8>>> for Data {
    fn from(Blob(bytes): Blob<Vec<u8>>) -> Self {
        bytes.into()
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self)
    }
}

impl fmt::Debug for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Blob(&self.bytes).fmt(f)
    }
}

/// Bytes that serde handles as one block instead of byte by byte.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Blob<T>(pub(crate) T);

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
    Data(Data),
    /// Membership change. Raft ends a joint change with an empty one.
    Members(Vec<MemberChange>),
}

impl Content {
    pub(crate) const NO_OP: Self = Self::Data(Data { bytes: Bytes::new(), checksum: None });

    pub(crate) fn data(&self) -> Option<&Data> {
        if let Self::Data(data) = self { Some(data) } else { None }
    }

    pub(crate) fn data_bytes(&self) -> usize {
        match self {
            Self::Data(data) => data.len(),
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
