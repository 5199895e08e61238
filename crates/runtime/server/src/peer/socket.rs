//! Sockets of links: connecting, and detection of lost peers.

use socket2::{SockRef, TcpKeepalive};
use std::{io, net::SocketAddr, pin::Pin, time::Duration};
use tokio::net::TcpStream;

/// Timeout for one connection attempt. It applies to each IP address of a host name separately.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Idle time before the first keep-alive probe.
const KEEP_ALIVE_IDLE: Duration = Duration::from_secs(15);
/// Interval between keep-alive probes.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Number of unanswered keep-alive probes before the connection fails.
const KEEP_ALIVE_COUNT: u32 = 3;

/// Opens the TCP connections to other nodes. `trine dev` has one that can cut them.
pub trait Dialer: Send + Sync {
    /// Connects to a peer port. The caller limits the time.
    fn connect(&self, address: SocketAddr) -> DialFuture<'_>;
}

/// Future of a new connection.
pub type DialFuture<'a> = Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send + 'a>>;

/// Connects through the network of the operating system.
pub(crate) struct TcpDialer;

impl Dialer for TcpDialer {
    fn connect(&self, address: SocketAddr) -> DialFuture<'_> {
        Box::pin(TcpStream::connect(address))
    }
}

/// Connects to the first address that answers.
pub(super) async fn connect(
    dialer: &dyn Dialer,
    addresses: impl Iterator<Item = SocketAddr>,
) -> io::Result<TcpStream> {
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host name has no address");
    for address in addresses {
        match tokio::time::timeout(CONNECT_TIMEOUT, dialer.connect(address)).await {
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(error)) => last_error = error,
            Err(_) => last_error = io::ErrorKind::TimedOut.into(),
        }
    }
    Err(last_error)
}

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
