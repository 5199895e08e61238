//! Plain HTTP calls: the complete request body is read, then a complete response or an event stream
//! is returned.

use super::{
    body_budget::BodyShare,
    connection::HttpConnection,
    half_close::Patience,
    long_query::{self, LongQuery},
    nacos_console,
    rejection::Rejection,
    request_body::{BodyError, BodyUsage, RequestBody},
    request_log::RequestLog,
    reserve,
    response_body::{Parts, ResponseBody, StreamBody},
    web_console,
};
use crate::{
    endpoint::{self, Endpoint},
    lab, metrics,
};
use base::Limit;
use bytes::Bytes;
use host::{Arrival, Sending, StreamId};
use http::{HeaderValue, Method, Request, Response, StatusCode, Version, header};
use hyper::body::{Body as _, Incoming};
use settings::{limits::Limits, proxies};
use std::{net::IpAddr, sync::Arc};

/// Extra bytes that a request body for Trine's own API may have, in addition to the size limit for
/// a config.
const CONFIG_MARGIN_BYTES: usize = 1 << 20;

/// Maximum number of header fields. Hyper has this limit only for HTTP/1.
const FIELDS_MAX: usize = 100;

/// Paths that never require TLS, because Kubernetes has no certificate for its probes.
pub(super) const PROBES: [&str; 3] = ["/livez", "/readyz", endpoint::HEALTH_PATH];

/// Processes a request. Every response gets the freshness headers.
pub(super) async fn serve(
    connection: Arc<HttpConnection>,
    request: Request<Incoming>,
    log: &mut RequestLog,
) -> Response<ResponseBody> {
    // Copies the bytes of the path and the origin. Clones would share hyper's read buffer and keep
    // it in use, so hyper would allocate a second buffer while a long poll waits.
    let (method, path) = (request.method().clone(), request.uri().path().to_owned());
    let origin = request.headers().get(header::ORIGIN);
    let origin = origin.and_then(|origin| HeaderValue::from_bytes(origin.as_bytes()).ok());
    let is_http1 = request.version() != Version::HTTP_2;
    *connection.patience() = None;
    let mut response = respond(&connection, request, log).await.unwrap_or_else(|rejection| {
        rejection.response(&method, &path, connection.shared.host.id())
    });
    if method == Method::HEAD {
        response = without_body(response);
    }
    *connection.patience() = (is_http1 && is_event_stream(&response)).then_some(Patience::None);
    connection.shared.origin_policy.add_cors_headers(origin.as_ref(), response.headers_mut());
    connection.shared.host.views.stamp(connection.shared.clock.now(), response.headers_mut());
    response
}

/// Other responses, even downloads, are sent in full to a client that has half-closed. They never
/// pause for long, so a client that has left soon causes a write error.
fn is_event_stream(response: &Response<ResponseBody>) -> bool {
    matches!(response.body(), ResponseBody::Stream(_))
        && response.headers().get(header::CONTENT_TYPE).is_some_and(|it| it == "text/event-stream")
}

/// Removes the body of a response to HEAD. Hyper does this over HTTP/1, but not over HTTP/2.
fn without_body(response: Response<ResponseBody>) -> Response<ResponseBody> {
    let length = response.body().size_hint().exact();
    let mut response = response.map(|_| ResponseBody::Full(None));
    if let Some(length) = length {
        response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
    }
    response
}

/// Checks a request before its body is read.
fn check_head(connection: &HttpConnection, request: &Request<Incoming>) -> Result<(), Rejection> {
    let head_bytes_max = connection.shared.limits.header_bytes_max as usize;
    if header_bytes(request) > head_bytes_max || request.headers().len() > FIELDS_MAX {
        connection.shared.host.counters.reject(settings::limits::HEADER_SIZE);
        return Err(Rejection::of_head(head_bytes_max, FIELDS_MAX));
    }
    if let Some(limit) = connection.shared.exceeded_limit
        && !reserve::serves(request.uri().path())
    {
        connection.shared.host.counters.reject(limit);
        return Err(Rejection::too_many_connections());
    }
    if connection.needs_tls() && !PROBES.contains(&request.uri().path()) {
        return Err(Rejection::without_tls());
    }
    Ok(())
}

/// Serves `/primaryz` and the files of the consoles, and refuses paths that this listener does not
/// serve.
fn respond_without_session(
    connection: &Arc<HttpConnection>,
    request: &Request<Incoming>,
) -> Option<Response<ResponseBody>> {
    if connection.shared.metrics_access.is_exclusive() {
        let message = "only /metrics is served here";
        return Some(text_response(StatusCode::NOT_FOUND, message.to_owned()));
    }
    let console = connection.shared.nacos_console.as_ref();
    if let Some(response) = console.and_then(|console| console.serve(request)) {
        return Some(response);
    }
    if connection.shared.is_console_port && !nacos_console::is_console_api(request.uri().path()) {
        let message = "only the files of --nacos-console, /v3/console and /v3/auth are served here";
        return Some(text_response(StatusCode::NOT_FOUND, message.to_owned()));
    }
    if request.uri().path() == endpoint::HEALTH_PATH {
        return Some(endpoint_health(connection.shared.endpoint.as_deref()));
    }
    web_console::serves(request.uri().path()).then(|| web_console::serve(request))
}

/// Answers any method, because load balancers probe with `GET`, `HEAD` or `OPTIONS`.
fn endpoint_health(endpoint: Option<&Endpoint>) -> Response<ResponseBody> {
    match endpoint {
        Some(endpoint) if endpoint.is_up() => text_response(StatusCode::OK, "ok".to_owned()),
        Some(endpoint) => text_response(StatusCode::SERVICE_UNAVAILABLE, endpoint.problem()),
        None => {
            let message = "this node has no primary endpoint: set --listen-redis-primary";
            text_response(StatusCode::NOT_FOUND, message.to_owned())
        }
    }
}

