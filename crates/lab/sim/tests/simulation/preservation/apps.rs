//! Providers of the service `orders`, and the lists that their callers get.

use crate::three_nodes::{call, secs};
use base::{Duration, Rng};
use http::Method;
use sim::{Endpoint, Fault, NetworkFault, PlantedBug, World, WorldSettings, seeded};
use std::collections::{BTreeMap, BTreeSet};

const LOOK_INTERVAL: Duration = Duration::from_millis(250);
const LOOKS_PER_BEAT: u64 = 20;
/// After one more to the minority, the majority would hear nothing for 30 s: the exception to R5.
const BEATS_IN_A_ROW_MAX: u8 = 4;

pub struct Apps {
    pub world: World,
    /// The port of each HTTP provider, with the machines among which it picks one for each
    /// heartbeat.
    pub beating: BTreeMap<u16, Vec<usize>>,
    /// A machine that gets at most [`BEATS_IN_A_ROW_MAX`] heartbeats of a provider in a row.
    pub minority: Option<usize>,
    /// For each port, the number of its latest heartbeats that all went to `minority`.
    streaks: BTreeMap<u16, u8>,
    machines: usize,
    looks: u64,
    rng: Rng,
}

impl Apps {
    pub fn new(seed: u64, machines: usize, planted: Option<PlantedBug>) -> Self {
        let settings = WorldSettings { planted, ..WorldSettings::default() };
        let mut world = World::cluster(seeded(seed), machines, settings, false);
        assert!(world.run_until(secs(30), World::is_ready));
        world.run(secs(15));
        let (beating, streaks) = Default::default();
        Self { world, beating, minority: None, streaks, machines, looks: 0, rng: seeded(seed) }
    }

    /// Starts a provider with a gRPC connection. Returns the number of its client.
    pub fn connect(&mut self, machine: usize) -> usize {
        let client = self.world.add_manual_client(vec![machine], &["orders"]);
        self.world.register(client, "orders");
        self.pass(8);
        client
    }

    /// Starts a provider that knows all machines, and tries the `nth` first.
    pub fn provide(&mut self, nth: usize, service: &str) -> usize {
        let machines = (nth..nth + self.machines).map(|it| it % self.machines).collect();
        let client = self.world.add_manual_client(machines, &[service]);
        self.world.register(client, service);
        self.pass(1);
        client
    }

    /// Mends the links between the machines, but not those of clients.
    pub fn mend_partition(&mut self) {
        for from in (0..self.machines).map(Endpoint::Machine) {
            for to in (0..self.machines).map(Endpoint::Machine) {
                self.world.inject_network(NetworkFault::Mend(from, to));
            }
        }
    }

    /// Starts providers that send HTTP heartbeats, at the ports from 1 on.
    pub fn start_beating(&mut self, count: u16, machines: &[usize]) {
        for port in 1..=count {
            self.http(machines[0], Method::POST, "instance", port);
            self.beating.insert(port, machines.to_vec());
        }
        self.pass(8);
    }

    pub fn http(&mut self, machine: usize, method: Method, path: &str, port: u16) {
        let path = format!("/nacos/v1/ns/{path}?serviceName=orders&ip=10.9.0.1&port={port}");
        self.world.request(machine, method, &path, secs(5));
    }

    /// The addresses that a caller at this machine may use.
    pub fn healthy(&mut self, machine: usize) -> BTreeSet<String> {
        self.healthy_of("orders", machine)
    }

    fn healthy_of(&mut self, service: &str, machine: usize) -> BTreeSet<String> {
        let path = format!("/nacos/v1/ns/instance/list?serviceName={service}&healthyOnly=true");
        let list = call(&mut self.world, machine, Method::GET, &path, "");
        let hosts = list["hosts"].as_array().expect("a list").iter();
        hosts
            .map(|host| format!("{}:{}", host["ip"].as_str().expect("text"), host["port"]))
            .collect()
    }

    /// The number of healthy instances at each running machine.
    pub fn counts(&mut self) -> Vec<usize> {
        self.counts_of("orders")
    }

    pub fn counts_of(&mut self, service: &str) -> Vec<usize> {
        let running: Vec<usize> = (0..self.machines).filter(|it| self.world.serves(*it)).collect();
        running.into_iter().map(|machine| self.healthy_of(service, machine).len()).collect()
    }

    pub fn pass(&mut self, seconds: u64) {
        self.holds_for(seconds, |_| true);
    }

    /// Lets time pass, and returns whether a condition has held all the time.
    pub fn holds_for(
        &mut self,
        seconds: u64,
        mut condition: impl FnMut(&mut Self) -> bool,
    ) -> bool {
        let end = self.world.now().after(secs(seconds));
        while self.world.now() < end {
            self.world.run(LOOK_INTERVAL);
            self.looks += 1;
            if self.looks.is_multiple_of(LOOKS_PER_BEAT) {
                for (port, machines) in self.beating.clone() {
                    let machine = self.pick(port, &machines);
                    self.http(machine, Method::PUT, "instance/beat", port);
                }
            }
            assert_eq!(self.world.violations(), [""; 0]);
            if !condition(self) {
                println!("{}: {:?}", self.world.now(), self.counts());
                return false;
            }
        }
        true
    }

    /// The machine for the next heartbeat of a provider.
    fn pick(&mut self, port: u16, machines: &[usize]) -> usize {
        let index = self.rng.below(machines.len() as u64) as usize;
        let streak = self.streaks.entry(port).or_default();
        let is_too_often = Some(machines[index]) == self.minority && *streak == BEATS_IN_A_ROW_MAX;
        let machine = machines[(index + usize::from(is_too_often)) % machines.len()];
        *streak = if Some(machine) == self.minority { *streak + 1 } else { 0 };
        machine
    }

    pub fn keeps(&mut self, seconds: u64, counts: &[usize]) -> bool {
        self.holds_for(seconds, |apps| apps.counts() == counts)
    }

    pub fn stop(&mut self, machine: usize, fault: Fault) {
        self.world.stay_down(machine);
        self.world.plan_on(machine, self.world.now(), fault);
        self.pass(3);
    }

    pub fn restart(&mut self, machine: usize) {
        self.stop(machine, Fault::Kill);
        self.world.power_on(machine);
        assert!(!self.holds_for(30, |apps| !apps.world.serves(machine)), "it serves again");
    }
}
