//! Finds data files that a store does not read, such as a `dump.rdb` that was copied in after its
//! first start.
//!
//! A file that the store has imported or saved is no news to its operator. The store recognizes it
//! by a *receipt* beside it: the file's length, and a checksum of its start, which in a snapshot
//! includes the time.

use crate::{Directory, listed, manifest::is_managed};
use std::io::{self, Read};

/// Where people put such files: the store's directory, its append-only directory, and the data
/// directory of its node.
const FOLDERS: [&str; 3] = ["", "appendonlydir/", "../"];
const CHECKED_BYTES: u64 = 4096;

/// Paths of the files and append-only directories whose keys the store has never read.
#[must_use]
pub fn ignored_files(directory: &dyn Directory) -> Vec<String> {
    let mut ignored = Vec::new();
    for folder in FOLDERS {
        let mut names = directory.names(folder).unwrap_or_default();
        names.sort_unstable();
        for name in names {
            let path = format!("{folder}{name}");
            let is_ignored = if name == "appendonlydir" {
                !folder.is_empty()
            } else {
                let is_data = name.ends_with(".rdb") || name.ends_with(".aof");
                let is_own = path == listed(&name) && is_managed(&name);
                is_data && !is_own && !has_receipt(directory, &path).unwrap_or(false)
            };
            if is_ignored {
                ignored.push(path);
            }
        }
    }
    ignored
}

/// Records that the store has read or written this file. An error only causes a needless warning,
/// so the receipt is not synced either.
pub(crate) fn write_receipt(directory: &dyn Directory, path: &str) {
    let write = |receipt: String| directory.create(&receipt_path(path))?.append(receipt.as_bytes());
    let _ = receipt_of(directory, path).and_then(write);
}

fn has_receipt(directory: &dyn Directory, path: &str) -> io::Result<bool> {
    Ok(read_start(directory, &receipt_path(path))?.0 == receipt_of(directory, path)?.as_bytes())
}

fn receipt_path(path: &str) -> String {
    format!("{path}.receipt")
}

fn receipt_of(directory: &dyn Directory, path: &str) -> io::Result<String> {
    let (start, length) = read_start(directory, path)?;
    Ok(format!("{length} {:08x}\n", crc32fast::hash(&start)))
}

/// Also returns the length of the file.
fn read_start(directory: &dyn Directory, path: &str) -> io::Result<(Vec<u8>, u64)> {
    let (file, length) = directory.open(path)?;
    let mut start = Vec::new();
    file.take(CHECKED_BYTES).read_to_end(&mut start)?;
    Ok((start, length))
}
