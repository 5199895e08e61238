//! The watermark: a small file that says how much of the current log is durable.
//!
//! A log that was cut between two blocks looks intact, so its length must be kept elsewhere. The
//! writer overwrites the watermark *after* each fsync of the log, and never syncs it. So it can be
//! outdated or damaged after a power failure, but it never claims too much.

use crate::{Directory, Error, LogFile};
use std::io::{ErrorKind, Read};

/// It lies outside of the append-only directory, because a copy of that directory from a running
/// store must be loadable.
const PATH: &str = "aof-watermark";
/// Lengths are padded to this many digits, so that each line overwrites the previous one
/// completely.
const DIGITS: usize = 20;
const LINE_BYTES: u64 = (DIGITS + " 01234567\n".len()) as u64;

pub(crate) struct Watermark(Box<dyn LogFile>);

impl Watermark {
    pub fn create(directory: &dyn Directory) -> Result<Self, Error> {
        directory.create(PATH).map(Self).map_err(Error::io(PATH))
    }

    /// Records that `synced` bytes of the log with this path and salt are durable.
    pub fn record(&self, log: &str, salt: u32, synced: u64) -> Result<(), Error> {
        self.0.overwrite(line(log, salt, synced).as_bytes()).map_err(Error::io(PATH))
    }

    /// Returns the recorded length of a log. `None` if the watermark is missing, is damaged, or
    /// belongs to another log.
    pub fn read(directory: &dyn Directory, log: &str, salt: u32) -> Result<Option<u64>, Error> {
        let file = match directory.open(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            file => file.map_err(Error::io(PATH))?.0,
        };
        let mut bytes = Vec::new();
        file.take(LINE_BYTES).read_to_end(&mut bytes).map_err(Error::io(PATH))?;
        let text = String::from_utf8_lossy(&bytes);
        let synced = text.get(..DIGITS).and_then(|digits| digits.parse().ok());
        Ok(synced.filter(|synced| text == line(log, salt, *synced)))
    }
}

/// The checksum also ties the line to one log.
fn line(log: &str, salt: u32, synced: u64) -> String {
    let checksum = crc32fast::hash(format!("{log} {salt} {synced}").as_bytes());
    format!("{synced:0DIGITS$} {checksum:08x}\n")
}
