//! The `debug` line of each HTTP and gRPC request.
//!
//! The line has the pattern of the route, and never the path or the query, because both can contain
//! secrets: an `accessToken`, a token to revoke, or a cache key that is the id of a session.
//!
//! - `user` is absent without a valid login, or if the request was rejected before its login was
//!   checked.
//! - `status` is the HTTP status. For gRPC, it is the result code of Nacos, or a gRPC status.
//! - `duration_ms` is the time until the response, or until a stream begins.
//! - If the client gave up first, the message is `request abandoned`, without a status or user.

use super::connection::HttpConnection;
use crate::{endpoint, metrics};
use access::Principal;
use http::{HeaderMap, Request};
use nacos::Payload;
use std::{net::IpAddr, time::Instant};
use tracing::{Level, Span};

/// Headers with the id of a request: that of most proxies, and two of Nacos SDKs.
const REQUEST_ID_HEADERS: [&str; 3] = ["x-request-id", "nacos-request-id", "requestid"];
/// Header of W3C Trace Context.
const TRACEPARENT: &str = "traceparent";
/// Maximum length of a logged value that the client has chosen.
const CLIENT_TEXT_BYTES_MAX: usize = 128;

/// Writes the line when it is dropped, so that a request also has one if its client gives up. While
/// the level is off, it is empty, and its methods do nothing.
pub(super) struct RequestLog(Option<Box<Line>>);

struct Line {
    node: Span,
    start: Instant,
    client: IpAddr,
    principal: Principal,
    operation: Operation,
    request_id: Option<String>,
    traceparent: Option<String>,
    /// `None` until there is a response.
    status: Option<u16>,
}

enum Operation {
    Http { method: Option<String>, route: String },
    Grpc { grpc_type: Option<String> },
}

impl RequestLog {
    pub(super) fn http<B>(connection: &HttpConnection, request: &Request<B>) -> Self {
        Self::start(connection, request.headers(), || Operation::Http {
            method: client_text(request.method().as_str()),
            route: route(request.uri().path()),
        })
    }

    pub(super) fn grpc(connection: &HttpConnection, headers: &HeaderMap) -> Self {
        Self::start(connection, headers, || Operation::Grpc { grpc_type: None })
    }

    fn start(
        connection: &HttpConnection,
        headers: &HeaderMap,
        operation: impl FnOnce() -> Operation,
    ) -> Self {
        if !tracing::enabled!(Level::DEBUG) {
            return Self(None);
        }
        let header = |name: &str| client_text(headers.get(name)?.to_str().ok()?);
        let client = connection.forwarded_address(headers).unwrap_or(connection.remote.ip());
        Self(Some(Box::new(Line {
            node: connection.shared.span.clone(),
            start: Instant::now(),
            client: client.to_canonical(),
            principal: Principal::Anonymous,
            operation: operation(),
            request_id: REQUEST_ID_HEADERS.into_iter().find_map(header),
            traceparent: header(TRACEPARENT),
            status: None,
        })))
    }

    pub(super) fn set_grpc_type(&mut self, name: &str) {
        if let Some(line) = &mut self.0 {
            line.operation = Operation::Grpc { grpc_type: client_text(name) };
        }
    }

    /// Takes the type of a gRPC message, and those ids that the headers of its call lack.
    pub(super) fn set_message(&mut self, payload: &Payload) {
        let (Some(line), Some(metadata)) = (&mut self.0, &payload.metadata) else { return };
        if line.request_id.is_none() {
            line.request_id = nacos::request_id(payload).and_then(|id| client_text(&id));
        }
        if line.traceparent.is_none() {
            line.traceparent = metadata.headers.get(TRACEPARENT).and_then(|id| client_text(id));
        }
        self.set_grpc_type(&metadata.r#type);
    }

    pub(super) fn set_principal(&mut self, principal: Principal) {
        if let Some(line) = &mut self.0 {
            line.principal = principal;
        }
    }

    /// Writes the line of a request that has a response.
    pub(super) fn finish(mut self, status: u16) {
        if let Some(line) = &mut self.0 {
            line.status = Some(status);
        }
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        let (protocol, method, route, grpc_type) = match &self.operation {
            Operation::Http { method, route } => ("http", method.as_deref(), Some(&**route), None),
            Operation::Grpc { grpc_type } => ("grpc", None, None, grpc_type.as_deref()),
        };
        let outcome = if self.status.is_some() { "answered" } else { "abandoned" };
        tracing::debug!(
            parent: &self.node,
            protocol,
            client = %self.client,
            user = Some(self.principal.name()).filter(|name| !name.is_empty()),
            method,
            route,
            "type" = grpc_type,
            status = self.status,
            duration_ms = self.start.elapsed().as_micros() as f64 / 1e3,
            request_id = self.request_id.as_deref(),
            traceparent = self.traceparent.as_deref(),
            "request {outcome}"
        );
    }
}

/// The pattern of the route that a path belongs to, or `other`.
fn route(path: &str) -> String {
    if metrics::serves(path) || path == endpoint::HEALTH_PATH {
        return path.to_owned();
    }
    let own = api::route_pattern(path).map(str::to_owned);
    own.or_else(|| nacos::route_pattern(path)).unwrap_or_else(|| "other".to_owned())
}

/// Returns the text if it is one short word of ASCII. A terminal could interpret other characters,
/// and long texts would displace other lines from the queue of the log.
fn client_text(text: &str) -> Option<String> {
    let has_valid_length = (1..=CLIENT_TEXT_BYTES_MAX).contains(&text.len());
    (has_valid_length && text.bytes().all(|byte| byte.is_ascii_graphic())).then(|| text.to_owned())
}
