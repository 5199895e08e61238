//! The nodes of `trine dev`. Each one can end and start again, with its disk and its ports.

use super::{
    OwnAddresses,
    faults::FaultControl,
    network::{Cuts, RelayDialer},
    redis_cluster,
};
use crate::{lab::Routes, platform};
use api_types::{DevNode, RunState};
use server::{
    BoundServer, LabError, LabNode, Listen, NodesFileInMemory, RunningServer, Settings, StartError,
};
use std::{convert::Infallible, net::SocketAddr, sync::Arc, task::Poll, time::Duration};
use storage::Location;
use tokio::{
    net::TcpSocket,
    sync::{Notify, mpsc, oneshot, watch},
    time::timeout,
};

/// Longest time that a start waits until the node serves. A node without a majority may need
/// longer.
const READY_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between warnings while the first start waits for the cache.
const CACHE_PATIENCE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
pub(super) enum Transition {
    Stop,
    Kill,
    Start,
}

/// A request to end or start the node at this position.
pub(super) struct Order {
    pub(super) node: usize,
    pub(super) transition: Transition,
    pub(super) reply: oneshot::Sender<Result<(), LabError>>,
}

/// The parts of a node that outlive its server.
struct Machine {
    /// Settings with the ports that the first start has received.
    settings: Settings,
    disk: Location,
    nodes_file: Option<NodesFileInMemory>,
    dialer: Arc<RelayDialer>,
    server: Option<RunningServer>,
    /// While the node is down: sockets that refuse connections, and keep the system from giving the
    /// ports away.
    reserved: Vec<TcpSocket>,
}

/// All nodes. They carry out one order at a time.
pub(super) struct Nodes {
    machines: Vec<Machine>,
    states: watch::Sender<Vec<DevNode>>,
    orders: mpsc::Receiver<Order>,
    pub(super) routes: Arc<Routes>,
    /// The node behind the lab's port, and its position. It changes only if that node is down.
    front: (watch::Sender<LabNode>, usize),
    /// The nodes behind the Redis port.
    backends: watch::Sender<Vec<LabNode>>,
}

impl Nodes {
    /// Starts at least one node.
    pub(super) async fn start(
        bound: Vec<BoundServer>,
        own: OwnAddresses,
    ) -> Result<Self, StartError> {
        let states = watch::Sender::new(bound.iter().map(describe).collect());
        let (cuts, (sender, orders)) = (watch::Sender::new(Cuts::new()), mpsc::channel(1));
        let ports: Vec<_> = bound.iter().map(ports).collect();
        let nodes_files = redis_cluster::nodes_files(&bound);
        let control =
            FaultControl { own, nodes: states.subscribe(), cuts: cuts.clone(), orders: sender };
        let routes = Arc::new(Routes::new(Some(control)));
        let mut machines = Vec::new();
        for (node, bound) in bound.into_iter().enumerate() {
            let mut machine = Machine {
                settings: bound.settings_with_ports(),
                disk: bound.disk.clone(),
                nodes_file: nodes_files[node].clone(),
                dialer: Arc::new(RelayDialer {
                    node,
                    ports: ports.clone(),
                    cuts: cuts.subscribe(),
                }),
                server: None,
                reserved: Vec::new(),
            };
            machine.run(bound, &routes).await?;
            machines.push(machine);
        }
        let first = machines[0].server.as_ref().expect("just started");
        let front = (watch::Sender::new(first.lab_node()), 0);
        let nodes =
            Self { machines, states, orders, routes, front, backends: watch::Sender::default() };
        nodes.publish_backends();
        Ok(nodes)
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &RunningServer> {
        self.machines.iter().filter_map(|machine| machine.server.as_ref())
    }

    pub(super) fn front(&self) -> watch::Receiver<LabNode> {
        self.front.0.subscribe()
    }

    pub(super) fn backends(&self) -> watch::Receiver<Vec<LabNode>> {
        self.backends.subscribe()
    }

    fn publish_backends(&self) {
        self.backends.send_replace(self.running().map(RunningServer::lab_node).collect());
    }

    /// Waits until all nodes serve, or one halts by itself.
    pub(super) async fn ready(&self) -> Result<(), host::Halt> {
        let all_ready = async {
            for server in self.running() {
                server.readiness_probe_passed().await;
                tokio::join!(server.cache_decided(), server.named());
                while timeout(CACHE_PATIENCE, server.cache_serving()).await.is_err() {
                    tracing::warn!("the start waits for the cache: see `trine cache info`");
                }
            }
        };
        tokio::select! {
            biased;
            halt = first_halted(self.running()) => Err(halt),
            () = all_ready => Ok(()),
        }
    }

    /// Carries out orders until a node halts by itself. `hangup` reloads the certificates.
    pub(super) async fn run_orders(&mut self, hangup: &Notify) -> Result<Infallible, host::Halt> {
        loop {
            let servers = self.machines.iter().filter_map(|machine| machine.server.as_ref());
            tokio::select! {
                biased;
                halt = first_halted(servers) => return Err(halt),
                () = hangup.notified() => self.running().for_each(RunningServer::reload),
                Some(order) = self.orders.recv() => self.carry_out(order).await,
            }
        }
    }

    async fn carry_out(&mut self, Order { node, transition, reply }: Order) {
        let is_running = self.machines[node].server.is_some();
        // Errors of `send` are ignored, because the client may be gone.
        let outcome = match (transition, is_running) {
            (Transition::Stop, true) => {
                let server = self.take(node, RunState::Stopping);
                // The stop waits for the requests of its clients, and this may be one of them.
                let _ = reply.send(Ok(()));
                server.stop().await;
                return self.ended(node, RunState::Stopped);
            }
            (Transition::Kill, true) => {
                self.take(node, RunState::Running).kill().await;
                self.ended(node, RunState::Killed);
                Ok(())
            }
            (Transition::Start, false) => self.start_again(node).await,
            _ => {
                let DevNode { node, state, .. } = &self.states.borrow()[node];
                let why = format!("{node} is {}", state.name());
                let next = "`trine lab faults` shows all nodes";
                Err(LabError::new(409, "conflict", "nothing was changed", why, next))
            }
        };
        let _ = reply.send(outcome);
    }

    /// Takes the server of a running node, in order to end it.
    fn take(&mut self, node: usize, state: RunState) -> RunningServer {
        let server = self.machines[node].server.take().expect("the node runs");
        self.publish(node, state);
        server
    }

    fn ended(&mut self, node: usize, state: RunState) {
        self.machines[node].reserve_ports();
        self.publish(node, state);
    }

    async fn start_again(&mut self, node: usize) -> Result<(), LabError> {
        let machine = &mut self.machines[node];
        machine.reserved.clear();
        let started = async {
            let bound = server::bind(machine.settings.clone()).await?;
            machine.run(bound, &self.routes).await
        };
        if let Err(error) = started.await {
            machine.reserve_ports();
            let (why, next) = (error.to_string(), "remove the cause, and start the node again");
            return Err(LabError::new(409, "conflict", "the node did not start", why, next));
        }
        let server = machine.server.as_ref().expect("just started");
        // Until then, the loss of another node could cost the cache its keys.
        let caught_up = async {
            server.readiness_probe_passed().await;
            server.cache_serving().await;
        };
        let _ = timeout(READY_TIMEOUT, caught_up).await;
        self.publish(node, RunState::Running);
        Ok(())
    }

    /// Publishes the state of a node, and keeps a running node behind the lab's port.
    fn publish(&mut self, node: usize, state: RunState) {
        let (front, position) = &mut self.front;
        let mut candidates = [*position].into_iter().chain(0..self.machines.len());
        let running = candidates.find_map(|at| Some((at, self.machines[at].server.as_ref()?)));
        if let Some((at, server)) = running {
            front.send_replace(server.lab_node());
            *position = at;
        }
        self.publish_backends();
        self.states.send_modify(|nodes| nodes[node].state = state);
    }

    /// Stops all nodes at the same time. If they stopped one after the other, each would hand its
    /// clients to the next.
    pub(super) async fn stop(self) {
        drop(self.orders);
        let servers = self.machines.into_iter().filter_map(|machine| machine.server);
        let tasks: Vec<_> = servers.map(|server| tokio::spawn(server.stop())).collect();
        for task in tasks {
            if let Err(error) = task.await {
                tracing::error!(%error, "node panicked while stopping");
            }
        }
    }
}

impl Machine {
    async fn run(
        &mut self,
        mut bound: BoundServer,
        routes: &Arc<Routes>,
    ) -> Result<(), StartError> {
        bound.disk = self.disk.clone();
        bound.set_nodes_file(self.nodes_file.clone());
        bound.dialer = self.dialer.clone();
        bound.lab = Some(routes.clone());
        self.server = Some(Box::pin(bound.start()).await?);
        Ok(())
    }

