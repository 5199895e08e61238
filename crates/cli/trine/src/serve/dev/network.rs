//! The network between the nodes of `trine dev`. Every connection passes through a relay, which can
//! hold its bytes back.
//!
//! A cut loses nothing. The relay stops reading, so the buffers of the sockets fill, and then the
//! sender waits, as with TCP. The end of a connection is held back like its bytes. A new connection
//! waits for both directions, like a TCP handshake.

use server::{DialFuture, Dialer, TcpDialer};
use std::{
    collections::BTreeSet,
    io,
    net::{IpAddr, SocketAddr},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
};

/// Bytes that a relay holds in each direction.
const RELAY_BYTES: usize = 16 * 1024;

/// Directions that are cut: the positions of sender and receiver among the nodes.
pub(super) type Cuts = BTreeSet<(usize, usize)>;

/// Connects one node to the others.
pub(super) struct RelayDialer {
    /// Position of the node that dials.
    pub(super) node: usize,
    /// The ports of each node.
    pub(super) ports: Vec<Vec<u16>>,
    pub(super) cuts: watch::Receiver<Cuts>,
}

/// One direction between two nodes.
struct Direction {
    nodes: (usize, usize),
    cuts: watch::Receiver<Cuts>,
}

impl Dialer for RelayDialer {
    fn connect(&self, from: Option<IpAddr>, address: SocketAddr) -> DialFuture<'_> {
        Box::pin(async move {
            let peer = self.ports.iter().position(|ports| ports.contains(&address.port()));
            match peer.filter(|_| address.ip().is_loopback()) {
                Some(peer) => self.connect_by_relay(peer, from, address).await,
                // A node or a store of another process.
                None => TcpDialer.connect(from, address).await,
            }
        })
    }
}

impl RelayDialer {
    async fn connect_by_relay(
        &self,
        peer: usize,
        from: Option<IpAddr>,
        address: SocketAddr,
    ) -> io::Result<TcpStream> {
        let direction = |nodes| Direction { nodes, cuts: self.cuts.clone() };
        let (mut out, mut back) = (direction((self.node, peer)), direction((peer, self.node)));
        out.until_open().await;
        back.until_open().await;
        let mut far = TcpDialer.connect(from, address).await?;
        let (dialed, mut near) = socket_pair(address).await?;
        far.set_nodelay(true)?;
        near.set_nodelay(true)?;
        tokio::spawn(async move {
            let ((from_near, to_near), (from_far, to_far)) = (near.split(), far.split());
            // Each side learns of an error by the end of its connection.
            let _ = tokio::join!(out.relay(from_near, to_far), back.relay(from_far, to_near));
        });
        Ok(dialed)
    }
}

impl Direction {
    async fn until_open(&mut self) {
        // An error means that the process is ending.
        let _ = self.cuts.wait_for(|cuts| !cuts.contains(&self.nodes)).await;
    }

    /// Copies bytes until the sender ends or the receiver fails.
    async fn relay(
        &mut self,
        mut sender: impl AsyncRead + Unpin,
        mut receiver: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut buffer = vec![0; RELAY_BYTES];
        loop {
            let read = sender.read(&mut buffer).await;
            self.until_open().await;
            match read {
                Ok(0) | Err(_) => return receiver.shutdown().await,
                Ok(len) => receiver.write_all(&buffer[..len]).await?,
            }
        }
    }
}

/// Both ends of a new connection on the interface of `address`.
async fn socket_pair(address: SocketAddr) -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((address.ip(), 0)).await?;
    let dialed = TcpStream::connect(listener.local_addr()?).await?;
    loop {
        // Another program may have found the port first.
        let (accepted, from) = listener.accept().await?;
        if from == dialed.local_addr()? {
            return Ok((dialed, accepted));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        pin::{Pin, pin},
        task::{Context, Waker},
    };
    use tokio::io::duplex;

    /// Polls a future once. With pipes in memory, it then has done all that it can.
    fn is_done(future: Pin<&mut impl Future>) -> bool {
        future.poll(&mut Context::from_waker(Waker::noop())).is_ready()
    }

    #[tokio::test]
    async fn cut_delays_bytes_and_end_and_slows_the_sender() {
        let (cuts, receiver) = watch::channel(Cuts::from([(0, 1)]));
        let mut direction = Direction { nodes: (0, 1), cuts: receiver };
        let ((mut sender, near), (far, mut receiver)) = (duplex(RELAY_BYTES), duplex(RELAY_BYTES));
        let sent: Vec<u8> = (0..=250).cycle().take(3 * RELAY_BYTES).collect();
        let mut relay = pin!(direction.relay(near, far));
        let mut sending = pin!(async {
            sender.write_all(&sent).await?;
            sender.shutdown().await
        });
        for _ in 0..5 {
            assert!(!is_done(sending.as_mut()), "pipe and relay hold only two thirds");
            assert!(!is_done(relay.as_mut()));
            assert!(!is_done(pin!(receiver.read_u8())), "nothing passes a cut");
        }
        cuts.send_replace(Cuts::from([(1, 0)]));
        let mut received = Vec::new();
        tokio::try_join!(sending, relay, receiver.read_to_end(&mut received)).expect("pipes");
        assert!(received == sent);
    }

    #[tokio::test]
    async fn one_way_cut_passes_replies_but_no_new_connection() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let (cuts, receiver) = watch::channel(Cuts::new());
        let dialer =
            RelayDialer { node: 0, ports: vec![vec![], vec![address.port()]], cuts: receiver };
        let (mut near, (mut far, _)) =
            tokio::try_join!(dialer.connect(None, address), listener.accept())?;
        cuts.send_replace(Cuts::from([(0, 1)]));
        near.write_u8(1).await?;
        let mut second = pin!(dialer.connect(None, address));
        // Each reply passes the relay, which has then also had a turn for the other direction.
        for reply in 0..10 {
            far.write_u8(reply).await?;
            assert_eq!(near.read_u8().await?, reply);
            assert!(!is_done(pin!(far.read_u8())) && !is_done(second.as_mut()));
        }
        cuts.send_replace(Cuts::new());
        assert_eq!(far.read_u8().await?, 1);
        second.await.map(drop)
    }

    #[tokio::test]
    async fn cut_hides_that_the_sender_has_ended() {
        let (cuts, receiver) = watch::channel(Cuts::from([(0, 1)]));
        let mut direction = Direction { nodes: (0, 1), cuts: receiver };
        let mut relay = pin!(direction.relay(tokio::io::empty(), tokio::io::sink()));
        assert!(!is_done(relay.as_mut()));
        cuts.send_replace(Cuts::new());
        assert!(is_done(relay));
    }
}
