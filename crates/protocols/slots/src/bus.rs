//! The cluster bus of one store.

mod availability;
mod claims;
mod command;
mod election;
mod epoch;
mod failure;
mod gossip;
mod handshake;
mod lease;
mod link;
mod manual_failover;
mod member;
mod members;
mod migration;
mod owner_changes;
mod receive;
mod restore;
mod seal;
mod search;
mod send;
mod settings;
mod surface;
mod tick;
mod traffic;
mod trust;
mod view;
mod vote;

pub use command::{Command, CommandError, FailoverMode, Keys, SlotChange};
pub use election::Candidacy;
pub use lease::lease_time;
pub use members::MEMBERS_LEN_MAX;
pub use owner_changes::OwnerChange;
pub use settings::Settings;
pub use surface::{LinkId, LogLevel, Output, StoreReport};
pub use trust::ReplicaLogin;
pub use view::{
    ClusterInfo, KeyAccess, KeysPresent, LinkDescription, MessageCount, Route, Shard, ShardNode,
    SlotMap, SlotOwner, SlotRange,
};

use crate::{NodesFile, SlotSet, StoreId};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use availability::Availability;
use base::{Instant, Now, Rng};
use election::Election;
use journal::OwnerCause;
use link::Link;
use manual_failover::ManualFailover;
use members::Members;
use owner_changes::OwnerChanges;
use search::Search;
use traffic::Traffic;
use trust::Logins;

/// The cluster bus of one store: its view of the cluster, as a state machine.
///
/// The host calls [`Bus::tick`] at [`Bus::deadline`], and passes in received messages and
/// connection events. After each call, it carries out the outputs that [`Bus::poll`] returns.
#[derive(Debug)]
pub struct Bus {
    settings: Settings,
    /// Time of the present call.
    now: Now,
    started: Instant,
    members: Members,
    links: BTreeMap<LinkId, Link>,
    next_link: u64,
    /// Highest epoch in the cluster, as far as this store knows.
    current_epoch: u64,
    last_vote_epoch: u64,
    /// Slots that this store hands over, with their next owners.
    migrating: BTreeMap<u16, StoreId>,
    /// Slots that this store takes over, with their present owners.
    importing: BTreeMap<u16, StoreId>,
    /// Slots whose owner no longer claims them. Any other store may take them.
    unclaimed: SlotSet,
    owner_changes: OwnerChanges,
    /// Removed stores, with the time until which gossip must not add them again.
    forgotten: BTreeMap<StoreId, Instant>,
    /// Replicas that have logged in, and whose stores are not known yet.
    logins: Logins,
    search: Search,
    /// Whether a connection has shown the IP address of this store since its start.
    knows_own_ip: bool,
    availability: Availability,
    election: Election,
    manual_failover: ManualFailover,
    /// Answers to pings before this time do not extend the write lease.
    lease_start: Instant,
    /// Whether this store delays writes until it has a lease.
    awaits_lease: bool,
    sealed: Option<u64>,
    /// Whether the bus has started beside a running store, whose clients are waiting.
    is_reopened: bool,
    report: StoreReport,
    /// Time at which the latest `StoreReport` arrived.
    reported: Instant,
    traffic: Traffic,
    next_tick: Instant,
    ticks: u64,
    rng: Rng,
    changes: Changes,
    slot_map_version: u64,
    /// Outputs of the present call. `finish` appends them to `outputs` after any `Output::Save`,
    /// because they may depend on the saved state.
    step_outputs: Vec<Output>,
    outputs: VecDeque<Output>,
}

/// Work for the end of the present call.
#[derive(Clone, Copy, Debug, Default)]
struct Changes {
    /// Members, roles, slots or health changed.
    any: bool,
    /// The nodes file must be durable before the messages of this call leave.
    sync: bool,
    /// An election may be able to proceed.
    election: bool,
    /// The slots of this store must be announced to all other stores at once.
    broadcast: bool,
}

