//! The second check of a write, against the users and permissions at its place in the log.

use crate::{Action, Change, Principal, Resource, View};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The user of a request, and the state on which an edge has admitted it. That state may have been
/// outdated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authorization {
    pub user: Arc<str>,
    /// Revision at which the password was checked, possibly on another node.
    pub logged_in_at: Revision,
    /// The permissions were checked at this revision or a later one.
    pub checked_at: Revision,
}

impl Authorization {
    #[must_use]
    pub fn principal(&self) -> Principal {
        Principal::User(Arc::clone(&self.user))
    }
}

impl View {
    /// Authorization of a user whose login is valid in this view.
    #[must_use]
    pub fn authorization(&self, user: Arc<str>) -> Authorization {
        Authorization { user, logged_in_at: self.revision, checked_at: self.revision }
    }

    /// Whether the login is still valid, and its user may still write the resources. These are only
    /// computed if the accounts have changed since the first check.
    pub fn still_allows(
        &self,
        authorization: &Authorization,
        written: impl FnOnce() -> Vec<Resource>,
    ) -> bool {
        if authorization.checked_at == self.revision {
            return true;
        }
        // A forged token can claim any `logged_in_at`, so this compares the revision that the node
        // has set.
        if self.retired_keys.were_revoked_after(authorization.checked_at) {
            return false;
        }
        let user = self.users.get(&authorization.user);
        let principal = authorization.principal();
        user.is_some_and(|user| user.tokens_since <= authorization.logged_in_at)
            && written().iter().all(|it| self.allows(&principal, Action::Write, it).is_ok())
    }
}

impl Change {
    /// The resource that this change writes.
    #[must_use]
    pub fn resource(&self) -> Resource {
        match self {
            Self::ChangePassword { name, .. } | Self::EndSession { name, .. } => {
                Resource::Password(Arc::clone(name))
            }
            Self::RecordBackup
            | Self::AdvanceContinuousBackup { .. }
            | Self::EndContinuousBackup => Resource::Backup,
            Self::Initialize { .. }
            | Self::RotateTokenKey { .. }
            | Self::CreateAdministrator { .. }
            | Self::CreateUser { .. }
            | Self::RemoveUser { .. }
            | Self::ReplaceCacheUser { .. }
            | Self::SyncExternalUser(_)
            | Self::CreateApiToken { .. }
            | Self::RevokeApiToken { .. }
            | Self::PruneApiTokens
            | Self::Grant { .. }
            | Self::Revoke { .. }
            | Self::Permit { .. }
            | Self::Forbid { .. } => Resource::Accounts,
            Self::CreateNamespace { .. }
            | Self::UpdateNamespace { .. }
            | Self::PatchNamespace { .. }
            | Self::RemoveNamespace { .. }
            | Self::SetProtection { .. }
            | Self::SetConfigConsistency { .. } => Resource::Namespaces,
        }
    }
}
