//! The types between client sessions and the node: requests, replies, notifications, and views that
//! a session reads without a request.
//!
//! # Roles
//!
//! An *edge* implements one family of protocols for clients: `nacos` implements Nacos's HTTP and
//! gRPC APIs, `api` Trine's own `/v1`. A [`Session`] is the state machine of one edge for one
//! connection. It answers from immutable [`Views`] if possible. Otherwise it sends a [`Request`]
//! and receives exactly one [`Reply`]. It also receives a [`Notification`] for each change that its
//! client has subscribed to.
//!
//! The work for one call is an *operation*: a chain of [`Step`]s with the typed requests of
//! [`ask`].
//!
//! # Path of a request
//!
//! ```text
//! session ── Request ──► host ── Request ──► node ── naming::Request, config::Request … ──► plane
//! session ◄── Reply ──── host ◄── Reply ──── node ◄── naming::Reply, config::Reply … ─────── plane
//! ```
//!
//! The host processes a [`HostRequest`] itself: password hashes, archives and the list of connected
//! clients need worker threads or other sessions, which the node does not know.
//!
//! # Invariants
//!
//! * Each request gets exactly one reply. [`Reply::Unavailable`] can answer any request.
//! * A view that contains a write is published before the reply to the write.
#![forbid(unsafe_code)]

mod anonymous_client;
pub mod ask;
mod audited;
mod backup;
mod cache;
mod cache_rights;
mod client;
mod condition;
mod config_archive;
mod config_transfer;
mod disagreement;
mod form;
mod freshness;
mod health;
mod identity;
mod job;
mod json;
pub mod limits;
mod load;
mod names;
mod node_read;
mod operation;
mod output;
mod password;
mod reply;
mod request;
mod review;
mod session;
mod status;
mod views;

pub use self::cache::{
    BatchPiece, BatchResult, CacheDisk, CacheReply, CacheRequest, CacheStatus, ExportPart,
    ExportRequest, ExportScope, KeyCondition, KeyOrSlot, KeyRedirect, KeyWrite, KeyWritten,
    KeysRefusal, MissingKey, MovingKeys, OwnerChange, ShardProgress, SlotState, StoreDescription,
    StoreHealth, StoreOverview, WriteObstacle,
};
pub use anonymous_client::AnonymousClient;
pub use audited::{config_event, is_repeatable, with_identity};
pub use backup::{Backup, BackupParts, BackupRefusal};
pub use cache_rights::{CacheRight, CacheUse, UserAcl, cache_rights, principal_rights};
pub use client::{
    CallId, ConnectedClient, HostPort, HttpRegistration, Login, MoveClients, QuotaOwner,
    ServiceInstances, login_nonce,
};
pub use condition::{CONDITIONS_PROTOCOL, Condition, Object, Unmet, Version};
pub use config_archive::{
    ArchiveFile, ArchiveFormat, ArchivedConfigs, EXPORT_BYTES_MAX, EXPORT_CONFIGS_MAX, ExportError,
    InvalidMetadata, Unrecognized, archived_configs, check_importable, config_files,
};
pub use config_transfer::{
    ConfigTransfer, TransferContent, TransferItem, TransferPolicy, UnpublishedConfig,
};
pub use disagreement::{DISAGREEMENT_GRACE, DISAGREEMENT_KEPT, DISAGREEMENT_MIN, Disagreement};
pub use form::{NotUtf8, form_pairs};
pub use freshness::{
    CONSISTENCY_HEADER, FRESHNESS_HEADERS, INDEX_HEADER, REASON_HEADER, add_freshness,
    add_log_index,
};
pub use health::{Health, HealthCheck, HealthState};
pub use identity::{
    CodeLogin, DeviceLogin, DeviceState, IdentityError, IdentityReply, IdentityRequest,
};
pub use job::{Compute, Job, JobResult};
pub use json::{JsonExcess, check_json};
pub use keyspace::{
    DATABASES, Database, Element, Excerpt, HotKey, KeyExpiry, KeyView, LargeKey, ListedKey,
    MemoryUsage, PrefixUsage, Rights, ValuePart, slot as key_slot,
};
pub use load::{Load, LoadMinute};
pub use names::{NameRule, is_invisible, shell_word, shorten_error};
pub use node_read::{NODE_RESPONSE_BYTES_MAX, NodeRead, NodeResponse, NodeWrite};
pub use operation::{
    Admission, BelowFloor, BoxedStep, Caller, Cost, Detach, Edge, HeavyStep, Next, NotAdmitted,
    PasswordCheck, PasswordRefusal, PasswordStep, Requirement, Right, Source, Step, Suspended,
    Then, VerifiedUser,
};
pub use output::{
    COUNTED_BYTES_MIN, OutputBudget, ReadProgress, Room, SLOW_CHECK_INTERVAL,
    SMALL_OUTPUT_BYTES_MAX, count_bytes, slowest,
};
pub use password::Password;
pub use reply::{HostReply, Reloaded, Reply, Unavailable};
pub use request::{HostRequest, Request, RequestKind};
pub use review::ReviewAuthority;
pub use session::{Notification, Session, SessionEvent};
pub use status::{
    Certificate, CertificateUse, Counters, ListenAddress, ListenerKind, ServerInfo, Status,
};
pub use views::{Folding, Format, NodePhase, Page, Views};
