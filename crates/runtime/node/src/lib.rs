//! One node: connects the planes, the replicated log and the other nodes. The rules of the data are
//! in the planes, and those of the log in `consensus`. Most of this crate passes values from the
//! part that produces them to the part that needs them:
//!
//! ```text
//!  Request ──┬─ Naming ──► naming ─┐
//!            ├─ Config ──► config ─┤   plane::Output
//!            ├─ Access ──► access ─┼─► Propose ─► consensus ─► Disk(Persist) … Persisted
//!            ├─ Lock ────► lock ───┤   Publish · Reply · Event · Halt      │
//!            └─ Cluster ─► cluster ┘   Effect: outputs of one plane only   │ Apply
//!                                                                          ▼
//!  naming, config, access, lock, cluster ◄──────────────── apply(index, command)
//!                 └──► Publish, then Reply(outcome), then Disk(Tables)
//! ```
//!
//! `planes.rs` handles all planes with the same code. The `README.md` of this crate lists the parts
//! of a node, and what each owns.
//!
//! # Protocols
//!
//! Two protocols between clients and the log belong to the node. Each is a state machine that owns
//! its state. Its file begins with its invariants, and with the promises of `consensus` that it
//! relies on.
//!
//! | part | file | promise |
//! |---|---|---|
//! | `Proposals` | `proposals.rs` | Any node accepts a write. The write is applied at most once, and exactly once if the client receives its result |
//! | `Reads` | `reads.rs` | Any node serves a linearizable read, or reports how stale its views are |
//!
//! # Peers
//!
//! Nodes exchange [`PeerMessage`]s over *links*, the connections between two nodes. The messages
//! concern consensus, registry and cluster, forwarded writes, and queries to all nodes.
//!
//! After a snapshot was installed, the planes drop their state and read all rows again
//! (`DiskJob::Restore`). While they read, outputs of consensus that concern the replicated state
//! are delayed; messages and elections are not.
//!
//! # Order
//!
//! * A view is published before the reply that depends on it, so a client reads its own write.
//! * The `host` crate executes disk jobs in the order that `DiskJob` describes. A checkpoint may be
//!   ahead of the commit index in the stored hard state. This is harmless: an entry is only applied
//!   when it is committed and on this disk, so `consensus` raises the commit index at the next
//!   start.
//!
//! # Phases
//!
//! 1. `Restoring`: reads the state tables and the warm-start snapshot. Requests are answered
//!    "starting".
//! 2. `Forming`: belongs to no cluster yet, see [`membership`]. Consensus does not run.
//! 3. `Joining`: consensus runs. The node requests a read index and waits until it has applied the
//!    log up to there.
//! 4. `Ready`: has caught up.
//!
//! These phases decide which requests the node answers. `health.rs` decides whether clients should
//! be sent here at all.
//!
//! A node that halts reports the reason once, and then produces no more output.
//!
//! The registry does not wait for Raft, so it also works without a quorum. A restarted node serves
//! the registry as soon as the state tables are read, the key for login tokens exists, and its
//! records match those of all reachable peers ([`naming::Naming::is_ready`]).
//!
//! Config reads wait until the node has caught up. If there is no leader for 2 s, they are answered
//! from the local state and marked stale. In that case [`ReadStatus::caught_up`] is `false`, which
//! tells the edges that a config missing here may exist on other nodes. Listeners are not notified
//! until the node has caught up, because they may have newer contents.
//!
//! # Invariants
//!
//! * Every `Input::Request` gets exactly one `Output::Reply`, unless its connection closes first.
//! * At most [`Settings::proposals_max`] writes wait for their outcome, and at most as many wait
//!   for a leader.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod agreement;
mod applied;
mod auditing;
mod authorization;
mod backlog;
mod backup;
mod cache_settings;
mod clock_watch;
mod clocks;
mod command;
mod commit;
mod commit_index;
mod computation;
mod conditions;
mod disk_health;
mod disk_job;
mod disk_latency;
mod disk_space;
mod explain;
mod format;
mod health;
mod inspect;
mod large_entries;
mod lifecycle;
mod log;
mod notice;
mod offline;
mod outbox;
mod outdated;
mod peers;
mod planes;
mod proposals;
mod protocol;
mod queries;
mod querying;
mod reads;
mod recorder;
mod report;
mod requests;
mod rollouts;
mod start;
mod status;
mod surface;
mod unsaved_changes;

