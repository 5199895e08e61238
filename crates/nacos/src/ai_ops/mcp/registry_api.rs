//! The read API of the official MCP registry, for MCP clients: `GET /v0/servers`, `/v0/servers/NAME/versions` and
//! `/v0/servers/NAME/versions/VERSION`.

use super::{
    model::{Endpoint, Specification, Version, object},
    server::{Server, Target, endpoints},
};
use crate::{
    error::ApiError,
    form::{self, Form},
    operation::{Context, Operate, Operation, Requirement, Step},
    response::{self, Response},
};
use access::Action;
use http::StatusCode;
use serde::Serialize;
use serde_json::{Value, json, value::RawValue};
use std::sync::Arc;

const SCHEMA: &str = "https://static.modelcontextprotocol.io/schemas/2025-09-29/server.schema.json";
const LIMIT_DEFAULT: usize = 30;
/// Larger pages are reduced to this size.
const LIMIT_MAX: usize = 100;
/// A page ends after the entry that exceeds this size. A longer list of versions is refused.
const PAGE_BYTES_MAX: usize = 8 << 20;

#[derive(Debug)]
pub(crate) struct ReadMcpRegistry(Selection);

#[derive(Debug)]
enum Selection {
    /// Latest versions of the servers whose name contains `search`. The cursor is the id of the last server of the
    /// previous page, so concurrent changes cannot shift a page.
    Servers {
        namespace: Arc<str>,
        search: String,
        cursor: String,
        limit: usize,
    },
    Versions(Target),
    Version(Target, String),
}

impl ReadMcpRegistry {
    pub(crate) fn servers(form: &Form) -> Result<Operation, ApiError> {
        let limit = form.non_blank("limit").map_or(Ok(LIMIT_DEFAULT), str::parse);
        let limit = limit.ok().filter(|limit| *limit > 0).ok_or_else(|| {
            ApiError::plain("Param 'limit' is illegal, it should be a positive number.")
        })?;
        let text = |name| form.non_blank(name).unwrap_or_default().to_owned();
        let namespace = form::canonical(form.get("namespaceId"));
        let (search, cursor, limit) = (text("search"), text("cursor"), limit.min(LIMIT_MAX));
        Ok(Self(Selection::Servers { namespace, search, cursor, limit }).into())
    }

    /// Reads the path from its end, because names contain slashes. A name alone means its latest version.
    pub(crate) fn of_server(path: &str, form: &Form) -> Result<Operation, ApiError> {
        let target = |name| Target::named(form.get("namespaceId"), Some(name));
        let selection = match path.strip_suffix("/versions") {
            Some(name) => Selection::Versions(target(name)?),
            None => {
                let (name, version) = path.rsplit_once("/versions/").unwrap_or((path, ""));
                Selection::Version(target(name)?, version.to_owned())
            }
        };
        Ok(Self(selection).into())
    }

    fn read(&self, context: &Context<'_>) -> Result<Response, ApiError> {
        let mut page = Page::default();
        match &self.0 {
            Selection::Servers { namespace, search, cursor, limit } => {
                let mut servers = Server::all(context, namespace)?;
                servers.retain(|it| it.index.id > *cursor && it.index.name.contains(search));
                for (count, server) in (1..).zip(&servers) {
                    // A damaged server, or one whose service the caller may not read, must not hide the others.
                    if let Ok(entry) =
                        server.version(None).and_then(|it| entry(context, server, it))
                    {
                        page.push(&entry);
                    }
                    if count == *limit || page.bytes > PAGE_BYTES_MAX {
                        let next = (count < servers.len()).then_some(&server.index.id);
                        return Ok(page.into_response(next));
                    }
                }
            }
            Selection::Versions(target) => {
                let server = target.read(context)?;
                for version in &server.index.version_details {
                    if page.bytes > PAGE_BYTES_MAX {
                        return Err(ApiError::plain(
                            "the versions are too large: read them one by one",
                        ));
                    }
                    page.push(&entry(context, &server, version)?);
                }
            }
            Selection::Version(target, version) => {
                let server = target.read(context)?;
                return Ok(Response::json(&entry(
                    context,
                    &server,
                    server.version(Some(version))?,
                )?));
            }
        }
        Ok(page.into_response(None))
    }
}

/// Entries are kept as text, which needs much less memory than parsed values.
#[derive(Default)]
struct Page {
    entries: Vec<Box<RawValue>>,
    bytes: usize,
}

impl Page {
    fn push(&mut self, entry: &Value) {
        let text = serde_json::value::to_raw_value(entry).expect("a value is valid JSON");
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

fn entry(context: &Context<'_>, server: &Server, version: &Version) -> Result<Value, ApiError> {
    let specification = server.specification(context, &version.version)?;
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
    Ok(json!({"server": object(&described), "_meta": meta}))
}

/// Describes an endpoint; `None` if the server has no transport of MCP.
fn remote(specification: &Specification, endpoint: &Endpoint) -> Option<Value> {
    let kind = match specification.front_protocol.as_deref()? {
        "mcp-sse" => "sse",
        "mcp-streamable" => "streamable-http",
        _ => return None,
    };
    let Endpoint { protocol, address, port, path, headers } = endpoint;
    let scheme = if protocol.as_deref() == Some("https") { "https" } else { "http" };
    let is_ipv6 = address.contains(':') && !address.starts_with('[');
    let host = if is_ipv6 { format!("[{address}]") } else { address.clone() };
    let path = path.as_deref().unwrap_or_default().trim_start_matches('/');
    let url = format!("{scheme}://{host}:{port}/{path}");
    Some(object(&json!({"type": kind, "url": url, "headers": headers})).into())
}

impl Operate for ReadMcpRegistry {
    fn requirement(&self) -> Requirement {
        match &self.0 {
            Selection::Servers { namespace, .. } => Server::list_requirement(namespace),
            Selection::Versions(target) | Selection::Version(target, _) => {
                target.requirement(Action::Read)
            }
        }
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        match self.read(context) {
            Ok(response) => Step::Respond(response),
            Err(error) if error.status == StatusCode::NOT_FOUND => {
                let (kind, body) = (Some(response::JSON), r#"{"error":"Server not found"}"#);
                Step::Respond(Response::Http(response::http(error.status, kind, body)))
            }
            Err(error) => Step::Fail(error),
        }
    }
}
