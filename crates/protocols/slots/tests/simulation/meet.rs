//! `CLUSTER MEET` on slow machines and with broken connections.

use super::host::{BUS_PORT, NODE_TIMEOUT};
use super::world::World;
use base::Duration;
use slots::{Command, NodeFlags};

impl World {
    pub fn meet(&mut self, host: usize, other: usize) {
        let ip = self.hosts[other].ip;
        self.run(host, Command::Meet { ip, port: 6379, bus_port: BUS_PORT }).unwrap();
    }

    /// Number of stores that a host knows by their real ids, including its own store.
    fn known(&self, host: usize) -> usize {
        self.bus(host).nodes().iter().filter(|it| !it.flags.any(NodeFlags::HANDSHAKE)).count()
    }

    fn has_joined(&self) -> bool {
        (0..self.hosts.len()).all(|host| self.known(host) == self.hosts.len())
    }
}

/// The bus sends nothing while its store hangs, so the first `MEET` is lost.
#[test]
fn meet_of_hung_store_is_repeated() {
    let mut world = World::new(30, 2);
    world.hosts[0].store_hangs = true;
    world.pass(NODE_TIMEOUT);
    world.meet(0, 1);
    world.pass(NODE_TIMEOUT * 2);
    world.hosts[0].store_hangs = false;
    world.pass_until(Duration::from_secs(1), World::has_joined);
}

/// Only one of the two stores completes its handshake; the other handshake times out. The first
/// store must repeat `MEET`.
#[test]
fn store_that_knows_the_other_one_meets_it_again() {
    for first in 0..2 {
        let mut world = World::new(31, 2);
        world.meet(0, 1);
        if first == 1 {
            // Host 1 receives the `MEET` after host 0 has given up.
            world.pass_until(Duration::from_secs(1), |world| world.bytes_sent > 0);
            world.hosts[1].stopped_until = Some(world.now.after(Duration::from_secs(20)));
        }
        world.pass_until(Duration::from_secs(30), |world| world.known(first) == 2);
        world.cuts.cut(0, [1]);
        world.pass(Duration::from_secs(60));
        assert_eq!(world.bus(1 - first).nodes().len(), 1);
        world.cuts.heal();
        world.pass_until(Duration::from_secs(5), World::has_joined);
    }
}

#[test]
fn store_stays_alone_after_reset() {
    let mut world = World::new(32, 3);
    (1..3).for_each(|host| world.meet(host, 0));
    world.pass(NODE_TIMEOUT * 2);
    world.run(0, Command::Reset { hard: false }).unwrap();
    world.pass(Duration::from_secs(30));
    assert_eq!((world.known(0), world.known(1)), (1, 3));
}

/// All stores meet the first one, as with `redis-cli --cluster create`. For ten seconds, they stall
/// at random.
#[test]
fn cluster_forms_on_overloaded_machine() {
    for seed in testkit::seeds(0..10) {
        let mut world = World::new(seed, 8);
        for round in 0..20 {
            if (2..9).contains(&round) {
                world.meet(round - 1, 0);
            }
            let [stopped, hung] = [(); 2].map(|()| world.rng.below(8) as usize);
            let stall = Duration::from_millis(world.rng.below(3000));
            world.hosts[stopped].stopped_until = Some(world.now.after(stall));
            world.hosts[hung].store_hangs ^= true;
            world.pass(Duration::from_millis(500));
        }
        world.hosts.iter_mut().for_each(|host| host.store_hangs = false);
        world.pass_until(Duration::from_secs(20), World::has_joined);
    }
}
