//! Appends blocks to one log.

use crate::{
    Error, LogFile,
    block::{BlockLine, MARK_LINE},
};
use std::{fmt, sync::Arc};

/// Up to this many bytes of a block are copied behind its first line, which saves a system call.
const COPIED_BYTES_MAX: usize = 1 << 20;
/// Room for the first line of a block.
const LINE_BYTES: usize = 80;

/// The end of the current log of a [`crate::LogWriter`]. With a clone, one thread can append while
/// another waits for a sync. Only one clone may append at a time, and none after an error, because
/// the log may then end with a partial write.
#[derive(Clone)]
pub struct Appender {
    pub(crate) file: Arc<dyn LogFile>,
    pub(crate) path: Arc<str>,
    pub(crate) salt: u32,
    /// Bytes that were durable when this clone was made.
    pub(crate) synced: u64,
}

impl Appender {
    /// Appends whole commands and transactions, and returns the length of their block for
    /// [`crate::LogWriter::count_appended`].
    ///
    /// `mark` is a line of text that describes the keys after these commands.
    /// [`crate::Recovery::mark`] returns it, unless commands without a mark follow.
    ///
    /// # Errors
    /// If the disk is full or fails.
    pub fn append(&self, mut commands: Vec<u8>, mark: Option<&str>) -> Result<u64, Error> {
        if let Some(mark) = mark {
            for part in [MARK_LINE, mark, "\n"] {
                commands.extend_from_slice(part.as_bytes());
            }
        }
        let (copied, rest) = commands.split_at(commands.len().min(COPIED_BYTES_MAX));
        let mut start = Vec::with_capacity(LINE_BYTES + copied.len());
        BlockLine::new(self.salt, self.synced, &commands).write(&mut start);
        start.extend_from_slice(copied);
        self.file.append(&start).map_err(Error::io(&self.path))?;
        if !rest.is_empty() {
            self.file.append(rest).map_err(Error::io(&self.path))?;
        }
        Ok((start.len() + rest.len()) as u64)
    }
}

impl fmt::Debug for Appender {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Appender").field(&self.path).finish()
    }
}
