//! Listener for other nodes: the socket, handshakes in progress, and the frames of accepted
//! connections.

use super::{
    PeerContext, PeerError, Step,
    frames::{FrameReader, FrameWriter},
    hello::Purpose,
    introduction::{self, Refusal, Reply},
    label, proof, relay, socket, stores,
};
use crate::{
    net::{
        accept::{ACCEPT_BACKOFF, FailureLog},
        listen,
    },
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use base::Lane;
use host::{AcceptError, BadFrame, FRAME_BYTES_MAX, Flow, InboundId, KeyName, Reading};
use membership::{Introduction, LinkRefusal};
use std::{
    collections::BTreeMap,
    convert::Infallible,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    io::{ReadHalf, WriteHalf, split},
    net::{TcpListener, TcpStream},
    sync::{oneshot, watch},
    task::JoinSet,
    time::Instant,
};
use tokio_rustls::TlsStream;
use tracing::Instrument;

type Stream = TlsStream<TcpStream>;

/// While the cluster verifies a single-use join token, the connection asks `Host` for the decision
/// at this interval.
const UNDECIDED_INTERVAL: Duration = Duration::from_millis(50);
/// Interval at which `Host` learns that a long frame is still arriving.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// The listener for other nodes.
pub(crate) enum PeerListener {
    Open(TcpListener),
    /// Address on which to listen once this node knows the cluster secret.
    Closed(SocketAddr),
}

/// After its start, a node without a cluster secret keeps its peer port open for this long.
/// Incoming connections reveal whether another cluster expects a member at this address. If so, the
/// port stays open for another period of this length.
const STRANGER_WATCH: Duration = Duration::from_secs(60);
/// Maximum number of `STRANGER_WATCH` periods. Without a limit, anybody could keep the port open by
/// connecting to it.
const STRANGER_WATCHES_MAX: u32 = 60;

/// Accepts other nodes until the server has stopped. Accepting starts when this node knows the
/// cluster secret, because no node can be authenticated earlier. Until then, an `Open` listener
/// leaves connections in the socket's queue, and a `Closed` listener opens its port only for
/// [`watch_strangers`].
pub(crate) async fn run(
    peers: PeerContext,
    listener: PeerListener,
    secret_known: oneshot::Receiver<()>,
    phase: watch::Receiver<Phase>,
) {
    let mut stopped = phase.clone();
    let strangers = async {
        if let PeerListener::Closed(address) = &listener {
            watch_strangers(&peers, *address, phase.clone()).await;
        }
        std::future::pending::<()>().await;
    };
    tokio::select! {
        biased;
        () = Phase::Stopped.reached(&mut stopped) => return,
        known = secret_known => if known.is_err() {
            return;
        },
        () = strangers => {}
    }
    let socket = match listener {
        PeerListener::Open(socket) => socket,
        PeerListener::Closed(address) => match listen::tcp(address) {
            Ok(socket) => socket,
            Err(error) => {
                return tracing::error!(%address, %error, "peer port could not be opened: no other node can join");
            }
        },
    };
    if let Ok(address) = socket.local_addr() {
        tracing::info!(%address, "peer port open");
    }
    accept(peers, socket, phase).await;
}

/// Refuses all nodes, but reports those whose cluster expects a member at this address. Such nodes
/// connect if this node has lost its disk and then formed a new cluster, because its settings lack
/// `join`.
async fn watch_strangers(peers: &PeerContext, address: SocketAddr, phase: watch::Receiver<Phase>) {
    // If another server already uses the port, no connection can reach this node, so there is
    // nothing to watch.
    let Ok(socket) = listen::tcp(address) else { return };
    let mut accepting = Box::pin(accept(peers.clone(), socket, phase));
    let are_known = || peers.host.views.cluster().is_some_and(|view| !view.strangers.is_empty());
    for _ in 0..STRANGER_WATCHES_MAX {
        let has_stopped = tokio::time::timeout(STRANGER_WATCH, &mut accepting).await.is_ok();
        if has_stopped || !are_known() {
            return;
        }
    }
}

async fn accept(peers: PeerContext, socket: TcpListener, mut phase: watch::Receiver<Phase>) {
    let mut connections = JoinSet::new();
    let mut errors = FailureLog::default();
    let handshakes = Arc::new(Handshakes::default());
    loop {
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => break,
            Some(_) = connections.join_next() => {}
            accepted = socket.accept() => match accepted {
                Ok((socket, from)) => {
                    let handshake = handshakes.begin(peers.handshakes_max);
                    let serving = serve(peers.clone(), socket, listen::unmapped(from), handshake);
                    spawn_in(&mut connections, serving.in_current_span());
                }
                Err(error) => {
                    if let Some(count) = errors.record() {
                        tracing::warn!(%error, count, "connections could not be accepted");
                    }
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
            },
        }
    }
    connections.shutdown().await;
}

/// Unauthenticated connections. Above the limit, the oldest one is closed. It is unlikely to belong
/// to a real node, because a real node authenticates within milliseconds.
#[derive(Default)]
struct Handshakes(Mutex<HandshakeTable>);

#[derive(Default)]
struct HandshakeTable {
    last_number: u64,
    /// Dropping a sender closes its connection.
    senders: BTreeMap<u64, oneshot::Sender<()>>,
}

/// An unauthenticated connection, counted until this value is dropped.
struct Handshake {
    handshakes: Arc<Handshakes>,
    number: u64,
    /// Completes when the connection must be closed to make room.
    displaced: oneshot::Receiver<()>,
}

impl Handshakes {
    fn begin(self: &Arc<Self>, len_max: usize) -> Handshake {
        let mut table = self.table();
        while table.senders.len() >= len_max.max(1) {
            table.senders.pop_first();
        }
        table.last_number += 1;
        let number = table.last_number;
        let (sender, displaced) = oneshot::channel();
        table.senders.insert(number, sender);
        Handshake { handshakes: self.clone(), number, displaced }
    }

    fn table(&self) -> MutexGuard<'_, HandshakeTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        self.handshakes.table().senders.remove(&self.number);
    }
}

