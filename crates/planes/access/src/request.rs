//! Requests, replicated commands and replies of the access plane.

use crate::{
    ApiToken, CacheUser, ConfigConsistency, ExternalUser, Namespace, Permission, Protection,
    Secret, SessionId, limits,
};
use base::LogIndex;
use std::{sync::Arc, time::Duration};

/// Client request. Passwords are already hashed, because hashing takes tens of milliseconds and
/// runs on a worker thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Change of the replicated tables.
    Change(Change),
    /// Asks whether a password may be checked now. If so, it counts as wrong until `Attempted`
    /// reports otherwise.
    Attempt(LoginAttempt),
    /// Like `Attempt`, for a password that the LDAP directory checks. Its user need not exist yet.
    DirectoryAttempt(LoginAttempt),
    /// Reports the result of a password check that was allowed.
    Attempted {
        attempt: LoginAttempt,
        /// Whether the password was correct.
        right: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginAttempt {
    pub user: Arc<str>,
    /// Client address without port.
    pub address: Arc<str>,
    /// Identifies the password without revealing it.
    pub password: PasswordDigest,
}

/// Keyed digest over three values: the user name, the password sent with a login, and the user's
/// stored hash. A password change replaces the stored hash, so login results that were cached
/// before the change no longer match. The digest key is random and never leaves memory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PasswordDigest(pub [u8; 16]);

/// Change of the replicated tables. `Debug` does not print its secrets.
#[derive(Clone, PartialEq, Eq)]
pub enum Change {
    /// Sets the token key and creates the first administrator at the first start. Skips what
    /// already exists.
    Initialize {
        /// 32 random bytes.
        token_key: Secret,
        /// Bcrypt hash of the first administrator's password. `None` creates no administrator.
        password_hash: Option<Arc<str>>,
        /// Protocol version that the cluster uses from the start.
        protocol: u16,
    },
    /// Create the first administrator, if there is none (`users/admin` in Nacos).
    CreateAdministrator {
        password_hash: Arc<str>,
    },
    CreateUser {
        /// 1 to 64 characters of `[0-9A-Za-z._@-]`.
        name: Arc<str>,
        password_hash: Arc<str>,
    },
    RemoveUser {
        name: Arc<str>,
    },
    Grant {
        user: Arc<str>,
        role: Arc<str>,
    },
    /// Take a role from a user. Without a user, delete the role and its permissions.
    Revoke {
        user: Option<Arc<str>>,
        role: Arc<str>,
    },
    Permit {
        role: Arc<str>,
        permission: Permission,
    },
    /// Take a permission from a role.
    Forbid {
        role: Arc<str>,
        permission: Permission,
    },
    CreateNamespace {
        /// 1 to 64 characters of `[\w-]`.
        id: Arc<str>,
        namespace: Namespace,
    },
    UpdateNamespace {
        id: Arc<str>,
        namespace: Namespace,
    },
    /// Remove a namespace from the list. Its services and configs remain.
    RemoveNamespace {
        id: Arc<str>,
    },
    /// Create, change or remove a user together with its ACL rules, as a compare-and-swap.
    ReplaceCacheUser {
        name: Arc<str>,
        /// Expected state of the user. `None` if the user must not exist.
        before: Option<CacheUser>,
        /// New state of the user. `None` removes the user.
        after: Option<CacheUser>,
    },
    /// Set a password. The stored hash changes nothing.
    ChangePassword {
        name: Arc<str>,
        password_hash: Arc<str>,
        /// Whether the user's tokens stay valid, for a planned rotation.
        keeps_tokens: bool,
        /// If users change their own password: the revision at which they were authenticated. The
        /// change is refused if their tokens have ended since then. Otherwise a request that waits
        /// for its hash could undo a reset.
        authorized_at: Option<base::Revision>,
    },
    /// Like `UpdateNamespace`, but `None` leaves a property as it is when the command is applied.
    PatchNamespace {
        id: Arc<str>,
        name: Option<Arc<str>>,
        description: Option<Arc<str>>,
    },
    /// Set or remove the floor for the config reads of SDKs. The namespace may be `public`.
    SetConfigConsistency {
        id: Arc<str>,
        consistency: Option<ConfigConsistency>,
    },
    /// Create, update or remove a user whom an identity provider has just authenticated.
    SyncExternalUser(ExternalUser),
    CreateApiToken {
        /// 1 to 48 characters of `[0-9A-Za-z_-]`.
        name: Arc<str>,
        role: Arc<str>,
        token: ApiToken,
        /// The user who has requested it. `None` without a login.
        creator: Option<Arc<str>>,
    },
    RevokeApiToken {
        name: Arc<str>,
    },
    /// Remove the oldest of the expired API tokens. The plane proposes this by itself.
    PruneApiTokens,
    /// Replace the key that signs login tokens.
    RotateTokenKey {
        /// 32 random bytes.
        key: Secret,
        /// Time for which earlier keys stay valid. 0 revokes them.
        grace_ms: u64,
    },
    /// Record that a backup has been stored, so that every node can report its age.
    RecordBackup,
    /// Log out: revoke one login token.
    EndSession {
        name: Arc<str>,
        session: SessionId,
    },
    /// Protect a namespace, which may be `public`, or end its protection.
    SetProtection {
        id: Arc<str>,
        protection: Protection,
    },
    /// Record that a continuous backup has all changes up to this log index.
    AdvanceContinuousBackup {
        saved: LogIndex,
    },
    /// Stop expecting a continuous backup, until one advances again.
    EndContinuousBackup,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    pub change: Change,
    /// Wall clock of the proposing node, in milliseconds since 1970.
    pub at_ms: u64,
}

/// Result of a committed command, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Changed,
    /// The change had no effect, for example because there was nothing to remove.
    Unchanged,
    /// Nothing changed, because the name is taken.
    Exists(&'static str),
    /// Nothing changed, because the name is unknown.
    Unknown(&'static str),
    /// Nothing changed, because there must always be an administrator.
    LastAdministrator,
    /// Nothing changed, because an identity provider manages the user's password and roles.
    NotLocal,
    /// Nothing changed, because the removal of a protected namespace needs a reason.
    Protected,
    /// Nothing changed, because another change of the user came first.
    Conflict,
    /// Nothing changed, because there are already as many items of this kind as allowed.
    Full {
        /// Kind of the items, such as `users`.
        what: &'static str,
        limit: usize,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Outcome(Outcome),
    /// Reply to `Attempt`: check the password.
    Proceed,
    /// Reply to `Attempt`: the same password was wrong before.
    KnownWrong,
    /// Reply to `Attempt`: the same password was right before.
    KnownRight,
    /// Reply to `Attempt`: too many passwords were wrong.
    TooManyFailures {
        retry_after: Duration,
    },
    /// Reply to `Attempted`.
    Recorded,
    /// The change is malformed. The text explains why.
    Refused(String),
}

impl Reply {
    #[must_use]
    pub fn limit(&self) -> Option<base::Limit> {
        match self {
            Self::TooManyFailures { .. } => Some(limits::LOGIN_FAILURES),
            Self::Outcome(Outcome::Full { .. }) => Some(plane::limits::TABLE_FULL),
            Self::Outcome(
                Outcome::Changed
                | Outcome::Unchanged
                | Outcome::Exists(_)
                | Outcome::Unknown(_)
                | Outcome::LastAdministrator
                | Outcome::NotLocal
                | Outcome::Protected
                | Outcome::Conflict,
            )
            | Self::Proceed
            | Self::KnownWrong
            | Self::KnownRight
            | Self::Recorded
            | Self::Refused(_) => None,
        }
    }
}
