//! Stores one version of an MCP server: gRPC `ReleaseMcpServerRequest`, `POST /v3/client/ai/mcp`,
//! and `POST` and `PUT ai/mcp` of the admin and console APIs.

use super::{
    model::{Object, ServiceRef, Specification, Version},
    server::{self, RESOURCES, SPECIFICATION, Server, TOOLS, Target},
};
use crate::{
    ai_ops::{
        commit::{Plan, RegistryChange, commit},
        endpoint::instance,
        store,
    },
    config_ops,
    naming_ops::fields::resource,
    operation::{Context, Operation, check},
    routes::reason,
    wire::{
        dates,
        error::{ApiError, ErrorCode},
        form::{DEFAULT_GROUP, Form},
        json,
        request_json::RequestJson,
        response::{Response, Transport},
    },
};
use access::Action;
use config::Change;
use edge::ask;
use naming::Instance;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::json;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Protocol of servers that run as a local process, and so have no endpoints. As in Nacos, any
/// other name is accepted as a remote protocol.
const STDIO: &str = "stdio";
/// Fields that a query adds to a specification. Clients send them back with an update, but a stored
/// copy would go stale.
const DERIVED_FIELDS: [&str; 6] = [
    "namespaceId",
    "allVersions",
    "backendEndpoints",
    "frontendEndpoints",
    "toolSpec",
    "resourceSpec",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// Creates an MCP server. Fails if the server already exists.
    Create,
    /// Updates an existing MCP server. If `overrides` is true and the request gives an address
    /// (type `DIRECT`), this address replaces the earlier addresses of the version.
    Update { is_latest: bool, overrides: bool },
    /// Adds a version. If the request has no endpoint, the server's instances register themselves
    /// later. Unlike in Nacos, the version may exist with the same content, because replicas that
    /// start together all release it.
    Release,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    namespace_id: Option<String>,
    mcp_name: Option<String>,
    server_specification: Option<Specification>,
    tool_specification: Option<Object>,
    resource_specification: Option<Object>,
    endpoint_specification: Option<EndpointSpecification>,
    create_draft: Option<bool>,
}

/// Clients send `{}` for a server without endpoints.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct EndpointSpecification {
    r#type: Option<String>,
    #[serde(deserialize_with = "json::texts")]
    data: BTreeMap<Arc<str>, Arc<str>>,
}

#[derive(Debug)]
struct PublishMcpServer {
    mode: Mode,
    target: Target,
    version: String,
    specification: Specification,
    body: Body,
}

fn json_parameter<T: DeserializeOwned>(form: &Form, name: &str) -> Result<Option<T>, ApiError> {
    let Some(text) = form.non_blank(name) else { return Ok(None) };
    json::read(text.as_bytes())
        .map_err(|error| ApiError::plain(format!("Param '{name}' is illegal: {error}")))
}

pub(crate) fn create(form: &Form) -> Result<Operation, ApiError> {
    from_http(form, Mode::Create)
}

pub(crate) fn update(form: &Form) -> Result<Operation, ApiError> {
    let is_latest = form.flag("latest", true)?;
    let overrides = form.flag("overrideExisting", false)?;
    from_http(form, Mode::Update { is_latest, overrides })
}

pub(crate) fn from_client(form: &Form) -> Result<Operation, ApiError> {
    from_http(form, Mode::Release)
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    from_body(json.read()?, Mode::Release)
}

fn from_http(form: &Form, mode: Mode) -> Result<Operation, ApiError> {
    let body = Body {
        namespace_id: form.get("namespaceId").map(str::to_owned),
        mcp_name: form.non_blank("mcpName").map(str::to_owned),
        server_specification: json_parameter(form, "serverSpecification")?,
        tool_specification: json_parameter(form, "toolSpecification")?,
        resource_specification: json_parameter(form, "resourceSpecification")?,
        endpoint_specification: json_parameter(form, "endpointSpecification")?,
        create_draft: form.boolean("createDraft")?,
    };
    from_body(body, mode)
}

fn from_body(mut body: Body, mode: Mode) -> Result<Operation, ApiError> {
    if body.create_draft == Some(true) {
        let text = format!("not supported: createDraft: {}", reason::AI_LIFECYCLE);
        return Err(ApiError::unsupported(text));
    }
    let specification = body.server_specification.take();
    let mut specification =
        specification.ok_or_else(|| ApiError::required("serverSpecification"))?;
    specification.other.retain(|field, _| !DERIVED_FIELDS.contains(&field.as_str()));
    if specification.name.is_empty() {
        specification.name = body.mcp_name.take().unwrap_or_default();
    }
    let target = Target::named(body.namespace_id.as_deref(), Some(&specification.name))?;
    let detailed = specification.version_detail.as_ref().map(|detail| &detail.version);
    let version = detailed.filter(|it| !it.is_empty()).or(specification.version.as_ref());
    let version = version.ok_or_else(|| ApiError::required("versionDetail.version"))?.clone();
    store::check_version(&version)?;
    check::service(&format!("{}::{version}", specification.name))?;
    Ok(PublishMcpServer { mode, target, version, specification, body }.into_operation())
}

