//! The cluster bus of a store. It is shared by the store's thread and the *bus task*, which runs the connections to other stores.

use super::LinkTraffic;
use base::{Instant, Now};
use slots::{
    Bus, Command, CommandError, HEADER_BYTES, Keys, Output, Publication, SlotMap, StoreReport,
};
use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    task::Waker,
};

/// Maximum total size of queued Pub/Sub messages. The limit applies separately to outgoing and to incoming messages.
const PUBLISHED_BYTES_MAX: usize = 64 << 20;

/// The slot map and the write lease. A store checks both for each command that has keys.
///
/// Each view has its own lease. Only the lease of the newest view is extended, so a store with an outdated slot map soon loses
/// the right to write.
#[derive(Debug)]
pub(crate) struct ClusterView {
    pub map: SlotMap,
    /// Number of slots that the store owns.
    pub slots_len: usize,
    version: u64,
    /// End of the write lease, as an `Instant` in nanoseconds. 0 if the store has no write lease.
    lease_end: AtomicU64,
}

impl ClusterView {
    fn new(bus: &Bus) -> Arc<Self> {
        let map = bus.slot_map();
        let view = Self {
            slots_len: if map.primary.is_none() { bus.shard_slots().len() } else { 0 },
            map,
            version: bus.slot_map_version(),
            lease_end: AtomicU64::default(),
        };
        view.update_lease(bus);
        Arc::new(view)
    }

    fn update_lease(&self, bus: &Bus) {
        let end = bus.write_lease().map_or(0, Instant::as_nanos);
        if bus.slot_map_version() == self.version {
            self.lease_end.store(end, Ordering::Release);
        } else {
            // This view has an outdated slot map, so its lease may be shortened but never extended.
            self.lease_end.fetch_min(end, Ordering::AcqRel);
        }
    }

    /// Whether the store may acknowledge writes for its slots.
    pub fn has_lease(&self, now: Instant) -> bool {
        now < self.lease_end()
    }

    pub fn lease_end(&self) -> Instant {
        Instant::from_nanos(self.lease_end.load(Ordering::Acquire))
    }
}

struct State {
    bus: Bus,
    /// The newest published view. The store keeps its own reference, which can be older. The slot map of this view can lag
    /// behind `bus` until [`ClusterBus::publish_slot_map`] runs.
    view: Arc<ClusterView>,
    /// Number of `CLUSTER` commands that have run on the bus.
    commands: u64,
    report: Option<StoreReport>,
    /// Total size of this store's Pub/Sub messages that the bus task has not taken yet.
    published_bytes: usize,
}

/// Outputs of the bus that the caller must carry out in order.
pub struct PendingOutputs {
    /// Oldest first.
    pub outputs: Vec<Output>,
    /// Number of `CLUSTER` commands that have run so far. Pass it to [`ClusterBus::carried_out`] after carrying out `outputs`.
    pub commands: u64,
}

/// The cluster bus of a store, shared by the store's thread and the bus task, which runs the connections to other stores.
pub struct ClusterBus {
    state: Mutex<State>,
    /// Number of `CLUSTER` commands whose outputs the bus task has carried out. The store holds
    /// back its reply to a command until this number includes the command.
    carried_out: AtomicU64,
    /// Wakes the bus task.
    task: Waker,
    /// Total size of the Pub/Sub messages from other stores that this store has not taken yet.
    received_bytes: AtomicUsize,
    /// Sizes of unsent bus messages, for `CLUSTER LINKS` and `CLUSTER INFO`.
    pub traffic: LinkTraffic,
}

