//! The cluster bus of a store. It is shared by the store's thread and the *bus task*, which runs
//! the connections to other stores.

use super::LinkTraffic;
use base::{Instant, Network, Now};
use slots::{
    Bus, Command, CommandError, HEADER_BYTES, Keys, Output, Publication, SlotMap, StoreReport,
};
use std::{
    collections::VecDeque,
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    task::Waker,
};

/// Maximum total size of queued Pub/Sub messages. The limit applies separately to outgoing and to
/// incoming messages.
const PUBLISHED_BYTES_MAX: usize = 64 << 20;

/// The slot map and the write lease. A store checks both for each command that has keys.
///
/// Each view has its own lease. Only the lease of the newest view is extended, so a store with an
/// outdated slot map soon loses the right to write.
#[derive(Debug)]
pub struct ClusterView {
    pub(crate) map: SlotMap,
    /// Number of slots that the store owns.
    pub(crate) slots_len: usize,
    /// Position among the views of this store.
    pub(crate) number: u64,
    version: u64,
    /// End of the write lease, as an `Instant` in nanoseconds. 0 if the store has no write lease.
    lease_end: AtomicU64,
}

impl ClusterView {
    fn new(bus: &Bus, number: u64) -> Arc<Self> {
        let map = bus.slot_map();
        let view = Self {
            slots_len: if map.primary.is_none() { bus.shard_slots().len() } else { 0 },
            map,
            number,
            version: bus.slot_map_version(),
            lease_end: AtomicU64::default(),
        };
        view.update_lease(bus);
        Arc::new(view)
    }

    /// Creates a view without a lease, for a map that the node has sent.
    pub(crate) fn of_map(map: SlotMap, number: u64) -> Arc<Self> {
        let slots_len = if map.primary.is_none() { map.shard_slots().len() } else { 0 };
        Arc::new(Self { map, slots_len, number, version: 0, lease_end: AtomicU64::default() })
    }

    pub(crate) fn set_lease(&self, end: Instant) {
        self.lease_end.store(end.as_nanos(), Ordering::Release);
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
    pub(crate) fn has_lease(&self, now: Instant) -> bool {
        now < self.lease_end()
    }

    pub(crate) fn lease_end(&self) -> Instant {
        Instant::from_nanos(self.lease_end.load(Ordering::Acquire))
    }
}

struct State {
    bus: Bus,
    /// The newest published view. The store keeps its own reference, which can be older. The slot
    /// map of this view can lag behind `bus` until [`ClusterBus::publish_slot_map`] runs.
    view: Arc<ClusterView>,
    /// Number of `CLUSTER` commands that have run on the bus.
    commands: u64,
    report: Option<StoreReport>,
    /// Total size of this store's Pub/Sub messages that the bus task has not taken yet.
    published_bytes: usize,
}

/// The cluster bus of a store, shared by the store's thread and the bus task, which runs the
/// connections to other stores.
pub struct ClusterBus {
    state: Mutex<State>,
    allowed: Vec<Network>,
    /// Wakes the bus task.
    task: Waker,
    /// Total size of the Pub/Sub messages from other stores that this store has not taken yet.
    received_bytes: AtomicUsize,
    /// Sizes of unsent bus messages, for `CLUSTER LINKS` and `CLUSTER INFO`.
    pub traffic: LinkTraffic,
}

impl ClusterBus {
    /// Wraps a bus so that two threads can share it. `task` is woken whenever the store's thread
    /// has changed the bus.
    pub(crate) fn new(bus: Bus, allowed: Vec<Network>, task: Waker) -> Self {
        let view = ClusterView::new(&bus, 0);
        let state = State { bus, view, commands: 0, report: None, published_bytes: 0 };
        Self {
            state: Mutex::new(state),
            allowed,
            task,
            received_bytes: AtomicUsize::default(),
            traffic: LinkTraffic::default(),
        }
    }

    /// Whether the bus may exchange messages with this address.
    pub(crate) fn allows(&self, address: IpAddr) -> bool {
        self.allowed.iter().any(|network| network.contains(address.to_canonical()))
    }

