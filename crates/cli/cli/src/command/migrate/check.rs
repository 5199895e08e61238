//! Applies the server's own checks to the items of a plan, so that a dry run finds what the copy
//! would. Quotas and configurable limits are left to the server.

use access::{Change, check_change};
use config::{ConfigKey, Details, GrayRule};
use edge::NameRule;
use migrate::{Grant, HealthCheck, Inventory, Item, RolePermission};
use naming::{ServiceKey, ServiceMetadata};
use std::sync::Arc;

/// Returns the reason why no cluster accepts this item, if there is one.
pub(super) fn item(source: &Inventory, item: &Item) -> Result<(), String> {
    match item.clone() {
        Item::Namespace(id) => {
            let namespace = source.namespaces[&id].clone();
            check_change(&Change::CreateNamespace { id, namespace })
        }
        Item::Config(key) => {
            let config = &source.configs[&key];
            // These three are not copied.
            let Details { usage, effect, schema, .. } = Details::default();
            let details = Details { usage, effect, schema, ..config.details.clone() };
            version(&key, &config.content, details, None)
        }
        Item::Gray(key, name) => {
            let gray = &source.configs[&key].grays[&name];
            let encrypted_data_key = Arc::clone(&gray.encrypted_data_key);
            let details = Details { encrypted_data_key, ..Details::default() };
            version(&key, &gray.content, details, Some(&gray.rule))
        }
        Item::Service(key) => {
            service_key(&key)?;
            let service = &source.services[&key];
            let properties = ServiceMetadata {
                protect_threshold: service.protect_threshold,
                metadata: service.metadata.clone(),
                ..ServiceMetadata::default()
            };
            naming::check_service_metadata(&properties).map_err(|refusal| refusal.to_string())
        }
        Item::HealthCheck(key, cluster) => {
            health_check(&key, &cluster, &source.services[&key].health_checks[&cluster])
        }
        Item::Instance(key, address) => {
            service_key(&key)?;
            name("address", &address.ip, &NameRule::IP)?;
            name("cluster name", &address.cluster_name, &NameRule::CLUSTER)?;
            let instance = &source.services[&key].instances[&address];
            naming::check_instance(instance).map_err(|refusal| refusal.to_string())
        }
        Item::User(name) => {
            let password_hash = source.users[&name].password_hash.clone().unwrap_or_default();
            check_change(&Change::CreateUser { name, password_hash })
        }
        Item::Grant(Grant { user, role }) => check_change(&Change::Grant { user, role }),
        Item::Permission(RolePermission { role, permission }) => {
            check_change(&Change::Permit { role, permission })
        }
    }
}

fn version(
    key: &ConfigKey,
    content: &Arc<str>,
    details: Details,
    rule: Option<&GrayRule>,
) -> Result<(), String> {
    config_key(key)?;
    if let Some(GrayRule::Beta(addresses)) = rule {
        addresses.split(',').try_for_each(|ip| name("beta address", ip.trim(), &NameRule::IP))?;
    }
    let content = Arc::clone(content).into();
    config::check_version(key, &content, details, rule).map_err(|refusal| refusal.to_string())
}

fn health_check(key: &ServiceKey, cluster: &Arc<str>, check: &HealthCheck) -> Result<(), String> {
    service_key(key)?;
    name("cluster name", cluster, &NameRule::CLUSTER)?;
    let checker = check.checker.to_string();
    let settings = nacos::parse_health_check(&checker, check.port, check.uses_instance_port)?;
    naming::check_cluster_settings(key, cluster, &settings).map_err(|refusal| refusal.to_string())
}

pub(super) fn config_key(key: &ConfigKey) -> Result<(), String> {
    name("namespace id", &key.namespace, &NameRule::NAMESPACE)?;
    name("group", &key.group, &NameRule::GROUP)?;
    name("data id", &key.data_id, &NameRule::DATA_ID)
}

pub(super) fn service_key(key: &ServiceKey) -> Result<(), String> {
    name("namespace id", &key.namespace, &NameRule::NAMESPACE)?;
    name("group", &key.group, &NameRule::GROUP)?;
    name("service name", &key.name, &NameRule::SERVICE)
}

fn name(what: &str, text: &str, rule: &NameRule) -> Result<(), String> {
    rule.check(text).map_err(|why| format!("invalid {what}: {why}"))?;
    if text.contains(edge::is_invisible) {
        return Err(format!("invalid {what}: it contains an invisible character"));
    }
    Ok(())
}
