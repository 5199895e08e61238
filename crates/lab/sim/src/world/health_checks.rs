//! Health checks of persistent instances: whether the instance listens, and whether the node's
//! packets get there.

use crate::world::{MachineEvent, QueuedEvent, World};
use base::Duration;
use naming::Check;

/// Duration of a health check that does not time out.
const CHECK_TIME: Duration = Duration::from_millis(1);
/// Port at which no instance ever listens.
pub const CLOSED_PORT: u16 = 9_001;

/// The way in which a health check fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckFailure {
    /// At once, as with a closed port or without a route.
    Refused,
    /// After its timeout, because packets are dropped.
    TimedOut,
}

impl World {
    /// Kills the persistent instances with this port.
    pub fn kill_instances(&mut self, port: u16, failure: CheckFailure) {
        self.network.dead_instances.insert(port, failure);
    }

    pub fn revive_instances(&mut self, port: u16) {
        self.network.dead_instances.remove(&port);
    }

    pub(super) fn start_check(&mut self, machine: usize, check: &Check) {
        let on_path = self.network.blocked_checks.get(&machine);
        let failure = on_path.or(self.network.dead_instances.get(&check.port));
        let (healthy, time) = match failure {
            None => (check.port != CLOSED_PORT, CHECK_TIME),
            Some(CheckFailure::Refused) => (false, CHECK_TIME),
            Some(CheckFailure::TimedOut) => (false, check.timeout),
        };
        let generation = self.machines[machine].generation;
        let checked = MachineEvent::Checked { generation, id: check.id, healthy };
        self.queue.push(self.now.after(time), QueuedEvent::Machine(machine, checked));
    }
}
