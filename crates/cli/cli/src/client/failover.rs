//! Tries the servers of `--server` one after the other.
//!
//! A read goes to the next server after any failure of a server. A write does so only if it is certain that the server
//! has not run it, so no write takes effect twice.

use super::{Call, Client, Server, read};
use crate::problem::{Exit, Failure};
use http::{Method, Response};
use hyper::body::Incoming;
use std::{sync::atomic::Ordering, time::Duration};

/// Time to connect to one of several servers. A machine that is switched off does not refuse connections.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Codes of the problems with which a node says that it has done nothing, and that another node may succeed.
const UNTOUCHED: [&str; 5] = ["starting", "stopping", "no-leader", "too-stale", "not-formed"];

/// Statuses that are no failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Accept {
    Success,
    AnyStatus,
}

/// Failure of one server.
struct Attempt {
    failure: Failure,
    /// Whether the request may go to another server.
    can_repeat: bool,
}

impl Client {
    /// Returns the head of the first response. If all servers fail, returns the failure of the last.
    pub(super) async fn send_to_any(
        &self,
        call: &Call,
        accept: Accept,
    ) -> Result<Response<Incoming>, Failure> {
        let (first, count) = (self.current.load(Ordering::Relaxed), self.servers.len());
        let mut tried = 0;
        loop {
            let position = (first + tried) % count;
            self.current.store(position, Ordering::Relaxed);
            tried += 1;
            match self.attempt(&self.servers[position], call, accept, tried < count).await {
                Ok(response) => return Ok(response),
                Err(Attempt { can_repeat: true, .. }) if tried < count => {}
                Err(Attempt { failure, .. }) => return Err(failure),
            }
        }
    }

    async fn attempt(
        &self,
        server: &Server,
        call: &Call,
        accept: Accept,
        has_next: bool,
    ) -> Result<Response<Incoming>, Attempt> {
        let location = call.location(server);
        let limit = if has_next { CONNECT_TIMEOUT.min(self.timeout) } else { self.timeout };
        let connected = tokio::time::timeout(limit, self.connect(server)).await;
        let sender = connected
            .unwrap_or_else(|_| Err(super::unreachable(&format!("no connection within {limit:?}"))))
            .map_err(|failure| Attempt { failure: failure.at(&location), can_repeat: true })?;
        let exchange = async {
            let response = self.send(sender, server, call).await?;
            let status = response.status();
            if status.is_success() || accept == Accept::AnyStatus {
                return Ok(response);
            }
            let body = read(response.into_body(), &location).await?;
            Err(self.server_error(status.as_u16(), &body, &location))
        };
        self.within_timeout(&location, exchange).await.map_err(|failure| {
            let is_unavailable = matches!(failure.exit, Exit::Unavailable | Exit::TimedOut);
            let can_repeat = (is_unavailable && call.method == Method::GET)
                || UNTOUCHED.contains(&failure.code());
            Attempt { failure, can_repeat }
        })
    }
}
