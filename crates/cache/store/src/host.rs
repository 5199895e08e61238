//! A store with everything around it except sockets, threads and clocks. `server` and `sim` both
//! drive this machine.
//!
//! # Turns
//!
//! The first input after [`StoreHost::poll`] has returned `None` begins a *turn*. Commands run in
//! [`StoreHost::step`], and their replies collect in one buffer. The next `poll` ends the turn:
//!
//! ```text
//!  step … step    run commands        a write needs a valid lease
//!  poll           write               the log goes to the disk and the replicas; snapshots begin
//!                 (stall)             while the log is unwritten or far from durable, nothing happens
//!                 confirm             the lease is checked again; replies leave, or wait for the disk
//! ```
//!
//! Calls are safe in any order. More inputs in one turn only make the store faster.
//!
//! # Invariants
//!
//! * A write is acknowledged only if the lease was valid at a time after the write. A process can
//!   still be suspended between this decision and the send, so the promise is that at most one
//!   store *decides* to acknowledge writes of a slot.
//! * With [`Persist::Always`], no reply leaves before all changes that it can show are durable.
//! * With [`Persist::Everysec`], nothing leaves before the kernel has all changes that it can show,
//!   so the end of the process loses none of them. No write is acknowledged while a change is older
//!   than a second and not durable.
//! * With `shards::Acks::Replica`, a write is acknowledged only after every awaited replica has
//!   confirmed it.
//! * With `shards::Acks::Durable`, no reply shows a change before it is durable here and on every
//!   awaited replica.
//! * The reply to a `CLUSTER` command leaves after the nodes file has its change.
//! * The replies of one client keep their order. If one cannot be sent, the connection closes.
//! * Only `poll` changes files or releases replies. So a store whose caller never polls again is as
//!   harmless as a crashed one.

mod files;
mod full_sync;
mod replies;
mod surface;
mod worker;

pub use full_sync::Encoding;
pub use replies::{Part, ReplyBytes};
pub use surface::{
    Input, Notice, Output, Persist, Settings, Setup, Source, StoreProbe, StoreStatus, ToNode,
};
pub use worker::{DiskJob, DiskOutput, DiskReport, DiskWorker, Save};

use crate::{Facts, Store, replication::new_id, session::Waits, state::StoreState};
use base::{Instant, Now, Rng};
use files::Files;
use full_sync::FullSyncs;
use keyspace::{ClientId, Dialect, SnapshotWriter};
use replies::Replies;
use std::{collections::VecDeque, mem};

/// Size of a turn's output at which it takes no more mail. A few messages can cause much output,
/// because a Pub/Sub message from another store is copied for each subscriber.
const MAIL_OUTPUT_BYTES_MAX: usize = 16 << 20;

/// Progress of a turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Idle,
    Running,
    Written,
    Confirmed,
    /// The files cannot be read, or must be read again. The store does nothing any more.
    Failed,
}

/// One store, as a state machine. It cannot move to another thread, because its Lua interpreter
/// cannot.
pub struct StoreHost {
    pub(crate) store: Store,
    setup: Setup,
    phase: Phase,
    files: Files,
    full_syncs: FullSyncs,
    replies: Replies,
    /// Outputs that need not wait for the confirmation of the turn.
    outputs: VecDeque<Output<'static>>,
}

impl StoreHost {
    /// Creates a store without connections. While it reads large files, clients receive `-LOADING`.
    #[must_use]
    pub fn new(now: Now, mut rng: Rng, setup: Setup) -> Self {
        let store = Store::new(now, rng.fork(), facts(&setup, &mut rng));
        Self::around(store, rng, setup)
    }

    /// Starts over after a panic or [`Output::Restart`], with the same role and settings. The
    /// caller must have closed all connections, and the [`DiskWorker`].
    pub fn restart(&mut self, now: Now, mut rng: Rng) {
        let store = self.store.successor(now, rng.fork(), facts(&self.setup, &mut rng));
        let space = self.store.state.persistence.space;
        let role = store.state.role.assigned();
        let former = mem::replace(self, Self::around(store, rng, self.setup.clone())).store.state;
        self.store.state.persistence.space = space;
        // Clients expect no restart from `REPLICAOF NO ONE`, so their `CONFIG SET` stays in effect.
        if former.must_return_to_files() {
            self.store.state.inherit_config(&former.config);
        }
        // The present role is newer than that of the settings.
        if !self.store.state.cluster.assigns_roles() {
            self.store.state.assign_role(role);
        }
    }

