use super::{MessageError, Reader};
use crate::StoreId;
use alloc::borrow::ToOwned;
use alloc::string::String;
use alloc::vec::Vec;

/// Length of the fields before the data.
const HEAD_BYTES: u32 = 8;
const NAME_BYTES_MAX: usize = 255;

/// Optional information about the sender, at the end of `PING`, `PONG` and `MEET`. Redis 7.0 knows
/// only the host name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Extension {
    /// Host name for clients.
    Hostname(String),
    /// A store that was removed from the cluster.
    Forgotten {
        /// Id of the removed store.
        id: StoreId,
        /// Seconds for which no store may add the removed store again.
        ttl: u64,
    },
    /// Id that a primary shares with its replicas.
    ShardId(StoreId),
    /// An extension that this implementation does not know.
    Unknown {
        /// Number of its type.
        kind: u16,
        /// Content of the extension, with its padding.
        data: Vec<u8>,
    },
}

impl Extension {
    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, MessageError> {
        let (length, kind) = (reader.u32()?, reader.u16()?);
        reader.take(2)?;
        if length < HEAD_BYTES || !length.is_multiple_of(8) {
            return Err(MessageError::ExtensionLength(length));
        }
        let data = reader.take((length - HEAD_BYTES) as usize)?;
        let mut fields = Reader::new(data);
        Ok(match kind {
            0 => Self::Hostname(name(data)?),
            2 => Self::Forgotten { id: fields.id()?, ttl: fields.u64()? },
            3 => Self::ShardId(fields.id()?),
            _ => Self::Unknown { kind, data: data.to_vec() },
        })
    }

    /// Returns the number of the type, and the data without padding.
    pub(super) fn parts(&self) -> (u16, Vec<u8>) {
        let terminated = |name: &String| [name.as_bytes(), &[0]].concat();
        match self {
            Self::Hostname(name) => (0, terminated(name)),
            Self::Forgotten { id, ttl } => (2, [&id.digits()[..], &ttl.to_be_bytes()].concat()),
            Self::ShardId(id) => (3, id.digits().to_vec()),
            Self::Unknown { kind, data } => (*kind, data.clone()),
        }
    }
}

/// Whether a name can be written to the nodes file, whose fields are separated by blanks and
/// commas.
pub fn is_valid_name(name: &str) -> bool {
    let valid = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    name.len() <= NAME_BYTES_MAX && name.bytes().all(valid)
}

fn name(data: &[u8]) -> Result<String, MessageError> {
    let end = data.iter().position(|byte| *byte == 0).ok_or(MessageError::Name)?;
    let name = core::str::from_utf8(&data[..end]).map_err(|_| MessageError::Name)?;
    if is_valid_name(name) { Ok(name.to_owned()) } else { Err(MessageError::Name) }
}
