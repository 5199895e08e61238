//! Edge for clients of Redis: RESP2, RESP3 and inline commands.
//!
//! [`Store`] has no sockets, threads or clocks. The caller passes received bytes and sends the output. The caller
//! works in *turns*: a turn is one iteration of the event loop of the store's thread.
#![forbid(unsafe_code)]

mod accounts;
mod cluster;
mod commands;
mod error_counts;
mod inline;
mod input;
mod inspect;
#[cfg(test)]
mod limit_tests;
mod migration;
mod pause;
mod persistence;
mod pushes;
mod replication;
mod scripts;
mod session;
mod state;
mod store;
mod subscriptions;
mod timing;
mod tracking;

pub use accounts::{
    AccountInput, AccountOperation, AccountOutput, AccountReply, AccountRequest, AccountSession,
    DEFAULT_USER,
};
pub use cluster::{ClusterBus, LinkTraffic, PendingOutputs, PreferredEndpoint};
pub use commands::command_table;
pub use lua::LogLevel;
pub use migration::{MigrationRequest, MigrationResult};
pub use persistence::{FilesStatus, SaveRequest, SaveStatus};
pub use pushes::SHARED_BYTES_MIN;
pub use replication::{FullSync, LinkRequest, ReplicationEvent, ReplicationStatus};
pub use scripts::ScriptSettings;
pub use state::{Facts, LOGIN_TIMEOUT, ResourceUsage};
pub use store::Store;
