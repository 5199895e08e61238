//! The cluster bus of a store, with everything around it except sockets, files and clocks. `server`
//! and `sim` both drive it, apart from the store: a store that hangs must fall silent, and a busy
//! one must not.
//!
//! # Invariants
//!
//! * Outputs leave in the order in which the bus has made them, and none while the nodes file is
//!   being saved. So a vote or a claim is durable before another store, or the own one, learns of
//!   it.
//! * No connection is accepted or opened, and no primary is followed, outside of the allowed
//!   networks.

use super::{BusOrder, ClusterBus};
use base::{Duration, Instant, Network, Now};
use slots::{Bus, LinkId, LogLevel, Message, NodeAddress, Output, StoreId};
use std::{
    collections::{BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    task::Waker,
};

/// The bus asks its store for a liveness report this many times per node timeout. After half a node
/// timeout without a report, the bus stops sending. Other stores then suspect this store, and a
/// replica can take over.
const REPORTS_PER_TIMEOUT: u32 = 8;
/// Maximum number of connections. Each pair of stores needs two.
const LINKS_MAX: usize = 2 * slots::MEMBERS_LEN_MAX;
/// Time between two searches for stores that no longer answer at their addresses.
pub const SEARCH_INTERVAL: Duration = Duration::from_secs(2);

/// Input of a [`BusHost`].
#[derive(Debug)]
pub enum BusInput {
    /// The deadline has passed.
    Wake,
    /// Answers [`BusOutput::Connect`].
    Opened(LinkId),
    /// A message of another store.
    Received(LinkId, Message),
    /// A connection has ended, or could not be opened.
    Closed(LinkId),
    /// Answers [`BusOutput::Save`].
    Saved,
    /// Answers [`BusOutput::FindNodes`].
    Nodes(Vec<IpAddr>),
}

/// Output of a [`BusHost`].
#[derive(Debug)]
pub enum BusOutput {
    /// Replace the nodes file. Try until it succeeds.
    Save {
        /// New content.
        text: String,
        /// Whether the content must be durable.
        sync: bool,
    },
    /// Open a connection to another store.
    Connect(LinkId, SocketAddr),
    /// Close a connection.
    Disconnect(LinkId),
    /// Send a message, and report it to [`ClusterBus::traffic`] when it has left.
    Send(LinkId, Arc<[u8]>),
    /// Pass this to the store, in order.
    Order(BusOrder),
    /// Look up the addresses of the nodes of the Trine cluster. Lost stores may run there.
    FindNodes,
    /// Write a line to the log.
    Notice(BusNotice),
}

/// An event for the log of the node.
#[derive(Debug)]
pub enum BusNotice {
    /// A line of the protocol.
    Line(LogLevel, String),
    /// A store outside of the allowed networks was not contacted.
    NotContacted(SocketAddr),
    /// The new primary is outside of the allowed networks. The store follows neither it nor the
    /// former one.
    NotFollowed(StoreId, IpAddr),
    /// A Pub/Sub message of another store was dropped, because too many wait for this store.
    PublicationDropped,
}

/// Reason to refuse a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BusRefusal {
    /// The address is outside of the allowed networks.
    NotAllowed,
    /// There are too many connections.
    TooMany,
    /// The map has adopted the store, or is about to.
    Sealed,
}

/// The cluster bus of one store, as a state machine.
pub struct BusHost {
    bus: Arc<ClusterBus>,
    links: BTreeSet<LinkId>,
    /// Outputs that were taken from the bus.
    pending: VecDeque<Output>,
    /// Number of `CLUSTER` commands that the store knows to be carried out.
    commands_done: u64,
    is_saving: bool,
    wants_report: bool,
    next_report: Instant,
    wants_nodes: bool,
    next_search: Instant,
}

impl BusHost {
    /// `waker` is woken when the store has changed the bus. The caller must then poll.
    #[must_use]
    pub fn new(now: Instant, bus: Bus, allowed: Vec<Network>, waker: Waker) -> Self {
        Self {
            bus: Arc::new(ClusterBus::new(bus, allowed, waker)),
            links: BTreeSet::new(),
            pending: VecDeque::new(),
            commands_done: 0,
            is_saving: false,
            wants_report: false,
            next_report: now,
            wants_nodes: false,
            next_search: now.after(SEARCH_INTERVAL),
        }
    }

    /// The part that the store's `CLUSTER` commands use.
    #[must_use]
    pub fn shared(&self) -> &Arc<ClusterBus> {
        &self.bus
    }

    /// Adds a connection from the address `peer` to the own address `local`.
    ///
    /// # Errors
    /// If the caller must close it.
    pub fn accept(&mut self, now: Now, peer: IpAddr, local: IpAddr) -> Result<LinkId, BusRefusal> {
        if !self.bus.allows(peer) {
            return Err(BusRefusal::NotAllowed);
        }
        if self.links.len() >= LINKS_MAX {
            return Err(BusRefusal::TooMany);
        }
        let accept =
            |bus: &mut Bus| bus.sealed().is_none().then(|| bus.link_accepted(now, peer, local));
        let link = self.bus.step(accept).ok_or(BusRefusal::Sealed)?;
        self.links.insert(link);
        Ok(link)
    }

