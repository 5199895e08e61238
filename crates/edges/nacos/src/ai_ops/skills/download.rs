//! Returns the zip file of a skill: `GET /v3/client/ai/skills`, and `ai/skills/version/download` of
//! the admin and console APIs.

use super::index::{self, Index};
use crate::{
    ai_ops::store,
    operation::{Context, Operation, respond},
    wire::{
        error::ApiError,
        form::Form,
        response::{self, Response, add_header},
    },
};
use access::Action;
use base64::{Engine, engine::general_purpose::STANDARD};
use config::ConfigKey;
use http::StatusCode;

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
        Operation::new(store::guard(Action::Read, &self.key), move |context| {
            respond(self.download(context)?)
        })
    }

    fn new(key: ConfigKey, form: &Form) -> Self {
        let owned = |name| form.non_blank(name).map(str::to_owned);
        let label = form.non_blank("label").unwrap_or(store::LATEST).to_owned();
        Self { key, version: owned("version"), label, md5: owned("md5") }
    }

    fn download(&self, context: &Context<'_>) -> Result<Response, ApiError> {
        let index = Index::read(context, &self.key)?;
        let version = match &self.version {
            Some(version) => &index.version(version)?.version,
            None => &index.labeled(&self.label)?.version,
        };
        let key = index::archive_key(&self.key, version);
        let entry = store::read(context, &key)?;
        let entry = entry.ok_or_else(|| store::damaged(&key, "it is missing"))?;
        let mut response = if self.md5.as_deref() == Some(&*entry.md5) {
            response::http(StatusCode::NOT_MODIFIED, None, "")
        } else {
            let zip = STANDARD.decode(&*entry.content);
            let zip = zip.map_err(|_| store::damaged(&key, "it is not Base64"))?;
            response::http(StatusCode::OK, Some("application/zip"), zip)
        };
        let disposition = format!("attachment;filename={}.zip", self.key.data_id);
        add_header(&mut response, "content-disposition", &disposition);
        add_header(&mut response, "etag", &format!("\"{}\"", entry.md5));
        add_header(&mut response, "x-nacos-skill-md5", &entry.md5);
        add_header(&mut response, "x-nacos-skill-resolved-version", version);
        Ok(Response::Http(response))
    }
}
