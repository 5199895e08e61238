//! Converts layouts to commands.

use super::{
    layout::{
        self, Field, HistoryLayout, Layout, LoggedCommand, ReviewLayout, RolloutLayout, TooDeep,
    },
    patches_of,
};
use crate::{
    Action, Author, Command, HistoryCommand, OwnKeysPatch, Review, RolloutCommand, RolloutStart,
    StampedChange, StampedContent, Write,
};

/// The error describes a combination that no supported release writes.
type Decoded<T> = Result<T, &'static str>;

const OUTDATED_WRITE: &str = "a config write is older than protocol 5, and this build cannot apply it: stop the cluster, and run `trine data upgrade`";

impl TryFrom<LoggedCommand> for Command {
    type Error = &'static str;

    fn try_from(logged: LoggedCommand) -> Decoded<Self> {
        if let Layout::WithFields { command, fields } = logged {
            return with_fields(*command, fields);
        }
        let protocol = logged.protocol();
        match without_fields(logged)? {
            // They had other effects, so applying them as new ones would make the members diverge.
            Self::Write { .. } | Self::Decide { .. } if protocol < 5 => Err(OUTDATED_WRITE),
            command => Ok(command),
        }
    }
}

fn without_fields<Inner>(layout: Layout<Inner>) -> Decoded<Command> {
    Ok(match layout {
        Layout::Publish { changes, author, at_ms, note } => {
            let action = Action::Publish(changes.into_iter().map(change).collect());
            with(plain(action, author, at_ms), Field::Note(note))?
        }
        Layout::Remove { key, author, at_ms } => plain(Action::Remove { key }, author, at_ms),
        Layout::RemoveWithGrays { key, author, at_ms } => {
            plain(Action::RemoveWithGrays { key }, author, at_ms)
        }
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
            plain(Action::PatchGray { patch, may_create: true }, author, at_ms)
        }
        Layout::PromoteGray { key, name, cas_md5, author, at_ms } => {
            plain(Action::PromoteGray { key, name, cas_md5 }, author, at_ms)
        }
        Layout::History(layout) => history(layout),
        Layout::Review(ReviewLayout::Decide { id, verdict, decision }) => {
            Command::Decide { id, verdict, decision }
        }
        Layout::Review(ReviewLayout::RetiredSubmit) | Layout::RetiredAnnotated => {
            return Err(OUTDATED_WRITE);
        }
        Layout::WithFields { .. } => return Err("a config command has two lists of fields"),
    })
}

fn with_fields(layout: Layout<TooDeep>, fields: Vec<Field>) -> Decoded<Command> {
    match without_fields(layout)? {
        Command::Rollout(_) | Command::History(_) => {
            Err("a config command of the leader has fields")
        }
        command => fields.into_iter().try_fold(command, with),
    }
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
    Command::Write { write: Box::new(Write::new(action, author)), at_ms }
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

fn change(layout: layout::StampedChange) -> StampedChange {
    let layout::StampedChange { key, cas_md5, may_create, to, patch } = layout;
    StampedChange { key, cas_md5, may_create, to, patch }
}
