//! Comparison of two inventories.

use crate::{Config, Grant, Inventory, RolePermission, Service};
use config::{ConfigKey, GrayName};
use naming::{Instance, InstanceAddress, ServiceKey};
use std::{collections::BTreeSet, fmt, sync::Arc};

/// Item of the source that the target does not have, or has with other values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Item of the source that differs.
    pub item: Item,
    /// State of the item in the target.
    pub state: State,
}

/// Unit of copying. The variants are in the order of copying: users come before their roles.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    /// Namespace by its id.
    Namespace(Arc<str>),
    /// Formal version of a config.
    Config(ConfigKey),
    /// Gray version of a config.
    Gray(ConfigKey, GrayName),
    /// Service with its settings, without its instances.
    Service(ServiceKey),
    /// Health check of the instances with one cluster name.
    HealthCheck(ServiceKey, Arc<str>),
    /// Persistent instance.
    Instance(ServiceKey, InstanceAddress),
    /// User by name.
    User(Arc<str>),
    /// Role of a user.
    Grant(Grant),
    /// Permission of a role.
    Permission(RolePermission),
}

/// Difference between source and target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// The target does not have the item.
    Missing,
    /// The target has the item with other values of these fields.
    Differs(Vec<&'static str>),
    /// The item cannot be copied for this reason.
    Blocked(String),
}

/// Lists the differences, in the order of copying. Items that only the target has are ignored.
#[must_use]
pub fn compare(source: &Inventory, target: &Inventory) -> Vec<Difference> {
    let mut found = Vec::new();
    for (id, namespace) in &source.namespaces {
        let state = state(target.namespaces.get(id), |own| {
            fields([
                ("name", own.name != namespace.name),
                ("description", own.description != namespace.description),
            ])
        });
        push(&mut found, || Item::Namespace(Arc::clone(id)), state);
    }
    for (key, config) in &source.configs {
        compare_config(key, config, target.configs.get(key), &mut found);
    }
    for (key, service) in source.services.iter().filter(|(_, service)| service.is_durable()) {
        compare_service(key, service, target.services.get(key), &mut found);
    }
    compare_accounts(source, target, &mut found);
    found.sort_by(|a, b| a.item.cmp(&b.item));
    found
}

fn compare_config(
    key: &ConfigKey,
    source: &Config,
    target: Option<&Config>,
    found: &mut Vec<Difference>,
) {
    // A config can have gray versions without a formal one.
    if !source.md5.is_empty() {
        let target = target.filter(|config| !config.md5.is_empty());
        let state = state(target, |target| {
            let (own, other) = (&source.details, &target.details);
            fields([
                ("content", source.md5 != target.md5),
                ("type", own.content_type != other.content_type),
                ("description", own.description != other.description),
                ("tags", own.tags != other.tags),
                ("app", own.app_name != other.app_name),
                ("encrypted data key", own.encrypted_data_key != other.encrypted_data_key),
            ])
        });
        push(found, || Item::Config(key.clone()), state);
    }
    for (name, gray) in &source.grays {
        let state = state(target.and_then(|config| config.grays.get(name)), |target| {
            fields([
                ("content", gray.content != target.content),
                ("rule", gray.rule != target.rule),
                ("encrypted data key", gray.encrypted_data_key != target.encrypted_data_key),
            ])
        });
        push(found, || Item::Gray(key.clone(), name.clone()), state);
    }
}

fn compare_service(
    key: &ServiceKey,
    source: &Service,
    target: Option<&Service>,
    found: &mut Vec<Difference>,
) {
    let state_of_service = state(target, |target| {
        let threshold = (source.protect_threshold - target.protect_threshold).abs() > 1e-6;
        fields([("protect threshold", threshold), ("metadata", source.metadata != target.metadata)])
    });
    push(found, || Item::Service(key.clone()), state_of_service);
    for (cluster, check) in &source.health_checks {
        // Neither inventory contains default health checks. So a check that is missing in the
        // target means that the target uses the default.
        let own = target.and_then(|service| service.health_checks.get(cluster));
        let state = state(own, |own| fields([("settings", own != check)]));
        push(found, || Item::HealthCheck(key.clone(), Arc::clone(cluster)), state);
    }
    for (address, instance) in source.instances.iter().filter(|(_, one)| !one.ephemeral) {
        let state = state(target.and_then(|service| service.instances.get(address)), |target| {
            changed_fields(instance, target)
        });
        push(found, || Item::Instance(key.clone(), address.clone()), state);
    }
}