fn exists(text: String) -> ApiError {
    store::conflict(text).with_code(ErrorCode::McpServerExists)
}

/// Whether a config already has the content of a change, apart from the date of its release.
fn is_stored(context: &Context<'_>, change: &Change) -> Result<bool, ApiError> {
    // The answer reveals the content to someone who guesses it.
    context.authorize(Action::Write, &config_ops::fields::resource(&change.key))?;
    let (Some(entry), Some((content, _))) = (store::find(context, &change.key)?, &change.to) else {
        return Ok(false);
    };
    let undated = |text: &str| {
        let mut fields: Object = json::read(text.as_bytes()).ok()?;
        fields.remove("versionDetail");
        Some(fields)
    };
    Ok(undated(&entry.content).is_some_and(|stored| Some(stored) == undated(content.text())))
}

impl PublishMcpServer {
    fn into_operation(self) -> Operation {
        self.target.clone().into_operation(Action::Write, move |context| {
            commit(context, move |context| self.plan(context))
        })
    }

    /// Returns the stored server, or a new server if none is stored. Fails if `mode` does not allow
    /// the change.
    fn server(&self, context: &Context<'_>) -> Result<Server, ApiError> {
        let name = &self.specification.name;
        let server = match (self.target.find(context)?, self.mode) {
            (None, Mode::Update { .. }) => return Err(self.target.not_found()),
            (None, Mode::Create | Mode::Release) => self.target.new_server(name),
            (Some(_), Mode::Create) => {
                let text = format!("MCP server `{name}` already exists: update it instead");
                return Err(exists(text));
            }
            (Some(server), Mode::Update { .. } | Mode::Release) => server,
        };
        match &self.specification.id {
            Some(id) if !id.is_empty() && *id != server.index.id => Err(ApiError::plain(format!(
                "the id of MCP server `{name}` is {}, and cannot be chosen: leave `id` out",
                server.index.id
            ))),
            Some(_) | None => Ok(server),
        }
    }

    /// Returns the service that holds the endpoints. If the request gives an address (type
    /// `DIRECT`), also returns the instance to register in that service. Returns `None` for a
    /// server without endpoints.
    fn backend(&self, server: &Server) -> Result<Option<(ServiceRef, Option<Instance>)>, ApiError> {
        if self.specification.protocol.as_deref().unwrap_or(STDIO).eq_ignore_ascii_case(STDIO) {
            return Ok(None);
        }
        let own = server.own_service(&self.version);
        let Some(EndpointSpecification { r#type, data }) = &self.body.endpoint_specification else {
            return match self.mode {
                Mode::Release => Ok(Some((own, None))),
                Mode::Create | Mode::Update { .. } => {
                    Err(ApiError::required("endpointSpecification"))
                }
            };
        };
        let field = |name: &str| data.get(name).map(|it| it.trim()).filter(|it| !it.is_empty());
        let required = |name| field(name).ok_or_else(|| ApiError::required(name));
        let transport_protocol = field("transportProtocol").map(str::to_owned);
        match r#type.as_deref().unwrap_or_default().to_ascii_uppercase().as_str() {
            "DIRECT" => {
                let direct = instance(required("address")?, required("port")?.parse().ok(), false)?;
                Ok(Some((ServiceRef { transport_protocol, ..own }, Some(direct))))
            }
            "REF" => {
                let service = ServiceRef {
                    namespace_id: field("namespaceId").unwrap_or(&server.namespace).to_owned(),
                    group_name: field("groupName").unwrap_or(DEFAULT_GROUP).to_owned(),
                    service_name: required("serviceName")?.to_owned(),
                    transport_protocol,
                };
                check::namespace(&service.namespace_id)?;
                check::group(&service.group_name)?;
                check::service(&service.service_name)?;
                Ok(Some((service, None)))
            }
            _ => Err(ApiError::plain("the type of the endpoint is unknown: use DIRECT or REF")),
        }
    }

