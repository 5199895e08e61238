//! Recovery of damaged disks. The disk of a single machine is copied before it is damaged, and the
//! copy is restored when the host rejects the damaged data. In a cluster the machine gets an empty
//! disk instead, because the other nodes have the data.

use crate::{
    history::Event,
    world::{MachineEvent, QueuedEvent, World},
};
use base::Instant;
use storage::SimDisk;

pub(crate) struct Backup {
    as_of: Instant,
    disk: SimDisk,
}

impl World {
    /// Copies the disk of a single machine before it is damaged. An existing copy is kept, because
    /// the disk may still have undetected earlier damage. In a cluster, only marks the disk as
    /// suspect.
    pub(crate) fn back_up_disk(&mut self, machine: usize) {
        let as_of = self.now;
        let alone = self.machines.len() == 1;
        let machine = &mut self.machines[machine];
        if !alone {
            machine.disk_suspect = true;
            return;
        }
        if machine.backup.is_none() {
            machine.backup = Some(Backup { as_of, disk: machine.disk.copy() });
        }
    }

    /// Whether the data on the disk may be damaged.
    pub(crate) fn may_be_damaged(&self, machine: usize) -> bool {
        self.machines[machine].backup.is_some() || self.machines[machine].disk_suspect
    }

    /// Restores the copy of a disk whose host is down, or starts the host with an empty disk.
    pub(crate) fn restore_disk(&mut self, machine: usize) {
        assert!(self.machines[machine].running.is_none(), "the disk is not in use");
        let Some(Backup { as_of, disk }) = self.machines[machine].backup.take() else {
            return self.replace_with_empty_disk(machine);
        };
        self.machines[machine].replace_disk(disk);
        self.record(Event::DiskRestored { machine, as_of });
        self.record(Event::DiskFull { machine, full: false });
        self.notify_disk_restored();
        let at = self.now.after(self.random_duration(self.settings.restart));
        self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Start));
    }

    fn replace_with_empty_disk(&mut self, machine: usize) {
        let disk = SimDisk::new(self.rng.fork());
        self.machines[machine].replace_disk(disk);
        self.machines[machine].disk_suspect = false;
        self.record(Event::DiskReplaced { machine });
        self.record(Event::DiskFull { machine, full: false });
        let at = self.now.after(self.random_duration(self.settings.restart));
        self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Start));
    }

    /// Notifies all clients that the disk returned to an earlier state, so they can repeat their
    /// registrations of persistent instances.
    pub(crate) fn notify_disk_restored(&mut self) {
        for index in 0..self.clients.len() {
            if self.clients[index].alive {
                self.with_client(index, |client, now| client.disk_restored(now));
            }
        }
    }
}
