//! The fields that serde skips, and that the encoders therefore append themselves.
//!
//! No pattern here or on [`Appended`] may use `..`. A new field of a stored type then does not
//! compile until commands, entries, history rows and change requests store it. Bind a field to `_`
//! only if serde encodes it.

use crate::{
    ChangeRequest, Details, DetailsPatch, Entry, OwnKeys, OwnKeysPatch, StampedContent, Versions,
};

/// The details that are newer than the layouts of [`Details`] and [`DetailsPatch`]. Both share this
/// type, so a detail that rows store cannot be missing from commands.
pub(super) struct Appended<Keys> {
    pub(super) own_keys: Keys,
}

pub(super) fn of_entry(entry: &Entry) -> Appended<&OwnKeys> {
    let Entry {
        key: _,
        content: _,
        md5: _,
        details,
        revision: _,
        created: _,
        created_ms: _,
        modified_ms: _,
        author: _,
    } = entry;
    of_details(details)
}

pub(super) fn of_content(content: &StampedContent) -> Appended<&OwnKeys> {
    let StampedContent { content: _, md5: _, details } = content;
    of_details(details)
}

fn of_details(details: &Details) -> Appended<&OwnKeys> {
    let Details {
        content_type: _,
        encrypted_data_key: _,
        app_name: _,
        description: _,
        tags: _,
        usage: _,
        effect: _,
        schema: _,
        own_keys,
    } = details;
    Appended { own_keys }
}

pub(super) fn of_patch(patch: &DetailsPatch) -> Appended<Option<&OwnKeysPatch>> {
    let DetailsPatch {
        content_type: _,
        app_name: _,
        description: _,
        tags: _,
        encrypted_data_key: _,
        usage: _,
        effect: _,
        schema: _,
        own_keys,
    } = patch;
    Appended { own_keys: own_keys.as_ref() }
}

/// The versions before and after a change request, which have rows of their own.
pub(super) fn of_request(request: &ChangeRequest) -> [&Versions; 2] {
    let ChangeRequest {
        id: _,
        changes: _,
        rollout: _,
        note: _,
        author: _,
        person: _,
        created: _,
        created_ms: _,
        state: _,
        before,
        after,
    } = request;
    [before, after]
}
