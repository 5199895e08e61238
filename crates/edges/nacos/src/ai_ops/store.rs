//! Reads the configs of the AI registry with the permissions of the caller, and builds changes to
//! these configs.

use crate::{
    config_ops::fields::resource,
    operation::{Context, Guard},
    wire::{
        error::{ApiError, ErrorFormat},
        json,
    },
};
use access::Action;
use base::Consistency;
use config::{Change, ConfigKey, Details, Entry};
use http::StatusCode;
use serde::de::DeserializeOwned;
use std::sync::Arc;

/// Maximum number of versions of an MCP server, agent or skill. It is low enough that one atomic
/// change can remove all versions.
pub(super) const VERSIONS_MAX: usize = 80;
pub(super) const VERSION_CHARS_MAX: usize = 64;
/// Alias for the latest version. No version may have this name.
pub(super) const LATEST: &str = "latest";

pub(super) fn key(namespace: &Arc<str>, group: &str, data_id: &str) -> ConfigKey {
    ConfigKey { namespace: namespace.clone(), group: group.into(), data_id: data_id.into() }
}

/// Requires a permission for a config, and linearizable views. Writes need linearizable views too,
/// because each write first reads the current state.
pub(super) fn guard(action: Action, key: &ConfigKey) -> Guard {
    Guard::all(action, vec![resource(key)], Consistency::Linearizable)
}

/// Checks that the caller may read a config, and reads it.
pub(super) fn read(context: &Context<'_>, key: &ConfigKey) -> Result<Option<Arc<Entry>>, ApiError> {
    context.authorize(Action::Read, &resource(key))?;
    find(context, key)
}

/// Reads a config without a check of permissions.
pub(super) fn find(context: &Context<'_>, key: &ConfigKey) -> Result<Option<Arc<Entry>>, ApiError> {
    match context.views.config(key) {
        None if !context.views.is_caught_up() => Err(ApiError::starting()),
        found => Ok(found),
    }
}

/// All configs of a group, ordered by data id, without a check of permissions.
pub(super) fn group(
    context: &Context<'_>,
    namespace: &str,
    group: &str,
) -> Result<Vec<Arc<Entry>>, ApiError> {
    if !context.views.is_caught_up() {
        return Err(ApiError::starting());
    }
    let is_member = |entry: &Entry| *entry.key.group == *group;
    Ok(context.views.configs(Some(namespace), &is_member, 0, usize::MAX).items)
}

pub(super) fn parse<T: DeserializeOwned>(entry: &Entry) -> Result<T, ApiError> {
    json::read(entry.content.as_bytes()).map_err(|error| damaged(&entry.key, &error.to_string()))
}

/// Error for a config of the AI registry that is invalid or missing. This happens if someone edits
/// or removes the config through the config API.
pub(super) fn damaged(key: &ConfigKey, problem: &str) -> ApiError {
    let text = format!("the config {key} is invalid: {problem}; restore it from its history");
    ApiError::new(ErrorFormat::Plain, StatusCode::INTERNAL_SERVER_ERROR, 500, text)
}

pub(super) fn conflict(text: String) -> ApiError {
    ApiError::new(ErrorFormat::Plain, StatusCode::CONFLICT, 409, text)
}

/// Checks that a version can be part of a data id.
pub(super) fn check_version(version: &str) -> Result<(), ApiError> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if (1..=VERSION_CHARS_MAX).contains(&version.len())
        && version.chars().all(is_allowed)
        && version != LATEST
    {
        return Ok(());
    }
    Err(ApiError::plain(format!(
        "the version is illegal: use 1 to {VERSION_CHARS_MAX} letters, digits, `-`, `_` or `.`, \
         and not `{LATEST}`"
    )))
}

/// Fails if there is no room for another version. `count` is the number of existing versions.
pub(super) fn check_version_count(count: usize) -> Result<(), ApiError> {
    if count < VERSIONS_MAX {
        return Ok(());
    }
    Err(ApiError::plain(format!("there are already {VERSIONS_MAX} versions: remove an old one")))
}

/// Returns a change that publishes a config without a CAS check.
pub(super) fn put(key: ConfigKey, content: String, content_type: &str, tag: &str) -> Change {
    let details =
        Details { content_type: content_type.into(), tags: tag.into(), ..Details::default() };
    Change { key, cas_md5: None, to: Some((Arc::<str>::from(content).into(), details)) }
}

/// Returns a change that removes a config without a CAS check.
pub(super) fn remove(key: ConfigKey) -> Change {
    Change { key, cas_md5: None, to: None }
}

pub(super) fn to_text(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("our own types have text keys and cannot fail")
}
