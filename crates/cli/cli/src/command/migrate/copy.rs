//! Writes the planned items to this cluster.

use super::{
    history,
    report::Progress,
    source::ReadSource,
    target::{config_call, service_call},
};
use crate::{
    client::{Call, Client},
    command::config::options::SyntaxOption,
    problem::{Exit, Failure},
};
use api_types::{
    GrayUpdate, NamespaceUpdate, PlannedChange, Registration, ServiceUpdate, UserUpdate,
    WriteResult,
};
use config::{ConfigKey, GrayRule};
use http::Method;
use migrate::{
    Config, Difference, Gap, Grant, Inventory, Item, RolePermission, State, in_parallel,
};
use serde::Serialize;
use std::sync::Arc;

/// Limits for the number and the total size of the configs in one request. They need not match the
/// server's limits, because a refused request is split and sent again.
const BATCH_CONFIGS_MAX: usize = 100;
const BATCH_BYTES_MAX: usize = 1 << 20;

/// Item that this cluster did not accept.
#[derive(Debug, Serialize)]
pub(super) struct Refused {
    pub(super) item: String,
    pub(super) reason: String,
}

/// Items that were not copied.
#[derive(Default)]
pub(super) struct Uncopied {
    /// Items that this cluster refused.
    pub(super) refused: Vec<Refused>,
    /// Data that the source did not provide.
    pub(super) gaps: Vec<Gap>,
}

/// Copies the planned items, one kind after the other. Returns the items that were not copied.
pub(super) async fn copy(
    client: &Arc<Client>,
    source: &ReadSource,
    target: &Inventory,
    planned: &[Difference],
    progress: &mut Progress,
) -> Result<Uncopied, Failure> {
    let (inventory, mut uncopied) = (&source.inventory, Uncopied::default());
    for planned in planned.chunk_by(|a, b| a.item.kind() == b.item.kind()) {
        let (kind, total) = (planned[0].item.kind(), planned.len());
        if matches!(planned[0].item, Item::Config(_)) {
            let past = history::copy(client, source, planned, progress).await?;
            uncopied.refused.extend(past.refused);
            uncopied.gaps.extend(past.gaps);
            let refused = copy_configs(client, inventory, target, planned, progress).await?;
            uncopied.refused.extend(refused);
            continue;
        }
        let is_nacos_call = matches!(planned[0].item, Item::HealthCheck(..));
        let calls = planned
            .iter()
            .map(|Difference { item, .. }| (item.to_string(), write(inventory, item)));
        let send = |(item, call)| {
            let client = Arc::clone(client);
            async move {
                if !is_nacos_call {
                    return refusal(item, client.download(call).await.map(|_| ()));
                }
                let (status, answer) = client.probe(call).await?;
                let reason = String::from_utf8_lossy(&answer).into_owned();
                Ok((status != 200).then_some(Refused { item, reason }))
            }
        };
        let results = in_parallel(calls, send, |done| progress.show("copy", kind, done, total));
        uncopied.refused.extend(results.await?.into_iter().flatten());
    }
    Ok(uncopied)
}

/// Classifies the result of a write. Returns `Some` if this cluster refused the item, and `None` if
/// it accepted the item. Any other failure is returned as an error, which ends the command.
pub(super) fn refusal(
    item: String,
    result: Result<(), Failure>,
) -> Result<Option<Refused>, Failure> {
    match result {
        Ok(()) => Ok(None),
        Err(failure) if matches!(failure.exit, Exit::Usage | Exit::Conflict | Exit::NotFound) => {
            Ok(Some(Refused { item, reason: failure.why().to_owned() }))
        }
        Err(failure) => Err(failure),
    }
}

