//! Connections of the cluster bus. Each one has a task.

use crate::{Dialer, net::accept::FailureLog, tasks::spawn::spawn_in};
use host::Host;
use membership::{LabelClaim, LinkRefusal};
use slots::{FrameReader, LinkId};
use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use store::{BusInput, ClusterBus};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc::{self, UnboundedReceiver, UnboundedSender},
    task::{AbortHandle, JoinSet},
};

/// Maximum number of received messages that wait for the bus. Beyond it, the connections are not
/// read.
const EVENTS_MAX: usize = 64;
/// Timeout for opening a connection. After a timeout, the bus tries again.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const READ_BYTES: usize = 16 * 1024;

struct Link {
    /// Queue of messages to send. [`store::LinkTraffic`] limits their total size.
    frames: UnboundedSender<Arc<[u8]>>,
    task: AbortHandle,
}

/// End of a connection without an error.
enum Ended {
    Closed,
    /// The store at this address has another cluster label.
    OtherLabel(SocketAddr),
}

pub(super) struct Links {
    bus: Arc<ClusterBus>,
    host: Arc<Host>,
    dialer: Arc<dyn Dialer>,
    open: BTreeMap<LinkId, Link>,
    tasks: JoinSet<io::Result<Ended>>,
    refused: FailureLog,
    sender: mpsc::Sender<BusInput>,
    events: mpsc::Receiver<BusInput>,
}

impl Links {
    pub(super) fn new(bus: Arc<ClusterBus>, host: Arc<Host>, dialer: Arc<dyn Dialer>) -> Self {
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        Self {
            bus,
            host,
            refused: FailureLog::default(),
            dialer,
            open: BTreeMap::new(),
            tasks: JoinSet::new(),
            sender,
            events,
        }
    }

    pub(super) async fn next_event(&mut self) -> BusInput {
        loop {
            tokio::select! {
                biased;
                // `sender` is never dropped, so the channel never ends.
                Some(event) = self.events.recv() => return event,
                Some(ended) = self.tasks.join_next() => {
                    if let Ok(Ok(Ended::OtherLabel(peer))) = ended {
                        self.log_other_label(peer);
                    }
                }
            }
        }
    }

    fn log_other_label(&mut self, peer: SocketAddr) {
        if let Some(count) = self.refused.record() {
            let error = LinkRefusal::OtherLabel;
            tracing::warn!(%peer, %error, count, "connections to the cluster bus refused");
        }
    }

    /// Starts to serve an accepted connection.
    pub(super) fn add(&mut self, id: LinkId, socket: TcpStream) {
        self.start(id, async { Ok(socket) }, false);
    }

    /// Opens a connection. [`BusInput::Opened`] or [`BusInput::Closed`] follows. `own` is the
    /// address on which the bus listens, which other stores have in their `bus_allow`.
    pub(super) fn open(&mut self, id: LinkId, own: Option<IpAddr>, address: SocketAddr) {
        let dialer = self.dialer.clone();
        let socket = async move {
            let socket = tokio::time::timeout(CONNECT_TIMEOUT, dialer.connect(own, address)).await;
            socket.map_err(io::Error::from)?
        };
        self.start(id, socket, true);
    }

    fn start(
        &mut self,
        id: LinkId,
        socket: impl Future<Output = io::Result<TcpStream>> + Send + 'static,
        is_new: bool,
    ) {
        let (frames, receiver) = mpsc::unbounded_channel();
        let (events, bus) = (self.sender.clone(), self.bus.clone());
        let host = self.host.clone();
        let task = spawn_in(&mut self.tasks, async move {
            let served = async {
                let socket = socket.await?;
                socket.set_nodelay(true)?;
                if is_new {
                    let _ = events.send(BusInput::Opened(id)).await;
                }
                let (read, write) = socket.into_split();
                tokio::select! {
                    biased;
                    ended = receive(id, read, &events, &host) => ended,
                    ended = send(id, write, receiver, &bus, &host) => ended,
                }
            };
            let ended = served.await;
            if let Err(error) = &ended {
                tracing::debug!(link = id.0, %error, "connection of the cluster bus ended");
            }
            let _ = events.send(BusInput::Closed(id)).await;
            ended
        });
        self.open.insert(id, Link { frames, task });
    }

    pub(super) fn send(&self, id: LinkId, frame: Arc<[u8]>) {
        // If the task has ended, `BusInput::Closed` follows.
        let _ = self.open.get(&id).map(|link| link.frames.send(frame));
    }

    /// Closes a connection, if it is open.
    pub(super) fn remove(&mut self, id: LinkId) {
        if let Some(link) = self.open.remove(&id) {
            link.task.abort();
        }
    }
}

async fn receive(
    id: LinkId,
    mut socket: OwnedReadHalf,
    events: &mpsc::Sender<BusInput>,
    host: &Host,
) -> io::Result<Ended> {
    let mut reader = FrameReader::default();
    let mut buffer = vec![0; READ_BYTES];
    loop {
        let length = socket.read(&mut buffer).await?;
        if length == 0 {
            return Ok(Ended::Closed);
        }
        reader.push(&buffer[..length]);
        loop {
            let claim = reader.next_label().map(LabelClaim::decode).unwrap_or_default();
            let Some(message) = reader.next_message().map_err(io::Error::other)? else { break };
            if !host.links.label_claim().matches(claim) {
                return socket.peer_addr().map(Ended::OtherLabel);
            }
            let _ = events.send(BusInput::Received(id, message)).await;
        }
    }
}

async fn send(
    id: LinkId,
    mut socket: OwnedWriteHalf,
    mut frames: UnboundedReceiver<Arc<[u8]>>,
    bus: &ClusterBus,
    host: &Host,
) -> io::Result<Ended> {
    while let Some(frame) = frames.recv().await {
        let claim = host.links.label_claim();
        if claim.label.is_some() {
            socket.write_all(&slots::with_label(&frame, claim.encode())).await?;
        } else {
            socket.write_all(&frame).await?;
        }
        bus.traffic.sent(id, frame.len());
    }
    Ok(Ended::Closed)
}
