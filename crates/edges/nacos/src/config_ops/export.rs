//! Exports configs as an archive: `GET /v1/cs/configs?exportV2=true`, or `export=true` for the
//! older format; `/v3/admin/cs/config/export`, `/v3/console/cs/config/export2`.

use super::fields::{namespace_of_ids, resource, tenant_of_form};
use crate::{
    operation::{Context, Guard, Next, Operation, Step, check, filter::Filter, respond},
    wire::{
        dates,
        error::ApiError,
        form::{self, Form},
        response::{self, Response},
    },
};
use access::{Action, Resource};
use base::Consistency;
use config::Entry;
use edge::{ArchiveFormat, EXPORT_CONFIGS_MAX, ask, check_importable, config_files};
use http::StatusCode;
use std::{collections::BTreeSet, sync::Arc};

#[derive(Debug)]
struct ExportConfigs {
    /// `None` means all namespaces, which is only possible with `ids`.
    namespace: Option<Arc<str>>,
    group: Filter,
    data_id: Filter,
    app_name: Filter,
    /// Ids of the configs to export. If empty, the filters select the configs.
    ids: BTreeSet<u64>,
    scope: Resource,
    old_format: bool,
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let ids = form.joined("ids");
    let ids = ids.split(',').map(str::trim);
    let ids: Result<BTreeSet<u64>, _> = ids.filter(|id| !id.is_empty()).map(str::parse).collect();
    let ids = ids.map_err(|_| ApiError::caused("invalid ids : numbers are taken"))?;
    let (group, data_id) =
        (form.non_blank(form.api.name("group", "groupName")), form.non_blank("dataId"));
    let or_all = |name: Option<&str>| name.unwrap_or("*").into();
    let namespace = form::canonical(tenant_of_form(form));
    check::namespace(&namespace)?;
    let filter = if form.api.is_v3() { Filter::blurred } else { Filter::accurate };
    Ok(ExportConfigs {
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
    }
    .into_operation())
}

impl ExportConfigs {
    /// If configs are selected by id, this requires only a login, because their keys are not known
    /// yet. `run` then checks the permission for each config.
    fn into_operation(self) -> Operation {
        let resources = if self.ids.is_empty() { vec![self.scope.clone()] } else { Vec::new() };
        let guard = Guard::all(Action::Read, resources, Consistency::Linearizable);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let matches = |entry: &Entry| self.matches(entry);
        let found =
            context.views.configs(self.namespace.as_deref(), &matches, 0, EXPORT_CONFIGS_MAX);
        if !self.ids.is_empty() {
            for entry in &found.items {
                context.authorize(Action::Read, &resource(&entry.key))?;
            }
        }
        let format = if self.old_format { ArchiveFormat::Old } else { ArchiveFormat::Current };
        let files =
            config_files(&found, format).map_err(|error| ApiError::caused(error.to_string()))?;
        let time = dates::digits(context.now.unix_ms);
        Step::ask(ask::host::Pack { files }, move |context, archive| {
            check_importable(&archive, context.facts.limits.config_body_bytes_max)
                .map_err(|error| ApiError::caused(error.to_string()))?;
            let kind = Some("application/octet-stream");
            let mut response = response::http(StatusCode::OK, kind, archive);
            let name = format!("attachment;filename=nacos_config_export_{time}.zip");
            response::add_header(&mut response, "content-disposition", &name);
            response::add_header(&mut response, "cache-control", "no-store");
            respond(Response::Http(response))
        })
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
