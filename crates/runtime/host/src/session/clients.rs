//! Tasks that concern the clients of all connections: list them, count them, and move some of them
//! to other nodes. These tasks are queued and run when no session is locked, because a session that
//! is being stepped must not lock another session.
//!
//! Clients are moved in batches with random pauses, to spread the load: each client registers all
//! its instances again at its new node, and several nodes may move clients to the same target. A
//! new request to move clients replaces an unfinished request, because the older request was based
//! on outdated client counts.

use super::{
    Connections, Slots, Udp,
    slot::{AnySlot, Ready, Slot},
};
use crate::{
    Timers, ViewStore,
    lanes::Lanes,
    mutex::{Mutex, lock},
    random::Random,
    timers::Timer,
    wiring::Shared,
};
use base::{ConnectionId, Duration, NodeId, Now, RequestId};
use edge::{ConnectedClient, HostPort, HostReply, MoveClients, NodePhase, Views};
use membership::{ClientCount, ClientMove, MachineLoad, State};
use nacos::Session;
use node::{ClientsQuery, Input, QueryId, QueryReply};
use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

/// Maximum number of clients in a batch.
const MOVED_CLIENTS_MAX: usize = 50;
/// Minimum interval between two batches. The actual interval is random, between this value and
/// twice this value.
const MOVES_INTERVAL: Duration = Duration::from_millis(100);

/// A task that concerns all clients, with the session or node that receives its result.
#[derive(Debug)]
pub(crate) enum ClientsTask {
    /// List the connected clients, up to this number.
    List { session: ConnectionId, id: RequestId, limit: usize },
    /// List those of `clients` that are connected to this node.
    Find { session: ConnectionId, id: RequestId, clients: BTreeSet<ConnectionId> },
    /// Close the connection of this client.
    Close { session: ConnectionId, id: RequestId, client: ConnectionId },
    /// Move these clients to other nodes.
    Move { session: ConnectionId, id: RequestId, clients: MoveClients },
    /// Count or move the clients of this node, as requested by this node itself or by a peer.
    Query { from: NodeId, id: QueryId, query: ClientsQuery },
}

struct PendingMove {
    client: Arc<Slot<Session>>,
    to: Destination,
}

#[derive(Clone)]
enum Destination {
    /// This address, or any other node if `None`.
    Address(Option<HostPort>),
    /// The node with this id. Its address is looked up when the client moves. If the node is not
    /// alive at that time, the client chooses another node itself.
    Node(NodeId),
}

/// The tasks that concern all clients of this node.
pub struct Clients {
    id: NodeId,
    tasks: Mutex<VecDeque<ClientsTask>>,
    /// Clients that still have to be asked to move.
    moves: Mutex<VecDeque<PendingMove>>,
    /// Last reported load of the machine.
    machine_load: Mutex<Option<MachineLoad>>,

    connections: Arc<Connections>,
    slots: Arc<Slots>,
    udp: Arc<Udp>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    random: Arc<Random>,
}

impl Clients {
    pub(crate) fn new(
        shared: &Shared,
        connections: &Arc<Connections>,
        slots: &Arc<Slots>,
        udp: &Arc<Udp>,
    ) -> Self {
        Self {
            id: shared.id,
            tasks: Mutex::default(),
            moves: Mutex::default(),
            machine_load: Mutex::default(),
            connections: Arc::clone(connections),
            slots: Arc::clone(slots),
            udp: Arc::clone(udp),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            random: Arc::clone(&shared.random),
        }
    }

    /// Queues a task, to be run when no session is locked.
    pub(crate) fn queue(&self, task: ClientsTask) {
        lock(&self.tasks).push_back(task);
    }

    pub(super) fn has_task(&self) -> bool {
        !lock(&self.tasks).is_empty()
    }

    /// Runs the queued tasks. No session may be locked.
    pub(super) fn run_tasks(&self, now: Now, ready: &mut Ready) {
        loop {
            // The task is taken in a separate statement, because `while let` would hold the lock
            // for the whole loop body.
            let task = lock(&self.tasks).pop_front();
            let Some(task) = task else { return };
            let clients = match &task {
                ClientsTask::Find { clients, .. } => {
                    self.connected_clients(|client| clients.contains(&client))
                }
                ClientsTask::Close { client, .. } => self.connected_clients(|it| it == *client),
                _ => self.connected_clients(|_| true),
            };
            match task {
                ClientsTask::Find { session, id, .. } => {
                    let list = clients.into_iter().map(|(_, client)| client).collect();
                    self.slots.reply(session, id, HostReply::Clients(list).into(), ready);
                }
                ClientsTask::Close { session, id, .. } => {
                    let (slots, list): (Vec<_>, _) = clients.into_iter().unzip();
                    for slot in slots {
                        slot.receive(nacos::Input::Close);
                        ready.insert(slot.id(), slot);
                    }
                    self.slots.reply(session, id, HostReply::Clients(list).into(), ready);
                }
                ClientsTask::List { session, id, limit } => {
                    let list = clients.into_iter().take(limit).map(|(_, client)| client).collect();
                    self.slots.reply(session, id, HostReply::Clients(list).into(), ready);
                }
                ClientsTask::Move { session, id, clients: selected } => {
                    let moved = match selected {
                        MoveClients::AllBut { stay, to } => {
                            self.begin_moves(now, all_but(clients, stay, &to), ready)
                        }
                        MoveClients::One { name, to } => move_one(&clients, &name, to, ready),
                    };
                    self.slots.reply(session, id, HostReply::Moved(moved).into(), ready);
                }
                ClientsTask::Query { from, id, query } => {
                    let reply = match query {
                        ClientsQuery::Count => {
                            QueryReply::ClientCount(self.count_clients(&clients))
                        }
                        ClientsQuery::Move(moves) => {
                            let moved = self.begin_moves(now, newest(clients, &moves), ready);
                            QueryReply::Moved(u32::try_from(moved).unwrap_or(u32::MAX))
                        }
                    };
                    self.lanes.push(Input::ClientsReply { to: from, id, reply });
                }
            }
        }
    }

