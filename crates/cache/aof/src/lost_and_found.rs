//! `lost+found`: keeps files that a full sync would overwrite, although they may be the last copy of some writes.

use crate::{Directory, Error, LogWriter, manifest::Manifest};
use std::sync::Arc;

const LOST_AND_FOUND: &str = "lost+found";

/// A request to move the append-only directory to `lost+found`, which holds one copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetAside {
    /// Name of the new copy. Different contents must have different names.
    pub name: String,
    /// An earlier copy is not deleted if its name begins with one of these.
    pub protected: Vec<String>,
}

impl SetAside {
    /// Moves the files, and returns their new path. Does nothing if that exists, so it can be repeated after an error.
    ///
    /// # Errors
    /// If a protected copy is in the way, or the disk fails.
    pub fn run(&self, directory: &Arc<dyn Directory>, salt: u32) -> Result<String, Error> {
        let path = self.move_files(&**directory)?;
        // Until its new base is complete, the store must restart as an empty one. Files without a manifest would stop it.
        if Manifest::load(&**directory)?.is_none() {
            LogWriter::after(directory.clone(), Manifest::default(), 0, 0, salt)?.close()?;
        }
        Ok(path)
    }

    fn move_files(&self, directory: &dyn Directory) -> Result<String, Error> {
        let path_of = |name: &str| format!("{LOST_AND_FOUND}/{name}");
        let path = path_of(&self.name);
        let copies = directory.names(LOST_AND_FOUND).map_err(Error::io(LOST_AND_FOUND))?;
        if copies.contains(&self.name) {
            return Ok(path);
        }
        // If the store has a volume of its own, the file system uses this directory too.
        for copy in copies.iter().filter(|name| name.starts_with(Self::PREFIX)) {
            let file = path_of(copy);
            if self.protected.iter().any(|prefix| copy.starts_with(prefix)) {
                return Err(Error::Protected { file });
            }
            directory.remove_directory(&file).map_err(Error::io(&file))?;
        }
        directory.move_directory("appendonlydir", &path).map_err(Error::io(&path))?;
        Ok(path)
    }

    /// Beginning of the name of every copy. Other entries of `lost+found` are left alone.
    pub const PREFIX: &str = "keys-";
}
