//! Random faults. The laws hold at every step, and the cluster is healthy again once the faults
//! end.

use super::{ms, rng, secs, world::World};
use crate::{Acks, Cause, Input, Policy, Request, StoreName};
use base::{Duration, Instant, NodeId};
use std::collections::BTreeMap;
use testkit::{Faults, seeds, seeds_are_overridden};

/// The clocks differ by up to 5 %.
const DRIFT_MAX: u64 = 50;
const FAULTS: usize = 30;

impl World {
    fn any_node(&mut self) -> NodeId {
        NodeId(1 + self.rng.below(self.nodes.len() as u64))
    }

    fn any_store(&mut self) -> StoreName {
        let at = self.rng.below(self.stores.len() as u64);
        *self.stores.keys().nth(at as usize).unwrap()
    }

    fn any_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len() as u64) as usize]
    }

    fn any_time(&mut self, max: Duration) -> Duration {
        ms(self.rng.below(max.as_millis() as u64))
    }

    fn any_faults(&mut self, delay_max: Duration) -> Faults {
        Faults {
            lost_per_mille: self.any_of(&[0, 50, 300]),
            doubled_per_mille: self.any_of(&[0, 200]),
            delay_min: ms(1),
            delay_max: self.any_of(&[ms(2), ms(100), delay_max]),
        }
    }

    fn disturb_links(&mut self) {
        let (one, other) = (self.any_node(), self.any_node());
        match self.rng.below(9) {
            0 => self.cut(one, other),
            1 => self.cuts.extend((one != other).then_some((one, other))),
            2 => self.isolate(one),
            3 => {
                let delay = self.any_time(secs(4));
                self.delays.extend(self.nodes.keys().map(|from| ((*from, one), delay)));
            }
            4 => self.message_faults = self.any_faults(secs(2)),
            5 => self.drops_maps ^= true,
            _ => self.heal_links(),
        }
    }

    fn disturb_log(&mut self) {
        let node = self.any_node();
        match self.rng.below(6) {
            0 => self.proposal_faults = self.any_faults(secs(6)),
            1 => self.node(node).is_log_blocked = true,
            2 => self.leader = self.any_of(&[None, Some(node), Some(node)]),
            3 => self.voters = (0..=self.rng.below(6)).map(|_| self.any_node()).collect(),
            _ => self.heal_log(),
        }
    }

    fn disturb_processes(&mut self) {
        let (node, store) = (self.any_node(), self.any_store());
        let (until, lost) =
            (self.now.after(self.any_time(secs(6))), self.any_of(&[0, 0, 3, usize::MAX]));
        match self.rng.below(10) {
            0 => self.crash(node, lost),
            1 | 2 => {
                self.crash(node, lost);
                // The rows of the last entries were not on disk yet.
                let kept = self.nodes[&node].rows.len().saturating_sub(self.any_of(&[0, 2, 10]));
                self.node(node).rows.truncate(kept);
                self.start(node);
            }
            3 if self.is_running(store.node) => {
                let (run, clock) = (self.rng.next_u64(), self.nodes[&store.node].clock);
                let loads_until = self.any_of(&[Instant::START, until]);
                self.store(store).crash(lost);
                self.store(store).start(run, clock);
                self.store(store).loads_until = loads_until;
            }
            4 if self.is_running(node) => self.node(node).paused_until = until,
            5 if self.is_running(node) => self.step(node, Input::Leave),
            6 => self.store(store).hangs_until = until,
            7 => self.store(store).lag = self.any_of(&[ms(0), ms(300), secs(4)]),
            _ => self.start_all(),
        }
    }

    fn disturb_primaries(&mut self) {
        let (node, store) = (self.any_node(), self.any_store());
        let Some((shard, _)) = self.laws.map.shard_of(store) else { return };
        match self.rng.below(10) {
            0 => self.promote(store, Cause::Loss),
            1..=4 => self.promote(store, Cause::Failover),
            _ if !self.is_running(node) => {}
            5 => self.request(node, Request::AcceptLoss(shard)),
            _ => self.request(node, Request::HandOver { shard, to: None }),
        }
    }

    /// Splits the cluster, and names a new primary at about the same time as a change of the voters
    /// or a restart.
    fn attack_leases(&mut self) {
        let (node, store) = (self.any_node(), self.any_store());
        let (side, ids) = (self.rng.next_u64(), self.nodes.keys().copied());
        let links = ids.clone().flat_map(|from| ids.clone().map(move |to| (from, to)));
        self.cuts = links.filter(|(from, to)| side >> from.0 & 1 != side >> to.0 & 1).collect();
        self.leader = Some(store.node);
        match self.rng.below(3) {
            0 => self.voters = (0..=self.rng.below(3)).map(|_| self.any_node()).collect(),
            1 => {
                self.crash(node, 0);
                self.start(node);
            }
            _ => {}
        }
        self.promote(store, Cause::Loss);
    }

    fn heal_links(&mut self) {
        self.message_faults = Faults::none(ms(1));
        self.drops_maps = false;
        self.cuts.clear();
        self.delays.clear();
    }

    fn heal_log(&mut self) {
        self.leader = Some(self.any_node());
        self.proposal_faults = Faults::none(ms(5));
        self.nodes.values_mut().for_each(|node| node.is_log_blocked = false);
    }

    fn start_all(&mut self) {
        let down = self.nodes.iter().filter(|(_, node)| node.plane.is_none()).map(|(id, _)| *id);
        down.collect::<Vec<_>>().into_iter().for_each(|id| self.start(id));
    }
}

