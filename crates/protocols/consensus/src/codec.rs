//! Encoding of peer messages and disk records: postcard after one byte, which names the engine and
//! its format version.

use crate::Error;
use base::{Engine, RecoveredLog};
use serde::{Deserialize, Serialize};

/// Limit for terms and indexes, so that incrementing them never overflows. Larger ones come from a
/// faulty peer.
pub(crate) const NUMBER_MAX: u64 = 1 << 62;

/// Typical size of an encoded message without its entries. Only used to reserve memory.
pub(crate) const MESSAGE_BYTES: usize = 96;
/// Typical size of an encoded entry without its data. Only used to reserve memory.
pub(crate) const ENTRY_BYTES: usize = 32;

/// First byte of the messages and records of an engine. Two bits name the engine, and six the
/// format version.
#[must_use]
pub const fn format_byte(engine: Engine) -> u8 {
    match engine {
        Engine::Raft => 2,
        Engine::Paxos => 0x40 | 1,
        Engine::Zab => 0x80 | 1,
    }
}

/// Engine that has encoded these bytes, in any format version.
pub(crate) fn engine_of(bytes: &[u8]) -> Option<Engine> {
    let first = bytes.first()?;
    Engine::ALL.into_iter().find(|engine| format_byte(*engine) >> 6 == first >> 6)
}

/// Engine that has written a log. `None` if the log is empty or of no known engine.
pub(crate) fn engine_of_log(log: &RecoveredLog) -> Option<Engine> {
    engine_of(log.hard_state.as_ref()?)
}

pub(crate) fn encode(engine: Engine, value: &impl Serialize) -> Vec<u8> {
    encode_onto(engine, Vec::new(), value)
}

pub(crate) fn encode_onto(engine: Engine, mut bytes: Vec<u8>, value: &impl Serialize) -> Vec<u8> {
    bytes.push(format_byte(engine));
    postcard::to_extend(value, bytes).expect("plain data always serializes")
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(
    engine: Engine,
    what: &'static str,
    bytes: &'a [u8],
) -> Result<T, Error> {
    let known = format_byte(engine);
    match bytes.split_first() {
        None => Err(Error::Malformed { what, why: "it is empty" }),
        Some((&found, _)) if found != known => Err(Error::Version { what, found, known }),
        Some((_, body)) => decode_body(what, body),
    }
}

pub(crate) fn decode_body<'a, T: Deserialize<'a>>(
    what: &'static str,
    body: &'a [u8],
) -> Result<T, Error> {
    match postcard::take_from_bytes(body) {
        Ok((value, [])) => Ok(value),
        Ok(_) => Err(Error::Malformed { what, why: "it has trailing bytes" }),
        Err(_) => Err(Error::Malformed { what, why: "its content is malformed" }),
    }
}
