//! Shows one instance: `GET /v1/ns/instance`, `/v2/ns/instance`, `/v3/admin/ns/instance`.

use super::fields::{read_address, read_guard};
use crate::{
    operation::{Context, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::Form,
        response::Response,
        service_info::{self, Host},
    },
};
use edge::Views;
use naming::{Instance, InstanceAddress, ServiceKey};
use serde::Serialize;
use std::{collections::BTreeMap, sync::Arc};

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let (service, address) = (form.service()?, read_address(form)?);
    Ok(Operation::new(read_guard(&service), move |context| show(context, &service, &address)))
}

fn show(context: &Context<'_>, service: &ServiceKey, address: &InstanceAddress) -> Next {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct InstanceInfo<'a> {
        #[serde(skip_serializing_if = "Option::is_none")]
        service: Option<&'a str>,
        /// Same value as `service`, under the field name that v2 uses.
        #[serde(skip_serializing_if = "Option::is_none")]
        service_name: Option<&'a str>,
        ip: &'a str,
        port: u16,
        cluster_name: &'a str,
        weight: f64,
        healthy: bool,
        instance_id: &'a str,
        metadata: &'a BTreeMap<Arc<str>, Arc<str>>,
    }
    let instance = find_instance(context.views, service, address)?;
    let grouped_name = service.grouped_name();
    if context.transport.api().is_v3() {
        let host = Host::with_client_id(&grouped_name, &instance, instance.healthy);
        return respond(Response::json(&host));
    }
    respond(Response::json(&InstanceInfo {
        service: Some(&*grouped_name).filter(|_| !context.transport.has_envelope()),
        service_name: Some(&*grouped_name).filter(|_| context.transport.has_envelope()),
        ip: &instance.ip,
        port: instance.port,
        cluster_name: &instance.cluster_name,
        weight: instance.weight,
        healthy: instance.healthy,
        instance_id: &service_info::instance_id(&grouped_name, &instance),
        metadata: &instance.metadata,
    }))
}

/// Finds the instance at an address. If there is none, returns an error with Nacos's text.
pub(crate) fn find_instance(
    views: &dyn Views,
    service: &ServiceKey,
    address: &InstanceAddress,
) -> Result<Arc<Instance>, ApiError> {
    let view = views.service(service);
    let in_cluster = view.iter().flat_map(|view| view.instances.iter());
    let mut in_cluster =
        in_cluster.filter(|instance| instance.cluster_name == address.cluster_name).peekable();
    if in_cluster.peek().is_none() {
        let (cluster, grouped_name) = (&address.cluster_name, service.grouped_name());
        return Err(ApiError::not_found(format!(
            "no ips found for cluster {cluster} in service {grouped_name}"
        )));
    }
    let found =
        in_cluster.find(|instance| instance.ip == address.ip && instance.port == address.port);
    found.cloned().ok_or_else(|| ApiError::not_found("no matched ip found!".to_owned()))
}
