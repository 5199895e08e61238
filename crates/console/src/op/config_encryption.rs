//! Keeps an encrypted content and its key together. Clients encrypt contents themselves, so the server cannot tell
//! whether a content is encrypted, or which key fits it.

use crate::{operation::Context, problem::Problem};
use config::{Entry, Patch};
use std::sync::Arc;

/// Refuses a patch whose content lacks its key. The view may be behind, so `apply` still decides which key is stored.
pub(super) fn check_patch(cx: &Context<'_>, patch: &Patch) -> Result<(), Problem> {
    let Some((content, details)) = &patch.to else { return Ok(()) };
    let current = cx.views.config(&patch.key);
    key_for(content.text(), details.encrypted_data_key.as_ref(), current.as_deref()).map(drop)
}

/// Key for a `content` that replaces the version `current`. `given` is the key of the request; an empty key means that
/// the content is not encrypted. Every route that writes a content uses this function.
///
/// # Errors
/// If another content replaces an encrypted one without a key. It may be an earlier encrypted version, which no client
/// could read without its key, or a secret in plain text.
pub(super) fn key_for(
    content: &str,
    given: Option<&Arc<str>>,
    current: Option<&Entry>,
) -> Result<Arc<str>, Problem> {
    let encrypted = current.filter(|entry| !entry.details.encrypted_data_key.is_empty());
    match (given, encrypted) {
        (Some(key), _) => Ok(Arc::clone(key)),
        (None, None) => Ok(Arc::default()),
        (None, Some(entry)) if *entry.content == *content => {
            Ok(Arc::clone(&entry.details.encrypted_data_key))
        }
        (None, Some(entry)) => Err(Problem::invalid(
            "nothing was published",
            format!("{} is encrypted, and the new content has no key", entry.key),
            "send its key as `encrypted_data_key` (--encrypted-data-key), or an empty key for a content in plain text",
        )),
    }
}
