//! Converts commands to their layouts.
//!
//! The patterns name every field, so a new field does not compile until each format handles it.

use super::{
    layout::{
        self, Field, HistoryLayout, Layout, LoggedCommand, ReviewLayout, RolloutLayout, Submission,
    },
    patches_of,
};
use crate::{
    Action, Author, Command, HistoryCommand, OwnKeys, OwnKeysPatch, Review, RolloutCommand,
    RolloutStart, StampedChange, StampedContent, Write, review::Reviewable,
};
use std::sync::Arc;

impl From<Command> for LoggedCommand {
    fn from(command: Command) -> Self {
        match command {
            Command::Write { mut write, at_ms, format } => {
                let fields = fields_beyond_v4(&mut write);
                if format.has_fields || !fields.is_empty() {
                    write_v5(*write, at_ms, fields)
                } else {
                    write_v4(*write, at_ms)
                }
            }
            Command::Decide { id, verdict, decision, format } if format.has_fields => {
                let command = Layout::Review(ReviewLayout::Decide { id, verdict, decision });
                Self::WithFields { command: Box::new(command), fields: Vec::new() }
            }
            Command::Decide { id, verdict, decision, format: _ } => {
                Self::Review(ReviewLayout::Decide { id, verdict, decision })
            }
            Command::Rollout(command) => Self::Rollout(match command {
                RolloutCommand::Continue { key, started, step, below, baseline, at_ms } => {
                    RolloutLayout::Continue { key, started, step, below, baseline, at_ms }
                }
                RolloutCommand::Unhealthy { key, started, instances, at_ms } => {
                    RolloutLayout::Unhealthy { key, started, instances, at_ms }
                }
            }),
            Command::History(command) => Self::History(match command {
                HistoryCommand::SetRetention(patch) => HistoryLayout::SetRetention(patch),
                HistoryCommand::Fit { bytes } => HistoryLayout::Fit { bytes },
                HistoryCommand::Trim { at_ms } => HistoryLayout::Trim { at_ms },
            }),
        }
    }
}

/// The fields that protocol 4 cannot hold. The node rejects them until the upgrade is finalized.
fn fields_beyond_v4(write: &mut Write) -> Vec<Field> {
    let mut fields = Vec::from_iter(write.reverts.map(Field::Reverts));
    let patches = patches_of(&mut write.action);
    if patches.iter().any(|patch| patch.own_keys.is_some()) {
        let sets = patches.iter().map(|patch| patch.own_keys.as_ref().map(own_keys));
        fields.push(Field::OwnKeys(sets.collect()));
    }
    fields
}

fn own_keys(OwnKeysPatch { keys, expected }: &OwnKeysPatch) -> layout::OwnKeysPatch {
    layout::OwnKeysPatch { keys: keys.to_vec(), expected: expected.as_ref().map(OwnKeys::to_vec) }
}

fn write_v5(write: Write, at_ms: u64, mut fields: Vec<Field>) -> LoggedCommand {
    let Write { action, author, note, review, reverts: _ } = write;
    if !note.is_empty() {
        fields.push(Field::Note(note));
    }
    match review {
        Review::Direct => {}
        Review::Request(person) => fields.push(Field::Request(person)),
        Review::Bypass { reason } => fields.push(Field::Bypass(reason)),
    }
    Layout::WithFields { command: Box::new(plain(action, author, at_ms)), fields }
}

fn write_v4(write: Write, at_ms: u64) -> LoggedCommand {
    let Write { mut action, author, note, review, reverts: _ } = write;
    if let Action::PatchGray { may_create, .. } = &mut action {
        // Protocol 4 has only the stricter condition.
        *may_create = false;
    }
    match review {
        Review::Direct => annotated(action, author, at_ms, note),
        Review::Request(person) => {
            let Reviewable { changes, rollout } = action.try_into().expect("the write is valid");
            let changes = changes.into_iter().map(change).collect();
            let submission = Submission { changes, rollout, note, author, person, at_ms };
            Layout::Review(ReviewLayout::Submit(Box::new(submission)))
        }
        // Only the entry's audit event has the reason.
        Review::Bypass { reason: _ } => {
            Layout::Review(ReviewLayout::Bypass(Box::new(annotated(action, author, at_ms, note))))
        }
    }
}

fn annotated<Inner>(
    action: Action,
    author: Author,
    at_ms: u64,
    note: Arc<str>,
) -> Layout<Layout<Inner>> {
    match action {
        // Members with protocol 4 do not give this note to removals.
        Action::Publish(changes) if changes.iter().all(|change| change.to.is_some()) => {
            let changes = changes.into_iter().map(change).collect();
            Layout::Publish { changes, author, at_ms, note }
        }
        action if note.is_empty() => plain(action, author, at_ms),
        action => Layout::Annotated { write: Box::new(plain(action, author, at_ms)), note },
    }
}

fn plain<Inner>(action: Action, author: Author, at_ms: u64) -> Layout<Inner> {
    match action {
        Action::Publish(changes) => {
            let changes = changes.into_iter().map(change).collect();
            Layout::Publish { changes, author, at_ms, note: Arc::default() }
        }
        Action::Remove { key } => Layout::Remove { key, author, at_ms },
        Action::Describe { key, details } => Layout::Describe { key, details, author, at_ms },
        Action::PublishGray { key, rule, to, cas_md5 } => {
            let StampedContent { content, md5, details } = to;
            Layout::PublishGray { key, rule, content, md5, cas_md5, details, author, at_ms }
        }
        Action::PatchGray { patch, may_create: true } => {
            Layout::UpsertGray { patch, author, at_ms }
        }
        Action::PatchGray { patch, may_create: false } => {
            Layout::PatchGray { patch, author, at_ms }
        }
        Action::RemoveGray { key, name } => Layout::RemoveGray { key, name, author, at_ms },
        Action::PromoteGray { key, name, cas_md5 } => {
            Layout::PromoteGray { key, name, cas_md5, author, at_ms }
        }
        Action::StartRollout(start) => {
            let RolloutStart { key, content, md5, encrypted_data_key, cas_md5, plan } = start;
            Layout::Rollout(RolloutLayout::Start {
                key,
                content,
                md5,
                encrypted_data_key,
                cas_md5,
                plan,
                author,
                at_ms,
            })
        }
        Action::StopRollout { key } => Layout::Rollout(RolloutLayout::Stop { key, author, at_ms }),
        Action::RecordPast(versions) => Layout::RecordPast { versions },
        Action::Purge { key } => Layout::History(HistoryLayout::Purge(key)),
    }
}

fn change(change: StampedChange) -> layout::StampedChange {
    let StampedChange { key, cas_md5, may_create, to, patch } = change;
    layout::StampedChange { key, cas_md5, may_create, to, patch }
}
