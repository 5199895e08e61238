//! The payload of `DUMP` and `RESTORE`: type, value, version and checksum. That of `FUNCTION DUMP`
//! has libraries instead of a value.

use crate::{
    checksum::CRC,
    error::Error,
    file::code,
    form::{Dialect, Form},
    input::{Input, write_string},
    value::ValueReader,
};
use std::borrow::Cow;

/// First RDB version of Valkey 9. A payload has no magic string, so only its version tells the
/// dialects apart.
const VALKEY_VERSION_MIN: u16 = 80;
/// First RDB version with function libraries.
const LIBRARIES_VERSION: u16 = 10;

fn dialect_of(version: u16) -> Dialect {
    if version < VALKEY_VERSION_MIN { Dialect::Redis } else { Dialect::Valkey }
}

/// Lowest RDB version that has all types of this dialect that [`ValueReader`] reads.
fn sufficient_version(dialect: Dialect) -> u16 {
    match dialect {
        Dialect::Redis => 14,
        Dialect::Valkey => VALKEY_VERSION_MIN,
    }
}

/// Appends version and checksum to a payload that begins at `start` and contains the type number
/// and the value.
pub fn end_payload(output: &mut Vec<u8>, start: usize, form: Form) {
    write_foot(output, start, form.version());
}

fn write_foot(output: &mut Vec<u8>, start: usize, version: u16) {
    output.extend_from_slice(&version.to_le_bytes());
    let checksum = CRC.checksum(&output[start..]);
    output.extend_from_slice(&checksum.to_le_bytes());
}

/// Returns the reader for the value of a payload, or `None` if its checksum is wrong.
pub fn read_payload(payload: &[u8]) -> Option<(Result<ValueReader, Error>, Input<'_>)> {
    let (version, mut input) = check_foot(payload)?;
    let reader = input.byte().and_then(|number| ValueReader::new(number, dialect_of(version)));
    Some((reader, input))
}

/// Lowers the version of a payload that was read successfully, if it is newer than any supported
/// type needs. Redis, Valkey and Trine 0.3.0 refuse a payload of a version that they do not know.
#[must_use]
pub fn lower_version(payload: &[u8]) -> Cow<'_, [u8]> {
    let Some((content, version, _)) = split_foot(payload) else { return payload.into() };
    let sufficient = sufficient_version(dialect_of(version));
    if version <= sufficient {
        return payload.into();
    }
    let mut lowered = content.to_vec();
    write_foot(&mut lowered, 0, sufficient);
    lowered.into()
}

/// Returns the content, the version and the checksum of a payload.
fn split_foot(payload: &[u8]) -> Option<(&[u8], u16, u64)> {
    let (rest, checksum) = payload.split_last_chunk()?;
    let (content, version) = rest.split_last_chunk()?;
    Some((content, u16::from_le_bytes(*version), u64::from_le_bytes(*checksum)))
}

/// Returns the version and the content of an intact payload.
fn check_foot(payload: &[u8]) -> Option<(u16, Input<'_>)> {
    let (content, version, checksum) = split_foot(payload)?;
    let expected = CRC.checksum(&payload[..content.len() + size_of_val(&version)]);
    (checksum == expected).then(|| (version, Input::new(content)))
}

/// Returns the payload of `FUNCTION DUMP` for the source code of some libraries.
pub fn write_libraries<'a>(texts: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut payload = Vec::new();
    for text in texts {
        payload.push(code::FUNCTION);
        write_string(&mut payload, text);
    }
    write_foot(&mut payload, 0, LIBRARIES_VERSION);
    payload
}

/// Returns the source code in a payload of `FUNCTION DUMP`, or `None` if its checksum is wrong.
/// The error is for other content, and for libraries that need more than `bytes_max` together.
#[must_use]
pub fn read_libraries(payload: &[u8], bytes_max: usize) -> Option<Result<Vec<Vec<u8>>, Error>> {
    check_foot(payload).map(|(version, input)| read_texts(input, dialect_of(version), bytes_max))
}

fn read_texts(
    mut input: Input<'_>,
    dialect: Dialect,
    mut room: usize,
) -> Result<Vec<Vec<u8>>, Error> {
    let mut texts = Vec::new();
    input = input.with_string_max(room);
    while !input.is_empty() {
        match input.byte()? {
            code::FUNCTION => {}
            number @ code::MIN.. => return Err(Error::UnsupportedNumber(dialect, number)),
            _ => return Err(Error::Corrupt("a function library was expected")),
        }
        let text = input.string()?.into_owned();
        room = room
            .checked_sub(size_of_val(&text) + text.len())
            .ok_or(Error::Unsupported("libraries of this size"))?;
        texts.push(text);
    }
    Ok(texts)
}
