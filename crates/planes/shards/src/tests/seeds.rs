//! Random faults. The laws hold at every step, and the cluster is healthy again once the faults
//! end.
//!
//! Each seed leaves out about half of the kinds of fault (swarm testing). With all kinds at once,
//! one fault would too often undo what another has prepared: a crash ends a lease before the late
//! answer to its request arrives.

use super::{ms, rng, secs, world::World};
use crate::{Acks, Cause, Input, Policy, Request, ShardId, StoreName};
use base::{Duration, Instant, NodeId, Rng};
use std::collections::BTreeMap;
use testkit::{Faults, seeds, seeds_are_overridden};

/// The clocks differ by up to 5 %.
const DRIFT_MAX: u64 = 50;
/// Number of faults and repairs in one run.
const STEPS: usize = 30;
/// The longest timeouts of the plane are 30 s.
const BEYOND_TIMEOUTS: Duration = secs(32);

type Action = fn(&mut World);

/// The kinds of fault, with their weights.
const FAULTS: &[(usize, Action)] = &[
    (1, World::cut_link),
    (1, World::cut_direction),
    (1, World::isolate_node),
    (1, World::delay_input),
    (1, World::disturb_messages),
    (1, World::drop_maps),
    (2, World::hold_direction),
    (2, World::hold_primary_input),
    (2, World::hold_primary_output),
    (1, World::pause_primary_and_hold_input),
    (3, World::release_parts),
    (2, World::duplicate_held),
    (1, World::outlast_timeouts),
    (1, World::disturb_proposals),
    (2, World::block_log),
    (1, World::change_leader),
    (2, World::change_voters),
    (1, World::crash_node),
    (2, World::restart_node),
    (4, World::restart_into_held),
    (1, World::restart_store),
    (1, World::pause_node),
    (1, World::stop_node),
    (1, World::hang_store),
    (1, World::slow_down_replica),
    (5, World::promote_store),
    (1, World::accept_loss),
    (3, World::request_handover),
    (3, World::hand_over_late),
    (8, World::attack_leases),
];

