//! Backup files. A backup is a header followed by a snapshot of the state tables, split into the
//! same pieces that nodes send to each other (`snapshot.rs`).
//!
//! | bytes | content |
//! |---|---|
//! | 8 | `TRINEBAK` |
//! | 4 | format version |
//! | 4 for a length, then this many | header: checksum, then the fields of [`BackupHeader`] |
//! | 4 for a length, then this many | a piece with its checksum and number; repeated until the piece marked as the last one |
//! | the rest | only in version 2: the keys of the cache (`backup/keys.rs`) |
//!
//! Numbers are little-endian. If the node cannot read its disk while it writes the backup, the file
//! ends with the marker [`FAILED`] in place of the next length, followed by an error message.

mod keys;

pub use keys::{KeyPart, KeyWriter, SavedKeys};

use crate::{
    Error, PIECE_BYTES_MAX, SnapshotReader, record::CHECKSUM_BYTES, snapshot::SnapshotProgress,
};
use base::Row;

/// Newest format version of backup files. It increases when older versions of Trine can no longer
/// read them.
pub const BACKUP_VERSION: u32 = 2;
/// Format version of a backup without keys.
pub const STATE_BACKUP_VERSION: u32 = 1;

const MAGIC: &[u8; 8] = b"TRINEBAK";
/// The start of a file that `age` has encrypted, in its binary and its armored form.
const AGE_MAGICS: [&[u8]; 2] = [b"age-encryption.org/", b"-----BEGIN AGE "];
/// Size of the fixed start of the file: magic number, version, and the length field of the header.
const START_BYTES: usize = MAGIC.len() + 4 + LENGTH_BYTES;
const LENGTH_BYTES: usize = 4;
const HEADER_BYTES_MAX: usize = 4096;
/// Written instead of a piece's length if the backup failed. The reason follows it, and ends the
/// file.
const FAILED: u32 = u32::MAX;
/// Maximum length of the reason for a failure.
const REASON_BYTES_MAX: usize = 4096;

/// Header of a backup: where and when it was created.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupHeader {
    /// Wall clock of the node, in Unix milliseconds.
    pub created_ms: u64,
    /// Upper bound of all timestamps that the node's hybrid clock had issued.
    pub clock: u64,
    /// Id of the cluster.
    pub cluster: u64,
    /// Id of the node.
    pub node: u64,
    /// Last log index that the backup contains.
    pub index: u64,
    /// Version of the program.
    pub program: String,
}

impl BackupHeader {
    fn encode(&self) -> Vec<u8> {
        let numbers = [self.created_ms, self.clock, self.cluster, self.node, self.index];
        let mut fields: Vec<u8> = numbers.into_iter().flat_map(u64::to_le_bytes).collect();
        fields.extend(self.program.as_bytes());
        let length = (CHECKSUM_BYTES + fields.len()) as u32;
        let checksum = crc32fast::hash(&fields).to_le_bytes();
        let version = STATE_BACKUP_VERSION.to_le_bytes();
        [MAGIC, &version[..], &length.to_le_bytes(), &checksum, &fields].concat()
    }

    fn decode(record: &[u8]) -> Option<Self> {
        let (checksum, mut fields) = record.split_first_chunk()?;
        if u32::from_le_bytes(*checksum) != crc32fast::hash(fields) {
            return None;
        }
        let mut number = || {
            let (number, rest) = fields.split_first_chunk()?;
            fields = rest;
            Some(u64::from_le_bytes(*number))
        };
        let [created_ms, clock, cluster, node, index] =
            [number()?, number()?, number()?, number()?, number()?];
        let program = String::from_utf8(fields.to_vec()).ok()?;
        Some(Self { created_ms, clock, cluster, node, index, program })
    }
}

/// Writes a backup part by part.
#[derive(Debug)]
pub struct BackupWriter {
    header: Option<BackupHeader>,
    rows: SnapshotReader,
    failed: bool,
}

impl BackupWriter {
    /// Creates a backup of these rows. `header.index` is overwritten with the applied index of
    /// `rows`.
    #[must_use]
    pub fn new(header: BackupHeader, rows: SnapshotReader) -> Self {
        let header = BackupHeader { index: rows.applied(), ..header };
        Self { header: Some(header), rows, failed: false }
    }

    /// Next part of the file, or `None` at its end.
    pub fn next_part(&mut self) -> Option<Vec<u8>> {
        if let Some(header) = self.header.take() {
            return Some(header.encode());
        }
        if self.failed {
            return None;
        }
        match self.rows.next_piece() {
            Ok(piece) => {
                piece.map(|piece| [&(piece.len() as u32).to_le_bytes(), &piece[..]].concat())
            }
            Err(error) => {
                self.failed = true;
                Some([&FAILED.to_le_bytes(), error.to_string().as_bytes()].concat())
            }
        }
    }
}

/// A part of a backup, checked and decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupPart {
    /// The first part.
    Header(BackupHeader),
    /// Rows of the state tables.
    Rows(Vec<Row>),
    /// Keys of the cache. They follow all rows.
    Keys(KeyPart),
}

/// Reason to refuse a backup. Positions are in bytes from the start of the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupError {
    /// The file was not written by Trine.
    #[error("it is not a backup of Trine")]
    NoBackup,
    /// The file must be decrypted first.
    #[error("it is encrypted")]
    Encrypted,
    /// A newer version of Trine wrote the file.
    #[error("its format version is {found}, this version of Trine reads up to {BACKUP_VERSION}")]
    Version {
        /// Format version of the file.
        found: u32,
    },
    /// A part is damaged.
    #[error("it is damaged at byte {position}: {why}")]
    Damaged {
        /// Start of the damaged part.
        position: u64,
        /// The violated rule.
        why: String,
    },
    /// The end is missing.
    #[error("it ends at byte {position}, before its last part")]
    Incomplete {
        /// Length of the file.
        position: u64,
    },
    /// The node could not read its disk.
    #[error("the node could not complete it: {0}")]
    Failed(String),
}

