//! The syntax check of every route that takes a new content.
//!
//! It belongs to this edge, not to the config plane, because Nacos clients are never rejected for
//! syntax. Neither are archives and past versions, which come from another server.

use crate::{
    operation::{Context, Next, Step},
    params::Params,
    problem::Problem,
};
use api_types::InvalidSyntax;
use config::{ConfigKey, DetailsPatch, Entry, Patch};
use edge::{Compute, Views};
use std::sync::Arc;
use syntax::Format;

/// Contents up to this total size are checked at once, so that a common publish does not queue
/// behind logins and searches.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// Whether a request's contents are checked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Validation {
    allows_invalid: bool,
}

impl Validation {
    /// Takes `allow_invalid`.
    pub(crate) fn parse(params: &mut Params) -> Result<Self, Problem> {
        let allows_invalid = params.take_as("allow_invalid", "`true` or `false`")?.unwrap_or(false);
        Ok(Self { allows_invalid })
    }

    /// Continues if all contents are valid.
    pub(crate) fn require(
        self,
        cx: &Context<'_>,
        drafts: Vec<Draft>,
        then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
    ) -> Next {
        let bytes: usize = drafts.iter().map(|draft| draft.content.len()).sum();
        if self.allows_invalid || bytes <= INLINE_BYTES_MAX {
            self.check(&drafts)?;
            return then(cx);
        }
        Step::ask(Compute::new(move |_| self.check(&drafts)), |cx, checked| {
            checked.and_then(|()| then(cx))
        })
    }

    /// Checks the contents on this thread.
    pub(crate) fn check(self, drafts: &[Draft]) -> Result<(), Problem> {
        if self.allows_invalid {
            return Ok(());
        }
        drafts.iter().try_for_each(Draft::check).map_err(Problem::invalid_syntax)
    }
}

/// A new content, with the format that it must have.
#[derive(Debug)]
pub(crate) struct Draft {
    key: ConfigKey,
    format: Format,
    content: Arc<str>,
}

impl Draft {
    /// Returns `None` if there is nothing to check: the type accepts any text, the content is
    /// encrypted, or it is already published in this format.
    pub(crate) fn new(
        key: &ConfigKey,
        content: &Arc<str>,
        details: &DetailsPatch,
        current: Option<&Entry>,
    ) -> Option<Self> {
        let stored_key = current.map(|entry| &entry.details.encrypted_data_key);
        let data_key = details.encrypted_data_key.as_ref().or(stored_key);
        let new_type = content_type(key, details.content_type.as_ref(), current);
        let format = Format::of_type(&new_type)?;
        let is_published = current.is_some_and(|entry| entry.content == *content)
            && new_type == content_type(key, None, current);
        if is_published || is_encrypted(key, data_key.map_or("", AsRef::as_ref)) {
            return None;
        }
        Some(Self { key: key.clone(), format, content: Arc::clone(content) })
    }

    /// The contents to check before these patches are published.
    pub(crate) fn of_patches(views: &dyn Views, patches: &[Patch]) -> Vec<Self> {
        let draft = |Patch { key, to, .. }: &Patch| {
            let (content, details) = to.as_ref()?;
            Self::new(key, content.text(), details, views.config(key).as_deref())
        };
        patches.iter().filter_map(draft).collect()
    }

    /// The content to check for a gray version or a rollout, which has the format of its config.
    pub(crate) fn of_version(
        views: &dyn Views,
        key: &ConfigKey,
        content: &Arc<str>,
        encrypted_data_key: Option<Arc<str>>,
    ) -> Vec<Self> {
        let details = DetailsPatch { encrypted_data_key, ..DetailsPatch::default() };
        Vec::from_iter(Self::new(key, content, &details, views.config(key).as_deref()))
    }

    pub(crate) fn check(&self) -> Result<(), InvalidSyntax> {
        self.format.check(&self.content).map_err(|error| InvalidSyntax {
            namespace: Arc::clone(&self.key.namespace),
            group: Arc::clone(&self.key.group),
            data_id: Arc::clone(&self.key.data_id),
            format: self.format.to_string(),
            line: error.line,
            column: error.column,
            reason: error.reason,
        })
    }
}

pub(crate) fn is_encrypted(key: &ConfigKey, data_key: &str) -> bool {
    !data_key.is_empty() || key.has_cipher_prefix()
}

/// Type of a new content. If neither the request nor the config has a specific type, the extension
/// of the data id decides.
pub(crate) fn content_type(
    key: &ConfigKey,
    requested: Option<&Arc<str>>,
    current: Option<&Entry>,
) -> Arc<str> {
    let known = requested.or(current.map(|entry| &entry.details.content_type));
    match known.filter(|name| !["", "text", "unset"].contains(&&***name)) {
        Some(name) => Arc::clone(name),
        None => config::type_by_ending(&key.data_id).unwrap_or("text").into(),
    }
}
