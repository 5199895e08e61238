//! Converts commands to their layouts.
//!
//! The patterns name every field, so a new field does not compile until it is encoded.

use super::{
    appended::{self, Appended},
    layout::{self, Field, HistoryLayout, Layout, LoggedCommand, ReviewLayout, RolloutLayout},
    patches_of,
};
use crate::{
    Action, Author, Command, DetailsPatch, HistoryCommand, OwnKeys, OwnKeysPatch, Review,
    RolloutCommand, RolloutStart, StampedChange, StampedContent, Write,
};
use base::Revision;
use std::sync::Arc;

impl From<Command> for LoggedCommand {
    fn from(command: Command) -> Self {
        match command {
            Command::Write { write, at_ms } => with_fields(*write, at_ms),
            Command::Decide { id, verdict, decision } => {
                let command = Layout::Review(ReviewLayout::Decide { id, verdict, decision });
                Self::WithFields { command: Box::new(command), fields: Vec::new() }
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

fn own_keys_layout(OwnKeysPatch { keys, expected }: &OwnKeysPatch) -> layout::OwnKeysPatch {
    layout::OwnKeysPatch { keys: keys.to_vec(), expected: expected.as_ref().map(OwnKeys::to_vec) }
}

fn appended_details(patches: &[&mut DetailsPatch]) -> Vec<Field> {
    let mut sets = Vec::new();
    for patch in patches {
        let Appended { own_keys } = appended::of_patch(patch);
        sets.push(own_keys.map(own_keys_layout));
    }
    let mut fields = Vec::new();
    if sets.iter().any(Option::is_some) {
        fields.push(Field::OwnKeys(sets));
    }
    fields
}

fn reverted(revisions: Vec<Revision>) -> Field {
    match revisions.first() {
        Some(first) if revisions.iter().all(|it| it == first) => Field::Reverts(*first),
        _ => Field::RevertsEach(revisions),
    }
}

fn with_fields(write: Write, at_ms: u64) -> LoggedCommand {
    let Write { mut action, author, note, review, reverts } = write;
    let mut fields = Vec::from_iter(reverts.map(reverted));
    fields.extend(appended_details(&patches_of(&mut action)));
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

fn plain<Inner>(action: Action, author: Author, at_ms: u64) -> Layout<Inner> {
    match action {
        Action::Publish(changes) => {
            let changes = changes.into_iter().map(change).collect();
            Layout::Publish { changes, author, at_ms, note: Arc::default() }
        }
        Action::Remove { key } => Layout::Remove { key, author, at_ms },
        Action::RemoveWithGrays { key } => Layout::RemoveWithGrays { key, author, at_ms },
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