pub use backup::{BackupCheck, BackupCounts, is_backed_up, token_key_row};
pub use computation::Computed;
pub use consensus;
pub use disk_job::DiskJob;
pub use disk_space::disk_headroom;
pub use health::HealthReport;
pub use inspect::{Inspection, published_changes};
pub use large_entries::{LargeEntry, PublishedContent};
pub use notice::{MemberNotice, Notice};
pub use offline::OfflineState;
pub use outdated::DataAge;
pub use peers::{PeerMessage, PeerPayload};
pub use planes::{RESTORED_TABLES, RestoredPiece, ViewUpdate};
pub use proposals::{Attempt, LargeWrite, PROPOSALS_MAX, ProposalMessage, ProposalRefusal};
pub use queries::{
    ClientsQuery, Forwarded, NodeQuery, QUERIES_MAX, QueryId, QueryMessage, QueryReply,
    REPLY_TIMEOUT,
};
pub use report::Recording;
pub use start::{NO_CLIENT, Recovered, Settings};
pub use surface::{Halt, HaltKind, InitialSecrets, Input, Output, ReadStatus};

use applied::AppliedState;
use auditing::AuditedRequests;
use base::{ConnectionId, Freshness, Instant, LogIndex, NodeId, Now, RequestId};
use clocks::Clocks;
use disk_health::DiskHealth;
use edge::{Reply, Unavailable};
use journal::{Cause, Kind, Subject};
use lifecycle::{Lifecycle, Phase};
use log::Log;
use outbox::Outbox;
use planes::{NodeEvent, Planes};
use proposals::Proposals;
use reads::Reads;
use recorder::Recorder;
use requests::Waiter;
use std::{collections::BTreeSet, sync::Arc};

/// One node, as a state machine with `step`, `poll` and `deadline`.
pub struct Node {
    id: NodeId,
    /// Time of the last input.
    now: Now,
    lifecycle: Lifecycle,
    recorder: Recorder,
    outbox: Outbox,

    // The log, and the state that it builds.
    log: Log,
    commit_index: commit_index::CommitIndexTimers,
    backlog: backlog::Backlog,
    applied: AppliedState,
    planes: Planes,
    unsaved: unsaved_changes::UnsavedChanges,

    // Clients and their requests.
    /// Connections reported by `Input::Opened`.
    clients: BTreeSet<ConnectionId>,
    authorizations: authorization::Authorizations,
    conditions: conditions::OpenConditions,
    audited: AuditedRequests,
    proposals: Proposals,
    reads: Reads,
    queries: queries::Queries,
    /// The status that was last published.
    read_status: ReadStatus,

    // Other nodes.
    /// Nodes with a link to this one.
    peers: BTreeSet<NodeId>,
    clocks: Clocks,
    agreements: agreement::Agreements,

    // Whether the node is fit to serve.
    health: health::Monitor,
    disk: DiskHealth,
    rejections: health::Rejections,
    certificates: health::Certificates,
    /// The last [`Input::WrongAddresses`].
    wrong_addresses: Vec<membership::WrongAddress>,
    cache_settings: cache_settings::CacheSettings,
}

impl Node {
    /// Processes one input. `poll` returns the outputs.
    pub fn step(&mut self, now: Now, input: Input) {
        // Handles the outputs of the previous input first, so that their events are recorded with
        // the right cause. This is needed because the host may pass several inputs before it polls.
        while !self.lifecycle.is_halted() && self.pump_planes() {}
        if self.lifecycle.is_halted() {
            return;
        }
        self.now = now;
        self.process(input);
    }