    fn around(mut store: Store, rng: Rng, setup: Setup) -> Self {
        let Settings { memory_bytes_max, eviction, scripts, .. } = setup.settings;
        store.limit_memory(memory_bytes_max, eviction);
        store.state.keyspace.key_bytes_max = setup.settings.key_bytes_max;
        store.configure_scripts(scripts);
        // A predecessor may have panicked within its run.
        setup.slow_writer.set(None);
        store.state.scripts.slow_writer = setup.slow_writer.clone();
        store.state.clients.limit_output(setup.output_budget.clone());
        store.state.replication.login = setup.primary_login.clone();
        let stopwatch = setup.stopwatch.clone();
        store.measure_time(move || stopwatch());
        store.state.statistics.measure_usage_with(setup.read_usage.clone());
        if let Some((membership, endpoint)) = &setup.cluster {
            store.join_cluster(membership.clone(), *endpoint);
        }
        let (phase, output) =
            match store.state.load_config(&setup.config, setup.config_directory.clone()) {
                Ok(lines) if lines.is_empty() => (Phase::Idle, None),
                Ok(lines) => (Phase::Idle, Some(Output::Notice(Notice::Overridden(lines)))),
                Err(why) => (Phase::Failed, Some(Output::Failed(aof::Error::Settings(why)))),
            };
        if setup.files.is_none() {
            store.state.cluster.choose_authority(None, &mut store.state.role, store.state.now);
            store.state.begin_at(None);
        }
        Self {
            files: Files::new(setup.files.clone(), &mut store, rng),
            store,
            setup,
            phase,
            full_syncs: FullSyncs::default(),
            replies: Replies::default(),
            outputs: output.into_iter().collect(),
        }
    }

    /// Adds a connection from the client's address `remote` to the store's address `local`.
    pub fn connect(&mut self, now: Now, remote: &str, local: &str) -> ClientId {
        self.join_turn(now);
        self.store.connect(remote, local)
    }

    /// Adds a connection from another store, whose node at `remote` has proved that it belongs to
    /// the cluster.
    pub fn connect_store(&mut self, now: Now, store: shards::StoreName, remote: &str) -> ClientId {
        self.join_turn(now);
        self.store.connect_store(store, remote)
    }

    /// Like [`Self::connect`], for a client of the [primary endpoint](crate::endpoint) at `local`.
    /// `None` unless this store serves as the primary.
    pub fn connect_relayed(&mut self, now: Now, remote: &str, local: &str) -> Option<ClientId> {
        self.join_turn(now);
        self.store.connect_relayed(remote, local)
    }

    /// Whether the caller should read from this source now. Otherwise its input is better left in
    /// the socket or queue.
    #[must_use]
    pub fn wants(&self, source: Source) -> bool {
        !self.files.is_stalled()
            && !self.files.is_starting()
            && match source {
                Source::Clients => !self.store.state.scripts.blocks_silently(),
                Source::Primary => !self.store.is_running_script(),
                Source::Mail => self.store.output.len() <= MAIL_OUTPUT_BYTES_MAX,
            }
    }

    /// Whether a client waits for a slot move. Its input is then better left in the socket, which
    /// slows the sender down. Unlike a blocked command or unread replies, this wait ends by itself.
    #[must_use]
    pub fn is_throttled(&self, client: ClientId) -> bool {
        let StoreState { cluster, clients, .. } = &self.store.state;
        cluster.has_held_slots()
            && clients.get(client).is_some_and(|session| session.waits == Some(Waits::Pause))
    }

