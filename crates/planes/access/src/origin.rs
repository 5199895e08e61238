//! Users without a local password: those of an identity provider, and API tokens.
//!
//! They have ordinary rows in the tables of users and roles, so authorization treats all users
//! alike. Their [`Origin`] keeps anyone from giving them a password or further roles.

use crate::{ApiToken, Change, Provider, View};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The source that authenticates a user who is not local.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    External {
        provider: Provider,
        /// See [`ExternalUser::subject`](crate::ExternalUser::subject).
        subject: Arc<str>,
    },
    ApiToken(ApiToken),
}

impl View {
    /// Whether the user exists, and its password and roles are managed here.
    #[must_use]
    pub fn is_local(&self, user: &str) -> bool {
        self.users.contains_key(user) && !self.origins.contains_key(user)
    }

    /// The provider of an external user.
    #[must_use]
    pub fn provider_of(&self, user: &str) -> Option<Provider> {
        match self.origins.get(user)? {
            Origin::External { provider, .. } => Some(*provider),
            Origin::ApiToken(_) => None,
        }
    }
}

/// Whether the change would edit the password or the roles of a user who is not local.
pub(crate) fn forbids(view: &View, change: &Change) -> bool {
    matches!(
        change,
        Change::ChangePassword { name, .. }
        | Change::ReplaceCacheUser { name, .. }
        | Change::Grant { user: name, .. }
        | Change::Revoke { user: Some(name), .. } if view.origins.contains_key(name)
    )
}
