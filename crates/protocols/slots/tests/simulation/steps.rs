//! Steps that scripted failovers share.

use super::host::LONG_NODE_TIMEOUT;
use super::world::World;
use base::Duration;
use slots::{Command, CommandError, FailoverMode, SlotChange};

pub fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// Hosts 0, 1 and 2 begin as primaries, and hosts 3, 4 and 5 as their replicas.
pub fn cluster() -> World {
    let mut world = World::with_node_timeout(1, 6, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world
}

/// Hosts 3 and 6 replicate host 0.
pub fn cluster_with_spare_replica() -> World {
    let mut world = World::with_node_timeout(1, 7, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world
}

impl World {
    pub fn plan_failover(&mut self, replica: usize) {
        self.run(replica, Command::Failover(FailoverMode::Coordinated)).unwrap();
    }

    pub fn await_candidacy(&mut self, replica: usize) {
        self.pass_until(seconds(60), |world| world.bus(replica).candidacy().is_some());
    }

    pub fn await_promotion(&mut self, replica: usize) {
        self.pass_until(seconds(60), |world| world.hosts[replica].following.is_none());
    }

    /// Moves a slot with the commands of `redis-cli --cluster reshard`.
    pub fn move_slot(&mut self, slot: u16, from: usize, to: usize) -> Result<(), CommandError> {
        let (source, target) = (self.id(from), self.id(to));
        self.run(to, Command::SetSlot(slot, SlotChange::Importing(source)))?;
        self.run(from, Command::SetSlot(slot, SlotChange::Migrating(target)))?;
        self.run(to, Command::SetSlot(slot, SlotChange::Node(target)))?;
        self.run(from, Command::SetSlot(slot, SlotChange::Node(target)))?;
        Ok(())
    }

    pub fn lists_owner(&self, host: usize, slot: u16, owner: usize) -> bool {
        self.bus(host).nodes().iter().any(|it| it.id == self.id(owner) && it.slots.contains(slot))
    }

    pub fn can_write(&self, host: usize) -> bool {
        self.hosts[host].writable_slots(self.now).is_some()
    }

    /// Lets time pass, and checks after every event that `host` can write.
    pub fn pass_writable(&mut self, duration: Duration, host: usize) {
        self.pass_unless(duration, |world| !world.can_write(host));
        assert!(self.can_write(host), "gap: host {host} cannot write at {}", self.now);
    }

    pub fn heal_and_settle(&mut self) {
        self.heal();
        self.pass_until(seconds(60), World::is_settled);
    }
}