fn run(seed: u64) -> World {
    let mut rng = rng(!seed);
    let mut stores: Vec<u8> =
        (0..=seed % 6).map(|_| [0, 1, 1, 1, 2][rng.below(5) as usize]).collect();
    stores[0] = stores[0].max(1);
    let policy = Policy {
        balance: crate::Balance::Off,
        replicas: 1 + rng.below(2) as u8,
        acks: [Acks::Primary, Acks::Replica, Acks::Replica][rng.below(3) as usize],
        replace_after: [secs(2), secs(600)][rng.below(2) as usize],
        is_single: false,
    };
    let mut world = World::new(seed, &stores, policy, DRIFT_MAX);
    world.run(secs(rng.below(5)));
    for _ in 0..FAULTS {
        // A third of the runs concentrate on the leases.
        match rng.below(if (seed / 6).is_multiple_of(3) { 12 } else { 4 }) {
            0 => world.disturb_links(),
            1 => world.disturb_log(),
            2 => world.disturb_processes(),
            3 => world.disturb_primaries(),
            4..=7 => world.attack_leases(),
            _ => world.heal_links(),
        }
        world.run(ms([0, 30, 300, 1500, 4000][rng.below(5) as usize]));
    }
    world.heal_links();
    world.heal_log();
    world.stores.values_mut().for_each(|store| store.lag = Duration::ZERO);
    // Pauses end, late entries arrive, and stopping nodes stop.
    world.run(secs(9));
    world.start_all();
    world.settle();
    world
}

/// Also checks that the runs are not idle: each cause of a new primary leads to acknowledged
/// writes.
fn run_all(seeds: impl Iterator<Item = u64>) {
    let mut counts = BTreeMap::<String, usize>::new();
    for world in seeds.map(run) {
        for (epoch, _) in world.laws.epochs.iter().filter(|(_, write)| write.is_some()) {
            *counts.entry(format!("{:?}", world.laws.primaries[epoch].cause)).or_default() += 1;
        }
    }
    println!("epochs with acknowledged writes: {counts:?}");
    assert!(
        seeds_are_overridden() || !testkit::runs_all_cases() || counts.len() == 4,
        "a cause is missing: {counts:?}"
    );
}

#[test]
fn laws_hold_under_random_faults() {
    run_all(seeds(0..testkit::cases(3, 24)));
}

#[test]
#[ignore = "takes minutes"]
fn laws_hold_for_many_seeds() {
    run_all(seeds(24..3000));
}

#[test]
fn same_seed_gives_same_log() {
    assert_eq!(run(2).log, run(2).log);
}
