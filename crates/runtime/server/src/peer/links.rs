//! Outgoing links to other nodes. A link consists of two connections, one per lane (urgent and
//! bulk), on which this node sends the frames of `Host`.

use super::{
    PeerContext, PeerError, Step,
    frames::{FrameReader, FrameWriter},
    hello::Purpose,
    introduction::{self, Refusal, Reply},
    label, proof, socket,
};
use crate::{
    net::dialer::connect_to_any,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use base::Lane;
use host::{Dial, KeyName, LinkId};
use membership::{Address, Introduction, LabelClaim, LinkRefusal, Secret};
use std::{
    collections::BTreeMap,
    io::ErrorKind,
    net::{IpAddr, SocketAddr},
};
use tokio::{
    io::{ReadHalf, split},
    net::TcpStream,
    sync::{oneshot, watch},
    task::JoinSet,
    time::Instant,
};
use tokio_rustls::TlsStream;
use tracing::Instrument;

type Stream = TlsStream<TcpStream>;

/// Maximum size of a frame from the accepting side, which only sends its status.
const STATUS_BYTES_MAX: usize = 1024;

/// Opens and closes links at the request of `Host`, until the server has stopped. Signals
/// `secret_known` once this node knows the cluster secret and can therefore authenticate other
/// nodes.
pub(crate) async fn run(
    peers: PeerContext,
    secret_known: oneshot::Sender<()>,
    mut phase: watch::Receiver<Phase>,
) {
    let (links_changed, waker) = waker::notify_one();
    peers.host.links.signal.listen(waker);
    let mut secret_known = Some(secret_known);
    let mut close_senders: BTreeMap<LinkId, oneshot::Sender<()>> = BTreeMap::new();
    let mut tasks = JoinSet::new();
    loop {
        // The peer listener also waits until the node has read its disk. Until then, the node would
        // refuse all other nodes.
        let may_open =
            || peers.host.views.cluster().is_some() && peers.key(KeyName::Cluster).is_some();
        if secret_known.is_some() && may_open() {
            let known = secret_known.take().expect("just seen");
            if known.send(()).is_err() {
                tracing::warn!("no other node can connect to this one: --listen-peer is \"\"");
            }
        }
        for dial in peers.host.links.take_dials() {
            let (close_sender, close) = oneshot::channel();
            close_senders.insert(dial.link, close_sender);
            spawn_in(&mut tasks, link(peers.clone(), dial, close).in_current_span());
        }
        for link in peers.host.links.take_hangups() {
            close_senders.remove(&link);
        }
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => break,
            Some(ended) = tasks.join_next() => {
                // A task that panicked has dropped its `LinkGuard`, which notified `Host`.
                if let Ok(link) = ended {
                    close_senders.remove(&link);
                }
            }
            () = links_changed.notified() => {}
        }
    }
    tasks.shutdown().await;
}

/// A link that `Host` has requested. Dropping it reports the end of the link to `Host`.
struct LinkGuard<'a> {
    peers: &'a PeerContext,
    link: LinkId,
    address: &'a Address,
    was_open: bool,
    error: Option<PeerError>,
}

impl LinkGuard<'_> {
    /// Whether the node at this address has announced that it stops.
    fn has_left(&self) -> bool {
        let view = self.peers.host.views.cluster();
        let mut members = view.iter().flat_map(|view| &view.members);
        members.any(|member| {
            member.peer.as_ref() == Some(self.address) && member.state == membership::State::Left
        })
    }
}

impl Drop for LinkGuard<'_> {
    fn drop(&mut self) {
        let error = self.error.take().unwrap_or(PeerError::ClosedHere);
        if self.was_open {
            self.peers.count_rejection(&error);
        }
        let has_left = self.has_left();
        self.peers.peer_log.record_link_end(self.address, self.was_open, has_left, &error);
        let now = self.peers.clock.now();
        match error {
            PeerError::Refused(Refusal { kind: Some(refusal), .. }) => {
                self.peers.host.link_refused(now, self.link, refusal);
            }
            PeerError::OtherLabel => {
                self.peers.host.link_refused(now, self.link, LinkRefusal::OtherLabel);
            }
            PeerError::KeyRefused => {
                self.peers.host.link_refused(now, self.link, LinkRefusal::UnknownKey);
            }
            PeerError::Io { step: Step::Connect, ref source }
                if source.kind() == ErrorKind::ConnectionRefused =>
            {
                self.peers.host.link_port_closed(now, self.link, error.to_string());
            }
            _ if error.is_close_by_peer() => {
                self.peers.host.link_closed_by_peer(now, self.link, error.to_string());
            }
            _ => self.peers.host.link_closed(now, self.link, error.to_string()),
        }
    }
}