    fn process(&mut self, input: Input) {
        match input {
            Input::Opened(connection) => self.opened(connection),
            Input::Activity(it) => self.step_naming(naming::Input::Activity(it)),
            Input::Moving(it) => self.step_naming(naming::Input::Moving(it)),
            Input::SlowClient(it) => self.step_naming(naming::Input::SlowClient(it)),
            Input::Closed { connection, reason } => self.closed(connection, reason),
            Input::Acknowledged { connection, service, version } => {
                self.acknowledged(connection, service, version);
            }
            Input::RegistrationDenied { client, service, address, why } => {
                self.registration_denied(client, &service, address, why);
            }
            Input::Request { from, id, request, authorization, audit } => {
                self.receive_request(Waiter { to: from, id }, request, authorization, audit);
            }
            Input::Audit(record) => self.planes.audit.step(self.now, audit::Input::Submit(record)),
            Input::Restore(piece) => self.restore(*piece),
            Input::WarmStart(pieces) => self.warm_start(pieces),
            Input::WarmStartBroken => self.step_naming(naming::Input::WarmStartBroken),
            Input::Restored => self.restored(),
            Input::PeerUp { address, peer } => self.peer_up(address, peer),
            Input::PeerDown(peer) => self.peer_down(peer),
            Input::PeerEnded(peer) => self.peer_ended(peer),
            Input::Peer { from, message } => self.peer_message(from, message),
            Input::PeerHealth { from, report } => self.peer_health(from, report),
            Input::PeerActivity { from, lane } => self.peer_activity(from, lane),
            Input::PeerRefused { address, why } => self.peer_refused(address, why),
            Input::PeerCertificateExpired(address) => self.peer_certificate_expired(address),
            Input::MemberExpected { by } => self.member_expected(by),
            Input::WrongAddresses(all) => self.set_wrong_addresses(all),
            Input::Certificates(all) => self.certificates.set(self.now, all),
            Input::Welcome(it) => self.step_membership(membership::Input::SecretReceived(it)),
            Input::Invited { token, node } => {
                self.step_membership(membership::Input::TokenUsed { token, node });
            }
            Input::IdentityKept => self.step_membership(membership::Input::IdentityKept),
            Input::Stopping => self.health.set_stopping(),
            Input::HandOverPrimaries(limit) => self.step_shards(shards::Input::HandOverAll(limit)),
            Input::Leave => self.leave(),
            Input::ElectionTimeout => self.step_consensus(consensus::Input::ElectionTimeout),
            Input::SnapshotOpened { to, through } => self.snapshot_opened(to, through),
            Input::SnapshotSent { to, ok } => {
                self.step_consensus(consensus::Input::SnapshotSent { to, ok });
            }
            Input::ClientsReply { to, id, reply } => self.clients_reply(to, id, reply),
            Input::Checked { id, healthy } => self.checked(id, healthy),
            Input::Delivered { webhook, result } => self.delivered(webhook, result),
            Input::Persisted(id) => self.persisted(id),
            Input::Checkpointed(applied) => self.checkpointed(applied),
            Input::CompactLog(it) => self.step_consensus(consensus::Input::Compact { through: it }),
            Input::Loaded { id, rows } => self.step_config(config::Input::Loaded { id, rows }),
            Input::Encoded(it) => self.step_proposals(proposals::Input::Encoded(it)),
            Input::Decoded(entries) => self.proposals.large.keep(entries),
            Input::Computed(result) => self.planes.computed(self.now, *result),
            Input::Secrets(initial) => self.secrets(initial),
            Input::StoreReport(store, it) => self.step_shards(shards::Input::Report(store, *it)),
            Input::StoreLoad(store, it) => self.step_shards(shards::Input::Load(store, *it)),
            Input::StoreIp(ip) => self.step_shards(shards::Input::Address(ip)),
            Input::StoreDamage(at, it) => self.step_shards(shards::Input::Damage(at, it)),
            Input::StorePromotion(at, it) => self.step_shards(shards::Input::Promotion(at, it)),
            Input::Published(store, it) => self.step_shards(shards::Input::Publish(store, it)),
            Input::DiskFull(full) => self.set_disk_full(full),
            Input::TablesDamaged => self.set_tables_damaged(),
            Input::DiskAvailable(bytes) => self.health.set_disk_available(bytes),
            Input::DiskCapacity(bytes) => self.set_disk_capacity(bytes),
            Input::DiskPending(since) => self.health.set_disk_pending(since),
            Input::Wake => self.wake(),
        }
    }

    fn step_naming(&mut self, input: naming::Input) {
        self.planes.naming.step(self.now, input);
    }

