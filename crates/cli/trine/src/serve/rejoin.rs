//! `--join-epoch`: lets a removed node join again without an operator who empties its data
//! directory.
//!
//! Kubernetes keeps the volume of a pod after a scale-in, and restarts a removed node until the pod
//! is gone. The node must stay out then, and come back at the next scale-out. The epoch tells the
//! two apart. The data directory records the epoch of its last start as a member. Its files are
//! moved aside only if the cluster has removed the node *and* the epoch has risen since.

use crate::platform;
use files::NewFile;
use server::Settings;
use std::{
    fs,
    io::{self, Write},
    path::PathBuf,
    process::Command,
};

const EPOCH_FILE: &str = "join-epoch";
/// Folder with the files of the last removed node.
const REMOVED: &str = "removed";
/// Name of that folder until it is complete. If it exists, the next start moves the remaining
/// files.
const INCOMPLETE: &str = "removed.new";

/// A data directory, and the epoch of the settings.
pub(super) struct JoinEpoch {
    directory: PathBuf,
    epoch: u64,
}

impl JoinEpoch {
    pub(super) fn of(settings: &Settings) -> Option<Self> {
        Some(Self { directory: settings.data.clone()?, epoch: settings.cluster.join_epoch? })
    }

    /// Prepares the directory before the node opens it. Returns whether the epoch is above the
    /// recorded one.
    pub(super) fn prepare(&self) -> io::Result<bool> {
        files::create_private_directory(&self.directory)?;
        if self.directory.join(INCOMPLETE).try_exists()? {
            self.move_files_aside()?;
        }
        if let Some(recorded) = self.recorded()?.filter(|recorded| *recorded <= self.epoch) {
            return Ok(recorded < self.epoch);
        }
        // A lower epoch is recorded too, because a chart that is installed again counts from the
        // beginning.
        self.record()?;
        Ok(false)
    }

    /// Records the epoch, so that only a higher one lets the node join again.
    pub(super) fn record(&self) -> io::Result<()> {
        let mut file = NewFile::create(&self.directory.join(EPOCH_FILE))?;
        writeln!(file, "{}", self.epoch)?;
        file.publish()?;
        Ok(())
    }

    /// Replaces this process by one that starts as a new node, so that no thread still uses the
    /// files. Returns only if that fails.
    pub(super) fn restart_as_new_node(&self) -> io::Error {
        match self.mark_removed().and_then(|()| std::env::current_exe()) {
            Ok(program) => platform::exec(Command::new(program).args(std::env::args_os().skip(1))),
            Err(error) => error,
        }
    }

    fn recorded(&self) -> io::Result<Option<u64>> {
        let path = self.directory.join(EPOCH_FILE);
        if !path.try_exists()? {
            return Ok(None);
        }
        let damaged =
            |_| io::Error::other(format!("{} contains no number: delete it", path.display()));
        files::read_to_string(&path)?.trim().parse().map(Some).map_err(damaged)
    }

    fn mark_removed(&self) -> io::Result<()> {
        fs::create_dir(self.directory.join(INCOMPLETE))?;
        files::sync_directory(&self.directory)
    }

    fn move_files_aside(&self) -> io::Result<()> {
        let incomplete = self.directory.join(INCOMPLETE);
        let removed = self.directory.join(REMOVED);
        if removed.try_exists()? {
            fs::remove_dir_all(&removed)?;
        }
        for entry in fs::read_dir(&self.directory)? {
            let name = entry?.file_name();
            // `lost+found` belongs to the file system.
            if name != INCOMPLETE && name != "lost+found" {
                fs::rename(self.directory.join(&name), incomplete.join(&name))?;
            }
        }
        files::sync_directory(&incomplete)?;
        fs::rename(incomplete, &removed)?;
        tracing::warn!(files = %removed.display(), "this node was removed, and joins again as a new node");
        files::sync_directory(&self.directory)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_move_aside_only_after_a_removal() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let at = |epoch| JoinEpoch { directory: directory.path().into(), epoch };
        let log = directory.path().join("log");
        for epoch in [1, 2] {
            assert!(!at(epoch).prepare()?);
            fs::write(&log, epoch.to_string())?;
            assert!(at(epoch + 1).prepare()? && log.exists());
            at(epoch + 1).mark_removed()?;
            assert!(!at(epoch + 1).prepare()? && !log.exists());
            assert_eq!(
                fs::read_to_string(directory.path().join("removed/log"))?,
                epoch.to_string()
            );
        }
        assert!(!at(1).prepare()? && at(2).prepare()?, "the count can begin again");
        at(2).record()?;
        assert!(!at(2).prepare()?, "a member has used up its epoch");
        Ok(())
    }
}
