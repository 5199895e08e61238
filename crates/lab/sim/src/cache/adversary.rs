//! Draws the random faults of the cache.
//!
//! A failover goes wrong only if several faults meet in one shard within milliseconds. Three things
//! make that likely:
//!
//! * Each seed leaves out some kinds of fault (swarm testing), so that no kind hides another.
//! * Faults prefer the shard of the latest planned failover.
//! * A fault often waits for a [`Milestone`] of a failover.
//!
//! TCP neither duplicates nor reorders, so only the operator repeats a request.

use super::{DirectoryFault, NODE_TIMEOUT, Suspension, process::Thread};
use crate::{Endpoint, Fault, NetworkFault, world::World};
use base::Duration;
use storage::Survivors;

/// Longer than a planned failover may take.
const MILESTONE_WAIT_MAX: Duration = Duration::from_secs(6);
/// Time for which a resumed machine hears only its clients.
const OVERTAKING_TIME: Duration = Duration::from_millis(300);
const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);

/// A step of a failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Milestone {
    /// A primary pauses for a planned failover.
    Pause,
    Vote,
    Promotion,
    /// The pause has ended, so another planned failover is a repetition.
    Resumption,
}

const MILESTONES: [Milestone; 4] =
    [Milestone::Pause, Milestone::Vote, Milestone::Promotion, Milestone::Resumption];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    PowerLoss,
    Stop,
    Restart,
    /// Cuts both directions between two machines for a while.
    Stall,
    /// Cuts one direction until the network is healed.
    Hold,
    /// Adds latency to one direction.
    Delay,
    /// Delivers some of the messages that the latest `Hold` holds back.
    Release,
    Split,
    Heal,
    Suspend(Suspension),
    /// Pauses a machine. When it resumes, its clients reach it before the other machines do.
    Overtake,
    HangStore,
    StallDisk,
    DiskError,
    Rewrite,
    PlannedFailover,
}

/// All kinds of fault, with their weights.
const KINDS: [(Kind, usize); 17] = [
    (Kind::PowerLoss, 2),
    (Kind::Stop, 1),
    (Kind::Restart, 2),
    (Kind::Stall, 1),
    (Kind::Hold, 3),
    (Kind::Delay, 1),
    (Kind::Release, 1),
    (Kind::Split, 2),
    (Kind::Heal, 3),
    (Kind::Suspend(Suspension::BeforeConfirmation), 1),
    (Kind::Suspend(Suspension::AfterConfirmation), 1),
    (Kind::Overtake, 1),
    (Kind::HangStore, 1),
    (Kind::StallDisk, 2),
    (Kind::DiskError, 1),
    (Kind::Rewrite, 1),
    (Kind::PlannedFailover, 4),
];

pub(super) struct Adversary {
    /// The kinds of fault of this seed, each as often as its weight says.
    kinds: Vec<Kind>,
    /// The store that has received the latest `CLUSTER FAILOVER`, and its primary at that time.
    target: [usize; 2],
    /// The direction of the latest `Hold`.
    held: Option<(Endpoint, Endpoint)>,
}

impl World {
    pub(super) fn draw_adversary(&mut self) -> Adversary {
        // Without repairs, the first partition would last for the whole run.
        let chosen = KINDS.iter().filter(|(kind, _)| *kind == Kind::Heal || self.rng.below(3) > 0);
        let kinds = chosen.flat_map(|(kind, weight)| vec![*kind; *weight]).collect();
        self.trace.line(self.now, format_args!("faults {kinds:?}"));
        let store = self.random_index(self.cache.stores.len());
        Adversary { kinds, target: self.shard_pair(store), held: None }
    }

    /// Injects one fault, and runs until the next one is due.
    pub(super) fn inject_cache_fault(&mut self, adversary: &mut Adversary) {
        let kind = adversary.kinds[self.random_index(adversary.kinds.len())];
        let store = self.draw_store(adversary);
        if self.cache.stores[store].process.is_some() {
            self.inject_kind(kind, store, adversary);
        } else {
            self.power_on(self.cache.stores[store].machine);
        }
        if kind == Kind::PlannedFailover || self.rng.below(8) == 0 {
            self.await_milestone();
        } else {
            let pause = self.random_up_to(NODE_TIMEOUT * 2);
            self.run(pause);
        }
    }

    fn await_milestone(&mut self) {
        // The mode `auto` has no other milestone.
        let count = MILESTONES.len();
        let milestone = if self.is_auto() {
            Milestone::Promotion
        } else {
            MILESTONES[self.random_index(count)]
        };
        self.cache.milestone = None;
        self.run_until(MILESTONE_WAIT_MAX, |world| world.cache.milestone == Some(milestone));
    }

