//! Tools for hand-written scenarios: clients that act on command, and functions that inspect
//! machines and clients.

use crate::{
    clients::{
        Client, ConfigClient, ConfigWorkload, NamingClient, NamingWorkload, Servers, parse_list,
    },
    faults::{Fault, NetworkFault},
    history::{Event, Instance},
    world::{World, network::Endpoint, scan::list_path},
};
use base::Duration;
use http::{Method, StatusCode};
use std::collections::BTreeSet;
use storage::{Location, SimDisk};

const REPLY_TIMEOUT: Duration = Duration::from_secs(6);

impl World {
    /// Tells the running node of a machine the size of its disk, as `server` does.
    pub fn report_disk_capacity(&mut self, machine: usize, bytes: u64) {
        let state = &self.machines[machine];
        if let Some(host) = state.host() {
            host.set_disk_capacity(state.now(self.now), bytes);
            self.process_host_outputs(machine);
        }
    }

    /// Adds a registry client that acts only on command and knows only these machines. Returns its
    /// number.
    pub fn add_manual_client(&mut self, machines: Vec<usize>, services: &[&str]) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        let services: Vec<String> = services.iter().map(|name| (*name).to_owned()).collect();
        self.services.extend(services.iter().cloned());
        let pause = Duration::from_secs(1);
        let workload = NamingWorkload { services, watched: Vec::new(), pause, manual: true };
        let machine = machines[0];
        let servers = Servers::only(machines);
        let client = NamingClient::new(index, self.now, rng, servers, workload);
        self.add_at(machine, Client::Naming(Box::new(client)))
    }

    /// Adds a config client that knows only these machines, and returns its number.
    pub fn add_config_client_of(
        &mut self,
        machines: Vec<usize>,
        workload: ConfigWorkload,
    ) -> usize {
        let (index, rng) = (self.clients.len(), self.rng.fork());
        self.keys.extend(workload.keys.iter().cloned());
        let machine = machines[0];
        let servers = Servers::only(machines);
        let client = ConfigClient::new(index, self.now, rng, servers, workload);
        self.add_at(machine, Client::Config(Box::new(client)))
    }

    /// Registers an instance of a service through a manual client, once the client is connected.
    pub fn register(&mut self, client: usize, service: &str) {
        self.with_client(client, |client, now| match client {
            Client::Naming(client) => client.register(now, service),
            Client::Beat(_) | Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {
                panic!("not a registry client")
            }
        });
    }

    /// Starts a manual client that registers this instance, and knows these machines.
    pub fn start_provider(&mut self, machines: Vec<usize>, instance: Instance) -> usize {
        let index = self.add_manual_client(machines, &[&instance.service]);
        self.with_client(index, |client, now| {
            let Client::Naming(client) = client else { unreachable!("it was just added") };
            client.register_instance(now, instance);
        });
        index
    }

    /// Deregisters all instances of a manual client, if it is connected.
    pub fn deregister(&mut self, client: usize) {
        self.with_client(client, |client, now| match client {
            Client::Naming(client) => client.deregister_all(now),
            Client::Beat(_) | Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {
                panic!("not a registry client")
            }
        });
    }

    /// Subscribes a manual client to a service, once it is connected.
    pub fn subscribe(&mut self, client: usize, service: &str) {
        self.with_client(client, |client, now| match client {
            Client::Naming(client) => client.subscribe(now, service.to_owned()),
            Client::Beat(_) | Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {
                panic!("not a registry client")
            }
        });
    }

    /// Addresses that a machine lists for a service; `None` if it does not answer.
    pub fn listed(&mut self, machine: usize, service: &str) -> Option<BTreeSet<String>> {
        let reply = self.request(machine, Method::GET, &list_path(service), REPLY_TIMEOUT)?;
        if reply.status != StatusCode::OK {
            return None;
        }
        let body = serde_json::from_str(&reply.text).ok()?;
        Some(parse_list(&body)?.addresses)
    }

    /// Addresses of a service that a subscriber has received.
    #[must_use]
    pub fn received_list(&self, client: usize, service: &str) -> BTreeSet<String> {
        match &self.clients[client].client {
            Client::Naming(client) => {
                client.lists().get(service).map(|list| list.addresses.clone()).unwrap_or_default()
            }
            Client::Beat(_) | Client::Config(_) | Client::Lock(_) | Client::Reader(_) => {
                BTreeSet::new()
            }
        }
    }

    /// md5 of the client's copy of a config. Empty if the config does not exist.
    #[must_use]
    pub fn held_config(&self, client: usize, key: &str) -> Option<&str> {
        match &self.clients[client].client {
            Client::Config(client) => client.copies().get(key).map(String::as_str),
            Client::Naming(_) | Client::Beat(_) | Client::Lock(_) | Client::Reader(_) => None,
        }
    }

    /// Machines that a machine lists as alive, including itself.
    #[must_use]
    pub fn alive_members(&self, machine: usize) -> BTreeSet<usize> {
        let view = self.machines[machine].host().and_then(|host| host.probe().cluster);
        let members = view.iter().flat_map(|view| &view.members);
        members
            .filter(|member| member.state == membership::State::Alive)
            .filter_map(|member| self.machine_of(member.node.0))
            .collect()
    }

    /// Current term of a machine; 0 if it is down.
    #[must_use]
    pub fn term_of(&self, machine: usize) -> u64 {
        self.machines[machine].host().map_or(0, |host| host.probe().term.0)
    }

    /// Number of voters that a machine knows; 0 if it is down.
    #[must_use]
    pub fn voters_of(&self, machine: usize) -> usize {
        self.machines[machine].host().map_or(0, |host| host.probe().voters.len())
    }

    /// Cuts all connections between machines of different groups.
    pub fn split(&mut self, groups: &[&[usize]]) {
        let group = |group: &&[usize]| group.iter().map(|m| Endpoint::Machine(*m)).collect();
        self.inject_network(NetworkFault::Split(groups.iter().map(group).collect()));
    }

    /// Cuts these clients off from all machines. Their connections are not closed.
    pub fn cut_clients(&mut self, clients: &[usize]) {
        let clients = clients.iter().copied().map(Endpoint::Client).collect();
        let machines = (0..self.machines.len()).map(Endpoint::Machine).collect();
        self.inject_network(NetworkFault::Split(vec![clients, machines]));
    }

    /// Cuts the direction from one machine to another.
    pub fn cut(&mut self, from: usize, to: usize) {
        self.inject_network(NetworkFault::Cut(Endpoint::Machine(from), Endpoint::Machine(to)));
    }

    /// Blocks messages longer than `len_max` from one machine to another, and everything behind
    /// them on their connection.
    pub fn block_long_messages(&mut self, from: usize, to: usize, len_max: usize) {
        let (from, to) = (Endpoint::Machine(from), Endpoint::Machine(to));
        self.inject_network(NetworkFault::BlockLong(from, to, len_max));
    }

    /// Lets the disk of a node hang, see [`Fault::HangDisk`].
    pub fn hang_disk(&mut self, machine: usize, duration: Duration) {
        self.inject(machine, Fault::HangDisk(duration));
    }

    /// Machine of a client's current or last connection.
    #[must_use]
    pub fn machine_of_client(&self, client: usize) -> usize {
        self.clients[client].machine
    }

    pub fn heal_network(&mut self) {
        self.inject_network(NetworkFault::Heal);
    }

    /// Removes the machine's cluster settings. At its next start, it must rejoin with only the data
    /// on its disk.
    pub fn clear_cluster_settings(&mut self, machine: usize) {
        self.machines[machine].clear_cluster_settings();
    }

    /// Gives a machine another cluster secret. Takes effect at its next start.
    pub fn set_cluster_secret(&mut self, machine: usize, secret: membership::Secret) {
        self.machines[machine].cluster_settings().secret = Some(secret);
    }

    /// Sets whether a machine is in the zone that it prefers. Takes effect at its next start.
    pub fn set_preferred(&mut self, machine: usize, is_preferred: bool) {
        self.machines[machine].cluster_settings().is_preferred = is_preferred;
    }

    /// Sets whether a machine may get a vote. Takes effect at its next start.
    pub fn set_voter(&mut self, machine: usize, is_voter: bool) {
        self.machines[machine].cluster_settings().never_votes = !is_voter;
    }

    /// Restores a backup onto the empty disk of a machine that is down.
    ///
    /// # Errors
    /// As [`host::restore_backup`].
    pub fn restore_backup(
        &mut self,
        machine: usize,
        backup: &[u8],
    ) -> Result<(), host::RestoreError> {
        let state = &mut self.machines[machine];
        let place = Location::Simulated(state.disk.clone());
        let now = state.now(self.now);
        let secret = state.cluster_settings().secret.clone();
        host::restore_backup(
            backup,
            secret.as_ref(),
            place,
            self.settings.engine,
            now,
            &mut self.rng,
        )?;
        Ok(())
    }

    /// Kills the process of a machine and gives the machine an empty disk.
    pub fn replace_disk(&mut self, machine: usize) {
        self.kill_process(machine);
        let disk = SimDisk::new(self.rng.fork());
        self.machines[machine].replace_disk(disk);
        self.machines[machine].disk_suspect = false;
        self.record(Event::DiskReplaced { machine });
    }
}
