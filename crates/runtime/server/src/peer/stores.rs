//! Connections between two stores of the cache, through the peer ports of their nodes.
//!
//! So a replica needs no account, and its stream is encrypted. After the proofs, the dialer names
//! both stores, and the acceptor answers with a refusal or with no text. Then a task on each side
//! copies the bytes between the TLS stream and a local socket of the store's thread, which so
//! spends no time on encryption.

use super::{PeerContext, PeerError, Step, hello::Purpose, introduction, links};
use crate::{
    machine::platform::{self, AsyncLocalStream, LocalStream},
    resp::{CacheMetrics, Mail, Mailbox},
};
use base::NodeId;
use edge::CacheStatus;
use host::KeyName;
use membership::Introduction;
use settings::limits;
use shards::StoreName;
use std::{
    collections::BTreeMap,
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::{
    io::{BufReader, copy_buf, split},
    net::TcpStream,
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};
use tokio_rustls::TlsStream;

/// Maximum number of connections from the stores of other nodes.
pub(crate) const CONNECTIONS_MAX: usize = 512;
const BUFFER_BYTES: usize = 64 * 1024;

type Stream = TlsStream<TcpStream>;

struct LocalStore {
    mailbox: Mailbox,
    metrics: Arc<CacheMetrics>,
}

/// The running stores of this node.
pub(crate) struct LocalStores {
    running: Mutex<BTreeMap<u8, LocalStore>>,
    connections: Semaphore,
}

impl Default for LocalStores {
    fn default() -> Self {
        Self { running: Mutex::default(), connections: Semaphore::new(CONNECTIONS_MAX) }
    }
}

impl LocalStores {
    /// Passes the connections for a store to this mailbox from now on.
    pub(crate) fn register(&self, store: u8, mailbox: Mailbox, metrics: Arc<CacheMetrics>) {
        self.running().insert(store, LocalStore { mailbox, metrics });
    }

    pub(crate) fn mailbox(&self, store: u8) -> Option<Mailbox> {
        self.running().get(&store).map(|it| it.mailbox.clone())
    }

    /// The status of a store after its last turn.
    pub(crate) fn status(&self, store: u8) -> Option<CacheStatus> {
        self.running().get(&store).map(|it| it.metrics.status())
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<u8, LocalStore>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Connects the own store `from` to another one. Passes the store's end or the error to `opened`,
/// and runs until the connection ends.
pub(crate) async fn dial(
    peers: &PeerContext,
    (from, to): (u8, StoreName),
    opened: impl FnOnce(io::Result<LocalStream>),
) {
    if to.node == peers.host.id() {
        return opened(connect_locally(peers, from, to));
    }
    let mut step = Step::Connect;
    let result =
        timeout(peers.handshake_timeout, Box::pin(introduce(peers, from, to, &mut step))).await;
    let stream = result.unwrap_or(Err(PeerError::Timeout(step))).map_err(io::Error::other);
    match stream.and_then(|stream| Ok((stream, socket_pair()?))) {
        Ok((stream, (near, far))) => {
            opened(Ok(far));
            copy(stream, near).await;
        }
        Err(error) => opened(Err(error)),
    }
}

/// Slots can move between two primaries of one node.
fn connect_locally(peers: &PeerContext, from: u8, to: StoreName) -> io::Result<LocalStream> {
    let mailbox = peers.stores.mailbox(to.number).ok_or(io::ErrorKind::NotFound)?;
    let (near, far) = nonblocking_pair()?;
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    mailbox.send(Mail::Store(StoreName { number: from, ..to }, address, far));
    Ok(near)
}

/// Connects to the peer port of a member, and exchanges the proofs.
pub(super) async fn reach(
    peers: &PeerContext,
    view: &membership::View,
    node: NodeId,
    purpose: Purpose,
    step: &mut Step,
) -> Result<Stream, PeerError> {
    let address = view.members.iter().find(|it| it.node == node).and_then(|it| it.peer.as_ref());
    let address =
        address.ok_or_else(|| PeerError::Unresolved(io::Error::other("the node is away")))?;
    let target = (address, peers.host.links.ip_of(node));
    let (stream, _) = links::authenticate(peers, target, KeyName::Cluster, purpose, step).await?;
    Ok(stream)
}

async fn introduce(
    peers: &PeerContext,
    from: u8,
    to: StoreName,
    step: &mut Step,
) -> Result<Stream, PeerError> {
    let view = peers.host.views.cluster().ok_or(PeerError::ClosedHere)?;
    let mut stream = reach(peers, &view, to.node, Purpose::Stores, step).await?;
    *step = Step::Introduction;
    let names = [&[from, to.number][..], &to.node.0.to_be_bytes(), &view.me.encode()].concat();
    introduction::send(&mut stream, &names).await?;
    let refusal = introduction::receive(&mut stream).await?;
    if refusal.is_empty() {
        return Ok(stream);
    }
    let reason = refusal.escape_ascii().to_string();
    Err(PeerError::Refused(introduction::Refusal { kind: None, reason }))
}

/// Serves a connection whose dialer has proved the cluster secret.
pub(super) async fn serve(peers: &PeerContext, mut stream: Stream, address: SocketAddr) {
    let greeting = async {
        let accepted = accept(peers, &introduction::receive(&mut stream).await.ok()?, address);
        let refusal = accepted.as_ref().err().map_or("", String::as_str);
        introduction::send(&mut stream, refusal.as_bytes()).await.ok()?;
        accepted.ok()
    };
    if let Ok(Some((socket, _permit))) = timeout(peers.handshake_timeout, greeting).await {
        copy(stream, socket).await;
    }
}

/// Hands one end of a new local connection to the named store, and returns the other.
fn accept<'a>(
    peers: &'a PeerContext,
    names: &[u8],
    address: SocketAddr,
) -> Result<(AsyncLocalStream, SemaphorePermit<'a>), String> {
    let ([from, to, node @ ..], peer) =
        names.split_first_chunk::<10>().ok_or("no stores are named")?;
    let peer = Introduction::decode(peer).map_err(|error| error.to_string())?;
    let view = peers.host.views.cluster().ok_or("the node is starting")?;
    peers.host.links.admit(peers.clock.now(), &peer).map_err(|refusal| refusal.to_string())?;
    let is_here = NodeId(u64::from_be_bytes(*node)) == view.me.node;
    let mailbox = peers.stores.mailbox(*to).filter(|_| is_here).ok_or("the store is not there")?;
    let permit = peers.stores.connections.try_acquire().map_err(|_| {
        peers.host.counters.reject(limits::STORE_CONNECTIONS);
        "the node has too many connections from stores"
    })?;
    let (near, far) = socket_pair().map_err(|error| error.to_string())?;
    mailbox.send(Mail::Store(StoreName { node: peer.node, number: *from }, address, far));
    Ok((near, permit))
}

/// Returns the ends for a task and for a store's thread.
pub(crate) fn socket_pair() -> io::Result<(AsyncLocalStream, LocalStream)> {
    let (near, far) = nonblocking_pair()?;
    Ok((AsyncLocalStream::from_std(near)?, far))
}

fn nonblocking_pair() -> io::Result<(LocalStream, LocalStream)> {
    let (near, far) = platform::local_pair()?;
    near.set_nonblocking(true)?;
    far.set_nonblocking(true)?;
    Ok((near, far))
}

/// Copies in both directions, until either ends. The stores learn of that from their sockets.
async fn copy(remote: Stream, mut local: AsyncLocalStream) {
    let ((from_remote, mut to_remote), (from_local, mut to_local)) = (split(remote), local.split());
    let mut from_remote = BufReader::with_capacity(BUFFER_BYTES, from_remote);
    let mut from_local = BufReader::with_capacity(BUFFER_BYTES, from_local);
    tokio::select! {
        biased;
        _ = copy_buf(&mut from_remote, &mut to_local) => {}
        _ = copy_buf(&mut from_local, &mut to_remote) => {}
    }
}
