//! Beat of an instance that was registered over HTTP: `PUT /v1/ns/instance/beat`.
//!
//! A full beat contains the whole instance, and registers the instance if it is unknown. A light beat contains only the
//! instance's address.

use super::fields::resource;
use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, check, fail},
    wire::{
        error::{ApiError, ErrorCode, ErrorFormat},
        form::Form,
        json,
        response::Response,
        service_info::cluster_or_default,
    },
};
use http::StatusCode;
use naming::{ClientId, Instance, Reply, Request, ServiceKey};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Code for an accepted beat.
const BEAT_ACCEPTED: u16 = 10_200;
/// Code for an unknown instance, which the client must register again.
const UNKNOWN_INSTANCE: u16 = 20_404;

#[derive(Debug)]
pub(crate) struct Beat {
    pub(crate) service: ServiceKey,
    pub(crate) full: Option<Instance>,
    ip: Arc<str>,
    port: u16,
    cluster_name: Arc<str>,
    format: BeatFormat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BeatFormat {
    /// JSON object with a code.
    Json,
    /// The plain text `ok`, or an error in the format of the v3 API.
    V3,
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

impl Beat {
    /// Like v1, but the service name must include the group.
    pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
        let name = form.non_blank("serviceName").ok_or_else(|| ApiError::missing("serviceName"))?;
        if !name.contains("@@") {
            return Err(ApiError::plain(
                "Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'",
            ));
        }
        Self::from_http(form)
    }

    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let service = form.service()?;
        let full = form.non_blank("beat").map(read_beat).transpose()?;
        let (ip, port, cluster_name) = match &full {
            Some(instance) => (instance.ip.clone(), instance.port, instance.cluster_name.clone()),
            None => {
                // A light beat may lack the port. Using 0 instead is harmless, because a light beat
                // registers nothing.
                let port = form.non_blank("port").map_or(Some(0), |text| text.parse().ok());
                let ip = form.non_blank("ip").unwrap_or_default();
                (ip.into(), check::port(port)?, form.cluster_name()?)
            }
        };
        Ok(Self { service, full, ip, port, cluster_name, format: BeatFormat::Json }.into())
    }

    /// Light beat of v3: `POST /v3/client/ns/instance` with `heartBeat=true`.
    pub(crate) fn light(form: &Form) -> Result<Operation, ApiError> {
        let (service, (ip, port)) = (form.service()?, form.address()?);
        let cluster_name = form.cluster_name()?;
        Ok(Self { service, full: None, ip, port, cluster_name, format: BeatFormat::V3 }.into())
    }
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
        metadata: body.metadata,
        instance_id: None,
    })
}

impl Operate for Beat {
    fn requirement(&self) -> Requirement {
        Requirement::write(resource(&self.service))
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        Step::Request(edge::Request::Naming(Request::Beat {
            client: ClientId::Address { ip: self.ip.clone(), port: self.port },
            service: self.service.clone(),
            full: self.full.clone(),
            ip: self.ip.clone(),
            port: self.port,
            cluster_name: self.cluster_name.clone(),
        }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct BeatResponse {
            client_beat_interval: u128,
            code: u16,
            light_beat_enabled: bool,
        }
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Beat { known, .. }))
                if self.format == BeatFormat::V3 =>
            {
                if known {
                    return Step::Respond(Response::text("ok"));
                }
                // As in Nacos, the HTTP status is 200. Clients check the `code` field of the body.
                let (status, text) = (StatusCode::OK, "");
                let error = ApiError::new(ErrorFormat::Plain, status, 404, text);
                Step::Fail(error.with_code(ErrorCode::InstanceNotFound))
            }
            Event::Reply(edge::Reply::Naming(Reply::Beat { known, interval })) => {
                Step::Respond(Response::json(&BeatResponse {
                    client_beat_interval: interval.as_millis(),
                    code: if known { BEAT_ACCEPTED } else { UNKNOWN_INSTANCE },
                    light_beat_enabled: context.views.switches().light_beat,
                }))
            }
            event => fail(event),
        }
    }
}
