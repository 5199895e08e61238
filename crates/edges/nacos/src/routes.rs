//! Nacos's HTTP API: every path that this edge knows, and how it is handled.

pub(crate) mod grpc;
pub(crate) mod reason;
mod unversioned;
mod v1;
mod v2;
mod v3;
mod v3_admin;
mod v3_ai;
mod v3_console;

use crate::{
    Limits, limits,
    naming_ops::switches::status_text,
    operation::Operation,
    session::call::ReadOptions,
    wire::{
        error::{ApiError, ErrorFormat},
        form::Form,
    },
};
use base::LogIndex;
use bytes::Bytes;
use edge::{Cost, INDEX_HEADER};
use http::{Method, StatusCode};
use naming::ServerStatus;

/// Default size limit of a request body that contains configs.
pub const CONFIG_BODY_BYTES_MAX: usize = 10 * 1024 * 1024;
/// Default size limit of any other request body.
pub const BODY_BYTES_MAX: usize = 1024 * 1024;

/// Whether this edge handles a path.
#[must_use]
pub fn serves(path: &str) -> bool {
    path == "/nacos" || path.starts_with("/nacos/")
}

/// Whether request bodies for this path can contain configs. Such bodies have a higher size limit.
#[must_use]
pub fn accepts_configs(path: &str) -> bool {
    const PATHS: [&str; 9] = [
        "/v1/cs/configs",
        "/v2/cs/config",
        "/v3/admin/ai/skills/upload",
        "/v3/admin/cs/config",
        "/v3/admin/cs/config/gray",
        "/v3/admin/cs/config/import",
        "/v3/console/ai/skills/upload",
        "/v3/console/cs/config",
        "/v3/console/cs/config/import",
    ];
    serves(path) && PATHS.contains(&below_nacos(path))
}

type Parse = fn(&Form) -> Result<Operation, ApiError>;

/// Every supported route declares its [`Cost`]. The lookups of SDKs are light: they send a cached
/// list, or one page of names.
#[derive(Clone, Copy)]
enum Handler {
    /// Supported; this function parses the request.
    Served(Cost, Parse),
    /// Like `Served`, for a `GET` that has side effects.
    SideEffect(Cost, Parse),
    /// Like `Served`, but skips the parameter checks of `Form::filter`, for example because the
    /// names can be search patterns. The parse function must validate the names itself.
    Unfiltered(Cost, Parse),
    /// Like `Served`, and the caller must also be an administrator.
    ForAdministrators(Cost, Parse),
    /// Like `Served`, but the caller needs write permission even if the operation only reads.
    ForWriters(Cost, Parse),
    /// The route's path ends with the placeholder `{key}`. This function parses the text that the
    /// request has in its place.
    PathValue(Cost, fn(&str) -> Result<Operation, ApiError>),
    /// Like `PathValue`, but the function also receives the request's parameters.
    PathValueAndForm(Cost, fn(&str, &Form) -> Result<Operation, ApiError>),
    /// Nacos has this route, but Trine refuses it with the given reason.
    Refused(&'static str),
}

/// HTTP method, path without the `/nacos` prefix, and handler.
type Route = (&'static str, &'static str, Handler);

/// Route tables, each with the prefix of its paths. The first table whose prefix matches is used.
const TABLES: [(&str, &[Route]); 9] = [
    ("/v1/", v1::ROUTES),
    ("/v2/", v2::ROUTES),
    ("/v3/admin/ai/", v3_ai::ADMIN_ROUTES),
    ("/v3/client/ai/", v3_ai::CLIENT_ROUTES),
    ("/v3/console/ai/", v3_ai::CONSOLE_ROUTES),
    ("/v3/admin/", v3_admin::ROUTES),
    ("/v3/console/", v3_console::ROUTES),
    ("/v3/", v3::ROUTES),
    ("", unversioned::ROUTES),
];

/// Returns the route table for `below`, a path without the `/nacos` prefix.
fn table_of(below: &str) -> &'static [Route] {
    let table = TABLES.iter().find(|(prefix, _)| below.starts_with(prefix));
    table.expect("the last prefix is empty").1
}

