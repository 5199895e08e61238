//! Links to other nodes.
//!
//! The cluster plane lists the addresses that this node needs links to, and the node *dials*
//! (connects to) each of them. A node sends its messages on the links that it dialed, and receives
//! the messages of a peer on the link that the peer dialed. So two nodes never have to agree on a
//! common link, and a failure in one direction needs no special handling. Only the status of a node
//! also travels in the other direction.
//!
//! ```text
//!  take_dials ─► connect, prove, introduce ─► link_opened ─► take_frame … ─► link_closed      (dialed by this node)
//!      accept a connection, prove, introduce ─► accept ─► peer_frame … ─► inbound_closed      (dialed by peers)
//! ```
//!
//! A link consists of two connections, called lanes: one for urgent messages and one for bulk data.
//! The link is up when both lanes are connected. The frames of a lane arrive in order and without
//! gaps. If a peer reads a lane too slowly, the whole link is closed.
//!
//! # Duties of the caller
//!
//! * Dial the addresses that [`Links::take_dials`] returns. Connect both lanes, authenticate with
//!   the key that [`Links::peer_key`] returns for `Dial::key`, and then exchange an `Introduction`
//!   with the peer. Complete each dial with the host's `link_opened`, `link_refused`,
//!   `link_port_closed` or `link_closed`. Close the links that [`Links::take_hangups`] returns.
//!   [`Links::signal`] is raised when `take_dials` or `take_hangups` has new items.
//! * Close every connection whose peer does not match [`Links::label_claim`].
//! * Write the frames that [`Links::take_frame`] returns, in order, on each lane. `listen_link`
//!   registers a waker that is called when there is a new frame.
//! * Pass every frame of an accepted connection to `Host::peer_frame`, in order. After
//!   `Flow::Pause`, stop reading until [`Links::reading`] returns `Reading::Go`. `listen_inbound`
//!   registers a waker that is called when reading may continue, or when the connection must be
//!   closed.
//! * Write the frames of [`Links::take_status`] back on accepted connections, and pass them to
//!   `Host::link_status` at the dialer.

mod counters;
mod dialer;
mod frame;
mod inbound;
mod incoming_snapshot;
mod incumbent;
mod outbox;
mod outgoing_snapshots;
mod status;
mod transport;

pub use counters::{LinkCounters, LinkCounts};
pub use dialer::LinkState;
pub use frame::{BadFrame, FRAME_BYTES_MAX, message_in_frame};
pub use inbound::{AcceptError, Flow, INBOUNDS_LEN_MAX, InboundId, Reading};
pub use outbox::{BULK_BYTES_MAX, URGENT_BYTES_MAX};
pub use outgoing_snapshots::SNAPSHOTS_SENT_MAX;

pub(crate) use dialer::Input as DialerInput;

use crate::{
    DiskJobs, HostCounters, Lifecycle, Limits, Notices, Settings, Signal, Timers, ViewStore,
    disk::{QueuedJob, SnapshotDone},
    lanes::Lanes,
    mutex::{Mutex, lock, rank},
    timers::Timer,
    wiring::Shared,
};
use base::{Instant, Lane, LogIndex, NodeId, Now, Rng};
use bytes::Bytes;
use dialer::Dialer;
use frame::Frame;
use inbound::Inbounds;
use incoming_snapshot::IncomingSnapshot;
use incumbent::Incumbent;
use membership::{Address, ClusterLabel, Introduction, JoinToken, Secret, TokenId};
use node::{Input, Notice, PeerMessage, PeerPayload};
use outbox::{Outbox, Overflow, QueuedFrame};
use outgoing_snapshots::OutgoingSnapshots;
use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// Identifies one attempt to link to another node, and the resulting link. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub u64);

/// Name of the key by which both ends of a link authenticate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyName {
    /// The cluster secret.
    Cluster,
    /// Key of a join token. The accepting node replies with the cluster secret.
    Token(TokenId),
}

/// An address to connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dial {
    /// Id for `link_opened`, `link_refused` or `link_closed`.
    pub link: LinkId,
    pub address: Address,
    /// If set, connect to this IP address instead of resolving the host name.
    pub ip: Option<IpAddr>,
    /// Key by which this node authenticates.
    pub key: KeyName,
}

