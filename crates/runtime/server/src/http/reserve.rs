//! A few connections beyond the limits, for probes and metrics only. Otherwise a client that holds
//! all connections would get a healthy node restarted, and hide the reason from the operator.

use super::connection::{self, SharedState};
use crate::metrics;
use base::Limit;
use std::{net::IpAddr, time::Duration};
use tokio::{net::TcpStream, sync::oneshot, time::timeout};

/// Maximum number of such connections on each listener. A further one displaces an older one.
const CONNECTIONS_MAX: usize = 8;
/// Time for the first bytes of the request. A probe sends them at once.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(250);
const LIFETIME_MAX: Duration = Duration::from_secs(5);
/// First byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;
/// Response to all other clients.
const REJECTION: &[u8] =
    b"HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\nretry-after: 1\r\n\
    content-type: text/plain\r\ncontent-length: 60\r\n\r\n\
    too many connections: retry in a moment, or use another node";

/// Whether this path is served beyond the connection limits.
pub(super) fn serves(path: &str) -> bool {
    let nacos_probes = ["/health/liveness", "/health/readiness", "/actuator/health", "/cs/health"];
    super::plain::PROBES.contains(&path)
        || metrics::serves(path)
        || nacos::serves(path) && nacos_probes.iter().any(|probe| path.ends_with(probe))
}

/// The connections of one listener that exceed a limit, oldest first. Dropping a sender ends its
/// connection.
#[derive(Default)]
pub(super) struct Reserve(Vec<(IpAddr, oneshot::Sender<()>)>);

impl Reserve {
    /// Returns the task for a connection that exceeds `limit`.
    pub(super) fn admit(
        &mut self,
        shared: SharedState,
        socket: TcpStream,
        from: IpAddr,
        limit: Limit,
    ) -> impl Future<Output = ()> + use<> {
        self.0.retain(|(_, sender)| !sender.is_closed());
        if self.0.len() >= CONNECTIONS_MAX {
            // A flood from one address displaces only itself.
            let own = self.0.iter().position(|(address, _)| *address == from);
            self.0.remove(own.unwrap_or(0));
        }
        let (sender, displaced) = oneshot::channel();
        self.0.push((from, sender));
        serve(shared, socket, limit, displaced)
    }
}

async fn serve(
    shared: SharedState,
    socket: TcpStream,
    limit: Limit,
    mut displaced: oneshot::Receiver<()>,
) {
    let mut start = [0; 1024];
    let len = tokio::select! {
        biased;
        _ = &mut displaced => 0,
        () = tokio::time::sleep(REQUEST_TIMEOUT) => 0,
        peeked = socket.peek(&mut start) => peeked.unwrap_or(0),
    };
    if !may_be_probe(&start[..len], shared.tls.is_some()) {
        shared.host.counters.reject(limit);
        // Unread data would turn the close into a reset. A client that does not get the response
        // has lost nothing.
        let _ = socket.try_read(&mut start);
        let _ = socket.try_write(REJECTION);
        return;
    }
    let end = async {
        let _ = timeout(LIFETIME_MAX, displaced).await;
    };
    connection::serve_until(SharedState { exceeded_limit: Some(limit), ..shared }, socket, end)
        .await;
}

/// Judges a connection by its first bytes. With TLS, only the request can tell.
fn may_be_probe(start: &[u8], offers_tls: bool) -> bool {
    let path = start.split(|byte| b" ?".contains(byte)).nth(1).unwrap_or_default();
    str::from_utf8(path).is_ok_and(serves) || offers_tls && start.first() == Some(&TLS_HANDSHAKE)
}
