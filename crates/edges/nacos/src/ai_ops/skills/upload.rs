//! Stores a zip file as the latest version of a skill: `POST ai/skills/upload` of the admin and
//! console APIs.
//!
//! A worker thread first inspects the zip file (`Archive`) for unsafe paths, links and zip bombs,
//! because clients unpack it. Before the archive is stored, its files are moved into a folder named
//! after the skill, because clients expect them there.

use super::{
    index::{self, Index, TAG, Version},
    manifest::{Manifest, shortened},
};
use crate::{
    ai_ops::{
        commit::{Plan, commit},
        store,
    },
    config_ops::fields::resource,
    operation::{Context, Guard, Next, Operation, Step},
    wire::{
        error::ApiError,
        form::{self, ARCHIVE_PART, Form},
        multipart,
        response::Response,
    },
};
use access::Action;
use base::Consistency;
use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use edge::ask;
use std::sync::Arc;

/// Maximum size of the zip file, chosen so that its Base64 encoding fits into a config.
const SKILL_BYTES_MAX: usize = 7 << 20;

#[derive(Debug)]
struct UploadSkill {
    namespace: Arc<str>,
    /// The uploaded zip file; empty if the form has no file. After the inspection, it is replaced
    /// by a copy that has all files in a folder named after the skill.
    zip: Bytes,
    version: Option<String>,
    message: String,
    /// Whether an existing version may be replaced.
    overwrites: bool,
}

/// Returns the version for an upload that specifies none: `0.0.N`, where `N` is one more than in
/// the highest existing version of this form.
fn next_version(index: &Index) -> String {
    let number = |known: &Version| known.version.strip_prefix("0.0.")?.parse::<u32>().ok();
    format!("0.0.{}", u64::from(index.versions.iter().filter_map(number).max().unwrap_or(0)) + 1)
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let parts = match form.header("content-type") {
        Some(kind) if !form.body.is_empty() => multipart::read(kind, &form.body)?,
        Some(_) | None => Vec::new(),
    };
    let file = parts.into_iter().rfind(|part| part.name == ARCHIVE_PART);
    Ok(UploadSkill {
        namespace: form::canonical(form.get("namespaceId")),
        zip: file.map(|file| file.content).unwrap_or_default(),
        version: form.non_blank("targetVersion").map(str::to_owned),
        message: shortened(form.non_blank("commitMsg").unwrap_or_default()),
        overwrites: form.flag("overwrite", false)?,
    }
    .into_operation())
}

impl UploadSkill {
    /// Requires only a login, because the skill's name is not known before the archive is read.
    /// `plan` checks the permission.
    fn into_operation(self) -> Operation {
        let guard = Guard::all(Action::Write, Vec::new(), Consistency::Linearizable);
        Operation::new(guard, move |_| self.run())
    }

    fn run(mut self) -> Next {
        let bytes = self.zip.len();
        if bytes == 0 {
            return Err(ApiError::required(ARCHIVE_PART));
        }
        if bytes > SKILL_BYTES_MAX {
            return Err(ApiError::plain(format!(
                "a skill of {bytes} bytes is over the limit of {SKILL_BYTES_MAX}: remove files from it"
            )));
        }
        Step::ask(ask::host::Inspect { archive: self.zip.clone() }, |context, archive| {
            let archive = archive.map_err(|error| ApiError::plain(error.to_string()))?;
            let manifest = Manifest::read(&archive)?;
            self.zip = manifest.repack(&archive)?;
            commit(context, move |context| self.plan(context, &manifest))
        })
    }

    fn plan(&self, context: &Context<'_>, manifest: &Manifest) -> Result<Plan, ApiError> {
        let Manifest { name, description, version, .. } = manifest;
        let key = index::key(&self.namespace, name)?;
        context.authorize(Action::Write, &resource(&key))?;
        let stored = store::find(context, &key)?;
        let mut index = stored.map_or_else(|| Ok(Index::new(name)), |entry| Index::of(&entry))?;
        let version = self.version.clone().or_else(|| version.clone());
        let version = version.unwrap_or_else(|| next_version(&index));
        store::check_version(&version)?;
        if index.version(&version).is_ok() && !self.overwrites {
            return Err(store::conflict(format!(
                "version `{version}` of skill `{name}` already exists: choose another, or set overwrite=true"
            )));
        }
        index.versions.retain(|known| known.version != version);
        store::check_version_count(index.versions.len())?;
        let content = STANDARD.encode(&self.zip);
        let archive = store::put(index::archive_key(&key, &version), content, "text", TAG);
        index.labels.insert(store::LATEST.to_owned(), version.clone());
        index.versions.push(Version {
            version,
            description: description.clone(),
            commit_msg: self.message.clone(),
            update_time: context.now.unix_ms,
        });
        Ok(Plan::new(vec![archive, index.change(key)], Response::text(name.clone())))
    }
}
