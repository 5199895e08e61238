//! Updates the settings of a Nacos cluster, that is, of the instances of a service that share a
//! cluster name: `PUT /v1/ns/cluster`.
//!
//! The health checker applies to persistent instances. Each instance is checked by one node (see the `naming` crate). The
//! health status can be set through the API only if the checker is `NONE` (see module `health`).

use super::fields::{success_response, write_guard};
use crate::{
    operation::{Next, Operation, Step, check, respond},
    wire::{error::ApiError, form::Form, json},
};
use edge::ask;
use naming::{Checker, ClusterSettings, ServiceKey};
use serde::{Deserialize, Serialize};

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    let required = |name| form.non_blank(name).ok_or_else(|| ApiError::required(name));
    required("clusterName")?;
    let cluster_name = form.cluster_name()?;
    let service = form.service()?;
    let check_port = check::port(required("checkPort")?.parse().ok())?;
    required("useInstancePort4Check")?;
    let checks_instance_port = form.flag("useInstancePort4Check", true)?;
    let checker = checker(required("healthChecker")?)?;
    let metadata = form.metadata()?.unwrap_or_default();
    let settings = ClusterSettings { checker, check_port, checks_instance_port, metadata };
    Ok(Operation::new(write_guard(&service), move |_| {
        let change =
            ask::naming::UpdateCluster { service: service.clone(), cluster_name, settings };
        Step::ask(change, |_, ()| confirm_when_listed(service))
    }))
}

/// Responds when the list of the service shows the change. A refusal to wait is ignored, because the change is stored.
fn confirm_when_listed(service: ServiceKey) -> Next {
    Step::try_ask(ask::naming::Clusters { service }, |context, _| {
        respond(success_response(context.transport, ""))
    })
}

fn checker(text: &str) -> Result<Checker, ApiError> {
    #[derive(Default, Deserialize)]
    #[serde(rename_all = "camelCase", default)]
    struct CheckerParameter {
        #[serde(deserialize_with = "json::text")]
        r#type: Option<String>,
        #[serde(deserialize_with = "json::text")]
        path: Option<String>,
        #[serde(deserialize_with = "json::text")]
        headers: Option<String>,
        #[serde(deserialize_with = "json::number")]
        expected_response_code: Option<f64>,
    }
    let parameter: CheckerParameter = json::read_polymorphic(text.as_bytes())
        .map_err(|error| ApiError::plain(format!("Param 'healthChecker' is illegal: {error}")))?;
    match parameter.r#type.as_deref() {
        Some("NONE") => Ok(Checker::None),
        Some("TCP") => Ok(Checker::Tcp),
        Some("HTTP") => {
            let code = parameter.expected_response_code.unwrap_or(200.0);
            if !(100.0..=599.0).contains(&code) {
                return Err(ApiError::plain(
                    "Param 'healthChecker' is illegal: expectedResponseCode is no HTTP status.",
                ));
            }
            Ok(Checker::Http {
                path: parameter.path.unwrap_or_default().into(),
                headers: parameter.headers.unwrap_or_default().into(),
                expected_code: code as u16,
            })
        }
        Some("MYSQL") => Err(ApiError::unsupported("not served yet: the health checker MYSQL")),
        Some(_) | None => Err(ApiError::plain(
            "Param 'healthChecker' is illegal: its type is one of HTTP, NONE, TCP.",
        )),
    }
}

/// JSON format of a health checker.
#[derive(Serialize)]
#[serde(tag = "type")]
pub(crate) enum CheckerInfo<'a> {
    #[serde(rename = "NONE")]
    None {},
    #[serde(rename = "TCP")]
    Tcp {},
    #[serde(rename = "HTTP", rename_all = "camelCase")]
    Http { path: &'a str, headers: &'a str, expected_response_code: u16 },
}

impl<'a> CheckerInfo<'a> {
    pub(crate) fn of(checker: &'a Checker) -> Self {
        match checker {
            Checker::None => Self::None {},
            Checker::Tcp => Self::Tcp {},
            Checker::Http { path, headers, expected_code } => {
                Self::Http { path, headers, expected_response_code: *expected_code }
            }
        }
    }
}
