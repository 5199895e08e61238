//! Start of a node: it restores the state tables, replays the Raft log, and writes the secrets at
//! the first start of a cluster.

use crate::{
    Halt, InitialSecrets, Node, Output, ReadStatus, RestoredPiece,
    applied::AppliedState,
    auditing::AuditedRequests,
    backlog::Backlog,
    cache_settings::CacheSettings,
    clocks::Clocks,
    disk_health::DiskHealth,
    health::{Certificates, Monitor, Rejections},
    lifecycle::{Lifecycle, Phase},
    log::Log,
    outbox::Outbox,
    planes::{Command, NodeEvent, PlaneStart, Planes},
    proposals::Proposals,
    reads::{self, Reads},
    recorder::Recorder,
};
use base::{
    ConnectionId, Duration, HybridClock, HybridTime, NodeId, Now, RecoveredLog, RequestId, Rng,
};
use journal::{Cause, Kind, Subject};
use std::collections::BTreeSet;

/// Placeholder for the client in proposals that the node makes itself. No real connection has this
/// id, because connection counters begin at 1.
pub const NO_CLIENT: ConnectionId =
    ConnectionId { node: NodeId(0), boot: HybridTime(0), counter: 0 };

/// Upper limit for the size of an entry, however large the log may be. It is needed because an
/// entry must fit into one message between peers.
const ENTRY_BYTES_MAX: usize = 16 << 20;

/// Number of possible generations per millisecond. A starting node chooses among them at random, so
/// two starts rarely get the same generation.
const GENERATIONS_PER_MS: u64 = 1 << 15;

#[derive(Clone, Debug)]
pub struct Settings {
    /// Identity of the node with its consensus engine, and addresses of other nodes.
    pub cluster: membership::Settings,
    /// See [`consensus::Settings::election_timeout`].
    pub election_timeout: Duration,
    /// Approximate maximum size of the journal, in bytes.
    pub journal_bytes_max: usize,
    /// Maximum size of the Raft log between two checkpoints, in bytes. An entry may take a quarter
    /// of it.
    pub log_bytes_max: usize,
    /// Maximum number of writes that wait for their outcome. Further ones are answered
    /// "overloaded".
    pub proposals_max: usize,
    pub naming: naming::Settings,
    pub config: config::Settings,
    pub access: access::Settings,
    pub shards: shards::Settings,
    pub webhooks: webhook::Subscriptions,
    /// Whether the files of this node's stores contain any write.
    pub has_cache_writes: bool,
}

/// State that an earlier run left on disk.
#[derive(Clone, Debug, Default)]
pub struct Recovered {
    pub log: RecoveredLog,
    /// Upper bound of the hybrid times that earlier runs may have issued.
    pub clock_high_water: HybridTime,
}

/// Issues the generation of this run: the current hybrid time plus a random part below one
/// millisecond. The random part tells apart two nodes that run on copies of one data directory.
/// Their clocks continue from the same stored time, so they could otherwise get the same
/// generation.
fn new_generation(clock: &mut HybridClock, now: Now, rng: &mut Rng) -> HybridTime {
    let generation = HybridTime(clock.tick(now).0 + rng.below(GENERATIONS_PER_MS));
    clock.raise(generation);
    generation
}

impl Node {
    /// Creates a node that waits for its stored state. Pass it the inputs `Restore`, `WarmStart`
    /// and `Restored`, in this order.
    #[must_use]
    pub fn new(settings: Settings, now: Now, mut rng: Rng, recovered: Recovered) -> Self {
        let mut clock = HybridClock::above(recovered.clock_high_water);
        let id = settings.cluster.identity.node;
        let applied = recovered.log.applied;
        let entry_bytes_max = (settings.log_bytes_max / 4).min(ENTRY_BYTES_MAX);
        let consensus = consensus::Settings {
            engine: settings.cluster.identity.engine,
            election_timeout: settings.election_timeout,
            log_bytes_max: settings.log_bytes_max,
            entry_bytes_max,
            ..consensus::Settings::new(id, Vec::new(), rng.next_u64())
        };
        let cluster_rng = rng.fork();
        let generation = new_generation(&mut clock, now, &mut rng);
        let start = PlaneStart { settings: &settings, now, generation, clock, cluster_rng };
        let mut node = Self {
            id,
            lifecycle: Lifecycle::new(now.instant),
            disk: DiskHealth::default(),
            health: Monitor::new(id, generation, now.instant),
            certificates: Certificates::default(),
            wrong_addresses: Vec::new(),
            rejections: Rejections::default(),
            now,
            planes: Planes::new(&start),
            cache_settings: CacheSettings::of(&settings),
            log: Log::new(id, consensus, recovered.log),
            recorder: Recorder::new(id, settings.journal_bytes_max),
            clients: BTreeSet::new(),
            peers: BTreeSet::new(),
            clocks: Clocks::default(),
            proposals: Proposals::new(id, generation, settings.proposals_max, entry_bytes_max),
            audited: AuditedRequests::default(),
            authorizations: crate::authorization::Authorizations::default(),
            conditions: crate::conditions::OpenConditions::default(),
            backlog: Backlog::default(),
            commit_index: crate::commit_index::CommitIndexTimers::default(),
            reads: Reads::new(now.instant, applied),
            queries: crate::queries::Queries::new(id, generation),
            agreements: crate::agreement::Agreements::new(now),
            read_status: ReadStatus::default(),
            applied: AppliedState::new(applied),
            unsaved: crate::unsaved_changes::UnsavedChanges::new(now.instant, applied),
            outbox: Outbox::default(),
        };
        node.file(Kind::Started, Subject::Node);
        node
    }