    /// Handles an input.
    pub fn step(&mut self, now: Now, input: Input<'_>) {
        if !input.is_bookkeeping() {
            self.join_turn(now);
        }
        let Self { store, replies, .. } = self;
        match input {
            Input::Wake => {}
            Input::Received(client, bytes) => {
                if replies.has_backlog(client) {
                    store.pause(client);
                }
                store.receive(client, bytes);
            }
            Input::Ended(client) => replies.end_input(store, client),
            Input::Sent { client, is_all } => {
                replies.set_congested(client, !is_all);
                store.state.clients.note_congestion(client, !is_all);
                self.full_syncs.progress(store, client);
            }
            Input::Closed { client, is_too_slow } => {
                if is_too_slow {
                    store.state.replication.drop_replica(client);
                }
                self.forget(client);
            }
            Input::Rejected => store.state.statistics.count_rejected_connection(),
            // These belong to a connection that the store has asked to close.
            Input::PrimaryOpened | Input::FromPrimary(_) | Input::PrimaryClosed(_)
                if store.state.replication.has_link_request() => {}
            Input::PrimaryOpened => store.open_link(),
            Input::FromPrimary(bytes) => store.receive_from_primary(bytes),
            Input::PrimaryClosed(reason) => store.end_link(&reason),
            Input::Account(client, reply) => store.end_account_request(client, reply),
            Input::Access(view) => store.set_access(view),
            Input::Settings(settings) => self.configure(settings),
            Input::Request(id, request) => replies.add_answer(id, store.answer(request)),
            Input::Cluster(order) => store.obey_bus(order),
            Input::Order(order) => store.obey_node(*order),
            Input::Published(publications, _room) => store.deliver_publications(&publications),
            Input::Migrated(result) => store.end_migration(result),
            Input::Disk(report) => self.files.take_report(store, report),
            Input::DiskSpace(space) => store.state.persistence.space = space,
            Input::Encoded(encoding) => self.full_syncs.add(encoding, &mut self.outputs),
            Input::TurnTook(cpu) => store.state.timing.add_turn(cpu),
        }
    }

