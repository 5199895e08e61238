//! GET /v1/backup: sends the replicated state as a file for `trine backup restore`.
//! POST /v1/backup/record: records that a backup has been stored.

use crate::{
    op::accounts::account_change,
    operation::{HttpRequest, Next, Plan, Step, stream},
    problem::Problem,
    stream::Watch,
    task::{Await, RunningTask, Task},
};
use access::{Action, Change, Resource};
use base::{Consistency, Demand, Duration, Now};
use bytes::BytesMut;
use edge::{
    Backup, BackupRefusal, Right, Views,
    ask::{self, Ask, host::ReadBackup},
};

/// Delay before retrying to read a part of the backup while the queue of the worker threads is
/// full.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    // An old backup is worse than none, so here the default is a floor, too.
    let consistency = request.params.take_as("consistency", Demand::FORMS)?;
    let consistency = consistency.unwrap_or(Demand::AtLeast(Consistency::Linearizable));
    let right = Right::To(Action::Read, Resource::Backup);
    Ok(Plan::new(right, |_| begin()).with_consistency(consistency))
}

/// A download alone is not recorded, because only the client knows whether the file has reached its storage.
pub(crate) fn parse_record(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Write, Resource::Backup);
    Ok(Plan::new(right, |_| account_change::apply(Change::RecordBackup)))
}

fn begin() -> Next {
    Step::ask(ask::Backup {}, |_, begun| {
        let backup = begun.map_err(|refusal| refused(&refusal))?;
        stream(Watch::Task(RunningTask::download(SendBackup { backup })))
    })
}

fn refused(refusal: &BackupRefusal) -> Problem {
    let (what, why) = ("no backup was written", refusal.to_string());
    match refusal {
        BackupRefusal::TooMany(_) => {
            Problem::limit(what, why, "try again when one of them is done")
        }
        BackupRefusal::Disk(_) => {
            Problem::new(503, "disk", what, why, "use another node, and check the disk of this one")
        }
    }
}

/// Task that streams the backup to the client, one part at a time.
#[derive(Debug)]
struct SendBackup {
    backup: Backup,
}

impl Task for SendBackup {
    fn resume(
        &mut self,
        now: Now,
        _views: &dyn Views,
        reply: Option<edge::Reply>,
        unsent: &mut BytesMut,
    ) -> Await {
        match reply.map(ReadBackup::answer) {
            None => Await::reply(ReadBackup { backup: self.backup.clone() }),
            Some(Ok(Some(part))) => {
                unsent.extend_from_slice(&part);
                Await::Sent
            }
            Some(Ok(None)) => Await::Nothing,
            Some(Err(_)) => Await::Time(now.instant.after(RETRY_INTERVAL)),
        }
    }
}
