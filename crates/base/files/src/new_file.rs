//! Atomic creation of a file: it is written under a temporary name, and renamed when it is
//! complete.

use crate::{kind, not_regular, private_options, sync_directory};
use std::{
    fs::{self, File},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
};

/// A new file with a temporary name. It is removed if it is dropped before [`Self::publish`].
#[derive(Debug)]
pub struct NewFile {
    file: File,
    path: PathBuf,
    temporary: PathBuf,
}

impl NewFile {
    /// Creates a file that only its owner can read, where the system
    /// [allows that](crate::CAN_RESTRICT_ACCESS).
    ///
    /// # Errors
    /// If the directory is not writable, or `path` is a device, a symbolic link or anything else
    /// but a regular file. Such a path is refused because [`Self::publish`] would replace the
    /// device or link.
    pub fn create(path: &Path) -> io::Result<Self> {
        match fs::symlink_metadata(path) {
            Ok(found) if !found.is_file() => return Err(not_regular(kind(found.file_type()))),
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let name = path.file_name().ok_or(ErrorKind::IsADirectory)?;
        let name = format!("{}.{}.partial", name.display(), std::process::id());
        let temporary = path.with_file_name(name);
        // A killed process with the same pid may have left a file with this name behind.
        let _ = fs::remove_file(&temporary);
        let file = private_options().write(true).create_new(true).open(&temporary)?;
        Ok(Self { file, path: path.to_owned(), temporary })
    }

    /// The open file.
    #[must_use]
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Makes the content durable, and renames the file to its final path. Replaces any existing
    /// file there. On Windows, this promises no more than [`Self::publish_soon`].
    ///
    /// # Errors
    /// If the disk reports an error.
    pub fn publish(self) -> io::Result<()> {
        let path = self.path.clone();
        self.publish_soon()?;
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        sync_directory(directory.unwrap_or(Path::new(".")))
    }

    /// Like [`Self::publish`], but does not sync the directory. After a power failure, the path may
    /// therefore still have its former content.
    ///
    /// # Errors
    /// If the disk reports an error.
    pub fn publish_soon(self) -> io::Result<()> {
        // Without this, the file could be empty after a power failure.
        self.file.sync_data()?;
        fs::rename(&self.temporary, &self.path)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        // After `publish`, there is no file with this name.
        let _ = fs::remove_file(&self.temporary);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fifo;
    use std::os::unix::fs::symlink;

    fn write(path: &Path, text: &str) -> io::Result<()> {
        let mut file = NewFile::create(path)?;
        file.write_all(text.as_bytes())?;
        file.publish()
    }

    #[test]
    fn new_file_replaces_only_regular_files() {
        let directory = tempfile::tempdir().expect("a directory");
        let (file, link) = (directory.path().join("file"), directory.path().join("link"));
        write(&file, "first").expect("new");
        write(&file, "second").expect("replaced");
        symlink(&file, &link).expect("a link");
        assert!(write(&link, "third").is_err());
        assert!(write(&fifo(directory.path()), "third").is_err());
        assert_eq!(fs::read_to_string(&file).expect("text"), "second");
        assert!(link.is_symlink());
        assert_eq!(fs::read_dir(directory.path()).expect("files").count(), 3);
    }

    /// Another user may have guessed the temporary name.
    #[test]
    fn link_at_temporary_name_is_not_followed() {
        let directory = tempfile::tempdir().expect("a directory");
        let (victim, path) = (directory.path().join("victim"), directory.path().join("file"));
        fs::write(&victim, "victim").expect("written");
        let temporary = format!("file.{}.partial", std::process::id());
        symlink(&victim, directory.path().join(temporary)).expect("a link");
        write(&path, "text").expect("written");
        assert_eq!(fs::read_to_string(&victim).expect("text"), "victim");
        assert_eq!(fs::read_to_string(&path).expect("text"), "text");
    }
}
