//! The files of another server, under the names that [`Recovery`](crate::Recovery) expects.

use crate::{DUMP, Directory, LogFile, MANIFEST};
use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
};

/// Name endings of the files that have only a part of the keys of an append-only directory.
const PART_SUFFIXES: [&str; 4] = [".base.rdb", ".base.aof", ".incr.aof", MANIFEST_SUFFIX];
const MANIFEST_SUFFIX: &str = ".manifest";

/// A snapshot, a log or an append-only directory, with any name. It is never changed.
#[derive(Debug)]
pub struct ForeignFiles {
    path: PathBuf,
    /// `None` if `path` is a single file.
    manifest: Option<PathBuf>,
}

fn name_ends_with(path: &Path, suffix: &str) -> bool {
    path.file_name().and_then(OsStr::to_str).is_some_and(|name| name.ends_with(suffix))
}

fn read_only<T>() -> io::Result<T> {
    Err(ErrorKind::ReadOnlyFilesystem.into())
}

impl ForeignFiles {
    /// Finds the files.
    ///
    /// # Errors
    /// If `path` cannot be read, is one file of an append-only directory, or is a directory without
    /// exactly one manifest.
    pub fn new(path: &Path) -> io::Result<Self> {
        if !fs::metadata(path)?.is_dir() {
            if PART_SUFFIXES.iter().any(|suffix| name_ends_with(path, suffix)) {
                return Err(io::Error::other("it is only a part of an append-only directory"));
            }
            return Ok(Self { path: path.to_owned(), manifest: None });
        }
        let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
        let mut manifests = entries.collect::<io::Result<Vec<_>>>()?;
        manifests.retain(|file| name_ends_with(file, MANIFEST_SUFFIX));
        if manifests.len() != 1 {
            let count = manifests.len();
            return Err(io::Error::other(format!("it has {count} manifests instead of one")));
        }
        Ok(Self { path: path.to_owned(), manifest: manifests.pop() })
    }

    fn locate(&self, path: &str) -> Option<PathBuf> {
        match &self.manifest {
            // A file's first bytes tell a snapshot from a log.
            None => (path == DUMP).then(|| self.path.clone()),
            Some(manifest) if path == MANIFEST => Some(manifest.clone()),
            Some(_) => path.strip_prefix("appendonlydir/").map(|name| self.path.join(name)),
        }
    }
}

impl Directory for ForeignFiles {
    fn open(&self, path: &str) -> io::Result<(Box<dyn Read + Send>, u64)> {
        let path = self.locate(path).ok_or(ErrorKind::NotFound)?;
        // Opening a FIFO would block, and each file is opened twice.
        if !fs::metadata(&path)?.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        // A server that still runs may append more.
        Ok((Box::new(file.take(length)), length))
    }

    /// Leaves the file as it is. [`Recovery::cut_bytes`](crate::Recovery::cut_bytes) reports its
    /// incomplete end.
    fn truncate(&self, _: &str, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn names(&self, _: &str) -> io::Result<Vec<String>> {
        if self.manifest.is_none() {
            return Ok(Vec::new());
        }
        let entries = fs::read_dir(&self.path)?;
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn create(&self, _: &str) -> io::Result<Box<dyn LogFile>> {
        read_only()
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        read_only()
    }

    fn remove(&self, _: &str) -> io::Result<()> {
        read_only()
    }

    fn link(&self, _: &str, _: &str) -> io::Result<()> {
        read_only()
    }

    fn move_directory(&self, _: &str, _: &str) -> io::Result<()> {
        read_only()
    }

    fn remove_directory(&self, _: &str) -> io::Result<()> {
        read_only()
    }
}
