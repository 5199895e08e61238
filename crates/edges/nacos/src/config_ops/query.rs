//! Reads a config: gRPC `ConfigQueryRequest`, `GET /v1/cs/configs` (also with `show=all` or
//! `beta=true`), `/v1/cs/configs/catalog`, `/v2/cs/config`, `/v3/client/cs/config`.

use super::{
    export,
    fields::{self, key_of_form, request_of_config, resource},
    listen::STREAM_LISTENER,
    search,
    version::{self, Version},
};
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        dates,
        error::{ApiError, ErrorCode},
        form::{self, Form},
        json,
        request_json::RequestJson,
        response::{self, Response, RestResult, Transport},
    },
};
use base::Consistency;
use config::{ConfigKey, Entry, GrayName};
use http::StatusCode;
use serde::Serialize;
use std::{borrow::Cow, sync::Arc};

#[derive(Debug)]
struct QueryConfig {
    /// `None` if the data id or the group is blank. In that case the config cannot exist.
    key: Option<ConfigKey>,
    part: ConfigPart,
    /// Requested tag. A request with a tag gets the content of a gray version or "not found", never
    /// the formal content.
    tag: Option<Arc<str>>,
    /// Namespace as the client wrote it.
    tenant: String,
    /// Md5 of the client's local copy. If it equals the md5 on the server, the response omits the
    /// content.
    local_md5: Option<String>,
}

/// Requested part of the config, and its format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConfigPart {
    Content,
    /// All fields, as the old console shows them.
    Details,
    /// All fields except the content.
    Catalog,
    /// The beta version, even if the caller's address is not among the beta addresses.
    Beta,
    /// The content in the format of the gRPC response, for v3 clients over HTTP.
    V3Response,
}

request_of_config! {
    struct Body {
        #[serde(deserialize_with = "json::text")]
        tag: Option<String>,
        #[serde(deserialize_with = "json::text")]
        local_md5: Option<String>,
    }
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let mut body: Body = json.read()?;
    let fields = body.config();
    fields.filter()?;
    let (part, tag) = (ConfigPart::Content, version::tag(body.tag.as_deref())?);
    Ok(QueryConfig { local_md5: body.local_md5, ..QueryConfig::new(fields.key(), part, tag) }
        .into_operation())
}

/// Parses the request of a v3 client. As in Nacos, the group is checked first, and a missing
/// parameter gets an error text that is specific to this API.
pub(crate) fn from_http_v3(form: &Form) -> Result<Operation, ApiError> {
    let required = |name| {
        let text = format!("Required parameter '{name}' type String is not present");
        form.non_blank(name).ok_or_else(|| ApiError::caused(text))
    };
    let (group, data_id) = (required("groupName")?.into(), required("dataId")?.into());
    let namespace = form::canonical(form.get("namespaceId"));
    let key = Some(ConfigKey { namespace, group, data_id });
    Ok(QueryConfig::new(key, ConfigPart::V3Response, None).into_operation())
}

/// Reads a config without its content.
pub(crate) fn catalog(form: &Form) -> Result<Operation, ApiError> {
    let (key, part) = (Some(key_of_form(form)?), ConfigPart::Catalog);
    Ok(QueryConfig::new(key, part, None).into_operation())
}

/// Parses a v2 request. Unlike v1, v2 has no parameters that select a search, an export or the
/// details, so the request always reads the content.
pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    let (key, tag) = (key_of_form(form)?, version::tag(form.get("tag"))?);
    Ok(QueryConfig::new(Some(key), ConfigPart::Content, tag).into_operation())
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    if form.non_blank("search").is_some() {
        return search::from_http(form).map(Operation::heavy);
    }
    if form.flag("export", false)? || form.flag("exportV2", false)? {
        return export::from_http(form).map(Operation::heavy);
    }
    let part = if form.flag("beta", false)? {
        ConfigPart::Beta
    } else if form.non_blank("show") == Some("all") {
        ConfigPart::Details
    } else {
        ConfigPart::Content
    };
    let tenant = fields::tenant_of_form(form).unwrap_or_default().to_owned();
    let (key, tag) = (key_of_form(form)?, version::tag(form.get("tag"))?);
    Ok(QueryConfig { tenant, ..QueryConfig::new(Some(key), part, tag) }.into_operation())
}

