//! The payload of `DUMP` and `RESTORE`: type, value, version and checksum.

use crate::{checksum::CRC, error::Error, form::Form, input::Input, value::ValueReader};

/// Bytes of version and checksum, at the end of the payload.
const FOOT: usize = 2 + 8;
/// First RDB version of Valkey 9. Redis uses only lower versions.
pub(crate) const VALKEY_VERSION_MIN: u16 = 80;
/// Newest supported RDB versions: first for Redis, then for Valkey.
const VERSIONS_MAX: [u16; 2] = [14, 80];

/// Whether data of this version can be read. All older versions are supported, too.
pub(crate) fn is_readable(version: u16) -> bool {
    let [redis, valkey] = VERSIONS_MAX;
    version <= redis || (VALKEY_VERSION_MIN..=valkey).contains(&version)
}

/// Appends version and checksum to a payload that begins at `start` and contains the type number and the value.
pub fn end_payload(output: &mut Vec<u8>, start: usize, form: Form) {
    output.extend_from_slice(&form.version().to_le_bytes());
    let checksum = CRC.checksum(&output[start..]);
    output.extend_from_slice(&checksum.to_le_bytes());
}

/// Checks version and checksum of a payload. Returns the reader for its value, or `None` if the check fails.
pub fn read_payload(payload: &[u8]) -> Option<(Result<ValueReader, Error>, Input<'_>)> {
    let (content, foot) = payload.split_last_chunk::<FOOT>()?;
    let (version, checksum) = foot.split_first_chunk()?;
    let version = u16::from_le_bytes(*version);
    let expected = CRC.checksum(&payload[..content.len() + size_of_val(&version)]);
    if !is_readable(version) || checksum != expected.to_le_bytes() {
        return None;
    }
    let mut input = Input::new(content);
    let reader =
        input.byte().and_then(|number| ValueReader::new(number, version >= VALKEY_VERSION_MIN));
    Some((reader, input))
}
