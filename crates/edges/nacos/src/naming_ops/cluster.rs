//! Updates the settings of a Nacos cluster, that is, of the instances of a service that share a
//! cluster name: `PUT /v1/ns/cluster`.
//!
//! The health checker applies to persistent instances. Each instance is checked by one node (see
//! the `naming` crate). The health status can be set through the API only if the checker is `NONE`
//! (see module `health`).

use super::fields::{success_response, write_guard};
use crate::{
    http_check_request,
    operation::{Next, Operation, Step, check, respond},
    wire::{error::ApiError, form::Form, json},
};
use edge::ask;
use http::StatusCode;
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
    let settings = health_check(required("healthChecker")?, check_port, checks_instance_port)?;
    let metadata = form.metadata()?.unwrap_or_default();
    let settings = ClusterSettings { metadata, ..settings };
    Ok(Operation::new(write_guard(&service), move |_| {
        let change =
            ask::naming::UpdateCluster { service: service.clone(), cluster_name, settings };
        Step::ask(change, |_, ()| confirm_when_listed(service))
    }))
}

/// Responds when the list of the service shows the change. A refusal to wait is ignored, because
/// the change is stored.
fn confirm_when_listed(service: ServiceKey) -> Next {
    Step::try_ask(ask::naming::Clusters { service }, |context, _| {
        respond(success_response(context.transport, ""))
    })
}

/// Parses the health check of a cluster name as `PUT /v1/ns/cluster` does. `checker` is JSON.
///
/// # Errors
/// The text with which that request would be rejected.
pub fn parse_health_check(
    checker: &str,
    check_port: u16,
    checks_instance_port: bool,
) -> Result<ClusterSettings, String> {
    health_check(checker, check_port, checks_instance_port).map_err(|error| error.text.to_string())
}

/// Rejects a check that no instance could ever pass.
fn health_check(
    text: &str,
    check_port: u16,
    checks_instance_port: bool,
) -> Result<ClusterSettings, ApiError> {
    let checker = checker(text)?;
    if checker != Checker::None && !checks_instance_port && check_port == 0 {
        return Err(ApiError::plain(
            "Param 'checkPort' is illegal: port 0 cannot be checked; name a port, or set useInstancePort4Check.",
        ));
    }
    Ok(ClusterSettings { checker, check_port, checks_instance_port, ..ClusterSettings::default() })
}

fn illegal_checker(why: &str) -> ApiError {
    ApiError::plain(format!("Param 'healthChecker' is illegal: {why}."))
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
                return Err(illegal_checker("expectedResponseCode is no HTTP status"));
            }
            let expected_code = code as u16;
            if expected_code < 200 && expected_code != StatusCode::SWITCHING_PROTOCOLS {
                return Err(illegal_checker(
                    "expectedResponseCode is an interim status, which ends no response",
                ));
            }
            let path = parameter.path.unwrap_or_default();
            let headers = parameter.headers.unwrap_or_default();
            http_check_request(&path, &headers).map_err(illegal_checker)?;
            Ok(Checker::Http { path: path.into(), headers: headers.into(), expected_code })
        }
        Some("MYSQL") => Err(ApiError::unsupported("not served yet: the health checker MYSQL")),
        Some(_) | None => Err(illegal_checker("its type is one of HTTP, NONE, TCP")),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_that_can_never_pass_is_rejected() {
        let http = |field| parse_health_check(&format!(r#"{{"type":"HTTP",{field}}}"#), 0, true);
        assert!(http(r#""path":"health?at=1:2""#).is_ok());
        for field in [
            r#""path":"http://other/health""#,
            r#""path":"/a b""#,
            r#""headers":"token""#,
            r#""headers":"Content-Length:5""#,
            r#""expectedResponseCode":100"#,
        ] {
            assert!(http(field).is_err(), "{field}");
        }
        assert!(parse_health_check(r#"{"type":"TCP"}"#, 0, false).is_err());
        assert!(parse_health_check(r#"{"type":"NONE"}"#, 0, false).is_ok());
    }
}
