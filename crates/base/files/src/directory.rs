//! Creates directories that survive a power failure.

use crate::{platform, sync_directory};
use std::{
    io::{self, ErrorKind},
    path::{self, Path},
};

/// Creates a directory and its parents, unless they exist. On Unix, only their owner can access
/// them, and they are durable when this returns.
///
/// # Errors
/// If one cannot be created, or the disk fails.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    create(path, sync_directory)
}

fn create(path: &Path, mut sync: impl FnMut(&Path) -> io::Result<()>) -> io::Result<()> {
    // The empty path, which is the parent of a bare file name, cannot be made absolute.
    let path = path::absolute(Path::new(".").join(path))?;
    let missing_count = path.ancestors().take_while(|directory| !directory.exists()).count();
    platform::create_private_directory(&path)?;
    // A name is stored in the parent. If it is lost, so are all synced files below it.
    for parent in path.ancestors().skip(1).take(missing_count) {
        match sync(parent) {
            // Nobody can sync a directory that they may write to but not read.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
            result => result?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    fn synced_by_creating(path: &Path) -> Vec<PathBuf> {
        let mut synced = Vec::new();
        let record = |parent: &Path| {
            synced.push(parent.to_owned());
            sync_directory(parent)
        };
        create(path, record).expect("created");
        synced
    }

    #[test]
    fn parent_of_each_new_directory_is_synced() {
        let root = tempfile::tempdir().expect("a directory");
        let root = root.path();
        let data = root.join("a/b/data");
        assert_eq!(synced_by_creating(&data), [root.join("a/b"), root.join("a"), root.to_owned()]);
        assert!(data.is_dir());
        assert!(synced_by_creating(&data).is_empty());
        assert!(synced_by_creating(Path::new("")).is_empty());
    }

    #[test]
    fn failed_sync_fails_the_creation() {
        let root = tempfile::tempdir().expect("a directory");
        let failed = create(&root.path().join("data"), |_| Err(io::Error::other("disk")));
        assert_eq!(failed.expect_err("not durable").to_string(), "disk");
    }
}
