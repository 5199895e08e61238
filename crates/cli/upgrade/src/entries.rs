//! Translates log entries. Only the commands of the plane `config` have been retired.
//!
//! A command begins with the position of its variant. The functions here match that position,
//! and decode the fields as a tuple. Each handles what changed at the end of its era, and passes
//! the rest on.

use crate::era::Era;
use base::{HybridTime, NodeId, ProposalId};
use config::{
    Author, Command, ConfigKey, Details, DetailsPatch, Person, RolloutPlan, StampedContent,
    format::layout::{
        Field, HistoryLayout, Layout, LoggedCommand, RolloutLayout, StampedChange, TooDeep,
    },
};
use serde::de::DeserializeOwned;
use std::sync::Arc;

type Text = Arc<str>;
/// A command without its wrappers.
type Plain = Layout<TooDeep>;

const CONFIG_PLANE: u8 = 0;
/// Position of `Layout::WithFields`, in which every write is since protocol 5.
const WITH_FIELDS: u8 = 12;
/// Protocol 4 wraps a write in at most a note and a bypass.
const WRAPPERS_MAX: usize = 2;

/// An entry in today's format.
pub(crate) struct Translated {
    pub(crate) entry: Vec<u8>,
    /// The configs that it names.
    pub(crate) configs: Vec<ConfigKey>,
}

/// Returns `None` if the entry needs no translation.
pub(crate) fn translate(era: Era, entry: &[u8]) -> Result<Option<Translated>, String> {
    let mut rest = entry;
    let (version, origin, plane): (u8, (NodeId, HybridTime, ProposalId), u8) = take(&mut rest)?;
    if plane != CONFIG_PLANE || (era == Era::Appending && rest.first() == Some(&WITH_FIELDS)) {
        return Ok(None);
    }
    let mut fields = Vec::new();
    let command = match era {
        Era::RedbLog => of_redb_log(&mut rest)?,
        Era::ShortPatches => of_short_patches(&mut rest)?,
        Era::Appending => unwrapped(&mut rest, &mut fields)?,
    };
    // What follows is the requester, which only the last era has.
    if era != Era::Appending && !rest.is_empty() {
        return Err("it has trailing bytes".to_owned());
    }
    let head = (version, origin, plane);
    let (bytes, configs) = if is_write(&command) {
        let command = LoggedCommand::WithFields { command: Box::new(command), fields };
        let configs = match Command::try_from(command.clone())? {
            Command::Write { write, .. } => write.keys().collect(),
            _ => Vec::new(),
        };
        (postcard::to_allocvec(&(head, command)), configs)
    } else {
        (postcard::to_allocvec(&(head, command)), Vec::new())
    };
    let entry = [&bytes.expect("a command is plain data"), rest].concat();
    Ok(Some(Translated { entry, configs }))
}

/// The other commands come from the leader, and have never had fields.
fn is_write(command: &Plain) -> bool {
    !matches!(
        command,
        Layout::Rollout(RolloutLayout::Continue { .. } | RolloutLayout::Unhealthy { .. })
            | Layout::History(
                HistoryLayout::SetRetention(_)
                    | HistoryLayout::Fit { .. }
                    | HistoryLayout::Trim { .. }
            )
    )
}

fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, String> {
    let (value, rest) = postcard::take_from_bytes(bytes).map_err(|why| why.to_string())?;
    *bytes = rest;
    Ok(value)
}

/// Skips the positions of a variant, if the bytes begin with them.
fn is_variant(bytes: &mut &[u8], positions: &[u8]) -> bool {
    bytes.strip_prefix(positions).map(|rest| *bytes = rest).is_some()
}

/// Protocol 4 has wrapped a write where later ones add a field.
fn unwrapped(bytes: &mut &[u8], fields: &mut Vec<Field>) -> Result<Plain, String> {
    const SUBMIT: &[u8] = &[10, 0];
    const BYPASS: &[u8] = &[10, 2];
    const ANNOTATED: &[u8] = &[11];
    let mut notes = 0;
    for _ in 0..WRAPPERS_MAX {
        if is_variant(bytes, BYPASS) {
            // Only the audit record has the reason.
            fields.push(Field::Bypass(Text::default()));
        } else if is_variant(bytes, ANNOTATED) {
            notes += 1;
        }
    }
    let command = if is_variant(bytes, SUBMIT) { submission(bytes, fields) } else { take(bytes) }?;
    for _ in 0..notes {
        fields.push(Field::Note(take(bytes)?));
    }
    Ok(command)
}

