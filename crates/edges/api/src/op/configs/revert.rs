//! The changes of one publish or approval.
//!
//! * GET /v1/config-changes/{revision}: returns them, and whether they can be reverted.
//! * POST /v1/config-changes/{revision}/revert: restores all former versions atomically.

use super::{history::read_row, put};
use crate::{
    op::{config_refusal, config_right},
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Denial};
use api_types::{ChangeSet, ChangeSetDetails};
use base::{Consistency, Demand, Revision};
use config::{
    CONTENT_BYTES_MAX, ChangeQuery, ConfigKey, Entry, GrayName, RecordedChange, Refusal,
    RevertRefusal, Undo, is_as_left_by, plan_revert,
};
use edge::{
    Right,
    ask::config::{Changes, NotPublished, Revert, WithNote},
};
use std::sync::Arc;

const NOT_REVERTIBLE: &str = "this change cannot be reverted";

pub(crate) fn get(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let revision = parse_revision(request)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |_| {
        find(ChangeQuery::of(revision), Vec::new(), |cx, changes| match prepare(cx, &changes) {
            Ok(_) => find_changed(cx, changes.clone(), |cx, problem| show(cx, changes, problem)),
            Err(problem) => show(cx, changes, Some(problem)),
        })
    });
    Ok(plan.with_consistency(consistency))
}

