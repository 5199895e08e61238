//! A UDP socket that replies from the address that was asked (RFC 2181 §4.1).
//!
//! On a wildcard address, the system would choose the source by its routes. Resolvers discard such
//! a reply if they have asked another address of the machine, such as a virtual IP.

use crate::net::listen;
use quinn_udp::{RecvMeta, Transmit, UdpSocketState};
use std::{
    io::{self, IoSliceMut},
    net::{IpAddr, SocketAddr},
    slice::{self, Chunks},
};
use tokio::{io::Interest, net::UdpSocket};

/// Size of a buffer that holds everything that one receive can return.
pub(super) const BUFFER_BYTES: usize = 1 << 16;

pub(super) struct DatagramSocket {
    socket: UdpSocket,
    state: UdpSocketState,
}

/// The sender of a datagram, and the local address that it has asked.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    remote: SocketAddr,
    local: Option<IpAddr>,
}

impl DatagramSocket {
    pub(super) fn bind(address: SocketAddr) -> io::Result<Self> {
        let socket = listen::udp(address)?;
        let state = UdpSocketState::new((&socket).into())?;
        Ok(Self { socket, state })
    }

    /// Waits for datagrams. Linux can deliver several of one sender together.
    pub(super) async fn receive<'a>(
        &self,
        buffer: &'a mut [u8],
    ) -> io::Result<(Chunks<'a, u8>, Origin)> {
        let mut meta = RecvMeta::default();
        let receive = || {
            let buffers = &mut [IoSliceMut::new(buffer)];
            self.state.recv((&self.socket).into(), buffers, slice::from_mut(&mut meta))
        };
        self.socket.async_io(Interest::READABLE, receive).await?;
        // The stride of an empty datagram is 0.
        let datagrams = buffer[..meta.len].chunks(meta.stride.max(1));
        Ok((datagrams, Origin { remote: meta.addr, local: meta.dst_ip }))
    }

    pub(super) async fn reply(&self, origin: Origin, contents: &[u8]) -> io::Result<()> {
        let Origin { remote: destination, local: src_ip } = origin;
        let transmit = Transmit { destination, src_ip, contents, ecn: None, segment_size: None };
        let send = || self.state.try_send((&self.socket).into(), &transmit);
        self.socket.async_io(Interest::WRITABLE, send).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{Ipv4Addr, Ipv6Addr};

    const ASKED: Ipv4Addr = Ipv4Addr::LOCALHOST;

    /// `tests/conformance/dns` asks a second address, which not every machine has.
    #[tokio::test]
    async fn wildcard_listener_replies_from_the_asked_address() {
        for wildcard in [IpAddr::from(Ipv4Addr::UNSPECIFIED), Ipv6Addr::UNSPECIFIED.into()] {
            let server = DatagramSocket::bind((wildcard, 0).into()).expect("a port");
            let port = server.socket.local_addr().expect("an address").port();
            let client = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
            let mut buffer = vec![0; BUFFER_BYTES];
            client.send_to(b"", (ASKED, port)).await.expect("sent");
            assert_eq!(server.receive(&mut buffer).await.expect("received").0.count(), 0);
            client.send_to(b"query", (ASKED, port)).await.expect("sent");
            let (queries, origin) = server.receive(&mut buffer).await.expect("received");
            assert_eq!(Vec::from_iter(queries), [b"query"]);
            assert_eq!(origin.local.map(|ip| ip.to_canonical()), Some(ASKED.into()));
            server.reply(origin, b"response").await.expect("sent");
            let (len, from) = client.recv_from(&mut buffer).await.expect("received");
            assert_eq!(&buffer[..len], b"response");
            assert_eq!(from, (ASKED, port).into(), "{wildcard}");
        }
    }
}