/// Request that creates or replaces an item.
fn write(source: &Inventory, item: &Item) -> Call {
    match item {
        Item::Namespace(id) => {
            let access::Namespace { name, description } = source.namespaces[id].clone();
            let update = NamespaceUpdate { name: Some(name), description: Some(description) };
            Call::new(Method::PUT, &["v1", "namespaces", id]).json(&update)
        }
        Item::Config(_) => unreachable!("configs are copied together"),
        Item::Gray(key, name) => {
            let gray = &source.configs[key].grays[name];
            let ips = match &gray.rule {
                GrayRule::Beta(ips) => Some(ips.split(',').map(|ip| ip.trim().into()).collect()),
                GrayRule::Tag(_) | GrayRule::Rollout { .. } | GrayRule::Labels(_) => None,
            };
            let encrypted_data_key = Some(Arc::clone(&gray.encrypted_data_key));
            let update = GrayUpdate { content: Arc::clone(&gray.content), ips, encrypted_data_key };
            SyntaxOption::UNCHECKED
                .add_to(config_call(Method::PUT, key, &["gray", &name.to_string()]))
                .json(&update)
        }
        Item::Service(key) => {
            let service = &source.services[key];
            service_call(Method::PUT, key, &[]).json(&ServiceUpdate {
                protect_threshold: Some(service.protect_threshold),
                metadata: Some(service.metadata.clone()),
            })
        }
        Item::HealthCheck(key, cluster) => {
            let check = &source.services[key].health_checks[cluster];
            Call::new(Method::PUT, &["nacos", "v1", "ns", "cluster"])
                .with("namespaceId", Some(&key.namespace))
                .with("serviceName", Some(key.grouped_name()))
                .with("clusterName", Some(cluster))
                .with("checkPort", Some(check.port))
                .with("useInstancePort4Check", Some(check.uses_instance_port))
                .with("healthChecker", Some(&check.checker))
        }
        Item::Instance(key, address) => {
            let instance = source.services[key].instances[address].clone();
            service_call(Method::POST, key, &["instances"]).json(&Registration {
                ip: instance.ip,
                port: instance.port,
                cluster: Some(instance.cluster_name),
                weight: Some(instance.weight),
                enabled: Some(instance.enabled),
                ephemeral: Some(false),
                metadata: (*instance.metadata).clone(),
            })
        }
        Item::User(name) => {
            let password_hash = source.users[name].password_hash.clone();
            // The copy can replace the password of the user who runs it, and of applications that
            // have moved already.
            let update = UserUpdate { password: None, password_hash, keep_tokens: true };
            Call::new(Method::PUT, &["v1", "users", name]).json(&update)
        }
        Item::Grant(Grant { user, role }) => {
            Call::new(Method::PUT, &["v1", "roles", role, "users", user])
        }
        Item::Permission(RolePermission { role, permission }) => {
            Call::new(Method::PUT, &["v1", "roles", role, "permissions"])
                .with("resource", Some(&permission.resource))
                .with("action", Some(&permission.action))
        }
    }
}

async fn copy_configs(
    client: &Arc<Client>,
    source: &Inventory,
    target: &Inventory,
    planned: &[Difference],
    progress: &mut Progress,
) -> Result<Vec<Refused>, Failure> {
    let (mut refused, mut done) = (Vec::new(), 0);
    let mut batches = vec![Vec::new()];
    let mut bytes = 0;
    for Difference { item, state } in planned {
        let Item::Config(key) = item else { continue };
        let change = change(key, &source.configs[key], state, target);
        bytes += source.configs[key].content.len();
        let batch = batches.last().expect("never empty");
        if !batch.is_empty() && (batch.len() == BATCH_CONFIGS_MAX || bytes > BATCH_BYTES_MAX) {
            batches.push(Vec::new());
            bytes = source.configs[key].content.len();
        }
        batches.last_mut().expect("never empty").push(change);
    }
    // Splits a refused batch in half and sends both halves, until each refused config is alone in
    // its request.
    while let Some(mut batch) = batches.pop() {
        let call = SyntaxOption::UNCHECKED
            .add_to(Call::new(Method::POST, &["v1", "configs"]))
            .json(&batch);
        let result = client.call::<WriteResult>(call).await.map(|_| ());
        let name = batch.first().map(name).unwrap_or_default();
        match refusal(name, result)? {
            Some(_) if batch.len() > 1 => {
                batches.push(batch.split_off(batch.len() / 2));
                batches.push(batch);
            }
            result => {
                refused.extend(result);
                done += batch.len();
                progress.show("copy", "configs", done, planned.len());
            }
        }
    }
    Ok(refused)
}

fn name(change: &PlannedChange) -> String {
    let part = |text: &Option<Arc<str>>| text.clone().unwrap_or_default();
    let (namespace, group) = (part(&change.namespace), part(&change.group));
    let data_id = Arc::clone(&change.data_id);
    Item::Config(ConfigKey { namespace, group, data_id }).to_string()
}

/// Creates the change that publishes the config. The change is a compare-and-swap: this cluster
/// refuses it if the config has changed here since the plan was made.
fn change(key: &ConfigKey, config: &Config, state: &State, target: &Inventory) -> PlannedChange {
    let is_missing = *state == State::Missing;
    let current = target.configs.get(key).filter(|_| !is_missing);
    let Config { content, details, .. } = config;
    PlannedChange {
        namespace: Some(Arc::clone(&key.namespace)),
        group: Some(Arc::clone(&key.group)),
        data_id: Arc::clone(&key.data_id),
        content: Some(Arc::clone(content)),
        remove: false,
        cas_md5: Some(current.map(|config| Arc::clone(&config.md5)).unwrap_or_default()),
        content_type: Some(Arc::clone(&details.content_type)),
        description: Some(Arc::clone(&details.description)),
        tags: Some(Arc::clone(&details.tags)),
        app: Some(Arc::clone(&details.app_name)),
        own_keys: None,
        cas_own_keys: None,
        encrypted_data_key: Some(Arc::clone(&details.encrypted_data_key)),
    }
}
