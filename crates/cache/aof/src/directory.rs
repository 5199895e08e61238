//! Access to the files of a store. Simulations replace the real directory by one that loses writes.

use files::{create_private_directory, private_options, sync_directory};
use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

/// Directory of one store. Paths are relative to it.
pub trait Directory: Send + Sync {
    /// Opens a file for reading. Returns its length, too.
    ///
    /// # Errors
    /// If it does not exist or cannot be opened.
    fn open(&self, path: &str) -> io::Result<(Box<dyn Read + Send>, u64)>;

    /// Creates an empty file. An existing file is replaced.
    ///
    /// # Errors
    /// If it cannot be created.
    fn create(&self, path: &str) -> io::Result<Box<dyn LogFile>>;

    /// Shortens a file, and waits until this is durable.
    ///
    /// # Errors
    /// If it cannot be changed.
    fn truncate(&self, path: &str, length: u64) -> io::Result<()>;

    /// Renames a file, and replaces an existing one. Waits until this and all earlier changes of
    /// the directory are durable.
    ///
    /// # Errors
    /// If it cannot be renamed.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// If it cannot be removed.
    fn remove(&self, path: &str) -> io::Result<()>;

    /// Gives a file a second name, and creates the directories for it. A file system without hard
    /// links gets a copy.
    ///
    /// # Errors
    /// If the name exists or cannot be created.
    fn link(&self, from: &str, to: &str) -> io::Result<()>;

    /// Renames a directory atomically. Waits until this and its entries are durable.
    ///
    /// # Errors
    /// If it cannot be moved.
    fn move_directory(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a directory with its files.
    ///
    /// # Errors
    /// If it cannot be removed.
    fn remove_directory(&self, path: &str) -> io::Result<()>;

    /// Names of the entries of a directory. The list is empty if the directory does not exist.
    ///
    /// # Errors
    /// If the directory cannot be read.
    fn names(&self, path: &str) -> io::Result<Vec<String>>;
}

/// A file that is being written.
pub trait LogFile: Send + Sync {
    /// Appends bytes.
    ///
    /// # Errors
    /// If the disk is full or fails. A part of the bytes may be written.
    fn append(&self, bytes: &[u8]) -> io::Result<()>;

    /// Replaces the content by `bytes`, which must not be shorter. Not for files that are appended
    /// to.
    ///
    /// # Errors
    /// If the disk is full or fails.
    fn overwrite(&self, bytes: &[u8]) -> io::Result<()>;

    /// Waits until all bytes are durable.
    ///
    /// # Errors
    /// If the disk fails. The bytes may be lost, even if a later call succeeds.
    fn sync(&self) -> io::Result<()>;
}

/// A directory of the file system. Only its owner may access it, because cached values can contain
/// secrets.
#[derive(Clone, Debug)]
pub struct RealDirectory(PathBuf);

impl RealDirectory {
    /// Uses a directory, and creates it if it does not exist.
    ///
    /// # Errors
    /// If it cannot be created.
    pub fn new(path: &Path) -> io::Result<Self> {
        files::check_data_directory_support()?;
        create_private_directory(&path.join("appendonlydir"))?;
        // Sync the parent too, because a power failure could otherwise lose the new directory.
        path.parent().map_or(Ok(()), sync_directory)?;
        sync_directory(path)?;
        Ok(Self(path.to_owned()))
    }
}

impl Directory for RealDirectory {
    fn open(&self, path: &str) -> io::Result<(Box<dyn Read + Send>, u64)> {
        let file = files::open_unlinked(&self.0.join(path), private_options().read(true))?;
        let length = file.metadata()?.len();
        Ok((Box::new(file), length))
    }

    fn create(&self, path: &str) -> io::Result<Box<dyn LogFile>> {
        let path = self.0.join(path);
        // Remove an existing file instead of truncating it. An earlier writer may still have it
        // open, and that writer's data must not end up in the new file.
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        Ok(Box::new(private_options().write(true).create_new(true).open(path)?))
    }

    fn truncate(&self, path: &str, length: u64) -> io::Result<()> {
        let file = files::open_unlinked(&self.0.join(path), private_options().write(true))?;
        file.set_len(length)?;
        file.sync_all()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let (from, to) = (self.0.join(from), self.0.join(to));
        fs::rename(&from, &to)?;
        let directories = [from.parent(), to.parent()];
        directories.into_iter().flatten().try_for_each(sync_directory)
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        fs::remove_file(self.0.join(path))
    }

    fn link(&self, from: &str, to: &str) -> io::Result<()> {
        let to = self.0.join(to);
        create_private_directory(&to.with_file_name(""))?;
        // File systems report missing support with various errors. Any other cause makes the copy
        // fail too.
        if fs::hard_link(self.0.join(from), &to).is_ok() {
            return Ok(());
        }
        let mut copy = private_options().write(true).create_new(true).open(to)?;
        io::copy(&mut self.open(from)?.0, &mut copy)?;
        copy.sync_all()
    }

    fn move_directory(&self, from: &str, to: &str) -> io::Result<()> {
        sync_directory(&self.0.join(from))?;
        // Its parent may be new too.
        sync_directory(&self.0)?;
        self.rename(from, to)
    }

    fn remove_directory(&self, path: &str) -> io::Result<()> {
        fs::remove_dir_all(self.0.join(path))
    }

    fn names(&self, path: &str) -> io::Result<Vec<String>> {
        let entries = match fs::read_dir(self.0.join(path)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }
}

impl LogFile for File {
    fn append(&self, bytes: &[u8]) -> io::Result<()> {
        let mut file = self;
        file.write_all(bytes)
    }

    fn overwrite(&self, bytes: &[u8]) -> io::Result<()> {
        files::write_all_at(self, bytes, 0)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }
}
