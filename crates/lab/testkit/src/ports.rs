//! TCP ports for servers that must know their port before they start.

use socket2::{Domain, Socket, Type};
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    ops::Range,
    sync::Mutex,
};

/// Leaves room for the Redis cluster bus, 10 000 higher, below the ports that Linux gives to
/// outgoing connections.
const CANDIDATES: Range<u16> = 10_000..20_000;

static RESERVATIONS: Mutex<Vec<Socket>> = Mutex::new(Vec::new());

/// Reserves a port until this process ends. See [`reserve_ports`].
#[must_use]
pub fn reserve_port() -> u16 {
    reserve_ports(&[0])
}

/// Reserves `port + offset` for each offset until this process ends, and returns `port`.
///
/// No other test can take these ports, not even in another process or while the server restarts.
/// Connections to them are refused until a server listens. The server must set `SO_REUSEADDR`, as
/// Trine and Redis do.
///
/// # Panics
/// If no such ports are free.
#[must_use]
pub fn reserve_ports(offsets: &[u16]) -> u16 {
    for port in CANDIDATES {
        let sockets: io::Result<Vec<Socket>> =
            offsets.iter().map(|offset| reserve(port + offset)).collect();
        if let Ok(sockets) = sockets {
            RESERVATIONS.lock().expect("no holder panics").extend(sockets);
            return port;
        }
    }
    panic!("no port in {CANDIDATES:?} is free at the offsets {offsets:?}");
}

fn reserve(port: u16) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    // The order matters: binding without `SO_REUSEADDR` fails on another reservation, and setting
    // it then admits the server.
    socket.bind(&SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)).into())?;
    socket.set_reuse_address(true)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn reserved_port_admits_a_server_but_no_reservation() {
        let port = reserve_ports(&[0, 1000]);
        let address = (Ipv4Addr::LOCALHOST, port);
        assert!(TcpStream::connect(address).is_err());
        drop(TcpListener::bind(address).expect("a server may listen"));
        assert!(reserve(port).is_err());
        assert!(reserve(port + 1000).is_err());
    }
}
