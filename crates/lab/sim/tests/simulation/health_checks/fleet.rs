//! Persistent instances of the service `db`, and a checker that compares their listed health with
//! the truth.

use crate::three_nodes::{call, secs};
use base::{Duration, Instant};
use http::{Method, StatusCode};
use sim::{CheckFailure, Fault, NetworkFault, World, WorldSettings, seeded};
use std::{collections::BTreeMap, ops::Range};

/// Enough instances that each node is likely to check some.
pub const PORTS: Range<u16> = 1..25;
const LOOK_INTERVAL: Duration = Duration::from_millis(100);
/// Time in which a death or a recovery must be listed, even if the checking node fails meanwhile.
pub const DETECTION_TIME: Duration = Duration::from_secs(45);

pub struct Fleet {
    pub world: World,
    machines: usize,
    /// Whether each instance is alive, and the time from which the lists must say so.
    truth: BTreeMap<u16, (bool, Instant)>,
}

impl Fleet {
    pub fn new(seed: u64, machines: usize) -> Self {
        println!("seed {seed}, {machines} nodes");
        let mut world = World::cluster(seeded(seed), machines, WorldSettings::default(), false);
        assert!(world.run_until(secs(30), World::is_ready));
        world.run(secs(5));
        for port in PORTS {
            let query = format!("serviceName=db&ip=127.9.0.1&port={port}&ephemeral=false");
            let path = format!("/nacos/v1/ns/instance?{query}");
            let reply = world.request(0, Method::POST, &path, secs(5)).expect("a reply");
            assert_eq!(reply.status, StatusCode::OK, "{}", reply.text);
        }
        // The intervals of the checks shrink to their minimum.
        world.run(secs(30));
        let truth = PORTS.map(|port| (port, (true, world.now()))).collect();
        Self { world, machines, truth }
    }

    pub fn all(&self) -> Vec<usize> {
        (0..self.machines).collect()
    }

    pub fn kill(&mut self, ports: Range<u16>, failure: CheckFailure) {
        for port in ports {
            self.world.kill_instances(port, failure);
            self.truth.insert(port, (false, self.world.now().after(DETECTION_TIME)));
        }
    }

    pub fn revive(&mut self, ports: Range<u16>) {
        for port in ports {
            self.world.revive_instances(port);
            self.truth.insert(port, (true, self.world.now().after(DETECTION_TIME)));
        }
    }

    pub fn block_checks(&mut self, machines: &[usize], failure: CheckFailure) {
        for machine in machines {
            self.world.inject_network(NetworkFault::BlockChecks(*machine, failure));
        }
    }

    pub fn restart(&mut self, machine: usize) {
        self.world.plan_on(machine, self.world.now(), Fault::Kill);
    }

    /// Lets time pass. These machines must list the true health of each instance that has not
    /// changed recently.
    #[track_caller]
    pub fn assert_truthful(&mut self, machines: &[usize], time: Duration) {
        let end = self.world.now().after(time);
        while self.world.now() < end {
            self.world.run(LOOK_INTERVAL);
            let now = self.world.now();
            let mut wrong = self.wrong(machines);
            wrong.retain(|(_, port)| self.truth[port].1 <= now);
            assert!(wrong.is_empty(), "{now}: wrong health at (machine, port) {wrong:?}");
        }
        assert_eq!(self.world.violations(), [""; 0]);
    }

    /// Waits until these machines list the true health of all instances.
    #[track_caller]
    pub fn assert_settles(&mut self, what: &str, machines: &[usize], limit: Duration) {
        let began = self.world.now();
        while let [first, ..] = self.wrong(machines)[..] {
            assert!(self.world.now().since(began) < limit, "{what}: (machine, port) {first:?}");
            self.world.run(LOOK_INTERVAL);
        }
        println!("{what}: {:.1?}", self.world.now().since(began));
    }

    /// The nodes that the warning `instances-unreachable` of a machine names.
    pub fn warned_nodes(&mut self, machine: usize) -> Vec<String> {
        let warnings = call(&mut self.world, machine, Method::GET, "/v1/warnings", "");
        let items = warnings["items"].as_array().expect("a list").iter();
        let items = items.filter(|item| item["kind"] == "instances-unreachable");
        items.map(|item| item["nodes"][0].as_str().expect("a name").to_owned()).collect()
    }

    /// Each machine and port whose listed health is not the true one.
    fn wrong(&mut self, machines: &[usize]) -> Vec<(usize, u16)> {
        let mut wrong = Vec::new();
        for &machine in machines {
            if !self.world.serves(machine) {
                continue;
            }
            let path = "/nacos/v1/ns/instance/list?serviceName=db&healthyOnly=true";
            let list = call(&mut self.world, machine, Method::GET, path, "");
            let healthy = list["hosts"].as_array().expect("a list");
            for (&port, &(is_alive, _)) in &self.truth {
                if healthy.iter().any(|host| host["port"] == port) != is_alive {
                    wrong.push((machine, port));
                }
            }
        }
        wrong
    }
}