    /// Returns the config changes for the tools and resources, and adds references to these configs
    /// to `specification`.
    fn parts(
        &self,
        context: &Context<'_>,
        server: &Server,
        specification: &mut Specification,
    ) -> Vec<Change> {
        let (mut changes, mut capabilities) = (Vec::new(), Vec::new());
        for (group, content, reference, capability) in [
            (TOOLS, &self.body.tool_specification, "toolsDescriptionRef", "TOOL"),
            (RESOURCES, &self.body.resource_specification, "resourceDescriptionRef", "RESOURCE"),
        ] {
            let key = server.key(group, &self.version);
            specification.other.remove(reference);
            if let Some(content) = content {
                specification.other.insert(reference.to_owned(), json!(&*key.data_id));
                capabilities.push(capability);
                changes.push(server::put(key, content));
            } else if context.views.config(&key).is_some() {
                changes.push(store::remove(key));
            }
        }
        specification.other.insert("capabilities".to_owned(), json!(capabilities));
        changes
    }

    /// Fills in the id, version and defaults of `specification`, and adds the version to the index.
    fn enter(&self, server: &mut Server, specification: &mut Specification, unix_ms: u64) {
        let index = &mut server.index;
        let requested = specification.version_detail.as_ref().and_then(|detail| detail.is_latest);
        let is_latest = match self.mode {
            Mode::Update { is_latest, .. } => is_latest,
            Mode::Create | Mode::Release => requested.unwrap_or(true),
        };
        let former = index.version(Some(&self.version)).and_then(|it| it.release_date.as_ref());
        let is_repeated = former == Some(&dates::iso(unix_ms));
        let release_date = Some(dates::iso(unix_ms + u64::from(is_repeated)));
        let detail = Version { version: self.version.clone(), release_date, is_latest: None };
        // Two concurrent changes of the same version must conflict. The compare-and-set only
        // detects this if each change alters the index. The new release date alters it, even if the
        // version is already listed, and even within one millisecond.
        match index.version_details.iter_mut().find(|known| known.version == self.version) {
            Some(known) => known.clone_from(&detail),
            None => index.version_details.push(detail.clone()),
        }
        specification.id = Some(index.id.clone());
        specification.version = Some(self.version.clone());
        specification.version_detail = Some(detail);
        specification.enabled.get_or_insert(true);
        let protocol = specification.protocol.get_or_insert_with(|| STDIO.to_owned()).clone();
        specification.front_protocol.get_or_insert(protocol);
        if is_latest || index.latest_published_version.as_ref().is_none_or(|it| *it == self.version)
        {
            index.set_latest(&self.version, specification);
        }
    }

    /// Fails unless the configs of an existing version are the same as in `changes`.
    fn check_repeated(&self, context: &Context<'_>, changes: &[Change]) -> Result<(), ApiError> {
        for change in changes {
            if !is_stored(context, change)? {
                let (name, version, key) = (&self.specification.name, &self.version, &change.key);
                return Err(exists(format!(
                    "version `{version}` of MCP server `{name}` already exists, with other content \
                     in {key}: release a new version, or update this one"
                )));
            }
        }
        Ok(())
    }

    fn plan(&self, context: &Context<'_>) -> Result<Plan, ApiError> {
        let mut server = self.server(context)?;
        let is_new = server.index.version(Some(&self.version)).is_none();
        if is_new {
            store::check_version_count(server.index.version_details.len())?;
        }
        let mut specification = self.specification.clone();
        let mut instances = VecDeque::new();
        if let Some((reference, direct)) = self.backend(&server)? {
            if reference.key() != server.own_service(&self.version).key() {
                context.authorize(Action::Read, &resource(&reference.key()))?;
            }
            if let Some(instance) = direct {
                let service = reference.key();
                context.authorize(Action::Write, &resource(&service))?;
                if matches!(self.mode, Mode::Update { overrides: true, .. }) {
                    let kept = Some((&*instance.ip, instance.port));
                    instances.extend(server::deregistrations(context, &service, kept)?);
                }
                let request = ask::naming::RegisterPersistent { service, instance };
                instances.push_front(RegistryChange::Register(request));
            }
            specification.remote_server_config.get_or_insert_default().service_ref =
                Some(reference);
        }
        let mut changes = self.parts(context, &server, &mut specification);
        self.enter(&mut server, &mut specification, context.now.unix_ms);
        server.check_size(&specification)?;
        changes.push(server::put(server.key(SPECIFICATION, &self.version), &specification));
        if self.mode == Mode::Release && !is_new {
            self.check_repeated(context, &changes)?;
            changes.clear();
        } else {
            changes.push(server.index_change());
        }
        let response = match (context.transport, self.mode) {
            (Transport::Grpc { .. }, _) => context.transport.ok(json!({"mcpId": server.index.id})),
            (Transport::Http { .. }, Mode::Update { .. }) => Response::text("ok"),
            (Transport::Http { .. }, _) => Response::text(server.index.id),
        };
        Ok(Plan { changes, instances, response })
    }
}
