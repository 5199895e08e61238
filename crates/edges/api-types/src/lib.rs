//! JSON types of the API, for the server and its clients. Times are RFC 3339 in UTC.
#![forbid(unsafe_code)]

mod access;
mod accounts;
mod agreement;
mod alerting;
mod anonymous_clients;
mod api_tokens;
mod audit;
mod backup;
mod cache;
mod cache_backup;
mod cache_memory;
mod cache_shards;
mod cache_stores;
mod cache_switch;
mod cache_text;
mod cause;
mod change_requests;
mod change_sets;
mod config_archive;
mod config_diff;
mod config_gray;
mod config_listeners;
mod config_plan;
mod config_promotion;
mod config_retention;
mod config_rollout;
mod config_syntax;
mod configs;
mod dates;
mod deleted_configs;
mod events;
mod faults;
mod journal;
mod load;
mod locks;
mod members;
mod oidc;
mod perspectives;
mod providers;
mod rebalance;
mod redundancy;
mod reload;
mod revocations;
mod search;
mod services;
mod slot_cause;
mod status;
mod subscribers;
mod verify;
mod warning_kind;
mod warnings;
mod webhooks;

pub use access::{
    Credentials, Namespace, NamespaceConsistency, NamespaceUpdate, Token, TokenKeyRotation,
};
pub use accounts::{
    AccessLevel, Me, NamespaceAccess, PasswordChange, Permission, Role, User, UserUpdate,
};
pub use agreement::Period;
pub use agreement::{Agreement, NodeAgreement, PairAgreement, Span};
pub use alerting::{AlertDelay, AlertSubject, AlertTrigger, Alerting, Severity};
pub use anonymous_clients::{AnonymousClient, AnonymousClients};
pub use api_tokens::{ApiToken, ApiTokenOptions, NewApiToken};
pub use audit::{AuditRecord, AuditRecords};
pub use backup::{BackupPosition, BackupProgress};
pub use cache::{
    Cache, CacheElement, CacheExpiry, CacheKey, CacheKeyDetails, CacheKeys, CacheSlots,
    CacheStatus, CacheValue, DatabaseKeys, HotKey, HotKeys, SlotKeys, SlotRange, StoreMemory,
};
pub use cache_backup::{
    Base64, CacheActivity, CacheBatch, CacheBatchResult, CacheCapacity, CacheExport, CacheKeyName,
    CacheKeySelection, CacheOwner, CacheOwners,
};
pub use cache_memory::{CacheMemory, KeyPrefix, LargeKey};
pub use cache_shards::{
    CachePlan, CachePolicy, CacheShard, CacheShards, KeyAmount, PromotionCause, ShardChange,
    ShardFailover, ShardLosses, ShardPrimary, ShardPromotion, ShardReplica, ShardState, SlotMove,
    SlotMoveStart, acks_name, balance_name, consistency_name, is_up, purpose_name, sorted, spares,
    store_name,
};
pub use cache_stores::{CacheStore, MovingKeys, StoreHealth, StoreNumbers, StoreRole};
pub use cache_switch::{CacheSwitch, CacheSwitches};
pub use cache_text::{is_quoted, key_text, text_bytes, value_text};
pub use cause::{
    Advice, CallerCause, Cause, ConfigCause, Doubt, EventGap, Finding, ListedCause, LockCause,
    MissingCause, Time, Trigger,
};
pub use change_requests::{
    ChangeRequest, ChangeRequestState, ChangeRequestSummary, Delivery, RequestedChange,
    RequestedRollout, RequestedVersion, ReviewComment, ReviewDecision,
};
pub use change_sets::{ChangeSet, ChangeSetConfig, ChangeSetDetails, ChangeSets};
pub use config_archive::{ImportResult, UnpublishedConfig};
pub use config_diff::{
    ComparedBy, ContentComparison, ContentDiff, ContentPair, ContentSecrets, KeyChange,
    LineEndChange, LineEnds, SecretRange,
};
pub use config_gray::{GrayLabels, GraySummary, GrayUpdate, GrayVersion};
pub use config_listeners::{
    ConfigListener, ConfigListeners, GrayListeners, ListenerCount, ListenerCounts,
};
pub use config_plan::{ChangeEffect, ConfigPlan};
pub use config_promotion::{
    Choice, ConfigDifference, ExistsIn, KeyChoice, NamespaceComparison, Obstacle, ObstacleCode,
    PromotedConfig, PromotedKey, Promotion, PromotionPlan, SelectedConfig,
};
pub use config_retention::{ConfigRetention, PurgeResult, RetentionUpdate};
pub use config_rollout::{Rollout, RolloutGuard, RolloutStart, RolloutState};
pub use config_syntax::InvalidSyntax;
pub use configs::{
    Config, ConfigChange, ConfigHistory, ConfigSummary, OwnKeysUpdate, PastChange, PastOperation,
    PlannedChange, RolloutChange,
};
pub use dates::{ago, moment, parse_rfc3339, rfc3339};
pub use deleted_configs::DeletedConfig;
pub use events::{ConfigName, LostEvents, RefusedTopic, ServicesVersion, TopicEvent};
pub use faults::{DevNode, FaultChange, Faults, LAB_PORT_OFFSET, RunState};
pub use journal::{Event, EventId, Explanation, History, NodeState};
pub use load::Load;
pub use locks::{Acquisition, Grant, Lock, Renewal};
pub use members::{
    Cluster, DeadNode, JoinToken, JoinTokenOptions, Leadership, Member, NewJoinToken,
};
pub use oidc::{DeviceLogin, DevicePoll, DeviceResult, OidcCode, OidcLogin};
pub use perspectives::{Perspective, Perspectives};
pub use providers::{ProvidedInstance, ProvidedInstances, Provider};
pub use rebalance::{NodeClients, PlannedMove, Rebalance, RebalanceResult};
pub use redundancy::{NodeRedundancy, OkToStop, Redundancy};
pub use reload::Reload;
pub use revocations::{
    AccessRevision, Connection, Connections, Registrations, RevocationResult, UserInstance,
};
pub use search::{ConfigMatch, InstanceMatch, MatchedLine};
pub use services::{
    BeatResult, COPIED_FROM, Instance, InstanceUpdate, Registration, RegistrationResult, Service,
    ServiceList, ServiceStates, ServiceSummary, ServiceUpdate, SubscriberCounts,
};
pub use slot_cause::{NoFailover, SlotCause, SlotOrigin};
pub use status::state_name;
pub use status::{Counts, Disk, Raft, Status};
pub use subscribers::WATCH;
pub use subscribers::{
    Drain, DrainEvent, DrainResult, DrainState, DrainedInstance, DrainingSubscriber, NodeList,
    Settling, Subscriber, Subscribers,
};
pub use verify::{Repair, ServiceCursor, ServiceDifference, Verification};
pub use warning_kind::WarningKind;
pub use warnings::{ServiceName, Warning, Warnings};
pub use webhooks::{Webhook, Webhooks};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Error response (RFC 9457): what, where, why, and what to do next. `code` is stable; the texts
/// are for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    /// `urn:trine:problem:`, followed by the code.
    #[serde(rename = "type")]
    pub kind: String,
    /// Copy of `what`, under its name in RFC 9457.
    pub title: String,
    /// Status of the HTTP response.
    pub status: u16,
    /// Short and stable code, such as `not-found`.
    pub code: String,
    /// Description of the failure.
    pub what: String,
    /// The request, and the node that received it.
    #[serde(rename = "where")]
    pub location: String,
    /// Reason for the failure.
    pub why: String,
    /// Advice for the user.
    pub next: String,
    /// With code `too-old`: the oldest time that can be requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oldest: Option<String>,
    /// With code `invalid-syntax`: the position of the mistake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<Box<InvalidSyntax>>,
    /// With code `conflict` of an import: all configs that exist with another content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflicts: Option<Vec<UnpublishedConfig>>,
}

impl Problem {
    /// Creates an error response. `code` is short and stable; `location` names the request and the
    /// node.
    pub fn new(
        status: u16,
        code: &str,
        what: impl Into<String>,
        why: impl Into<String>,
        next: impl Into<String>,
        location: impl Into<String>,
    ) -> Self {
        let what = what.into();
        Self {
            kind: format!("urn:trine:problem:{code}"),
            title: what.clone(),
            status,
            code: code.to_owned(),
            what,
            location: location.into(),
            why: why.into(),
            next: next.into(),
            oldest: None,
            conflicts: None,
            syntax: None,
        }
    }
}

/// Page of a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "{T}List")]
pub struct List<T> {
    /// Number of all matching items, on all pages.
    pub count: usize,
    /// Position of the page's first item among all matching ones.
    pub offset: usize,
    /// Items of the page, in order.
    pub items: Vec<T>,
}

/// Response to a change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WriteResult {
    /// Log index of the change, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Whether anything changed. False if the requested state already existed.
    pub changed: bool,
}
