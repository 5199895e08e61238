//! Finds a stored MCP server, and reads its configs and endpoints.

use super::model::{Endpoint, FrontEndpoint, Index, ServiceRef, Specification, Version};
use crate::{
    ai_ops::{commit::RegistryChange, store},
    config_ops,
    naming_ops::fields::resource,
    operation::{Context, Guard, Next, Operation, Step, check},
    wire::{
        error::{ApiError, ErrorCode},
        form::{self, Form},
    },
};
use access::Action;
use config::{Change, ConfigKey, Entry};
use edge::ask;
use md5::{Digest, Md5};
use naming::ServiceKey;
use serde::Deserialize;
use serde_json::Value;
use std::sync::Arc;

/// Maximum size of a server's index config. It is limited because listing servers reads all indexes
/// of the namespace.
const INDEX_BYTES_MAX: usize = 128 << 10;
/// Maximum number of versions in a stored index. It is higher than the limit for adding versions,
/// because a server that was migrated from Nacos can have more versions.
const STORED_VERSIONS_MAX: usize = 1_000;
/// Maximum total size of the endpoints of a version. The total can grow quickly, because every
/// instance of the service gets its own copy of the path, protocol and headers of a
/// `FrontEndpoint`.
const ENDPOINTS_BYTES_MAX: usize = 4 << 20;
/// Estimated size of an endpoint without its path, protocol and headers.
const ENDPOINT_BYTES: usize = 256;

const INDEX_GROUP: &str = "mcp-server-versions";
const ENDPOINT_GROUP: &str = "mcp-endpoints";
const TAG: &str = "nacos.internal.config=mcp";

/// Config groups for the specification, tools and resources of a version. Each data id ends with
/// the group name and `.json`.
pub(super) const SPECIFICATION: &str = "mcp-server";
pub(super) const TOOLS: &str = "mcp-tools";
pub(super) const RESOURCES: &str = "mcp-resources";

/// Id of a new server, in the format of a UUID. The id depends only on the name. So two concurrent
/// requests that create the same server write the same index config, and one of them gets a
/// conflict.
fn id_of(name: &str) -> String {
    let mut digest: [u8; 16] = Md5::digest(name).into();
    // The fourth group begins with 8, because nodes of all releases must compute the same id.
    digest[8] &= 0x0f;
    uuid::Builder::from_md5_bytes(digest).into_uuid().to_string()
}

fn index_key(namespace: &Arc<str>, id: &str) -> ConfigKey {
    store::key(namespace, INDEX_GROUP, &format!("{id}-mcp-versions.json"))
}

pub(super) fn put(key: ConfigKey, content: &impl serde::Serialize) -> Change {
    store::put(key, store::to_text(content), "json", TAG)
}

/// The MCP server that a request refers to.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) namespace: Arc<str>,
    /// `None` if the request has only the id.
    name: Option<String>,
    id: String,
}

impl Target {
    pub(super) fn named(namespace: Option<&str>, name: Option<&str>) -> Result<Self, ApiError> {
        let name = name.filter(|name| !name.trim().is_empty());
        let name = name.ok_or_else(|| ApiError::required("mcpName"))?;
        let namespace = form::canonical(namespace);
        check::namespace(&namespace)?;
        Ok(Self { namespace, name: Some(name.to_owned()), id: id_of(name) })
    }

    pub(super) fn from_http(form: &Form) -> Result<Self, ApiError> {
        let namespace = form.get("namespaceId");
        match (form.non_blank("mcpName"), form.non_blank("mcpId")) {
            (None, Some(id)) => {
                Ok(Self { namespace: form::canonical(namespace), name: None, id: id.to_owned() })
            }
            (name, _) => Self::named(namespace, name),
        }
    }

    pub(super) fn guard(&self, action: Action) -> Guard {
        store::guard(action, &index_key(&self.namespace, &self.id))
    }

