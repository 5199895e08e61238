//! Reads the data of this cluster that is compared with the source.

use super::{check, report::Progress};
use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use api_types::{ConfigSummary, GrayVersion, List, Role, ServiceSummary, User};
use config::{ConfigKey, Details, GrayName, GrayRule};
use migrate::{Config, Grant, HealthCheck, Inventory, RolePermission, Service, in_parallel, nacos};
use naming::{Instance, InstanceAddress, ServiceKey};
use serde::de::DeserializeOwned;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of items in a page.
const PAGE_ITEMS: usize = 1_000;

/// Reads all accounts and namespaces, and the configs and services that also exist in the source.
/// Skips invalid names, which this cluster would refuse to look up.
pub(super) async fn read(
    client: &Arc<Client>,
    source: &Inventory,
    progress: &mut Progress,
) -> Result<Inventory, Failure> {
    let mut inventory = Inventory::default();
    for namespace in pages::<api_types::Namespace>(client, &["v1", "namespaces"], &[]).await? {
        if let api_types::Namespace { id, name, description, implicit: false, .. } = namespace {
            inventory.namespaces.insert(id, access::Namespace { name, description });
        }
    }
    inventory.configs = configs(client, source, progress).await?;
    let keys = source.services.iter().filter(|(_, service)| service.is_durable());
    let keys = keys.filter(|(key, _)| check::service_key(key).is_ok());
    let keys: Vec<ServiceKey> = keys.map(|(key, _)| key.clone()).collect();
    let read = |key: ServiceKey| {
        let client = Arc::clone(client);
        let has_checks = !source.services[&key].health_checks.is_empty();
        async move {
            let Some((key, mut found)) = service(&client, key).await? else { return Ok(None) };
            if has_checks {
                found.health_checks = health_checks(&client, &key).await?;
            }
            Ok(Some((key, found)))
        }
    };
    let total = keys.len();
    let services =
        in_parallel(keys, read, |done| progress.show("compare", "services", done, total));
    inventory.services = services.await?.into_iter().flatten().collect();
    // Reads this cluster's accounts only if the source has any, because reading them needs
    // administrator rights.
    if !(source.users.is_empty() && source.grants.is_empty() && source.permissions.is_empty()) {
        accounts(client, &mut inventory).await?;
    }
    Ok(inventory)
}

