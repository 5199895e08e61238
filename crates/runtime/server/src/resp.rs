//! Serves the Redis clients of the cache.
//!
//! This module has the sockets and threads; `store::StoreHost` makes all decisions. Each store has
//! its own thread with an event loop (`mio`), so commands do not wait for locks or tasks of the
//! node. Only a slow disk can delay them. The thread and the node exchange only messages (`Mail`).
//! A separate task passes logins and changes of users from the thread to the node, and the current
//! users and permissions back.

mod accounts;
mod bus;
mod connection;
mod disk;
pub(crate) mod disk_space;
mod metrics;
mod migrations;
mod node_mail;
mod notices;
mod operators;
mod primary;
mod socket;
mod store_thread;
mod task;
mod turn_meter;

pub use bus::NodesFileInMemory;
pub(crate) use metrics::CacheMetrics;
pub(crate) use operators::pass_operator_requests;
pub(crate) use socket::TLS_HANDSHAKE;
pub(crate) use store_thread::{CacheListener, FileSettings, StoreContext, StoreThread};
pub(crate) use task::{CacheState, CacheTask, StoreAccess};

use crate::{Auth, Plaintext, Settings, endpoint::Addresses, machine::platform::LocalStream};
use edge::{CacheReply, CacheRequest};
use keyspace::ClientId;
use std::{
    net::SocketAddr,
    sync::{Arc, mpsc},
    task::Wake,
};
use store::Input;

pub(crate) const TOO_MANY_CLIENTS: &[u8] = b"-ERR max number of clients reached\r\n";
pub(crate) const NEEDS_TLS: &[u8] = b"-ERR this server accepts only TLS: use rediss://\r\n";

/// Settings that can change while a store runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoreSettings {
    pub(crate) store: store::Settings,
    /// Clients that may connect without TLS.
    pub(crate) plaintext: Plaintext,
    /// Proxies that send a PROXY header to the primary endpoint.
    pub(crate) proxies: Vec<base::Network>,
}

impl StoreSettings {
    pub(crate) fn of(settings: &Settings) -> Self {
        let memory = settings.cache_memory.share(settings.cache.stores);
        let store = store::Settings {
            memory_bytes_max: memory.bytes_max,
            eviction: memory.eviction,
            key_bytes_max: memory.key_bytes_max,
            scripts: settings.cache_scripts,
            // `auth = "warn"` exempts only Nacos clients from the login.
            login: settings.auth != Auth::Off,
            anonymous_from: settings.cache_anonymous_from.clone(),
        };
        Self {
            store,
            plaintext: settings.tls_plaintext,
            proxies: settings.cache_proxy_protocol_from.clone(),
        }
    }
}

/// Input of a store's thread.
pub(crate) enum Mail {
    Input(Input<'static>),
    Settings(StoreSettings),
    /// Request of an operator, and where to send the reply.
    Request(CacheRequest, tokio::sync::oneshot::Sender<CacheReply>),
    /// A connection from another store, whose node has this address.
    Store(shards::StoreName, SocketAddr, LocalStream),
    /// A client of the primary endpoint. The store confirms that it accepts the client, or drops
    /// the sender.
    Relayed(Addresses, LocalStream, tokio::sync::oneshot::Sender<ClientId>),
    /// Close the connection of such a client, without reading the rest of its input.
    Reset(ClientId),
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
    pub(crate) fn input(&self, input: Input<'static>) {
        self.send(Mail::Input(input));
    }

    pub(crate) fn send(&self, mail: Mail) {
        // The thread may have ended.
        if self.sender.send(mail).is_ok() {
            let _ = self.waker.wake();
        }
    }
}

impl Wake for Mailbox {
    fn wake(self: Arc<Self>) {
        let _ = self.waker.wake();
    }
}