/// Work that a change of the links causes in other parts of the host.
#[derive(Debug)]
enum Effect {
    Input(Input),
    /// A message from a peer, with its size.
    PeerMessage {
        from: NodeId,
        message: PeerMessage,
        bytes: usize,
    },
    Disk(QueuedJob),
    Notice(Notice),
}

/// State behind the lock of [`Links`]. It calls no other component, but queues effects.
struct LinkTable {
    dialer: Dialer,
    /// Outgoing frames of each link that is up.
    outboxes: BTreeMap<LinkId, Outboxes>,
    /// Peer of each link that is up.
    incumbents: BTreeMap<NodeId, Incumbent>,
    inbounds: Inbounds,
    outgoing: OutgoingSnapshots,
    incoming: Option<IncomingSnapshot>,
    last_incoming: u64,
    counters: Arc<LinkCounters>,
    /// Cluster secret to use until the cluster view contains one. It comes from the settings, from
    /// the disk, or from a peer that accepted this node's join token.
    secret: Option<Secret>,
    /// Key with which this node authenticates when it dials. `None` if the node has neither the
    /// cluster secret nor a join token.
    key: Option<KeyName>,
    bulk_bytes_max: usize,
    dials: Vec<Dial>,
    hangups: Vec<LinkId>,
    effects: VecDeque<Effect>,
}

#[derive(Debug)]
struct Outboxes {
    urgent: Outbox,
    bulk: Outbox,
}

impl Outboxes {
    fn of(&mut self, lane: Lane) -> &mut Outbox {
        match lane {
            Lane::Urgent => &mut self.urgent,
            Lane::Bulk => &mut self.bulk,
        }
    }
}

impl LinkTable {
    fn new(rng: Rng, limits: &Limits, counters: Arc<LinkCounters>, secret: Option<Secret>) -> Self {
        Self {
            dialer: Dialer::new(rng),
            outboxes: BTreeMap::new(),
            incumbents: BTreeMap::new(),
            inbounds: Inbounds::default(),
            outgoing: OutgoingSnapshots::default(),
            incoming: None,
            last_incoming: 0,
            counters,
            secret,
            key: None,
            bulk_bytes_max: limits.log_bytes_max.saturating_add(limits.link_bytes_max),
            dials: Vec::new(),
            hangups: Vec::new(),
            effects: VecDeque::new(),
        }
    }

    fn deadline(&self) -> Option<Instant> {
        [self.dialer.deadline(), self.outgoing.deadline()].into_iter().flatten().min()
    }

    fn wake(&mut self, now: Now) {
        self.expire_views(now);
        self.dial(now, DialerInput::Wake);
    }

    /// Steps the dialer and processes its outputs.
    fn dial(&mut self, now: Now, input: DialerInput) {
        self.dialer.step(now, input);
        while let Some(output) = self.dialer.poll() {
            match output {
                dialer::Output::Dial { link, address, ip } => match self.key {
                    Some(key) => self.dials.push(Dial { link, address, ip, key }),
                    None => {
                        let why = "there is neither a secret nor a token to prove".to_owned();
                        self.dialer.step(now, DialerInput::Closed { link, why });
                    }
                },
                dialer::Output::HangUp(link) => {
                    self.dials.retain(|dial| dial.link != link);
                    self.hangups.push(link);
                }
                dialer::Output::Up { link, address, peer } => {
                    let urgent = Outbox::new(URGENT_BYTES_MAX);
                    let bulk = Outbox::new(self.bulk_bytes_max);
                    self.outboxes.insert(link, Outboxes { urgent, bulk });
                    self.incumbents.insert(peer.node, Incumbent::new(now.instant, peer.generation));
                    self.effects.push_back(Effect::Input(Input::PeerUp { address, peer }));
                }
                dialer::Output::Down { link, node } => {
                    self.outboxes.remove(&link);
                    self.incumbents.remove(&node);
                    self.effects.push_back(Effect::Input(Input::PeerDown(node)));
                    self.end_outgoing(link);
                }
                dialer::Output::Ended(node) => {
                    self.effects.push_back(Effect::Input(Input::PeerEnded(node)))
                }
                dialer::Output::Refused { address, why } => {
                    self.effects.push_back(Effect::Input(Input::PeerRefused { address, why }));
                }
            }
        }
    }