/// All HTTP methods and paths that this edge knows, and whether they are served. Tests compare this
/// list with `apis.txt`, and the request metrics use it.
pub fn http_api() -> impl Iterator<Item = (&'static str, String, bool)> {
    TABLES.into_iter().flat_map(|(_, routes)| routes).map(|(verb, path, handler)| {
        (*verb, format!("/nacos{path}"), !matches!(handler, Handler::Refused(_)))
    })
}

/// The path of a request as [`http_api`] lists it, which has `{key}` in place of a name.
#[must_use]
pub fn route_pattern(path: &str) -> Option<String> {
    let below = below_nacos(path);
    let mut patterns = table_of(below).iter().map(|(_, pattern, _)| pattern);
    let pattern = patterns.find(|pattern| match_path(pattern, below).is_some())?;
    serves(path).then(|| format!("/nacos{pattern}"))
}

/// Returns the part of `below` at the `{key}` of a pattern, which is empty if it has none. `None`
/// if the path does not match.
fn match_path<'a>(pattern: &str, below: &'a str) -> Option<&'a str> {
    match pattern.strip_suffix("{key}") {
        Some(stem) => below.strip_prefix(stem),
        None => (pattern == below).then_some(""),
    }
}

/// Whether a request has side effects although its method is `GET` or `HEAD`.
#[must_use]
pub fn has_side_effects(method: &Method, path: &str) -> bool {
    let below = below_nacos(path);
    let is_marked =
        |(_, known, handler): &Route| matches!(handler, Handler::SideEffect(..)) && *known == below;
    [Method::GET, Method::HEAD].contains(method) && table_of(below).iter().any(is_marked)
}

/// Path as in the tables: without `/nacos` and without a trailing slash.
fn below_nacos(path: &str) -> &str {
    let below = path.strip_prefix("/nacos").unwrap_or(path);
    below.strip_suffix('/').unwrap_or(below)
}

/// Rejects a body that exceeds the size limit for its path. This is a safeguard in case the server
/// has not checked the size.
pub(crate) fn check_size(request: &http::Request<Bytes>, limits: &Limits) -> Result<(), ApiError> {
    let path = request.uri().path();
    let (bytes, bytes_max) = (request.body().len(), limits.of_body(path));
    if bytes <= bytes_max {
        return Ok(());
    }
    let text = format!("a body of {bytes} bytes is over the limit of {bytes_max}: send less");
    let limit = if accepts_configs(path) { limits::CONFIG_BODY } else { limits::REQUEST_BODY };
    Err(ApiError::new(ErrorFormat::Framework, StatusCode::PAYLOAD_TOO_LARGE, 413, text)
        .at_limit(limit))
}

/// Finds the operation of a request.
pub(crate) fn route(method: &Method, path: &str, form: &Form) -> Result<Operation, ApiError> {
    let below = below_nacos(path);
    let verb = if method == Method::HEAD { "GET" } else { method.as_str() };
    let reads_configs = verb == "GET" && below.contains("/cs/");
    let mut known = false;
    for (route_verb, route_path, handler) in table_of(below) {
        if let Some(value) = match_path(route_path, below) {
            known = true;
            if *route_verb == verb {
                let filtered =
                    |parse: &Parse| form.filter(reads_configs).and_then(|()| parse(form));
                let (cost, operation) = match handler {
                    Handler::Served(cost, parse) | Handler::SideEffect(cost, parse) => {
                        (cost, filtered(parse)?)
                    }
                    Handler::Unfiltered(cost, parse) => (cost, parse(form)?),
                    Handler::ForAdministrators(cost, parse) => {
                        (cost, filtered(parse)?.for_administrators())
                    }
                    Handler::ForWriters(cost, parse) => (cost, filtered(parse)?.for_writers()),
                    Handler::PathValue(cost, parse) => (cost, parse(&decode_path_value(value))?),
                    Handler::PathValueAndForm(cost, parse) => {
                        (cost, parse(&decode_path_value(value), form)?)
                    }
                    Handler::Refused(reason) => {
                        let text = format!("not supported: {method} {path}: {reason}");
                        return Err(ApiError::unsupported(text));
                    }
                };
                return Ok(operation.costing(*cost));
            }
        }
    }
    Err(unknown_route(method, path, below, known))
}

