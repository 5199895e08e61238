//! Listening sockets, and their address families.
//!
//! `[::]` stands for every address of the machine: those of both families, or those of IPv4 on a
//! system without IPv6. Any other address, also `0.0.0.0`, stands for its own family.

use crate::server::bind::configure_listener;
use socket2::{Domain, Socket, Type};
use std::{
    io::{self, ErrorKind},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};
use tokio::net::{TcpListener, UdpSocket};

/// Opens a TCP listener that does not block.
pub(crate) fn std_tcp(address: SocketAddr) -> io::Result<std::net::TcpListener> {
    let socket = open(address, Type::STREAM)?;
    configure_listener(&socket)?;
    Ok(socket.into())
}

pub(crate) fn tcp(address: SocketAddr) -> io::Result<TcpListener> {
    TcpListener::from_std(std_tcp(address)?)
}

pub(crate) fn udp(address: SocketAddr) -> io::Result<UdpSocket> {
    UdpSocket::from_std(open(address, Type::DGRAM)?.into())
}

fn open(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    match bind(address, kind) {
        // Systems report the lack of IPv6 with different errors. Any other cause fails again.
        Err(error) if is_dual_stack(address.ip()) && error.kind() != ErrorKind::AddrInUse => {
            bind((Ipv4Addr::UNSPECIFIED, address.port()).into(), kind)
        }
        result => result,
    }
}

fn bind(address: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, None)?;
    if is_dual_stack(address.ip()) {
        // The default depends on the system, and on Linux on `net.ipv6.bindv6only`.
        socket.set_only_v6(false)?;
    }
    // Lets a restarted node open its port at once. On Windows, it would let others take the port.
    socket.set_reuse_address(cfg!(unix) && kind == Type::STREAM)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket)
}

fn is_dual_stack(listen: IpAddr) -> bool {
    listen == Ipv6Addr::UNSPECIFIED
}

/// Whether a listener on `listen` accepts connections in the family of `ip`.
pub(crate) fn has_family(listen: IpAddr, ip: IpAddr) -> bool {
    is_dual_stack(listen) || listen.is_ipv4() == ip.is_ipv4()
}

/// An end of an accepted connection, as the client knows it. A listener for both families reports
/// IPv4 addresses in the form `::ffff:10.0.0.1`.
pub(crate) fn unmapped(mut address: SocketAddr) -> SocketAddr {
    address.set_ip(address.ip().to_canonical());
    address
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpStream;

    #[tokio::test]
    async fn listener_on_every_address_accepts_ipv4_under_its_own_name() {
        let listener = tcp((Ipv6Addr::UNSPECIFIED, 0).into()).expect("with or without IPv6");
        let port = listener.local_addr().expect("an address").port();
        let client = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens");
        let (_, from) = listener.accept().await.expect("a connection");
        assert_eq!(unmapped(from), client.local_addr().expect("an address"));
        let taken = tcp((Ipv6Addr::UNSPECIFIED, port).into()).expect_err("the port is in use");
        assert_eq!(taken.kind(), ErrorKind::AddrInUse);
    }
}
