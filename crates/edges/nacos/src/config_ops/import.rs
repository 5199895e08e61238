//! Imports configs from an archive: `POST /v1/cs/configs?import=true` with a form that contains the archive as
//! `file`, and `cs/config/import` of v3.
//!
//! The archive is never unpacked to disk. A worker thread inspects all of it (`Archive`) before the first config is
//! published.

use super::{
    fields::{author, resource, source_user},
    transfer::{Failure, Transfer, read_policy, unrecognized_name},
};
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check},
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
use edge::{TransferItem, archived_configs};
use http::header::CONTENT_TYPE;

/// Nacos's text for a completed import.
const SUCCESS_TEXT: &str = "导入成功";

#[derive(Debug)]
pub(crate) struct ImportConfigs {
    /// `Content-Type` header of the request, needed to parse the multipart form in `body`.
    content_type: String,
    body: Bytes,
    namespace: Option<String>,
    policy: Option<String>,
    source_user: String,
    /// The archive, after its inspection.
    archive: Option<Archive>,
    transfer: Option<Transfer>,
}

impl ImportConfigs {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let kind = form.headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
        let owned = |name| form.non_blank(name).map(str::to_owned);
        Ok(Self {
            content_type: kind.unwrap_or_default().to_owned(),
            body: form.body.clone(),
            namespace: owned(form.api.name("namespace", "namespaceId")),
            policy: owned("policy"),
            source_user: source_user(form),
            archive: None,
            transfer: None,
        }
        .into())
    }

    /// Returns the uploaded archive from the multipart form, if there is one.
    fn file(&mut self) -> Result<Option<Bytes>, ApiError> {
        if self.body.is_empty() {
            return Ok(None);
        }
        let parts = multipart::read(&self.content_type, &std::mem::take(&mut self.body))?;
        let file = parts.into_iter().rfind(|part| part.name == ARCHIVE_PART);
        Ok(file.map(|file| file.content).filter(|content| !content.is_empty()))
    }

    fn plan(&mut self, context: &Context<'_>, archive: Archive) -> Result<Transfer, Box<Step>> {
        let api = context.transport.api();
        let namespace = form::canonical(self.namespace.as_deref());
        let (items, unrecognized) = archived_configs(&archive, &namespace)
            .map_err(|_| Box::new(Step::Respond(Failure::MetadataIllegal.response(api, None))))?;
        if items.is_empty() {
            let other = unrecognized.first().map(|other| {
                let name = unrecognized_name(other);
                format!("{name} is no config; configs are files GROUP/DATA_ID")
            });
            return Err(Box::new(Step::Respond(Failure::Empty.response(api, other.as_deref()))));
        }
        let access = context.views.access();
        let denied = |item: &TransferItem| {
            access.allows(context.principal, Action::Write, &resource(&item.key)).is_err()
        };
        if items.iter().any(denied) {
            return Err(Box::new(Step::Fail(ApiError::forbidden("authorization failed!"))));
        }
        let policy =
            read_policy(self.policy.as_deref()).map_err(|error| Box::new(Step::Fail(error)))?;
        let author = author(context, &self.source_user);
        self.archive = Some(archive);
        Ok(Transfer::new(policy, author, items, api, SUCCESS_TEXT).with_unrecognized(unrecognized))
    }
}

impl Operate for ImportConfigs {
    /// Requires only a login, because the configs are not known before the archive is read. `plan` checks the permission for
    /// each config.
    fn requirement(&self) -> Requirement {
        Requirement::Permission {
            action: Action::Write,
            resources: Vec::new(),
            consistency: Consistency::Linearizable,
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let api = context.transport.api();
        let file = match self.file() {
            Ok(Some(file)) => file,
            Ok(None) => return Step::Respond(Failure::Empty.response(api, None)),
            Err(error) => return Step::Fail(error),
        };
        if let Err(error) = read_policy(self.policy.as_deref()) {
            return Step::Fail(error);
        }
        let namespace = form::canonical(self.namespace.as_deref());
        if let Err(error) = check::namespace(&namespace) {
            return Step::Fail(error);
        }
        if !namespace_exists(context, &namespace) {
            return Step::Respond(Failure::NamespaceUnknown.response(api, None));
        }
        Step::Request(edge::HostRequest::Inspect(file).into())
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let api = context.transport.api();
        match event {
            Event::Reply(edge::Reply::Host(edge::HostReply::Inspected(Ok(archive)))) => {
                match self.plan(context, archive) {
                    Ok(transfer) => self.transfer = Some(transfer),
                    Err(step) => return *step,
                }
                self.continue_transfer(None)
            }
            Event::Reply(edge::Reply::Host(edge::HostReply::Inspected(Err(error)))) => {
                Step::Respond(Failure::Unreadable.response(api, Some(&error.to_string())))
            }
            event => self.continue_transfer(Some(event)),
        }
    }
}

impl ImportConfigs {
    fn continue_transfer(&mut self, event: Option<Event>) -> Step {
        let Self { archive, transfer, .. } = self;
        let content = |number| archive.as_ref().and_then(|archive| archive.content(number));
        match (transfer, event) {
            (Some(transfer), None) => transfer.next(content),
            (Some(transfer), Some(event)) => transfer.resume(event, content),
            (None, Some(event)) => crate::operation::fail(event),
            (None, None) => unreachable!("the transfer was created before"),
        }
    }
}

pub(crate) fn namespace_exists(context: &Context<'_>, namespace: &str) -> bool {
    namespace == PUBLIC_NAMESPACE || context.views.listed_namespaces().contains_key(namespace)
}