    /// Clients that have a gRPC stream and for which `selected` returns `true`, oldest first.
    fn connected_clients(&self, selected: impl Fn(ConnectionId) -> bool) -> Vec<Client> {
        let connected = |slot: Arc<Slot<Session>>| {
            let client = slot.state().connected()?;
            Some((slot, client))
        };
        let slots = self.connections.nacos_sessions().into_iter();
        slots.filter(|slot| selected(slot.id())).filter_map(connected).collect()
    }

    /// Number of distinct addresses of HTTP clients that wait for changes, by long polling or by a
    /// UDP subscription.
    fn http_clients_count(&self) -> usize {
        let mut addresses = self.udp.clients();
        for session in self.connections.nacos_sessions() {
            addresses.extend(session.state().session.polling_clients());
        }
        addresses.len()
    }

    /// Replaces the list of clients to move, and moves the first batch. Returns the length of the
    /// list.
    fn begin_moves(&self, now: Now, moves: VecDeque<PendingMove>, ready: &mut Ready) -> usize {
        let count = moves.len();
        *lock(&self.moves) = moves;
        ready.extend(self.move_some(now).into_iter().map(|slot| (slot.id(), slot)));
        count
    }

    /// Asks the next batch of clients to move, and returns their slots.
    pub(super) fn move_some(&self, now: Now) -> Vec<Arc<dyn AnySlot>> {
        let (batch, more) = {
            let mut moves = lock(&self.moves);
            let len = moves.len().min(MOVED_CLIENTS_MAX);
            (moves.drain(..len).collect::<Vec<PendingMove>>(), !moves.is_empty())
        };
        let moved = batch.into_iter().map(|PendingMove { client, to }| {
            client.receive(nacos::Input::Move(match to {
                Destination::Address(address) => address,
                Destination::Node(node) => self.client_address(node),
            }));
            client as Arc<dyn AnySlot>
        });
        let moved = moved.collect();
        let wait_us = MOVES_INTERVAL.as_micros() as u64;
        let wait = || Duration::from_micros(wait_us + self.random.draw(|rng| rng.below(wait_us)));
        let next = more.then(|| now.instant.after(wait()));
        self.timers.set(Timer::Moves, next);
        moved
    }

    /// Sets the load of the machine, which rebalancing takes into account.
    pub fn set_machine_load(&self, busy: Option<MachineLoad>) {
        *lock(&self.machine_load) = busy;
    }

    /// Address at which clients reach another node, if that node is alive and the address is known.
    fn client_address(&self, node: NodeId) -> Option<HostPort> {
        let view = self.views.cluster()?;
        let member = view
            .members
            .iter()
            .find(|member| member.node == node && member.state == State::Alive)?;
        HostPort::parse(member.api.as_ref()?.as_str())
    }

    fn count_clients(&self, clients: &[Client]) -> ClientCount {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        ClientCount {
            node: self.id,
            connections: count(self.connections.clients_count()),
            streams: count(clients.len()),
            http_clients: count(self.http_clients_count()),
            subscriptions: 0, // the node sets it
            serves: self.views.state() == NodePhase::Ready && self.views.health().is_ready,
            busy: *lock(&self.machine_load),
        }
    }
}

/// A client with its session.
type Client = (Arc<Slot<Session>>, ConnectedClient);

fn all_but(clients: Vec<Client>, stay: usize, to: &Option<HostPort>) -> VecDeque<PendingMove> {
    // The newest clients are moved, because the oldest clients have the most state.
    let moves = clients.into_iter().skip(stay);
    moves.map(|(client, _)| PendingMove { client, to: Destination::Address(to.clone()) }).collect()
}

/// Asks one client to move, if it is connected to this node. Returns the number of moved clients.
fn move_one(clients: &[Client], name: &str, to: Option<HostPort>, ready: &mut Ready) -> usize {
    let Some((slot, _)) = clients.iter().find(|(_, client)| client.name == name) else { return 0 };
    slot.receive(nacos::Input::Move(to));
    ready.insert(slot.id(), Arc::clone(slot) as Arc<dyn AnySlot>);
    1
}

/// Assigns the newest clients to target nodes. Each node gets the number of clients that `moves`
/// specifies.
fn newest(clients: Vec<Client>, moves: &[ClientMove]) -> VecDeque<PendingMove> {
    let nodes = moves.iter().flat_map(|to| std::iter::repeat_n(to.to, to.clients as usize));
    let newest = clients.into_iter().rev().zip(nodes);
    newest.map(|((client, _), to)| PendingMove { client, to: Destination::Node(to) }).collect()
}
