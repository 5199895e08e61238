//! Sockets of links: timeouts, and detection of lost peers.

use socket2::{SockRef, TcpKeepalive};
use std::{io, time::Duration};
use tokio::net::TcpStream;

/// Timeout for one connection attempt. It applies to each IP address of a host name separately.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Idle time before the first keep-alive probe.
const KEEP_ALIVE_IDLE: Duration = Duration::from_secs(15);
/// Interval between keep-alive probes.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Number of unanswered keep-alive probes before the connection fails.
const KEEP_ALIVE_COUNT: u32 = 3;

/// Configures a socket to send small frames immediately and to detect a lost peer quickly. With
/// default settings, the operating system needs about 15 minutes to detect the loss, and can take
/// minutes to resume sending after the peer has returned.
pub(super) fn configure(socket: &TcpStream, stall_timeout: Duration) {
    let result = socket.set_nodelay(true).and_then(|()| detect_lost_peer(socket, stall_timeout));
    if let Err(error) = result {
        tracing::debug!(%error, "socket options could not be set");
    }
}

/// Lifts the stall timeout, which would also end the connection while a live peer reads nothing.
/// Keep-alive probes stay.
pub(super) fn allow_slow_reader(socket: &TcpStream) {
    // Zero selects the default of the operating system.
    configure(socket, Duration::ZERO);
}

fn detect_lost_peer(socket: &TcpStream, stall_timeout: Duration) -> io::Result<()> {
    let socket = SockRef::from(socket);
    let keep_alive = TcpKeepalive::new()
        .with_time(KEEP_ALIVE_IDLE)
        .with_interval(KEEP_ALIVE_INTERVAL)
        .with_retries(KEEP_ALIVE_COUNT);
    socket.set_tcp_keepalive(&keep_alive)?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(stall_timeout))?;
    #[cfg(not(target_os = "linux"))]
    let _ = stall_timeout;
    Ok(())
}
