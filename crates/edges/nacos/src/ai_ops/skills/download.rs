//! Returns the zip file of a skill: `GET /v3/client/ai/skills`, and `ai/skills/version/download` of
//! the admin and console APIs.

use super::index::{self, Index};
use crate::{
    ai_ops::store,
    operation::{Context, Next, Operation, Step, respond},
    wire::{
        error::ApiError,
        form::Form,
        response::{self, Response, add_header},
    },
};
use access::Action;
use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use config::{ConfigKey, Entry};
use edge::Compute;
use http::StatusCode;
use std::sync::Arc;

/// Longer archives are decoded on a worker thread, so that other connections do not wait.
const INLINE_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
struct DownloadSkill {
    key: ConfigKey,
    /// Requested version. If it is set, `label` is ignored.
    version: Option<String>,
    label: String,
    /// MD5 of the archive that the client already has, taken from an earlier response. If the
    /// archive is unchanged, the response is 304. The MD5 is computed over the stored Base64 text,
    /// not over the zip file.
    md5: Option<String>,
}

pub(crate) fn from_client(form: &Form) -> Result<Operation, ApiError> {
    Ok(DownloadSkill::new(index::key_of_form(form, "name")?, form).into_operation())
}

pub(crate) fn from_admin(form: &Form) -> Result<Operation, ApiError> {
    Ok(DownloadSkill::new(index::key_of_form(form, "skillName")?, form).into_operation())
}

impl DownloadSkill {
    fn into_operation(self) -> Operation {
        Operation::new(store::guard(Action::Read, &self.key), move |context| self.run(context))
    }

    fn new(key: ConfigKey, form: &Form) -> Self {
        let owned = |name| form.non_blank(name).map(str::to_owned);
        let label = form.non_blank("label").unwrap_or(store::LATEST).to_owned();
        Self { key, version: owned("version"), label, md5: owned("md5") }
    }

    fn run(self, context: &Context<'_>) -> Next {
        let index = Index::read(context, &self.key)?;
        let version = match &self.version {
            Some(version) => index.version(version)?.version.clone(),
            None => index.labeled(&self.label)?.version.clone(),
        };
        let key = index::archive_key(&self.key, &version);
        let entry = store::read(context, &key)?;
        let entry = entry.ok_or_else(|| store::damaged(&key, "it is missing"))?;
        if self.md5.as_deref() == Some(&*entry.md5) {
            let response = response::http(StatusCode::NOT_MODIFIED, None, "");
            return self.respond(response, &entry, &version);
        }
        let text = Arc::clone(&entry.content);
        if text.len() <= INLINE_BYTES_MAX {
            return self.send(decode(&text), &entry, &version);
        }
        Step::ask(Compute::new(move |_| decode(&text)), move |_, zip| {
            self.send(zip, &entry, &version)
        })
    }

    fn send(&self, zip: Option<Bytes>, entry: &Entry, version: &str) -> Next {
        let zip = zip.ok_or_else(|| store::damaged(&entry.key, "it is not Base64"))?;
        self.respond(response::http(StatusCode::OK, Some("application/zip"), zip), entry, version)
    }

    fn respond(&self, mut response: http::Response<Bytes>, entry: &Entry, version: &str) -> Next {
        let disposition = format!("attachment;filename={}.zip", self.key.data_id);
        add_header(&mut response, "content-disposition", &disposition);
        add_header(&mut response, "etag", &format!("\"{}\"", entry.md5));
        add_header(&mut response, "x-nacos-skill-md5", &entry.md5);
        add_header(&mut response, "x-nacos-skill-resolved-version", version);
        respond(Response::Http(response))
    }
}

fn decode(text: &str) -> Option<Bytes> {
    STANDARD.decode(text).ok().map(Bytes::from)
}
