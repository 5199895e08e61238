//! Data types of the access plane.

use crate::{
    ConfigConsistency, ContinuousBackup, EndedSessions, Origin, RetiredKeys, ReviewTables,
};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

/// Name of the first administrator, as existing clients expect it.
pub const ADMINISTRATOR: &str = "nacos";
/// Role with all permissions, named as in Nacos.
pub const ADMINISTRATOR_ROLE: &str = "ROLE_ADMIN";
/// Canonical id of the default namespace.
pub const PUBLIC_NAMESPACE: &str = "public";

/// Whether Nacos clients mean the default namespace by this id: blank, `public` or `null`, in upper
/// or lower case.
#[must_use]
pub fn means_public(id: &str) -> bool {
    ["", PUBLIC_NAMESPACE, "null"].iter().any(|name| name.eq_ignore_ascii_case(id.trim()))
}

/// Secret bytes. `Debug` does not print them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(Vec<u8>);

impl Secret {
    #[must_use]
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// The raw bytes, for a cipher or a MAC.
    #[must_use]
    pub fn expose(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Principal {
    /// The client sent no credentials.
    Anonymous,
    /// Authenticated by a token or a password.
    User(Arc<str>),
    /// Authentication is turned off for the port that the client uses (`--auth off` or
    /// `trine dev`).
    Open,
    /// The client is not logged in or lacks a permission, but is admitted with a warning
    /// (`--auth warn`). It can use only services, configs and locks.
    Guest,
}

impl Principal {
    /// Name of the user. Empty without authentication.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::User(name) => name,
            Self::Anonymous | Self::Open | Self::Guest => "",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Action {
    Read,
    Write,
}

/// Resource that an authorization check is about. The request handler creates it explicitly; it is
/// never derived from the URL path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resource {
    /// A service and its instances.
    Service {
        namespace: Arc<str>,
        group: Arc<str>,
        /// Service name without the group. `*` stands for a request that lists the services of the
        /// group.
        name: Arc<str>,
    },
    Config {
        namespace: Arc<str>,
        group: Arc<str>,
        /// `*` stands for a request that lists the configs of the group.
        data_id: Arc<str>,
    },
    /// The lock with this key, or `*` to list all locks. Locks have no namespace. The permission
    /// `lock/<key>` covers this lock. The permission `grpc/lock` covers all locks, as in Nacos.
    Lock(Arc<str>),
    /// The list of namespaces. Every user may read it, only administrators change it.
    Namespaces,
    /// Password of this user. Administrators may change any, others only their own.
    Password(Arc<str>),
    /// Users, roles and permissions. Only administrators have access.
    Accounts,
    /// The server and its cluster. Every user may read state, metrics and journal. Only
    /// administrators may change the cluster.
    Server,
    /// Backups. Reading downloads all data of the cluster, and writing records that a backup was
    /// stored. Only the permission `backup` covers it; no pattern does.
    Backup,
}

/// A stored user. `Debug` does not print the hash.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// Bcrypt hash (`$2a$`, `$2b$` or `$2y$`), as in Nacos.
    pub password_hash: Arc<str>,
    /// Revision at which the user was created or disabled, or got a new password. Tokens that were
    /// issued at an earlier revision are refused.
    pub tokens_since: Revision,
}

impl User {
    /// Creates a user who accepts tokens of all revisions.
    #[must_use]
    pub fn new(password_hash: Arc<str>) -> Self {
        Self { password_hash, tokens_since: Revision(0) }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Namespace {
    /// Display name of the namespace.
    pub name: Arc<str>,
    pub description: Arc<str>,
}

/// Permission of a role, in the format of Nacos.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Permission {
    /// `<namespace>:<group>:<config|naming|*>/<name>`, in which `*` matches any text, e.g.
    /// `public:*:*`. For locks `lock/<key>` or `grpc/lock`. For all caches `cache/<key>` or
    /// `cache-acl/<rules>`, and for one `cache@<name>/<key>`. For backups `backup`. For protected
    /// namespaces `approve/<pattern>` or `direct/<pattern>`.
    pub resource: Arc<str>,
    /// `r`, `w` or `rw`.
    pub action: Arc<str>,
}

/// All data for access decisions. Immutable; replaced as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// Log index of the last change.
    pub revision: Revision,
    /// Key that signs tokens. `None` until `Change::Initialize` is applied.
    pub token_key: Option<Secret>,
    pub retired_keys: RetiredKeys,
    /// Time of the last `Change::RecordBackup`, in Unix milliseconds.
    pub last_backup_ms: Option<u64>,
    pub continuous_backup: ContinuousBackup,
    pub users: BTreeMap<Arc<str>, User>,
    pub roles: BTreeMap<Arc<str>, BTreeSet<Arc<str>>>,
    pub permissions: BTreeMap<Arc<str>, BTreeSet<Permission>>,
    /// Namespaces by id, without `public`, which always exists.
    pub namespaces: BTreeMap<Arc<str>, Namespace>,
    /// Floors for the config reads of SDKs, by namespace id.
    pub config_consistency: BTreeMap<Arc<str>, ConfigConsistency>,
    /// The users who are not local.
    pub origins: BTreeMap<Arc<str>, Origin>,
    /// The users who have logged out.
    pub ended_sessions: BTreeMap<Arc<str>, Arc<EndedSessions>>,
    pub review: ReviewTables,
}
