use std::fmt;
use thiserror::Error;

/// Reason why bytes cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Error {
    /// The bytes end too early. When reading a file in pieces, try again with more bytes.
    #[error("the data ends too early")]
    Truncated,
    /// The bytes contradict the format.
    #[error("{0}")]
    Corrupt(&'static str),
    /// The data has a type or feature that this crate does not read, such as the value of a module.
    #[error("{0} are not supported")]
    Unsupported(&'static str),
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
        match key {
            Some(key) => write!(formatter, ", key '{}'", key.escape_ascii()),
            None => Ok(()),
        }
    }
}