impl Bus {
    /// Creates the bus of a store. Without a nodes file, the store gets a new id and is alone in
    /// its cluster.
    ///
    /// # Panics
    /// If `file` describes no store as `myself`. [`NodesFile::parse`] never returns such a file.
    #[must_use]
    pub fn new(settings: Settings, file: Option<&NodesFile>, now: Now, mut rng: Rng) -> Self {
        let members = match file {
            Some(file) => restore::members(file, now.instant),
            None => restore::single_member(StoreId::random(&mut rng), now.instant),
        };
        let mut bus = Self {
            settings,
            now,
            started: now.instant,
            members,
            links: BTreeMap::new(),
            next_link: 0,
            current_epoch: 0,
            last_vote_epoch: 0,
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
            unclaimed: SlotSet::default(),
            owner_changes: OwnerChanges::default(),
            forgotten: BTreeMap::new(),
            logins: Logins::default(),
            search: Search::default(),
            knows_own_ip: false,
            availability: Availability::default(),
            election: Election::default(),
            manual_failover: ManualFailover::default(),
            lease_start: now.instant,
            awaits_lease: false,
            sealed: file.and_then(|file| file.sealed),
            is_reopened: false,
            report: StoreReport { offset: 0, primary_contact: None, paused_until: None },
            reported: now.instant,
            traffic: Traffic::default(),
            next_tick: now.instant,
            ticks: 0,
            rng,
            changes: Changes { any: true, sync: true, election: false, broadcast: false },
            slot_map_version: 0,
            step_outputs: Vec::new(),
            outputs: VecDeque::new(),
        };
        bus.announce_myself();
        if let Some(file) = file {
            bus.restore(file);
        }
        bus.finish();
        bus
    }

    /// Returns the next action for the host. After every method with the parameter `now`, the host
    /// must call `poll` until it returns `None`.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Time of the next call of `tick`.
    #[must_use]
    pub fn deadline(&self) -> Instant {
        self.next_tick
    }

    /// The present settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Replaces the settings, as `CONFIG SET` does.
    pub fn configure(&mut self, now: Now, settings: Settings) {
        self.begin(now);
        self.settings = settings;
        self.announce_myself();
        self.changed();
        self.finish();
    }

    /// Passes the latest report of the store to the bus.
    pub fn report(&mut self, now: Now, report: StoreReport) {
        self.begin(now);
        if self.store_hangs() {
            self.restart_links();
        }
        if (self.report.offset > 0) != (report.offset > 0) {
            // The slot map lists only replicas that have received something.
            self.changed();
        }
        self.report = report;
        self.reported = now.instant;
        self.changes.election = self.manual_failover.is_waiting();
        self.announce_pause();
        self.finish();
    }

    /// Id of this store.
    #[must_use]
    pub fn id(&self) -> StoreId {
        self.members.me().id
    }

    fn store_hangs(&self) -> bool {
        self.now.instant.since(self.reported) > self.settings.node_timeout / 2
    }

    fn begin(&mut self, now: Now) {
        self.now = now;
    }

    /// Ends a call: proceeds with elections, then outputs the changed nodes file before the
    /// messages that depend on it.
    fn finish(&mut self) {
        if core::mem::take(&mut self.changes.election) && self.sealed.is_none() {
            self.proceed_with_failover();
        }
        if core::mem::take(&mut self.changes.broadcast) {
            self.broadcast_pong(|_, _| true);
        }
        if self.changes.any {
            self.update_availability();
        }
        self.check_lease_wait();
        let changes = core::mem::take(&mut self.changes);
        if changes.any {
            self.slot_map_version += 1;
            let text = self.nodes_file().to_string();
            self.outputs.push_back(Output::Save { text, sync: changes.sync });
            self.outputs.push_back(Output::SlotMapChanged);
        }
        self.outputs.extend(self.step_outputs.drain(..));
    }

    fn changed(&mut self) {
        self.changes.any = true;
    }

    /// Like `changed`, but also syncs the nodes file to disk. Changes of epochs, votes and slot
    /// owners must be durable before they are announced.
    fn changed_durably(&mut self) {
        self.changes.any = true;
        self.changes.sync = true;
    }

    fn output(&mut self, output: Output) {
        self.step_outputs.push(output);
    }

    fn log(&mut self, text: String) {
        self.output(Output::Log(LogLevel::Info, text));
    }

    fn warn(&mut self, text: String) {
        self.output(Output::Log(LogLevel::Warn, text));
    }
}
