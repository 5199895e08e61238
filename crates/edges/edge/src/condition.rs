//! Conditions of writes: a client names the version that it has read, and its write has no effect
//! if the object has changed since.
//!
//! A condition travels in the log entry, beside the command, and every node checks it just before
//! it applies the command. So no plane needs a conditional twin of each of its commands. The types
//! and the versions here are part of the log's format.

use config::{ConfigKey, GrayName};
use naming::{ServiceKey, ServiceMetadata};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr, sync::Arc};

/// Protocol version that introduced conditions in log entries.
pub const CONDITIONS_PROTOCOL: u16 = 7;

/// The version that an object must have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// The object.
    pub object: Object,
    /// [`Version::ABSENT`] if the object must not exist.
    pub version: Version,
}

/// Something in the replicated state that has a version. Only append to this enum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Object {
    /// The formal version of a config. Its version is its revision.
    Config(ConfigKey),
    /// A gray version, or that of a running rollout. Its version is its revision.
    Gray(ConfigKey, GrayName),
    /// All gray versions of a config, without a rollout. Their version is their greatest revision.
    Grays(ConfigKey),
    /// See [`Version::of_user`].
    User(Arc<str>),
    /// See [`Version::of_role`].
    Role(Arc<str>),
    /// See [`Version::of_api_token`].
    ApiToken(Arc<str>),
    /// See [`Version::of_namespace`].
    Namespace(Arc<str>),
    /// See [`Version::of_service`].
    Service(ServiceKey),
    /// The lease of a lock. Its version is its fencing token.
    Lock(Arc<str>),
}

/// Identifies one state of an object. Objects without a revision have a digest of their state, so
/// that their rows need no further field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version(pub u64);

/// A condition that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unmet {
    /// The condition.
    pub condition: Condition,
    /// The version that the object has instead.
    pub current: Version,
}

impl Version {
    /// The version of an object that does not exist.
    pub const ABSENT: Self = Self(0);

    /// Covers the password, the roles, and which of the users with this name it is.
    #[must_use]
    pub fn of_user(access: &access::View, name: &str) -> Self {
        let Some(user) = access.users.get(name) else { return Self::ABSENT };
        Self::digest(&(&user.password_hash, user.tokens_since.0, access.roles.get(name)))
    }

    /// Covers the role, and which of the tokens with this name it is.
    #[must_use]
    pub fn of_api_token(access: &access::View, name: &str) -> Self {
        Self::of_user(access, &access::user_of_api_token(name))
    }

    /// Covers the users and the permissions.
    #[must_use]
    pub fn of_role(access: &access::View, name: &str) -> Self {
        let users: Vec<_> = access.holders(name).collect();
        let permissions = access.permissions.get(name).into_iter().flatten();
        let permissions: Vec<_> = permissions.map(|it| (&it.resource, &it.action)).collect();
        if users.is_empty() && permissions.is_empty() {
            return Self::ABSENT;
        }
        Self::digest(&(users, permissions))
    }

    /// Covers the name, the description, the protection and the floor of reads. A namespace that
    /// was not created is absent, even if it has configs or services.
    #[must_use]
    pub fn of_namespace(access: &access::View, id: &str) -> Self {
        let texts = access.namespaces.get(id).map(|it| (&it.name, &it.description));
        if texts.is_none() && id != access::PUBLIC_NAMESPACE {
            return Self::ABSENT;
        }
        let floor = access.config_consistency.get(id).map(|it| it.demand().to_string());
        Self::digest(&(texts, access.is_protected(id), floor))
    }

    /// Covers the protect threshold and the metadata. It is never absent, because the log does not
    /// know the services that have only ephemeral instances.
    #[must_use]
    pub fn of_service(stored: Option<&ServiceMetadata>) -> Self {
        let default = ServiceMetadata::default();
        let ServiceMetadata { protect_threshold, metadata, .. } = stored.unwrap_or(&default);
        Self::digest(&(protect_threshold.to_bits(), metadata))
    }

    fn digest(state: &impl Serialize) -> Self {
        let md5 = config::md5_hex(&serde_json::to_string(state).expect("the keys are texts"));
        Self(u64::from_str_radix(&md5[..16], 16).expect("an md5 is hexadecimal").max(1))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for Version {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Config(key) => write!(f, "the config {key}"),
            Self::Gray(key, GrayName::Rollout) => write!(f, "the running rollout of {key}"),
            Self::Gray(key, name) => write!(f, "the gray version {name} of {key}"),
            Self::Grays(key) => write!(f, "the list of gray versions of {key}"),
            Self::User(name) => write!(f, "the user {name}"),
            Self::Role(name) => write!(f, "the role {name}"),
            Self::ApiToken(name) => write!(f, "the token {name}"),
            Self::Namespace(id) => write!(f, "the namespace {id}"),
            Self::Service(key) => write!(f, "the service {key}"),
            Self::Lock(key) => write!(f, "the lease of the lock {key}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Version;
    use access::{Change, ConfigConsistency, Namespace, Permission, User, View};
    use base::{Consistency, Demand};
    use naming::ServiceMetadata;

    fn view() -> View {
        let mut view = View::clone(access::Access::new(access::Settings::default()).view());
        view.users.insert("bob".into(), User::new("hash".into()));
        let permission = Permission { resource: "public:*:*".into(), action: "r".into() };
        let namespace = Namespace { name: "Team".into(), description: "ours".into() };
        let consistency = ConfigConsistency::of(Demand::AtLeast(Consistency::Linearizable));
        view.preview(Change::Grant { user: "bob".into(), role: "dev".into() })
            .preview(Change::Permit { role: "dev".into(), permission })
            .preview(Change::CreateNamespace { id: "team".into(), namespace })
            .preview(Change::SetConfigConsistency { id: "team".into(), consistency })
    }

    /// Nodes of two releases must compute the same versions, or they would apply different writes.
    #[test]
    fn digests_keep_their_values() {
        let view = view();
        let metadata = [("zone".into(), "east".into())].into();
        let service = ServiceMetadata { protect_threshold: 0.3, metadata, ..Default::default() };
        let versions = [
            Version::of_user(&view, "bob"),
            Version::of_role(&view, "dev"),
            Version::of_namespace(&view, "team"),
            Version::of_service(Some(&service)),
        ];
        assert_eq!(
            versions.map(|it| it.0),
            [
                0x5537_d35a_9cff_464c,
                0x853c_0684_0b76_1b28,
                0x4512_ca8f_356a_cb6c,
                0xe2e0_84e6_2171_a0a6
            ]
        );
    }
}