fn submission(bytes: &mut &[u8], fields: &mut Vec<Field>) -> Result<Plain, String> {
    let (changes, rollout): (Vec<StampedChange>, Option<Box<RolloutPlan>>) = take(bytes)?;
    let (note, author, person, at_ms): (Text, Author, Person, u64) = take(bytes)?;
    fields.extend([Field::Note(note), Field::Request(person)]);
    let Some(plan) = rollout else {
        return Ok(Layout::Publish { changes, author, at_ms, note: Text::default() });
    };
    let Ok([StampedChange { key, cas_md5, to: Some(to), patch: Some(patch), .. }]) =
        <[_; 1]>::try_from(changes)
    else {
        return Err("a requested rollout does not have exactly one content".to_owned());
    };
    let (StampedContent { content, md5, .. }, encrypted_data_key) = (to, patch.encrypted_data_key);
    let start = RolloutLayout::Start {
        key,
        content,
        md5,
        encrypted_data_key,
        cas_md5,
        plan,
        author,
        at_ms,
    };
    Ok(Layout::Rollout(start))
}

fn of_short_patches(bytes: &mut &[u8]) -> Result<Plain, String> {
    const PUBLISH: &[u8] = &[0];
    const DESCRIBE: &[u8] = &[6];
    type ShortPatch = [Option<Text>; 5];
    type Change = (ConfigKey, Option<Text>, bool, Option<StampedContent>, Option<ShortPatch>);

    let patch = |[content_type, app_name, description, tags, encrypted_data_key]: ShortPatch| {
        let rest = DetailsPatch::default();
        Box::new(DetailsPatch {
            content_type,
            app_name,
            description,
            tags,
            encrypted_data_key,
            ..rest
        })
    };
    if is_variant(bytes, PUBLISH) {
        let (changes, author, at_ms, note): (Vec<Change>, _, _, _) = take(bytes)?;
        let change = |(key, cas_md5, may_create, to, short): Change| StampedChange {
            key,
            cas_md5,
            may_create,
            to,
            patch: short.map(patch),
        };
        Ok(Layout::Publish {
            changes: changes.into_iter().map(change).collect(),
            author,
            at_ms,
            note,
        })
    } else if is_variant(bytes, DESCRIBE) {
        let (key, short, author, at_ms) = take(bytes)?;
        Ok(Layout::Describe { key, details: patch(short), author, at_ms })
    } else {
        take(bytes)
    }
}

fn of_redb_log(bytes: &mut &[u8]) -> Result<Plain, String> {
    const PUBLISH: &[u8] = &[0];
    const PUBLISH_MANY: &[u8] = &[4];
    const PUBLISH_MANY_OVER: &[u8] = &[5];
    const START_ROLLOUT: &[u8] = &[6, 0];
    const ROLLOUT: &[u8] = &[6];
    const RECORD_PAST: &[u8] = &[7];
    const PUBLISH_WITH_MESSAGE: &[u8] = &[8];
    type Change = (ConfigKey, Option<Text>, Option<StampedContent>);

    // With `may_create`, a condition also holds if the config does not exist.
    let publish = |changes: Vec<Change>, may_create, (author, at_ms), note| {
        let change = |(key, cas_md5, to): Change| StampedChange {
            key,
            cas_md5,
            may_create,
            to,
            patch: None,
        };
        Layout::Publish { changes: changes.into_iter().map(change).collect(), author, at_ms, note }
    };
    Ok(if is_variant(bytes, PUBLISH) {
        let (key, content, md5, cas_md5, details): (_, _, _, _, Box<Details>) = take(bytes)?;
        let change = (key, cas_md5, Some(StampedContent { content, md5, details }));
        publish(vec![change], true, take(bytes)?, Text::default())
    } else if is_variant(bytes, PUBLISH_WITH_MESSAGE) {
        let (key, content, cas_md5) = take(bytes)?;
        publish(vec![(key, cas_md5, Some(content))], true, take(bytes)?, take(bytes)?)
    } else if is_variant(bytes, PUBLISH_MANY) {
        publish(take(bytes)?, true, take(bytes)?, Text::default())
    } else if is_variant(bytes, PUBLISH_MANY_OVER) {
        publish(take(bytes)?, false, take(bytes)?, Text::default())
    } else if is_variant(bytes, START_ROLLOUT) {
        let (key, content, md5, cas_md5, plan, author, at_ms) = take(bytes)?;
        let encrypted_data_key = None;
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
    } else if is_variant(bytes, ROLLOUT) {
        Layout::Rollout(take(bytes)?)
    } else if is_variant(bytes, RECORD_PAST) {
        Layout::RecordPast { versions: take(bytes)? }
    } else if matches!(bytes.first(), Some(1..=3)) {
        // `Remove`, `PublishGray` and `RemoveGray`
        take(bytes)?
    } else {
        return Err("its command is unknown".to_owned());
    })
}

#[cfg(test)]
mod tests;