    /// Operation of a light route that calls `find`. It runs on a worker thread if `find` has to
    /// search the namespace.
    pub(super) fn into_operation(
        self,
        action: Action,
        start: impl FnOnce(&mut Context<'_>) -> Next + Send + 'static,
    ) -> Operation {
        Operation::new(self.guard(action), move |context| {
            if self.name.is_some() && self.find_by_id(context)?.is_none() {
                return Step::heavy(context, Box::new(start));
            }
            start(context)
        })
    }

    fn find_by_id(&self, context: &Context<'_>) -> Result<Option<Server>, ApiError> {
        let entry = store::find(context, &index_key(&self.namespace, &self.id))?;
        let found = entry.map(|entry| Server::of(&entry)).transpose()?;
        Ok(found.filter(|server| self.name.as_ref().is_none_or(|name| server.index.name == *name)))
    }

    pub(super) fn find(&self, context: &Context<'_>) -> Result<Option<Server>, ApiError> {
        let found = self.find_by_id(context)?;
        let (None, Some(name)) = (&found, &self.name) else { return Ok(found) };
        let is_named = |server: &Server| server.index.name == *name;
        // Searches all servers by name, because servers that were migrated from Nacos have random
        // ids.
        Ok(Server::all(context, &self.namespace)?.into_iter().find(is_named))
    }

    /// Like `find`, but fails if the server does not exist or the caller may not read it.
    pub(super) fn read(&self, context: &Context<'_>) -> Result<Server, ApiError> {
        let server = self.find(context)?.ok_or_else(|| self.not_found())?;
        let key = index_key(&self.namespace, &server.index.id);
        context.authorize(Action::Read, &config_ops::fields::resource(&key))?;
        Ok(server)
    }

    pub(super) fn not_found(&self) -> ApiError {
        let (name, namespace) = (self.name.as_ref().unwrap_or(&self.id), &self.namespace);
        ApiError::not_found(format!("MCP server `{name}` not found in namespace `{namespace}`"))
            .with_code(ErrorCode::McpServerUnknown)
    }

    /// Returns a new server that has no versions and is not stored yet.
    pub(super) fn new_server(&self, name: &str) -> Server {
        let index = Index { id: self.id.clone(), name: name.to_owned(), ..Index::default() };
        Server { namespace: self.namespace.clone(), index, md5: "".into() }
    }
}

#[derive(Debug)]
pub(super) struct Server {
    pub(super) namespace: Arc<str>,
    pub(super) index: Index,
    /// MD5 of the stored index; empty for a new server.
    md5: Arc<str>,
}

impl Server {
    fn of(entry: &Entry) -> Result<Self, ApiError> {
        // Checks the limits on every read, because a user can overwrite an index with any content
        // through the config API.
        if entry.content.len() > INDEX_BYTES_MAX {
            return Err(store::damaged(&entry.key, "it is too large"));
        }
        let mut index: Index = store::parse(entry)?;
        if index.version_details.len() > STORED_VERSIONS_MAX {
            return Err(store::damaged(&entry.key, "it has too many versions"));
        }
        // Rejects an index whose `id` does not match its config key. Permissions are checked on the
        // key, so a different `id` would give access to the configs of another server.
        if index_key(&entry.key.namespace, &index.id) != entry.key {
            return Err(store::damaged(&entry.key, "its `id` differs from its data id"));
        }
        index.mark_latest();
        Ok(Self { namespace: entry.key.namespace.clone(), index, md5: entry.md5.clone() })
    }

    /// Requires the permission to list the servers of a namespace.
    pub(super) fn list_guard(namespace: &Arc<str>) -> Guard {
        store::guard(Action::Read, &store::key(namespace, INDEX_GROUP, "*"))
    }

    /// Servers of a namespace, ordered by id. Configs that are not a valid index are skipped.
    pub(super) fn all(context: &Context<'_>, namespace: &str) -> Result<Vec<Self>, ApiError> {
        let entries = store::group(context, namespace, INDEX_GROUP)?;
        Ok(entries.iter().filter_map(|entry| Self::of(entry).ok()).collect())
    }

    /// Key of the config that stores one part of a server version. `group` selects the part:
    /// specification, tools or resources.
    pub(super) fn key(&self, group: &str, version: &str) -> ConfigKey {
        store::key(&self.namespace, group, &format!("{}-{version}-{group}.json", self.index.id))
    }

    /// Fails if the index and the `remoteServerConfig` of `specification` together exceed half of
    /// `INDEX_BYTES_MAX`. So Trine never stores an index that it would later reject as too large.
    pub(super) fn check_size(&self, specification: &Specification) -> Result<(), ApiError> {
        let remote = &specification.remote_server_config;
        if store::to_text(&self.index).len() + store::to_text(remote).len() <= INDEX_BYTES_MAX / 2 {
            return Ok(());
        }
        let limit = INDEX_BYTES_MAX / 2;
        Err(ApiError::plain(format!(
            "the description and remoteServerConfig of the MCP server have more than {limit} bytes: shorten them"
        )))
    }

    /// Returns the change that stores the index, or removes the index if it has no versions. The
    /// change fails with a conflict if the stored index was modified since it was read.
    pub(super) fn index_change(&mut self) -> Change {
        self.index.mark_latest();
        let key = index_key(&self.namespace, &self.index.id);
        let is_empty = self.index.version_details.is_empty();
        let change = if is_empty { store::remove(key) } else { put(key, &self.index) };
        Change { cas_md5: Some(self.md5.clone()), ..change }
    }

    /// Returns the version called `name`. If `name` is absent, empty or `latest`, returns the
    /// latest version.
    pub(super) fn version(&self, name: Option<&str>) -> Result<&Version, ApiError> {
        let name = name.filter(|name| !name.is_empty() && *name != store::LATEST);
        self.index.version(name).ok_or_else(|| {
            let (server, name) = (&self.index.name, name.unwrap_or(store::LATEST));
            ApiError::not_found(format!("MCP server `{server}` has no version `{name}`"))
                .with_code(ErrorCode::McpVersionUnknown)
        })
    }

    pub(super) fn specification(
        &self,
        context: &Context<'_>,
        version: &str,
    ) -> Result<Specification, ApiError> {
        let key = self.key(SPECIFICATION, version);
        let entry = store::read(context, &key)?;
        store::parse(entry.as_deref().ok_or_else(|| store::damaged(&key, "it is missing"))?)
    }

