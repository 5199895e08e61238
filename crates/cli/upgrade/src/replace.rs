//! Puts the converted files in the place of the original ones.
//!
//! A server would take a directory without tables and log for that of a new node. So the tables
//! are never missing. The log goes first and comes last, because servers refuse tables without one.

use crate::{Error, redb_log};
use base::LogIndex;
use membership::ClusterId;
use std::{
    fs::{self, File},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
};
use storage::{LOG_FILES, StoppedDisk};

/// Subfolder of a converted directory, with its original files.
pub const KEPT_FOLDER: &str = "before-upgrade";
/// A file in that folder, which names the result of the conversion. Until it exists, the folder
/// only has copies of the files in use.
const REPLACED_MARK: &str = "replaced";
const STAGING_FOLDER: &str = "upgrade.new";

const TABLES: &str = StoppedDisk::TABLES_FILE;
/// The files that go with the tables, in the order of their removal. Without the commit marks, a
/// server reports a missing log as an interruption, and not as damage.
const LOG: [&str; 4] = [StoppedDisk::MARKS_FILE, redb_log::FILE, LOG_FILES[0], LOG_FILES[1]];

/// One durable change of a data directory.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// Copy a file to [`KEPT_FOLDER`].
    Keep(&'static str),
    Remove(&'static str),
    /// Write [`REPLACED_MARK`].
    Mark,
    /// Move a file out of the staging folder.
    Install(&'static str),
}

/// Whether the original files of a directory have been replaced.
pub(crate) fn is_replaced(data: &Path) -> bool {
    data.join(KEPT_FOLDER).join(REPLACED_MARK).exists()
}

/// Content of [`REPLACED_MARK`].
pub(crate) fn mark(cluster: ClusterId, index: LogIndex) -> String {
    format!("{cluster} {}\n", index.0)
}

pub(crate) fn has_mark(data: &Path, mark: &str) -> Result<bool, Error> {
    let file = data.join(KEPT_FOLDER).join(REPLACED_MARK);
    Ok(fs::read(&file).map_err(Error::of_io(&file))? == mark.as_bytes())
}

/// Creates the folder for the converted files, without those of an interrupted run.
pub(crate) fn empty_staging_folder(data: &Path) -> Result<PathBuf, Error> {
    let folder = data.join(STAGING_FOLDER);
    remove_staging_folder(data)
        .and_then(|()| create_folder(data, &folder))
        .map_err(Error::of_io(&folder))?;
    Ok(folder)
}

pub(crate) fn remove_staging_folder(data: &Path) -> io::Result<()> {
    unless_missing(fs::remove_dir_all(data.join(STAGING_FOLDER)))
}

/// `original` is `data`, or the kept folder of an earlier run.
pub(crate) fn install(data: &Path, original: &Path, mark: &str) -> Result<(), Error> {
    steps(original != data)
        .try_for_each(|step| step.run(data, mark))
        .and_then(|()| remove_staging_folder(data))
        .map_err(Error::of_io(data))
}

pub(crate) fn steps(is_kept: bool) -> impl Iterator<Item = Step> {
    let keep = LOG.into_iter().chain([TABLES]).filter(move |_| !is_kept).map(Step::Keep);
    keep.chain(LOG.map(Step::Remove))
        .chain([Step::Mark])
        .chain([TABLES, LOG_FILES[0]].map(Step::Install))
}

impl Step {
    pub(crate) fn run(self, data: &Path, mark: &str) -> io::Result<()> {
        match self {
            Self::Keep(name) => keep(data, name)?,
            Self::Remove(name) => unless_missing(fs::remove_file(data.join(name)))?,
            Self::Mark => mark_replaced(data, mark)?,
            Self::Install(name) => {
                fs::rename(data.join(STAGING_FOLDER).join(name), data.join(name))?
            }
        }
        files::sync_directory(data)
    }
}

fn keep(data: &Path, name: &str) -> io::Result<()> {
    let folder = data.join(KEPT_FOLDER);
    create_folder(data, &folder)?;
    // The old release may have run since an interruption, so an earlier copy is of no use.
    unless_missing(fs::remove_file(folder.join(name)))?;
    if data.join(name).try_exists()? {
        let mut original = files::open_unlinked(&data.join(name), File::options().read(true))?;
        let mut copy =
            files::private_options().write(true).create_new(true).open(folder.join(name))?;
        files::give_to_owner_of(data, &copy)?;
        io::copy(&mut original, &mut copy)?;
        copy.sync_all()?;
    }
    files::sync_directory(&folder)
}

fn mark_replaced(data: &Path, mark: &str) -> io::Result<()> {
    let folder = data.join(KEPT_FOLDER);
    let path = folder.join(REPLACED_MARK);
    // A run as root must not write through a link that the directory's owner has put here.
    unless_missing(fs::remove_file(&path))?;
    let mut file = files::private_options().write(true).create_new(true).open(path)?;
    files::give_to_owner_of(data, &file)?;
    file.write_all(mark.as_bytes())?;
    file.sync_all()?;
    files::sync_directory(&folder)
}

/// Files get the owner of their folder, so that the server can use them after a run as root.
fn create_folder(data: &Path, folder: &Path) -> io::Result<()> {
    files::create_private_directory(folder)?;
    if folder.is_symlink() {
        return Err(io::Error::other(format!("{} is a symbolic link", folder.display())));
    }
    files::give_to_owner_of(data, &File::open(folder)?)
}

fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}