    pub(crate) fn restore(&mut self, piece: RestoredPiece) {
        let expected = self.lifecycle.phase() == Phase::Restoring || self.applied.is_reloading();
        assert!(expected, "rows come before `Restored`, or after a snapshot");
        self.recorder.set_cause(Cause::Start);
        self.restore_planes(piece);
    }

    pub(crate) fn restored(&mut self) {
        if self.planes.is_outdated() {
            return self.refuse_outdated_cluster();
        }
        self.planes.notify(self.now, NodeEvent::Restored);
        if self.applied.is_reloading() {
            self.applied.all_rows_reloaded();
            return self.finish_reload();
        }
        self.lifecycle.enter(Phase::Forming);
        self.step_membership(membership::Input::Restored);
    }

    /// Whether the state tables are restored, and the replay of the log has gone as far as the disk
    /// allows.
    pub(crate) fn has_loaded(&self) -> bool {
        let is_replaying = self.backlog.is_blocking() && !self.disk.is_full();
        !matches!(self.lifecycle.phase(), Phase::Restoring | Phase::Halted) && !is_replaying
    }

    /// Starts consensus, because the node now belongs to a cluster.
    pub(crate) fn begin(&mut self, voters: Vec<NodeId>) {
        if self.log.is_newly_restored() {
            self.health.set_restored();
        }
        match self.log.start(self.now, voters) {
            Ok(()) => self.lifecycle.enter(Phase::Joining),
            Err(error) => {
                self.halt(Halt::permanent(format!("the log on disk cannot be used: {error}")));
            }
        }
    }

    /// Proposes the initial secrets of a new cluster. Unless a founder runs the previous release,
    /// the same entry finalizes the cluster, so no crash can leave a new cluster looking like an
    /// upgraded one.
    pub(crate) fn secrets(&mut self, initial: InitialSecrets) {
        if self.disk.is_full() {
            self.lifecycle.secrets_discarded(); // requested again when there is room
            return;
        }
        let InitialSecrets { token_key, password_hash } = initial;
        let is_mixed = !self.planes.membership.outdated_nodes().is_empty();
        let protocol = if is_mixed { membership::PROTOCOLS.min } else { membership::PROTOCOLS.max };
        let change = access::Change::Initialize { token_key, password_hash, protocol };
        let at_ms = self.now.unix_ms;
        let command = Command::Access(access::Command { change, at_ms });
        self.propose(NO_CLIENT, RequestId(0), command);
    }

    /// Halts the node after a disk failure, and discards its pending outputs. Returns
    /// `Output::Halt`, or `None` if the node had halted already.
    pub fn stop(&mut self, now: Now, reason: &str) -> Option<Output> {
        self.now = now;
        if self.lifecycle.is_halted() {
            return None;
        }
        self.outbox.clear();
        self.halt(Halt::transient(reason.to_owned()));
        self.outbox.pop()
    }

    /// Upper bound of the hybrid times issued so far, to be stored on disk.
    pub fn clock_high_water(&mut self) -> HybridTime {
        self.planes.naming.clock_high_water()
    }

    /// Marks the node as ready once it has caught up and the log contains the initial secrets of
    /// the cluster (`InitialSecrets`). If the secrets are missing and this node leads, requests
    /// them from the `host` crate.
    pub(crate) fn initialize(&mut self) {
        if self.lifecycle.phase() != Phase::Joining || self.planes.naming.is_restoring() {
            return;
        }
        // The applied index is that of a snapshot before the planes have its rows.
        if !self.is_whole() {
            return;
        }
        if self.reads.catch_up_index().is_none_or(|index| index > self.applied.index()) {
            return;
        }
        if self.planes.access.view().token_key.is_none() {
            // A follower waits for the leader's secrets.
            if self.log.is_leader() && !self.disk.is_full() {
                self.lifecycle.request_secrets(&mut self.outbox);
            }
            return;
        }
        if let Err(halt) = self.cache_settings.check(&self.planes) {
            return self.halt(halt);
        }
        self.step_membership(membership::Input::CacheSettingsAccepted);
        self.lifecycle.enter(Phase::Ready);
        self.file(Kind::Ready, Subject::Node);
        self.step_reads(reads::Input::CaughtUp);
        self.step_shards(shards::Input::CaughtUp);
        self.step_webhooks(webhook::Input::CaughtUp);
    }
}
