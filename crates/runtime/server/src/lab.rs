//! Routes under `/v1/lab/`, which the program adds to a server. `trine server` adds none.
//!
//! This module protects them like the rest of `/v1`: it limits the body, refuses web pages of other
//! origins, and admits only administrators if the server requires a login. [`LabListener`] serves
//! the same routes on a port that belongs to no node.

mod balancer;
mod listener;

pub use balancer::RedisBalancer;
pub use listener::{LabListener, LabNode};

use crate::http::{connection::SharedState, response_body::ResponseBody, web_console::respond};
use access::{Denial, DeniedRequest};
use api_types::Problem;
use bytes::Bytes;
use edge::Login;
use http::{HeaderMap, HeaderValue, Method, Response, StatusCode, header, request};
use std::{net::IpAddr, pin::Pin, sync::Arc};

const PREFIX: &str = "/v1/lab/";

/// Handler of all requests under `/v1/lab/`.
pub trait LabRoutes: Send + Sync {
    /// Answers a request that has passed all checks. The future is dropped if the client
    /// disconnects.
    fn handle(self: Arc<Self>, request: LabRequest) -> LabFuture;
}

/// Future of a JSON document, which is sent with status 200.
pub type LabFuture = Pin<Box<dyn Future<Output = Result<String, LabError>> + Send>>;

/// A request under `/v1/lab/`.
#[derive(Debug)]
pub struct LabRequest {
    /// Method of the request. `HEAD` arrives as `GET`.
    pub method: Method,
    /// Path after `/v1/lab/`.
    pub path: String,
    /// At most `Limits::request_body_bytes_max` bytes.
    pub body: Bytes,
}

/// An error, which is sent as `application/problem+json`.
#[derive(Debug)]
pub struct LabError(Box<Problem>);

impl LabError {
    /// Creates an error. `code` is one of `docs/reference/errors.md`.
    pub fn new(
        status: u16,
        code: &str,
        what: impl Into<String>,
        why: impl Into<String>,
        next: impl Into<String>,
    ) -> Self {
        Self(Box::new(Problem::new(status, code, what, why, next, "")))
    }

    fn response(mut self, head: &request::Parts) -> Response<ResponseBody> {
        self.0.location = format!("{} {} on the lab", head.method, head.uri.path());
        let status = StatusCode::from_u16(self.0.status).expect("errors have a valid status");
        let body = serde_json::to_string(&self.0).expect("a problem is texts and a number");
        let mut response = json_response(status, "application/problem+json", body);
        if status == StatusCode::UNAUTHORIZED {
            let scheme = HeaderValue::from_static("Bearer");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, scheme);
        }
        response
    }
}

impl LabRequest {
    /// Parses the body.
    ///
    /// # Errors
    /// With status 400, if the body is no JSON of this type.
    pub fn json<T: serde::de::DeserializeOwned>(&self) -> Result<T, LabError> {
        serde_json::from_slice(&self.body).map_err(|error| {
            let next = "correct the JSON document, and send it again";
            LabError::new(400, "invalid", "the body is invalid", error.to_string(), next)
        })
    }

    /// Error for a method and path that the handler does not know.
    #[must_use]
    pub fn not_found(&self) -> LabError {
        let why = format!("the lab has no route {} {PREFIX}{}", self.method, self.path);
        LabError::new(404, "not-found", "there is no such route", why, "check method and path")
    }
}

/// Whether the path belongs to the lab.
pub(crate) fn serves(path: &str) -> bool {
    path.starts_with(PREFIX)
}

/// Answers a request whose origin is allowed. `node` decides who may use the lab; without one,
/// there are no users.
pub(crate) async fn serve(
    routes: Arc<dyn LabRoutes>,
    node: Option<&SharedState>,
    client: IpAddr,
    head: &request::Parts,
    body: Bytes,
) -> Response<ResponseBody> {
    let answer = async {
        node.map_or(Ok(()), |node| authorize(node, client, head))?;
        check_query(head.uri.query().unwrap_or_default())?;
        let method = if head.method == Method::HEAD { Method::GET } else { head.method.clone() };
        let path = head.uri.path()[PREFIX.len()..].to_owned();
        routes.handle(LabRequest { method, path, body }).await
    };
    match answer.await {
        Ok(json) => json_response(StatusCode::OK, "application/json", json),
        Err(error) => error.response(head),
    }
}

/// Admits everybody if the node requires no login, and otherwise only administrators.
fn authorize(node: &SharedState, client: IpAddr, head: &request::Parts) -> Result<(), LabError> {
    if node.login == Login::Open {
        return Ok(());
    }
    let checked = match bearer_token(&head.headers) {
        Some(token) => node.host.views.check_administrator(node.clock.now(), token),
        None => Err((Denial::NoCredential, Arc::default())),
    };
    let Err((denial, user)) = checked else { return Ok(()) };
    let client = client.to_canonical().to_string();
    let denied = DeniedRequest::new(denial, &user, &client, head.uri.path());
    node.host.denials.record(node.clock.now(), denied, "");
    let next = "log in as an administrator with `trine login`";
    Err(if denial == Denial::NoRight {
        let why = format!("{user} is no administrator");
        LabError::new(403, "forbidden", "no permission to use the lab", why, next)
    } else {
        let why = "the request has no valid token";
        LabError::new(401, "unauthenticated", "a login is required", why, next)
    })
}

fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Refuses all parameters except `node`, which every read of `/v1` can have. All nodes share one
/// lab, so it changes nothing.
fn check_query(query: &str) -> Result<(), LabError> {
    let mut names = query.split('&').filter_map(|pair| pair.split('=').next());
    let Some(name) = names.find(|name| !["", "node"].contains(name)) else { return Ok(()) };
    let why = format!("the lab has no parameter `{name}`");
    Err(LabError::new(400, "invalid", "the query is invalid", why, "leave it out"))
}

fn json_response(status: StatusCode, kind: &'static str, json: String) -> Response<ResponseBody> {
    let mut response = respond(status, json.into());
    for (name, value) in [
        (header::CONTENT_TYPE, kind),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}
