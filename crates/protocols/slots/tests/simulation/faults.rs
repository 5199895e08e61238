//! An adversary that draws faults from a seed.
//!
//! A failover goes wrong only if several faults meet in one shard within milliseconds. Four things
//! make that likely:
//!
//! * Each seed uses only some kinds of fault (swarm testing), so that no kind hides another.
//! * Faults prefer the stores of one shard, the *target*.
//! * A fault often waits for a [`Milestone`] of a failover.
//! * A *trap* holds a direction from the moment at which it carries a milestone.
//!
//! TCP neither duplicates nor reorders, so only the operator repeats a request.

use super::host::Host;
use super::world::World;
use base::{Duration, Rng};
use slots::{Command, FailoverMode, HEADER_BYTES, MessageFlags, SLOTS, SlotChange, SlotSet};

/// Longer than the pause of a planned failover, the longest time that does not depend on the node
/// timeout.
const LONG_TIME: Duration = Duration::from_secs(12);
/// Longer than a planned failover may take.
const ATTEMPT_TIME: Duration = Duration::from_secs(6);
/// Maximum number of faults before everything is repaired.
const FAULTS_PER_ROUND_MAX: u64 = 6;

/// A message that advances a failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Milestone {
    PauseRequest,
    Pause,
    VoteRequest,
    Vote,
    /// The claim of the winner, or an `UPDATE`.
    Result,
}

const MILESTONES: [Milestone; 5] = [
    Milestone::PauseRequest,
    Milestone::Pause,
    Milestone::VoteRequest,
    Milestone::Vote,
    Milestone::Result,
];

impl Milestone {
    /// Classifies a frame without decoding it. Bytes 12 and 13 contain the message type, and the
    /// header ends with the flags.
    pub fn of_frame(frame: &[u8], is_from_winner: bool) -> Option<Self> {
        let flags = MessageFlags([frame[HEADER_BYTES - 3], 0, 0]);
        match frame[13] {
            5 => Some(Self::VoteRequest),
            6 => Some(Self::Vote),
            7 => Some(Self::Result),
            8 => Some(Self::PauseRequest),
            _ if is_from_winner => Some(Self::Result),
            _ => flags.all(MessageFlags::PAUSED).then_some(Self::Pause),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Kill,
    Restart,
    /// Suspends a process.
    Stop,
    HangStore,
    /// Holds one direction until the network is healed.
    Hold,
    /// Like `Hold`, for one of the two connections. The other one overtakes it.
    HoldConnection,
    /// Adds latency to one direction.
    Delay,
    /// Delivers some of the frames that are held or delayed.
    Release,
    Isolate,
    /// Divides the hosts into two sides, and holds both directions between them.
    Split,
    /// Like `Split`, for one direction.
    HoldSide,
    Heal,
    PlannedFailover,
    /// Moves up to two slots from one primary to another.
    MoveSlots,
}

const FAULTS: [Fault; 13] = [
    Fault::Kill,
    Fault::Restart,
    Fault::Stop,
    Fault::HangStore,
    Fault::Hold,
    Fault::HoldConnection,
    Fault::Delay,
    Fault::Release,
    Fault::Isolate,
    Fault::Split,
    Fault::HoldSide,
    Fault::Heal,
    Fault::PlannedFailover,
];

pub struct Adversary<'a> {
    world: &'a mut World,
    rng: Rng,
    /// The kinds of fault of this seed. A kind that is listed twice is twice as likely.
    faults: Vec<Fault>,
    sets_traps: bool,
    /// A replica and its primary, at the start of the round.
    target: [usize; 2],
}

impl<'a> Adversary<'a> {
    pub fn new(world: &'a mut World) -> Self {
        let mut rng = world.rng.fork();
        let mut faults = vec![Fault::PlannedFailover; rng.below(4) as usize];
        while faults.is_empty() || rng.below(3) > 0 {
            faults.push(FAULTS[rng.below(FAULTS.len() as u64) as usize]);
        }
        let sets_traps = rng.below(3) > 0;
        world.log(format_args!("faults {faults:?} traps={sets_traps}"));
        Self { world, rng, faults, sets_traps, target: [0; 2] }
    }

    /// Makes about a third of the faults slot moves.
    pub fn with_slot_moves(mut self) -> Self {
        self.faults.extend(vec![Fault::MoveSlots; self.faults.len().div_ceil(2)]);
        self
    }

