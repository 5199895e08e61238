//! Adds a checksum to each stored value, so that a flipped bit is never served. redb's own
//! checksums are not enough, because it does not verify them on normal reads.

use crate::Error;
use crc32fast::Hasher;

/// Length of the checksum in bytes.
pub(crate) const CHECKSUM_BYTES: usize = 4;

/// Checksum of a value and its key. Including the key detects a valid value under the wrong key.
pub(crate) fn checksum(key: &[u8], value: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut hasher = Hasher::new();
    // The length distinguishes (key "ab", value "c") from (key "a", value "bc").
    hasher.update(&(key.len() as u32).to_le_bytes());
    hasher.update(key);
    hasher.update(value);
    hasher.finalize().to_le_bytes()
}

pub(crate) fn seal(key: &[u8], value: &[u8]) -> Vec<u8> {
    let mut sealed = Vec::with_capacity(CHECKSUM_BYTES + value.len());
    sealed.extend(checksum(key, value));
    sealed.extend(value);
    sealed
}

/// Returns the value of a record in `file`, without its checksum.
///
/// # Errors
/// [`Error::Corrupt`].
pub fn unseal(file: &'static str, key: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
    verified(file, key, sealed).map(<[u8]>::to_vec)
}

/// Like [`unseal`], without a copy.
pub(crate) fn verified<'a>(
    file: &'static str,
    key: &[u8],
    sealed: &'a [u8],
) -> Result<&'a [u8], Error> {
    match sealed.split_first_chunk() {
        Some((sum, value)) if *sum == checksum(key, value) => Ok(value),
        _ => {
            Err(Error::corrupt(file, format_args!("checksum of the record {}", key.escape_ascii())))
        }
    }
}

pub(crate) fn read_u64(file: &'static str, name: &str, bytes: &[u8]) -> Result<u64, Error> {
    let bytes =
        bytes.try_into().map_err(|_| Error::corrupt(file, format_args!("length of {name}")))?;
    Ok(u64::from_le_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn checksum_detects_any_flipped_bit(
            key: Vec<u8>, value: Vec<u8>, at: usize, bit in 0_u8..8
        ) {
            let mut sealed = seal(&key, &value);
            prop_assert_eq!(unseal("f", &key, &sealed), Ok(value));
            let at = at % sealed.len();
            sealed[at] ^= 1 << bit;
            prop_assert!(unseal("f", &key, &sealed).is_err());
        }

        #[test]
        fn checksum_detects_value_under_another_key(key: Vec<u8>, other: Vec<u8>, value: Vec<u8>) {
            prop_assume!(key != other);
            prop_assert!(unseal("f", &other, &seal(&key, &value)).is_err());
        }
    }
}
