//! Files on Linux and macOS.

use rustix::fs::Access;
use std::{
    fs::{self, DirBuilder, File, FileType, Metadata, OpenOptions, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{
        DirBuilderExt, FileExt, FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown,
    },
    path::Path,
};

/// Whether private files and directories are really closed to other users.
pub const CAN_RESTRICT_ACCESS: bool = true;

const PRIVATE_DIRECTORY: u32 = 0o700;
const PRIVATE_FILE: u32 = 0o600;
const PUBLIC_FILE: u32 = 0o644;
/// A directory with the sticky bit is shared on purpose, like `/tmp`.
const STICKY: u32 = 0o1000;
/// Unit of `st_blocks`, on every file system.
const BLOCK_BYTES: u64 = 512;

/// Checks that this system can keep a node's data durable and private.
///
/// # Errors
/// Only on Windows.
pub fn check_data_directory_support() -> io::Result<()> {
    Ok(())
}

/// Checks that this user may create files in a directory, without creating one.
///
/// # Errors
/// If the permissions forbid it, or the file system is read-only.
pub fn check_writable(directory: &Path) -> io::Result<()> {
    Ok(rustix::fs::access(directory, Access::WRITE_OK | Access::EXEC_OK)?)
}

/// Options for a new file that only its owner can access.
#[must_use]
pub fn private_options() -> OpenOptions {
    File::options().mode(PRIVATE_FILE).clone()
}

/// Options for a new file that everybody can read, and only its owner can change.
#[must_use]
pub fn public_options() -> OpenOptions {
    File::options().mode(PUBLIC_FILE).clone()
}

/// Creates a directory and its parents, unless they exist. Only their owner can access them.
///
/// # Errors
/// If one cannot be created.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(PRIVATE_DIRECTORY).create(path)
}

/// Waits until the entries of a directory are durable.
///
/// # Errors
/// If it cannot be opened, or the disk fails.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Removes the permissions of other users from a directory, unless it has the sticky bit.
///
/// # Errors
/// If it belongs to another user.
pub fn restrict_directory(path: &Path) -> io::Result<()> {
    let found = fs::metadata(path)?;
    if admits_others(&found) && found.mode() & STICKY == 0 {
        fs::set_permissions(path, Permissions::from_mode(PRIVATE_DIRECTORY))?;
    }
    Ok(())
}

/// Removes the permissions of other users from a file.
///
/// # Errors
/// If it belongs to another user.
pub fn restrict_file(file: &File) -> io::Result<()> {
    if admits_others(&file.metadata()?) {
        file.set_permissions(Permissions::from_mode(PRIVATE_FILE))?;
    }
    Ok(())
}

fn admits_others(found: &Metadata) -> bool {
    found.mode() & 0o077 != 0
}

/// Changes the owner of `file` to the owner of `directory`, so that a service can use a file that
/// root has created for it.
///
/// # Errors
/// If the owners differ, and this process is not allowed to change the file's owner.
pub fn give_to_owner_of(directory: &Path, file: &File) -> io::Result<()> {
    let (owner, own) = (fs::metadata(directory)?, file.metadata()?);
    if owner.uid() == own.uid() {
        return Ok(());
    }
    fchown(file, Some(owner.uid()), Some(owner.gid()))
}

/// Disk space of a file. It is less than the length if the file is sparse.
///
/// # Errors
/// If the disk fails.
pub fn occupied_bytes(file: &File) -> io::Result<u64> {
    Ok(file.metadata()?.blocks() * BLOCK_BYTES)
}

/// Fills `out` from an offset, without moving the file's cursor.
///
/// # Errors
/// If the file is too short, or the disk fails.
pub fn read_exact_at(file: &File, out: &mut [u8], offset: u64) -> io::Result<()> {
    file.read_exact_at(out, offset)
}

/// Writes at an offset, without moving the file's cursor.
///
/// # Errors
/// If the disk is full or fails.
pub fn write_all_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.write_all_at(bytes, offset)
}

pub(crate) fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    open_with(path, options, 0)
}

pub(crate) fn open_no_follow(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    open_with(path, options, libc::O_NOFOLLOW)
}

fn open_with(path: &Path, options: &mut OpenOptions, flags: i32) -> io::Result<File> {
    // Without `O_NONBLOCK`, opening a FIFO waits for its writer.
    options.custom_flags(flags | libc::O_NONBLOCK).open(path).map_err(explain)
}

/// Adds the user id of this process to a permission error, because a service often does not run as
/// its operator's user.
fn explain(error: io::Error) -> io::Error {
    if error.kind() != ErrorKind::PermissionDenied {
        return error;
    }
    let user = rustix::process::geteuid();
    let problem =
        format!("{error}: the user with the id {user} runs this program, and needs access");
    io::Error::new(ErrorKind::PermissionDenied, problem)
}

/// Describes something that is not a regular file, a directory or a link.
pub(crate) fn special_kind(found: FileType) -> &'static str {
    match found {
        found if found.is_fifo() => "a FIFO",
        found if found.is_socket() => "a socket",
        _ => "a device",
    }
}
