//! The payload of `DUMP` and `RESTORE`: type, value, version and checksum. That of `FUNCTION DUMP`
//! has libraries instead of a value.

use crate::{
    checksum::CRC,
    error::Error,
    file::code,
    form::Form,
    input::{Input, write_string},
    value::ValueReader,
};

/// Bytes of version and checksum, at the end of the payload.
const FOOT: usize = 2 + 8;
/// First RDB version of Valkey 9. Redis uses only lower versions.
pub(crate) const VALKEY_VERSION_MIN: u16 = 80;
/// Newest supported RDB versions: first for Redis, then for Valkey.
const VERSIONS_MAX: [u16; 2] = [14, 80];
/// First RDB version with function libraries.
const LIBRARIES_VERSION: u16 = 10;

/// Whether data of this version can be read. All older versions are supported, too.
pub(crate) fn is_readable(version: u16) -> bool {
    let [redis, valkey] = VERSIONS_MAX;
    version <= redis || (VALKEY_VERSION_MIN..=valkey).contains(&version)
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

/// Checks version and checksum of a payload. Returns the reader for its value, or `None` if the
/// check fails.
pub fn read_payload(payload: &[u8]) -> Option<(Result<ValueReader, Error>, Input<'_>)> {
    let (version, mut input) = check_foot(payload)?;
    let reader =
        input.byte().and_then(|number| ValueReader::new(number, version >= VALKEY_VERSION_MIN));
    Some((reader, input))
}

/// Returns the version and the content of an intact payload.
fn check_foot(payload: &[u8]) -> Option<(u16, Input<'_>)> {
    let (content, foot) = payload.split_last_chunk::<FOOT>()?;
    let (version, checksum) = foot.split_first_chunk()?;
    let version = u16::from_le_bytes(*version);
    let expected = CRC.checksum(&payload[..content.len() + size_of_val(&version)]);
    if !is_readable(version) || checksum != expected.to_le_bytes() {
        return None;
    }
    Some((version, Input::new(content)))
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

/// Returns the source code in a payload of `FUNCTION DUMP`, or `None` if its version or checksum is
/// wrong. The error is for other content, and for libraries that need more than `bytes_max`
/// together.
#[must_use]
pub fn read_libraries(payload: &[u8], bytes_max: usize) -> Option<Result<Vec<Vec<u8>>, Error>> {
    check_foot(payload).map(|(_, input)| read_texts(input, bytes_max))
}

fn read_texts(mut input: Input<'_>, mut room: usize) -> Result<Vec<Vec<u8>>, Error> {
    let mut texts = Vec::new();
    input = input.with_string_max(room);
    while !input.is_empty() {
        if input.byte()? != code::FUNCTION {
            return Err(Error::Corrupt("a function library was expected"));
        }
        let text = input.string()?.into_owned();
        room = room
            .checked_sub(size_of_val(&text) + text.len())
            .ok_or(Error::Unsupported("libraries of this size"))?;
        texts.push(text);
    }
    Ok(texts)
}