/// Serves one connection from its first byte to its end.
async fn serve(peers: PeerContext, socket: TcpStream, from: SocketAddr, mut handshake: Handshake) {
    let authenticated = tokio::select! {
        biased;
        _ = &mut handshake.displaced => Err(PeerError::Displaced),
        authenticated = Box::pin(authenticate(&peers, socket, from)) => authenticated,
    };
    drop(handshake);
    let (stream, inbound) = match authenticated {
        Ok((stream, Authenticated::Link(inbound))) => (stream, inbound),
        Ok((stream, Authenticated::Relay)) => {
            socket::allow_slow_reader(stream.get_ref().0);
            return Box::pin(relay::serve(&peers, Box::new(stream), from.ip())).await;
        }
        Ok((stream, Authenticated::Stores)) => return stores::serve(&peers, stream, from).await,
        Err(error) => {
            peers.count_rejection(&error);
            if matches!(error, PeerError::NoSecret) {
                peers.host.member_expected(peers.clock.now(), from.ip());
            }
            return peers.peer_log.record_rejection(from, &error);
        }
    };
    let (source, sink) = split(stream);
    let error = tokio::select! {
        biased;
        never = send_statuses(&peers, inbound.id, sink) => match never {},
        error = receive_frames(&peers, inbound.id, source) => error,
    };
    drop(inbound);
    peers.count_rejection(&error);
    peers.peer_log.record_inbound_end(from, &error);
}

/// A connection that `Host` has accepted. Dropping it notifies `Host`.
struct InboundGuard {
    peers: PeerContext,
    id: InboundId,
}

impl Drop for InboundGuard {
    fn drop(&mut self) {
        self.peers.host.inbound_closed(self.peers.clock.now(), self.id);
    }
}

/// The use of an authenticated connection. Except on a link, its introduction is still to come.
enum Authenticated {
    Link(InboundGuard),
    Stores,
    Relay,
}

