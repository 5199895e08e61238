//! The destination of a new backup: a file or standard output, encrypted or not.

use super::{
    age::{Age, Recipients},
    is_standard_stream,
};
use files::NewFile;
use std::{
    io::{self, Write},
    path::Path,
    process::Stdio,
};

/// Leaves no file behind if it is dropped before [`Self::publish`].
pub(super) struct Sink {
    /// Declared first, so that it ends before its file is removed.
    age: Option<Age>,
    /// `None` for standard output.
    file: Option<NewFile>,
}

impl Sink {
    pub(super) fn create(path: &Path, recipients: &Recipients) -> io::Result<Self> {
        if is_standard_stream(path) {
            return Ok(Self { age: recipients.encrypt(Stdio::inherit())?, file: None });
        }
        let file = NewFile::create(path)?;
        let age = recipients.encrypt(file.file().try_clone()?.into())?;
        Ok(Self { age, file: Some(file) })
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match (&mut self.age, &mut self.file) {
            (Some(age), _) => age.write_all(bytes),
            (None, Some(file)) => file.write_all(bytes),
            (None, None) => io::stdout().write_all(bytes),
        }
    }

    /// Completes the backup. A file becomes durable, and gets its final name.
    pub(super) fn publish(self) -> io::Result<()> {
        if let Some(age) = self.age {
            age.finish()?;
        }
        match self.file {
            Some(file) => file.publish(),
            None => io::stdout().flush(),
        }
    }
}