/// Runs one link, from connecting to its end.
async fn link(peers: PeerContext, dial: Dial, close: oneshot::Receiver<()>) -> LinkId {
    let Dial { link, address, .. } = &dial;
    let mut guard = LinkGuard { peers: &peers, link: *link, address, was_open: false, error: None };
    let error = tokio::select! {
        biased;
        // `Host` has closed the link.
        _ = close => PeerError::ClosedHere,
        error = serve(&peers, &dial, &mut guard.was_open) => error,
    };
    if error.is_expired_certificate() {
        peers.host.peer_certificate_expired(peers.clock.now(), address.clone());
    }
    guard.error = Some(error);
    drop(guard);
    let dialed = peers.host.links.states();
    peers.peer_log.retain(|address| dialed.iter().any(|it| it.address == *address));
    dial.link
}

async fn serve(peers: &PeerContext, dial: &Dial, was_open: &mut bool) -> PeerError {
    let deadline = Instant::now() + peers.handshake_timeout;
    // The lanes are connected one after the other. If the peer refuses the first, the second is not
    // tried, so there is only one refusal.
    let connecting = Box::pin(async {
        let urgent = connect(peers, dial, Purpose::Urgent, deadline).await?;
        Ok((urgent, connect(peers, dial, Purpose::Bulk, deadline).await?))
    });
    let (urgent, bulk) = match connecting.await {
        Ok(both) => both,
        Err(error) => return error,
    };
    if (urgent.peer.node, urgent.peer.generation) != (bulk.peer.node, bulk.peer.generation) {
        return PeerError::InvalidIntroduction(
            "two different nodes respond at this address".to_owned(),
        );
    }
    let secret = urgent.secret.or(bulk.secret);
    *was_open = true;
    let node = urgent.peer.node;
    peers.host.link_opened(peers.clock.now(), dial.link, urgent.peer, secret);
    if peers.host.links.is_up(dial.link) {
        peers.peer_log.record_link(&dial.address, node, peers.host.views.names().get(node));
    }
    let mut lanes = JoinSet::new();
    for (lane, stream) in [(Lane::Urgent, urgent.stream), (Lane::Bulk, bulk.stream)] {
        spawn_in(&mut lanes, send_frames(peers.clone(), dial.link, lane, stream, urgent.claim));
    }
    match lanes.join_next().await {
        Some(Ok(error)) => error,
        Some(Err(_)) | None => PeerError::ClosedHere,
    }
}

/// A connection that has completed the handshake.
struct PeerConnection {
    stream: Stream,
    peer: Introduction,
    claim: LabelClaim,
    /// Cluster secret, if this node joined with a token.
    secret: Option<Secret>,
}

async fn connect(
    peers: &PeerContext,
    dial: &Dial,
    purpose: Purpose,
    deadline: Instant,
) -> Result<PeerConnection, PeerError> {
    let mut step = Step::Connect;
    let handshake = async {
        let (mut stream, claim) =
            authenticate(peers, (&dial.address, dial.ip), dial.key, purpose, &mut step).await?;
        step = Step::Introduction;
        let own = peers.host.views.introduction().ok_or(PeerError::ClosedHere)?;
        introduction::send(&mut stream, &own.encode()).await?;
        let reply = Reply::decode(&introduction::receive(&mut stream).await?)?;
        let secret = reply.result.map_err(PeerError::Refused)?;
        let peer = Introduction::decode(&reply.introduction)
            .map_err(|error| PeerError::InvalidIntroduction(error.to_string()))?;
        let secret = match &secret[..] {
            [] => None,
            bytes => Some(Secret::new(bytes).map_err(PeerError::InvalidIntroduction)?),
        };
        Ok(PeerConnection { stream, peer, claim, secret })
    };
    match tokio::time::timeout_at(deadline, handshake).await {
        Ok(connected) => connected,
        Err(_) => Err(PeerError::Timeout(step)),
    }
}

