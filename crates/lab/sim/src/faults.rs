//! Faults of machines, disks and clients.

mod backup;
mod cluster_profile;
mod late;
mod network;
mod planted;
mod profile;

pub use cluster_profile::Drill;
pub use late::{Ambush, Hold};
pub use network::NetworkFault;
pub use planted::PlantedBug;

pub(crate) use backup::Backup;
pub(crate) use cluster_profile::ClusterProfile;
pub(crate) use planted::{DiskBug, NodeBug, completions};
pub(crate) use profile::{FAULT_PHASE, Profile};

use crate::{
    clients::{Client, ClientInput},
    history::{ClientEvent, Event, Instance, InstanceEnd},
    world::{MachineEvent, QueuedEvent, World},
};
use base::Duration;
use storage::Survivors;

/// Minimum time that a machine stays off after its disk lost acknowledged data. In this time the
/// other nodes elect a leader that has the data. If the machine returned sooner, it could form a
/// majority with a node that never received the data.
const BOOT_TIME: Duration = Duration::from_secs(5);

/// Fault of a machine, its disk or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The process shuts down normally and starts again.
    Stop,
    /// Like `Stop`, but the process stays down for this time.
    StopFor(Duration),
    /// The process dies (`kill -9`). Written data stays, durable or not. Clients notice at once.
    Kill,
    /// The power fails. `Survivors` selects the non-durable data that remains. Connections are not
    /// closed, so clients notice the failure only by timeouts.
    PowerLoss(Survivors),
    /// The power fails during disk work, after this many operations.
    PowerLossAfter(u64, Survivors),
    Pause(Duration),
    /// The wall clock is changed by this many milliseconds.
    ClockJump(i64),
    /// The next fsync fails, and the host must stop.
    FailSync,
    /// For this time, fsyncs report success without effect. Then the power fails.
    LoseSyncs(Duration, Survivors),
    FlipBit {
        file: DiskFile,
        /// Offset from the start of the file, modulo its length.
        byte: u64,
        /// Bit within the byte.
        bit: u8,
    },
    FillDisk {
        /// Whether the fault also fills the space that the host keeps in reserve, so that the host
        /// cannot free any.
        reserve: bool,
    },
    FreeDisk,
    /// From now on, one batch of disk jobs takes this time. With `None`, the disk is as fast as the
    /// others.
    SlowDisk(Option<Duration>),
    /// The node's disk completes no job for this time, and reports no error. The files of its
    /// stores are not affected.
    HangDisk(Duration),
    /// The node prepares a clean stop: it hands over its leadership and its clients, see
    /// `host::Host::leave`.
    Leave,
    /// The node's election timer expires early.
    ElectionTimeout,
    /// A client disappears permanently.
    ClientDies {
        client: usize,
        /// Whether its connection stays open, but carries no more messages.
        silent: bool,
    },
    /// The connection of a client is closed, so it moves to the next machine.
    ClientMoves {
        client: usize,
    },
    /// Providers of another service get the addresses with which a dead client has ended.
    AddressesReused {
        client: usize,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFile {
    Log,
    Tables,
    WarmStart,
}

impl DiskFile {
    fn name(self) -> &'static str {
        match self {
            Self::Log => storage::LOG_FILES[0],
            Self::Tables => "tables.redb",
            Self::WarmStart => "hint",
        }
    }
}

impl World {
    pub(crate) fn inject(&mut self, machine: usize, fault: Fault) {
        self.trace.line(self.now, format_args!("m{machine} fault {fault:?}"));
        match fault {
            Fault::Stop => {
                self.close_store_files(machine);
                self.machines[machine].stop();
                self.kill_process(machine);
            }
            Fault::StopFor(duration) => self.stop_for(machine, duration),
            Fault::AddressesReused { client } => self.reuse_addresses(client),
            Fault::Kill => self.kill_process(machine),
            Fault::PowerLoss(survivors) => self.crash(machine, survivors, false),
            Fault::PowerLossAfter(operations, survivors) => {
                self.machines[machine].schedule_power_loss(operations, survivors)
            }
            Fault::Pause(duration) => {
                if self.machines[machine].running.is_some() {
                    self.machines[machine].paused_until = self.now.after(duration);
                    self.record(Event::Paused { machine, duration });
                }
            }
            Fault::ClockJump(by_ms) => {
                self.machines[machine].jump_clock(by_ms);
                self.record(Event::ClockChanged { machine, by_ms });
            }
            Fault::FailSync => {
                self.machines[machine].halt_expected = true;
                self.machines[machine].disk.fail_syncs(1);
            }
            Fault::LoseSyncs(duration, survivors) => {
                self.back_up_disk(machine);
                self.machines[machine].syncs_lost_since.get_or_insert(self.now);
                self.machines[machine].disk.lose_syncs(true);
                self.plan_on(machine, self.now.after(duration), Fault::PowerLoss(survivors));
            }
            Fault::FlipBit { file, byte, bit } => self.flip_bit(machine, file, byte, bit),
            Fault::FillDisk { reserve } => {
                if reserve {
                    self.machines[machine].disk.fill_with_reserve();
                } else {
                    self.machines[machine].disk.fill();
                }
                self.record(Event::DiskFull { machine, full: true });
            }
            Fault::FreeDisk => {
                self.machines[machine].disk.free();
                self.record(Event::DiskFull { machine, full: false });
            }
            Fault::SlowDisk(time) => self.machines[machine].disk_time = time,
            Fault::HangDisk(duration) => {
                self.machines[machine].disk_hung_until = self.now.after(duration);
                self.record(Event::DiskStalled { machine, duration });
            }
            Fault::Leave => {
                let state = &self.machines[machine];
                state.host().into_iter().for_each(|host| host.leave(state.now(self.now)));
            }
            Fault::ElectionTimeout => {
                let state = &self.machines[machine];
                if let Some(host) = state.host() {
                    host.expire_election_timer(state.now(self.now));
                }
            }
            Fault::ClientMoves { client } => self.reset_client_link(client),
            Fault::ClientDies { client, silent } => {
                self.with_client(client, |client, _| Client::die(client, silent));
                self.clients[client].alive = false;
            }
        }
    }

