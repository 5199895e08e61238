//! `lost+found`: keeps files that are about to be replaced, although they may be the last copy of
//! some writes.
//!
//! A copy consists of hard links, so the store keeps its files until a new manifest replaces them,
//! and can crash at any point. A restarted store does not change the keys of the copy, because each
//! start begins a new log.

use crate::{
    Directory, Error, MANIFEST,
    manifest::{Entry, Manifest},
};

const LOST_AND_FOUND: &str = "lost+found";
/// Name of a copy until it has all its files.
const INCOMPLETE: &str = "incomplete";

/// A request to keep a copy of the append-only directory in `lost+found`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetAside {
    /// Name of the new copy. Different contents must have different names.
    pub name: String,
    /// An earlier copy is deleted unless its name begins with one of these.
    pub protected: Vec<String>,
    /// Maximum number of copies, including the new one.
    pub copies_max: usize,
}

impl SetAside {
    /// Beginning of the name of every copy.
    pub const PREFIX: &str = "keys-";

    /// Makes the copy durable and returns its path, or `None` if the store has no files. Does
    /// nothing if the copy exists, so it can be repeated after an error. The caller syncs the
    /// current log before, and never appends to it again.
    ///
    /// # Errors
    /// If protected copies leave no room, or the disk fails.
    pub fn run(&self, directory: &dyn Directory) -> Result<Option<String>, Error> {
        let path = path_of(&self.name);
        let names = directory.names(LOST_AND_FOUND).map_err(Error::io(LOST_AND_FOUND))?;
        if names.contains(&self.name) {
            return Ok(Some(path));
        }
        let Some(manifest) = Manifest::load(directory)? else { return Ok(None) };
        self.make_room(directory, &names)?;
        let incomplete = path_of(INCOMPLETE);
        let listed = manifest.base.iter().chain(&manifest.logs).map(Entry::path);
        for file in listed.chain([MANIFEST.to_owned()]) {
            let link = file.replacen("appendonlydir", &incomplete, 1);
            directory.link(&file, &link).map_err(Error::io(&link))?;
        }
        directory.move_directory(&incomplete, &path).map_err(Error::io(&path))?;
        Ok(Some(path))
    }

    /// Deletes the copies that are not protected. Other entries stay: if the store has a volume of
    /// its own, the file system uses this directory too.
    fn make_room(&self, directory: &dyn Directory, names: &[String]) -> Result<(), Error> {
        let mut kept = 0;
        for name in names {
            let file = path_of(name);
            if self.protected.iter().any(|prefix| name.starts_with(prefix)) {
                kept += 1;
                if kept >= self.copies_max {
                    return Err(Error::Protected { file });
                }
            } else if name.starts_with(Self::PREFIX) || name == INCOMPLETE {
                directory.remove_directory(&file).map_err(Error::io(&file))?;
            }
        }
        Ok(())
    }
}

fn path_of(name: &str) -> String {
    format!("{LOST_AND_FOUND}/{name}")
}
