//! Serves the Redis clients of the cache.
//!
//! Each store has its own thread with an event loop (`mio`), so commands do not wait for locks or
//! tasks of the node. Only a slow disk can delay them. The thread and the node exchange only
//! messages (`Mail`). A separate task passes logins and changes of users from the thread to the
//! node, and the current users and permissions back.

mod accounts;
mod bus;
mod connection;
mod disk;
mod files;
mod metrics;
mod migrations;
mod operators;
mod replication;
mod socket;
mod store_thread;
mod task;
mod turn_meter;

pub(crate) use bus::ClusterMember;
pub(crate) use files::FileSettings;
pub(crate) use metrics::CacheMetrics;
pub(crate) use operators::pass_operator_requests;
pub(crate) use store_thread::{CacheListener, StoreContext, StoreThread};
pub(crate) use task::{CacheState, CacheTask, StoreAccess};

use crate::{Auth, CacheMemory, Plaintext, Settings};
use edge::{CacheReply, CacheRequest};
use host::StoreMail;
use std::sync::{Arc, mpsc};

/// Settings that can change while a store runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StoreSettings {
    /// This store's share of the cache memory.
    pub(crate) memory: CacheMemory,
    pub(crate) scripts: store::ScriptSettings,
    /// Whether clients must log in. Also true for `auth = "warn"`, which exempts only Nacos clients from the login.
    pub(crate) login: bool,
    /// Clients that may connect without TLS.
    pub(crate) plaintext: Plaintext,
}

impl StoreSettings {
    pub(crate) fn of(settings: &Settings) -> Self {
        Self {
            memory: settings.cache_memory.share(settings.cache.stores),
            scripts: settings.cache_scripts,
            login: settings.auth != Auth::Off,
            plaintext: settings.tls_plaintext,
        }
    }
}

/// Input of a store's thread.
pub(crate) enum Mail {
    Node(StoreMail),
    Settings(StoreSettings),
    /// Request of an operator, and where to send the reply.
    Request(CacheRequest, tokio::sync::oneshot::Sender<CacheReply>),
    /// Output of the cluster bus for the store.
    Bus(slots::Output),
    /// The changes of a `CLUSTER` command are durable, so its reply can be sent.
    BusSaved,
    /// Replies of another store to `MIGRATE`.
    Migrated(store::MigrationResult),
    /// Send a liveness report to the cluster bus.
    ReportToBus,
    /// Close all connections and end the thread.
    Stop,
}

/// Sends mail to a store, and wakes its thread.
#[derive(Clone)]
pub(crate) struct Mailbox {
    sender: mpsc::Sender<Mail>,
    waker: Arc<mio::Waker>,
}

impl Mailbox {
    pub(crate) fn send(&self, mail: Mail) {
        // The thread may have ended.
        if self.sender.send(mail).is_ok() {
            let _ = self.waker.wake();
        }
    }
}