async fn pages<T: DeserializeOwned>(
    client: &Client,
    path: &[&str],
    query: &[(&'static str, &str)],
) -> Result<Vec<T>, Failure> {
    let mut items = Vec::new();
    loop {
        let query = query.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        let call = Call::get(path)
            .query(query)
            .with("offset", Some(items.len()))
            .with("limit", Some(PAGE_ITEMS));
        let page: List<T> = client.call(call).await?;
        let is_last = page.items.is_empty();
        items.extend(page.items);
        if is_last || items.len() >= page.count {
            return Ok(items);
        }
    }
}

/// Reads the configs that exist both in this cluster and in the source. Formal versions are read
/// without their contents.
async fn configs(
    client: &Arc<Client>,
    source: &Inventory,
    progress: &mut Progress,
) -> Result<BTreeMap<ConfigKey, Config>, Failure> {
    let valid = source.configs.iter().filter(|(key, _)| check::config_key(key).is_ok());
    let namespaces: BTreeSet<&Arc<str>> = valid.clone().map(|(key, _)| &key.namespace).collect();
    let mut configs: BTreeMap<ConfigKey, Config> = BTreeMap::new();
    for namespace in namespaces {
        let query = [("namespace", &**namespace)];
        let listed = pages::<ConfigSummary>(client, &["v1", "configs"], &query).await?;
        configs.extend(listed.into_iter().map(config));
    }
    configs.retain(|key, _| source.configs.contains_key(key));
    let with_grays = valid.filter(|(_, config)| !config.grays.is_empty());
    let keys: Vec<ConfigKey> = with_grays.map(|(key, _)| key.clone()).collect();
    let read = |key: ConfigKey| {
        let client = Arc::clone(client);
        async move {
            let call = config_call(http::Method::GET, &key, &["gray"]);
            let found: List<GrayVersion> = client.call(call).await?;
            Ok((key, found.items))
        }
    };
    let total = keys.len();
    let read =
        in_parallel(keys, read, |done| progress.show("compare", "gray versions", done, total));
    for (key, grays) in read.await? {
        configs.entry(key).or_default().grays =
            grays.into_iter().filter(|it| it.labels.is_none()).map(gray).collect();
    }
    Ok(configs)
}

fn config(listed: ConfigSummary) -> (ConfigKey, Config) {
    let ConfigSummary { namespace, group, data_id, .. } = listed;
    let details = Details {
        content_type: listed.content_type,
        encrypted_data_key: listed.encrypted_data_key,
        app_name: listed.app,
        description: listed.description,
        tags: listed.tags,
        ..Details::default()
    };
    let config = Config { md5: listed.md5, details, ..Config::default() };
    (ConfigKey { namespace, group, data_id }, config)
}

pub(super) fn config_call(method: http::Method, key: &ConfigKey, subpath: &[&str]) -> Call {
    let path = [&["v1", "configs", &key.data_id][..], subpath].concat();
    Call::new(method, &path)
        .query(vec![("namespace", key.namespace.to_string()), ("group", key.group.to_string())])
}

/// Converts a gray version that selects its clients by address (beta) or by tag. A migration does
/// not compare gray versions that select by labels.
fn gray(version: GrayVersion) -> (GrayName, migrate::GrayVersion) {
    let rule = match version.name.strip_prefix("tag_") {
        Some(tag) => GrayRule::Tag(tag.into()),
        None => GrayRule::Beta(version.ips.join(",").into()),
    };
    let (content, encrypted_data_key) =
        (version.config.content, version.config.summary.encrypted_data_key);
    (rule.name(), migrate::GrayVersion { rule, content, encrypted_data_key })
}

pub(super) fn service_call(method: http::Method, key: &ServiceKey, subpath: &[&str]) -> Call {
    let path = [&["v1", "services", &key.name][..], subpath].concat();
    Call::new(method, &path)
        .query(vec![("namespace", key.namespace.to_string()), ("group", key.group.to_string())])
}

/// Names of the services with instances, in the namespaces of the source.
pub(super) async fn service_keys(
    client: &Client,
    source: &Inventory,
) -> Result<Vec<ServiceKey>, Failure> {
    let public: Arc<str> = access::PUBLIC_NAMESPACE.into();
    let mut keys = Vec::new();
    for namespace in std::iter::once(&public).chain(source.namespaces.keys()) {
        let query = [("namespace", &**namespace)];
        let listed = pages::<ServiceSummary>(client, &["v1", "services"], &query).await?;
        keys.extend(listed.into_iter().filter(|one| one.instances > 0).map(|one| {
            let ServiceSummary { namespace, group, name, .. } = one;
            ServiceKey { namespace, group, name }
        }));
    }
    Ok(keys)
}

/// Reads a service. `None` if it is not listed.
pub(super) async fn service(
    client: &Client,
    key: ServiceKey,
) -> Result<Option<(ServiceKey, Service)>, Failure> {
    let call = service_call(http::Method::GET, &key, &[]);
    let call = call.with("consistency", Some("stale"));
    let Some(found) = optional::<api_types::Service>(client.call(call).await)? else {
        return Ok(None);
    };
    let instances = found.instances.into_iter().map(instance);
    let instances = instances.map(|one| (InstanceAddress::of(&one), one)).collect();
    let (protect_threshold, metadata) = (found.protect_threshold, found.metadata);
    let service = Service { protect_threshold, metadata, instances, ..Service::default() };
    Ok(Some((key, service)))
}

/// Reads the health checks of a service. Uses this cluster's Nacos-compatible API, because Trine's
/// own API does not expose them.
async fn health_checks(
    client: &Client,
    key: &ServiceKey,
) -> Result<BTreeMap<Arc<str>, HealthCheck>, Failure> {
    let call = Call::get(&["nacos", "v1", "ns", "catalog", "service"])
        .with("namespaceId", Some(&key.namespace))
        .with("serviceName", Some(key.grouped_name()));
    let (_, answer) = client.probe(call).await?;
    Ok(nacos::health_checks(&answer).unwrap_or_default())
}

fn instance(found: api_types::Instance) -> Instance {
    Instance {
        ip: found.ip,
        port: found.port,
        cluster_name: found.cluster,
        weight: found.weight,
        healthy: found.healthy,
        enabled: found.enabled,
        ephemeral: found.ephemeral,
        metadata: found.metadata,
        instance_id: None,
    }
}

async fn accounts(client: &Client, inventory: &mut Inventory) -> Result<(), Failure> {
    for User { name, password_fingerprint, .. } in pages(client, &["v1", "users"], &[]).await? {
        let password_fingerprint = Some(password_fingerprint);
        inventory.users.insert(name, migrate::User { password_hash: None, password_fingerprint });
    }
    for Role { name, users, permissions, .. } in pages(client, &["v1", "roles"], &[]).await? {
        let grants = users.into_iter().map(|user| Grant { user, role: Arc::clone(&name) });
        inventory.grants.extend(grants);
        inventory.permissions.extend(permissions.into_iter().map(|permission| {
            let api_types::Permission { resource, action } = permission;
            let permission = access::Permission { resource, action };
            RolePermission { role: Arc::clone(&name), permission }
        }));
    }
    Ok(())
}

/// Turns "not found" into `None`.
fn optional<T>(result: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(failure) if failure.exit == Exit::NotFound => Ok(None),
        Err(failure) => Err(failure),
    }
}
