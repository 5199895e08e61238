//! Beat of an instance that was registered over HTTP: `PUT /v1/ns/instance/beat`.
//!
//! A full beat contains the whole instance, and registers the instance if it is unknown. A light
//! beat contains only the instance's address.

use super::fields::{read_address, write_guard};
use crate::{
    operation::{Attempt, Nacos, Operation, Step, check, respond},
    wire::{
        error::{ApiError, ErrorCode, ErrorFormat},
        form::Form,
        json,
        response::Response,
        service_info::cluster_or_default,
    },
};
use base::Duration;
use edge::{Then, ask};
use http::StatusCode;
use naming::{ClientId, Instance, InstanceAddress, ServiceKey};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Code for an accepted beat.
const BEAT_ACCEPTED: u16 = 10_200;
/// Code for an unknown instance, which the client must register again.
const UNKNOWN_INSTANCE: u16 = 20_404;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct BeatResponse {
    client_beat_interval: u128,
    code: u16,
    light_beat_enabled: bool,
}

/// JSON in the `beat` parameter.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    #[serde(deserialize_with = "json::text")]
    ip: Option<String>,
    #[serde(deserialize_with = "json::number")]
    port: Option<f64>,
    #[serde(deserialize_with = "json::text")]
    cluster: Option<String>,
    #[serde(deserialize_with = "json::number")]
    weight: Option<f64>,
    #[serde(deserialize_with = "json::texts")]
    metadata: BTreeMap<Arc<str>, Arc<str>>,
}

/// Like v1, but the service name must include the group.
pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    let name = form.non_blank("serviceName").ok_or_else(|| ApiError::missing("serviceName"))?;
    if !name.contains("@@") {
        return Err(ApiError::plain(
            "Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'",
        ));
    }
    from_http(form)
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let service = form.service()?;
    let full = form.non_blank("beat").map(read_beat).transpose()?;
    let address = match &full {
        Some(instance) => InstanceAddress::of(instance),
        None => {
            // A light beat may lack the port. Using 0 instead is harmless, because a light beat
            // registers nothing.
            let port = form.non_blank("port").map_or(Some(0), |text| text.parse().ok());
            let ip = form.non_blank("ip").unwrap_or_default();
            InstanceAddress {
                ip: ip.into(),
                port: check::port(port)?,
                cluster_name: form.cluster_name()?,
            }
        }
    };
    Ok(beat(service, address, full, |context, (known, interval)| {
        respond(Response::json(&BeatResponse {
            client_beat_interval: interval.as_millis(),
            code: if known { BEAT_ACCEPTED } else { UNKNOWN_INSTANCE },
            light_beat_enabled: context.views.switches().light_beat,
        }))
    }))
}

/// Light beat of v3: `POST /v3/client/ns/instance` with `heartBeat=true`.
pub(crate) fn light(form: &Form) -> Result<Operation, ApiError> {
    Ok(beat(form.service()?, read_address(form)?, None, |_, (known, _)| {
        if known {
            return respond(Response::text("ok"));
        }
        // As in Nacos, the HTTP status is 200. Clients check the `code` field of the body.
        let error = ApiError::new(ErrorFormat::Plain, StatusCode::OK, 404, "");
        Err(error.with_code(ErrorCode::InstanceNotFound))
    }))
}

fn read_beat(text: &str) -> Result<Instance, ApiError> {
    let body: Body = json::read(text.as_bytes()).map_err(|error| {
        let text = format!(
            "Server failed, caused: errCode: 101, errMsg: Nacos deserialize for class [com.alibaba.nacos.naming.healthcheck.RsInfo] failed, cause error[{error}].  ;caused: {error};"
        );
        ApiError::new(ErrorFormat::Framework, StatusCode::INTERNAL_SERVER_ERROR, 500, text)
    })?;
    let ip = body.ip.as_deref().unwrap_or_default().trim();
    if ip.is_empty() {
        return Err(ApiError::required("ip"));
    }
    check::ip(ip)?;
    let port = body.port.unwrap_or_default();
    let port = check::port((port.fract() == 0.0).then_some(port as i64))?;
    let cluster_name = cluster_or_default(body.cluster.as_deref());
    check::cluster(&cluster_name)?;
    check::metadata(&body.metadata)?;
    Ok(Instance {
        ip: ip.into(),
        port,
        cluster_name,
        weight: check::weight(body.weight.unwrap_or(1.0))?,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: body.metadata.into(),
        instance_id: None,
    })
}

fn beat(
    service: ServiceKey,
    address: InstanceAddress,
    full: Option<Instance>,
    then: impl Then<Nacos, (bool, Duration)>,
) -> Operation {
    let InstanceAddress { ip, port, cluster_name } = address;
    let attempt = match full {
        Some(_) => Attempt::Register(service.clone(), (ip.clone(), port)),
        None => Attempt::Other,
    };
    let operation = Operation::new(write_guard(&service), move |_| {
        let client = ClientId::Address { ip: ip.clone(), port };
        Step::ask(ask::naming::Beat { client, service, full, ip, port, cluster_name }, then)
    });
    operation.reported_as(attempt)
}