/// Every run has all of these.
const REPAIRS: &[Action] = &[
    World::heal_links,
    World::release_link,
    World::release_all,
    World::heal_log,
    World::start_all,
];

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

    /// The node of a primary in the committed map, or any node before there is one.
    fn any_primary_node(&mut self) -> NodeId {
        let store = self.any_store();
        let primary = self.laws.map.shard_of(store).and_then(|(_, shard)| shard.primary);
        primary.map_or(store.node, |primary| primary.store.node)
    }

    fn any_held_link(&mut self) -> Option<(NodeId, NodeId)> {
        let links: Vec<_> = self.held.keys().copied().collect();
        (!links.is_empty()).then(|| self.any_of(&links))
    }

    /// Number of writes that a crash takes from a store.
    fn any_loss(&mut self) -> usize {
        self.any_of(&[0, 0, 3, usize::MAX])
    }

    /// End of a pause, a hang or a load.
    fn any_end(&mut self) -> Instant {
        self.now.after(self.any_time(secs(6)))
    }

    fn cut_link(&mut self) {
        let (one, other) = (self.any_node(), self.any_node());
        self.cut(one, other);
    }

    fn cut_direction(&mut self) {
        let (from, to) = (self.any_node(), self.any_node());
        self.cuts.extend((from != to).then_some((from, to)));
    }

    fn isolate_node(&mut self) {
        let node = self.any_node();
        self.isolate(node);
    }

    fn delay_input(&mut self) {
        let (to, delay) = (self.any_node(), self.any_time(secs(4)));
        self.delays.extend(self.nodes.keys().map(|from| ((*from, to), delay)));
    }

    fn disturb_messages(&mut self) {
        self.message_faults = self.any_faults(secs(2));
    }

    fn drop_maps(&mut self) {
        self.drops_maps = true;
    }

    fn hold_direction(&mut self) {
        let (from, to) = (self.any_node(), self.any_node());
        self.hold(from, to);
    }

    fn hold_input(&mut self, to: NodeId) {
        for from in Vec::from_iter(self.nodes.keys().copied()) {
            self.hold(from, to);
        }
    }

    /// The voters confirm its requests, but their answers are late.
    fn hold_primary_input(&mut self) {
        let node = self.any_primary_node();
        self.hold_input(node);
    }

    /// Its requests and proposals are late.
    fn hold_primary_output(&mut self) {
        let from = self.any_primary_node();
        for to in Vec::from_iter(self.nodes.keys().copied()) {
            self.hold(from, to);
        }
    }

    /// When the node resumes, its clients overtake all news from other nodes.
    fn pause_primary_and_hold_input(&mut self) {
        let node = self.any_primary_node();
        self.hold_input(node);
        self.pause(node);
    }

    /// Each held link delivers its oldest events, and holds back the rest.
    fn release_parts(&mut self) {
        for held in self.held.values_mut() {
            let count = self.rng.below(held.len() as u64 + 1) as usize;
            for event in held.drain(..count) {
                self.events.schedule(self.now, event);
            }
        }
    }

    /// The events of one link arrive now, and again when they are released.
    fn duplicate_held(&mut self) {
        if let Some(link) = self.any_held_link() {
            self.deliver(self.held[&link].clone());
        }
    }

    fn outlast_timeouts(&mut self) {
        if !self.held.is_empty() {
            self.run(BEYOND_TIMEOUTS);
        }
    }

    fn disturb_proposals(&mut self) {
        self.proposal_faults = self.any_faults(secs(6));
    }

    fn block_log(&mut self) {
        let node = self.any_node();
        self.node(node).is_log_blocked = true;
    }

    fn change_leader(&mut self) {
        let node = self.any_node();
        self.leader = self.any_of(&[None, Some(node), Some(node)]);
    }

    fn change_voters(&mut self) {
        self.voters = (0..=self.rng.below(6)).map(|_| self.any_node()).collect();
    }

    fn crash_node(&mut self) {
        let (node, lost) = (self.any_node(), self.any_loss());
        self.crash(node, lost);
    }

    fn restart_node(&mut self) {
        let node = self.any_node();
        self.restart(node);
    }

    /// The first messages of the new run were meant for the old one.
    fn restart_into_held(&mut self) {
        if let Some(link @ (_, to)) = self.any_held_link() {
            self.restart(to);
            self.deliver(self.held[&link].clone());
        }
    }

    fn restart(&mut self, node: NodeId) {
        let lost = self.any_loss();
        self.crash(node, lost);
        // The rows of the last entries were not on disk yet.
        let kept = self.nodes[&node].rows.len().saturating_sub(self.any_of(&[0, 2, 10]));
        self.node(node).rows.truncate(kept);
        self.start(node);
    }

    fn restart_store(&mut self) {
        let (store, lost, end) = (self.any_store(), self.any_loss(), self.any_end());
        if self.is_running(store.node) {
            let (run, clock) = (self.rng.next_u64(), self.nodes[&store.node].clock);
            self.store(store).crash(lost);
            self.store(store).start(run, clock);
            self.store(store).loads_until = self.any_of(&[Instant::START, end]);
        }
    }

    fn pause(&mut self, node: NodeId) {
        if self.is_running(node) {
            self.node(node).paused_until = self.any_end();
        }
    }

    fn pause_node(&mut self) {
        let node = self.any_node();
        self.pause(node);
    }

    fn stop_node(&mut self) {
        let node = self.any_node();
        if self.is_running(node) {
            self.step(node, Input::Leave);
        }
    }

    fn hang_store(&mut self) {
        let store = self.any_store();
        self.store(store).hangs_until = self.any_end();
    }

    fn slow_down_replica(&mut self) {
        let store = self.any_store();
        self.store(store).lag = self.any_of(&[ms(0), ms(300), secs(4)]);
    }

    fn promote_store(&mut self) {
        let store = self.any_store();
        let cause = if self.rng.below(5) == 0 { Cause::Loss } else { Cause::Failover };
        self.promote(store, cause);
    }

    fn accept_loss(&mut self) {
        self.request_for_shard(Request::AcceptLoss);
    }

    fn request_handover(&mut self) {
        self.request_for_shard(|shard| Request::HandOver { shard, to: None });
    }

    /// The entry that names the successor is held back for longer than the primary waits for one.
    fn hand_over_late(&mut self) {
        let store = self.any_store();
        let Some((shard, present)) = self.laws.map.shard_of(store) else { return };
        let Some((primary, leader)) = present.primary.zip(self.leader) else { return };
        if self.is_running(primary.store.node) {
            self.hold(primary.store.node, leader);
            self.request(primary.store.node, Request::HandOver { shard, to: None });
            self.run(secs(2));
            self.release_all();
        }
    }

    fn request_for_shard(&mut self, request: impl FnOnce(ShardId) -> Request) {
        let (node, store) = (self.any_node(), self.any_store());
        if let Some((shard, _)) = self.laws.map.shard_of(store).filter(|_| self.is_running(node)) {
            self.request(node, request(shard));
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

    fn release_link(&mut self) {
        if let Some(held) = self.any_held_link().and_then(|link| self.held.remove(&link)) {
            self.deliver(held);
        }
    }

    fn release_all(&mut self) {
        while !self.held.is_empty() {
            self.release_link();
        }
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

/// Chooses the faults of one run. Each appears as often as its weight.
fn choose_faults(rng: &mut Rng) -> Vec<Action> {
    let chosen = FAULTS.iter().filter(|_| rng.below(2) == 0);
    chosen.flat_map(|(weight, fault)| std::iter::repeat_n(*fault, *weight)).collect()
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
    let faults = choose_faults(&mut rng);
    for _ in 0..STEPS {
        let is_repair = faults.is_empty() || rng.below(3) == 0;
        let action = world.any_of(if is_repair { REPAIRS } else { &faults });
        action(&mut world);
        world.run(ms([0, 30, 300, 1500, 4000][rng.below(5) as usize]));
    }
    world.heal_links();
    world.release_all();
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
