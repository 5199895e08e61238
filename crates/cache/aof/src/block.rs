//! Blocks: parts of a log, each with a checksum.
//!
//! ```text
//!  #trine-log 1 salt=5d41402a crc=3f1b8a10
//!  #block length=31 synced=1204 crc=9a0364b9
//!  *3…                                            31 bytes of whole commands
//! ```
//!
//! Redis skips lines that begin with `#`, so it can load such a log. `synced` is the length of the
//! file that was durable when the block was written. Recovery refuses damage within that length,
//! because a power failure cannot have caused it. Each checksum includes the file's random salt, so
//! that a cached value that looks like a block is never mistaken for one.
//!
//! The content of a block can end with the line `#mark TEXT`. The text belongs to the caller, and
//! describes the keys after this block. It shares the checksum with the commands, so a recovery
//! finds both or neither.

use std::io::Write as _;

/// Maximum length of a comment line. Redis reads at most 1024 bytes.
pub(crate) const LINE_BYTES_MAX: usize = 1000;

/// Prefix of the header line of a block.
pub(crate) const BLOCK_LINE: &[u8] = b"#block length=";

/// Prefix of the last line of a block that has a mark.
pub(crate) const MARK_LINE: &str = "#mark ";

/// Returns the text of a mark line. `None` if `line` is anything else.
pub(crate) fn parse_mark(line: &[u8]) -> Option<&str> {
    std::str::from_utf8(line).ok()?.strip_prefix(MARK_LINE)?.strip_suffix('\n')
}

/// First line of a log.
pub(crate) fn header(salt: u32) -> String {
    format!("#trine-log 1 salt={salt:08x} crc={:08x}\n", crc32fast::hash(&salt.to_le_bytes()))
}

/// Parses the first line of a log and returns its salt. `None` if the line is not a valid
/// `#trine-log` header.
pub(crate) fn parse_header(line: &[u8]) -> Option<u32> {
    let line = std::str::from_utf8(line).ok()?;
    let digits = line.strip_prefix("#trine-log 1 salt=")?.get(..8)?;
    let salt = u32::from_str_radix(digits, 16).ok()?;
    (header(salt) == line).then_some(salt)
}

/// Header line of a block: `#block length=… synced=… crc=…`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BlockLine {
    pub length: u64,
    pub synced: u64,
    crc: u32,
}

impl BlockLine {
    pub fn new(salt: u32, synced: u64, data: &[u8]) -> Self {
        let length = data.len() as u64;
        Self { length, synced, crc: checksum(salt, length, synced, data) }
    }

    pub fn parse(line: &[u8]) -> Option<Self> {
        let line = std::str::from_utf8(line).ok()?;
        let rest = line.strip_prefix("#block length=")?.strip_suffix('\n')?;
        let (length, rest) = rest.split_once(" synced=")?;
        let (synced, crc) = rest.split_once(" crc=")?;
        let crc = u32::from_str_radix(crc, 16).ok()?;
        Some(Self { length: length.parse().ok()?, synced: synced.parse().ok()?, crc })
    }

    pub fn write(&self, output: &mut Vec<u8>) {
        let Self { length, synced, crc } = self;
        let _ = writeln!(output, "#block length={length} synced={synced} crc={crc:08x}");
    }

    /// Whether `data` has the length and the checksum of this line.
    pub fn fits(&self, salt: u32, data: &[u8]) -> bool {
        self.length == data.len() as u64
            && self.crc == checksum(salt, self.length, self.synced, data)
    }
}

fn checksum(salt: u32, length: u64, synced: u64, data: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(&length.to_le_bytes());
    hasher.update(&synced.to_le_bytes());
    hasher.update(data);
    hasher.finalize()
}
