//! Liveness and readiness under Nacos's paths. They need no login, and do not reveal the version.

use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        error::ApiError,
        form::Form,
        response::{self, Response},
    },
};
use http::StatusCode;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Probe {
    Liveness,
    Readiness,
    /// `actuator/health` of Spring.
    Actuator,
    /// `/v1/cs/health`.
    ConfigCenter,
}

pub(crate) fn liveness(_: &Form) -> Result<Operation, ApiError> {
    Ok(Probe::Liveness.into_operation())
}

pub(crate) fn readiness(_: &Form) -> Result<Operation, ApiError> {
    Ok(Probe::Readiness.into_operation())
}

pub(crate) fn actuator(_: &Form) -> Result<Operation, ApiError> {
    Ok(Probe::Actuator.into_operation())
}

pub(crate) fn config_center(_: &Form) -> Result<Operation, ApiError> {
    Ok(Probe::ConfigCenter.into_operation())
}

impl Probe {
    fn into_operation(self) -> Operation {
        Operation::new(Guard::None, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let health = context.views.health();
        let unmet = (!health.is_ready).then(|| health.reason().unwrap_or(health.state.name()));
        let ok_text = if context.transport.has_envelope() { "ok" } else { "OK" };
        let status = if unmet.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let response = match (self, unmet) {
            (Self::Liveness, _) => response::http(StatusCode::OK, Some(response::TEXT), ok_text),
            (Self::Readiness, None) => response::http(status, Some(response::TEXT), ok_text),
            (Self::Readiness, Some(unmet)) => response::http(status, Some(response::TEXT), unmet),
            (Self::ConfigCenter, None) => response::http(status, Some(response::TEXT), "UP"),
            (Self::ConfigCenter, Some(unmet)) => {
                response::http(status, Some(response::TEXT), format!("DOWN:{unmet}"))
            }
            (Self::Actuator, None) => {
                response::http(status, Some(response::JSON), r#"{"status":"UP"}"#)
            }
            (Self::Actuator, Some(_)) => {
                response::http(status, Some(response::JSON), r#"{"status":"OUT_OF_SERVICE"}"#)
            }
        };
        respond(Response::Http(response))
    }
}