impl QueryConfig {
    fn into_operation(self) -> Operation {
        let guard = match &self.key {
            // The other parts are for consoles, which operators need most during a partition.
            Some(key) if matches!(self.part, ConfigPart::Content | ConfigPart::V3Response) => {
                Guard::read_content(resource(key), &key.namespace)
            }
            Some(key) => Guard::read(resource(key), Consistency::Linearizable),
            None => Guard::Ready,
        };
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &mut Context<'_>) -> Next {
        // If this node has not caught up, it does not answer "not found": the config may exist on
        // other nodes, and clients interpret "not found" as "deleted".
        if self.key.is_some() && !context.views.is_caught_up() && !self.exists(context) {
            return Err(ApiError::starting());
        }
        // Spring reads all its configs again when one of them changes.
        if let Some(key) = &self.key
            && context.client.listening.is_kept(key)
            && context.views.is_config_unknown(key)
        {
            return Err(ApiError::unknown_config());
        }
        if self.part == ConfigPart::Beta {
            return respond(self.beta(context));
        }
        if self.part == ConfigPart::Catalog {
            let entry = self.key.as_ref().and_then(|key| context.views.config(key));
            return respond(catalog_response(entry.as_deref()));
        }
        let version = self.version(context);
        let bytes = version.as_ref().map_or(0, |version| version.entry().content.len());
        let Some(_room) = context.views.output().reserve(bytes) else {
            return Err(ApiError::no_room());
        };
        self.send(context, version)
    }

    fn new(key: Option<ConfigKey>, part: ConfigPart, tag: Option<Arc<str>>) -> Self {
        Self { key, part, tag, tenant: String::new(), local_md5: None }
    }

    fn send(&self, context: &mut Context<'_>, version: Option<Version>) -> Next {
        match (version, context.transport) {
            (None, Transport::Grpc { .. }) => respond(context.transport.grpc_response(
                500,
                300,
                Some(fields::NOT_FOUND),
                NotFoundResponse { last_modified: 0, beta: false },
            )),
            (version, Transport::Http { .. }) if self.part == ConfigPart::V3Response => {
                respond(v3_response(version.as_ref()))
            }
            // Consoles and scripts test for this empty body before they create a config.
            (None, Transport::Http { .. }) if self.part == ConfigPart::Details => {
                respond(Response::Http(response::http(StatusCode::OK, None, "")))
            }
            (None, Transport::Http { .. }) => respond(not_found()),
            (Some(version), Transport::Grpc { .. }) => {
                let entry = version.entry();
                if let (None, Some(key)) = (&self.tag, &self.key)
                    && context.client.listening.contains(key)
                {
                    // Reports to the config plane that the listening client has received this
                    // content.
                    let (listener, key, md5) = (STREAM_LISTENER, key.clone(), entry.md5.clone());
                    context.call.release = Some(config::Request::Received { listener, key, md5 });
                }
                let is_current = self.local_md5.as_deref() == Some(&entry.md5);
                let fields = QueryResponse {
                    content: Some(&*entry.content).filter(|_| !is_current),
                    encrypted_data_key: &entry.details.encrypted_data_key,
                    content_type: content_type(entry),
                    md5: &entry.md5,
                    last_modified: entry.modified_ms,
                    tag: version.tag(),
                    beta: version.is_beta(),
                };
                respond(if is_current {
                    context.transport.grpc_response(500, 304, Some("config not modified"), fields)
                } else {
                    context.transport.ok(fields)
                })
            }
            (Some(version), Transport::Http { .. }) => {
                respond(if self.part == ConfigPart::Details {
                    details(version.entry(), &self.tenant)
                } else {
                    content(&version, context.transport.has_envelope())
                })
            }
        }
    }

