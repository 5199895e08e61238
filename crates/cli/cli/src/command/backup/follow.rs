//! `trine backup create DIR --follow`: a continuous backup of the replicated state.
//!
//! Each round asks the cluster for its last change, saves a complete backup if that is newer than
//! the previous one, reports the progress, and thins the directory. No failure ends the command.
//! The cluster raises the alert when reports stop, which also covers the loss of this machine.

use super::{
    age::Recipients,
    create::Backup,
    is_standard_stream, now,
    series::{self, Series},
    sink::Sink,
    write_error,
};
use crate::{
    client::{Call, Client},
    output,
    platform::StopSignals,
    problem::{Exit, Failure},
};
use api_types::{BackupPosition, BackupProgress, WriteResult};
use http::Method;
use membership::ClusterId;
use std::{
    collections::BTreeSet,
    convert::Infallible,
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::sleep;

pub(super) const ROUTE: &[&str] = &["v1", "backup", "follow"];
const NOT_WRITTEN: &str = "no backup was written";
/// Time until an unavailable cluster is asked again, so that an election does not cost a whole
/// interval.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Follows the cluster until a signal arrives.
pub(super) async fn run(
    client: &Client,
    directory: &Path,
    recipients: &Recipients,
    interval: Duration,
) -> Result<(), Failure> {
    if is_standard_stream(directory) {
        return Err(Failure::usage(NOT_WRITTEN, "--follow needs a directory", "name one"));
    }
    files::create_private_directory(directory).map_err(|error| write_error(directory, &error))?;
    output::note_inherited_permissions(directory);
    // The first process of a container ignores the signals that it does not handle.
    let mut signals = StopSignals::listen().map_err(|error| {
        let why = format!("signal handlers cannot be installed: {error}");
        Failure::new(Exit::Failed, "signals", NOT_WRITTEN, why, "check the limit of open files")
    })?;
    let mut follower = Follower { client, directory, recipients, newest: None, failure: None };
    tokio::select! {
        biased;
        _ = signals.recv() => Ok(()),
        never = follower.follow(interval) => match never {},
    }
}

struct Follower<'a> {
    client: &'a Client,
    directory: &'a Path,
    recipients: &'a Recipients,
    newest: Option<Newest>,
    /// Code of the failure of the previous round.
    failure: Option<String>,
}

/// The last backup that this process has written.
struct Newest {
    file: PathBuf,
    /// It has all changes up to this log index.
    saved: u64,
}

impl Newest {
    /// The log goes back if all nodes return to snapshots of their disks, which is a change as
    /// well.
    fn is_current(&self, position: &BackupPosition) -> bool {
        (position.last_change..=position.applied).contains(&self.saved) && self.file.exists()
    }
}

impl Follower<'_> {
    async fn follow(&mut self, interval: Duration) -> Infallible {
        loop {
            match self.client.call::<BackupPosition>(Call::get(ROUTE)).await {
                Ok(position) => {
                    // The interval includes the time that the round takes.
                    let next_round = sleep(interval);
                    let result = self.round(position).await;
                    self.log(result);
                    next_round.await;
                }
                Err(failure) => {
                    let is_outage = matches!(failure.exit, Exit::Unavailable | Exit::TimedOut);
                    self.log(Err(failure));
                    sleep(if is_outage { RETRY_INTERVAL.min(interval) } else { interval }).await;
                }
            }
        }
    }

    async fn round(&mut self, position: BackupPosition) -> Result<(), Failure> {
        let cluster = parse_cluster(&position.cluster)?;
        let names = self.list()?;
        let series = Series::new(&names);
        if let Some(own) = series.other_cluster(&cluster) {
            return Err(self.other_cluster(own, &cluster));
        }
        // Before the save, because they may be what fills the disk.
        self.remove(names.iter().map(String::as_str).filter(|name| series::is_leftover(name)))?;
        let newest = match self.newest.take() {
            Some(newest) if newest.is_current(&position) => {
                Newest { saved: position.applied, ..newest }
            }
            _ => self.save(&series, &cluster).await?,
        };
        let progress = BackupProgress { cluster, saved: newest.saved };
        self.newest = Some(newest);
        // Also without a new file, because a node that has restarted counts its whole state as
        // unsaved.
        let report = Call::new(Method::PUT, ROUTE).json(&progress);
        let reported = self.client.call::<WriteResult>(report).await;
        // The backup was a linearizable read, so it may displace older ones even if the report has
        // failed.
        self.remove(Series::new(&self.list()?).surplus())?;
        reported.map(drop).map_err(|failure| {
            failure.with_what("the backup is current, but the cluster has not recorded that")
        })
    }

    async fn save(&self, series: &Series, cluster: &str) -> Result<Newest, Failure> {
        let name = series.next_name(cluster, now().unix_ms) + self.recipients.suffix();
        let file = self.directory.join(name);
        let write_error = |error: io::Error| write_error(&file, &error);
        let mut sink = Sink::create(&file, self.recipients).map_err(write_error)?;
        let backup = Backup::new(self.client, &file, &mut sink);
        let (header, _, bytes) =
            backup.save(Call::get(&["v1", "backup"]), &BTreeSet::new()).await?;
        // The download is a request of its own, and may have reached another node.
        let source = ClusterId(header.cluster).to_string();
        if source != cluster {
            return Err(self.other_cluster(cluster, &source));
        }
        sink.publish().map_err(write_error)?;
        let saved = header.index;
        output::message(&format!("saved {}: {bytes} bytes, log index {saved}", file.display()));
        Ok(Newest { file, saved })
    }

    /// Prints a failure when it begins, and a note when it ends.
    fn log(&mut self, result: Result<(), Failure>) {
        let code = result.as_ref().err().map(|failure| failure.code().to_owned());
        if code == self.failure {
            return;
        }
        self.failure = code;
        match result {
            Ok(()) => output::message("note: the backup is current again"),
            Err(failure) => {
                failure.with_detail("this command keeps trying").print(output::format())
            }
        }
    }

    fn list(&self) -> Result<Vec<String>, Failure> {
        super::retention::list(self.directory)
            .map_err(|error| file_error("the backups cannot be listed", self.directory, &error))
    }

    fn remove<'n>(&self, names: impl IntoIterator<Item = &'n str>) -> Result<(), Failure> {
        for name in names {
            let file = self.directory.join(name);
            fs::remove_file(&file)
                .map_err(|error| file_error("an old file was not deleted", &file, &error))?;
        }
        Ok(())
    }

    fn other_cluster(&self, own: &str, found: &str) -> Failure {
        let why = format!("the directory is for cluster {own}, but the server belongs to {found}");
        let next = "if the cluster has lost its data, restore the last file; after a restore or recovery, use a new directory";
        Failure::new(Exit::Conflict, "other-cluster", NOT_WRITTEN, why, next)
            .at(self.directory.display().to_string())
    }
}

/// Checks an ID from the server, because it becomes part of a path.
fn parse_cluster(text: &str) -> Result<String, Failure> {
    u64::from_str_radix(text, 16).map(|id| ClusterId(id).to_string()).map_err(|error| {
        let why = format!("the server has sent an invalid cluster ID: {error}");
        Failure::new(Exit::Failed, "strange-answer", NOT_WRITTEN, why, "check --server")
    })
}

fn file_error(what: &str, path: &Path, error: &io::Error) -> Failure {
    let next = "check the directory and its permissions";
    Failure::new(Exit::Failed, "file", what, error.to_string(), next).at(path.display().to_string())
}
