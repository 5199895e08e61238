//! Collects the evidence for [`assess`]: the recent reports of peers, and for how long each kind of
//! trouble has lasted.

use super::{
    HealthReport,
    assess::{Evidence, Lag, assess},
    provider_wait::ProviderWait,
    startup::Startup,
};
use base::{Duration, HybridTime, Instant, LogIndex, NodeId};
use config::VoterDisks;
use edge::{Health, HealthState};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A report counts for this long after its arrival.
const REPORT_AGE_MAX: Duration = Duration::from_secs(5);
/// Trouble that lasts this long makes a node lag.
const LAG_TIME: Duration = Duration::from_secs(10);
/// A lagging node serves again after this time without lag.
const RECOVERY_TIME: Duration = Duration::from_secs(5);
/// During the recovery, trouble already counts after this time. Otherwise a very slow disk would
/// make the node flap.
const RELAPSE_TIME: Duration = Duration::from_secs(3);
/// Longest wait of a starting node for a match with the registry of a peer. A lasting difference
/// must not keep it unready.
const REGISTRY_WAIT_MAX: Duration = Duration::from_secs(60);

/// State of the node at one moment.
#[derive(Debug, Default)]
pub(super) struct Observation {
    pub(super) startup: Startup,
    pub(super) is_disk_full: bool,
    pub(super) has_damaged_tables: bool,
    pub(super) leader: Option<NodeId>,
    pub(super) voters: Vec<NodeId>,
    pub(super) commit: LogIndex,
    pub(super) applied: LogIndex,
}

/// Start of a condition, for as long as it holds.
#[derive(Debug, Default)]
struct Since(Option<Instant>);

impl Since {
    /// Returns for how long the condition has held; `None` if it does not hold.
    fn update(&mut self, now: Instant, holds: bool) -> Option<Duration> {
        self.0 = holds.then(|| self.0.unwrap_or(now));
        self.0.map(|since| now.since(since))
    }
}

/// Commit indexes that are not applied yet, each with the time at which it became known, oldest
/// first. There is at most one for each second of [`LAG_TIME`], and one that is older.
#[derive(Debug, Default)]
struct Backlog(VecDeque<(LogIndex, Instant)>);

impl Backlog {
    /// Returns how long a committed entry has waited, at least; `None` if all are applied.
    fn update(&mut self, now: Instant, commit: LogIndex, applied: LogIndex) -> Option<Duration> {
        if self.0.back().is_none_or(|(_, at)| now.since(*at) >= REPORT_INTERVAL) {
            self.0.push_back((commit, now));
        }
        self.0.retain(|(index, _)| *index > applied);
        while self.0.get(1).is_some_and(|(_, at)| now.since(*at) >= LAG_TIME) {
            self.0.pop_front();
        }
        self.0.front().map(|(_, at)| now.since(*at))
    }
}

#[derive(Debug, Default)]
struct Conditions {
    tables_damaged: Since,
    disk_full: Since,
    leader_unheard: Since,
    log_missing: Since,
    majority_unheard: Since,
    no_leader: Since,
    no_serving_peer: Since,
    peer_reached: Since,
    registry_awaited: Since,
    backlog: Backlog,
}

#[derive(Debug)]
pub(crate) struct Monitor {
    me: NodeId,
    health: Arc<Health>,
    /// The recent report of each peer, and the time of its arrival.
    reports: BTreeMap<NodeId, (HealthReport, Instant)>,
    /// `HealthReport::sequence` of the last own report.
    sequence: (HybridTime, u64),
    next_report: Instant,
    has_news: bool,
    is_stopping: bool,
    disk_pending_since: Option<Instant>,
    disk_capacity: Option<u64>,
    is_disk_low: bool,
    is_disk_filling: bool,
    conditions: Conditions,
    provider_wait: ProviderWait,
    /// The last lag and its time, until the node has recovered.
    last_lag: Option<(Lag, Instant)>,
}

impl Monitor {
    pub(crate) fn new(me: NodeId, generation: HybridTime, now: Instant) -> Self {
        let evidence = Evidence {
            startup: Some(Startup::default()),
            without_leader: Some(Duration::ZERO),
            ..Evidence::default()
        };
        Self {
            me,
            health: Arc::new(assess(evidence)),
            reports: BTreeMap::new(),
            sequence: (generation, 0),
            next_report: now,
            has_news: false,
            is_stopping: false,
            disk_pending_since: None,
            disk_capacity: None,
            is_disk_low: false,
            is_disk_filling: false,
            conditions: Conditions::default(),
            provider_wait: ProviderWait::Over,
            last_lag: None,
        }
    }

