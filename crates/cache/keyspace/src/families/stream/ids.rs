//! Parses the ids of entries.

use crate::error::CommandError;
use rdb::StreamId;

const INVALID: &str = "ERR Invalid stream ID specified as stream command argument";
const TEXT_BYTES_MAX: usize = 127;

fn number(text: &[u8]) -> Result<u64, CommandError> {
    let text = std::str::from_utf8(text.trim_ascii_start()).map_err(|_| INVALID)?;
    Ok(text.parse().map_err(|_| INVALID)?)
}

/// Parses `MS-SEQUENCE`, or `MS` with a default for the sequence.
fn with_default(text: &[u8], sequence: u64) -> Result<StreamId, CommandError> {
    match text.iter().position(|byte| *byte == b'-') {
        _ if text.len() > TEXT_BYTES_MAX => Err(INVALID.into()),
        Some(at) => Ok(StreamId { ms: number(&text[..at])?, sequence: number(&text[at + 1..])? }),
        None => Ok(StreamId { ms: number(text)?, sequence }),
    }
}

pub(super) fn exact(text: &[u8]) -> Result<StreamId, CommandError> {
    with_default(text, 0)
}

/// Also accepts `-` and `+`.
pub(super) fn bound(text: &[u8], sequence: u64) -> Result<StreamId, CommandError> {
    match text {
        b"-" => Ok(StreamId::MIN),
        b"+" => Ok(StreamId::MAX),
        _ => with_default(text, sequence),
    }
}

/// The first id of an interval. `(` excludes the given id.
pub(super) fn start(text: &[u8]) -> Result<StreamId, CommandError> {
    let Some(text) = text.strip_prefix(b"(") else { return bound(text, 0) };
    Ok(exact(text)?.successor().ok_or("ERR invalid start ID for the interval")?)
}

/// The last id of an interval.
pub(super) fn end(text: &[u8]) -> Result<StreamId, CommandError> {
    let Some(text) = text.strip_prefix(b"(") else { return bound(text, u64::MAX) };
    Ok(with_default(text, u64::MAX)?.predecessor().ok_or("ERR invalid end ID for the interval")?)
}

/// The id argument of `XADD`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NewId {
    /// `*`
    #[default]
    Automatic,
    /// `MS-*`
    Within(u64),
    Exact(StreamId),
}

impl NewId {
    pub fn parse(text: &[u8]) -> Result<Self, CommandError> {
        match text {
            b"*" => Ok(Self::Automatic),
            [ms @ .., b'-', b'*'] if text.len() <= TEXT_BYTES_MAX => number(ms).map(Self::Within),
            _ => exact(text).map(Self::Exact),
        }
    }

    pub fn after(self, last: StreamId, now_ms: u64) -> Result<StreamId, CommandError> {
        let exhausted =
            "ERR The stream has exhausted the last possible ID, unable to add more items";
        let next = last.successor().ok_or(exhausted)?;
        match self {
            Self::Automatic => Ok(next.max(StreamId { ms: now_ms, sequence: 0 })),
            Self::Within(ms) if ms >= next.ms => Ok(next.max(StreamId { ms, sequence: 0 })),
            Self::Exact(id) if id >= next => Ok(id),
            _ => Err(
                "ERR The ID specified in XADD is equal or smaller than the target stream top item"
                    .into(),
            ),
        }
    }
}