    /// Whether the requested version of the config exists on this node.
    fn exists(&self, context: &Context<'_>) -> bool {
        let beta = |grays: Arc<config::Grays>| grays.versions.contains_key(&GrayName::Beta);
        match self.part {
            ConfigPart::Beta => {
                self.key.as_ref().and_then(|key| context.views.grays(key)).is_some_and(beta)
            }
            ConfigPart::Content
            | ConfigPart::Details
            | ConfigPart::Catalog
            | ConfigPart::V3Response => self.version(context).is_some(),
        }
    }

    /// Version that the caller sees. A request with a tag never returns the formal version.
    fn version(&self, context: &Context<'_>) -> Option<Version> {
        let (views, key) = (context.views, self.key.as_ref()?);
        match (self.part, &self.tag) {
            (ConfigPart::Details | ConfigPart::Beta | ConfigPart::Catalog, _) => {
                views.config(key).map(Version::Formal)
            }
            // Most configs have no gray version, and building the audience would allocate.
            (ConfigPart::Content | ConfigPart::V3Response, None) if views.grays(key).is_none() => {
                views.config(key).map(Version::Formal)
            }
            (ConfigPart::Content | ConfigPart::V3Response, None) => {
                Version::visible(views, key, &context.audience())
            }
            (ConfigPart::Content | ConfigPart::V3Response, Some(tag)) => {
                Version::tagged(views, key, &version::audience(context, Some(tag)))
            }
        }
    }

    /// Beta version as the console shows it, or null.
    fn beta(&self, context: &Context<'_>) -> Response {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Beta<'a> {
            id: String,
            data_id: &'a str,
            group: &'a str,
            content: &'a str,
            md5: &'a str,
            encrypted_data_key: Option<&'a str>,
            tenant: &'a str,
            app_name: &'a str,
            /// Content type; null if it is empty or the default `text`. Official Nacos always sends
            /// null here.
            r#type: Option<&'a str>,
            beta_ips: Cow<'a, str>,
        }
        let grays = self.key.as_ref().and_then(|key| context.views.grays(key));
        let gray = grays.as_ref().and_then(|grays| grays.versions.get(&GrayName::Beta));
        let non_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
        let info = gray.map(|gray| {
            let Entry { key, content, md5, details, created, .. } = &gray.entry;
            Beta {
                id: created.0.to_string(),
                data_id: &key.data_id,
                group: &key.group,
                content,
                md5,
                encrypted_data_key: non_empty(&details.encrypted_data_key),
                tenant: &self.tenant,
                app_name: &details.app_name,
                r#type: non_empty(&details.content_type).filter(|kind| *kind != "text"),
                beta_ips: gray.rule.text(),
            }
        });
        let message = Some("query beta ok");
        Response::json_utf8(&RestResult { message, ..RestResult::ok(info) })
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct QueryResponse<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    content: Option<&'a str>,
    encrypted_data_key: &'a str,
    content_type: &'a str,
    md5: &'a str,
    last_modified: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    tag: Option<String>,
    beta: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NotFoundResponse {
    last_modified: u64,
    beta: bool,
}

/// Builds the v3 response, which has the same fields as the gRPC response.
fn v3_response(version: Option<&Version>) -> Response {
    #[derive(Serialize)]
    struct Envelope<'a> {
        code: u32,
        message: &'static str,
        data: Option<Data<'a>>,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Data<'a> {
        result_code: u16,
        error_code: u16,
        message: Option<&'a str>,
        request_id: Option<&'a str>,
        content: &'a str,
        encrypted_data_key: &'a str,
        content_type: &'a str,
        md5: &'a str,
        last_modified: u64,
        tag: Option<String>,
        beta: bool,
        success: bool,
    }
    let data = version.map(|version| {
        let entry = version.entry();
        Data {
            result_code: 200,
            error_code: 0,
            message: None,
            request_id: None,
            content: &entry.content,
            encrypted_data_key: &entry.details.encrypted_data_key,
            content_type: content_type(entry),
            md5: &entry.md5,
            last_modified: entry.modified_ms,
            tag: version.tag(),
            beta: version.is_beta(),
            success: true,
        }
    });
    let (code, message) = match data {
        Some(_) => (0, "success"),
        None => ErrorCode::NotFound.code_and_text(),
    };
    Response::json(&Envelope { code, message, data })
}

/// Content type of a config. It is never empty, because SDKs fail without a type.
fn content_type(entry: &Entry) -> &str {
    if entry.details.content_type.is_empty() { "text" } else { &entry.details.content_type }
}

/// Response with the content of the config. If the API wraps responses in a JSON envelope, the
/// content is sent as a JSON string, whatever its content type.
fn content(version: &Version, has_envelope: bool) -> Response {
    let entry = version.entry();
    let media_type = match content_type(entry) {
        _ if has_envelope => response::JSON_UTF8,
        "json" => response::JSON_UTF8,
        "xml" => "application/xml;charset=UTF-8",
        "html" => "text/html;charset=UTF-8",
        _ => response::TEXT,
    };
    let body = if has_envelope {
        response::to_json(&entry.content)
    } else {
        bytes::Bytes::from_owner(Arc::<[u8]>::from(entry.content.clone()))
    };
    let mut response = response::http(StatusCode::OK, Some(media_type), body);
    response.headers_mut().reserve(16);
    response::add_header(&mut response, "config-type", content_type(entry));
    response::add_header(&mut response, "content-md5", &entry.md5);
    response::add_header(&mut response, "last-modified", &dates::http(entry.modified_ms));
    response::add_header(&mut response, "encrypted-data-key", &entry.details.encrypted_data_key);
    version.add_headers(&mut response);
    response::add_header(&mut response, "cache-control", "no-cache,no-store");
    // These headers stop browsers from running scripts in the content. Otherwise a user who may
    // publish could run scripts in the browser of a user who reads the config.
    response::add_header(&mut response, "x-content-type-options", "nosniff");
    response::add_header(&mut response, "content-security-policy", "sandbox");
    Response::Http(response)
}

/// Response with all fields except the content; null if the config does not exist.
fn catalog_response(entry: Option<&Entry>) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Catalog<'a> {
        create_time: u64,
        modify_time: u64,
        create_user: &'a str,
        create_ip: &'a str,
        desc: &'a str,
        r#use: &'a str,
        effect: &'a str,
        r#type: &'a str,
        schema: &'a str,
        config_tags: &'a str,
    }
    let info = entry.map(|entry| Catalog {
        create_time: entry.created_ms,
        modify_time: entry.modified_ms,
        create_user: &entry.author.user,
        create_ip: &entry.author.address,
        desc: &entry.details.description,
        r#use: &entry.details.usage,
        effect: &entry.details.effect,
        r#type: content_type(entry),
        schema: &entry.details.schema,
        config_tags: &entry.details.tags,
    });
    Response::json_utf8(&RestResult::ok(info))
}