    /// Closes all links, because the node halted.
    fn end(&mut self) {
        self.dialer.end();
        while let Some(output) = self.dialer.poll() {
            if let dialer::Output::HangUp(link) = output {
                self.hangups.push(link);
            }
        }
        self.dials.clear();
        self.outboxes.clear();
        self.incumbents.clear();
        self.inbounds.end();
        self.outgoing = OutgoingSnapshots::default();
        self.incoming = None;
    }

    /// Sizes of the frames that wait on the urgent and the bulk lane of the link to a node.
    fn waiting(&self, node: NodeId) -> Option<(usize, usize)> {
        let lanes = self.outboxes.get(&self.dialer.link_to(node)?)?;
        Some((lanes.urgent.bytes(), lanes.bulk.bytes()))
    }

    /// Queues a message for a node. If there is no link to the node, the message is dropped and
    /// counted as unsent. This is safe because the protocols tolerate lost messages.
    ///
    /// # Errors
    /// If the outbox is full, returns the id of the link.
    fn queue_message(&mut self, to: NodeId, lane: Lane, queued: QueuedFrame) -> Result<(), LinkId> {
        let Some(link) = self.dialer.link_to(to) else {
            self.counters.unsent();
            return Ok(());
        };
        self.put(link, lane, queued).map_err(|Overflow| link)
    }

    /// Queues a frame on a link that is up.
    fn put(&mut self, link: LinkId, lane: Lane, queued: QueuedFrame) -> Result<(), Overflow> {
        let lanes = self.outboxes.get_mut(&link).expect("a link that is up has its outboxes");
        if queued.bytes > FRAME_BYTES_MAX {
            return Err(Overflow);
        }
        lanes.of(lane).push(queued)
    }

    /// Queues a frame on a link that is up. Closes the link if its outbox is full.
    fn post(
        &mut self,
        now: Now,
        link: LinkId,
        lane: Lane,
        queued: QueuedFrame,
    ) -> Result<(), Overflow> {
        self.put(link, lane, queued).inspect_err(|Overflow| self.overflow(now, link))
    }

    fn overflow(&mut self, now: Now, link: LinkId) {
        self.counters.overflow();
        let why = "it accepted too little data for too long";
        self.dial(now, DialerInput::HangUp { link, why });
    }

    fn accept(&mut self, peer: &Introduction, lane: Lane) -> Result<InboundId, AcceptError> {
        let (id, replaced) = self.inbounds.accept(peer, lane)?;
        // The peer has just connected, so it is reachable again. Its address is therefore dialed
        // without further backoff.
        self.dialer.expect(&peer.address);
        for inbound in replaced {
            self.close_inbound(inbound);
        }
        Ok(id)
    }

    fn close_inbound(&mut self, inbound: InboundId) {
        self.inbound_ended(inbound);
        self.inbounds.close(inbound);
        self.report_wrong_addresses();
    }

    fn report_wrong_addresses(&mut self) {
        if let Some(all) = self.inbounds.changed_wrong_addresses() {
            self.effects.push_back(Effect::Input(Input::WrongAddresses(all)));
        }
    }

    /// Closes connections from nodes that the cluster no longer admits. Such a node dials again,
    /// and learns the reason when this node refuses the new connection.
    fn review_inbounds(&mut self, view: &membership::View) {
        for inbound in self.inbounds.unwelcome(|peer| view.admits(peer).is_ok()) {
            self.close_inbound(inbound);
        }
    }

    /// Tells the node that data arrives on a connection. It would otherwise take a busy lane for a
    /// broken one.
    fn note_activity(&mut self, inbound: InboundId) {
        if let Some(inbound) = self.inbounds.get(inbound) {
            let input = Input::PeerActivity { from: inbound.peer.node, lane: inbound.lane };
            self.effects.push_back(Effect::Input(input));
        }
    }

    /// Node at the other end of an accepted connection.
    fn sender(&self, inbound: InboundId) -> Result<NodeId, BadFrame> {
        Ok(self.inbounds.get(inbound).ok_or(BadFrame::Closed)?.peer.node)
    }
}

