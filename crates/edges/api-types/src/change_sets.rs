//! Config changes, grouped by the publish or the approval that made them.

use crate::{PastOperation, Problem, dates::rfc3339};
use config::{HistoryRow, Operation, RecordedChange, Reviewed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Page of the changes in a namespace.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeSets {
    /// Newest first.
    pub items: Vec<ChangeSet>,
    /// Value of `before` for the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
}

/// Changes that took effect together.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeSet {
    /// Log index of the changes.
    pub revision: u64,
    /// Time of the changes.
    pub modified_at: String,
    /// User who made or requested them.
    pub modified_by: Arc<str>,
    /// The author's reason.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub note: Arc<str>,
    /// Id of the change request whose approval made them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change_request: Option<u64>,
    /// User who approved that request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<Arc<str>>,
    /// The reason that an administrator gave for bypassing the review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bypass_reason: Option<Arc<str>>,
    /// The changed configs that the client may read.
    pub configs: Vec<ChangeSetConfig>,
}

/// The change of one config in a change set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeSetConfig {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Kind of the change.
    pub operation: PastOperation,
    /// Gray version that was changed, such as `beta` or `rollout`. Absent for the formal version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gray: Option<String>,
    /// The revision that an update has replaced, if the history still has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_revision: Option<u64>,
    /// Whether this version of the config has changed again.
    pub superseded: bool,
}

/// A change set, and whether it can be reverted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeSetDetails {
    /// Fields that lists also show.
    #[serde(flatten)]
    pub summary: ChangeSet,
    /// Why the client cannot revert it now. A revert may also need a review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revert_refusal: Option<Problem>,
}

impl ChangeSet {
    /// `row` belongs to any of the changes.
    #[must_use]
    pub fn new(row: HistoryRow, changes: &[RecordedChange]) -> Self {
        let (change_request, approved_by, bypass_reason) = match row.review {
            Some(Reviewed::Approved { request, approver }) => (Some(request), Some(approver), None),
            Some(Reviewed::Bypassed { reason }) => (None, None, Some(reason)),
            None => (None, None, None),
        };
        Self {
            revision: row.revision.0,
            modified_at: rfc3339(row.entry.modified_ms),
            modified_by: row.entry.author.user,
            note: row.note,
            change_request,
            approved_by,
            bypass_reason,
            configs: changes.iter().map(ChangeSetConfig::from).collect(),
        }
    }
}

impl From<&RecordedChange> for ChangeSetConfig {
    fn from(change: &RecordedChange) -> Self {
        Self {
            namespace: Arc::clone(&change.key.namespace),
            group: Arc::clone(&change.key.group),
            data_id: Arc::clone(&change.key.data_id),
            operation: match change.operation {
                Operation::Insert => PastOperation::Insert,
                Operation::Update | Operation::PublishRollout => PastOperation::Update,
                Operation::Delete => PastOperation::Delete,
            },
            gray: change.gray.as_ref().map(ToString::to_string),
            previous_revision: change.previous.map(|revision| revision.0),
            superseded: change.is_superseded,
        }
    }
}
