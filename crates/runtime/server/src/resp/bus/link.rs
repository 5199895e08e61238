//! Connections of the cluster bus. Each one has a task.

use crate::{Dialer, spawn::spawn_in};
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

pub(super) struct Links {
    bus: Arc<ClusterBus>,
    dialer: Arc<dyn Dialer>,
    open: BTreeMap<LinkId, Link>,
    tasks: JoinSet<()>,
    sender: mpsc::Sender<BusInput>,
    events: mpsc::Receiver<BusInput>,
}

impl Links {
    pub(super) fn new(bus: Arc<ClusterBus>, dialer: Arc<dyn Dialer>) -> Self {
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        Self { bus, dialer, open: BTreeMap::new(), tasks: JoinSet::new(), sender, events }
    }

    pub(super) async fn next_event(&mut self) -> BusInput {
        loop {
            tokio::select! {
                biased;
                // `sender` is never dropped, so the channel never ends.
                Some(event) = self.events.recv() => return event,
                Some(_) = self.tasks.join_next() => {}
            }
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
                    ended = receive(id, read, &events) => ended,
                    ended = send(id, write, receiver, &bus) => ended,
                }
            };
            if let Err(error) = served.await {
                tracing::debug!(link = id.0, %error, "connection of the cluster bus ended");
            }
            let _ = events.send(BusInput::Closed(id)).await;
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
) -> io::Result<()> {
    let mut reader = FrameReader::default();
    let mut buffer = vec![0; READ_BYTES];
    loop {
        let length = socket.read(&mut buffer).await?;
        if length == 0 {
            return Ok(());
        }
        reader.push(&buffer[..length]);
        while let Some(message) = reader.next_message().map_err(io::Error::other)? {
            let _ = events.send(BusInput::Received(id, message)).await;
        }
    }
}

async fn send(
    id: LinkId,
    mut socket: OwnedWriteHalf,
    mut frames: UnboundedReceiver<Arc<[u8]>>,
    bus: &ClusterBus,
) -> io::Result<()> {
    while let Some(frame) = frames.recv().await {
        socket.write_all(&frame).await?;
        bus.traffic.sent(id, frame.len());
    }
    Ok(())
}
