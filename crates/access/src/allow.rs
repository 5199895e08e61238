//! Authorization: decides which user may do what.

use crate::{
    ADMINISTRATOR_ROLE, Action, Permission, Principal, Resource, View, cache_user::RULES_PREFIX,
    pattern,
};
use std::sync::Arc;

/// Resource name of all locks in Nacos.
const ALL_LOCKS: &str = "grpc/lock";

/// A user's permissions for the cache, collected from all of the user's roles.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct CachePermissions<'a> {
    /// One item per `cache/PATTERN` permission: the pattern, whether it allows reads, and whether
    /// it allows writes.
    pub patterns: Vec<(&'a str, bool, bool)>,
    /// The `RULES` part of each `cache-acl/RULES` permission: Redis ACL rules such as `~app:* +@read`.
    pub rules: Vec<&'a str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    /// Not authenticated, or the user was removed.
    #[error("not logged in: send a token or a password")]
    NotLoggedIn,
    #[error("no permission: ask an administrator for a role that has it")]
    NotPermitted,
}

impl View {
    /// Checks whether a principal may perform an action on a resource.
    ///
    /// # Errors
    /// The reason why the action is denied.
    pub fn allows(
        &self,
        principal: &Principal,
        action: Action,
        resource: &Resource,
    ) -> Result<(), Denied> {
        let user = match principal {
            Principal::Open => return Ok(()),
            Principal::Anonymous => return Err(Denied::NotLoggedIn),
            Principal::Guest => return allows_guest(resource),
            Principal::User(user) if !self.users.contains_key(user) => {
                return Err(Denied::NotLoggedIn);
            }
            Principal::User(user) => user,
        };
        let allowed = self.is_administrator(user)
            || match resource {
                Resource::Service { namespace, group, name } => {
                    self.has_right(user, action, &resource_name(namespace, group, "naming", name))
                }
                Resource::Config { namespace, group, data_id } => self.has_right(
                    user,
                    action,
                    &resource_name(namespace, group, "config", data_id),
                ),
                Resource::Lock(key) => {
                    self.has_right(user, action, ALL_LOCKS)
                        || self.has_right(user, action, &format!("lock/{key}"))
                }
                Resource::Cache(key) => self.has_right(user, action, &format!("cache/{key}")),
                Resource::Namespaces | Resource::Server => action == Action::Read,
                Resource::Password(of) => of == user,
                Resource::Accounts => false,
            };
        if allowed { Ok(()) } else { Err(Denied::NotPermitted) }
    }

    /// Collects a user's permissions for the cache. An administrator needs none, see [`Self::is_administrator`].
    #[must_use]
    pub fn cache_permissions(&self, user: &str) -> CachePermissions<'_> {
        let mut found = CachePermissions::default();
        let roles = self.roles.get(user).into_iter().flatten();
        for right in roles.filter_map(|role| self.permissions.get(role)).flatten() {
            if let Some(pattern) = right.resource.strip_prefix("cache/") {
                let (reads, writes) =
                    (includes(right, Action::Read), includes(right, Action::Write));
                found.patterns.push((pattern, reads, writes));
            }
            found.rules.extend(right.resource.strip_prefix(RULES_PREFIX));
        }
        found
    }

    #[must_use]
    pub fn is_administrator(&self, user: &str) -> bool {
        self.users.contains_key(user)
            && self.roles.get(user).is_some_and(|roles| roles.contains(ADMINISTRATOR_ROLE))
    }

    pub fn administrators(&self) -> impl Iterator<Item = &Arc<str>> {
        self.users.keys().filter(|user| self.is_administrator(user))
    }

    #[must_use]
    pub fn password_hash(&self, user: &str) -> Option<&str> {
        self.users.get(user).map(|user| user.password_hash.as_ref())
    }

    fn has_right(&self, user: &str, action: Action, resource: &str) -> bool {
        let roles = self.roles.get(user).into_iter().flatten();
        let mut rights = roles.filter_map(|role| self.permissions.get(role)).flatten();
        rights.any(|right| includes(right, action) && matches_resource(&right.resource, resource))
    }
}

/// Allows services, configs and locks, which SDKs use. Everything else needs a login.
fn allows_guest(resource: &Resource) -> Result<(), Denied> {
    match resource {
        Resource::Service { .. } | Resource::Config { .. } | Resource::Lock(_) => Ok(()),
        Resource::Cache(_)
        | Resource::Namespaces
        | Resource::Password(_)
        | Resource::Accounts
        | Resource::Server => Err(Denied::NotLoggedIn),
    }
}

fn resource_name(namespace: &str, group: &str, kind: &str, name: &str) -> String {
    format!("{namespace}:{group}:{kind}/{name}")
}

fn includes(right: &Permission, action: Action) -> bool {
    match action {
        Action::Read => right.action.contains('r'),
        Action::Write => right.action.contains('w'),
    }
}

/// Whether the pattern `right` matches the resource name. A pattern that starts with `:` refers to the namespace `public`,
/// because Nacos stored the default namespace as an empty string.
fn matches_resource(right: &str, resource: &str) -> bool {
    if right.starts_with(':') {
        let without_namespace = resource.strip_prefix(crate::PUBLIC_NAMESPACE);
        return without_namespace.is_some_and(|rest| pattern::matches(right, rest));
    }
    pattern::matches(right, resource)
}
