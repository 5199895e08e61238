//! Describes a `Change`: `Debug` output that hides secrets, and the affected user, role or
//! namespace for the journal.

use crate::{Change, ExternalUser, PasswordDigest, User};
use std::{fmt, sync::Arc};

struct Hidden;

impl fmt::Debug for Hidden {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { password_hash: _, tokens_since } = self;
        f.debug_struct("User")
            .field("password_hash", &Hidden)
            .field("tokens_since", tokens_since)
            .finish()
    }
}

impl fmt::Debug for PasswordDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Hidden.fmt(f)
    }
}

impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Initialize { token_key: _, password_hash, protocol } => f
                .debug_struct("Initialize")
                .field("token_key", &Hidden)
                .field("password_hash", &password_hash.as_ref().map(|_| Hidden))
                .field("protocol", protocol)
                .finish(),
            Self::CreateAdministrator { password_hash: _ } => {
                f.debug_struct("CreateAdministrator").field("password_hash", &Hidden).finish()
            }
            Self::RotateTokenKey { key, grace_ms } => {
                f.debug_tuple("RotateTokenKey").field(key).field(grace_ms).finish()
            }
            Self::RecordBackup => f.write_str("RecordBackup"),
            Self::AdvanceContinuousBackup { saved } => {
                fields(f, "AdvanceContinuousBackup", &[("saved", saved)])
            }
            Self::PruneApiTokens => f.write_str("PruneApiTokens"),
            Self::EndContinuousBackup => f.write_str("EndContinuousBackup"),
            Self::EndSession { name, session } => {
                fields(f, "EndSession", &[("name", name), ("session", session)])
            }
            Self::CreateUser { name, password_hash: _ } => {
                fields(f, "CreateUser", &[("name", name), ("password_hash", &Hidden)])
            }
            Self::RemoveUser { name } => f.debug_struct("RemoveUser").field("name", name).finish(),
            Self::SyncExternalUser(user) => f.debug_tuple("SyncExternalUser").field(user).finish(),
            Self::RevokeApiToken { name } => fields(f, "RevokeApiToken", &[("name", name)]),
            Self::Grant { user, role } => fields(f, "Grant", &[("user", user), ("role", role)]),
            Self::Revoke { user, role } => fields(f, "Revoke", &[("user", user), ("role", role)]),
            Self::Permit { role, permission } => {
                fields(f, "Permit", &[("role", role), ("permission", permission)])
            }
            Self::Forbid { role, permission } => {
                fields(f, "Forbid", &[("role", role), ("permission", permission)])
            }
            Self::CreateNamespace { id, namespace } => {
                fields(f, "CreateNamespace", &[("id", id), ("namespace", namespace)])
            }
            Self::UpdateNamespace { id, namespace } => {
                fields(f, "UpdateNamespace", &[("id", id), ("namespace", namespace)])
            }
            Self::PatchNamespace { id, name, description } => f
                .debug_struct("PatchNamespace")
                .field("id", id)
                .field("name", name)
                .field("description", description)
                .finish(),
            Self::SetConfigConsistency { id, consistency } => {
                fields(f, "SetConfigConsistency", &[("id", id), ("consistency", consistency)])
            }
            Self::RemoveNamespace { id } => fields(f, "RemoveNamespace", &[("id", id)]),
            Self::SetProtection { id, protection } => {
                fields(f, "SetProtection", &[("id", id), ("protection", protection)])
            }
            Self::CreateApiToken { name, role, token, creator: by } => fields(
                f,
                "CreateApiToken",
                &[("name", name), ("role", role), ("token", token), ("creator", by)],
            ),
            Self::ReplaceCacheUser { name, before, after } => f
                .debug_struct("ReplaceCacheUser")
                .field("name", name)
                .field("before", before)
                .field("after", after)
                .finish(),
            Self::ChangePassword { name, password_hash: _, keeps_tokens, authorized_at } => f
                .debug_struct("ChangePassword")
                .field("name", name)
                .field("password_hash", &Hidden)
                .field("keeps_tokens", keeps_tokens)
                .field("authorized_at", authorized_at)
                .finish(),
        }
    }
}

fn fields(f: &mut fmt::Formatter<'_>, what: &str, all: &[(&str, &dyn fmt::Debug)]) -> fmt::Result {
    let mut output = f.debug_struct(what);
    for (name, value) in all {
        output.field(name, value);
    }
    output.finish()
}

impl Change {
    /// Sets a password unconditionally, and ends the user's tokens.
    #[must_use]
    pub fn reset_password(name: Arc<str>, password_hash: Arc<str>) -> Self {
        Self::ChangePassword { name, password_hash, keeps_tokens: false, authorized_at: None }
    }

    /// Whether it can take access away from open connections.
    #[must_use]
    pub fn is_revocation(&self) -> bool {
        matches!(
            self,
            Self::ChangePassword { keeps_tokens: false, .. }
                | Self::RemoveUser { .. }
                | Self::RevokeApiToken { .. }
                | Self::Revoke { .. }
                | Self::Forbid { .. }
                | Self::EndSession { .. }
                | Self::RotateTokenKey { grace_ms: 0, .. }
        )
    }

    /// Subject for the journal: the affected user, role or namespace.
    pub(crate) fn subject(&self) -> &str {
        match self {
            Self::Initialize { .. } | Self::CreateAdministrator { .. } => crate::ADMINISTRATOR,
            Self::RotateTokenKey { .. } => "token key",
            Self::PruneApiTokens => "expired API tokens",
            Self::RecordBackup => "last backup",
            Self::AdvanceContinuousBackup { .. } | Self::EndContinuousBackup => "continuous backup",
            Self::CreateUser { name, .. }
            | Self::ChangePassword { name, .. }
            | Self::RemoveUser { name }
            | Self::EndSession { name, .. }
            | Self::SyncExternalUser(ExternalUser { name, .. })
            | Self::CreateApiToken { name, .. }
            | Self::RevokeApiToken { name }
            | Self::ReplaceCacheUser { name, .. }
            | Self::Grant { user: name, .. }
            | Self::Revoke { user: Some(name), .. } => name,
            Self::Revoke { user: None, role }
            | Self::Permit { role, .. }
            | Self::Forbid { role, .. } => role,
            Self::CreateNamespace { id, .. }
            | Self::UpdateNamespace { id, .. }
            | Self::PatchNamespace { id, .. }
            | Self::SetConfigConsistency { id, .. }
            | Self::SetProtection { id, .. }
            | Self::RemoveNamespace { id } => id,
        }
    }
}
