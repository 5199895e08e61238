//! Writes values.

use crate::{
    input::{write_length, write_string},
    value::{Element, Kind},
};
use std::fmt;

/// The family of servers whose format the data has. Both have added their own types since Redis
/// 7.2, partly with the same numbers. Of the written data, only hashes with expiring fields and the
/// header of files differ.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Dialect {
    /// Redis, and Valkey before version 9.
    #[default]
    Redis,
    /// Valkey 9 and newer.
    Valkey,
}

impl fmt::Display for Dialect {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Redis => "Redis",
            Self::Valkey => "Valkey",
        })
    }
}

/// Encoding in which a value is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Any value without expiring fields.
    Plain(Kind),
    /// A hash with expiring fields, for Redis. Contains a Unix time in milliseconds before which no
    /// field expires.
    ExpiringSince(u64),
    /// A hash with expiring fields, for Valkey.
    Expiring,
}

impl Form {
    /// Returns the form of a hash. `earliest_expiry` is a time before which no field expires, or
    /// `None` if none expires.
    #[must_use]
    pub fn hash(earliest_expiry: Option<u64>, dialect: Dialect) -> Self {
        match (earliest_expiry, dialect) {
            (None, _) => Self::Plain(Kind::Hash),
            (Some(time), Dialect::Redis) => Self::ExpiringSince(time),
            (Some(_), Dialect::Valkey) => Self::Expiring,
        }
    }

    /// Type number in the RDB format, which is written before the value.
    #[must_use]
    pub fn number(self) -> u8 {
        match self {
            Self::Plain(Kind::String) => 0,
            Self::Plain(Kind::List) => 1,
            Self::Plain(Kind::Set) => 2,
            Self::Plain(Kind::Hash) => 4,
            Self::Plain(Kind::SortedSet) => 5,
            Self::Plain(Kind::Stream) => 19,
            Self::Expiring => 22,
            Self::ExpiringSince(_) => 24,
        }
    }

    /// RDB version that a `DUMP` payload with this encoding declares. Servers with an older version
    /// refuse it.
    pub(crate) fn version(self) -> u16 {
        match self {
            Self::Plain(_) => 10,
            Self::ExpiringSince(_) => 12,
            Self::Expiring => 80,
        }
    }

    /// Writes the header of a value: the earliest expiry, if the encoding contains it, and the
    /// number of elements. Strings and streams have no header.
    pub fn begin(self, output: &mut Vec<u8>, len: usize) {
        if let Self::ExpiringSince(time) = self {
            output.extend_from_slice(&time.to_le_bytes());
        }
        if !matches!(self, Self::Plain(Kind::String | Kind::Stream)) {
            write_length(output, len as u64);
        }
    }

    /// Writes an element of the value.
    pub fn write(self, output: &mut Vec<u8>, element: Element<'_>) {
        match element {
            Element::Stream(part) => part.write(output),
            Element::Text(text) => write_string(output, text),
            Element::Member(member, score) => {
                write_string(output, member);
                output.extend_from_slice(&score.to_le_bytes());
            }
            Element::Field { name, value, expires_at } => {
                if let Self::ExpiringSince(earliest) = self {
                    // Stores the time after the earliest expiry, plus one. The value 0 is reserved
                    // for a field that does not expire.
                    let distance = expires_at.map_or(0, |time| time.saturating_sub(earliest) + 1);
                    write_length(output, distance);
                }
                write_string(output, name);
                write_string(output, value);
                if self == Self::Expiring {
                    let time = expires_at.map_or(-1, |time| time as i64);
                    output.extend_from_slice(&time.to_le_bytes());
                }
            }
        }
    }
}