    /// Causes some faults, then repairs everything and waits until the cluster works again. Returns
    /// the number of faults.
    pub fn play_round(&mut self) -> u64 {
        if self.sets_traps {
            self.set_traps();
        }
        self.choose_target();
        let count = 1 + self.rng.below(FAULTS_PER_ROUND_MAX);
        for _ in 0..count {
            let index = self.below(self.faults.len());
            let fault = self.faults[index];
            self.cause(fault);
            self.wait_after(fault);
        }
        self.world.pass(LONG_TIME);
        self.world.repair();
        count
    }

    /// Sets a trap for a quarter of all pairs of milestone and receiver.
    fn set_traps(&mut self) {
        for receiver in 0..self.world.hosts.len() {
            for milestone in MILESTONES {
                if self.rng.below(4) == 0 {
                    let time = self.time() + self.time();
                    self.world.traps.insert((milestone, receiver), time);
                }
            }
        }
    }

    fn choose_target(&mut self) {
        let hosts = &self.world.hosts;
        let pair = |replica: usize| {
            let primary = hosts[replica].following?;
            Some([replica, hosts.iter().position(|host| host.id == Some(primary))?])
        };
        let pairs: Vec<_> = (0..hosts.len()).filter_map(pair).collect();
        self.target = pairs[self.below(pairs.len())];
    }

    /// Waits until the next fault is due: for a random time, or for a milestone.
    fn wait_after(&mut self, fault: Fault) {
        let milestone = MILESTONES[self.below(MILESTONES.len())];
        let limit = match self.rng.below(8) {
            0..=3 if fault == Fault::PlannedFailover => ATTEMPT_TIME,
            0 => self.world.node_timeout * 2,
            1 | 2 => return,
            _ => {
                let time = self.time();
                return self.world.pass(time);
            }
        };
        self.world.milestone = None;
        self.world.pass_unless(limit, |world| world.milestone == Some(milestone));
    }

    fn cause(&mut self, fault: Fault) {
        let host = self.host();
        let other = self.host_except(host);
        let time = self.time();
        let bits = self.rng.next_u64();
        let world = &mut *self.world;
        let hosts = world.hosts.len();
        let is_inside = |it: &usize| *it == host || *it != other && bits >> it & 1 == 0;
        let side: Vec<usize> = (0..hosts).filter(is_inside).collect();
        world.log(format_args!("{fault:?} host={host} other={other} side={side:?} {time:?}"));
        match fault {
            Fault::Kill | Fault::Restart if world.hosts[host].bus.is_none() => world.start(host),
            Fault::Kill => world.kill(host, bits.is_multiple_of(2)),
            Fault::Restart => {
                world.kill(host, bits.is_multiple_of(2));
                world.start(host);
            }
            Fault::Stop => world.hosts[host].stopped_until = Some(world.now.after(time)),
            Fault::HangStore => world.hosts[host].store_hangs ^= true,
            Fault::Hold => world.cuts.hold(host, other),
            Fault::HoldConnection => {
                let World { held_answers, held_requests, .. } = world;
                let held = if bits.is_multiple_of(2) { held_answers } else { held_requests };
                held.insert((host, other));
            }
            Fault::Delay => drop(world.delays.insert((host, other), time)),
            Fault::Release => world.release(host, other, 1 + bits as usize % 8),
            Fault::Isolate => world.cuts.cut(host, 0..hosts),
            Fault::Split => world.cuts.split(hosts, |it| side.contains(&it)),
            Fault::HoldSide => {
                for to in (0..hosts).filter(|to| !side.contains(to)) {
                    side.iter().for_each(|from| world.cuts.hold(*from, to));
                }
            }
            Fault::Heal => world.heal(),
            Fault::PlannedFailover if bits.is_multiple_of(4) => world.try_failover(host),
            Fault::PlannedFailover => world.try_failover(self.target[0]),
            Fault::MoveSlots => world.try_slot_moves(bits),
        }
    }

    /// A random host, which is one of the target in most cases.
    fn host(&mut self) -> usize {
        let choice = self.below(3);
        self.target.get(choice).copied().unwrap_or_else(|| self.below(self.world.hosts.len()))
    }

    fn host_except(&mut self, excluded: usize) -> usize {
        std::iter::repeat_with(|| self.host()).find(|host| *host != excluded).expect("endless")
    }

    /// A random time, from a round trip to more than every timeout.
    fn time(&mut self) -> Duration {
        let limits =
            [Duration::from_millis(300), LONG_TIME, LONG_TIME, self.world.node_timeout * 3];
        let limit = limits[self.below(limits.len())];
        Duration::from_micros(self.rng.below(limit.as_micros() as u64))
    }

