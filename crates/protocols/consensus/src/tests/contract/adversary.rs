//! Random schedules with an adversary's powers: it holds any direction beyond every timeout,
//! releases a part of it, repeats messages, pauses nodes, and lets clients overtake what it holds.
//! Meanwhile, nodes crash and the voters change.
//!
//! Each seed leaves out about half of the moves (swarm testing; Groce et al., 2012). Otherwise
//! crashes and cuts would keep destroying the messages that a late answer needs.

use super::*;
use base::Rng;
use testkit::Faults;

const NODES: u64 = 5;
const MOVES_PER_RUN: u64 = 1000;

/// The longest delay of a message, in milliseconds: below, around and above the 100 ms after which
/// a request is repeated.
const DELAYS_MS: [u64; 4] = [4, 60, 150, 300];

/// The longest election timeout, after many elections have failed.
const BACKED_OFF_ELECTION_MS: u64 =
    (2 * ELECTION_TIMEOUT.as_millis() as u64) << settings::DOUBLINGS_MAX;

#[derive(Clone, Copy, Debug)]
enum Move {
    Read,
    Propose,
    Heal,
    StartDead,
    Resume,
    Crash,
    Cut,
    Disturb,
    Hold,
    Release,
    Repeat,
    Pause,
    Transfer,
    ChangeVoters,
}

/// The moves of every run, with their weights.
const BASIC_MOVES: [(Move, usize); 5] = [
    (Move::Read, 16),
    (Move::Propose, 16),
    (Move::Heal, 1),
    (Move::StartDead, 2),
    (Move::Resume, 4),
];

/// The moves among which each run chooses, with their weights.
const FAULTS: [(Move, usize); 9] = [
    (Move::Crash, 1),
    (Move::Cut, 3),
    (Move::Disturb, 2),
    (Move::Hold, 3),
    (Move::Release, 4),
    (Move::Repeat, 4),
    (Move::Pause, 1),
    (Move::Transfer, 1),
    (Move::ChangeVoters, 3),
];

struct Adversary {
    world: World,
    rng: Rng,
    /// The faults of the network before and after the run.
    calm: Faults,
    /// Each move of this run, as often as its weight says.
    moves: Vec<Move>,
}

impl Adversary {
    fn new(engine: Engine, seed: u64) -> Self {
        let mut world = World::new(engine, seed, &[]);
        world.log_bytes_max = 6000;
        for id in 1..=NODES {
            world.add(id, if id <= 3 { &[1, 2, 3] } else { &[] });
        }
        let mut rng = Rng::from_seed(testkit::seed_bytes(seed.wrapping_add(7)));
        let faults = FAULTS.into_iter().filter(|_| rng.below(2) == 0);
        let moves = faults.chain(BASIC_MOVES).flat_map(|(it, weight)| vec![it; weight]).collect();
        Self { calm: world.network.faults, world, rng, moves }
    }

    /// Plays all moves, and then lets the group recover.
    fn play(mut self) -> World {
        self.disturb();
        for n in 1..=MOVES_PER_RUN {
            self.world.run(self.rng.below(if n % 10 == 0 { 600 } else { 20 }));
            let next = self.moves[self.rng.below(self.moves.len() as u64) as usize];
            self.make(next, n);
        }
        self.heal();
        self.world.network.faults = self.calm;
        self.world.start_dead();
        self.world.run(5000);
        if self.world.leader().is_none() {
            self.world.run(BACKED_OFF_ELECTION_MS);
        }
        self.world.run(10_000);
        self.world
    }

