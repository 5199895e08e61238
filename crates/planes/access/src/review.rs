//! The facts on which the review of config changes depends: protected namespaces, and the person
//! behind each user.
//!
//! The config plane holds the change requests, and enforces the rules.

use crate::{Origin, Outcome, PUBLIC_NAMESPACE, View, api_token, apply::Decision, edit::Edit};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

const REASON_CHARS_MAX: usize = 512;

/// The tables behind [`View::is_protected`] and [`View::person`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReviewTables {
    pub(crate) protected: BTreeSet<Arc<str>>,
    /// By the user name of the token.
    pub(crate) token_creators: BTreeMap<Arc<str>, Person>,
}

/// A user who is not an API token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    pub name: Arc<str>,
    /// Stays the same when an identity provider renames the user.
    pub id: Arc<str>,
}

/// A change of a namespace's protection. The reasons are for the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Protection {
    Protect,
    Unprotect {
        reason: Arc<str>,
    },
    /// Remove the namespace together with its protection.
    RemoveNamespace {
        reason: Arc<str>,
    },
}

impl Protection {
    pub(crate) fn check(&self) -> Result<(), String> {
        let (Self::Unprotect { reason } | Self::RemoveNamespace { reason }) = self else {
            return Ok(());
        };
        if reason.trim().is_empty() || reason.chars().count() > REASON_CHARS_MAX {
            return Err(format!("reason: 1 to {REASON_CHARS_MAX} characters are required"));
        }
        Ok(())
    }

    pub(crate) fn decide(&self, view: &View, id: &Arc<str>) -> Decision {
        let protects = *self == Self::Protect;
        if **id != *PUBLIC_NAMESPACE && !view.namespaces.contains_key(id) {
            return Err(Outcome::Unknown("namespace"));
        }
        let mut edits = Vec::new();
        if view.is_protected(id) != protects {
            edits.push(Edit::SetProtected(Arc::clone(id), protects));
        }
        if matches!(self, Self::RemoveNamespace { .. }) {
            edits.extend(crate::apply::remove_namespace(view, id));
        }
        Ok(edits)
    }
}

impl View {
    /// Whether changes of the namespace's configs need a review.
    #[must_use]
    pub fn is_protected(&self, namespace: &str) -> bool {
        self.review.protected.contains(namespace)
    }

    /// The user, or the creator of an API token. `None` if that person is unknown or was removed.
    #[must_use]
    pub fn person(&self, user: &str) -> Option<Person> {
        let (name, _) = self.users.get_key_value(user)?;
        let id = match self.origins.get(user) {
            None => Arc::clone(name),
            // No local name contains a colon.
            Some(Origin::External { provider, subject }) => {
                format!("{}:{subject}", provider.label()).into()
            }
            Some(Origin::ApiToken(_)) => {
                let creator = self.review.token_creators.get(user)?;
                return self.person(&creator.name).filter(|current| current == creator);
            }
        };
        Some(Person { name: Arc::clone(name), id })
    }
}

/// Records the creator of a new token. A token that creates another one passes on its own creator.
pub(crate) fn record_creator(view: &View, token_name: &str, creator: &str) -> Option<Edit> {
    let person = view.person(creator)?;
    Some(Edit::SetTokenCreator(api_token::user_of(token_name), Some(person)))
}

/// Forgets the creator of a token that is revoked.
pub(crate) fn forget_creator(view: &View, user: &Arc<str>) -> Option<Edit> {
    let is_known = view.review.token_creators.contains_key(user);
    is_known.then(|| Edit::SetTokenCreator(Arc::clone(user), None))
}
