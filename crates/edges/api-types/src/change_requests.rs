//! Change requests: changes of a protected namespace that need a second person's approval.

use crate::{ChangeEffect, ContentSecrets, RolloutGuard, dates::rfc3339};
use config::{RequestState, Verdict};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// A change request without its contents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeRequestSummary {
    /// Number of the request.
    pub id: u64,
    /// Namespace of all its configs.
    pub namespace: Arc<str>,
    /// State of the request.
    pub state: ChangeRequestState,
    /// The author's explanation.
    pub note: Arc<str>,
    /// The person who has submitted the request, or has created the API token that did.
    pub author: Arc<str>,
    /// The API token that has submitted the request, as `token:NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Arc<str>>,
    /// Time of the submission.
    pub created_at: String,
    /// Names of its configs, as `GROUP/DATA_ID`.
    pub configs: Vec<String>,
    /// Whether the request is pending, but cannot be approved because one of its configs has
    /// changed.
    pub outdated: bool,
    /// The decision that has closed the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decision: Option<ReviewDecision>,
    /// Up to 20 people who can approve the request, administrators last. Only for the author of a
    /// pending request, and not in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvers: Option<Vec<Arc<str>>>,
}

/// State of a change request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChangeRequestState {
    /// It waits for a reviewer.
    Pending,
    /// Its changes were applied, or its rollout was started.
    Approved,
    /// A reviewer has closed it.
    Rejected,
    /// Its author has closed it.
    Withdrawn,
    /// The purge of one of its configs has closed it.
    Purged,
}

/// Who has closed a change request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReviewDecision {
    /// Name of the user.
    pub user: Arc<str>,
    /// Time of the decision.
    pub at: String,
    /// The user's comment. May be empty.
    pub comment: Arc<str>,
    /// Log index of the decision. After an approval, it is the revision of the changes.
    pub revision: u64,
}

/// A change request with its contents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeRequest {
    /// Fields that lists also show.
    #[serde(flatten)]
    pub summary: ChangeRequestSummary,
    /// The changes. Empty after a purge.
    pub changes: Vec<RequestedChange>,
    /// The rollout that the approval starts. Absent if it publishes to all clients at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RequestedRollout>,
    /// Whether the client may approve or reject the request.
    pub may_review: bool,
    /// Whether the client may withdraw the request.
    pub may_withdraw: bool,
    /// Nodes that did not answer. Their listeners are not counted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<String>,
}

/// The change of one config in a change request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RequestedChange {
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// The revision that the change is based on. Absent if the config is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_revision: Option<u64>,
    /// Whether the request is pending, and the config has changed since its submission.
    pub outdated: bool,
    /// The version that is replaced. Absent if the config is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<RequestedVersion>,
    /// The new version. Absent if the config is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<RequestedVersion>,
    /// What a plan shows of the change, with the present listeners.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<ChangeEffect>,
    /// The parts of both contents to mask.
    #[serde(default)]
    pub secrets: ContentSecrets,
    /// Present once an approval has changed the content. A rollout reports its own progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<Delivery>,
}

/// How far an approved change has reached the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// Number of listeners, without those of gray versions.
    pub listeners: usize,
    /// Number of listeners that do not have the newest content yet.
    pub behind: usize,
    /// Whether the config has another content by now. The numbers then refer to that content.
    pub superseded: bool,
}

/// A version of a config in a change request.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RequestedVersion {
    /// Content of the config.
    pub content: Arc<str>,
    /// md5 of the content.
    pub md5: Arc<str>,
    /// The attributes that are set: `type`, `description`, `tags`, `app`, `encrypted_data_key`,
    /// `use`, `effect` and `schema`.
    pub attributes: BTreeMap<String, Arc<str>>,
    /// Keys whose values belong to this environment. A promotion leaves them out by default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_keys: Vec<Arc<str>>,
}

/// The rollout that a change request names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RequestedRollout {
    /// Share of the listeners during each step, in percent.
    pub steps: Vec<u8>,
    /// Duration of each step, in milliseconds.
    pub interval_ms: u64,
    /// Guard of the rollout. Absent if there is none, or if the client may not read its service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<RolloutGuard>,
}

/// Request to approve, reject or withdraw a change request.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReviewComment {
    /// At most 512 characters.
    #[serde(default)]
    pub comment: Arc<str>,
}

impl ChangeRequestState {
    /// The name in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Approved => "approved",
            Self::Rejected => "rejected",
            Self::Withdrawn => "withdrawn",
            Self::Purged => "purged",
        }
    }
}

impl From<&RequestState> for ChangeRequestState {
    fn from(state: &RequestState) -> Self {
        match state {
            RequestState::Pending => Self::Pending,
            RequestState::Decided { verdict: Verdict::Approve, .. } => Self::Approved,
            RequestState::Decided { verdict: Verdict::Reject, .. } => Self::Rejected,
            RequestState::Decided { verdict: Verdict::Withdraw, .. } => Self::Withdrawn,
            RequestState::Purged => Self::Purged,
        }
    }
}

impl From<&config::ChangeRequest> for ChangeRequestSummary {
    fn from(request: &config::ChangeRequest) -> Self {
        let decision = match request.state.clone() {
            RequestState::Decided { decision, revision, .. } => Some(ReviewDecision {
                user: decision.user,
                at: rfc3339(decision.at_ms),
                comment: decision.comment,
                revision: revision.0,
            }),
            RequestState::Pending | RequestState::Purged => None,
        };
        Self {
            id: request.id,
            namespace: Arc::clone(request.namespace()),
            state: (&request.state).into(),
            note: Arc::clone(&request.note),
            author: Arc::clone(&request.person.name),
            token: Some(Arc::clone(&request.author.user)).filter(|it| *it != request.person.name),
            created_at: rfc3339(request.created_ms),
            configs: request.keys().map(|key| format!("{}/{}", key.group, key.data_id)).collect(),
            outdated: false,
            approvers: None,
            decision,
        }
    }
}

impl From<config::StampedContent> for RequestedVersion {
    fn from(config::StampedContent { content, md5, details }: config::StampedContent) -> Self {
        // The pattern is exhaustive, so that no attribute can change unseen.
        let config::Details {
            content_type,
            encrypted_data_key,
            app_name,
            description,
            tags,
            usage,
            effect,
            schema,
            own_keys,
        } = *details;
        let all = [
            ("type", content_type),
            ("description", description),
            ("tags", tags),
            ("app", app_name),
            ("encrypted_data_key", encrypted_data_key),
            ("use", usage),
            ("effect", effect),
            ("schema", schema),
        ];
        let set = all.into_iter().filter(|(_, value)| !value.is_empty());
        Self {
            content,
            md5,
            attributes: set.map(|(name, value)| (name.to_owned(), value)).collect(),
            own_keys: own_keys.to_vec(),
        }
    }
}
