//! Exports configs as an archive: `GET /v1/cs/configs?exportV2=true`, or `export=true` for the older format;
//! `/v3/admin/cs/config/export`, `/v3/console/cs/config/export2`.

use super::fields::{namespace_of_ids, resource, tenant_of_form};
use crate::{
    operation::{
        Context, Event, Operate, Operation, Requirement, Step, check, fail, filter::Filter,
    },
    wire::{
        dates,
        error::{ApiError, ErrorFormat},
        form::{self, Form},
        response::{self, Response},
    },
};
use access::{Action, Resource};
use base::Consistency;
use config::Entry;
use edge::{ArchiveFormat, EXPORT_CONFIGS_MAX, config_files};
use http::StatusCode;
use std::{collections::BTreeSet, sync::Arc};

#[derive(Debug)]
pub(crate) struct ExportConfigs {
    /// `None` means all namespaces, which is only possible with `ids`.
    namespace: Option<Arc<str>>,
    group: Filter,
    data_id: Filter,
    app_name: Filter,
    /// Ids of the configs to export. If empty, the filters select the configs.
    ids: BTreeSet<u64>,
    scope: Resource,
    old_format: bool,
    unix_ms: u64,
}

impl ExportConfigs {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let ids = form.joined("ids");
        let ids = ids.split(',').map(str::trim);
        let ids: Result<BTreeSet<u64>, _> =
            ids.filter(|id| !id.is_empty()).map(str::parse).collect();
        let ids = ids.map_err(|_| ApiError::caused("invalid ids : numbers are taken"))?;
        let (group, data_id) =
            (form.non_blank(form.api.name("group", "groupName")), form.non_blank("dataId"));
        let or_all = |name: Option<&str>| name.unwrap_or("*").into();
        let namespace = form::canonical(tenant_of_form(form));
        check::namespace(&namespace)?;
        let filter = if form.api.is_v3() { Filter::blurred } else { Filter::accurate };
        Ok(Self {
            scope: Resource::Config {
                namespace: namespace.clone(),
                group: or_all(group),
                data_id: or_all(data_id),
            },
            namespace: if ids.is_empty() {
                Some(namespace)
            } else {
                namespace_of_ids(tenant_of_form(form))
            },
            group: filter(group.unwrap_or_default()),
            data_id: filter(data_id.unwrap_or_default()),
            app_name: filter(form.non_blank("appName").unwrap_or_default()),
            ids,
            old_format: !form.api.is_v3() && !form.flag("exportV2", false)?,
            unix_ms: 0,
        }
        .into())
    }

    fn matches(&self, entry: &Entry) -> bool {
        if !self.ids.is_empty() {
            return self.ids.contains(&entry.created.0);
        }
        self.group.matches(&entry.key.group)
            && self.data_id.matches(&entry.key.data_id)
            && self.app_name.matches(&entry.details.app_name)
    }
}

impl Operate for ExportConfigs {
    /// If configs are selected by id, this requires only a login, because their keys are not known yet. `run` then checks the
    /// permission for each config.
    fn requirement(&self) -> Requirement {
        let resources = if self.ids.is_empty() { vec![self.scope.clone()] } else { Vec::new() };
        let consistency = Consistency::Linearizable;
        Requirement::Permission { action: Action::Read, resources, consistency }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        self.unix_ms = context.now.unix_ms;
        let namespace = self.namespace.as_deref();
        let matches = |entry: &Entry| self.matches(entry);
        let found = context.views.configs(namespace, &matches, 0, EXPORT_CONFIGS_MAX);
        let (access, principal) = (context.views.access(), context.principal);
        let denied = |entry: &Arc<Entry>| {
            access.allows(principal, Action::Read, &resource(&entry.key)).is_err()
        };
        if !self.ids.is_empty() && found.items.iter().any(denied) {
            return Step::Fail(ApiError::forbidden("authorization failed!"));
        }
        let format = if self.old_format { ArchiveFormat::Old } else { ArchiveFormat::Current };
        match config_files(&found, format) {
            Ok(files) => Step::Request(edge::HostRequest::Pack(files).into()),
            Err(error) => {
                let (format, status) = (ErrorFormat::Caused, StatusCode::BAD_REQUEST);
                Step::Fail(ApiError::new(format, status, 400, error.to_string()))
            }
        }
    }

    fn resume(&mut self, _: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Host(edge::HostReply::Packed(archive))) => {
                let kind = Some("application/octet-stream");
                let mut response = response::http(StatusCode::OK, kind, archive);
                let time = dates::digits(self.unix_ms);
                let name = format!("attachment;filename=nacos_config_export_{time}.zip");
                response::add_header(&mut response, "content-disposition", &name);
                response::add_header(&mut response, "cache-control", "no-store");
                Step::Respond(Response::Http(response))
            }
            event => fail(event),
        }
    }
}
