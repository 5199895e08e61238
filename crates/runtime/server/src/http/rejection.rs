//! Responses to requests that are refused before a session gets them.

use super::{plain::text_response, request_body::BodyError, response_body::ResponseBody};
use api_types::Problem;
use base::Limit;
use http::{HeaderValue, Method, Response, StatusCode, header};
use std::fmt::Display;

/// Reason to refuse a request. The connection cannot be used again, because the rest of the request
/// is not read.
#[derive(Debug)]
pub(crate) struct Rejection {
    pub(crate) status: StatusCode,
    /// Short, stable error code for the `application/problem+json` response.
    code: &'static str,
    why: String,
    next: &'static str,
}

impl Rejection {
    /// The header lines are too long.
    pub(crate) fn of_head(bytes_max: usize, fields_max: usize) -> Self {
        Self {
            status: StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            code: "too-large",
            why: format!("the header lines are over {bytes_max} bytes, or more than {fields_max}"),
            next: "send less, or raise `--limits-header-size` of the server",
        }
    }

    /// The client must use TLS.
    pub(crate) fn without_tls() -> Self {
        Self {
            status: StatusCode::BAD_REQUEST,
            code: "tls-required",
            why: "this server needs TLS".to_owned(),
            next: "use https, or `--tls-plaintext allow` of the server",
        }
    }

    /// The body could not be read. `limit` names the setting that `bytes_max` comes from.
    pub(crate) fn of_body(error: BodyError, bytes_max: usize, limit: Limit) -> Self {
        let (status, code, why, next) = match error {
            BodyError::TooLarge => {
                let next = match limit {
                    nacos::limits::CONFIG_BODY => {
                        "split the config, or raise `--limits-config-body` and `--limits-config-content` of the server \
                         (up to 10MiB for a config)"
                    }
                    _ => "send less, or raise `--limits-request-body` of the server",
                };
                let why = format!("the body is over {bytes_max} bytes");
                return Self {
                    status: StatusCode::PAYLOAD_TOO_LARGE,
                    code: "too-large",
                    why,
                    next,
                };
            }
            BodyError::TooSlow => (
                StatusCode::REQUEST_TIMEOUT,
                "timeout",
                "the body arrived too slowly",
                "send it again, or raise `--limits-body-timeout` of the server",
            ),
            BodyError::OverBudget => (
                StatusCode::SERVICE_UNAVAILABLE,
                "overloaded",
                "too many bodies are sent at once",
                "try again in a moment",
            ),
            BodyError::Aborted => {
                (StatusCode::BAD_REQUEST, "invalid", "the body is incomplete", "send it again")
            }
        };
        Self { status, code, why: why.to_owned(), next }
    }

    /// The connection exceeds a limit, and was accepted only for probes and metrics.
    pub(crate) fn too_many_connections() -> Self {
        Self {
            status: StatusCode::SERVICE_UNAVAILABLE,
            code: "overloaded",
            why: "too many connections".to_owned(),
            next: "retry in a moment, or use another node",
        }
    }

    /// The node is stopping.
    pub(crate) fn stopping() -> Self {
        Self {
            status: StatusCode::SERVICE_UNAVAILABLE,
            code: "stopping",
            why: "the node is stopping".to_owned(),
            next: "use another node",
        }
    }

    /// The reason in one line, for clients of the Nacos API.
    pub(crate) fn text(&self) -> String {
        format!("{}: nothing was done; {}", self.why, self.next)
    }

    /// Builds the response: `application/problem+json` if the path belongs to Trine's own API,
    /// otherwise plain text.
    pub(crate) fn response(
        &self,
        method: &Method,
        path: &str,
        node: impl Display,
    ) -> Response<ResponseBody> {
        let mut response = if api::serves(path) {
            let (status, place) = (self.status.as_u16(), format!("{method} {path} on {node}"));
            let problem =
                Problem::new(status, self.code, "nothing was done", &*self.why, self.next, place);
            let body = serde_json::to_string(&problem).expect("a problem is texts and a number");
            let mut response = text_response(self.status, body);
            let kind = HeaderValue::from_static("application/problem+json");
            response.headers_mut().insert(header::CONTENT_TYPE, kind);
            response
        } else {
            text_response(self.status, self.text())
        };
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::NodeId;

    fn respond(rejection: &Rejection, path: &str) -> (String, String) {
        let response = rejection.response(&Method::PUT, path, NodeId(3));
        assert_eq!(response.status(), rejection.status);
        let kind = response.headers()[header::CONTENT_TYPE].to_str().expect("text").to_owned();
        let ResponseBody::Full(Some(body)) = response.into_body() else { panic!("no body") };
        (kind, String::from_utf8(body.into()).expect("text"))
    }

    #[test]
    fn rejection_under_v1_is_problem_report() {
        let of_body = |error| Rejection::of_body(error, 5_000, nacos::limits::CONFIG_BODY);
        for (rejection, status) in [
            (of_body(BodyError::TooLarge), 413),
            (of_body(BodyError::TooSlow), 408),
            (of_body(BodyError::OverBudget), 503),
            (Rejection::of_head(5_000, 100), 431),
            (Rejection::stopping(), 503),
        ] {
            let (kind, body) = respond(&rejection, "/v1/configs/big");
            assert_eq!(kind, "application/problem+json");
            let problem: Problem = serde_json::from_str(&body).expect("a problem report");
            assert_eq!((problem.status, &*problem.why), (status, &*rejection.why));
            assert_eq!(problem.location, "PUT /v1/configs/big on n3");
        }
    }

    #[test]
    fn rejection_of_large_body_names_limit_and_setting() {
        for (limit, setting) in [
            (nacos::limits::CONFIG_BODY, "`--limits-config-body`"),
            (nacos::limits::REQUEST_BODY, "`--limits-request-body`"),
        ] {
            let rejection = Rejection::of_body(BodyError::TooLarge, 5_000, limit);
            let (kind, text) = respond(&rejection, "/nacos/v1/cs/configs");
            assert!(kind.starts_with("text/plain"), "{kind}");
            assert!(text.contains("over 5000 bytes") && text.contains(setting), "{text}");
        }
    }
}
