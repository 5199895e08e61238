//! Files on Windows.
//!
//! The standard library cannot set access control lists, and Windows documents no way to sync a
//! directory. A node's data needs both, so the operations that only a data directory uses return an
//! error.

use std::{
    fs::{self, File, FileType, OpenOptions},
    io::{self, ErrorKind},
    os::windows::fs::OpenOptionsExt,
    path::Path,
};

/// New files and directories inherit the permissions of their parent.
pub const CAN_RESTRICT_ACCESS: bool = false;

/// Opens a link itself instead of its target.
const FILE_FLAG_OPEN_REPARSE_POINT: u32 = 0x0020_0000;

/// Options for a new file, which inherits the permissions of its directory.
#[must_use]
pub fn private_options() -> OpenOptions {
    File::options()
}

/// The same as [`private_options`].
#[must_use]
pub fn public_options() -> OpenOptions {
    File::options()
}

/// Creates a directory and its parents, which inherit their permissions.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

/// Does nothing, so a power failure can undo a recent creation or renaming of a file.
pub fn sync_directory(_path: &Path) -> io::Result<()> {
    Ok(())
}

pub(crate) fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    options.open(path)
}

pub(crate) fn open_no_follow(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    options.custom_flags(FILE_FLAG_OPEN_REPARSE_POINT).open(path)
}

pub(crate) fn special_kind(_found: FileType) -> &'static str {
    "a device"
}

fn no_data_directory() -> io::Error {
    let why = "on Windows, Trine cannot keep a data directory durable and private";
    io::Error::new(ErrorKind::Unsupported, why)
}

/// Fails, with the reason why there are no data directories.
pub fn check_data_directory_support() -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn restrict_directory(_path: &Path) -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn restrict_file(_file: &File) -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn give_to_owner_of(_directory: &Path, _file: &File) -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn occupied_bytes(_file: &File) -> io::Result<u64> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn read_exact_at(_file: &File, _out: &mut [u8], _offset: u64) -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because it is for data directories.
pub fn write_all_at(_file: &File, _bytes: &[u8], _offset: u64) -> io::Result<()> {
    Err(no_data_directory())
}

/// Fails, because only a data directory needs this check.
pub fn check_writable(_directory: &Path) -> io::Result<()> {
    check_data_directory_support()
}
