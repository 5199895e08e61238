//! Clients of a world: their events, and the outputs that they send to machines.

use crate::{
    clients::{
        BeatClient, BeatWorkload, Client, ClientInput, ClientOutput, ConfigClient, ConfigWorkload,
        LockClient, LockWorkload, NamingClient, NamingWorkload, Servers, payload,
    },
    history::Event,
    world::{
        ClientEntry, ClientLink, ClientMessage, LinkId, MachineEvent, QueuedEvent, World,
        network::Endpoint,
    },
};
use base::Instant;
use host::Arrival;

impl World {
    /// Adds a registry client and returns its number.
    pub fn add_naming_client(&mut self, workload: NamingWorkload) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        self.services.extend(workload.services.iter().chain(&workload.watched).cloned());
        let servers = self.servers(index);
        let client = NamingClient::new(index, self.now, rng, servers, workload);
        self.add(Client::Naming(Box::new(client)))
    }

    pub fn add_config_client(&mut self, workload: ConfigWorkload) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        self.keys.extend(workload.keys.iter().cloned());
        let servers = self.servers(index);
        let client = ConfigClient::new(index, self.now, rng, servers, workload);
        self.add(Client::Config(Box::new(client)))
    }

    /// Adds a registry client over HTTP and returns its number.
    pub fn add_beat_client(&mut self, workload: BeatWorkload) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        self.services.extend(workload.services.iter().chain(&workload.persistent).cloned());
        let servers = self.servers(index);
        let client = BeatClient::new(index, self.now, rng, servers, workload);
        self.add(Client::Beat(Box::new(client)))
    }

    pub fn add_lock_client(&mut self, workload: LockWorkload) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        let client = LockClient::new(index, self.now, rng, self.servers(index), workload);
        self.add(Client::Lock(Box::new(client)))
    }

    /// Server list of a client, with all machines. Clients with successive numbers start with
    /// different machines.
    fn servers(&self, client: usize) -> Servers {
        Servers::new(self.machines.len(), client)
    }

    fn add(&mut self, client: Client) -> usize {
        self.add_at(self.clients.len() % self.machines.len(), client)
    }

    pub(crate) fn add_at(&mut self, machine: usize, client: Client) -> usize {
        self.clients.push(ClientEntry { client, link: None, machine, alive: true, wake_for: None });
        let index = self.clients.len() - 1;
        self.process_client_outputs(index);
        index
    }

    /// Calls a client, then processes its outputs.
    pub(crate) fn with_client(&mut self, index: usize, f: impl FnOnce(&mut Client, Instant)) {
        f(&mut self.clients[index].client, self.now);
        self.process_client_outputs(index);
    }

    pub(super) fn wake_client(&mut self, index: usize, deadline: Instant) {
        if self.clients[index].wake_for != Some(deadline) {
            return;
        }
        self.clients[index].wake_for = None;
        self.with_client(index, Client::wake);
    }

    pub(super) fn deliver(&mut self, id: LinkId, input: ClientInput) {
        let Some(link) = self.client_links.get(&id) else { return };
        let client = link.client;
        if self.clients[client].link != Some(id) || !self.clients[client].alive {
            return;
        }
        match &input {
            ClientInput::Connected => {
                self.trace.line(self.now, format_args!("c{client} connected"))
            }
            ClientInput::Closed => self.trace.line(self.now, format_args!("c{client} closed")),
            ClientInput::Unary { call, payload } => {
                let shown = payload::shown(payload);
                self.trace.line(self.now, format_args!("c{client} <= {} {shown}", call.0));
            }
            ClientInput::Http { call, response } => {
                let (status, body) = (response.status(), String::from_utf8_lossy(response.body()));
                self.trace.line(self.now, format_args!("c{client} <= {} {status} {body}", call.0));
            }
            ClientInput::Stream(payload) => {
                let shown = payload::shown(payload);
                self.trace.line(self.now, format_args!("c{client} <~ {shown}"));
            }
        }
        if matches!(input, ClientInput::Closed) {
            self.clients[client].link = None;
            self.client_links.remove(&id);
        }
        self.with_client(client, |client, now| client.receive(now, input));
    }

    fn process_client_outputs(&mut self, index: usize) {
        while let Some(event) = self.clients[index].client.next_event() {
            let machine = self.clients[index].machine;
            self.record(Event::Client { client: index, machine, event });
        }
        while let Some(output) = self.clients[index].client.next_output() {
            self.send(index, output);
        }
        let deadline = self.clients[index].client.deadline();
        let entry = &mut self.clients[index];
        if deadline != entry.wake_for {
            entry.wake_for = deadline;
            if let Some(deadline) = deadline {
                let at = deadline.max(self.now);
                self.queue.push(at, QueuedEvent::ClientWake { client: index, deadline });
            }
        }
    }

    fn send(&mut self, client: usize, output: ClientOutput) {
        let arrival = |arrival| ClientMessage::Arrival(Box::new(arrival));
        let message = match output {
            ClientOutput::Connect { machine } => {
                self.links_opened += 1;
                self.clients[client].machine = machine;
                let link = ClientLink {
                    client,
                    machine,
                    generation: 0,
                    connection: None,
                    has_instances: false,
                    last_arrival_at_machine: self.now,
                    last_arrival_at_client: self.now,
                };
                self.client_links.insert(self.links_opened, link);
                self.clients[client].link = Some(self.links_opened);
                ClientMessage::Open
            }
            ClientOutput::Disconnect => ClientMessage::Close,
            ClientOutput::Unary { call, payload } => {
                if payload::kind(&payload) == "InstanceRequest"
                    && let Some(id) = self.clients[client].link
                    && let Some(link) = self.client_links.get_mut(&id)
                {
                    link.has_instances = true;
                }
                arrival(Arrival::Unary { call, forwarded: None, payload })
            }
            ClientOutput::OpenStream => arrival(Arrival::StreamOpened),
            ClientOutput::Stream(payload) => arrival(Arrival::StreamPayload(payload)),
            ClientOutput::Http { call, request } => {
                arrival(Arrival::Http { call, forwarded: None, request })
            }
            ClientOutput::Datagram(bytes) => return self.send_datagram(client, bytes),
        };
        let Some(id) = self.clients[client].link else { return };
        if matches!(message, ClientMessage::Close) {
            self.clients[client].link = None;
            self.record_lost_connection(id);
        }
        let Some(link) = self.client_links.get(&id) else { return };
        let latency = self.latency(Endpoint::Client(client), Endpoint::Machine(link.machine));
        let link = self.client_links.get_mut(&id).expect("just looked up");
        let at = self.now.after(latency).max(link.last_arrival_at_machine);
        link.last_arrival_at_machine = at;
        let machine = link.machine;
        self.queue
            .push(at, QueuedEvent::Machine(machine, MachineEvent::Arrives { link: id, message }));
    }

    /// Closes all connections of clients at both ends.
    pub(crate) fn reset_client_links(&mut self) {
        (0..self.clients.len()).for_each(|index| self.reset_client_link(index));
    }

    pub(crate) fn reset_client_link(&mut self, index: usize) {
        if self.clients[index].alive && self.clients[index].link.is_some() {
            self.send(index, ClientOutput::Disconnect);
            self.with_client(index, |client, now| client.receive(now, ClientInput::Closed));
        }
    }

    /// Records the loss of a connection on which instances were registered, because these instances
    /// may now disappear. Does nothing if the host that accepted the connection is no longer
    /// running.
    pub(crate) fn record_lost_connection(&mut self, id: LinkId) {
        let Some(link) = self.client_links.get(&id) else { return };
        let (client, machine) = (link.client, link.machine);
        let state = &self.machines[machine];
        let is_running = state.running.is_some() && link.generation == state.generation;
        if link.has_instances && is_running && link.connection.is_some() {
            self.record(Event::ConnectionLost { client, machine });
        }
    }
}