    fn below(&mut self, limit: usize) -> usize {
        self.rng.below(limit as u64) as usize
    }
}

impl World {
    /// Sends `CLUSTER FAILOVER` to a store, if its process can receive it.
    fn try_failover(&mut self, host: usize) {
        if self.hosts[host].bus.is_some() && self.hosts[host].stopped_until.is_none() {
            let result = self.run(host, Command::Failover(FailoverMode::Coordinated));
            self.log(format_args!("failover {host} {result:?}"));
        }
    }

    /// Moves slots between two running primaries, which `bits` selects.
    fn try_slot_moves(&mut self, bits: u64) {
        let is_ready =
            |it: &Host| it.bus.is_some() && it.stopped_until.is_none() && it.following.is_none();
        let mut primaries: Vec<usize> =
            (0..self.hosts.len()).filter(|host| is_ready(&self.hosts[*host])).collect();
        if primaries.len() < 2 {
            return;
        }
        let from = primaries.remove(bits as usize % primaries.len());
        let to = primaries[(bits >> 32) as usize % primaries.len()];
        let slots: Vec<u16> = self.bus(from).shard_slots().iter().take(2).collect();
        for slot in slots {
            let result = self.move_slot(slot, from, to);
            self.log(format_args!("move {slot} from {from} to {to} {result:?}"));
        }
    }

    /// Ends all faults, and checks liveness: every slot can be written again, even before the dead
    /// replicas return. Then waits until the stores agree.
    fn repair(&mut self) {
        self.log(format_args!("repair"));
        self.traps.clear();
        self.heal();
        self.hosts.iter_mut().for_each(|host| host.store_hangs = false);
        self.start_dead(|host| host.following.is_none());
        self.await_repair(Self::takes_all_writes);
        self.start_dead(|_| true);
        // Failure reports and pauses outlast their cause. They must end before the premises do.
        self.pass(ATTEMPT_TIME.max(self.node_timeout * 2));
        self.await_repair(|world| world.takes_all_writes() && world.is_settled());
        self.laws.premises.reset();
    }

    fn start_dead(&mut self, filter: impl Fn(&Host) -> bool) {
        for host in 0..self.hosts.len() {
            if self.hosts[host].bus.is_none() && filter(&self.hosts[host]) {
                self.start(host);
            }
        }
    }

    fn await_repair(&mut self, is_repaired: impl Fn(&Self) -> bool) {
        let time = LONG_TIME * 2 + self.node_timeout * 8;
        let mut limit = self.now.after(time);
        while !is_repaired(self) {
            if self.now >= limit {
                assert!(self.assign_dropped_slots(), "liveness: not repaired: {}", self.describe());
                limit = self.now.after(time);
            }
            self.pass(self.node_timeout / 4);
        }
    }

    /// Does the work of `redis-cli --cluster fix`, and returns whether there was any. As in Redis,
    /// both ends of a move give up the slot if an older claim of the source has the higher epoch.
    fn assign_dropped_slots(&mut self) -> bool {
        let is_primary = |host: &usize| self.hosts[*host].following.is_none();
        let primaries: Vec<usize> = (0..self.hosts.len()).filter(is_primary).collect();
        let claims = primaries.iter().map(|host| self.bus(*host).shard_slots());
        let dropped = claims.fold(SlotSet::all(), |rest, slots| &rest - slots);
        if dropped.is_empty() || !self.laws.premises.is_overruled {
            return false;
        }
        let (host, id) = (primaries[0], self.id(primaries[0]));
        for slot in dropped.iter() {
            self.run(host, Command::SetSlot(slot, SlotChange::Node(id))).unwrap();
        }
        self.run(host, Command::BumpEpoch).unwrap();
        true
    }

    /// Whether each slot has exactly one store that accepts its writes.
    fn takes_all_writes(&self) -> bool {
        let is_up = |host: &&Host| host.bus.as_ref().is_some_and(|bus| bus.info().cluster_ok);
        let hosts = self.hosts.iter().filter(is_up);
        let writable: Vec<_> = hosts.filter_map(|host| host.writable_slots(self.now)).collect();
        let covered = writable.iter().fold(SlotSet::default(), |all, slots| &all | slots);
        covered.len() == SLOTS && writable.into_iter().map(SlotSet::len).sum::<usize>() == SLOTS
    }

    pub fn log(&self, text: std::fmt::Arguments<'_>) {
        if std::env::var_os("SHOW_LOG").is_some() {
            println!("{} {text}", self.now);
        }
    }
}