    fn inject_kind(&mut self, kind: Kind, store: usize, adversary: &mut Adversary) {
        let machine = self.cache.stores[store].machine;
        let from = Endpoint::Machine(machine);
        let to = Endpoint::Machine(self.draw_other_machine(machine, adversary));
        let time = self.random_up_to(NODE_TIMEOUT * 3);
        match kind {
            Kind::PowerLoss => self.stop_machine(machine, POWER_LOSS),
            Kind::Stop => self.stop_somehow(machine),
            Kind::Restart => self.restart_somehow(machine),
            Kind::Stall => self.inject_network(NetworkFault::Stall(from, to, time)),
            Kind::Hold => {
                adversary.held = Some((from, to));
                self.inject_network(NetworkFault::Cut(from, to));
            }
            Kind::Delay => self.inject_network(NetworkFault::Slow(from, to, (time, time))),
            Kind::Release => {
                let (from, to) = adversary.held.unwrap_or((from, to));
                let count = 1 + self.random_index(8);
                self.inject_network(NetworkFault::ReleaseSome(from, to, count));
            }
            Kind::Split => self.split_somehow(),
            Kind::Heal => self.heal_network(),
            Kind::Suspend(moment) => self.suspend_store(store, moment, time),
            Kind::Overtake => self.let_clients_overtake(machine, time),
            Kind::HangStore => self.hang(store, Thread::Store, time),
            Kind::StallDisk => self.stall_store_disk(store, time),
            Kind::DiskError => self.plan_disk_error(store),
            Kind::Rewrite => self.command_store(store, "BGREWRITEAOF"),
            Kind::PlannedFailover => {
                adversary.target = self.shard_pair(store);
                self.command_store(adversary.target[0], "CLUSTER FAILOVER");
            }
        }
    }

    /// A replica and its primary, one of which is `store`. Without a partner, `store` is both.
    fn shard_pair(&self, store: usize) -> [usize; 2] {
        let mut replicas =
            (0..self.cache.stores.len()).filter(|it| self.primary_of(*it) == Some(store));
        match self.primary_of(store) {
            Some(primary) => [store, primary],
            None => [replicas.next().unwrap_or(store), store],
        }
    }

    /// A random store. Half of the draws go to the target.
    fn draw_store(&mut self, adversary: &Adversary) -> usize {
        let any = self.random_index(self.cache.stores.len());
        adversary.target.get(self.random_index(4)).copied().unwrap_or(any)
    }

    fn draw_other_machine(&mut self, machine: usize, adversary: &Adversary) -> usize {
        let store = self.draw_store(adversary);
        let other = self.cache.stores[store].machine;
        if other == machine { (machine + 1) % self.machines.len() } else { other }
    }

    fn stop_somehow(&mut self, machine: usize) {
        match self.rng.below(3) {
            0 if self.cache.layout.auto.is_some() => self.stop_in_order(machine),
            1 => self.stop_machine(machine, Fault::Kill),
            _ => self.stop_machine(machine, Fault::Stop),
        }
    }

    fn restart_somehow(&mut self, machine: usize) {
        let fault = if self.rng.below(2) == 0 { Fault::Kill } else { POWER_LOSS };
        self.stop_machine(machine, fault);
        self.power_on(machine);
    }

    fn split_somehow(&mut self) {
        let bits = self.rng.next_u64();
        let mut sides = (0..64).map(|bit| bits >> bit & 1 == 0);
        self.heal_network();
        self.split_cache(|_| sides.next() == Some(true));
    }

    fn let_clients_overtake(&mut self, machine: usize, pause: Duration) {
        let mended = self.now.after(pause + OVERTAKING_TIME);
        let to = Endpoint::Machine(machine);
        for from in (0..self.machines.len()).filter(|it| *it != machine).map(Endpoint::Machine) {
            self.inject_network(NetworkFault::Cut(from, to));
            self.plan_network(mended, NetworkFault::Mend(from, to));
        }
        self.inject(machine, Fault::Pause(pause));
    }

    fn plan_disk_error(&mut self, store: usize) {
        self.trace.line(self.now, format_args!("s{store} gets a disk error"));
        let directory = &self.cache.stores[store].directory;
        directory.fail_at(directory.operations() + 1 + self.rng.below(4), DirectoryFault::Error);
    }

    fn random_index(&mut self, len: usize) -> usize {
        self.rng.below(len as u64) as usize
    }
}