async fn respond(
    connection: &Arc<HttpConnection>,
    request: Request<Incoming>,
    log: &mut RequestLog,
) -> Result<Response<ResponseBody>, Rejection> {
    check_head(connection, &request)?;
    if metrics::serves(request.uri().path()) {
        return Ok(metrics::serve(connection, &request).await);
    }
    if let Some(response) = respond_without_session(connection, &request) {
        return Ok(response);
    }
    let forwarded = connection.forwarded_address(request.headers());
    let (mut head, body) = request.into_parts();
    let query = head.extensions.remove::<LongQuery>().map(LongQuery::into_bytes);
    let (body, _room) = read_body(connection, forwarded, &head, query.as_ref(), body).await?;
    if head.version != Version::HTTP_2 {
        *connection.patience() = Some(Patience::of(&head, &body));
    }
    if connection.shared.proxies.rejects(&head.headers) {
        return Ok(text_response(StatusCode::FORBIDDEN, proxies::REJECTION.to_owned()));
    }
    if let Some(response) = connection.shared.origin_policy.intercept(&head) {
        return Ok(response);
    }
    if let Some(routes) = lab_routes(connection, &head) {
        let client = forwarded.unwrap_or(connection.remote.ip());
        // Boxed, so that the future of every other request stays small.
        return Ok(
            Box::pin(lab::serve(routes, Some(&connection.shared), client, &head, body)).await
        );
    }
    let body = match query {
        None => Some(body),
        Some(query) => long_query::join(query, &mut head, body),
    };
    let Some(body) = body else {
        let message = "a query of this length needs a form as body, or no body: nothing was done";
        return Ok(text_response(StatusCode::URI_TOO_LONG, message.to_owned()));
    };
    let request = Request::from_parts(head, body);
    match connection
        .call(request.body().len(), |call| Arrival::Http { call, forwarded, request })
        .await
    {
        Some(Sending::Http { response, principal, .. }) => {
            log.set_principal(principal);
            Ok(response.map(|bytes| ResponseBody::new(connection, bytes)))
        }
        Some(Sending::Events { call, response, principal }) => {
            log.set_principal(principal);
            let body = StreamBody {
                host: connection.shared.host.clone(),
                clock: connection.shared.clock,
                connection: connection.id,
                id: StreamId::Events(call),
                trailers: None,
                number: None,
                request_end: None,
                rest: Parts::default(),
                last_part_bytes: 0,
            };
            Ok(response.map(|()| ResponseBody::Stream(body)))
        }
        _ => Err(Rejection::stopping()),
    }
}

/// The routes of the lab, if there are some and the request is for them.
fn lab_routes(
    connection: &HttpConnection,
    head: &http::request::Parts,
) -> Option<Arc<dyn lab::LabRoutes>> {
    connection.shared.lab.as_ref().filter(|_| lab::serves(head.uri.path())).cloned()
}

/// Reads the body of a request. Also returns the room that it keeps until the response is ready.
async fn read_body(
    connection: &Arc<HttpConnection>,
    forwarded: Option<IpAddr>,
    head: &http::request::Parts,
    long_query: Option<&Bytes>,
    body: Incoming,
) -> Result<(Bytes, Option<BodyShare>), Rejection> {
    let (bytes_max, limit) = body_limit(&connection.shared.limits, head.uri.path());
    let mut body = RequestBody::new(body, BodyUsage::new(connection.clone(), forwarded));
    let query = long_query.map_or(head.uri.query().unwrap_or_default().as_bytes(), |it| it);
    body.usage.search_head(&head.headers, query);
    if head.version == Version::HTTP_2 {
        body.usage.count_stream(&head.headers);
    }
    let error = match body.read_all(long_query.map_or(0, Bytes::len), bytes_max).await {
        Ok(bytes) => return Ok((bytes, body.usage.finish())),
        Err(error @ BodyError::TooLarge) => body.usage.reject(limit, error),
        Err(error) => error,
    };
    // Discards the rest of the body, unless the client waits for permission to send it (`Expect`).
    // In that case, reading would make hyper send `100 Continue`.
    if !head.headers.contains_key(header::EXPECT) {
        body.linger();
    }
    Err(Rejection::of_body(error, bytes_max, limit))
}

/// Returns the maximum body length for this path, and the `Limit` under which the metrics count a
/// rejection. Trine's own API allows the size of a config plus a margin. The config plane checks
/// the size of the config itself.
pub(crate) fn body_limit(limits: &Limits, path: &str) -> (usize, Limit) {
    if lab::serves(path) {
        return (limits.request_body_bytes_max, nacos::limits::REQUEST_BODY);
    }
    if !nacos::serves(path) {
        return (limits.config_body_bytes_max + CONFIG_MARGIN_BYTES, nacos::limits::CONFIG_BODY);
    }
    let limit = if nacos::accepts_configs(path) {
        nacos::limits::CONFIG_BODY
    } else {
        nacos::limits::REQUEST_BODY
    };
    (limits.for_nacos().of_body(path), limit)
}

/// Size of all header names and values. Over HTTP/1, hyper limits only its buffer, which grows in
/// large steps. So hyper can accept headers that exceed the configured limit.
fn header_bytes(request: &Request<Incoming>) -> usize {
    let headers = request.headers().iter();
    headers.map(|(name, value)| name.as_str().len() + value.len()).sum()
}

pub(crate) fn text_response(status: StatusCode, message: String) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::Full(Some(Bytes::from(message))));
    *response.status_mut() = status;
    let kind = HeaderValue::from_static("text/plain;charset=UTF-8");
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    response
}
