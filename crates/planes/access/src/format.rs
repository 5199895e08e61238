//! The bytes of commands and rows. No other module knows a version of a format.
//!
//! [`Change`] cannot be serialized, so it can change freely. This module converts it to and from a
//! frozen layout, in which one kind of change can have a variant for each of its versions.

pub(crate) mod rows;

use crate::{
    ApiToken, CacheUser, Change, Command, ConfigConsistency, ExternalUser, Namespace, Permission,
    Protection, Secret, SessionId,
};
use base::LogIndex;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

/// The serializable form of a [`Command`].
#[derive(Clone, Serialize, Deserialize)]
pub struct LoggedCommand {
    change: Layout,
    at_ms: u64,
}

/// Only append to this enum, and change no variant.
#[derive(Clone, Serialize, Deserialize)]
enum Layout {
    Initialize {
        token_key: Secret,
        password_hash: Option<Arc<str>>,
    },
    CreateAdministrator {
        password_hash: Arc<str>,
    },
    CreateUser {
        name: Arc<str>,
        password_hash: Arc<str>,
    },
    SetPassword {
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
    Revoke {
        user: Option<Arc<str>>,
        role: Arc<str>,
    },
    Permit {
        role: Arc<str>,
        permission: Permission,
    },
    Forbid {
        role: Arc<str>,
        permission: Permission,
    },
    CreateNamespace {
        id: Arc<str>,
        namespace: Namespace,
    },
    UpdateNamespace {
        id: Arc<str>,
        namespace: Namespace,
    },
    RemoveNamespace {
        id: Arc<str>,
    },
    ReplaceCacheUser {
        name: Arc<str>,
        before: Option<CacheUser>,
        after: Option<CacheUser>,
    },
    ChangePassword {
        name: Arc<str>,
        password_hash: Arc<str>,
        keeps_tokens: bool,
        authorized_at: Option<base::Revision>,
    },
    PatchNamespace {
        id: Arc<str>,
        name: Option<Arc<str>>,
        description: Option<Arc<str>>,
    },
    SetConfigConsistency {
        id: Arc<str>,
        consistency: Option<ConfigConsistency>,
    },
    SyncExternalUser(ExternalUser),
    CreateApiToken {
        name: Arc<str>,
        role: Arc<str>,
        token: ApiToken,
    },
    RevokeApiToken {
        name: Arc<str>,
    },
    RotateTokenKey {
        key: Secret,
        grace_ms: u64,
    },
    RecordBackup,
    EndSession {
        name: Arc<str>,
        session: SessionId,
    },
    SetProtection {
        id: Arc<str>,
        protection: Protection,
    },
    CreateApiTokenBy {
        name: Arc<str>,
        role: Arc<str>,
        token: ApiToken,
        creator: Arc<str>,
    },
    InitializeV5 {
        token_key: Secret,
        password_hash: Option<Arc<str>>,
    },
    AdvanceContinuousBackup {
        saved: LogIndex,
    },
    EndContinuousBackup,
    InitializeV6 {
        token_key: Secret,
        password_hash: Option<Arc<str>>,
    },
    PruneApiTokens,
    InitializeAt {
        token_key: Secret,
        password_hash: Option<Arc<str>>,
        protocol: u16,
    },
}

impl LoggedCommand {
    /// Protocol version that introduced this layout.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        match self.change {
            Layout::Initialize { .. }
            | Layout::CreateAdministrator { .. }
            | Layout::CreateUser { .. }
            | Layout::SetPassword { .. }
            | Layout::RemoveUser { .. }
            | Layout::Grant { .. }
            | Layout::Revoke { .. }
            | Layout::Permit { .. }
            | Layout::Forbid { .. }
            | Layout::CreateNamespace { .. }
            | Layout::UpdateNamespace { .. }
            | Layout::RemoveNamespace { .. } => 1,
            Layout::ReplaceCacheUser { .. }
            | Layout::ChangePassword { .. }
            | Layout::PatchNamespace { .. } => 2,
            Layout::SetConfigConsistency { .. }
            | Layout::SyncExternalUser(_)
            | Layout::CreateApiToken { .. }
            | Layout::RevokeApiToken { .. }
            | Layout::RotateTokenKey { .. }
            | Layout::RecordBackup => 3,
            Layout::EndSession { .. }
            | Layout::SetProtection { .. }
            | Layout::CreateApiTokenBy { .. } => 4,
            Layout::InitializeV5 { .. }
            | Layout::AdvanceContinuousBackup { .. }
            | Layout::EndContinuousBackup => 5,
            Layout::InitializeV6 { .. } | Layout::PruneApiTokens => 6,
            Layout::InitializeAt { protocol, .. } => protocol,
        }
    }
}

impl Command {
    /// Protocol version that a member needs to read the command.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        LoggedCommand::from(self.clone()).protocol()
    }
}

impl fmt::Debug for LoggedCommand {
    /// Shows the command, which hides its secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Command::from(self.clone()).fmt(f)
    }
}

impl From<Command> for LoggedCommand {
    fn from(Command { change, at_ms }: Command) -> Self {
        Self { change: change.into(), at_ms }
    }
}

impl From<LoggedCommand> for Command {
    fn from(LoggedCommand { change, at_ms }: LoggedCommand) -> Self {
        Self { change: change.into(), at_ms }
    }
}

