//! Network side of the Redis Cluster bus of one store.
//!
//! One task owns all connections and drives the state machine of the bus. It carries out the
//! outputs of each step in order. So the nodes file is durable before any message that depends on
//! it is sent.

mod link;
mod nodes_file;
mod search;

pub(super) use nodes_file::NodesFileError;

use super::{Mail, Mailbox};
use crate::{BusSettings, accept::FailureLog, clock::Clock, phase::Phase};
use base::Rng;
use host::Host;
use link::{Event, Links};
use nodes_file::NodesFileOnDisk;
use slots::{Bus, LogLevel, NodeAddress, Output, StoreId};
use std::{
    net::{IpAddr, SocketAddr},
    path::Path,
    sync::Arc,
};
use store::{ClusterBus, PendingOutputs, PreferredEndpoint};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Notify, watch},
};

/// The bus asks its store for a liveness report this many times per node timeout. After half a node
/// timeout without a report, the bus stops sending. Other stores then suspect this store, and a
/// replica can take over.
const REPORTS_PER_TIMEOUT: u32 = 8;

/// Maximum number of connections. Each pair of stores needs two.
const LINKS_MAX: usize = 2 * slots::MEMBERS_LEN_MAX;

/// Handle through which a store takes part in a Redis Cluster.
#[derive(Clone)]
pub(crate) struct ClusterMember {
    pub(super) bus: Arc<ClusterBus>,
    pub(super) endpoint: PreferredEndpoint,
}

/// Connects a cluster bus to other stores.
pub(super) struct BusTask {
    bus: Arc<ClusterBus>,
    clock: Clock,
    settings: BusSettings,
    listener: TcpListener,
    /// Notified when the store has changed the bus, for example with a `CLUSTER` command.
    commanded: Arc<Notify>,
    links: Links,
    nodes_file: Option<NodesFileOnDisk>,
    store: Mailbox,
    next_report: base::Instant,
    rejected: FailureLog,
    /// Rate-limits the warning about Pub/Sub messages that were dropped because the store was too
    /// slow.
    dropped: FailureLog,
}

/// A cluster bus whose task does not run yet.
pub(super) struct PreparedBus {
    pub(super) member: ClusterMember,
    listener: std::net::TcpListener,
    commanded: Arc<Notify>,
    nodes_file: Option<NodesFileOnDisk>,
    settings: BusSettings,
}

impl PreparedBus {
    /// Reads the nodes file in `directory`, if there is one.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub(super) fn new(
        listener: std::net::TcpListener,
        client_port: u16,
        settings: &BusSettings,
        directory: Option<&Path>,
        clock: Clock,
        rng: Rng,
    ) -> Result<Self, NodesFileError> {
        let nodes_file = directory.map(NodesFileOnDisk::open).transpose()?;
        let content = nodes_file.as_ref().and_then(|file| file.content.as_ref());
        let own_port = listener.local_addr().map_or(0, |address| address.port());
        let announce = NodeAddress {
            ip: settings.announced_ip,
            port: settings.announced_port.unwrap_or(client_port),
            plain_port: 0,
            bus_port: settings.announced_bus_port.unwrap_or(own_port),
        };
        let bus = slots::Settings {
            node_timeout: settings.node_timeout,
            announce_hostname: settings.announced_hostname.clone(),
            ..slots::Settings::new(announce)
        };
        let bus = Bus::new(bus, content, clock.now(), rng);
        tracing::info!(id = %bus.id(), port = own_port, "cluster bus opened");
        let (commanded, waker) = crate::waker::notify_one();
        let bus = Arc::new(ClusterBus::new(bus, waker));
        let member = ClusterMember { bus, endpoint: settings.endpoint };
        Ok(Self { member, listener, commanded, nodes_file, settings: settings.clone() })
    }

    /// Task that looks for stores on the other nodes, if they no longer answer at their addresses.
    pub(super) fn search(&self, host: Arc<Host>, clock: Clock) -> impl Future<Output = ()> + use<> {
        search::run(self.member.bus.clone(), host, clock, self.settings.allow.clone())
    }

    /// # Errors
    /// If the operating system refuses the listener.
    pub(super) fn connect(self, clock: Clock, store: Mailbox) -> std::io::Result<BusTask> {
        Ok(BusTask {
            links: Links::new(self.member.bus.clone()),
            bus: self.member.bus,
            clock,
            settings: self.settings,
            listener: TcpListener::from_std(self.listener)?,
            commanded: self.commanded,
            nodes_file: self.nodes_file,
            store,
            next_report: base::Instant::default(),
            rejected: FailureLog::default(),
            dropped: FailureLog::default(),
        })
    }
}