/// Connects, and exchanges the proofs of a key and the labels. `step` shows the progress, for a
/// caller that gives up.
pub(super) async fn authenticate(
    peers: &PeerContext,
    target: (&Address, Option<IpAddr>),
    key_name: KeyName,
    purpose: Purpose,
    step: &mut Step,
) -> Result<(Stream, LabelClaim), PeerError> {
    let mut error = None;
    for key in peers.keys(key_name) {
        match authenticate_with(peers, target, key_name, &key, purpose, step).await {
            // The result is a rejection only if all keys were rejected.
            Err(PeerError::KeyRefused) => error = error.or(Some(PeerError::KeyRefused)),
            // A proxy may turn the close after a rejection into a reset, so the next key is still
            // worth a try.
            Err(broken @ PeerError::Io { step: Step::Proof, .. }) => error = Some(broken),
            result => return result,
        }
    }
    Err(error.unwrap_or(PeerError::UnknownKey))
}

async fn authenticate_with(
    peers: &PeerContext,
    (address, ip): (&Address, Option<IpAddr>),
    key_name: KeyName,
    key: &Secret,
    purpose: Purpose,
    step: &mut Step,
) -> Result<(Stream, LabelClaim), PeerError> {
    *step = Step::Lookup;
    let addresses = resolve(peers, address, ip).await?.into_iter();
    *step = Step::Connect;
    let socket = connect_to_any(&*peers.dialer, addresses, socket::CONNECT_TIMEOUT)
        .await
        .map_err(PeerError::at(Step::Connect))?;
    socket::configure(&socket, peers.stall_timeout);
    *step = Step::Tls;
    let host = base::host_of(address.as_str());
    let (mut stream, binding) = peers.tls.connect(socket, host).await?;
    *step = Step::Proof;
    let nonce = peers.nonce()?;
    proof::dial(&mut stream, binding, purpose, key_name, key.expose(), nonce).await?;
    let claim = label::exchange(peers, &mut stream).await?;
    Ok((stream, claim))
}

/// The socket addresses to try: `ip` with the port of `address`, or else those of its host.
async fn resolve(
    peers: &PeerContext,
    address: &Address,
    ip: Option<IpAddr>,
) -> Result<Vec<SocketAddr>, PeerError> {
    let port = base::split_host_port(address.as_str()).map(|(_, port)| port);
    if let Some((ip, port)) = ip.zip(port) {
        return Ok(vec![SocketAddr::new(ip, port)]);
    }
    peers.resolver.lookup(address).await.map_err(PeerError::Unresolved)
}

/// Sends the frames of one lane of a link until the connection fails.
async fn send_frames(
    peers: PeerContext,
    link: LinkId,
    lane: Lane,
    stream: Stream,
    claim: LabelClaim,
) -> PeerError {
    let (source, sink) = split(stream);
    let (frames_ready, waker) = waker::notify_one();
    peers.host.links.listen_link(link, lane, waker);
    let writer = FrameWriter::new(sink, peers.stall_timeout);
    tokio::select! {
        biased;
        error = receive_statuses(&peers, link, source, claim) => error,
        error = writer.run(&frames_ready, || peers.host.links.take_frame(link, lane)) => error,
    }
}

/// Passes the frames of the accepting side to `Host` until the connection ends.
async fn receive_statuses(
    peers: &PeerContext,
    link: LinkId,
    source: ReadHalf<Stream>,
    claim: LabelClaim,
) -> PeerError {
    let mut reader = FrameReader::new(source, STATUS_BYTES_MAX);
    loop {
        let frame = match reader.next().await {
            Ok(Some(frame)) => frame,
            Ok(None) => return PeerError::ClosedByPeer,
            Err(error) => return error,
        };
        // A missing label must show once a new node has its state, and not at some later restart.
        if let Err(error) = label::check(peers, claim) {
            return error;
        }
        if let Err(error) = peers.host.link_status(peers.clock.now(), link, &frame) {
            return PeerError::InvalidFrame(error.to_string());
        }
    }
}
