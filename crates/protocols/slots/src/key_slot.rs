//! The slot of a key.
//!
//! Source: Redis Cluster specification, "Key distribution model" and "Hash tags".

use crc::{CRC_16_XMODEM, Crc, Table};

/// Number of slots.
pub const SLOTS: usize = 16384;

/// CRC16 with 16 lookup tables. Speed matters, because a slot is computed for every command with
/// keys.
static CRC: Crc<u16, Table<16>> = Crc::<u16, Table<16>>::new(&CRC_16_XMODEM);

/// Returns the slot of a key. If the key contains a hash tag, such as `{user7}` in `{user7}:name`,
/// only the tag counts, so that related keys share a slot.
#[must_use]
pub fn slot(key: &[u8]) -> u16 {
    CRC.checksum(hash_tag(key).unwrap_or(key)) % SLOTS as u16
}

/// Returns the bytes between the first `{` and the next `}`, or `None` if there are none.
#[must_use]
pub fn hash_tag(key: &[u8]) -> Option<&[u8]> {
    let open = key.iter().position(|byte| *byte == b'{')?;
    let inner = &key[open + 1..];
    let close = inner.iter().position(|byte| *byte == b'}')?;
    (close > 0).then(|| &inner[..close])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Values of `CLUSTER KEYSLOT` in redis 7.0.15.
    #[test]
    fn slots_equal_those_of_redis() {
        let cases: [(&[u8], u16); 8] = [
            (b"123456789", 12739),
            (b"foo", 12182),
            (b"", 0),
            (b"{foo}bar", 12182),
            (b"foo{}{bar}", 8363),
            (b"foo{{bar}}zap", 4015),
            (b"foo{bar}{zap}", 5061),
            (b"{", 4092),
        ];
        for (key, expected) in cases {
            assert_eq!(slot(key), expected, "{}", key.escape_ascii());
        }
    }
}
