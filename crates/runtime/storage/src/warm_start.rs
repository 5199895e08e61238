//! The warm-start snapshot in the file `hint`. It speeds up a restart, and the node can do without
//! it. It consists of pieces, appended without fsync.

use crate::{
    Error,
    area::{Area, RawFile, io_error},
    record::{seal, unseal},
};
use std::io;

const FILE: &str = "hint";
/// Temporary name until the snapshot is complete.
const FRESH: &str = "hint.new";

/// Maximum length of the snapshot in bytes. Further pieces are rejected.
pub const WARM_START_BYTES_MAX: usize = 256 << 20;

const LENGTH_BYTES: usize = 4;

#[derive(Debug)]
pub(crate) struct WarmStart {
    area: Area,
    written: Option<Written>,
}

/// The snapshot that this process writes.
#[derive(Debug)]
struct Written {
    file: Box<dyn RawFile>,
    len: u64,
}

impl WarmStart {
    pub(crate) fn new(area: Area) -> Self {
        Self { area, written: None }
    }

    pub(crate) fn begin(&mut self) -> Result<(), Error> {
        self.written = None;
        let file = self.area.file(FRESH)?;
        file.set_len(0).map_err(|error| io_error(FILE, &error))?;
        self.written = Some(Written { file, len: 0 });
        Ok(())
    }

    pub(crate) fn add(&mut self, piece: &[u8]) -> Result<(), Error> {
        let missing = || Error::Io { file: FILE, why: "no snapshot was started".into() };
        let written = self.written.as_mut().ok_or_else(missing)?;
        let sealed = seal(FILE.as_bytes(), piece);
        let length = u32::try_from(sealed.len()).unwrap_or(u32::MAX);
        let len = written.len + (LENGTH_BYTES + sealed.len()) as u64;
        if len > WARM_START_BYTES_MAX as u64 {
            return Err(Error::Io {
                file: FILE,
                why: "the warm-start snapshot is too long".into(),
            });
        }
        let frame = [&length.to_le_bytes()[..], &sealed].concat();
        // Advance `written.len` only after success, so that the next piece overwrites a partly
        // written one.
        written.file.write(written.len, &frame).map_err(|error| io_error(FILE, &error))?;
        written.len = len;
        Ok(())
    }

    pub(crate) fn complete(&mut self) -> Result<(), Error> {
        let Some(Written { file, len }) = self.written.take() else { return Ok(()) };
        if self.area.exists(FILE) {
            // Otherwise a power loss could leave neither snapshot.
            file.sync()
                .map_err(|error| Error::SyncFailed { file: FRESH, why: error.to_string() })?;
        }
        drop(file);
        self.area.rename(FRESH, FILE)?;
        self.written = Some(Written { file: self.area.file(FILE)?, len });
        Ok(())
    }

    pub(crate) fn read(&self) -> Result<Vec<Vec<u8>>, Error> {
        if !self.area.exists(FILE) {
            return Ok(Vec::new());
        }
        let file = self.area.file(FILE)?;
        let read = || -> io::Result<Vec<u8>> {
            let mut bytes = vec![0; file.len()?.min(WARM_START_BYTES_MAX as u64) as usize];
            file.read(0, &mut bytes)?;
            Ok(bytes)
        };
        let bytes = read().map_err(|error| io_error(FILE, &error))?;
        let mut rest = bytes.as_slice();
        let mut pieces = Vec::new();
        while let Some((length, behind)) = rest.split_first_chunk::<LENGTH_BYTES>()
            && let Some((sealed, behind)) =
                behind.split_at_checked(u32::from_le_bytes(*length) as usize)
            && let Ok(piece) = unseal(FILE, FILE.as_bytes(), sealed)
        {
            pieces.push(piece);
            rest = behind;
        }
        Ok(pieces)
    }
}