    /// See [`Bus::is_primary_unheard`].
    #[must_use]
    pub fn is_primary_unheard(&self) -> bool {
        self.read(Bus::is_primary_unheard)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Functions for the bus task.
impl ClusterBus {
    /// Runs `step` on the bus, typically to pass an event to it. Then updates the write lease of
    /// the current view.
    pub(crate) fn step<R>(&self, step: impl FnOnce(&mut Bus) -> R) -> R {
        let mut state = self.state();
        let result = step(&mut state.bus);
        state.view.update_lease(&state.bus);
        result
    }

    /// Does the work that is due at [`Bus::deadline`].
    pub(crate) fn tick(&self, now: Now) {
        let report = self.state().report.take();
        self.step(|bus| {
            if let Some(report) = report {
                bus.report(now, report);
            }
            bus.tick(now);
        });
    }

    /// Moves the outputs of the bus to `outputs`. Returns the number of `CLUSTER` commands that
    /// have run so far.
    pub(crate) fn take_outputs(&self, outputs: &mut VecDeque<Output>) -> u64 {
        let mut state = self.state();
        state.published_bytes = 0;
        outputs.extend(std::iter::from_fn(|| state.bus.poll()));
        state.commands
    }

    /// Reserves space for a Pub/Sub message from another store before the message is queued for
    /// this store. Returns false if too many bytes are already queued; the caller must then drop
    /// the message.
    pub(crate) fn admit_publication(&self, publication: &Publication) -> bool {
        let bytes = waiting_bytes(publication);
        let is_admitted =
            self.received_bytes.load(Ordering::Relaxed) + bytes <= PUBLISHED_BYTES_MAX;
        if is_admitted {
            self.received_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
        is_admitted
    }

    /// Returns a view of the current slot map. Called when the bus emits `Output::SlotMapChanged`.
    pub(crate) fn publish_slot_map(&self) -> Arc<ClusterView> {
        let mut state = self.state();
        if state.bus.slot_map_version() != state.view.version {
            state.view = ClusterView::new(&state.bus, state.view.number + 1);
        }
        state.view.clone()
    }
}

/// Functions for the store.
impl ClusterBus {
    pub(crate) fn view(&self) -> Arc<ClusterView> {
        self.state().view.clone()
    }

    /// Runs a client's `CLUSTER` command. Returns the result and the command's sequence number. The
    /// caller must hold back the reply until `BusOrder::CommandsDone` has reached this number.
    pub(crate) fn run(
        &self,
        now: Now,
        command: Command,
        keys: Keys,
    ) -> (Result<bool, CommandError>, u64) {
        let mut state = self.state();
        let result = state.bus.run(now, command, keys);
        state.view = ClusterView::new(&state.bus, state.view.number + 1);
        state.commands += 1;
        self.task.wake_by_ref();
        (result, state.commands)
    }

    /// Reads the state of the bus.
    pub fn read<R>(&self, read: impl FnOnce(&Bus) -> R) -> R {
        read(&self.state().bus)
    }

    /// Sends a message to the subscribers of other stores. Drops the message if too many bytes are
    /// already queued for the bus task. This can happen while the bus task waits for a slow disk.
    pub(crate) fn publish(&self, now: Now, publication: Publication, is_sharded: bool) {
        let mut state = self.state();
        state.published_bytes +=
            HEADER_BYTES + publication.channel.len() + publication.message.len();
        if state.published_bytes <= PUBLISHED_BYTES_MAX {
            state.bus.publish(now, publication, is_sharded);
            self.task.wake_by_ref();
        }
    }

    /// Releases the space that `admit_publication` has reserved for a message. Called when the
    /// store takes the message.
    pub(crate) fn take_publication(&self, publication: &Publication) {
        self.received_bytes.fetch_sub(waiting_bytes(publication), Ordering::Relaxed);
    }

    /// Applies `change` to the bus. Use [`Self::run`] instead if a reply must wait until the change
    /// is durable.
    pub(crate) fn change(&self, change: impl FnOnce(&mut Bus)) {
        change(&mut self.state().bus);
        self.task.wake_by_ref();
    }

    /// Saves the store's latest report. The next [`Self::tick`] passes the report to the bus. The
    /// bus considers the store hung if no reports arrive.
    pub(crate) fn report(&self, report: StoreReport) {
        self.state().report = Some(report);
    }
}

/// Bytes of memory that a Pub/Sub message uses while it waits for the store.
fn waiting_bytes(publication: &Publication) -> usize {
    size_of::<Output>() + publication.channel.len() + publication.message.len()
}
