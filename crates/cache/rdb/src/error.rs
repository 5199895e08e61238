use crate::{file::code, form::Dialect};
use std::fmt;
use thiserror::Error;

/// Number of bytes of a key that an error shows.
const KEY_BYTES_SHOWN: usize = 100;

/// Reason why bytes cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Error {
    /// The bytes end too early. When reading a file in pieces, try again with more bytes.
    #[error("the data ends too early")]
    Truncated,
    /// The bytes contradict the format.
    #[error("{0}")]
    Corrupt(&'static str),
    /// The data has a feature or size that the reader does not support.
    #[error("{0} are not supported")]
    Unsupported(&'static str),
    /// The data has a type or an opcode that this crate does not read. Redis and Valkey give some
    /// numbers different meanings.
    #[error("{} is not supported", describe(*.0, *.1))]
    UnsupportedNumber(Dialect, u8),
}

impl Error {
    /// Whether the bytes may be intact, so that no repair would help.
    #[must_use]
    pub fn is_unsupported(self) -> bool {
        matches!(self, Self::Unsupported(_) | Self::UnsupportedNumber(..))
    }
}

/// Names a type or an opcode. These have no text of their own:
///
/// - Redis: type 28 is an array. Types 29 to 32 and opcode 242 belong to hashes with shared field
///   names (`HIMPORT`).
/// - Valkey: opcode 242 belongs to a snapshot that was taken without a fork.
fn describe(dialect: Dialect, number: u8) -> String {
    let kind = if number < code::MIN { "type" } else { "opcode" };
    let meaning = match (dialect, number) {
        (_, 6 | 7) => " (a module's value)",
        (_, code::MODULE) | (Dialect::Redis, code::SLOT_IMPORT) => " (a module's data)",
        (Dialect::Valkey, code::SLOT_IMPORT) => " (an unfinished slot import)",
        (_, code::OLD_FUNCTION) => " (a function of a 7.0 release candidate)",
        _ => "",
    };
    format!("{dialect} RDB {kind} {number}{meaning}")
}

/// Reason why a file cannot be read, and the position in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileError {
    /// Reason for the failure.
    pub error: Error,
    /// Position in the file: number of bytes before the part that cannot be read.
    pub offset: u64,
    /// Key whose value cannot be read.
    pub key: Option<Box<[u8]>>,
}

impl std::error::Error for FileError {}

impl fmt::Display for FileError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { error, offset, key } = self;
        write!(formatter, "{error}, at byte {offset}")?;
        let Some(key) = key else { return Ok(()) };
        let (shown, rest) = key.split_at(key.len().min(KEY_BYTES_SHOWN));
        let more = if rest.is_empty() { "" } else { "..." };
        write!(formatter, ", key '{}{more}'", shown.escape_ascii())
    }
}