impl From<Change> for Layout {
    fn from(change: Change) -> Self {
        match change {
            Change::Initialize { token_key, password_hash, protocol: 6 } => {
                Self::InitializeV6 { token_key, password_hash }
            }
            Change::Initialize { token_key, password_hash, protocol } => {
                Self::InitializeAt { token_key, password_hash, protocol }
            }
            Change::CreateApiToken { name, role, token, creator: None } => {
                Self::CreateApiToken { name, role, token }
            }
            Change::CreateApiToken { name, role, token, creator: Some(creator) } => {
                Self::CreateApiTokenBy { name, role, token, creator }
            }
            Change::CreateAdministrator { password_hash } => {
                Self::CreateAdministrator { password_hash }
            }
            Change::CreateUser { name, password_hash } => Self::CreateUser { name, password_hash },
            Change::RemoveUser { name } => Self::RemoveUser { name },
            Change::Grant { user, role } => Self::Grant { user, role },
            Change::Revoke { user, role } => Self::Revoke { user, role },
            Change::Permit { role, permission } => Self::Permit { role, permission },
            Change::Forbid { role, permission } => Self::Forbid { role, permission },
            Change::CreateNamespace { id, namespace } => Self::CreateNamespace { id, namespace },
            Change::UpdateNamespace { id, namespace } => Self::UpdateNamespace { id, namespace },
            Change::RemoveNamespace { id } => Self::RemoveNamespace { id },
            Change::ReplaceCacheUser { name, before, after } => {
                Self::ReplaceCacheUser { name, before, after }
            }
            Change::ChangePassword { name, password_hash, keeps_tokens, authorized_at } => {
                Self::ChangePassword { name, password_hash, keeps_tokens, authorized_at }
            }
            Change::PatchNamespace { id, name, description } => {
                Self::PatchNamespace { id, name, description }
            }
            Change::SetConfigConsistency { id, consistency } => {
                Self::SetConfigConsistency { id, consistency }
            }
            Change::RevokeApiToken { name } => Self::RevokeApiToken { name },
            Change::RotateTokenKey { key, grace_ms } => Self::RotateTokenKey { key, grace_ms },
            Change::PruneApiTokens => Self::PruneApiTokens,
            Change::RecordBackup => Self::RecordBackup,
            Change::EndSession { name, session } => Self::EndSession { name, session },
            Change::SetProtection { id, protection } => Self::SetProtection { id, protection },
            Change::AdvanceContinuousBackup { saved } => Self::AdvanceContinuousBackup { saved },
            Change::EndContinuousBackup => Self::EndContinuousBackup,
            Change::SyncExternalUser(user) => Self::SyncExternalUser(user),
        }
    }
}

impl From<Layout> for Change {
    fn from(layout: Layout) -> Self {
        match layout {
            Layout::Initialize { token_key, password_hash }
            | Layout::InitializeV5 { token_key, password_hash } => {
                Self::Initialize { token_key, password_hash, protocol: 5 }
            }
            Layout::InitializeV6 { token_key, password_hash } => {
                Self::Initialize { token_key, password_hash, protocol: 6 }
            }
            Layout::InitializeAt { token_key, password_hash, protocol } => {
                Self::Initialize { token_key, password_hash, protocol }
            }
            Layout::CreateApiToken { name, role, token } => {
                Self::CreateApiToken { name, role, token, creator: None }
            }
            Layout::CreateApiTokenBy { name, role, token, creator } => {
                Self::CreateApiToken { name, role, token, creator: Some(creator) }
            }
            Layout::SetPassword { name, password_hash } => {
                Self::reset_password(name, password_hash)
            }
            Layout::CreateAdministrator { password_hash } => {
                Self::CreateAdministrator { password_hash }
            }
            Layout::CreateUser { name, password_hash } => Self::CreateUser { name, password_hash },
            Layout::RemoveUser { name } => Self::RemoveUser { name },
            Layout::Grant { user, role } => Self::Grant { user, role },
            Layout::Revoke { user, role } => Self::Revoke { user, role },
            Layout::Permit { role, permission } => Self::Permit { role, permission },
            Layout::Forbid { role, permission } => Self::Forbid { role, permission },
            Layout::CreateNamespace { id, namespace } => Self::CreateNamespace { id, namespace },
            Layout::UpdateNamespace { id, namespace } => Self::UpdateNamespace { id, namespace },
            Layout::RemoveNamespace { id } => Self::RemoveNamespace { id },
            Layout::ReplaceCacheUser { name, before, after } => {
                Self::ReplaceCacheUser { name, before, after }
            }
            Layout::ChangePassword { name, password_hash, keeps_tokens, authorized_at } => {
                Self::ChangePassword { name, password_hash, keeps_tokens, authorized_at }
            }
            Layout::PatchNamespace { id, name, description } => {
                Self::PatchNamespace { id, name, description }
            }
            Layout::SetConfigConsistency { id, consistency } => {
                Self::SetConfigConsistency { id, consistency }
            }
            Layout::RevokeApiToken { name } => Self::RevokeApiToken { name },
            Layout::RotateTokenKey { key, grace_ms } => Self::RotateTokenKey { key, grace_ms },
            Layout::PruneApiTokens => Self::PruneApiTokens,
            Layout::RecordBackup => Self::RecordBackup,
            Layout::EndSession { name, session } => Self::EndSession { name, session },
            Layout::SetProtection { id, protection } => Self::SetProtection { id, protection },
            Layout::AdvanceContinuousBackup { saved } => Self::AdvanceContinuousBackup { saved },
            Layout::EndContinuousBackup => Self::EndContinuousBackup,
            Layout::SyncExternalUser(user) => Self::SyncExternalUser(user),
        }
    }
}
