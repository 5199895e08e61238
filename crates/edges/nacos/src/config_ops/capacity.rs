//! Number of configs in a group or namespace, in the format of Nacos's quotas:
//! `GET /v1/cs/capacity`, `/v3/admin/cs/capacity`.
//!
//! The response contains Nacos's default limits. Trine does not enforce them, and by default
//! neither does Nacos. Requests to change them are refused, because the change would have no
//! effect.

use super::fields::tenant_of_form;
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        api::Api,
        error::ApiError,
        form::{self, Form},
    },
};
use access::Resource;
use base::Consistency;
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug)]
enum ShowCapacity {
    /// Counts the configs of a group, in all namespaces.
    Group(Arc<str>),
    /// Counts the configs of a namespace.
    Namespace {
        id: Arc<str>,
        /// Namespace as the client wrote it.
        tenant: String,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Capacity<'a> {
    id: &'a str,
    quota: u32,
    usage: usize,
    max_size: u32,
    max_aggr_count: u32,
    max_aggr_size: u32,
    gmt_create: Option<&'a str>,
    gmt_modified: Option<&'a str>,
    /// The group or the namespace. The JSON field has the same name as the request parameter.
    #[serde(flatten)]
    scope: BTreeMap<&'static str, &'a str>,
}

/// Names of the parameters for the group and the namespace.
fn parameter_names(api: Api) -> (&'static str, &'static str) {
    (api.name("group", "groupName"), api.name("tenant", "namespaceId"))
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let (group, namespace) = parameter_names(form.api);
    let tenant = tenant_of_form(form).filter(|tenant| !tenant.trim().is_empty());
    match (tenant, form.non_blank(group)) {
        (Some(tenant), _) => {
            let (id, tenant) = (form::canonical(Some(tenant)), tenant.to_owned());
            Ok(ShowCapacity::Namespace { id, tenant }.into_operation())
        }
        (None, Some(group)) => Ok(ShowCapacity::Group(group.into()).into_operation()),
        (None, None) => Err(ApiError::caused(format!("{group} or {namespace} is needed"))),
    }
}

impl ShowCapacity {
    /// Requires the permission to read all counted configs. The configs of a group are counted in
    /// all namespaces, so the caller needs the permission for this group in every namespace.
    fn into_operation(self) -> Operation {
        let all = || "*".into();
        let (namespace, group) = match &self {
            Self::Group(group) => (all(), group.clone()),
            Self::Namespace { id, .. } => (id.clone(), all()),
        };
        let scope = Resource::Config { namespace, group, data_id: all() };
        let guard = Guard::read(scope, Consistency::Stale);
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let (group_name, namespace_name) = parameter_names(context.transport.api());
        let (scope, usage) = match self {
            Self::Group(group) => {
                let in_group = |entry: &config::Entry| entry.key.group == *group;
                let usage = context.views.configs(None, &in_group, 0, 0).count;
                ((group_name, &**group), usage)
            }
            Self::Namespace { id, tenant } => {
                ((namespace_name, &**tenant), context.views.config_count(id))
            }
        };
        respond(context.transport.data(Capacity {
            id: "0",
            quota: 200,
            usage,
            max_size: 102_400,
            max_aggr_count: 10_000,
            max_aggr_size: 1_024,
            gmt_create: None,
            gmt_modified: None,
            scope: BTreeMap::from([scope]),
        }))
    }
}