    /// Ends the turn, and returns its next output. `now` decides about the lease, so it must have
    /// been read from the clock after the last step.
    pub fn poll(&mut self, now: Instant) -> Option<Output<'_>> {
        loop {
            if let Some(output) = self.outputs.pop_front() {
                return Some(output);
            }
            match self.phase {
                Phase::Idle | Phase::Failed => return None,
                Phase::Running => self.write(now),
                Phase::Written if self.files.must_wait(&mut self.store, now) => return None,
                Phase::Written => self.confirm(now),
                Phase::Confirmed if self.replies.has_next() => {
                    return self.replies.next(&self.store);
                }
                Phase::Confirmed => match self.take_request() {
                    Some(output) => return Some(output),
                    None => {
                        self.replies.end_turn();
                        self.store.output.clear();
                        self.phase = Phase::Idle;
                        // Only now, so that `REPLICAOF NO ONE` has got its reply.
                        if self.store.state.must_return_to_files() {
                            self.phase = Phase::Failed;
                            return Some(Output::Restart);
                        }
                    }
                },
            }
        }
    }

    /// Time at which [`Input::Wake`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        if !self.outputs.is_empty() {
            return Some(Instant::START);
        }
        if self.files.is_stalled() || self.phase == Phase::Failed {
            return None;
        }
        let importer = self.store.state.cluster.pending_importer();
        let has_work = self.phase != Phase::Idle
            || importer.is_some_and(|client| !self.replies.has_backlog(client))
            || self.resumable().next().is_some()
            || self.store.awaits_quiet() && !self.replies.holds_any();
        let at_once = has_work.then_some(Instant::START);
        let piece = self.full_syncs.deadline(&self.replies);
        let held = self.replies.deadline(&self.store);
        [at_once, piece, held, self.store.deadline(), self.files.deadline()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Lag of the replicas and progress of a move, as operators see them.
    #[must_use]
    pub fn shard_progress(&self) -> edge::ShardProgress {
        let StoreState { cluster, replication, keyspace, .. } = &self.store.state;
        cluster.progress(replication, keyspace)
    }

    /// Values for metrics.
    #[must_use]
    pub fn status(&self) -> StoreStatus {
        StoreStatus {
            cache: self.store.status(),
            is_busy: self.store.is_running_script() || self.files.is_stalled(),
            is_defragmenting: self.store.state.keyspace.is_defragmenting(),
            longest_turn: self.store.state.timing.longest_turn(),
        }
    }

    /// State of the replication, for checkers.
    #[must_use]
    pub fn probe(&self) -> StoreProbe<'_> {
        StoreProbe {
            replication: self.store.replication(),
            stream: self.store.state.replication.id(),
            lease: self.store.state.role.leading().map(|it| (it.epoch, it.lease_end)),
            map_version: self.store.state.cluster.map_version(),
            pauses_slots: self.store.state.cluster.paused_slots().is_some(),
            replaces_files: self.store.state.replication.replaces_files()
                || self.files.is_replacing(),
        }
    }

    /// The slot map by which a store of the mode `manual` would acknowledge a write at `now`, for
    /// checkers. `None` without a lease, or during a pause.
    #[must_use]
    pub fn writable_map(&self, now: Instant) -> Option<&slots::SlotMap> {
        let state = &self.store.state;
        let member = state.cluster.member().filter(|member| member.bus().is_some())?;
        let is_paused = state.pauses.lasts_beyond(now);
        (self.store.may_acknowledge(now) && !is_paused).then(|| member.map())
    }

    /// Asserts the invariants that one store can check alone. Tests and the simulator call it after
    /// each turn. A server never does, so bad input cannot trigger these assertions in production.
    ///
    /// # Panics
    /// If an invariant is broken.
    pub fn check_invariants(&self) {
        self.files.check_invariants();
        self.replies.check_invariants();
        let state = &self.store.state;
        assert_eq!(
            state.keyspace.is_replica,
            state.role.is_replica(),
            "only a primary expires and evicts keys"
        );
        state.cluster.check_invariants(&state.role, state.position());
        if self.phase == Phase::Idle {
            assert!(!self.replies.has_next(), "released replies leave within their turn");
            assert!(!self.files.is_stalled(), "a turn does not end while it waits for the disk");
        }
    }

    /// All keys as a file of RDB, for checkers.
    #[must_use]
    pub fn snapshot(&self) -> SnapshotWriter {
        self.store.state.keyspace.snapshot(Dialect::default(), &[])
    }

    /// Begins a turn, or continues the present one.
    fn join_turn(&mut self, now: Now) {
        if self.phase == Phase::Failed
            || mem::replace(&mut self.phase, Phase::Running) != Phase::Idle
        {
            return;
        }
        let resumable: Vec<ClientId> = self.resumable().collect();
        self.store.begin_turn(now);
        for client in resumable {
            self.replies.resume(&mut self.store, client);
        }
    }

    /// Paused clients whose replies are all sent.
    fn resumable(&self) -> impl Iterator<Item = ClientId> {
        self.store.paused().filter(|client| self.replies.may_resume(*client))
    }

    /// Passes the changes of the turn to the disk and the replicas. Snapshots follow, so they match
    /// the end of the log.
    fn write(&mut self, now: Instant) {
        let StoreState { cluster, replication, persistence, keyspace, .. } = &self.store.state;
        if cluster.needs_old_files(replication, persistence, keyspace) {
            self.phase = Phase::Failed;
            return self.outputs.push_back(Output::Restart);
        }
        self.phase = Phase::Written;
        while self.store.must_rewrite_config() {
            self.outputs.extend(self.store.rewrite_config().map(Output::Notice));
        }
        let holds_replies = self.replies.holds_any();
        self.store.advance_switch(holds_replies);
        if let Err(error) = self.files.write(&mut self.store, now, &mut self.outputs) {
            self.phase = Phase::Failed;
            return self.outputs.push_back(Output::Failed(error));
        }
        let mut sync = || self.files.sync(&mut self.outputs);
        if let Some(mut open) = self.store.state.open_move() {
            open.sync_import(&mut sync);
        }
        self.store.answer_switch(holds_replies, sync);
        let StoreState { replication, role, cluster, now, .. } = &mut self.store.state;
        let log = self.files.progress();
        if replication.note_log_progress(log, role, cluster.is_linearizable(), now.instant) {
            self.files.sync(&mut self.outputs);
        }
        self.full_syncs.begin(&mut self.store, &mut self.outputs);
        if let Some(mut open) = self.store.state.open_move() {
            if let Some((target, effects)) = open.take_effects(|it| self.replies.has_backlog(it)) {
                self.store.output.send_to_replica(target, effects);
            }
            open.throttle_writes();
        }
    }

    fn confirm(&mut self, now: Instant) {
        self.phase = Phase::Confirmed;
        let disk = self.files.durability();
        if let Some(mut open) = self.store.state.open_move() {
            open.confirm_import((!disk.has_failed).then_some(disk.durable));
        }
        self.store.state.cluster.confirm_switch(if disk.has_failed { 0 } else { disk.durable });
        self.replies.confirm(&mut self.store, disk, now);
        self.full_syncs.send(now, &mut self.store, &mut self.replies, &mut self.outputs);
    }

    /// Next request of the store to its caller, or next notice.
    fn take_request(&mut self) -> Option<Output<'static>> {
        if let Some(client) = self.store.state.replication.take_dropped_replica() {
            self.forget(client);
            return Some(Output::Abort(client));
        }
        let store = &mut self.store;
        let holds_replies = self.replies.holds_any();
        let disk_wait = self.replies.disk_wait(store.state.now.instant);
        let disk = self.files.disk_state(store);
        let has_old_files = self.files.are_old(store);
        None.or_else(|| store.state.accounts.take_request().map(Output::Account))
            .or_else(|| store.state.audit.pop().map(Output::Audit))
            .or_else(|| {
                store
                    .take_node_mail(holds_replies, disk_wait, disk, has_old_files)
                    .map(Output::Node)
            })
            .or_else(|| store.state.accounts.take_anonymous_use().map(Output::Anonymous))
            .or_else(|| store.state.take_rejection().map(Output::Rejected))
            .or_else(|| store.state.migrations.take_request().map(Output::Migrate))
            .or_else(|| store.state.replication.take_link_request().map(Output::Primary))
            .or_else(|| store.take_link_output().map(Output::ToPrimary))
            .or_else(|| take_notice(&mut store.state).map(Output::Notice))
    }

    fn forget(&mut self, client: ClientId) {
        self.store.disconnect(client);
        self.replies.forget(client);
        self.full_syncs.end(client, &mut self.outputs);
    }

    fn configure(&mut self, new: Settings) {
        let old = mem::replace(&mut self.setup.settings, new.clone());
        self.store.state.keyspace.key_bytes_max = new.key_bytes_max;
        self.store.configure_scripts(new.scripts);
        // Keeps a limit that a client has set with `CONFIG SET`, unless the setting has changed.
        if (new.memory_bytes_max, new.eviction) != (old.memory_bytes_max, old.eviction) {
            self.store.limit_memory(new.memory_bytes_max, new.eviction);
            self.store.state.cluster.note_new_eviction(&mut self.store.state.keyspace);
        }
        let StoreState { facts, clients, .. } = &mut self.store.state;
        facts.login = new.login;
        facts.anonymous_from = new.anonymous_from;
        // The new rules apply when these clients connect again.
        let outdated = clients.select(|session| {
            new.login != old.login || session.is_anonymous() && !session.may_be_anonymous(facts)
        });
        for client in outdated {
            self.forget(client);
            self.outputs.push_back(Output::Abort(client));
        }
    }
}

fn facts(setup: &Setup, rng: &mut Rng) -> Facts {
    Facts {
        run_id: new_id(rng),
        login: setup.settings.login,
        anonymous_from: setup.settings.anonymous_from.clone(),
        ..setup.facts.clone()
    }
}

fn take_notice(state: &mut StoreState) -> Option<Notice> {
    let event = state.replication.take_event().map(Notice::Replication);
    event
        .or_else(|| state.statistics.take_memory_warning(&state.keyspace))
        .or_else(|| state.scripts.take_log_line())
}
