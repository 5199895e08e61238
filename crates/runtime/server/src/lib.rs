//! Runs a `Host` in the real world: provides sockets, files, threads and clocks. The
//! crate `host` and the crates below it are not async.
//!
//! `http` serves HTTP/1, HTTP/2 and gRPC. `resp` serves Redis clients, `endpoint` relays them to
//! the primary, `name_server` answers DNS queries, and `peer` connects nodes. All work of an HTTP
//! connection runs in one task (`http::driver`). Everything that the task writes in one poll is
//! sent together (`http::socket`).
//!
//! This crate limits the resources that a connection uses (`Limits`). It decodes received data into
//! `host::Arrival` and encodes `host::Sending`. Disk jobs run on one thread and bcrypt on several
//! others. A timer wakes `Host` at its deadline.
//!
//! ```text
//!  accept ─► connection task (hyper) ─► host.deliver ─► … ─► HttpConnection::wake ─► the waiting call
//!  datagram task ⇄ host.datagram, host.take_datagram
//!  timer task ─► host.wake_node ─► session thread ─► host.wake_sessions
//!  disk threads ─► worker.run ─► host.disk_done
//! ```
#![forbid(unsafe_code)]
#![allow(clippy::disallowed_methods)] // this crate provides real clocks, threads and randomness

mod accept;
mod bind;
mod check;
mod clock;
mod dialer;
mod disk_capacity;
mod endpoint;
mod health_checks;
mod http;
mod known_addresses;
mod lab;
mod listen;
mod load_report;
mod log;
mod log_queue;
mod machine_load;
mod memory_limit;
mod metrics;
mod nacos_console;
mod name_server;
mod open_files;
mod own_address;
mod password_reset;
mod peer;
mod phase;
mod platform;
mod providers;
mod purge;
mod resolver;
mod resp;
mod server;
mod spawn;
mod threads;
mod tls;
mod udp;
mod waker;
mod web_console;
mod webhooks;

pub use self::tls::TlsError;
pub use bind::{BoundServer, bind, bind_cluster};
pub use check::check;
pub use dialer::{DialFuture, Dialer, TcpDialer};
pub use edge::ListenerKind;
pub use lab::{LabError, LabFuture, LabListener, LabNode, LabRequest, LabRoutes, RedisBalancer};
pub use log_queue::{LineKind, LogQueue};
pub use nacos_console::NacosConsoleError;
pub use platform::raise_open_files_limit;
pub use purge::set_purge_thread;
pub use resp::NodesFileInMemory;
pub use server::{RunningServer, SettingsSource, StartError, new_password, start};
pub use settings::{
    Advertise, Auth, BusSettings, CacheAcks, CacheBalance, CacheCluster, CacheMemory, CachePersist,
    CacheSettings, ClusterSettings, Flags, ForwardedHeader, IdentitySettings, ImportSettings,
    LimitFlags, Limits, Listen, LogFormat, LogLevel, Origin, PeerCertificates, Plaintext, Proxies,
    Settings, SettingsError, ShardSettings, TlsSettings, misspelled_variables,
};
pub use threads::cores_used;