    fn stop_for(&mut self, machine: usize, duration: Duration) {
        self.stay_down(machine);
        self.inject(machine, Fault::Stop);
        self.machines[machine].stays_down = false;
        self.start_at(machine, self.now.after(duration));
    }

    fn reuse_addresses(&mut self, dead: usize) {
        let mut addresses = Vec::new();
        for (_, event) in self.history() {
            if let Event::Client { client, event: ClientEvent::Ended(instance, end), .. } = event
                && *client == dead
                && *end != InstanceEnd::Deregistered
            {
                addresses.push(instance.address.clone());
            }
        }
        for address in addresses {
            let machines = (0..self.machines.len()).collect();
            self.start_provider(machines, Instance { service: "newcomer".to_owned(), address });
        }
    }

    fn flip_bit(&mut self, machine: usize, file: DiskFile, byte: u64, bit: u8) {
        let disk = &self.machines[machine].disk;
        let second = storage::LOG_FILES[1];
        let is_second = file == DiskFile::Log && byte % 2 == 1 && !disk.is_empty(second);
        let name = if is_second { second } else { file.name() };
        let len = disk.len(name);
        if len == 0 {
            return;
        }
        self.back_up_disk(machine);
        self.machines[machine].disk.flip_bit(name, byte % len, bit);
        if file == DiskFile::WarmStart {
            self.record(Event::WarmStartDamaged { machine });
        }
    }

    pub(crate) fn lose_power(&mut self, machine: usize) {
        let survivors = self.machines[machine].survivors();
        self.crash(machine, survivors, false);
    }

    /// Ends the process while the machine keeps running. Its kernel notifies the clients, and no
    /// written data is lost.
    pub(crate) fn kill_process(&mut self, machine: usize) {
        if self.machines[machine].is_down {
            return;
        }
        let generation = self.machines[machine].generation;
        let links: Vec<_> = self
            .client_links
            .iter()
            .filter(|(_, link)| link.machine == machine && link.generation == generation)
            .map(|(id, _)| *id)
            .collect();
        for id in links {
            self.send_to_client(id, ClientInput::Closed);
        }
        self.crash(machine, Survivors::All, true);
    }

    fn crash(&mut self, machine: usize, survivors: Survivors, data_kept: bool) {
        if self.machines[machine].is_down && !self.machines[machine].power_lost() {
            return; // A restart is scheduled already.
        }
        self.machines[machine].is_down = true;
        self.machines[machine].kernel_runs = data_kept;
        self.remove_links_of(machine, data_kept);
        self.abort_calls(machine);
        self.end_stores(machine, data_kept);
        self.machines[machine].crash(survivors);
        self.record(Event::Down { machine, data_kept });
        let alone = self.machines.len() == 1;
        let syncs_lost_since = self.machines[machine].syncs_lost_since.take();
        if let Some(as_of) = syncs_lost_since.filter(|_| !data_kept && alone) {
            self.record(Event::DiskRestored { machine, as_of });
            self.notify_disk_restored();
        }
        for link in self.client_links.values_mut().filter(|link| link.machine == machine) {
            link.connection = None;
        }
        if !self.machines[machine].stays_down {
            let boot_time = if syncs_lost_since.is_some() && !data_kept && !alone {
                BOOT_TIME
            } else {
                Duration::ZERO
            };
            let at = self.now.after(boot_time + self.random_duration(self.settings.restart));
            self.queue.push(at, QueuedEvent::Machine(machine, MachineEvent::Start));
        }
    }
}
