//! RDB, the format in which Redis and Valkey store values: in the payload of `DUMP`, in files, and
//! in a full sync.
//!
//! [`ValueReader`] and [`FileReader`] return a value element by element, so reading a large
//! collection needs little memory. Both can read bytes as they arrive. Lengths in the data are not
//! trusted: memory is only allocated for bytes that have arrived.
//!
//! Data of every version is read, because new versions have only added types and opcodes. Reading
//! ends at the first unsupported one.
//!
//! [`Form`] writes values in their simplest encoding, as RDB version 10, which Redis 7.0 and newer
//! and Valkey read. Only hashes with expiring fields need a newer version, and Redis and Valkey
//! encode them differently: see [`Dialect`].
//!
//! Source: `rdb.c` and `rdb.h` of Redis 7.0.15 and Valkey 9.1, and the RDB file format
//! specification of rdb-rs.
#![forbid(unsafe_code)]

mod checksum;
mod error;
mod file;
mod form;
mod input;
mod packed;
mod payload;
mod stream;
mod value;

pub use error::{Error, FileError};
pub use file::{Event, FileReader, FileWriter, KeyFacts};
pub use form::{Dialect, Form};
pub use input::{Input, STRING_BYTES_MAX};
pub use payload::{end_payload, lower_version, read_libraries, read_payload, write_libraries};
pub use stream::{
    EntryFields, IdText, Scalar, StreamId, StreamPart, entry_size, node_head_size, write_node,
};
pub use value::{Element, Kind, ValueReader};
