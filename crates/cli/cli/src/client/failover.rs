//! Tries the servers of `--server` one after the other.
//!
//! A read goes to the next server after any failure of a server. A write does so only if it is
//! certain that the server has not run it, so no write takes effect twice.

use super::{Call, Client, Server, read};
use crate::problem::{Exit, Failure};
use http::{Method, Response};
use http_client::Incoming;
use std::{sync::atomic::Ordering, time::Duration};

/// Time to connect to one of several servers. A machine that is switched off does not refuse
/// connections.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Codes of the problems with which a node says that it has done nothing, and that another node may
/// succeed.
const UNTOUCHED: [&str; 6] =
    ["starting", "stopping", "no-leader", "slow-link", "too-stale", "not-formed"];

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
    /// Returns the head of the first response. If all servers fail, returns the most informative
    /// failure.
    pub(super) async fn send_to_any(
        &self,
        call: &Call,
        accept: Accept,
    ) -> Result<Response<Incoming>, Failure> {
        let (first, count) = (self.current.load(Ordering::Relaxed), self.servers.len());
        let mut failures = Vec::new();
        for tried in 0..count {
            let position = (first + tried) % count;
            self.current.store(position, Ordering::Relaxed);
            let server = self.lab_in_use().unwrap_or(&self.servers[position]);
            match self.attempt(server, call, accept, tried + 1 < count).await {
                Ok(response) => return Ok(response),
                Err(Attempt { failure, can_repeat: true }) => failures.push((server, failure)),
                Err(Attempt { failure, can_repeat: false }) => {
                    return Err(self.stored.explain(failure));
                }
            }
        }
        let failure = most_informative(failures);
        if failure.code() == "unreachable"
            && let Some(lab) = self.fall_back().await
        {
            return self.send_to(lab, call, accept).await;
        }
        Err(self.stored.explain(failure))
    }

    pub(super) async fn send_to(
        &self,
        server: &Server,
        call: &Call,
        accept: Accept,
    ) -> Result<Response<Incoming>, Failure> {
        // Boxed, so that this rare case does not enlarge the future of every request.
        Box::pin(self.attempt(server, call, accept, false)).await.map_err(|attempt| attempt.failure)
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

/// Chooses among the failures of all servers, and adds those of the others to its reason.
fn most_informative(mut failures: Vec<(&Server, Failure)>) -> Failure {
    // A running node knows about its cluster, a starting one only about itself, and a dead one
    // tells nothing.
    failures.sort_by_key(|(_, failure)| match failure.code() {
        "unreachable" => 3,
        _ if failure.exit == Exit::TimedOut => 2,
        "starting" | "stopping" => 1,
        _ => 0,
    });
    let (_, best) = failures.remove(0);
    if failures.is_empty() {
        return best;
    }
    let others: Vec<String> =
        failures.iter().map(|(server, failure)| format!("{server} ({})", failure.code())).collect();
    let best = best.with_detail(&format!("also tried {}", others.join(", ")));
    if best.code() == "unreachable" {
        return best.with_next("check that the nodes run, and that this machine can reach them");
    }
    best
}
