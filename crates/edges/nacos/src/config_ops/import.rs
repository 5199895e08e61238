//! Imports configs from an archive: `POST /v1/cs/configs?import=true` with a form that contains the
//! archive as `file`, and `cs/config/import` of v3.
//!
//! The archive is never unpacked to disk. A worker thread inspects all of it (`Archive`) before the
//! first config is published.

use super::{
    fields::{author, resource, source_user},
    transfer::{Failure, read_policy, transfer, unrecognized_name},
};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, respond},
    wire::{
        error::ApiError,
        form::{self, ARCHIVE_PART, Form},
        multipart,
    },
};
use access::{Action, PUBLIC_NAMESPACE};
use archive::Archive;
use base::Consistency;
use bytes::Bytes;
use config::Author;
use edge::{ConfigTransfer, TransferPolicy, archived_configs, ask};
use http::header::CONTENT_TYPE;
use std::sync::Arc;

/// Nacos's text for a completed import.
const SUCCESS_TEXT: &str = "导入成功";

#[derive(Debug)]
struct ImportConfigs {
    /// `Content-Type` header of the request, needed to parse the multipart form in `body`.
    content_type: String,
    body: Bytes,
    namespace: Option<String>,
    policy: Option<String>,
    source_user: String,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let kind = form.headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let owned = |name| form.non_blank(name).map(str::to_owned);
    Ok(ImportConfigs {
        content_type: kind.unwrap_or_default().to_owned(),
        body: form.body.clone(),
        namespace: owned(form.api.name("namespace", "namespaceId")),
        policy: owned("policy"),
        source_user: source_user(form),
    }
    .into_operation())
}

impl ImportConfigs {
    /// Requires only a login, because the configs are not known before the archive is read.
    /// `import` checks the permission for each config.
    fn into_operation(self) -> Operation {
        let guard = Guard::all(Action::Write, Vec::new(), Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(self, context: &Context<'_>) -> Next {
        let api = context.transport.api();
        let Some(archive) = self.file()? else {
            return respond(Failure::Empty.response(api, None));
        };
        let policy = read_policy(self.policy.as_deref())?;
        let namespace = form::canonical(self.namespace.as_deref());
        check::namespace(&namespace)?;
        if !namespace_exists(context, &namespace) {
            return respond(Failure::NamespaceUnknown.response(api, None));
        }
        let author = author(context, &self.source_user);
        Step::ask(ask::host::Inspect { archive }, move |context, archive| match archive {
            Ok(archive) => import(context, archive, &namespace, policy, author),
            Err(error) => respond(Failure::Unreadable.response(api, Some(&error.to_string()))),
        })
    }

    /// Returns the uploaded archive from the multipart form, if there is one.
    fn file(&self) -> Result<Option<Bytes>, ApiError> {
        if self.body.is_empty() {
            return Ok(None);
        }
        let parts = multipart::read(&self.content_type, &self.body)?;
        let file = parts.into_iter().rfind(|part| part.name == ARCHIVE_PART);
        Ok(file.map(|file| file.content).filter(|content| !content.is_empty()))
    }
}

fn import(
    context: &mut Context<'_>,
    archive: Archive,
    namespace: &Arc<str>,
    policy: TransferPolicy,
    author: Author,
) -> Next {
    let api = context.transport.api();
    let (items, unrecognized) = match archived_configs(&archive, namespace) {
        Ok(found) => found,
        Err(error) => {
            return respond(Failure::MetadataIllegal.response(api, Some(&error.to_string())));
        }
    };
    if items.is_empty() {
        let other = unrecognized.first().map(|other| {
            let name = unrecognized_name(other);
            format!("{name} is no config; configs are files GROUP/DATA_ID")
        });
        return respond(Failure::Empty.response(api, other.as_deref()));
    }
    for item in &items {
        context.authorize(Action::Write, &resource(&item.key))?;
    }
    let configs = ConfigTransfer::new(policy, author, items, Some(archive));
    transfer(context, configs, unrecognized, SUCCESS_TEXT)
}

pub(crate) fn namespace_exists(context: &Context<'_>, namespace: &str) -> bool {
    namespace == PUBLIC_NAMESPACE || context.views.listed_namespaces().contains_key(namespace)
}