/// Reads the freshness that a request requires: the `consistency` parameter, and the log index that
/// the client has seen.
pub(crate) fn read_options(method: &Method, form: &Form) -> Result<ReadOptions, ApiError> {
    if ![Method::GET, Method::HEAD].contains(method) {
        return Ok(ReadOptions::default());
    }
    let consistency = form.non_blank("consistency").map(|text| {
        text.parse().map_err(|()| {
            let forms = base::Demand::FORMS;
            ApiError::plain(format!("Param 'consistency' is illegal, it should be {forms}."))
        })
    });
    let seen = form.header(INDEX_HEADER).map_or(Ok(0), |text| {
        text.parse().map_err(|_| {
            ApiError::plain(format!("Header '{INDEX_HEADER}' is illegal, it should be a number."))
        })
    });
    Ok(ReadOptions { consistency: consistency.transpose()?, seen: LogIndex(seen?) })
}

/// Decodes a percent-encoded part of a path. Invalid UTF-8 becomes U+FFFD, which matches no name.
fn decode_path_value(part: &str) -> String {
    // In a path, `+` is a literal plus.
    let pair = format!("={}", part.replace('+', "%2B"));
    let value = form_urlencoded::parse(pair.as_bytes()).next().map(|(_, value)| value.into_owned());
    value.unwrap_or_default()
}

/// Refuses an HTTP request to the registry if the server status forbids it. An operator sets this
/// status; for example, `READ_ONLY` forbids writes. The operator and server health endpoints always
/// remain available.
pub(crate) fn check_status(
    status: Option<ServerStatus>,
    method: &Method,
    path: &str,
) -> Result<(), ApiError> {
    let registry = [
        "/nacos/v1/ns/",
        "/nacos/v2/ns/",
        "/nacos/v3/client/ns/",
        "/nacos/v3/admin/ns/",
        "/nacos/v3/console/ns/",
    ];
    let Some(below) = registry.iter().find_map(|stem| path.strip_prefix(stem)) else {
        return Ok(());
    };
    if ["operator/", "ops/", "health/server"].iter().any(|stem| below.starts_with(stem)) {
        return Ok(());
    }
    let served = match status {
        None | Some(ServerStatus::Up) => true,
        Some(ServerStatus::Down | ServerStatus::Starting | ServerStatus::Paused) => false,
        Some(ServerStatus::ReadOnly) => [Method::GET, Method::HEAD].contains(method),
        Some(ServerStatus::WriteOnly) => ![Method::GET, Method::HEAD].contains(method),
    };
    match status.filter(|_| !served) {
        None => Ok(()),
        Some(status) => {
            let text = format!("server is {} now, please try again later!", status_text(status));
            Err(ApiError::new(ErrorFormat::Plain, StatusCode::SERVICE_UNAVAILABLE, 503, text))
        }
    }
}

/// Error for a request without a route. Under `/v2/` and `/v3/`, the status is 501, because Nacos
/// may support the path. Under `/v1/ns/`, it is also 501, as in Nacos. All other paths follow Nacos
/// too: 405 for a wrong method, 404 for an unknown path.
fn unknown_route(method: &Method, path: &str, below: &str, known: bool) -> ApiError {
    if below.starts_with("/v2/") || below.starts_with("/v3/") {
        return ApiError::unsupported(format!("not served yet: {method} {path}"));
    }
    let (status, text) = if below.starts_with("/v1/ns/") {
        (StatusCode::NOT_IMPLEMENTED, format!("no such api:{method}:{path}"))
    } else if known {
        (StatusCode::METHOD_NOT_ALLOWED, format!("Request method '{method}' not supported"))
    } else {
        (StatusCode::NOT_FOUND, "No message available".to_owned())
    };
    ApiError::new(ErrorFormat::Framework, status, status.as_u16(), text)
}
