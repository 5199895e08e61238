//! GET /v1/backup: sends the replicated state as a file for `trine backup restore`. POST
//! /v1/backup/record: records that a backup has been stored. GET, PUT and DELETE /v1/backup/follow:
//! what a continuous backup has to save, and what it has saved.

use crate::{
    op::accounts::account_change,
    operation::{HttpRequest, Next, Plan, Step, json, stream},
    problem::Problem,
    stream::Watch,
    task::{Await, RunningTask, Task},
};
use access::{Action, Change, Outcome, Resource};
use api_types::{BackupPosition, BackupProgress};
use base::{Consistency, Demand, Duration, LogIndex, Now};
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

/// A download alone is not recorded, because only the client knows whether the file has reached its
/// storage.
pub(crate) fn parse_record(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Write, Resource::Backup);
    Ok(Plan::new(right, |_| account_change::apply(Change::RecordBackup)))
}

/// Always linearizable, because a partitioned node would report that nothing has changed.
pub(crate) fn parse_position(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let plan = Plan::new(Right::To(Action::Read, Resource::Backup), |_| {
        Step::ask(ask::Status {}, |cx, status| {
            json(&BackupPosition {
                cluster: cluster_id(cx.views)?,
                applied: status.applied.0,
                last_change: status.last_change.0,
            })
        })
    });
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

pub(crate) fn parse_progress(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let BackupProgress { cluster, saved } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Backup), move |cx| {
        let own = cluster_id(cx.views)?;
        if cluster != own {
            return Err(foreign_progress(format!("this is another cluster, with the ID {own}")));
        }
        let change = Change::AdvanceContinuousBackup { saved: LogIndex(saved) };
        Step::ask(ask::access::Change { change }, move |_, outcome| match outcome {
            Outcome::Conflict => {
                Err(foreign_progress(format!("the log ends before index {saved}")))
            }
            outcome => account_change::respond(&outcome),
        })
    }))
}

pub(crate) fn parse_unfollow(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Write, Resource::Backup);
    Ok(Plan::new(right, |_| account_change::apply(Change::EndContinuousBackup)))
}

fn cluster_id(views: &dyn Views) -> Result<String, Problem> {
    let id = views.cluster().and_then(|view| view.formation.cluster());
    id.map(|id| id.to_string()).ok_or_else(|| {
        let why = "this node belongs to no cluster yet";
        Problem::new(503, "not-formed", "nothing was done", why, "use another node")
    })
}

fn foreign_progress(why: String) -> Problem {
    Problem::conflict("the backup was not recorded", why, "take a new backup of this cluster")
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
