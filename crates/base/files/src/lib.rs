//! Safe access to files whose paths come from an operator, or can be guessed by another user.
//!
//! Such a path can lead to a FIFO, which blocks its reader forever, or to an endless device.
//! Another user can also put a symbolic link there, to make root overwrite a file of that user's
//! choice. These functions accept regular files only, except for [`read_stream_to_string`].
//!
//! This crate also has all file operations that differ between Unix and Windows.
#![forbid(unsafe_code)]

mod directory;
mod memory;
mod new_file;
mod platform;
mod text;

pub use directory::create_private_directory;
pub use memory::{available_memory, memory_limit};
pub use new_file::NewFile;
pub use platform::{
    CAN_RESTRICT_ACCESS, check_data_directory_support, check_writable, give_to_owner_of,
    occupied_bytes, private_options, public_options, read_exact_at, restrict_directory,
    restrict_file, sync_directory, write_all_at,
};
pub use text::{decode, decode_lossy, has_byte_order_mark};

use std::{
    fs::{self, File, FileType, OpenOptions},
    io::{self, ErrorKind, Read},
    path::Path,
};

/// Maximum size of a file that is read as a whole: settings, certificates, secrets.
const READ_BYTES_MAX: u64 = 16 << 20;

/// Reads a file. Follows symbolic links, because Kubernetes mounts secrets as links.
///
/// # Errors
/// If it cannot be read, is not a regular file, or has more than 16 MiB.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    read_opened(platform::open(path, OpenOptions::new().read(true)).and_then(require_regular)?)
}

/// Reads a text file.
///
/// # Errors
/// Like [`read`] and [`decode`].
pub fn read_to_string(path: &Path) -> io::Result<String> {
    decode(&read(path)?)
}

/// Like [`read_to_string`], but also reads a pipe, such as a shell's `<(…)`. It can block forever,
/// so it is not for servers.
///
/// # Errors
/// Like [`read_to_string`].
pub fn read_stream_to_string(path: &Path) -> io::Result<String> {
    decode(&read_opened(File::open(path)?)?)
}

/// Reads a file like [`read`], but fails if the last component of the path is a symbolic link.
///
/// # Errors
/// Like [`read`], and for a symbolic link.
pub fn read_unlinked(path: &Path) -> io::Result<Vec<u8>> {
    read_opened(open_unlinked(path, OpenOptions::new().read(true))?)
}

/// Opens a file, but fails if the last component of the path is a symbolic link.
///
/// # Errors
/// If it cannot be opened, or is not a regular file.
pub fn open_unlinked(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    platform::open_no_follow(path, options).and_then(require_regular).map_err(|error| {
        let is_link = fs::symlink_metadata(path).is_ok_and(|found| found.is_symlink());
        if is_link && error.kind() != ErrorKind::AlreadyExists {
            not_regular("a symbolic link")
        } else {
            error
        }
    })
}

fn require_regular(file: File) -> io::Result<File> {
    let found = file.metadata()?.file_type();
    if found.is_file() { Ok(file) } else { Err(not_regular(kind(found))) }
}

fn read_opened(file: File) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    file.take(READ_BYTES_MAX + 1).read_to_end(&mut content)?;
    if content.len() as u64 > READ_BYTES_MAX {
        let problem =
            format!("it has more than {} MiB: is it the right file?", READ_BYTES_MAX >> 20);
        return Err(io::Error::new(ErrorKind::FileTooLarge, problem));
    }
    Ok(content)
}

fn not_regular(kind: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, format!("it is {kind}, but must be a regular file"))
}

fn kind(found: FileType) -> &'static str {
    match found {
        found if found.is_dir() => "a directory",
        found if found.is_symlink() => "a symbolic link",
        found => platform::special_kind(found),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{os::unix::fs::symlink, path::PathBuf, process::Command};

    pub(crate) fn fifo(directory: &Path) -> PathBuf {
        let path = directory.join("fifo");
        assert!(Command::new("mkfifo").arg(&path).status().expect("mkfifo").success());
        path
    }

    #[test]
    fn fifo_or_device_is_refused_without_blocking() {
        let directory = tempfile::tempdir().expect("a directory");
        let fifo = fifo(directory.path());
        for (path, kind) in [
            (&*fifo, "a FIFO"),
            (Path::new("/dev/zero"), "a device"),
            (Path::new("/"), "a directory"),
        ] {
            let problem = read(path).expect_err("refused").to_string();
            assert_eq!(problem, format!("it is {kind}, but must be a regular file"));
        }
        // Opening a FIFO for both reading and writing never blocks, but everything written to it
        // would be lost.
        let mut options = OpenOptions::new();
        assert!(open_unlinked(&fifo, options.read(true).write(true)).is_err());
    }

    #[test]
    fn link_is_followed_only_for_given_names() {
        let directory = tempfile::tempdir().expect("a directory");
        let (file, link) = (directory.path().join("file"), directory.path().join("link"));
        fs::write(&file, "text").expect("written");
        symlink(&file, &link).expect("a link");
        assert_eq!(read_to_string(&link).expect("followed"), "text");
        let problem = read_unlinked(&link).expect_err("refused").to_string();
        assert_eq!(problem, "it is a symbolic link, but must be a regular file");
        let mut options = OpenOptions::new();
        assert!(open_unlinked(&link, options.write(true).create(true).truncate(true)).is_err());
        assert_eq!(fs::read_to_string(&file).expect("unchanged"), "text");
    }
}
