//! Converts the layouts of all versions to commands.

use super::{
    Format,
    layout::{
        self, Field, HistoryLayout, Layout, ReviewLayout, RolloutLayout, Submission, TooDeep,
    },
    patches_of,
};
use crate::{
    Action, Author, Command, HistoryCommand, OwnKeysPatch, Review, RolloutCommand, RolloutPlan,
    RolloutStart, StampedChange, StampedContent, Write, review::Reviewable,
};
use std::sync::Arc;

/// The error describes a combination that no release writes.
type Decoded<T> = Result<T, &'static str>;

impl TryFrom<TooDeep> for Command {
    type Error = &'static str;

    fn try_from(layout: TooDeep) -> Decoded<Self> {
        match layout {}
    }
}

impl<Inner: TryInto<Self, Error = &'static str>> TryFrom<Layout<Inner>> for Command {
    type Error = &'static str;

    fn try_from(layout: Layout<Inner>) -> Decoded<Self> {
        Ok(match layout {
            Layout::Publish { changes, author, at_ms, note } => {
                let action = Action::Publish(changes.into_iter().map(change).collect());
                with(plain(action, author, at_ms), Field::Note(note))?
            }
            Layout::Remove { key, author, at_ms } => plain(Action::Remove { key }, author, at_ms),
            Layout::PublishGray { key, rule, content, md5, cas_md5, details, author, at_ms } => {
                let to = StampedContent { content, md5, details };
                plain(Action::PublishGray { key, rule, to, cas_md5 }, author, at_ms)
            }
            Layout::RemoveGray { key, name, author, at_ms } => {
                plain(Action::RemoveGray { key, name }, author, at_ms)
            }
            Layout::Rollout(layout) => rollout(layout),
            Layout::RecordPast { versions } => of_history(Action::RecordPast(versions)),
            Layout::Describe { key, details, author, at_ms } => {
                plain(Action::Describe { key, details }, author, at_ms)
            }
            Layout::PatchGray { patch, author, at_ms } => {
                plain(Action::PatchGray { patch, may_create: false }, author, at_ms)
            }
            Layout::UpsertGray { patch, author, at_ms } => {
                let action = Action::PatchGray { patch, may_create: true };
                with_fields(plain(action, author, at_ms), Vec::new())?
            }
            Layout::PromoteGray { key, name, cas_md5, author, at_ms } => {
                plain(Action::PromoteGray { key, name, cas_md5 }, author, at_ms)
            }
            Layout::History(layout) => history(layout),
            Layout::Review(ReviewLayout::Submit(layout)) => submission(*layout)?,
            Layout::Review(ReviewLayout::Decide { id, verdict, decision }) => {
                Self::Decide { id, verdict, decision, format: Format::V4 }
            }
            Layout::Review(ReviewLayout::Bypass(write)) => {
                with((*write).try_into()?, Field::Bypass(Arc::default()))?
            }
            Layout::Annotated { write, note } => with((*write).try_into()?, Field::Note(note))?,
            Layout::WithFields { command, fields } => with_fields((*command).try_into()?, fields)?,
        })
    }
}

fn with_fields(mut command: Command, fields: Vec<Field>) -> Decoded<Command> {
    let (Command::Write { format, .. } | Command::Decide { format, .. }) = &mut command else {
        return Err("a config command of the leader has fields");
    };
    format.has_fields = true;
    fields.into_iter().try_fold(command, with)
}

fn with(mut command: Command, field: Field) -> Decoded<Command> {
    let Command::Write { write, .. } = &mut command else {
        return Err("a config command that is no write has the field of a write");
    };
    match field {
        Field::Note(note) => write.note = note,
        Field::Request(person) => write.review = Review::Request(person),
        Field::Bypass(reason) => write.review = Review::Bypass { reason },
        Field::Reverts(revision) => write.reverts = Some(vec![revision; write.keys().count()]),
        Field::RevertsEach(revisions) => {
            if revisions.len() != write.keys().count() {
                return Err("the revisions of a revert do not match its changes");
            }
            write.reverts = Some(revisions);
        }
        Field::OwnKeys(sets) => {
            let patches = patches_of(&mut write.action);
            if patches.len() != sets.len() {
                return Err("the own keys of a config write do not match its changes");
            }
            for (patch, keys) in patches.into_iter().zip(sets) {
                patch.own_keys = keys.map(|it| OwnKeysPatch::new(it.keys, it.expected));
            }
        }
    }
    Ok(command)
}

fn plain(action: Action, author: Author, at_ms: u64) -> Command {
    Command::Write { write: Box::new(Write::new(action, author)), at_ms, format: Format::V4 }
}

/// An edit of the history creates no version of its own, so the log omits its author and time.
fn of_history(action: Action) -> Command {
    plain(action, Author::default(), 0)
}

fn history(layout: HistoryLayout) -> Command {
    match layout {
        HistoryLayout::Purge(key) => of_history(Action::Purge { key }),
        HistoryLayout::SetRetention(patch) => Command::History(HistoryCommand::SetRetention(patch)),
        HistoryLayout::Fit { bytes } => Command::History(HistoryCommand::Fit { bytes }),
        HistoryLayout::Trim { at_ms } => Command::History(HistoryCommand::Trim { at_ms }),
    }
}

fn rollout(layout: RolloutLayout) -> Command {
    match layout {
        RolloutLayout::Start {
            key,
            content,
            md5,
            encrypted_data_key,
            cas_md5,
            plan,
            author,
            at_ms,
        } => {
            let start = RolloutStart { key, content, md5, encrypted_data_key, cas_md5, plan };
            plain(Action::StartRollout(start), author, at_ms)
        }
        RolloutLayout::Continue { key, started, step, below, baseline, at_ms } => {
            Command::Rollout(RolloutCommand::Continue {
                key,
                started,
                step,
                below,
                baseline,
                at_ms,
            })
        }
        RolloutLayout::Unhealthy { key, started, instances, at_ms } => {
            Command::Rollout(RolloutCommand::Unhealthy { key, started, instances, at_ms })
        }
        RolloutLayout::Stop { key, author, at_ms } => {
            plain(Action::StopRollout { key }, author, at_ms)
        }
    }
}

fn submission(layout: Submission) -> Decoded<Command> {
    let Submission { changes, rollout, note, author, person, at_ms } = layout;
    let action = match rollout {
        Some(plan) => requested_rollout(changes, plan)?,
        None => Action::Publish(changes.into_iter().map(change).collect()),
    };
    Reviewable::try_from(action.clone())
        .map_err(|_| "a change request is empty, or spans several namespaces")?;
    [Field::Note(note), Field::Request(person)]
        .into_iter()
        .try_fold(plain(action, author, at_ms), with)
}

fn requested_rollout(changes: Vec<layout::StampedChange>, plan: RolloutPlan) -> Decoded<Action> {
    let Ok([layout::StampedChange { key, cas_md5, to: Some(to), patch: Some(patch), .. }]) =
        <[_; 1]>::try_from(changes)
    else {
        return Err("a requested rollout does not have exactly one content");
    };
    Ok(Action::StartRollout(RolloutStart {
        key,
        content: to.content,
        md5: to.md5,
        encrypted_data_key: patch.encrypted_data_key,
        cas_md5,
        plan: Box::new(plan),
    }))
}

fn change(layout: layout::StampedChange) -> StampedChange {
    let layout::StampedChange { key, cas_md5, may_create, to, patch } = layout;
    StampedChange { key, cas_md5, may_create, to, patch }
}