    pub(super) fn current(&self) -> &Arc<Health> {
        &self.health
    }

    pub(super) fn receive(&mut self, now: Instant, from: NodeId, report: HealthReport) {
        if self.reports.get(&from).is_none_or(|(known, _)| known.sequence < report.sequence) {
            self.reports.insert(from, (report, now));
            self.has_news = true;
        }
    }

    /// Makes a review and a report due at once, for example for a new peer.
    pub(crate) fn report_now(&mut self) {
        self.next_report = Instant::START;
    }

    pub(crate) fn set_restored(&mut self) {
        self.provider_wait = ProviderWait::Pending;
    }

    /// Whether this node, or a peer with a recent report, has just been restored.
    pub(crate) fn awaits_providers(&self) -> bool {
        self.provider_wait.is_active()
            || self.reports.values().any(|(report, _)| report.awaits_providers)
    }

    pub(crate) fn set_stopping(&mut self) {
        self.is_stopping = true;
        self.has_news = true;
    }

    pub(crate) fn set_disk_pending(&mut self, since: Option<Instant>) {
        self.disk_pending_since = since;
    }

    pub(crate) fn set_disk_capacity(&mut self, bytes: u64) {
        self.disk_capacity = Some(bytes);
    }

    pub(crate) fn set_disk_available(&mut self, bytes: u64) {
        let Some(capacity) = self.disk_capacity else { return };
        self.is_disk_filling = crate::disk_space::is_filling(bytes, capacity);
        let is_low = crate::disk_space::is_low(bytes, capacity);
        if is_low != self.is_disk_low {
            self.is_disk_low = is_low;
            self.report_now();
        }
    }

    pub(crate) fn is_disk_filling(&self) -> bool {
        self.is_disk_filling
    }

    /// Whether a node is low on disk space. `None` for a peer without a recent report.
    pub(crate) fn is_disk_low(&self, node: NodeId) -> Option<bool> {
        Some(if node == self.me {
            self.is_disk_low
        } else {
            self.reports.get(&node)?.0.is_disk_low
        })
    }

    /// Size in bytes of the disk of this node, or of a peer with a recent report.
    fn disk_capacity(&self, node: NodeId) -> Option<u64> {
        if node == self.me { self.disk_capacity } else { self.reports.get(&node)?.0.disk_capacity }
    }

    /// `None` if no voter has reported a capacity.
    pub(crate) fn voter_disks(&self, voters: &[NodeId]) -> Option<VoterDisks> {
        let known = voters.iter().filter_map(|voter| self.disk_capacity(*voter));
        let is_complete = known.clone().count() == voters.len();
        Some(VoterDisks { smallest_bytes: known.min()?, is_complete })
    }

    pub(crate) fn is_quorum_low_on_space(&self, voters: &[NodeId]) -> bool {
        let are_low: Vec<_> = voters.iter().map(|voter| self.is_disk_low(*voter)).collect();
        crate::disk_space::quorum_needs_low_disk(&are_low)
    }

    /// Whether this is the node itself, or a peer with a recent report.
    pub(crate) fn hears(&self, node: NodeId) -> bool {
        node == self.me || self.reports.contains_key(&node)
    }

    /// Peers that have recently reported that they serve the registry.
    pub(super) fn registry_sources(&self) -> impl Iterator<Item = NodeId> {
        self.reports.iter().filter(|(_, (report, _))| report.serves_registry).map(|(peer, _)| *peer)
    }

    /// Highest commit index in the recent reports. Unlike the local one, it keeps moving when the
    /// disk hangs.
    pub(crate) fn reported_commit(&self) -> LogIndex {
        self.reports.values().map(|(report, _)| report.commit).max().unwrap_or_default()
    }