fn details(entry: &Entry, tenant: &str) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Details<'a> {
        id: String,
        data_id: &'a str,
        group: &'a str,
        content: &'a str,
        md5: &'a str,
        encrypted_data_key: &'a str,
        tenant: &'a str,
        app_name: &'a str,
        r#type: &'a str,
        create_time: u64,
        modify_time: u64,
        create_user: &'a str,
        create_ip: &'a str,
        desc: &'a str,
        r#use: &'a str,
        effect: &'a str,
        schema: &'a str,
        config_tags: &'a str,
    }
    let Entry { key, content, md5, details, created, created_ms, modified_ms, author, .. } = entry;
    Response::json_utf8(&Details {
        id: created.0.to_string(),
        data_id: &key.data_id,
        group: &key.group,
        content,
        md5,
        encrypted_data_key: &details.encrypted_data_key,
        tenant,
        app_name: &details.app_name,
        r#type: content_type(entry),
        create_time: *created_ms,
        modify_time: *modified_ms,
        create_user: &author.user,
        create_ip: &author.address,
        desc: &details.description,
        r#use: &details.usage,
        effect: &details.effect,
        schema: &details.schema,
        config_tags: &details.tags,
    })
}

/// The 404 for a missing config. It is a `Response`, not an `ApiError`, so that it gets freshness
/// headers like every other read.
fn not_found() -> Response {
    let json = Some(response::JSON_UTF8);
    Response::Http(response::http(StatusCode::NOT_FOUND, json, fields::NOT_FOUND))
}
