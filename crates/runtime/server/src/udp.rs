//! Socket for pushes to Nacos clients of version 1.x, and for their acknowledgements.

use crate::{
    machine::clock::Clock,
    net::listen,
    tasks::{phase::Phase, waker},
};
use base::Duration;
use bytes::Bytes;
use host::{Datagram, Host};
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};
use tokio::{net::UdpSocket, sync::watch};

/// Maximum size of a received datagram. An acknowledgement has about 70 bytes. Longer datagrams are
/// truncated, which makes them invalid.
const RECEIVED_BYTES_MAX: usize = 2_048;
/// Pause after a failed receive. A push to a closed port causes such a failure.
const RECEIVE_BACKOFF: Duration = Duration::from_millis(1);

pub(crate) struct Udp {
    socket: UdpSocket,
}

impl Udp {
    /// Opens a free port at the IP address of the HTTP listener. Clients learn the port from the
    /// datagrams.
    ///
    /// # Errors
    /// If the address does not belong to this machine.
    pub(crate) fn bind(ip: IpAddr) -> std::io::Result<Self> {
        Ok(Self { socket: listen::udp(SocketAddr::new(ip, 0))? })
    }

    /// Sends and receives datagrams until the server stops.
    pub(crate) async fn run(
        self,
        host: Arc<Host>,
        clock: Clock,
        mut phase: watch::Receiver<Phase>,
    ) {
        let (signal, waker) = waker::notify_one();
        host.udp.signal.listen(waker);
        let mut received = vec![0; RECEIVED_BYTES_MAX];
        loop {
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                () = signal.notified() => {
                    while let Some(datagram) = host.udp.take_datagram() {
                        self.send(datagram).await;
                    }
                }
                arrived = self.socket.recv_from(&mut received) => match arrived {
                    Ok((len, from)) => {
                        let bytes = Bytes::copy_from_slice(&received[..len]);
                        host.datagram(clock.now(), from, bytes);
                    }
                    Err(_) => tokio::time::sleep(RECEIVE_BACKOFF).await,
                },
            }
        }
    }

    async fn send(&self, Datagram { to, bytes }: Datagram) {
        let v6 = self.socket.local_addr().is_ok_and(|local| local.is_ipv6());
        let to = match to.ip() {
            IpAddr::V4(ip) if v6 => SocketAddr::new(ip.to_ipv6_mapped().into(), to.port()),
            IpAddr::V4(_) | IpAddr::V6(_) => to,
        };
        // A failed send is like a lost datagram: the push is sent once more, and the client's next
        // poll gets the change anyway.
        let _ = self.socket.send_to(&bytes, to).await;
    }
}