impl BusTask {
    /// Runs until the server stops.
    pub(super) async fn run(mut self, mut phase: watch::Receiver<Phase>) {
        loop {
            self.carry_out().await;
            let deadline = self.clock.tokio(self.bus.step(|bus| bus.deadline()));
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                () = tokio::time::sleep_until(deadline) => self.tick(),
                () = self.commanded.notified() => {}
                Ok((socket, peer)) = self.listener.accept() => self.accept(socket, peer),
                event = self.links.next_event() => self.handle(event),
            }
        }
    }

    fn tick(&mut self) {
        let now = self.clock.now();
        self.bus.tick(now);
        // Clients can change the timeout with `CONFIG SET`.
        let (node_timeout, is_urgent) =
            self.bus.step(|bus| (bus.settings().node_timeout, bus.needs_report()));
        if self.next_report <= now.instant || is_urgent {
            self.next_report = now.instant.after(node_timeout / REPORTS_PER_TIMEOUT);
            self.store.send(Mail::ReportToBus);
        }
    }

    fn allows(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.settings.allow.iter().any(|network| network.contains(address))
    }

    fn accept(&mut self, socket: TcpStream, peer: SocketAddr) {
        if !self.allows(peer.ip()) {
            if let Some(count) = self.rejected.record() {
                tracing::warn!(
                    %peer,
                    count,
                    "connections to the cluster bus refused: if the address belongs to a store, add it to bus_allow in [cache]"
                );
            }
            return;
        }
        if self.links.len() >= LINKS_MAX {
            if let Some(count) = self.rejected.record() {
                tracing::warn!(%peer, count, "too many connections to the cluster bus");
            }
            return;
        }
        let Ok(local) = socket.local_addr() else { return };
        let now = self.clock.now();
        let link = self.bus.step(|bus| bus.link_accepted(now, peer.ip(), local.ip()));
        self.links.add(link, socket);
    }

    fn handle(&mut self, event: Event) {
        let now = self.clock.now();
        match event {
            Event::Opened(link) => self.bus.step(|bus| bus.link_opened(now, link)),
            Event::Received(link, message) => {
                self.bus.step(|bus| bus.receive(now, link, message));
            }
            Event::Closed(link) => {
                self.links.remove(link);
                self.bus.step(|bus| bus.link_closed(now, link));
            }
        }
    }

    /// Handles a new primary whose address is not in `bus_allow`: the store stops following its
    /// previous primary, but does not connect to the new one.
    fn refuse_primary(&self, primary: StoreId, address: NodeAddress) {
        tracing::error!(
            %primary,
            ip = address.ip.map(|ip| ip.to_string()),
            "the store does not copy its primary: if the address belongs to a store, add it to bus_allow in [cache]"
        );
        let address = NodeAddress { ip: None, ..address };
        self.store.send(Mail::Bus(Output::Follow { primary, address }));
    }

    /// Carries out all outputs of the bus in order.
    async fn carry_out(&mut self) {
        loop {
            let PendingOutputs { outputs, commands } = self.bus.take_outputs();
            if outputs.is_empty() {
                if self.bus.carried_out(commands) {
                    self.store.send(Mail::BusSaved);
                }
                return;
            }
            for output in outputs {
                self.carry_out_one(output).await;
            }
        }
    }

    async fn carry_out_one(&mut self, output: Output) {
        match output {
            Output::Save { text, sync } => {
                if let Some(file) = &mut self.nodes_file {
                    file.replace(text, sync).await;
                }
            }
            Output::Connect { link, address } if self.allows(address.ip()) => {
                let own = self.listener.local_addr().ok().map(|own| own.ip());
                self.links.open(link, own, address);
            }
            Output::Connect { link, address } => {
                if let Some(count) = self.rejected.record() {
                    tracing::warn!(
                        %address,
                        count,
                        "other stores not contacted: if the address belongs to a store, add it to bus_allow in [cache]"
                    );
                }
                let now = self.clock.now();
                self.bus.step(|bus| bus.link_closed(now, link));
            }
            Output::Disconnect(link) => self.links.remove(link),
            Output::Send { link, frame } => {
                if !self.links.send(link, frame) {
                    let now = self.clock.now();
                    self.links.remove(link);
                    self.bus.step(|bus| bus.link_closed(now, link));
                }
            }
            Output::Log(LogLevel::Info, text) => tracing::info!("cluster bus: {text}"),
            Output::Log(LogLevel::Warn, text) => tracing::warn!("cluster bus: {text}"),
            Output::SlotMapChanged => {
                self.bus.publish_slot_map();
                self.store.send(Mail::Bus(Output::SlotMapChanged));
            }
            Output::Publish { publication, .. } if !self.bus.admit_publication(&publication) => {
                if let Some(count) = self.dropped.record() {
                    tracing::warn!(
                        count,
                        "published messages of other stores dropped: this store receives them faster than it can send them to subscribers"
                    );
                }
            }
            Output::Follow { primary, address }
                if address.ip.is_some_and(|ip| !self.allows(ip)) =>
            {
                self.refuse_primary(primary, address);
            }
            for_store => self.store.send(Mail::Bus(for_store)),
        }
    }
}
