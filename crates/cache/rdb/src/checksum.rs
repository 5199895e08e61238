//! The checksum at the end of payloads and files.

use crc::{CRC_64_REDIS, Crc, Table};

/// The CRC-64 variant of Redis. It uses sixteen lookup tables, which makes reading and writing
/// large files several times faster than one table.
pub(crate) static CRC: Crc<u64, Table<16>> = Crc::<u64, Table<16>>::new(&CRC_64_REDIS);

pub(crate) type Digest = crc::Digest<'static, u64, Table<16>>;