/// Reads a backup from chunks of any size. It buffers one part at a time.
#[derive(Debug, Default)]
pub struct BackupDecoder {
    buffer: Vec<u8>,
    /// Position of the buffer in the file.
    position: u64,
    has_header: bool,
    pieces: SnapshotProgress,
    /// `None` for a backup without keys.
    keys: Option<keys::KeyProgress>,
}

impl BackupDecoder {
    /// Appends the next bytes of the file.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Next part, or `None` if more bytes are needed for it.
    ///
    /// # Errors
    /// If the part is damaged.
    pub fn next_part(&mut self) -> Result<Option<BackupPart>, BackupError> {
        let part = if self.has_header { self.rows()? } else { self.header()? };
        let Some((part, length)) = part else { return Ok(None) };
        self.buffer.drain(..length);
        self.position += length as u64;
        Ok(Some(part))
    }

    /// The keys that were decoded so far. `None` for a backup without keys.
    #[must_use]
    pub fn saved_keys(&self) -> Option<&SavedKeys> {
        self.keys.as_ref().map(|keys| &keys.saved)
    }

    fn is_complete(&self) -> bool {
        self.pieces.is_complete() && self.keys.as_ref().is_none_or(|keys| keys.is_complete)
    }

    /// Checks that the file is complete. Call this method after the last bytes were pushed and
    /// decoded.
    ///
    /// # Errors
    /// [`BackupError::Incomplete`], or [`BackupError::Failed`] with the reason that the node wrote
    /// into the file.
    pub fn finish(&self) -> Result<(), BackupError> {
        self.check_end(self.is_complete())
    }

    /// Checks that everything before the keys is complete.
    ///
    /// # Errors
    /// As [`Self::finish`].
    pub fn finish_state(&self) -> Result<(), BackupError> {
        self.check_end(self.pieces.is_complete())
    }

    fn check_end(&self, is_complete: bool) -> Result<(), BackupError> {
        if let Some(reason) = self.buffer.strip_prefix(&FAILED.to_le_bytes()) {
            return Err(BackupError::Failed(String::from_utf8_lossy(reason).into_owned()));
        }
        if is_complete {
            return Ok(());
        }
        Err(BackupError::Incomplete { position: self.position + self.buffer.len() as u64 })
    }

    fn header(&mut self) -> Result<Option<(BackupPart, usize)>, BackupError> {
        if AGE_MAGICS.into_iter().any(|magic| self.buffer.starts_with(magic)) {
            return Err(BackupError::Encrypted);
        }
        let may_start_with = |magic: &[u8]| self.buffer.iter().zip(magic).all(|(a, b)| a == b);
        if !may_start_with(MAGIC) {
            let is_undecided = AGE_MAGICS.into_iter().any(may_start_with);
            return if is_undecided { Ok(None) } else { Err(BackupError::NoBackup) };
        }
        let Some(start) = self.buffer.first_chunk::<START_BYTES>() else { return Ok(None) };
        let number = |at: usize| start[at..].first_chunk().map_or(0, |n| u32::from_le_bytes(*n));
        let found = number(MAGIC.len());
        if !(STATE_BACKUP_VERSION..=BACKUP_VERSION).contains(&found) {
            return Err(BackupError::Version { found });
        }
        let length = number(START_BYTES - LENGTH_BYTES) as usize;
        if length > HEADER_BYTES_MAX {
            return Err(self.damaged("the header is too long"));
        }
        let end = START_BYTES + length;
        let Some(record) = self.buffer.get(START_BYTES..end) else { return Ok(None) };
        let header = BackupHeader::decode(record);
        let header = header.ok_or_else(|| self.damaged("wrong checksum of the header"))?;
        self.has_header = true;
        self.keys = (found != STATE_BACKUP_VERSION).then(Default::default);
        Ok(Some((BackupPart::Header(header), end)))
    }

    fn rows(&mut self) -> Result<Option<(BackupPart, usize)>, BackupError> {
        if self.is_complete() && !self.buffer.is_empty() {
            return Err(self.damaged("data follows the last part"));
        }
        let Some(length) = self.buffer.first_chunk() else { return Ok(None) };
        let length = u32::from_le_bytes(*length);
        if length == FAILED {
            // The rest of the file is the node's error message. Keep it in the buffer, up to a
            // limit, so that `finish` can return it.
            self.buffer.truncate(LENGTH_BYTES + REASON_BYTES_MAX);
            return Ok(None);
        }
        if length as usize > PIECE_BYTES_MAX {
            return Err(self.damaged("the part is too long"));
        }
        let end = LENGTH_BYTES + length as usize;
        let Some(piece) = self.buffer.get(LENGTH_BYTES..end) else { return Ok(None) };
        if let Some(keys) = self.keys.as_mut().filter(|_| self.pieces.is_complete()) {
            let part = keys.accept(piece).map_err(|why| self.damaged(why))?;
            return Ok(Some((BackupPart::Keys(part), end)));
        }
        match self.pieces.accept(piece) {
            Ok(rows) => Ok(Some((BackupPart::Rows(rows), end))),
            Err(Error::Piece { why, .. }) => Err(self.damaged(why)),
            Err(other) => Err(self.damaged(&other.to_string())),
        }
    }

    fn damaged(&self, why: &str) -> BackupError {
        BackupError::Damaged { position: self.position, why: why.to_owned() }
    }
}
