//! Sockets of the DNS edge: UDP and TCP on the same port.

mod datagrams;

use crate::{
    net::{
        accept::{ACCEPT_BACKOFF, ConnectionPermits},
        listen,
    },
    tasks::{phase::Phase, spawn::spawn_in},
};
use base::Rng;
use datagrams::DatagramSocket;
use dns::{QUERY_BYTES_MAX, Transport, Zone};
use host::Host;
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
    time::timeout,
};

/// Maximum time for a client to send a query by TCP and to accept its response (RFC 7766 §6.2.3).
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of attempts to find a port that is free for both protocols.
const PORT_TRIES: u32 = 16;

pub(crate) struct NameServer {
    udp: DatagramSocket,
    tcp: TcpListener,
    pub(crate) address: SocketAddr,
    zone: Arc<Zone>,
}

impl NameServer {
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub(crate) fn bind(wanted: SocketAddr, zone: Zone) -> io::Result<Self> {
        let mut tries = if wanted.port() == 0 { PORT_TRIES } else { 1 };
        loop {
            let tcp = listen::tcp(wanted)?;
            let address = tcp.local_addr()?;
            tries -= 1;
            match DatagramSocket::bind(address) {
                Ok(udp) => return Ok(Self { udp, tcp, address, zone: Arc::new(zone) }),
                Err(error) if tries == 0 => return Err(error),
                Err(_) => {}
            }
        }
    }

    /// Answers queries until the server stops. A draining node keeps answering, because it cannot
    /// redirect resolvers to another node.
    pub(crate) async fn run(
        self,
        host: Arc<Host>,
        permits: Arc<ConnectionPermits>,
        mut rng: Rng,
        mut phase: watch::Receiver<Phase>,
    ) {
        let datagram_rng = rng.fork();
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => {}
            // TCP is polled first, so that a flood of datagrams cannot delay new connections.
            () = self.accept(&host, &permits, rng) => {}
            () = self.serve_datagrams(&host, datagram_rng) => {}
        }
    }

    async fn serve_datagrams(&self, host: &Host, mut rng: Rng) {
        let mut buffer = vec![0; datagrams::BUFFER_BYTES];
        loop {
            let Ok((queries, origin)) = self.udp.receive(&mut buffer).await else { continue };
            for query in queries {
                let query = &query[..query.len().min(QUERY_BYTES_MAX)];
                if let Some(response) = self.zone.respond(host, query, Transport::Udp, &mut rng) {
                    // After a failure, the resolver repeats its query.
                    let _ = self.udp.reply(origin, &response).await;
                }
            }
        }
    }

    async fn accept(&self, host: &Arc<Host>, permits: &ConnectionPermits, mut rng: Rng) {
        let mut connections = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                biased;
                Some(_) = connections.join_next() => continue,
                accepted = self.tcp.accept() => accepted,
            };
            let Ok((socket, from)) = accepted else {
                tokio::time::sleep(ACCEPT_BACKOFF).await;
                continue;
            };
            match permits.acquire(from.ip()) {
                Ok(permit) => {
                    let serving = serve_stream(socket, self.zone.clone(), host.clone(), rng.fork());
                    spawn_in(&mut connections, async move {
                        serving.await;
                        drop(permit);
                    });
                }
                Err(limit) => host.counters.reject(limit),
            }
        }
    }
}

async fn serve_stream(mut socket: TcpStream, zone: Arc<Zone>, host: Arc<Host>, mut rng: Rng) {
    while let Ok(Ok(())) =
        timeout(EXCHANGE_TIMEOUT, exchange(&mut socket, &zone, &host, &mut rng)).await
    {}
}

/// Reads a query and sends its response. Each begins with its length (RFC 1035 §4.2.2).
async fn exchange(
    socket: &mut TcpStream,
    zone: &Zone,
    host: &Host,
    rng: &mut Rng,
) -> io::Result<()> {
    let len = usize::from(socket.read_u16().await?);
    if len > QUERY_BYTES_MAX {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut query = vec![0; len];
    socket.read_exact(&mut query).await?;
    let response =
        zone.respond(host, &query, Transport::Tcp, rng).ok_or(io::ErrorKind::InvalidData)?;
    let len = u16::try_from(response.len()).expect("a response has few records");
    socket.write_all(&[&len.to_be_bytes()[..], &response].concat()).await
}