    /// Default service for the endpoints of a version. It is used unless the version refers to
    /// another service.
    pub(super) fn own_service(&self, version: &str) -> ServiceRef {
        ServiceRef {
            namespace_id: self.namespace.to_string(),
            group_name: ENDPOINT_GROUP.to_owned(),
            service_name: format!("{}::{version}", self.index.name),
            transport_protocol: None,
        }
    }
}

/// Returns the requests that deregister all persistent instances of a service, except the instance
/// at the address `kept`.
pub(super) fn deregistrations(
    context: &Context<'_>,
    service: &ServiceKey,
    kept: Option<(&str, u16)>,
) -> Result<Vec<RegistryChange>, ApiError> {
    let view = context.views.service(service);
    let instances = view.iter().flat_map(|view| view.instances.iter());
    let removed = instances.filter(|it| !it.ephemeral && kept != Some((&*it.ip, it.port)));
    removed
        .map(|instance| {
            context.authorize(Action::Write, &resource(service))?;
            let (service, ip, port) = (service.clone(), instance.ip.clone(), instance.port);
            Ok(RegistryChange::Deregister(ask::naming::DeregisterPersistent { service, ip, port }))
        })
        .collect()
}

/// Number of bytes that the endpoints of a version may still use.
struct Budget(usize);

impl Budget {
    /// Subtracts the size of `count` endpoints, and fails if too few bytes remain. `texts` are the
    /// strings copied into each endpoint. Call this before creating the endpoints.
    fn spend(&mut self, count: usize, texts: &impl serde::Serialize) -> Result<(), ApiError> {
        let bytes = count.max(1).saturating_mul(ENDPOINT_BYTES + store::to_text(texts).len());
        self.0 = self.0.checked_sub(bytes).ok_or_else(|| {
            ApiError::plain(format!(
                "the endpoints of the MCP server have more than {ENDPOINTS_BYTES_MAX} bytes: use fewer frontends or a shorter path"
            ))
        })?;
        Ok(())
    }
}

/// Returns an endpoint with the given `path` for each enabled instance of `service`.
fn endpoints_of(
    context: &Context<'_>,
    service: &ServiceRef,
    path: Option<&String>,
    budget: &mut Budget,
) -> Result<Vec<Endpoint>, ApiError> {
    let key = service.key();
    context.authorize(Action::Read, &resource(&key))?;
    let view = context.views.service(&key);
    let instances = view.as_ref().map_or(0, |view| view.instances.len());
    budget.spend(instances, &(&service.transport_protocol, path))?;
    let enabled = view.iter().flat_map(|view| view.instances.iter()).filter(|it| it.enabled);
    let endpoints = enabled.map(|instance| Endpoint {
        protocol: service.transport_protocol.clone(),
        address: instance.ip.to_string(),
        port: instance.port,
        path: path.cloned(),
        headers: None,
    });
    Ok(endpoints.collect())
}

/// Returns the backend and the frontend endpoints of a version. Backend endpoints are the instances
/// of the server's service. Frontend endpoints are the addresses that MCP clients use, for example
/// those of a gateway.
pub(super) fn endpoints(
    context: &Context<'_>,
    specification: &Specification,
) -> Result<(Vec<Endpoint>, Vec<Endpoint>), ApiError> {
    let (mut backends, mut frontends) = (Vec::new(), Vec::new());
    let Some(remote) = &specification.remote_server_config else {
        return Ok((backends, frontends));
    };
    let budget = &mut Budget(ENDPOINTS_BYTES_MAX);
    if let Some(service) = &remote.service_ref {
        backends = endpoints_of(context, service, remote.export_path.as_ref(), budget)?;
    }
    for front in remote.front_endpoint_config_list.iter().flatten() {
        let found = match &front.endpoint_data {
            Value::String(address) if !address.is_empty() => vec![at_address(front, address)],
            data => match ServiceRef::deserialize(data) {
                Ok(service) => endpoints_of(context, &service, None, budget)?,
                Err(_) => {
                    budget.spend(backends.len(), &backends.first())?;
                    backends.clone()
                }
            },
        };
        budget.spend(found.len(), front)?;
        frontends.extend(found.into_iter().map(|endpoint| Endpoint {
            protocol: front.protocol.clone().or(endpoint.protocol),
            path: front.path.clone().or(endpoint.path),
            headers: front.headers.clone(),
            ..endpoint
        }));
    }
    Ok((backends, frontends))
}

/// Endpoint at `HOST[:PORT]`.
fn at_address(front: &FrontEndpoint, address: &str) -> Endpoint {
    let default_port = if front.protocol.as_deref() == Some("https") { 443 } else { 80 };
    let split = address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = split.unwrap_or((address, default_port));
    Endpoint { protocol: None, address: host.to_owned(), port, path: None, headers: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_is_the_same_in_every_release() {
        assert_eq!(id_of("a"), "0cc175b9-c0f1-36a8-81c3-99e269772661");
    }
}