    fn acknowledged(
        &mut self,
        connection: ConnectionId,
        service: naming::ServiceKey,
        version: u64,
    ) {
        self.recorder.set_cause(Cause::Connection(connection));
        self.step_naming(naming::Input::Acknowledged { connection, service, version });
    }

    fn checked(&mut self, id: u64, healthy: bool) {
        self.step_naming(naming::Input::Checked { id, healthy });
    }

    fn checkpointed(&mut self, applied: LogIndex) {
        self.backlog.checkpointed(applied);
        self.step_consensus(consensus::Input::Checkpointed { applied });
    }

    fn persisted(&mut self, id: consensus::WriteId) {
        self.disk.write_finished(id, self.now.instant);
        self.step_consensus(consensus::Input::Persisted(id));
        self.review_commit_index();
    }

    /// Next output, in order. Inputs since the last call are batched: many proposals become one
    /// `Persist`.
    pub fn poll(&mut self) -> Option<Output> {
        if self.outbox.is_empty() && !self.lifecycle.is_halted() {
            self.pump();
        }
        let output = self.outbox.pop()?;
        if matches!(output, Output::Halt(Halt { kind: HaltKind::Permanent, .. })) {
            // The step has gone on, and its rows would mark a refused entry as applied.
            self.outbox.clear();
        }
        Some(self.stamp(output))
    }

