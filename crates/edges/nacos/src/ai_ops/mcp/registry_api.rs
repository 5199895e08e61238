//! The read API of the official MCP registry, for MCP clients: `GET /v0/servers`,
//! `/v0/servers/NAME/versions` and `/v0/servers/NAME/versions/VERSION`.

use super::{
    model::{Endpoint, Specification, Version, object},
    server::{Server, Target, endpoints},
};
use crate::{
    ai_ops::{endpoint::is_host, store::LATEST},
    operation::{Context, Next, Operation, respond},
    wire::{
        dates,
        error::ApiError,
        form::{self, Form},
        response::{self, Response},
    },
};
use access::Action;
use http::StatusCode;
use serde::Serialize;
use serde_json::{Value, json, value::RawValue};
use std::{sync::Arc, time::UNIX_EPOCH};

const SCHEMA: &str = "https://static.modelcontextprotocol.io/schemas/2025-09-29/server.schema.json";
const LIMIT_DEFAULT: usize = 30;
/// Maximum number of servers per page. A larger `limit` in a request is reduced to this number.
const LIMIT_MAX: usize = 100;
/// Soft size limit of a response: the entry that crosses the limit is still included. A page of
/// servers then ends early. A request for all versions of a server fails instead, unless that entry
/// was the last one.
const PAGE_BYTES_MAX: usize = 8 << 20;

#[derive(Debug)]
enum Selection {
    Servers(ServerFilter),
    Versions(Target),
    Version(Target, String),
}

/// Filter for one page of servers. It selects the servers whose name contains `search`, and one
/// version of each.
#[derive(Debug)]
struct ServerFilter {
    namespace: Arc<str>,
    search: String,
    /// Wanted version; `None` means the latest one.
    version: Option<String>,
    /// Earliest release date to list, in the format of the stored release dates. Empty means any
    /// date.
    updated_since: String,
    /// Id of the last server of the previous page. An id is used instead of an offset, so that
    /// concurrent changes cannot shift a page.
    cursor: String,
    limit: usize,
}

impl ServerFilter {
    fn read(&self, context: &Context<'_>) -> Result<Response, ApiError> {
        let (mut page, mut servers) = (Page::default(), Server::all(context, &self.namespace)?);
        servers.retain(|it| it.index.id > self.cursor && it.index.name.contains(&self.search));
        let matching: Vec<_> =
            servers.iter().filter_map(|it| Some((it, self.version(it)?))).collect();
        for (count, (server, version)) in (1..).zip(&matching) {
            // Skips a server if its configs are invalid, or if the caller may not read its service.
            // The other servers are still listed.
            page.push(entry(context, server, version).unwrap_or(None));
            if count == self.limit || page.bytes > PAGE_BYTES_MAX {
                return Ok(page.into_response((count < matching.len()).then_some(&server.index.id)));
            }
        }
        Ok(page.into_response(None))
    }

    fn version<'a>(&self, server: &'a Server) -> Option<&'a Version> {
        let version = server.index.version(self.version.as_deref())?;
        (version.release_date.as_deref().unwrap_or_default() >= self.updated_since.as_str())
            .then_some(version)
    }
}

/// Converts an RFC 3339 time in UTC to the format of the stored release dates. In this format, text
/// order equals time order.
fn release_date(text: &str) -> Result<String, ApiError> {
    let time =
        humantime::parse_rfc3339(text).ok().and_then(|it| it.duration_since(UNIX_EPOCH).ok());
    time.map(|time| dates::iso(time.as_millis() as u64)).ok_or_else(|| {
        ApiError::plain("Param 'updated_since' is illegal: use UTC, such as 2026-01-31T12:00:00Z")
    })
}

pub(crate) fn servers(form: &Form) -> Result<Operation, ApiError> {
    let limit = form.non_blank("limit").map_or(Ok(LIMIT_DEFAULT), str::parse);
    let limit = limit.ok().filter(|limit| *limit > 0).ok_or_else(|| {
        ApiError::plain("Param 'limit' is illegal, it should be a positive number.")
    })?;
    let text = |name| form.non_blank(name).unwrap_or_default().to_owned();
    let filter = ServerFilter {
        namespace: form::canonical(form.get("namespaceId")),
        search: text("search"),
        version: form.non_blank("version").filter(|it| *it != LATEST).map(str::to_owned),
        updated_since: form.non_blank("updated_since").map_or(Ok(String::new()), release_date)?,
        cursor: text("cursor"),
        limit: limit.min(LIMIT_MAX),
    };
    Ok(Selection::Servers(filter).into_operation())
}