/// Runs the handshake of an accepted connection, up to the reply to the introduction.
async fn authenticate(
    peers: &PeerContext,
    socket: TcpStream,
    from: SocketAddr,
) -> Result<(Stream, Authenticated), PeerError> {
    let deadline = Instant::now() + peers.handshake_timeout;
    let mut step = Step::Tls;
    let handshake = async {
        socket::configure(&socket, peers.stall_timeout);
        let local = listen::unmapped(socket.local_addr().map_err(PeerError::at(step))?).ip();
        let (mut stream, binding) = peers.tls.accept(socket).await?;
        step = Step::Proof;
        let nonce = peers.nonce()?;
        let find_keys = |name| peers.keys(name).into_iter().map(|key| key.expose().to_vec());
        let (purpose, key) = proof::accept(&mut stream, binding, find_keys, nonce).await?;
        label::exchange(peers, &mut stream).await?;
        let lane = match purpose {
            Purpose::Urgent => Lane::Urgent,
            Purpose::Bulk => Lane::Bulk,
            Purpose::Stores | Purpose::Relay if key != KeyName::Cluster => {
                return Err(PeerError::HelloMismatch);
            }
            Purpose::Stores => return Ok((stream, Authenticated::Stores)),
            Purpose::Relay => return Ok((stream, Authenticated::Relay)),
        };
        step = Step::Introduction;
        let peer = introduction::receive(&mut stream).await?;
        let peer = Introduction::decode(&peer)
            .map_err(|error| PeerError::InvalidIntroduction(error.to_string()))?;
        let own = peers.host.views.introduction().map_or_else(Vec::new, |own| own.encode());
        let accepted = loop {
            match peers.host.accept(peers.clock.now(), &peer, lane, key) {
                Err(AcceptError::Undecided) => tokio::time::sleep(UNDECIDED_INTERVAL).await,
                decided => break decided,
            }
        };
        let inbound = match accepted {
            Ok(id) => InboundGuard { peers: peers.clone(), id },
            // Without a reply, the dialer takes this for the restart that it is.
            Err(AcceptError::NotRunning) => return Err(PeerError::NotRunning),
            Err(not_accepted) => {
                let refusal = refusal(&not_accepted);
                let reply = Reply { result: Err(refusal.clone()), introduction: own };
                introduction::send(&mut stream, &reply.encode()).await?;
                return Err(PeerError::Refused(refusal));
            }
        };
        peers.host.links.peer_seen_at(peers.clock.now(), &peer, from.ip());
        peers.host.check_peer_address(peers.clock.now(), inbound.id, from.ip(), local);
        if !local.is_loopback() {
            peers.reached_at.send_replace(Some(local));
        }
        let secret = match key {
            KeyName::Cluster => Vec::new(),
            // A node with a valid join token receives the cluster secret.
            KeyName::Token(_) => {
                peers.key(KeyName::Cluster).map_or_else(Vec::new, |secret| secret.expose().to_vec())
            }
        };
        let reply = Reply { result: Ok(secret), introduction: own };
        introduction::send(&mut stream, &reply.encode()).await?;
        Ok((stream, Authenticated::Link(inbound)))
    };
    match tokio::time::timeout_at(deadline, handshake).await {
        Ok(result) => result,
        Err(_) => Err(PeerError::Timeout(step)),
    }
}

fn refusal(not_accepted: &AcceptError) -> Refusal {
    let kind = match not_accepted {
        AcceptError::Refused(refusal) => Some(*refusal),
        AcceptError::TokenUsed => Some(LinkRefusal::UnknownKey),
        AcceptError::NotRunning
        | AcceptError::Occupied
        | AcceptError::TooMany
        | AcceptError::Undecided => None,
    };
    Refusal { kind, reason: not_accepted.to_string() }
}

/// Writes the status of this node back to the dialer. A failure does not end the connection,
/// because frames that have arrived must still be read.
async fn send_statuses(peers: &PeerContext, id: InboundId, sink: WriteHalf<Stream>) -> Infallible {
    let (status_ready, waker) = waker::notify_one();
    peers.host.links.listen_status(id, waker);
    let writer = FrameWriter::new(sink, peers.stall_timeout);
    let error = writer.run(&status_ready, || peers.host.links.take_status(id)).await;
    tracing::debug!(%error, "status could not be sent to a node");
    std::future::pending().await
}

/// Passes the frames of a connection to `Host` until the connection ends.
async fn receive_frames(peers: &PeerContext, id: InboundId, source: ReadHalf<Stream>) -> PeerError {
    let (flow_changed, waker) = waker::notify_one();
    peers.host.links.listen_inbound(id, waker);
    let mut reader = FrameReader::new(source, FRAME_BYTES_MAX);
    let mut last_progress = Instant::now();
    let mut progress = || {
        if last_progress.elapsed() >= PROGRESS_INTERVAL {
            last_progress = Instant::now();
            peers.host.peer_progress(peers.clock.now(), id);
        }
    };
    // Whether to check with `Host` before reading the next frame. Starts as true, because `Host`
    // may have paused or closed the connection before the waker was registered.
    let mut must_check = true;
    loop {
        if must_check {
            match peers.host.links.reading(id) {
                Reading::Closed => return PeerError::ClosedHere,
                Reading::Pause => {
                    flow_changed.notified().await;
                    continue;
                }
                Reading::Go => must_check = false,
            }
        }
        let frame = tokio::select! {
            biased;
            () = flow_changed.notified() => {
                must_check = true;
                continue;
            }
            frame = reader.next_with_progress(&mut progress) => frame,
        };
        let first = match frame {
            Ok(None) => return PeerError::ClosedByPeer,
            Err(error) => return error,
            Ok(Some(frame)) => frame,
        };
        let bytes = first.len() + reader.buffered_bytes();
        let frames = std::iter::once(first).chain(std::iter::from_fn(|| reader.next_buffered()));
        let deliver = || peers.host.peer_frames(peers.clock.now(), id, frames);
        match crate::tasks::threads::handle_input(bytes, deliver) {
            Ok(Flow::Go) => {}
            Ok(Flow::Pause) => must_check = true,
            Err(BadFrame::Closed) => return PeerError::ClosedHere,
            Err(error) => return PeerError::InvalidFrame(error.to_string()),
        }
    }
}
