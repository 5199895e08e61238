//! A store: what Redis calls a node. It has sessions (RESP2, RESP3 and inline commands), scripts,
//! replication and files.
//!
//! Three state machines without sockets, threads or clocks make up a running store. `server` and
//! `sim` drive all of them.
//!
//! | machine | decides | in `server` |
//! |---|---|---|
//! | [`StoreHost`] | the order of a turn, when a reply may leave, what goes to the disk | the store's thread |
//! | [`DiskWorker`] | when the log is synced, what happens after a disk error | a second thread |
//! | [`BusHost`] | slot map, lease and role in a Redis Cluster | a task |
//!
//! In the mode `auto` there is no bus. The plane `shards` of the node sends slot map, lease and
//! role.
#![forbid(unsafe_code)]

mod accounts;
mod auditing;
mod clients;
mod cluster;
mod commands;
mod config_file;
mod disk_space;
pub mod endpoint;
mod error_counts;
mod host;
mod inline;
mod input;
mod inspect;
pub mod limits;
mod migration;
mod monitor;
mod output;
mod pause;
mod persistence;
mod pushes;
mod rate_limit;
mod replication;
mod role;
mod scripts;
mod session;
mod state;
mod statistics;
mod store;
mod subscriptions;
#[cfg(test)]
mod tests;
mod timing;
mod tracking;

pub use accounts::{
    AccountInput, AccountOperation, AccountOutput, AccountReply, AccountRequest, AccountSession,
    AnonymousUse, DEFAULT_USER,
};
pub use auditing::Audited;
pub use clients::LOGIN_TIMEOUT;
pub use cluster::{
    BusHost, BusInput, BusNotice, BusOrder, BusOutput, BusRefusal, ClusterBus, ClusterView,
    LinkTraffic, Membership, PreferredEndpoint, SEARCH_INTERVAL,
};
pub use commands::command_table;
pub use config_file::{CONFIG_FILE, check_config};
pub use disk_space::DiskSpace;
pub use host::{
    DiskJob, DiskOutput, DiskReport, DiskWorker, Encoding, Input, Notice, Output, Part, Persist,
    ReplyBytes, Save, Settings, Setup, Source, StoreHost, StoreProbe, StoreStatus, ToNode,
};
pub use lua::LogLevel;
pub use migration::{MigrationRequest, MigrationResult};
pub use replication::{
    Follower, FollowerInput, FollowerOutput, IMPORT_LEASE, LinkObstacle, LinkRequest,
    ReplicationEvent, ReplicationStatus,
};
pub use scripts::{ScriptSettings, SlowWriter};
pub use state::Facts;
pub use statistics::ResourceUsage;

use store::Store;
