//! Gray failures during and between procedures: something works badly for a while, but nothing
//! crashes.

use super::Operator;
use crate::{Endpoint, Fault, NetworkFault};
use base::Duration;

const INTERVAL: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(40));
const LENGTH: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(25));
const SLOW_FSYNC: Duration = Duration::from_millis(700);

impl Operator {
    /// Lets gray failures happen at random, until the next [`Self::audit`].
    pub fn allow_trouble(&mut self) {
        self.ledger.expects_complete_lists = false;
        self.next_trouble = Some(self.world.now);
    }

    pub(super) fn cause_trouble(&mut self) {
        let world = &mut self.world;
        if self.next_trouble.is_none_or(|due| world.now < due) {
            return;
        }
        self.next_trouble = Some(world.now.after(world.random_duration(INTERVAL)));
        let length = world.random_duration(LENGTH);
        let end = world.now.after(length);
        let machine = world.rng.below(world.machines.len() as u64) as usize;
        if world.machines[machine].host().is_none() {
            return;
        }
        let store = world.stores_on(machine)[0];
        match world.rng.below(7) {
            0 => world.inject(machine, Fault::HangDisk(length)),
            1 => {
                world.inject(machine, Fault::SlowDisk(Some(SLOW_FSYNC)));
                world.plan_on(machine, end, Fault::SlowDisk(None));
            }
            2 => world.stall_store_disk(store, length),
            3 => world.fail_store_disk(store),
            4 => world.inject_network(NetworkFault::BlockPeerPort(machine, length)),
            5 => world.inject_network(NetworkFault::StaleDns(machine, length)),
            _ => {
                let other = Endpoint::Machine((machine + 1) % world.machines.len());
                world.inject_network(NetworkFault::Stall(
                    Endpoint::Machine(machine),
                    other,
                    length,
                ));
            }
        }
    }
}
