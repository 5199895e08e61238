//! Listeners for HTTP clients.

use super::{
    connection::{self, SharedState},
    reserve::Reserve,
};
use crate::{
    net::accept::{ACCEPT_BACKOFF, ConnectionPermits, FailureLog},
    tasks::{phase::Phase, spawn::spawn_in},
};
use settings::limits;
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::{net::TcpListener, sync::watch, task::JoinSet};

/// After a client was rejected at the total connection limit, the listener stops accepting for this
/// long, or until one of its connections closes. Meanwhile, new clients wait in the backlog of the
/// socket.
const REJECTION_BACKOFF: Duration = Duration::from_millis(10);

/// An open listener.
pub(crate) struct HttpListener {
    pub(super) socket: TcpListener,
    pub(crate) address: SocketAddr,
    scope: ListenerScope,
}

/// Requests that a listener serves.
enum ListenerScope {
    Everything,
    Metrics,
    NacosConsole,
}

impl HttpListener {
    /// Opens a listener.
    ///
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub(crate) fn bind(address: SocketAddr) -> std::io::Result<Self> {
        let socket = crate::net::listen::tcp(address)?;
        let address = socket.local_addr()?;
        Ok(Self { socket, address, scope: ListenerScope::Everything })
    }

    /// Serves only metrics.
    pub(crate) fn for_metrics(self) -> Self {
        Self { scope: ListenerScope::Metrics, ..self }
    }

    /// Serves only the console of Nacos and its APIs.
    pub(crate) fn for_nacos_console(self) -> Self {
        Self { scope: ListenerScope::NacosConsole, ..self }
    }

    fn shared_state(&self, shared: &watch::Receiver<SharedState>) -> SharedState {
        let mut shared = shared.borrow().clone();
        match self.scope {
            ListenerScope::Everything => {}
            ListenerScope::Metrics => shared.metrics_access = shared.metrics_access.exclusive(),
            ListenerScope::NacosConsole => shared.is_console_port = true,
        }
        shared
    }

    /// Accepts connections until the server begins to drain. Then waits for the open connections to
    /// end, and aborts those that remain when the server stops.
    pub(crate) async fn run(
        self,
        shared: watch::Receiver<SharedState>,
        permits: Arc<ConnectionPermits>,
        mut phase: watch::Receiver<Phase>,
    ) {
        let mut connections = JoinSet::new();
        let mut errors = FailureLog::default();
        let mut reserve = Reserve::default();
        loop {
            let pause = tokio::select! {
                biased;
                () = Phase::Draining.reached(&mut phase) => break,
                Some(_) = connections.join_next() => None,
                accepted = self.socket.accept() => match accepted {
                    Ok((socket, from)) => match permits.acquire(from.ip()) {
                        Ok(permit) => {
                            let serving = connection::serve(self.shared_state(&shared), socket);
                            spawn_in(&mut connections, async move {
                                serving.await;
                                drop(permit);
                            });
                            None
                        }
                        Err(limit) => {
                            let shared = self.shared_state(&shared);
                            spawn_in(&mut connections, reserve.admit(shared, socket, from.ip(), limit));
                            // Pauses only for the total limit. A client that reaches the limit per
                            // address must not delay other clients.
                            (limit == limits::CONNECTIONS).then_some(REJECTION_BACKOFF)
                        }
                    },
                    Err(error) => {
                        if let Some(count) = errors.record() {
                            tracing::warn!(%error, count, "connections could not be accepted");
                        }
                        Some(ACCEPT_BACKOFF)
                    }
                },
            };
            if let Some(pause) = pause {
                tokio::select! {
                    biased;
                    () = Phase::Draining.reached(&mut phase) => break,
                    Some(_) = connections.join_next() => {}
                    () = tokio::time::sleep(pause) => {}
                }
            }
        }
        drop(self.socket);
        tokio::select! {
            biased;
            () = async { while connections.join_next().await.is_some() {} } => {}
            () = Phase::Stopped.reached(&mut phase) => connections.shutdown().await,
        }
    }
}
