//! RDB files. A full sync sends the same bytes to a replica.
//!
//! ```text
//!  magic and version · (code · its data | [expiry] · type · key · value)* · end · checksum
//! ```

mod reader;
mod writer;

pub use reader::{Event, FileReader, KeyFacts};
pub use writer::FileWriter;

const MAGIC_REDIS: &[u8] = b"REDIS";
const MAGIC_VALKEY: &[u8] = b"VALKEY";
/// Length of the magic string and the version together, in bytes.
const MAGIC_LEN: usize = 9;

/// Opcodes of a file.
pub(crate) mod code {
    /// Lower numbers are the types of values. New types count up from 0, and new opcodes down from
    /// 255.
    pub const MIN: u8 = 128;
    /// Valkey's meaning. Redis uses this number for data that a module attaches to a key.
    pub const SLOT_IMPORT: u8 = 243;
    pub const SLOT_INFO: u8 = 244;
    pub const FUNCTION: u8 = 245;
    pub const OLD_FUNCTION: u8 = 246;
    pub const MODULE: u8 = 247;
    pub const IDLE: u8 = 248;
    pub const FREQUENCY: u8 = 249;
    pub const FACT: u8 = 250;
    pub const SIZES: u8 = 251;
    pub const EXPIRY_MS: u8 = 252;
    pub const EXPIRY_SECONDS: u8 = 253;
    pub const DATABASE: u8 = 254;
    pub const END: u8 = 255;
}

#[cfg(test)]
mod tests;