/// Names of the fields in which two instances differ. Health is not compared, because each server
/// runs its own health checks.
fn changed_fields(source: &Instance, target: &Instance) -> Vec<&'static str> {
    fields([
        ("kind", source.ephemeral != target.ephemeral),
        ("weight", (source.weight - target.weight).abs() > 1e-6),
        ("enabled", source.enabled != target.enabled),
        ("metadata", source.metadata != target.metadata),
    ])
}

fn compare_accounts(source: &Inventory, target: &Inventory, found: &mut Vec<Difference>) {
    for (name, user) in &source.users {
        let state = match (target.users.get(name), &user.password_fingerprint) {
            // The password is reported as different even if it was set to the same text on both
            // servers, because each hash contains a random salt.
            (Some(own), Some(_)) => state(Some(own), |own| {
                fields([("password", own.password_fingerprint != user.password_fingerprint)])
            }),
            (Some(_), None) => None,
            (None, Some(_)) => Some(State::Missing),
            (None, None) => Some(State::Blocked("its password is not known: set one".to_owned())),
        };
        push(found, || Item::User(Arc::clone(name)), state);
    }
    let will_exist = |user: &Arc<str>| {
        let known = source.users.get(user).is_some_and(|user| user.password_hash.is_some());
        known || target.users.contains_key(user)
    };
    let mut held: BTreeSet<&Arc<str>> = target.grants.iter().map(|grant| &grant.role).collect();
    for grant in &source.grants {
        let exists = will_exist(&grant.user);
        if exists {
            held.insert(&grant.role);
        }
        let blocked = State::Blocked("its user does not exist".to_owned());
        let state = if exists { State::Missing } else { blocked };
        let state = (!target.grants.contains(grant)).then_some(state);
        push(found, || Item::Grant(grant.clone()), state);
    }
    for permission in &source.permissions {
        let blocked = State::Blocked("no user has its role".to_owned());
        let state = if held.contains(&permission.role) { State::Missing } else { blocked };
        let state = (!target.permissions.contains(permission)).then_some(state);
        push(found, || Item::Permission(permission.clone()), state);
    }
}

fn push(found: &mut Vec<Difference>, item: impl FnOnce() -> Item, state: Option<State>) {
    found.extend(state.map(|state| Difference { item: item(), state }));
}

fn state<T>(target: Option<&T>, differing: impl FnOnce(&T) -> Vec<&'static str>) -> Option<State> {
    let Some(target) = target else { return Some(State::Missing) };
    let fields = differing(target);
    (!fields.is_empty()).then_some(State::Differs(fields))
}

/// Names of the fields that differ.
fn fields<const N: usize>(compared: [(&'static str, bool); N]) -> Vec<&'static str> {
    compared.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name).collect()
}

impl Item {
    /// Plural name of the item's kind, for progress and totals.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Namespace(_) => "namespaces",
            Self::Config(_) => "configs",
            Self::Gray(..) => "gray versions",
            Self::Service(_) => "services",
            Self::HealthCheck(..) => "health checks",
            Self::Instance(..) => "persistent instances",
            Self::User(_) => "users",
            Self::Grant(_) => "roles of users",
            Self::Permission(_) => "permissions",
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Namespace(id) => write!(f, "namespace {id}"),
            Self::Config(key) => write!(f, "config {key}"),
            Self::Gray(key, name) => write!(f, "gray version {name} of config {key}"),
            Self::Service(key) => write!(f, "service {key}"),
            Self::HealthCheck(key, cluster) => {
                write!(f, "health check of cluster {cluster} of service {key}")
            }
            Self::Instance(key, at) => {
                let InstanceAddress { ip, port, cluster_name } = at;
                write!(f, "instance {ip}:{port} ({cluster_name}) of service {key}")
            }
            Self::User(name) => write!(f, "user {name}"),
            Self::Grant(Grant { user, role }) => write!(f, "role {role} of user {user}"),
            Self::Permission(RolePermission { role, permission }) => {
                write!(f, "permission {} {} of role {role}", permission.resource, permission.action)
            }
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing => f.write_str("missing"),
            Self::Differs(fields) => write!(f, "differs in {}", fields.join(", ")),
            Self::Blocked(why) => f.write_str(why),
        }
    }
}
