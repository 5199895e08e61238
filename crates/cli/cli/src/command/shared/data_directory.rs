//! Access to the data directory of a node, for commands that need no server.

use crate::problem::{Exit, Failure};
use std::{fs, io, path::Path};

/// Advice if the operating system denies access to a data directory.
pub(crate) const RUN_AS_SERVER: &str =
    "run the command as the user of the server, for example with `sudo -u trine`";

/// Fails on a system without data directories.
pub(crate) fn check_support(data: &Path) -> Result<(), Failure> {
    files::check_data_directory_support()
        .map_err(|error| failure(data, &error, "run the command on the node's Linux machine"))
}

/// Fails if this user may not read the directory. Without this check, the command would report the
/// files as missing.
pub(crate) fn check(data: &Path) -> Result<(), Failure> {
    check_support(data)?;
    // Every data directory contains the file `lock`.
    match fs::read_dir(data).and_then(|_| fs::File::open(data.join("lock"))) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            Err(failure(data, &error, RUN_AS_SERVER))
        }
        // Ignores other errors, such as a missing directory, because the calling command reports
        // them.
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Reports that the command could not use the data directory, and has changed nothing.
pub(crate) fn failure(data: &Path, error: &io::Error, next: impl Into<String>) -> Failure {
    let (what, why) = ("nothing was changed", error.to_string());
    Failure::new(Exit::Denied, "data-directory", what, why, next).at(data.display().to_string())
}
