//! Data of a server that can be copied, independent of where it was read.

use access::{Namespace, Permission};
use config::{ConfigKey, Details, GrayName, GrayRule, PastVersion};
use naming::{Instance, InstanceAddress, ServiceKey};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Data of a server. Names are canonical: the default namespace is always `public`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Inventory {
    /// Namespaces by id, without `public`, which always exists.
    pub namespaces: BTreeMap<Arc<str>, Namespace>,
    /// Configs of all listed namespaces.
    pub configs: BTreeMap<ConfigKey, Config>,
    /// Services of all listed namespaces.
    pub services: BTreeMap<ServiceKey, Service>,
    /// Users by name.
    pub users: BTreeMap<Arc<str>, User>,
    /// Roles of the users.
    pub grants: BTreeSet<Grant>,
    /// Permissions of the roles.
    pub permissions: BTreeSet<RolePermission>,
    /// Past versions of the configs, oldest first. For a running server, `nacos::Source::history`
    /// reads them separately.
    pub history: BTreeMap<ConfigKey, Vec<PastVersion>>,
    /// Data that the source refuses to return, or does not offer.
    pub gaps: Vec<Gap>,
}

/// Config with its gray versions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// Content of the formal version. Empty if the config has only gray versions. Also empty in the
    /// target's inventory, because contents are compared by md5.
    pub content: Arc<str>,
    /// md5 of the content. Empty if there are only gray versions.
    pub md5: Arc<str>,
    /// Type, description and other details.
    pub details: Details,
    /// Contents for some clients only.
    pub grays: BTreeMap<GrayName, GrayVersion>,
}

/// Content that only some clients see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GrayVersion {
    /// Clients that see the version.
    pub rule: GrayRule,
    /// Content for these clients.
    pub content: Arc<str>,
    /// Key of an encrypted content; empty for plain text.
    pub encrypted_data_key: Arc<str>,
}

/// Service with its ephemeral and persistent instances.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Service {
    /// Protect threshold of Nacos: if the share of healthy instances is at most this value, all
    /// instances are shown as healthy.
    pub protect_threshold: f64,
    /// Metadata of the service itself.
    pub metadata: BTreeMap<Arc<str>, Arc<str>>,
    /// Whether a selector restricts the instances that each caller gets. It is not copied.
    pub has_selector: bool,
    /// Health checks of persistent instances by cluster name, unless they are the default ones.
    pub health_checks: BTreeMap<Arc<str>, HealthCheck>,
    /// Instances by address.
    pub instances: BTreeMap<InstanceAddress, Instance>,
}

/// Health check of the persistent instances with one cluster name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthCheck {
    /// Type and details, in the JSON of Nacos: `{"type": "HTTP", "path": "/alive", …}`.
    pub checker: serde_json::Value,
    /// Port to check, unless each instance is checked at its own port.
    pub port: u16,
    /// Whether each instance is checked at its own port.
    pub uses_instance_port: bool,
}

/// User account.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct User {
    /// bcrypt hash of the password. `None` if the source does not reveal it. Also `None` in the
    /// target's inventory, because passwords are compared by fingerprint.
    pub password_hash: Option<Arc<str>>,
    /// Fingerprint of the hash: `access::password_fingerprint`.
    pub password_fingerprint: Option<Arc<str>>,
}

/// Role of a user.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Grant {
    /// Name of the user.
    pub user: Arc<str>,
    /// Name of the role.
    pub role: Arc<str>,
}

/// Permission of a role.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RolePermission {
    /// Name of the role.
    pub role: Arc<str>,
    /// The permission.
    pub permission: Permission,
}

/// Data that a source refuses to return, or does not offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The data, for example `users`.
    pub data: String,
    /// Reason why the data is not copied.
    pub reason: String,
    /// Whether the gap is expected; an expected gap does not fail the migration. If false, a second
    /// run, or a user with more rights, may be able to read the data.
    pub is_normal: bool,
}

impl Gap {
    /// Creates the gap for an item that the source has listed, but then reported as missing.
    pub(crate) fn of_removed(data: String) -> Self {
        Self::failure(data, "the source lists it, but answers that it does not exist")
    }

    /// Creates a gap that fails the migration.
    pub(crate) fn failure(data: String, reason: &str) -> Self {
        Self { data, reason: reason.to_owned(), is_normal: false }
    }
}

impl Inventory {
    /// Adds a gap if configs or services have details for which the API of the target has no field.
    pub(crate) fn name_uncopied_details(&mut self) {
        // Some SQL scripts contain the text `null` in place of a missing value.
        let is_set = |text: &Arc<str>| !matches!(text.trim(), "" | "null");
        for (key, Config { details, .. }) in &self.configs {
            if [&details.usage, &details.effect, &details.schema].into_iter().any(is_set) {
                let data = format!("use, effect and schema of config {key}");
                let reason = "the command does not copy them: publish them with the API of Nacos";
                self.gaps.push(Gap::failure(data, reason));
            }
        }
        for (key, _) in self.services.iter().filter(|(_, service)| service.has_selector) {
            let data = format!("selector of service {key}");
            let reason =
                "Trine does not evaluate selectors, so callers get all instances".to_owned();
            self.gaps.push(Gap { data, reason, is_normal: true });
        }
    }
}

impl std::fmt::Display for Gap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.data, self.reason)
    }
}

impl User {
    /// Creates a user from the password hash that the source has provided, and computes its
    /// fingerprint.
    pub(crate) fn with_hash(password_hash: Option<Arc<str>>) -> Self {
        let password_fingerprint = password_hash.as_deref().map(access::password_fingerprint);
        Self { password_hash, password_fingerprint }
    }
}

impl std::fmt::Debug for User {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let known = self.password_hash.is_some();
        f.debug_struct("User").field("has_password_hash", &known).finish()
    }
}

impl Service {
    /// Whether the service has a protect threshold, metadata, health checks or persistent
    /// instances. Other services are not copied, because running applications register them again
    /// at the target.
    #[must_use]
    pub fn is_durable(&self) -> bool {
        self.protect_threshold != 0.0
            || !self.metadata.is_empty()
            || !self.health_checks.is_empty()
            || self.instances.values().any(|instance| !instance.ephemeral)
    }
}
