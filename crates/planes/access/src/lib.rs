//! The access plane: namespaces, users, roles, permissions and tokens. A replicated state machine.
//!
//! # Problem
//!
//! Anyone who can reach the port of an unprotected registry can take over all services. Similar
//! servers were attacked through default passwords, default token keys, authorization by request
//! path, and lax token validation. Therefore this plane has no default secrets. The handler of a
//! request names the `Resource` to authorize; the path is not used. Tokens must be signed with
//! HS256, and their header cannot select a key.
//!
//! # Data flow
//!
//! `step` validates a change, stamps it with the wall clock time and proposes it. `apply` checks
//! that names are unique, that no limit is exceeded and that an administrator remains. Its result
//! depends only on the state and the command. Every change produces a new immutable `View`, which
//! is published before the outcome is reported. Sessions authenticate and authorize with this view,
//! without a request to this plane:
//!
//! ```text
//!   session ── view.authenticate(token) ── Principal ── view.allows(principal, action, resource)
//!           └─ Attempt ─► Proceed ─► bcrypt (outside) ─► Attempted ─► view.issue(user) ── token
//!   change  ── step ─► Propose ─► log ─► apply ─► Publish(view), rows
//! ```
//!
//! Every password passes `Attempt`, even one that was right before. `logins.rs` explains how this
//! limits guesses.
//!
//! # State
//!
//! | table | key | value (version byte, postcard) |
//! |---|---|---|
//! | 0 | `revision`, `token_key`, `retired_keys`, `last_backup`, `continuous_backup` | the number, the key, `RetiredKeys`, the time, `ContinuousBackup` |
//! | 1 | user | (user, `User`) |
//! | 2 | user, role | (user, role) |
//! | 3 | role, pattern, action | (role, `Permission`) |
//! | 4 | namespace id | (id, `Namespace`) |
//! | 5 | namespace id | (id, `ConfigConsistency`) |
//! | 6 | user | (user, `Origin`) |
//! | 7 | user | (user, `EndedSessions`) |
//! | 8 | id of a protected namespace | id |
//! | 9 | user of an API token | (user, `Person` who created it) |
//!
//! # Invariants
//!
//! * `view.revision` is the index of the last command with the outcome `Changed`. Commands with any
//!   other outcome change no table.
//! * Only existing users have roles: `roles.keys() ⊆ users.keys()`. No set in `roles` or
//!   `permissions` is empty.
//! * Only `public` and existing namespaces have a `config_consistency`, or are protected.
//! * Once there is a local administrator, there is always one.
//! * Only existing users have an `Origin`, and they have no password.
//! * Once there is a token key, only `RotateTokenKey` changes it.
//! * `Debug` output contains no password hashes and no keys.
//!
//! # Decisions
//!
//! * `Principal::Open` may do everything, as in Nacos without authentication.
//! * `Principal::Guest` may use services, configs and locks.
//! * A permission can only be given to a role that some user has, as in Nacos. The role keeps its
//!   permissions when its last user loses it. `Revoke` with `user: None` deletes the role and its
//!   permissions. A new role with the same name then starts without permissions.
//! * A token names the revision at which it was issued, and a user the revision at which its tokens
//!   last ended. A new password, `off` and the removal of the user end them. Revisions need no
//!   clock, and a node that is behind accepts the newer token.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod access;
mod allow;
mod api_token;
mod apply;
mod authorization;
mod cache_user;
mod change;
mod check;
mod config_consistency;
mod continuous_backup;
mod denial;
mod edit;
mod external_user;
pub mod format;
pub mod limits;
mod logins;
mod model;
mod origin;
mod password;
mod pattern_set;
mod readable;
mod request;
mod review;
mod session;
mod surface;
#[cfg(test)]
mod tests;
mod token;
mod token_key;

pub use access::{Access, Settings};
pub use allow::{CachePermissions, Denied};
pub use api_token::{ApiToken, user_of as user_of_api_token};
pub use apply::{NAMESPACES_MAX, PERMISSIONS_MAX, ROLES_MAX, USERS_MAX};
pub use authorization::Authorization;
pub use cache_user::{CacheUser, NO_PASSWORD};
pub use check::{
    TOKEN_KEY_BYTES, bcrypt_hash as check_bcrypt_hash, change as check_change,
    user as check_user_name,
};
pub use config_consistency::ConfigConsistency;
pub use continuous_backup::ContinuousBackup;
pub use denial::{Denial, DeniedRequest};
pub use external_user::{ExternalUser, GroupRole, Provider};
pub use logins::{ClientNetwork, FAILURES_MAX, KnownAddresses};
pub use model::{
    ADMINISTRATOR, ADMINISTRATOR_ROLE, Action, Namespace, PUBLIC_NAMESPACE, Permission, Principal,
    Resource, Secret, User, View, means_public,
};
pub use origin::Origin;
pub use password::{
    PASSWORD_BYTES_MAX, PASSWORD_CHARS_MIN, check_new_password, password_fingerprint,
};
pub use readable::Readable;
pub use request::{Change, Command, LoginAttempt, Outcome, PasswordDigest, Reply, Request};
pub use review::{Person, Protection, ReviewTables};
pub use session::{ENDED_SESSIONS_MAX, EndedSessions, LoginStatus, SessionId, VerifiedLogin};
pub use surface::{Applied, Input, Output};
pub use token::{TOKEN_BYTES_MAX, TOKEN_CLOCK_SKEW_MAX, TOKEN_TTL, TokenError};
pub use token_key::{RETIRED_KEYS_MAX, RetiredKeys, TokenKeyRow};