pub(crate) fn revert(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let revision = parse_revision(request)?;
    let note = request.params.note();
    let note = note.unwrap_or_else(|| format!("Revert of revision {}", revision.0).into());
    // The permissions depend on the change, so `prepare` checks them.
    let plan = Plan::new(Right::ToAll(Action::Write, Vec::new()), move |_| {
        find(ChangeQuery::of(revision), Vec::new(), move |cx, changes| {
            let unread = prepare(cx, &changes)?.into_iter();
            find_changed(cx, changes, move |cx, problem| match problem {
                Some(problem) => Err(problem),
                None => Restoration { note, unread, former: Vec::new(), bytes: 0 }.run(cx),
            })
        })
    });
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

fn parse_revision(request: &HttpRequest) -> Result<Revision, Problem> {
    let text = request.segment(0);
    text.parse().map(Revision).map_err(|_| {
        let what = format!("`{text:.80}` is not a revision");
        Problem::invalid(what, "it must be a number", "`trine config changes` shows the revisions")
    })
}

/// Continues with all changes of one command, if the client may read at least one of them.
fn find(
    query: ChangeQuery,
    mut found: Vec<RecordedChange>,
    then: impl FnOnce(&Context<'_>, Vec<RecordedChange>) -> Next + Send + 'static,
) -> Next {
    Step::ask(Changes { query }, move |cx, page| {
        found.extend(page.changes);
        if let Some(query) = page.next {
            return find(query, found, then);
        }
        if !found.iter().any(|it| may(cx, Action::Read, it)) {
            return Err(unknown());
        }
        then(cx, found)
    })
}

/// Continues with a problem if the revert would overwrite a later change that is still in effect.
fn find_changed(
    cx: &Context<'_>,
    mut changes: Vec<RecordedChange>,
    then: impl FnOnce(&Context<'_>, Option<Problem>) -> Next + Send + 'static,
) -> Next {
    changes.retain(|it| it.is_superseded);
    let Some(RecordedChange { key, revision, .. }) = changes.pop() else { return then(cx, None) };
    read_row(ConfigKey::clone(&key), revision, move |cx, row| {
        if row.is_some_and(|row| is_as_left_by(&row, cx.views.config(&key).as_deref())) {
            return find_changed(cx, changes, then);
        }
        then(cx, Some(refusal(RevertRefusal::Changed(ConfigKey::clone(&key)))))
    })
}

fn show(cx: &Context<'_>, mut changes: Vec<RecordedChange>, problem: Option<Problem>) -> Next {
    changes.retain(|it| may(cx, Action::Read, it));
    let first = changes.first().ok_or_else(unknown)?;
    let revision = first.revision;
    let location = format!("POST /v1/config-changes/{}/revert on {}", revision.0, cx.node_name());
    let revert_refusal = problem.map(|problem| problem.describe(&location));
    read_row(ConfigKey::clone(&first.key), revision, move |_, row| {
        let summary = ChangeSet::new(row.ok_or_else(unknown)?, &changes);
        json(&ChangeSetDetails { summary, revert_refusal })
    })
}

fn may(cx: &Context<'_>, action: Action, change: &RecordedChange) -> bool {
    config_right(action, &change.key).check(cx.views, cx.principal).is_ok()
}

fn prepare(cx: &Context<'_>, changes: &[RecordedChange]) -> Result<Vec<Undo>, Problem> {
    if !changes.iter().all(|it| may(cx, Action::Read, it) && may(cx, Action::Write, it)) {
        // The usual error would name a config that the client may not see.
        let why = "a revert needs the permissions to read and to write all configs of the change";
        let next =
            "ask a user who has them, or restore single configs with `trine config rollback`";
        let problem = Problem::new(403, "forbidden", NOT_REVERTIBLE, why, next);
        return Err(problem.denied(Denial::NoRight, cx.principal.name()));
    }
    let has_rollout = |key: &ConfigKey| {
        cx.views.grays(key).is_some_and(|it| it.versions.contains_key(&GrayName::Rollout))
    };
    plan_revert(changes, has_rollout).map_err(refusal)
}

/// Reads the former versions one by one, and publishes them together.
struct Restoration {
    note: Arc<str>,
    unread: std::vec::IntoIter<Undo>,
    former: Vec<(Undo, Option<Entry>)>,
    /// Size of the contents in `former`.
    bytes: usize,
}

impl Restoration {
    fn run(mut self, cx: &Context<'_>) -> Next {
        while let Some(undo) = self.unread.next() {
            match undo.restores {
                None => self.former.push((undo, None)),
                Some(revision) => return self.read(undo, revision),
            }
        }
        self.publish(cx)
    }

    fn read(mut self, undo: Undo, revision: Revision) -> Next {
        read_row(undo.key.clone(), revision, move |cx, row| {
            let entry = row.ok_or_else(|| refusal(RevertRefusal::Incomplete))?.entry;
            self.bytes += entry.content.len();
            if self.bytes > CONTENT_BYTES_MAX {
                let why =
                    Refusal::ChangesTooLarge { bytes: self.bytes, bytes_max: CONTENT_BYTES_MAX };
                return Err(config_refusal(&why));
            }
            self.former.push((undo, Some(entry)));
            self.run(cx)
        })
    }

    fn publish(self, cx: &Context<'_>) -> Next {
        let Self { note, former, .. } = self;
        let keys: Vec<ConfigKey> = former.iter().map(|(undo, _)| undo.key.clone()).collect();
        let write = Revert { former, author: cx.author() };
        Step::ask(WithNote { write, note: Some(note) }, move |_, published| match published {
            Err(NotPublished::Conflicts(conflicts)) => {
                Err(refusal(RevertRefusal::Changed(keys[conflicts[0].at].clone())))
            }
            Ok(None) => Err(refusal(RevertRefusal::OnlyOwnKeys)),
            published => put::respond(&keys, published),
        })
    }
}

fn unknown() -> Problem {
    Problem::not_found(
        "the config history has no change with this revision",
        "`trine config changes` lists the changes that you may read",
    )
}

fn refusal(why: RevertRefusal) -> Problem {
    let next = match why {
        RevertRefusal::Changed(_) => {
            "revert the later change first, or restore single configs with `trine config rollback`"
        }
        RevertRefusal::Incomplete | RevertRefusal::Uncounted => {
            "check `trine config history`, and restore single configs with `trine config rollback`"
        }
        RevertRefusal::RolloutRunning(_) => "stop it with `trine config rollout stop`",
        RevertRefusal::OnlyOwnKeys => "edit them with `trine config own-keys`",
        RevertRefusal::Gray => {
            "stop the rollout, delete the gray version, or revert the change that published it"
        }
    };
    Problem::new(409, "not-revertible", NOT_REVERTIBLE, why.to_string(), next)
}