/// Whether this input offers a staged snapshot to the Raft engine, which then installs or rejects
/// it.
pub(crate) fn offers_snapshot(input: &Input) -> bool {
    matches!(input, Input::Peer { message, .. } if frame::snapshot_index(message).is_some())
}

/// All links of a node, in both directions.
pub struct Links {
    table: Mutex<LinkTable, { rank::TABLE }>,
    /// Whether reading is paused on any connection from a peer.
    inbounds_paused: AtomicBool,
    token: Option<JoinToken>,
    next_secret: Option<Secret>,
    label: Option<ClusterLabel>,
    /// Raised when there is an address to dial or a link to close, and when the view of the cluster
    /// changes.
    pub signal: Signal,

    disk: Arc<DiskJobs>,
    lifecycle: Arc<Lifecycle>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    notices: Arc<Notices>,
    counters: Arc<HostCounters>,
}

impl Links {
    pub(crate) fn new(
        settings: &Settings,
        shared: &Shared,
        disk: &Arc<DiskJobs>,
        rng: Rng,
        secret: Option<Secret>,
    ) -> Self {
        let table =
            LinkTable::new(rng, &settings.limits, Arc::clone(&shared.counters.links), secret);
        Self {
            table: Mutex::new(table),
            inbounds_paused: AtomicBool::default(),
            token: settings.cluster.token.clone(),
            next_secret: settings.cluster.next_secret.clone(),
            label: settings.cluster.label,
            signal: Signal::default(),
            disk: Arc::clone(disk),
            lifecycle: Arc::clone(&shared.lifecycle),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            notices: Arc::clone(&shared.notices),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Closes connections from nodes that the new cluster view no longer admits.
    pub(crate) fn cluster_changed(&self, view: &membership::View) {
        self.with_table(|links| links.review_inbounds(view));
        // Wakes the server, because this may be the first view that contains the cluster secret.
        // The server accepts peer connections only once this node knows the secret.
        self.signal.raise();
    }

    /// Replaces the list of addresses to keep links to.
    pub(crate) fn set_wanted(&self, now: Now, addresses: Vec<Address>) {
        self.step_dialer(now, DialerInput::Want(addresses));
    }

    /// Tells the dialer what has happened to a link or an address.
    pub(crate) fn step_dialer(&self, now: Now, input: DialerInput) {
        self.with_table(|links| links.dial(now, input));
    }

    /// Sends a message to a node, if there is a link.
    pub(crate) fn send(&self, now: Now, to: NodeId, message: PeerMessage) {
        let (lane, is_query) = (message.lane(), matches!(message.payload, PeerPayload::Query(_)));
        let queued = QueuedFrame::of_message(message);
        let mut links = lock(&self.table);
        // Drops a query if the bulk lane would become more than a quarter full. Losing a query is
        // acceptable, but a full lane would close the link.
        if is_query {
            let queued_bytes = links.waiting(to).map_or(0, |(_, bulk)| bulk);
            if queued_bytes + queued.bytes > links.bulk_bytes_max / 4 {
                return links.counters.unsent();
            }
        }
        // Queuing a message adds nothing to `links.effects`, so `with_table` is not needed.
        let result = links.queue_message(to, lane, queued);
        drop(links);
        if let Err(link) = result {
            self.with_table(|links| links.overflow(now, link));
        }
    }

    /// Opens a read view of the state tables, which the Raft engine needs to send a snapshot to a
    /// peer.
    pub(crate) fn open_snapshot(&self, to: NodeId) {
        self.with_table(|links| links.open_snapshot(to));
    }

    /// Sends the rows of the read view that `open_snapshot` has opened to a peer. `message`, the
    /// Raft message that installs the snapshot, follows the rows.
    pub(crate) fn send_snapshot(&self, to: NodeId, through: LogIndex, message: PeerMessage) {
        self.with_table(|links| links.send_snapshot(to, through, message));
    }

    /// Discards the staged snapshot, because the Raft engine has installed or rejected it.
    pub(crate) fn snapshot_decided(&self) {
        self.with_table(LinkTable::snapshot_decided);
    }

    /// Processes completions of snapshot jobs.
    pub(crate) fn snapshot_done(&self, now: Now, done: SnapshotDone) {
        self.with_table(|links| match done {
            SnapshotDone::Opened(id, through) => links.snapshot_opened(now, id, through),
            SnapshotDone::Read(id, piece) => links.piece_read(now, id, piece),
            SnapshotDone::Lost(id) => links.outgoing_failed(id),
            SnapshotDone::Staged(id, is_last) => links.piece_staged(id, is_last),
            SnapshotDone::StagingFailed(id, _) => links.staging_failed(id),
        });
    }

    /// Sizes of the frames that wait on the urgent and the bulk lane of the link to a node; `None`
    /// without a link.
    pub(crate) fn waiting_bytes(&self, node: NodeId) -> Option<(usize, usize)> {
        lock(&self.table).waiting(node)
    }

    /// Processes the due timers of the links.
    pub(crate) fn wake(&self, now: Now) {
        self.with_table(|links| links.wake(now));
    }

    /// Decodes a frame, and passes it to the node or to the transfer of a snapshot.
    fn dispatch_frame(&self, now: Now, inbound: InboundId, frame: Bytes) -> Result<(), BadFrame> {
        let bytes = frame.len();
        match frame::decode(&frame)? {
            Frame::Message(message) => {
                self.counters.links.received();
                let entries =
                    message.large_entries(&|key, md5| self.views.published_content(key, md5));
                if !entries.is_empty() {
                    self.lanes.push(Input::Decoded(entries));
                }
                // Receiving a message adds nothing to `links.effects`, so `with_table` is not
                // needed.
                let links = lock(&self.table);
                let from = links.sender(inbound)?;
                if !links.overtakes_snapshot(inbound, &message) {
                    self.lanes.push_peer(Input::Peer { from, message }, bytes);
                }
                Ok(())
            }
            Frame::Status(status) => self.with_table(|links| {
                links.receive_status(links.sender(inbound)?, &status);
                Ok(())
            }),
            Frame::Piece { through, number, piece } => self.with_table(|links| {
                let from = links.sender(inbound)?;
                links.note_activity(inbound);
                links.receive_piece(now, (inbound, from), (through, number), piece)
            }),
            Frame::End { through, pieces, message } => self.with_table(|links| {
                links.sender(inbound)?;
                links.receive_end(inbound, (through, pieces), message, bytes)
            }),
        }
    }

    /// Resumes reading from peers if the node's queue of peer messages has enough room again.
    pub(crate) fn resume_inbounds(&self) {
        if self.inbounds_paused.load(Ordering::Relaxed) && !self.lanes.peers_crowded() {
            self.inbounds_paused.store(false, Ordering::Relaxed);
            lock(&self.table).inbounds.resume();
        }
    }

    /// Calls `work` with the locked links, and then carries out the effects that it has queued, in
    /// order.
    fn with_table<T>(&self, work: impl FnOnce(&mut LinkTable) -> T) -> T {
        let mut links = lock(&self.table);
        links.key = self.dial_key(&links);
        let result = work(&mut links);
        while let Some(effect) = links.effects.pop_front() {
            match effect {
                Effect::Input(input) => self.lanes.push(input),
                Effect::PeerMessage { from, message, bytes } => {
                    self.lanes.push_peer(Input::Peer { from, message }, bytes);
                }
                Effect::Notice(notice) => self.notices.push(notice),
                Effect::Disk(job) => self.disk.push(job),
            }
        }
        self.timers.set(Timer::Links, links.deadline());
        let has_requests = !links.dials.is_empty() || !links.hangups.is_empty();
        drop(links);
        if has_requests {
            self.signal.raise();
        }
        result
    }

    /// Key by which this node authenticates to other nodes.
    fn dial_key(&self, links: &LinkTable) -> Option<KeyName> {
        let in_view = self.views.cluster().is_some_and(|view| view.secret.is_some());
        if in_view || links.secret.is_some() {
            return Some(KeyName::Cluster);
        }
        self.token.as_ref().map(|token| KeyName::Token(token.id))
    }
}

#[cfg(test)]
pub(crate) mod tests;