    /// A port that cannot be reserved stays free. The next start reports if another program has
    /// taken it.
    fn reserve_ports(&mut self) {
        self.reserved = addresses(&self.settings).filter_map(|it| reserve(it).ok()).collect();
    }
}

/// The listen addresses that a node keeps. Several stores on port 0 take new ports at each start.
fn addresses(settings: &Settings) -> impl Iterator<Item = SocketAddr> {
    let Listen { api, grpc, peer, metrics, console, dns } = settings.listen;
    let cache = &settings.cache;
    let first = cache.listen.filter(|first| first.port() != 0);
    let stores = (0..cache.stores)
        .map(move |offset| first.map(|first| SocketAddr::new(first.ip(), first.port() + offset)));
    let bus =
        first.filter(|_| cache.bus.port != 0).map(|it| SocketAddr::new(it.ip(), cache.bus.port));
    [api, grpc, peer, metrics, console, dns, cache.listen_primary, bus]
        .into_iter()
        .chain(stores)
        .flatten()
}

fn ports(node: &BoundServer) -> Vec<u16> {
    addresses(&node.settings_with_ports()).map(|address| address.port()).collect()
}

fn reserve(address: SocketAddr) -> std::io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(platform::NEEDS_REUSE_ADDRESS)?;
    socket.bind(address)?;
    Ok(socket)
}

fn describe(node: &BoundServer) -> DevNode {
    let settings = node.settings_with_ports();
    let name = settings.cluster.name.expect("`trine dev` names its nodes");
    DevNode { node: name.to_string(), state: RunState::Running, api: settings.listen.api }
}

async fn first_halted<'a>(servers: impl Iterator<Item = &'a RunningServer>) -> host::Halt {
    let mut halted: Vec<_> = servers.map(|server| Box::pin(server.halted())).collect();
    std::future::poll_fn(|context| {
        let halt = halted.iter_mut().find_map(|halted| match halted.as_mut().poll(context) {
            Poll::Ready(halt) => Some(halt),
            Poll::Pending => None,
        });
        halt.map_or(Poll::Pending, Poll::Ready)
    })
    .await
}