    /// `number` names the request, if the move is one.
    fn make(&mut self, next: Move, number: u64) {
        let (id, other) = (self.any_node(), self.any_node());
        let leader = self.world.leader().unwrap_or(id);
        let (now, count) = (self.world.now.instant, 1 + self.rng.below(6) as usize);
        let world = &mut self.world;
        match next {
            Move::Read => {
                // A paused node resumes with this read, ahead of the messages that wait for it.
                world.resume(id);
                world.read(id, number);
            }
            Move::Propose if world.is_paused(id) => {}
            Move::Propose => world.propose(id, number, &format!("w{number}")),
            Move::Heal => self.heal(),
            Move::StartDead => world.start_dead(),
            Move::Resume | Move::Release if world.is_paused(other) => {}
            Move::Resume => world.network.resume_one_way(&id, &other),
            Move::Release => world.network.release(&id, &other, count),
            Move::Crash => world.crash(id),
            Move::Cut => drop(world.network.cut_one_way(&id, &other)),
            Move::Disturb => self.disturb(),
            Move::Hold => world.network.hold(&id, &other),
            Move::Repeat => {
                let delay = Duration::from_millis(self.rng.below(3000));
                world.network.repeat(now, (&id, &other), count, delay);
            }
            Move::Pause => world.pause(id),
            Move::Transfer => world.step(leader, Input::TransferLeader { to: NodeId(other) }),
            Move::ChangeVoters => {
                let changes = [id, other].map(|id| self.any_role(NodeId(id))).to_vec();
                self.world.step(leader, Input::ChangeMembers { id: ProposalId(number), changes });
            }
        }
    }

    /// The leader in at least a third of the cases, because every decision passes through it.
    fn any_node(&mut self) -> u64 {
        let leader = self.world.leader().filter(|_| self.rng.below(3) == 0);
        leader.unwrap_or_else(|| 1 + self.rng.below(NODES))
    }

    fn any_role(&mut self, id: NodeId) -> MemberChange {
        if self.rng.below(3) > 0 {
            MemberChange::AddVoter(id)
        } else {
            MemberChange::AddLearner(id)
        }
    }

    /// Draws new delays, and perhaps losses and duplicates. Half of the time, messages keep their
    /// order, without which ZAB makes no progress.
    fn disturb(&mut self) {
        let delay_ms = DELAYS_MS[self.rng.below(DELAYS_MS.len() as u64) as usize];
        let mut faults = Faults::none(Duration::from_millis(delay_ms));
        if self.rng.below(2) == 0 {
            faults.delay_min = world::FAULTS.delay_min;
            faults.lost_per_mille = 100 * self.rng.below(2);
            faults.doubled_per_mille = 100 * self.rng.below(2);
        }
        self.world.network.faults = faults;
    }

    fn heal(&mut self) {
        (1..=NODES).for_each(|id| self.world.resume(id));
        self.world.heal();
        self.world.network.resume();
    }
}

/// Asserts that all members agree, and that each outcome which a client was told is true.
fn assert_outcomes_are_true(world: &World) {
    let leader = world.leader().expect("a leader after the faults");
    let texts = world.texts(leader);
    for member in world.nodes[&leader].running.as_ref().unwrap().members().all() {
        assert_eq!(world.texts(member.0), texts, "{member} differs");
    }
    let count = |id: &ProposalId| texts.iter().filter(|it| **it == format!("w{}", id.0)).count();
    for (node, output) in &world.outputs {
        match output {
            Output::Apply { proposal: Some(id), .. } => assert_eq!(count(id), 1, "{id}"),
            Output::Lost { id } | Output::Refused { id, .. } => assert_eq!(count(id), 0, "{id}"),
            Output::Halt(reason) => panic!("n{node}: {reason}"),
            _ => {}
        }
    }
}

fn adversary_breaks_no_rule(engine: Engine) {
    let (mut writes, mut reads, mut changes) = (0, 0, 0);
    for seed in testkit::seeds(0..testkit::cases(1, 40)) {
        let mut world = Adversary::new(engine, seed).play();
        assert_outcomes_are_true(&world);
        for (_, output) in &world.outputs {
            match output {
                Output::Apply { proposal: Some(_), .. } => writes += 1,
                Output::ReadReady { .. } => reads += 1,
                Output::MembersChanged { proposal: Some(_), .. } => changes += 1,
                _ => {}
            }
        }
        let leader = world.leader().expect("checked above");
        world.propose(leader, 0, "last");
        world.run(1000);
        assert!(world.applied_proposals().contains(&0), "the group accepts no write");
    }
    println!("{writes} writes, {reads} reads, {changes} changes of the members");
    if testkit::runs_all_cases() && !testkit::seeds_are_overridden() {
        assert!(writes > 1000 && reads > 1000 && changes > 50, "the schedules prove too little");
    }
}

for_each_engine! {
    adversary_breaks_no_rule
}
