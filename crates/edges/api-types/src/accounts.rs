//! Users, roles and permissions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

/// Identity and access rights of the client that sends the request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Me {
    /// Name of the user. Absent if the request has no login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<Arc<str>>,
    /// Identity provider that manages the user: `ldap` or `oidc`. Absent for a local user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<Arc<str>>,
    /// Whether the server requires a login.
    pub login_required: bool,
    /// Whether the server offers single sign-on with OIDC.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sso: bool,
    /// Whether the client may manage users, roles and permissions.
    pub admin: bool,
    /// Access to the cluster and its nodes.
    pub server: AccessLevel,
    /// Access to all locks.
    pub locks: AccessLevel,
    /// Access to each namespace. Empty if a login is required and missing.
    pub namespaces: Vec<NamespaceAccess>,
    /// Permissions from the roles of the user. Administrators need none.
    pub permissions: Vec<Permission>,
}

/// Access to a whole namespace. A permission for only some of its groups does not count here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamespaceAccess {
    /// Id of the namespace.
    pub id: Arc<str>,
    /// Display name of the namespace.
    pub name: Arc<str>,
    /// Access to all services of the namespace.
    pub services: AccessLevel,
    /// Access to all configs of the namespace.
    pub configs: AccessLevel,
}

/// Actions that a client may perform.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AccessLevel {
    /// Neither read nor write.
    None,
    /// Only read.
    Read,
    /// Read and write.
    Write,
}

/// User with its roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct User {
    /// Name of the user.
    pub name: Arc<str>,
    /// Roles of the user.
    pub roles: Vec<Arc<str>>,
    /// Fingerprint of the password's hash. Equal fingerprints on two servers mean that both store
    /// the same hash.
    #[serde(default)]
    pub password_fingerprint: Arc<str>,
    /// Identity provider that manages the user: `ldap` or `oidc`. Absent for a local user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<Arc<str>>,
    /// Version of the password and the roles, for the header `If-Match` of a write.
    #[serde(default)]
    pub etag: String,
}

/// Role with its users and permissions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Role {
    /// Name of the role.
    pub name: Arc<str>,
    /// Users that have the role.
    pub users: Vec<Arc<str>>,
    /// Permissions of the role. `ROLE_ADMIN` needs none.
    pub permissions: Vec<Permission>,
    /// Version of the users and the permissions, for the header `If-Match` of a write.
    #[serde(default)]
    pub etag: String,
}

/// Permission of a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Permission {
    /// Pattern `NAMESPACE:GROUP:TYPE/NAME`, such as `public:*:*`. `TYPE` is `naming` or `config`,
    /// and `*` matches any text. Locks and the cache have other forms: `lock/NAME` for one lock,
    /// `grpc/lock` for all locks, `cache/PATTERN` for keys of the cache, and `cache-acl/RULES` for
    /// Redis ACL rules. In protected namespaces, `approve/PATTERN` allows reviews, and
    /// `direct/PATTERN` allows writes without one.
    pub resource: Arc<str>,
    /// `r`, `w` or `rw`.
    pub action: Arc<str>,
}

/// Request to create a user, or to set its password. Contains either the password or its hash.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UserUpdate {
    /// New password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// bcrypt hash of the new password, as Nacos stores it. Used to copy users from another server,
    /// whose passwords are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<Arc<str>>,
    /// Whether the user's tokens stay valid, for a planned rotation. By default, a different
    /// password ends them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_tokens: bool,
}

/// Request to change one's own password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordChange {
    /// Current password.
    pub old_password: String,
    /// New password.
    pub new_password: String,
    /// Whether the user's tokens stay valid, for a planned rotation. By default, a different
    /// password ends them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_tokens: bool,
}

impl fmt::Debug for UserUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UserUpdate").finish_non_exhaustive()
    }
}

impl fmt::Debug for PasswordChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PasswordChange").finish_non_exhaustive()
    }
}

impl From<&access::Permission> for Permission {
    fn from(permission: &access::Permission) -> Self {
        Self { resource: Arc::clone(&permission.resource), action: Arc::clone(&permission.action) }
    }
}
