//! Sockets and file of the Redis Cluster bus of one store. One task drives its `store::BusHost`.

mod link;
mod nodes_file;

pub(super) use nodes_file::NodesFileError;
pub use nodes_file::NodesFileInMemory;

use super::{Mailbox, notices::NoticeLog};
use crate::{
    BusSettings, Dialer,
    machine::clock::Clock,
    net::{accept::FailureLog, resolver::Resolver},
    tasks::{phase::Phase, spawn::spawn_in},
};
use base::Rng;
use host::Host;
use link::Links;
use nodes_file::NodesFileOnDisk;
use slots::{Bus, NodeAddress};
use std::{
    net::{IpAddr, SocketAddr},
    path::Path,
    sync::Arc,
};
use store::{BusHost, BusInput, BusOutput, BusRefusal, ClusterBus, Input, SEARCH_INTERVAL};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Notify, watch},
    task::JoinSet,
    time::timeout,
};

/// Connects a cluster bus to other stores.
pub(super) struct BusTask {
    bus: BusHost,
    host: Arc<Host>,
    clock: Clock,
    resolver: Resolver,
    listener: TcpListener,
    /// Notified when the store has changed the bus, for example with a `CLUSTER` command.
    commanded: Arc<Notify>,
    links: Links,
    nodes_file: Option<NodesFileOnDisk>,
    in_memory: Option<NodesFileInMemory>,
    /// The running lookup of the nodes' addresses.
    lookup: JoinSet<Vec<IpAddr>>,
    store: Mailbox,
    rejected: FailureLog,
    log: NoticeLog,
}

/// A cluster bus whose task does not run yet.
pub(super) struct PreparedBus {
    bus: BusHost,
    listener: std::net::TcpListener,
    commanded: Arc<Notify>,
    nodes_file: Option<NodesFileOnDisk>,
    in_memory: Option<NodesFileInMemory>,
}

impl PreparedBus {
    /// The part that the store uses.
    pub(super) fn shared(&self) -> &Arc<ClusterBus> {
        self.bus.shared()
    }

    /// Reads the nodes file in `directory`, or else the one `in_memory`, if there is one.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub(super) fn new(
        listener: std::net::TcpListener,
        client_port: u16,
        settings: &BusSettings,
        directory: Option<&Path>,
        in_memory: Option<NodesFileInMemory>,
        clock: Clock,
        rng: Rng,
    ) -> Result<Self, NodesFileError> {
        let nodes_file = directory.map(NodesFileOnDisk::open).transpose()?;
        let on_disk = nodes_file.as_ref().and_then(|file| file.content.clone());
        let content = on_disk.or_else(|| in_memory.as_ref().map(NodesFileInMemory::read));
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
        let bus = Bus::new(bus, content.as_ref(), clock.now(), rng);
        tracing::info!(id = %bus.id(), port = own_port, "cluster bus opened");
        let (commanded, waker) = crate::tasks::waker::notify_one();
        let bus = BusHost::new(clock.instant(), bus, settings.allow.clone(), waker);
        Ok(Self { bus, listener, commanded, nodes_file, in_memory })
    }

    /// # Errors
    /// If the operating system refuses the listener.
    pub(super) fn connect(
        self,
        host: Arc<Host>,
        clock: Clock,
        dialer: Arc<dyn Dialer>,
        resolver: Resolver,
        store: Mailbox,
    ) -> std::io::Result<BusTask> {
        Ok(BusTask {
            links: Links::new(self.shared().clone(), host.clone(), dialer),
            bus: self.bus,
            host,
            clock,
            resolver,
            listener: TcpListener::from_std(self.listener)?,
            commanded: self.commanded,
            nodes_file: self.nodes_file,
            in_memory: self.in_memory,
            lookup: JoinSet::new(),
            store,
            rejected: FailureLog::default(),
            log: NoticeLog::default(),
        })
    }
}

impl BusTask {
    /// Runs until the server stops.
    pub(super) async fn run(mut self, mut phase: watch::Receiver<Phase>) {
        loop {
            while let Some(output) = self.bus.poll(self.clock.now()) {
                self.carry_out(output).await;
            }
            let deadline = self.bus.deadline().expect("the nodes file is saved");
            let input = tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                () = tokio::time::sleep_until(self.clock.tokio(deadline)) => BusInput::Wake,
                () = self.commanded.notified() => continue,
                Ok((socket, peer)) = self.listener.accept() => {
                    self.accept(socket, crate::net::listen::unmapped(peer));
                    continue;
                }
                Some(Ok(nodes)) = self.lookup.join_next() => BusInput::Nodes(nodes),
                input = self.links.next_event() => input,
            };
            if let BusInput::Closed(link) = input {
                self.links.remove(link);
            }
            self.bus.step(self.clock.now(), input);
        }
    }

    fn accept(&mut self, socket: TcpStream, peer: SocketAddr) {
        let Ok(local) = socket.local_addr() else { return };
        let refusal = match self.bus.accept(self.clock.now(), peer.ip(), local.ip()) {
            Ok(link) => return self.links.add(link, socket),
            Err(refusal) => refusal,
        };
        let Some(count) = self.rejected.record() else { return };
        match refusal {
            BusRefusal::Sealed => {}
            BusRefusal::NotAllowed => tracing::warn!(
                %peer,
                count,
                "connections to the cluster bus refused: if the address belongs to a store, add it to bus_allow in [cache]"
            ),
            BusRefusal::TooMany => {
                tracing::warn!(%peer, count, "too many connections to the cluster bus")
            }
        }
    }

    async fn carry_out(&mut self, output: BusOutput) {
        match output {
            BusOutput::Save { text, sync } => {
                if let Some(file) = &mut self.nodes_file {
                    file.replace(text, sync).await;
                } else if let Some(file) = &self.in_memory {
                    file.replace(&text);
                }
                self.bus.step(self.clock.now(), BusInput::Saved);
            }
            BusOutput::Connect(link, address) => {
                let own = self.listener.local_addr().ok().map(|own| own.ip());
                self.links.open(link, own, address);
            }
            BusOutput::Disconnect(link) => self.links.remove(link),
            BusOutput::Send(link, frame) => self.links.send(link, frame),
            BusOutput::Order(order) => self.store.input(Input::Cluster(order)),
            BusOutput::FindNodes if !self.lookup.is_empty() => {}
            BusOutput::FindNodes => drop(spawn_in(
                &mut self.lookup,
                node_addresses(self.host.clone(), self.resolver.clone()),
            )),
            BusOutput::Notice(notice) => self.log.write_of_bus(notice),
        }
    }
}

/// IP addresses of all nodes, including this one. Names are resolved anew each time.
async fn node_addresses(host: Arc<Host>, resolver: Resolver) -> Vec<IpAddr> {
    let Some(view) = host.views.cluster() else { return Vec::new() };
    let mut found = Vec::new();
    for address in view.members.iter().filter_map(|member| member.peer.as_ref()) {
        if let Ok(Ok(addresses)) = timeout(SEARCH_INTERVAL, resolver.lookup(address)).await {
            found.extend(addresses.iter().map(|address| address.ip().to_canonical()));
        }
    }
    found.sort_unstable();
    found.dedup();
    found
}