impl ClusterBus {
    /// Wraps a bus so that two threads can share it. `task` is woken whenever the store's thread has changed the bus.
    #[must_use]
    pub fn new(bus: Bus, task: Waker) -> Self {
        let view = ClusterView::new(&bus);
        let state = State { bus, view, commands: 0, report: None, published_bytes: 0 };
        Self {
            state: Mutex::new(state),
            carried_out: AtomicU64::default(),
            task,
            received_bytes: AtomicUsize::default(),
            traffic: LinkTraffic::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Functions for the bus task.
impl ClusterBus {
    /// Runs `step` on the bus, typically to pass an event to it. Then updates the write lease of the current view.
    pub fn step<R>(&self, step: impl FnOnce(&mut Bus) -> R) -> R {
        let mut state = self.state();
        let result = step(&mut state.bus);
        state.view.update_lease(&state.bus);
        result
    }

    /// Does the work that is due at [`Bus::deadline`].
    pub fn tick(&self, now: Now) {
        let report = self.state().report.take();
        self.step(|bus| {
            if let Some(report) = report {
                bus.report(now, report);
            }
            bus.tick(now);
        });
    }

    /// Takes all pending outputs from the bus. The caller must carry them out.
    #[must_use]
    pub fn take_outputs(&self) -> PendingOutputs {
        let mut state = self.state();
        state.published_bytes = 0;
        let outputs = std::iter::from_fn(|| state.bus.poll()).collect();
        PendingOutputs { outputs, commands: state.commands }
    }

    /// Records that the outputs of the first `commands` `CLUSTER` commands have been carried out.
    /// Returns true if this number has grown; the store can then send the replies to these
    /// commands.
    pub fn carried_out(&self, commands: u64) -> bool {
        self.carried_out.swap(commands, Ordering::AcqRel) < commands
    }

    /// Reserves space for a Pub/Sub message from another store before the message is queued for this store. Returns
    /// false if too many bytes are already queued; the caller must then drop the message.
    #[must_use]
    pub fn admit_publication(&self, publication: &Publication) -> bool {
        let bytes = waiting_bytes(publication);
        let is_admitted =
            self.received_bytes.load(Ordering::Relaxed) + bytes <= PUBLISHED_BYTES_MAX;
        if is_admitted {
            self.received_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
        is_admitted
    }

    /// Makes the current slot map available to the store. Called when the bus emits `Output::SlotMapChanged`.
    pub fn publish_slot_map(&self) {
        let mut state = self.state();
        if state.bus.slot_map_version() != state.view.version {
            state.view = ClusterView::new(&state.bus);
        }
    }
}

/// Functions for the store.
impl ClusterBus {
    pub(crate) fn view(&self) -> Arc<ClusterView> {
        self.state().view.clone()
    }

    /// Runs a client's `CLUSTER` command. Returns the result and the command's sequence number. The caller must hold back the
    /// reply until [`Self::commands_carried_out`] has reached this number.
    pub(crate) fn run(
        &self,
        now: Now,
        command: Command,
        keys: Keys,
    ) -> (Result<bool, CommandError>, u64) {
        let mut state = self.state();
        let result = state.bus.run(now, command, keys);
        state.view = ClusterView::new(&state.bus);
        state.commands += 1;
        self.task.wake_by_ref();
        (result, state.commands)
    }

    /// Number of `CLUSTER` commands whose bus outputs have been carried out.
    pub(crate) fn commands_carried_out(&self) -> u64 {
        self.carried_out.load(Ordering::Acquire)
    }

    /// Reads the state of the bus.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&Bus) -> R) -> R {
        read(&self.state().bus)
    }

    /// Sends a message to the subscribers of other stores. Drops the message if too many bytes are already queued for the
    /// bus task. This can happen while the bus task waits for a slow disk.
    pub(crate) fn publish(&self, now: Now, publication: Publication, is_sharded: bool) {
        let mut state = self.state();
        state.published_bytes +=
            HEADER_BYTES + publication.channel.len() + publication.message.len();
        if state.published_bytes <= PUBLISHED_BYTES_MAX {
            state.bus.publish(now, publication, is_sharded);
            self.task.wake_by_ref();
        }
    }

    /// Releases the space that `admit_publication` has reserved for a message. Called when the store takes the message.
    pub(crate) fn take_publication(&self, publication: &Publication) {
        self.received_bytes.fetch_sub(waiting_bytes(publication), Ordering::Relaxed);
    }

    /// Applies `change` to the bus. Use [`Self::run`] instead if a reply must wait until the change is durable.
    pub(crate) fn change(&self, change: impl FnOnce(&mut Bus)) {
        change(&mut self.state().bus);
        self.task.wake_by_ref();
    }

    /// Saves the store's latest report. The next [`Self::tick`] passes the report to the bus. The bus considers the store hung
    /// if no reports arrive.
    pub(crate) fn report(&self, report: StoreReport) {
        self.state().report = Some(report);
    }
}

/// Bytes of memory that a Pub/Sub message uses while it waits for the store.
fn waiting_bytes(publication: &Publication) -> usize {
    size_of::<Output>() + publication.channel.len() + publication.message.len()
}