    /// A starting node is reviewed after every step, so that it is ready as early as possible.
    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.has_news || self.next_report <= now || self.health.state == HealthState::Starting
    }

    /// A node without peers and without trouble needs no timer.
    pub(super) fn deadline(&self, is_alone: bool) -> Option<Instant> {
        let Conditions { tables_damaged, disk_full, .. } = &self.conditions;
        let watches_disk = self.disk_pending_since.or(disk_full.0).or(tables_damaged.0).is_some();
        let has_trouble = watches_disk || self.last_lag.is_some() || self.provider_wait.is_active();
        (has_trouble || !is_alone || !self.reports.is_empty()).then_some(self.next_report)
    }

    /// Brings the health up to date. Returns a report for the peers, if one is due.
    pub(super) fn review(&mut self, now: Instant, node: &Observation) -> Option<HealthReport> {
        self.has_news = false;
        self.provider_wait.update(now, node.startup.serves_registry);
        self.reports.retain(|_, (_, arrived)| now.since(*arrived) < REPORT_AGE_MAX);
        // A learner, or a voter that waits for its disk, never campaigns. So its engine remembers a
        // lost leader for ever.
        let leader = node.leader.filter(|leader| self.is_leading(*leader));
        let health = assess(self.collect(now, node, leader.is_some()));
        let state = health.state;
        let before = std::mem::replace(&mut self.health, Arc::new(health));
        if state == before.state && now < self.next_report {
            return None;
        }
        self.next_report = now.after(REPORT_INTERVAL);
        self.sequence.1 += 1;
        let serves_registry = node.startup.serves_registry;
        Some(HealthReport {
            sequence: self.sequence,
            state,
            serves_registry,
            leader,
            commit: node.commit,
            disk_capacity: self.disk_capacity,
            is_disk_low: self.is_disk_low,
            awaits_providers: self.provider_wait.is_active(),
        })
    }

    /// Whether the leader that consensus names confirms this.
    fn is_leading(&self, leader: NodeId) -> bool {
        leader == self.me
            || self.reports.get(&leader).is_some_and(|(report, _)| report.leader == Some(leader))
    }

    fn collect(&mut self, now: Instant, node: &Observation, hears_leader: bool) -> Evidence {
        let reports = || self.reports.iter().map(|(peer, (report, _))| (*peer, report));
        let has_leader = hears_leader || reports().any(|(_, report)| report.leader.is_some());
        let serving = reports().filter(|(_, report)| report.state == HealthState::Serving);
        let serving_peers: BTreeSet<NodeId> = serving.map(|(peer, _)| peer).collect();
        let no_serving_peer = self.conditions.no_serving_peer.update(now, serving_peers.is_empty());
        let waited = self.conditions.registry_awaited.update(now, node.startup.awaits_registry);
        let awaits_registry = waited.is_some_and(|time| time < REGISTRY_WAIT_MAX);
        let startup = Startup { awaits_registry, ..node.startup };
        let unheard = node.voters.iter().filter(|voter| !self.hears(**voter)).count();
        let outvoted =
            self.conditions.majority_unheard.update(now, unheard * 2 > node.voters.len());
        Evidence {
            is_stopping: self.is_stopping,
            startup: (self.health.state == HealthState::Starting).then_some(startup),
            lag: self.find_lag(now, node, has_leader, hears_leader),
            without_leader: self.conditions.no_leader.update(now, !has_leader),
            without_serving_peer: no_serving_peer.unwrap_or_default(),
            serving_peers,
            with_peer: self.conditions.peer_reached.update(now, !self.reports.is_empty()),
            without_majority: outvoted.map(|time| time + REPORT_AGE_MAX),
        }
    }

    fn find_lag(
        &mut self,
        now: Instant,
        node: &Observation,
        has_leader: bool,
        hears_leader: bool,
    ) -> Option<Lag> {
        let commit = node.commit.max(self.reported_commit());
        let Conditions { tables_damaged, disk_full, leader_unheard, log_missing, backlog, .. } =
            &mut self.conditions;
        let troubles = [
            // Damage does not pass, but the backup that found it must report it before its
            // connection is closed.
            (Lag::TablesDamaged, tables_damaged.update(now, node.has_damaged_tables)),
            (Lag::DiskFull, disk_full.update(now, node.is_disk_full)),
            (Lag::DiskStalled, self.disk_pending_since.map(|since| now.since(since))),
            (Lag::LeaderUnheard, leader_unheard.update(now, has_leader && !hears_leader)),
            (Lag::Behind, log_missing.update(now, has_leader && !node.startup.has_log)),
            (Lag::Behind, backlog.update(now, commit, node.applied).filter(|_| has_leader)),
        ];
        let is_lagging = self.health.state == HealthState::Lagging;
        let limit = if is_lagging { RELAPSE_TIME } else { LAG_TIME };
        let lasting = troubles.into_iter().find(|(_, time)| time.is_some_and(|time| time >= limit));
        let recent = self.last_lag.filter(|(_, at)| is_lagging && now.since(*at) < RECOVERY_TIME);
        self.last_lag = lasting.map(|(lag, _)| (lag, now)).or(recent);
        self.last_lag.map(|(lag, _)| lag)
    }
}
