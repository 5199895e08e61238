//! Change requests.

use crate::{Author, ConfigKey, Entry, GrayName, Grays, RolloutPlan, StampedContent};
use base::Revision;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// One version for each change of a request, or none after a purge. `None` stands for a config that
/// does not exist.
pub type Versions = Arc<[Option<StampedContent>]>;

/// Changes that take effect together when a second person approves them. Nobody can edit them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    /// Requests are numbered from 1.
    pub id: u64,
    /// At least one, all in the same namespace.
    pub changes: Vec<RequestedChange>,
    /// If set, the approval starts this rollout of the only change.
    pub rollout: Option<RolloutPlan>,
    pub note: Arc<str>,
    /// The user or API token that has submitted the request.
    pub author: Author,
    /// The person whose request it is.
    pub person: Person,
    /// Log index of the submission.
    pub created: Revision,
    /// Time of the submission, in milliseconds since 1970.
    pub created_ms: u64,
    pub state: RequestState,
    /// The versions that are replaced. Like `after`, they have their own row, which a decision does
    /// not write again.
    #[serde(skip)]
    pub before: Versions,
    /// The new versions, with all their details.
    #[serde(skip)]
    pub after: Versions,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestedChange {
    pub key: ConfigKey,
    /// Revision of the config at the submission. `None` if it did not exist.
    pub base: Option<Revision>,
    pub is_removal: bool,
}

/// A user who is not an API token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    pub name: Arc<str>,
    /// Stays the same when the user is renamed.
    pub id: Arc<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestState {
    Pending,
    /// Closed by the entry with this revision.
    Decided {
        verdict: Verdict,
        decision: Decision,
        revision: Revision,
    },
    /// One of its configs was purged while it was pending.
    Purged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    Approve,
    Reject,
    /// The author takes the request back.
    Withdraw,
}

/// Who has closed a request, when, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub user: Arc<str>,
    /// May be empty.
    pub comment: Arc<str>,
    /// Milliseconds since 1970.
    pub at_ms: u64,
}

/// How a change has passed the review. Only `apply` creates this, so no author can claim it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reviewed {
    Approved { request: u64, approver: Arc<str> },
    Bypassed { reason: Arc<str> },
}

impl Reviewed {
    /// Size as it counts against the limit of the history.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Approved { approver, .. } => approver.len(),
            Self::Bypassed { reason } => reason.len(),
        }
    }
}

impl ChangeRequest {
    #[must_use]
    pub fn namespace(&self) -> &Arc<str> {
        &self.changes[0].key.namespace
    }

    pub fn keys(&self) -> impl Iterator<Item = &ConfigKey> {
        self.changes.iter().map(|change| &change.key)
    }

    #[must_use]
    pub fn is_pending(&self) -> bool {
        self.state == RequestState::Pending
    }

    /// Whether a config, which has these versions now, has changed since the submission. A newer
    /// rollout counts as a change, because the approval would end it.
    #[must_use]
    pub fn is_outdated(
        &self,
        change: &RequestedChange,
        entry: Option<&Entry>,
        grays: Option<&Grays>,
    ) -> bool {
        let rollout = grays.and_then(|grays| grays.versions.get(&GrayName::Rollout));
        entry.map(|entry| entry.revision) != change.base
            || rollout.is_some_and(|gray| gray.entry.revision > self.created)
    }
}
