//! Random faults, drawn from a seed.

use crate::{
    machine::{Machine, NODE_TIMEOUT},
    turn::Step,
    world::World,
};
use base::Duration;

/// Time in which the cluster must work again after the last fault.
const REPAIR_TIME_MAX: Duration = Duration::from_secs(60);

impl World {
    /// Injects `count` random faults over time, then repairs everything and waits until the cluster works again.
    pub fn survive_faults(&mut self, count: usize) {
        for _ in 0..count {
            self.cause_fault();
            let pause = self.random(NODE_TIMEOUT * 3);
            self.pass(pause);
        }
        self.log(format_args!("repair everything"));
        self.cuts.heal();
        for machine in 0..self.machines.len() {
            if self.machines[machine].process.is_none() {
                self.start(machine);
            }
        }
        let repaired = self.now;
        self.pass_until(REPAIR_TIME_MAX, World::is_settled);
        self.pass_until(REPAIR_TIME_MAX, |world| world.laws.all_keys_written_since(repaired));
        let epochs = self.epochs();
        let epochs_max = 2 * (self.machines.len() + self.laws.promotions.len() + count) as u64;
        assert!(epochs <= epochs_max, "{epochs} epochs");
    }

    fn epochs(&mut self) -> u64 {
        self.process(0).bus.step(|bus| bus.info().current_epoch)
    }

    /// Runs [`Self::check_all`], and prints the totals of the run.
    pub fn check_and_print(&mut self, name: &str) -> usize {
        let (lost, epochs, shards) = (self.check_all(), self.epochs(), self.machines.len() / 2);
        let laws = &self.laws;
        println!(
            "{name}: {shards}+{shards} stores, {} writes confirmed, {lost} lost above the offset of the promoted replica, \
             {} forced failovers, {} writes confirmed by a replaced store, {epochs} epochs",
            laws.confirmed(),
            laws.forced_failovers,
            laws.contradictions,
        );
        lost
    }

    /// Suspends random stores in the middle of their turns, for longer than a write lease lasts.
    pub fn survive_pauses(&mut self, count: usize) {
        for _ in 0..count {
            let machine = self.rng.below(self.machines.len() as u64) as usize;
            let step = [Step::Write, Step::Confirm][self.rng.below(2) as usize];
            let duration = NODE_TIMEOUT * 2 + self.random(NODE_TIMEOUT);
            self.machines[machine].stops_at = Some((step, duration));
            self.pass(NODE_TIMEOUT * 4);
        }
        self.survive_faults(0);
    }

    fn cause_fault(&mut self) {
        let machines = self.machines.len();
        let machine = self.rng.below(machines as u64) as usize;
        let is_running = self.machines[machine].process.is_some();
        let time = self.random(NODE_TIMEOUT * 3);
        match self.rng.below(13) {
            0..=2 if is_running => {
                let is_power_failure = self.rng.below(2) == 0;
                self.log(format_args!("kill {machine} is_power_failure={is_power_failure}"));
                self.kill(machine, is_power_failure);
            }
            0..=2 => {
                self.log(format_args!("start {machine}"));
                self.start(machine);
            }
            3 => {
                let other = self.rng.below(machines as u64) as usize;
                self.log(format_args!("cut {machine} from {other}"));
                self.cuts.cut(machine, [other]);
            }
            4 | 5 => {
                let (sides, nodes) = (self.rng.next_u64(), machines + self.clients.len());
                self.log(format_args!("cut {:b}", sides % (1 << nodes)));
                self.cuts.split(nodes, |node| sides >> node & 1 == 0);
            }
            6 | 7 => {
                self.log(format_args!("heal"));
                self.cuts.heal();
            }
            8 | 9 if is_running => {
                let steps = [Step::Begin, Step::Receive, Step::Write, Step::Confirm, Step::Send];
                let step = steps[self.rng.below(steps.len() as u64) as usize];
                self.log(format_args!("stop {machine} before {step:?} for {time:?}"));
                self.machines[machine].stops_at = Some((step, time));
            }
            10 if is_running => {
                self.log(format_args!("stop the store of {machine} for {time:?}"));
                self.machines[machine].store_stopped_until = self.now.after(time);
            }
            11 if is_running => {
                self.log(format_args!("planned failover to {machine}"));
                self.process(machine).order = Some("CLUSTER FAILOVER\r\n");
            }
            _ => {}
        }
    }

    /// Whether all stores agree on roles and slots, and serve clients.
    pub fn is_settled(&mut self) -> bool {
        let mut views = self.machines.iter().filter_map(|it| it.process.as_ref()).map(|process| {
            process.bus.step(|bus| {
                let nodes = bus.nodes().into_iter();
                let facts =
                    nodes.map(|node| (node.id, node.primary, node.slots, node.config_epoch));
                (bus.info().cluster_ok, facts.collect::<Vec<_>>())
            })
        });
        let first = views.next().expect("a process runs");
        first.0 && views.all(|view| view == first)
    }

    /// Number of the machine that runs this machine's primary; `None` unless this machine runs a replica.
    fn primary_of(&self, machine: &Machine) -> Option<usize> {
        let id = |machine: &Machine| machine.process.as_ref().map(|it| it.bus.step(|bus| bus.id()));
        let process = machine.process.as_ref()?;
        let primary = process.bus.step(|bus| bus.slot_map().primary)?;
        self.machines.iter().position(|other| id(other) == Some(primary))
    }

    /// Ends all writes, and compares all stores. Returns the number of lost writes.
    pub fn check_all(&mut self) -> usize {
        self.has_ended = true;
        self.pass(Duration::from_secs(2));
        self.pass_until(REPAIR_TIME_MAX, World::is_replicated);
        let mut kept = std::collections::BTreeSet::new();
        for machine in 0..self.machines.len() {
            let primary = self.primary_of(&self.machines[machine]);
            let content = self.process(machine).content();
            let position = &self.machines[machine].disk.position;
            self.laws.check_content(machine, position, &content);
            if let Some(primary) = primary {
                let expected = self.process(primary).content();
                assert_eq!(
                    content, expected,
                    "machine {machine} differs from its primary {primary}"
                );
            } else {
                kept.extend(content.into_values().flatten());
            }
        }
        let ledger = self.clients.iter().flat_map(|client| &client.ledger);
        ledger.filter(|write| !kept.contains(&write.number)).count()
    }

    fn is_replicated(&mut self) -> bool {
        (0..self.machines.len()).all(|machine| {
            let status = |machine: usize| {
                self.machines[machine].process.as_ref().map(|it| it.clients.replication())
            };
            let Some(primary) = self.primary_of(&self.machines[machine]) else { return true };
            let (replica, primary) = (status(machine), status(primary));
            replica.is_some_and(|it| it.has_synced && it.is_replica)
                && replica.map(|it| it.offset) == primary.map(|it| it.offset)
        })
    }
}
