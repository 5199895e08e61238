//! Outgoing connections to other nodes and stores.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    pin::Pin,
    time::Duration,
};
use tokio::net::{TcpSocket, TcpStream};

/// Opens the TCP connections to other nodes and stores. `trine dev` has one that can cut them.
pub trait Dialer: Send + Sync {
    /// Connects to `to`, from the address `from` if that can reach it. The caller limits the time.
    fn connect(&self, from: Option<IpAddr>, to: SocketAddr) -> DialFuture<'_>;
}

/// Future of a new connection.
pub type DialFuture<'a> = Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send + 'a>>;

/// Connects through the network of the operating system.
pub struct TcpDialer;

impl Dialer for TcpDialer {
    fn connect(&self, from: Option<IpAddr>, to: SocketAddr) -> DialFuture<'_> {
        Box::pin(async move {
            let socket = if to.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
            let kind = |ip: IpAddr| (ip.is_ipv4(), ip.is_loopback());
            if let Some(own) =
                from.filter(|own| !own.is_unspecified() && kind(*own) == kind(to.ip()))
            {
                socket.bind(SocketAddr::new(own, 0))?;
            }
            socket.connect(to).await
        })
    }
}

/// Connects to the first address that answers. `timeout` applies to each one separately.
pub(crate) async fn connect_to_any(
    dialer: &dyn Dialer,
    addresses: impl Iterator<Item = SocketAddr>,
    timeout: Duration,
) -> io::Result<TcpStream> {
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host name has no address");
    for address in addresses {
        match tokio::time::timeout(timeout, dialer.connect(None, address)).await {
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(error)) => last_error = error,
            Err(_) => last_error = io::ErrorKind::TimedOut.into(),
        }
    }
    Err(last_error)
}