    /// Handles an input.
    pub fn step(&mut self, now: Now, input: BusInput) {
        match input {
            BusInput::Wake => self.tick(now),
            BusInput::Opened(link) => self.bus.step(|bus| bus.link_opened(now, link)),
            BusInput::Received(link, message) => {
                self.bus.step(|bus| bus.receive(now, link, message))
            }
            BusInput::Closed(link) => self.close(now, link),
            BusInput::Saved => self.is_saving = false,
            BusInput::Nodes(mut machines) => {
                machines.retain(|ip| self.bus.allows(*ip));
                self.bus.step(|bus| bus.search(now, &machines));
            }
        }
    }

    /// Next output. There is none between [`BusOutput::Save`] and [`BusInput::Saved`].
    pub fn poll(&mut self, now: Now) -> Option<BusOutput> {
        while !self.is_saving {
            if let Some(output) = self.pending.pop_front() {
                match self.translate(now, output) {
                    Some(output) => return Some(output),
                    None => continue,
                }
            }
            let commands = self.bus.take_outputs(&mut self.pending);
            if self.pending.is_empty() {
                return self.take_request(commands);
            }
        }
        None
    }

    /// Time at which [`BusInput::Wake`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        (!self.is_saving).then(|| self.bus.step(|bus| bus.deadline()))
    }

    fn tick(&mut self, now: Now) {
        self.bus.tick(now);
        if self.bus.read(Bus::sealed).is_some() {
            return;
        }
        // Clients can change the timeout with `CONFIG SET`.
        let (node_timeout, is_urgent) =
            self.bus.read(|bus| (bus.settings().node_timeout, bus.needs_report()));
        if self.next_report <= now.instant || is_urgent {
            self.next_report = now.instant.after(node_timeout / REPORTS_PER_TIMEOUT);
            self.wants_report = true;
        }
        if self.next_search <= now.instant {
            self.next_search = now.instant.after(SEARCH_INTERVAL);
            self.wants_nodes = self.bus.read(Bus::has_lost_stores);
        }
    }

    /// `commands` is the number of `CLUSTER` commands whose outputs have all left.
    fn take_request(&mut self, commands: u64) -> Option<BusOutput> {
        if std::mem::replace(&mut self.commands_done, commands) < commands {
            return Some(BusOutput::Order(BusOrder::CommandsDone(commands)));
        }
        if std::mem::take(&mut self.wants_report) {
            return Some(BusOutput::Order(BusOrder::Report));
        }
        std::mem::take(&mut self.wants_nodes).then_some(BusOutput::FindNodes)
    }

    fn translate(&mut self, now: Now, output: Output) -> Option<BusOutput> {
        Some(match output {
            Output::Save { text, sync } => {
                self.is_saving = true;
                BusOutput::Save { text, sync }
            }
            Output::Connect { link, address } if self.bus.allows(address.ip()) => {
                self.links.insert(link);
                BusOutput::Connect(link, address)
            }
            Output::Connect { link, address } => {
                self.close(now, link);
                BusOutput::Notice(BusNotice::NotContacted(address))
            }
            Output::Disconnect(link) => {
                self.forget(link);
                BusOutput::Disconnect(link)
            }
            Output::Send { link, .. } if !self.links.contains(&link) => return None,
            Output::Send { link, frame } if self.bus.traffic.add(link, frame.len()) => {
                BusOutput::Send(link, frame)
            }
            Output::Send { link, .. } => {
                self.close(now, link);
                BusOutput::Disconnect(link)
            }
            Output::Log(level, text) => BusOutput::Notice(BusNotice::Line(level, text)),
            Output::SlotMapChanged => BusOutput::Order(BusOrder::Map(self.bus.publish_slot_map())),
            Output::Follow { primary, address } => match address.ip {
                Some(ip) if !self.bus.allows(ip) => {
                    let address = NodeAddress { ip: None, ..address };
                    self.pending.push_front(Output::Follow { primary, address });
                    BusOutput::Notice(BusNotice::NotFollowed(primary, ip))
                }
                ip => {
                    let address = ip.map(|ip| (ip.to_string(), address.port));
                    BusOutput::Order(BusOrder::Follow { primary, address })
                }
            },
            Output::Sealed => BusOutput::Order(BusOrder::Sealed),
            Output::Reopened => BusOutput::Order(BusOrder::Reopened(self.bus.publish_slot_map())),
            Output::Lead => BusOutput::Order(BusOrder::Lead),
            Output::DeleteKeys(slots) => BusOutput::Order(BusOrder::DeleteKeys(slots)),
            Output::PauseWrites(until) => BusOutput::Order(BusOrder::PauseWrites(until)),
            Output::ResumeWrites => BusOutput::Order(BusOrder::ResumeWrites),
            Output::Publish { publication, sharded }
                if self.bus.admit_publication(&publication) =>
            {
                BusOutput::Order(BusOrder::Publish { publication, sharded })
            }
            Output::Publish { .. } => BusOutput::Notice(BusNotice::PublicationDropped),
        })
    }

    fn close(&mut self, now: Now, link: LinkId) {
        self.forget(link);
        self.bus.step(|bus| bus.link_closed(now, link));
    }

    fn forget(&mut self, link: LinkId) {
        self.links.remove(&link);
        self.bus.traffic.remove(link);
    }
}