    /// Time at which the node needs `Input::Wake`, if nothing else happens before.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        if self.lifecycle.is_halted() {
            return None;
        }
        let deadlines = [
            self.planes.deadline(),
            self.log.deadline(),
            self.proposals.deadline(),
            self.queries.deadline(),
            self.reads.deadline(),
            self.health_deadline(),
            self.commit_index.deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Number of items, such as instances or listeners, that the node has processed since its
    /// start. Its growth during a `step` measures what a client's input has cost.
    #[must_use]
    pub fn work_done(&self) -> u64 {
        self.planes.naming.work_done() + self.planes.config.work_done()
    }

    /// Whether a snapshot from the leader is being installed: its rows have not replaced the state
    /// tables yet, or the planes are still reading them.
    #[must_use]
    pub fn installs(&self) -> bool {
        self.applied.is_reloading() || self.log.engine().is_some_and(consensus::Consensus::installs)
    }

    fn warm_start(&mut self, pieces: Vec<Vec<u8>>) {
        self.recorder.set_cause(Cause::Start);
        self.planes.naming.step(self.now, naming::Input::WarmStart(pieces));
    }

    fn leave(&mut self) {
        self.health.set_stopping();
        self.planes.naming.step(self.now, naming::Input::Leave);
        self.step_shards(shards::Input::Leave);
        self.commit_index.leave(self.now.instant, self.applied.index(), &self.log);
        self.review_commit_index();
    }

    fn registration_denied(
        &mut self,
        client: ConnectionId,
        service: &naming::ServiceKey,
        address: Arc<str>,
        why: access::Denial,
    ) {
        self.recorder.set_cause(Cause::Connection(client));
        let (namespace, service) = (service.namespace.clone(), service.grouped_name().into());
        let subject = Subject::Instance { namespace, service, address };
        self.file(Kind::Refused(why.text().into()), subject);
    }

    fn opened(&mut self, connection: ConnectionId) {
        self.recorder.set_cause(Cause::Connection(connection));
        if self.clients.insert(connection) {
            self.file(Kind::Opened, Subject::Connection(connection));
        }
        self.planes.naming.step(self.now, naming::Input::Opened(connection));
    }

    fn closed(&mut self, connection: ConnectionId, reason: &'static str) {
        self.recorder.set_cause(Cause::Connection(connection));
        // Only connections from `Input::Opened` are recorded in the journal. Other connections are
        // short-lived and too numerous.
        if self.clients.remove(&connection) {
            self.file(Kind::Closed(reason.into()), Subject::Connection(connection));
            self.planes.naming.step(self.now, naming::Input::Closed(connection));
        }
        self.planes.notify(self.now, NodeEvent::Closed(connection));
    }

    fn wake(&mut self) {
        self.recorder.set_cause(Cause::Timer);
        // Proposals expire before the planes wake up, so that the lock plane does not answer a
        // request a second time.
        self.step_proposals(proposals::Input::Wake);
        self.planes.wake(self.now);
        self.report_fitness();
        self.step_consensus(consensus::Input::Wake);
        self.review_commit_index();
        self.initialize();
        self.step_reads(reads::Input::Wake);
        self.step_queries(queries::Input::Wake);
        self.maintain_history();
        self.finish_reload();
    }

    fn step_membership(&mut self, input: membership::Input) {
        self.planes.membership.step(self.now, input);
    }

    /// Steps consensus, if it runs already.
    fn step_consensus(&mut self, input: consensus::Input) {
        self.log.step(self.now, input);
    }

    /// Steps the write protocol, and carries out its outputs.
    fn step_proposals(&mut self, input: proposals::Input) {
        self.proposals.step(self.now.instant, input);
        while let Some(output) = self.proposals.poll() {
            match output {
                proposals::Output::Propose(id, data) => {
                    self.step_consensus(consensus::Input::Propose { id, data });
                }
                proposals::Output::Encode(write) => self.outbox.push(Output::Encode(write)),
                proposals::Output::Send(to, message) => {
                    self.send(to, PeerPayload::Proposal(message))
                }
                proposals::Output::Reply(Waiter { to, id }, reply) => self.reply(to, id, reply),
            }
        }
    }

    /// Steps the read protocol, and carries out its outputs.
    fn step_reads(&mut self, input: reads::Input) {
        self.reads.step(self.now.instant, input);
        while let Some(output) = self.reads.poll() {
            match output {
                reads::Output::ReadIndex(id) => {
                    self.step_consensus(consensus::Input::ReadIndex { id })
                }
                reads::Output::Fresh { waiter, staleness, unconfirmed, level } => {
                    let (applied, served_by) = (self.published_index(), self.id);
                    let freshness = Freshness { level, staleness, applied, served_by, unconfirmed };
                    self.finish_read(waiter, Reply::Fresh(freshness));
                }
                reads::Output::Starting(waiter) => {
                    self.finish_read(waiter, Reply::Unavailable(Unavailable::Starting));
                }
            }
        }
    }

    /// Carries out the outputs of the planes and of consensus until there are none left.
    fn pump(&mut self) {
        loop {
            while self.pump_planes() || self.pump_engine() {}
            self.applied.flush(&mut self.outbox);
            if self.may_serve() {
                self.lifecycle.begin_serving();
            }
            // The health goes first, so that whoever sees the node serve also sees the health that
            // follows from it.
            let has_changed = self.review_health();
            self.publish_read_status();
            if !has_changed {
                break;
            }
        }
    }

    fn reply(&mut self, to: ConnectionId, id: RequestId, reply: Reply) {
        let waiter = Waiter { to, id };
        self.authorizations.take(waiter);
        self.conditions.take(waiter);
        if let Some(request) = self.audited.release(waiter, &reply) {
            return self.step_shards(shards::Input::Request { from: to, id, request });
        }
        if let Some(record) = self.audited.finish(self.id, waiter, &reply) {
            self.outbox.push(Output::Audited(Arc::clone(&record)));
            self.planes.audit.step(self.now, audit::Input::Submit(record));
        }
        if to != NO_CLIENT {
            if let Reply::Unavailable(why) = reply {
                let maybe_written = why == Unavailable::OutcomeUnknown;
                self.planes
                    .notify(self.now, NodeEvent::Unanswered { connection: to, id, maybe_written });
            }
            self.recorder.count_reply(&reply);
            self.outbox.push(Output::Reply { to, id, reply });
        }
    }

    fn file(&mut self, kind: Kind, subject: Subject) {
        if let (Kind::Refused(why), Subject::Node) = (&kind, &subject) {
            self.outbox.notice(Notice::Warning(Arc::clone(why)));
        }
        self.record(kind, subject);
    }

    /// Writes an event to the journal only.
    fn record(&mut self, kind: Kind, subject: Subject) {
        let clock = self.planes.naming.clock();
        self.recorder.record(self.now, clock, self.log.is_leader(), kind, subject);
    }

    fn halt(&mut self, halt: Halt) {
        self.file(Kind::Halted(halt.reason.as_str().into()), Subject::Node);
        self.lifecycle.enter(Phase::Halted);
        self.outbox.push(Output::Halt(halt));
    }
}

#[cfg(test)]
mod tests;
