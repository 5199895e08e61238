//! The index config of a skill, which lists the skill's versions and labels.

use crate::{
    ai_ops::store,
    operation::Context,
    wire::{
        error::ApiError,
        form::{self, Form},
    },
};
use config::{Change, ConfigKey, Entry};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

pub(super) const INDEX_GROUP: &str = "skill-versions";
const ARCHIVE_GROUP: &str = "skill-archives";
pub(super) const TAG: &str = "nacos.internal.config=skill";
const NAME_CHARS_MAX: usize = 64;

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Index {
    pub(super) name: String,
    /// Oldest first.
    pub(super) versions: Vec<Version>,
    /// Maps each label to the name of a version. The label `latest` is always present.
    pub(super) labels: BTreeMap<String, String>,
    /// MD5 of the stored index; empty for a new skill.
    #[serde(skip)]
    md5: Arc<str>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Version {
    pub(super) version: String,
    pub(super) description: String,
    pub(super) commit_msg: String,
    /// Time of the upload, in Unix milliseconds.
    pub(super) update_time: u64,
}

/// Key of the index of a skill.
pub(super) fn key(namespace: &Arc<str>, name: &str) -> Result<ConfigKey, ApiError> {
    check_name(name)?;
    Ok(store::key(namespace, INDEX_GROUP, name))
}

pub(super) fn check_name(name: &str) -> Result<(), ApiError> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if !(1..=NAME_CHARS_MAX).contains(&name.len())
        || !name.chars().all(is_allowed)
        || name.starts_with('.')
    {
        return Err(ApiError::plain(format!(
            "the name of the skill is illegal: use 1 to {NAME_CHARS_MAX} letters, digits, `-`, `_` or `.`, and no `.` at the start"
        )));
    }
    Ok(())
}

/// Key of a skill's index config. `parameter` is the HTTP parameter that holds the skill's name.
pub(super) fn key_of_form(form: &Form, parameter: &str) -> Result<ConfigKey, ApiError> {
    key(&form::canonical(form.get("namespaceId")), form.required(parameter)?)
}

pub(super) fn archive_key(index: &ConfigKey, version: &str) -> ConfigKey {
    store::key(&index.namespace, ARCHIVE_GROUP, &format!("{}:{version}", index.data_id))
}

impl Index {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    pub(super) fn of(entry: &Entry) -> Result<Self, ApiError> {
        Ok(Self { md5: entry.md5.clone(), ..store::parse(entry)? })
    }

    /// Reads the index of a skill. Fails if the skill does not exist.
    pub(super) fn read(context: &Context<'_>, key: &ConfigKey) -> Result<Self, ApiError> {
        let ConfigKey { namespace, data_id, .. } = key;
        let entry = store::find(context, key)?.ok_or_else(|| {
            ApiError::not_found(format!("skill `{data_id}` not found in namespace `{namespace}`"))
        })?;
        Self::of(&entry)
    }

    pub(super) fn version(&self, name: &str) -> Result<&Version, ApiError> {
        self.versions.iter().find(|known| known.version == name).ok_or_else(|| {
            ApiError::not_found(format!("skill `{}` has no version `{name}`", self.name))
        })
    }

    pub(super) fn labeled(&self, label: &str) -> Result<&Version, ApiError> {
        self.version(self.labels.get(label).ok_or_else(|| {
            ApiError::not_found(format!("skill `{}` has no label `{label}`", self.name))
        })?)
    }

    /// Returns the change that stores the index, or removes the index if it has no versions. The
    /// change fails with a conflict if the stored index was modified since it was read.
    pub(super) fn change(&mut self, key: ConfigKey) -> Change {
        let change = match self.versions.last() {
            Some(newest) => {
                let latest = self.labels.entry(store::LATEST.to_owned());
                latest.or_insert_with(|| newest.version.clone());
                store::put(key, store::to_text(self), "json", TAG)
            }
            None => store::remove(key),
        };
        Change { cas_md5: Some(self.md5.clone()), ..change }
    }
}