/// Parses the server name and version from `path`. Parsing starts at the end, because server names
/// contain slashes. A name without a version selects the latest version.
pub(crate) fn of_server(path: &str, form: &Form) -> Result<Operation, ApiError> {
    let target = |name| Target::named(form.get("namespaceId"), Some(name));
    let selection = match path.strip_suffix("/versions") {
        Some(name) => Selection::Versions(target(name)?),
        None => {
            let (name, version) = path.rsplit_once("/versions/").unwrap_or((path, ""));
            Selection::Version(target(name)?, version.to_owned())
        }
    };
    Ok(selection.into_operation())
}

/// Page of a response. Its entries are kept as JSON text, which needs much less memory than parsed
/// values.
#[derive(Default)]
struct Page {
    entries: Vec<Box<RawValue>>,
    bytes: usize,
}

impl Page {
    fn push(&mut self, entry: Option<Value>) {
        let Some(entry) = entry else { return };
        let text = serde_json::value::to_raw_value(&entry).expect("a value is valid JSON");
        self.bytes += text.get().len();
        self.entries.push(text);
    }

    fn into_response(self, next_cursor: Option<&String>) -> Response {
        #[derive(Serialize)]
        struct Body {
            servers: Vec<Box<RawValue>>,
            metadata: Value,
        }
        let metadata = object(&json!({"count": self.entries.len(), "nextCursor": next_cursor}));
        Response::json(&Body { servers: self.entries, metadata: metadata.into() })
    }
}

/// Builds the JSON entry for one version of a server. Returns `None` if the version is disabled.
fn entry(
    context: &Context<'_>,
    server: &Server,
    version: &Version,
) -> Result<Option<Value>, ApiError> {
    let specification = server.specification(context, &version.version)?;
    if specification.enabled == Some(false) {
        return Ok(None);
    }
    let (backends, frontends) = endpoints(context, &specification)?;
    let reachable = if frontends.is_empty() { backends } else { frontends };
    let remotes: Vec<_> = reachable.iter().filter_map(|it| remote(&specification, it)).collect();
    let field = |name: &str| specification.other.get(name);
    let described = json!({
        "$schema": SCHEMA,
        "name": server.index.name,
        "version": version.version,
        "description": field("description"),
        "websiteUrl": field("websiteUrl"),
        "icons": field("icons"),
        "repository": field("repository"),
        "packages": field("packages"),
        "remotes": remotes,
    });
    let official = json!({
        "status": field("status").and_then(Value::as_str).unwrap_or("active"),
        "publishedAt": version.release_date,
        "updatedAt": version.release_date,
        "isLatest": version.is_latest,
    });
    let meta = json!({"io.modelcontextprotocol.registry/official": object(&official)});
    Ok(Some(json!({"server": object(&described), "_meta": meta})))
}

/// Builds the JSON entry for an endpoint. Returns `None` if the server's frontend protocol is not
/// an MCP transport, or if the address is not a valid host.
fn remote(specification: &Specification, endpoint: &Endpoint) -> Option<Value> {
    let kind = match specification.front_protocol.as_deref()? {
        "mcp-sse" | "sse" => "sse",
        "mcp-streamable" | "streamable-http" => "streamable-http",
        _ => return None,
    };
    let Endpoint { protocol, address, port, path, headers } = endpoint;
    // Checks the address, because the instances of a referenced service can have any text as their
    // address.
    if !is_host(address) {
        return None;
    }
    let scheme = if protocol.as_deref() == Some("https") { "https" } else { "http" };
    let authority = base::join_host_port(base::bare_host(address), *port);
    let path = path.as_deref().unwrap_or_default().trim_start_matches('/');
    let url = format!("{scheme}://{authority}/{path}");
    Some(object(&json!({"type": kind, "url": url, "headers": headers})).into())
}

impl Selection {
    fn into_operation(self) -> Operation {
        let guard = match &self {
            Self::Servers(filter) => Server::list_guard(&filter.namespace),
            Self::Versions(target) | Self::Version(target, _) => target.guard(Action::Read),
        };
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        match self.read(context) {
            Ok(response) => respond(response),
            Err(error) if error.status == StatusCode::NOT_FOUND => {
                let (kind, body) = (Some(response::JSON), r#"{"error":"Server not found"}"#);
                respond(Response::Http(response::http(error.status, kind, body)))
            }
            Err(error) => Err(error),
        }
    }

    fn read(&self, context: &Context<'_>) -> Result<Response, ApiError> {
        match self {
            Self::Servers(filter) => filter.read(context),
            Self::Versions(target) => {
                let (mut page, server) = (Page::default(), target.read(context)?);
                for version in &server.index.version_details {
                    if page.bytes > PAGE_BYTES_MAX {
                        return Err(ApiError::plain(
                            "the versions are too large: read them one by one",
                        ));
                    }
                    page.push(entry(context, &server, version)?);
                }
                Ok(page.into_response(None))
            }
            Self::Version(target, version) => {
                let server = target.read(context)?;
                let entry = entry(context, &server, server.version(Some(version))?)?;
                Ok(Response::json(&entry.ok_or_else(|| target.not_found())?))
            }
        }
    }
}
