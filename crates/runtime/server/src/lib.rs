//! Runs a `Host` in the real world: provides sockets, files, threads and clocks. The crate `host`
//! and the crates below it are not async.
//!
//! Each port has a module. `http` serves HTTP/1, HTTP/2 and gRPC. `resp` serves Redis clients,
//! `endpoint` relays them to the primary, `name_server` answers DNS queries, `udp` pushes to old
//! SDKs, and `peer` connects nodes. They share `net`, `tls`, `tasks` and `machine`. `server` starts
//! and stops them all.
//!
//! All work of an HTTP connection runs in one task (`http::driver`). Everything that the task
//! writes in one poll is sent together (`http::socket`).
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

mod endpoint;
mod health_checks;
mod http;
mod lab;
mod log;
mod logins;
mod machine;
mod metrics;
mod name_server;
mod net;
mod peer;
mod resp;
mod server;
mod tasks;
mod tls;
mod udp;
mod webhooks;

pub use self::{http::nacos_console::NacosConsoleError, tls::TlsError};
pub use edge::ListenerKind;
pub use lab::{LabError, LabFuture, LabListener, LabNode, LabRequest, LabRoutes, RedisBalancer};
pub use log::queue::{LineKind, LogQueue};
pub use machine::{platform::raise_open_files_limit, purge::set_purge_thread};
pub use net::dialer::{DialFuture, Dialer, TcpDialer};
pub use resp::NodesFileInMemory;
pub use server::{
    RunningServer, SettingsSource, StartError,
    bind::{BoundServer, bind, bind_cluster},
    check::check,
    new_password, start,
};
pub use settings::{
    Auth, BusSettings, CacheCluster, CachePersist, CacheSettings, ClusterSettings, Flags,
    ImportSettings, Limits, Listen, LogFormat, LogLevel, Origin, PeerCertificates, Plaintext,
    Proxies, Settings, SettingsError, TlsSettings, misspelled_variables,
};
pub use tasks::threads::cores_used;
