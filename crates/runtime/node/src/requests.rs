//! Passes requests to their planes, and reports the status of the node.

use crate::{
    DiskJob, Node, ViewUpdate,
    agreement::Member,
    backlog::EXPENSIVE_BYTES_MIN,
    command::Requester,
    lifecycle::Phase,
    planes::Command,
    proposals,
    queries::Question,
    reads,
    surface::{Output, ReadStatus},
};
use base::{ConnectionId, Instant, LogIndex, RequestId};
use edge::{Counters, Reply, Request, RequestKind, Status, Unavailable};
use journal::Cause;
use membership::State;

/// Request that waits for its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Waiter {
    pub(crate) to: ConnectionId,
    pub(crate) id: RequestId,
}

impl Node {
    pub(crate) fn receive_request(
        &mut self,
        waiter: Waiter,
        request: Request,
        authorization: Option<access::Authorization>,
        audit: Option<Box<audit::Event>>,
    ) {
        // Some clients repeat their whole instance in each heartbeat.
        if let Some(event) = audit
            && !matches!(&request, Request::Naming(it) if self.planes.naming.is_renewal(it))
        {
            self.audited.begin(self.now.unix_ms, waiter, event);
        }
        match authorization {
            Some(user) => self.user_request(waiter, request, user),
            None => self.request(waiter.to, waiter.id, request),
        }
    }

    pub(crate) fn request(&mut self, from: ConnectionId, id: RequestId, request: Request) {
        self.recorder.set_cause(Cause::Connection(from));
        if !self.lifecycle.serves() && needs_ready(&request) {
            return self.reply(from, id, Reply::Unavailable(Unavailable::Starting));
        }
        let now = self.now;
        let waiter = Waiter { to: from, id };
        match request {
            Request::Naming(request) => {
                self.planes.naming.step(now, naming::Input::Request { from, id, request });
            }
            Request::Config(request) => {
                self.step_config(config::Input::Request { from, id, request });
            }
            Request::Access(request) => {
                let now = self.clocks.agreed().correct(now);
                self.planes.access.step(now, access::Input::Request { from, id, request });
            }
            Request::Cluster(request) => {
                self.planes.membership.step(now, membership::Input::Request { from, id, request });
            }
            Request::Lock(request) => {
                self.planes.lock.step(now, lock::Input::Request { from, id, request });
            }
            Request::Shards(request) => self.request_shards(waiter, request),
            Request::Audit(request) => self.search_audit(waiter, request),
            Request::Fresh(demand) => self.step_reads(reads::Input::Read(waiter, demand)),
            Request::Explain { by, subject, limit, until_ms } => {
                self.ask(waiter, by, Question::Events { subject, limit, until_ms });
            }
            Request::Journal { after, limit } => {
                let (events, has_gap) = self.recorder.journal().after(after, limit);
                self.reply(from, id, Reply::Journal { events, has_gap });
            }
            Request::Read { by, from: node, read } => {
                self.ask(waiter, by, Question::Read { node, read })
            }
            Request::Write { by, to, write } => {
                self.ask(waiter, by, Question::Write { node: to, write })
            }
            Request::Agreement => self.report_agreement(from, id),
            Request::CountClients { by } => self.ask(waiter, by, Question::CountClients),
            Request::Rebalance { by, moves } => self.ask(waiter, by, Question::Rebalance(moves)),
            Request::Status => {
                let status = self.status();
                self.reply(from, id, Reply::Status(Box::new(status)));
            }
            Request::Backup => {
                // Flush first, because the backup must contain the rows of all applied entries.
                self.applied.flush(&mut self.outbox);
                let clock = self.clock_high_water();
                self.outbox.disk(DiskJob::OpenBackup { to: from, id, clock });
            }
            Request::Host(_) => unreachable!("the host carries these out"),
        }
    }

    /// Proposes a command, or replies with the reason for refusing it. A command is refused while the disk is full,
    /// because the append would wait until there is space. It is also refused if its format has to wait until
    /// the upgrade is finalized.
    pub(crate) fn propose(&mut self, to: ConnectionId, id: RequestId, command: Command) {
        // The shards learn results from other nodes, too. So a follower can hand over its primaries without its own disk.
        let needs_disk = self.log.is_leader() || !matches!(command, Command::Shards(_));
        if needs_disk && self.lacks_space_for(&command) {
            return self.reply(to, id, Reply::Unavailable(Unavailable::DiskFull));
        }
        if let Some(why) = self.planes.refusal_of(&command) {
            return self.reply(to, id, Reply::Unavailable(why));
        }
        // Changes of users pass, so that an administrator can stop whoever causes the backlog.
        if self.backlog.is_long()
            && !matches!(command, Command::Access(_))
            && command.copied_bytes(&self.planes) >= EXPENSIVE_BYTES_MIN
        {
            return self.reply(to, id, Reply::Unavailable(Unavailable::Overloaded));
        }
        let waiter = Waiter { to, id };
        if self.audited.exceeds_record(waiter) {
            return self.reply(to, id, Reply::Unavailable(Unavailable::TooLarge));
        }
        let authorization = self.authorizations.take(waiter);
        let audit = self.audited.take(self.now.unix_ms, waiter, &command);
        let requester = Requester { authorization, audit };
        self.step_proposals(proposals::Input::Write(waiter, command, requester));
    }

    /// A full disk has released its reserve, which is left to the commands that free space.
    pub(crate) fn lacks_space_for(&self, command: &Command) -> bool {
        // Locks, failovers and changes of members are small, and must go on for as long as they can.
        let Command::Config(command) = command else { return self.disk.is_full() };
        !command.frees_space()
            && (self.disk.is_full() || self.health.is_quorum_low_on_space(self.log.voters()))
    }

    /// Status of the node. It is available in every phase.
    #[must_use]
    pub fn status(&self) -> Status {
        let voters = self.log.voters();
        Status {
            node: self.id,
            ready: self.lifecycle.serves(),
            cluster: self.planes.membership.view().clone(),
            term: self.log.term(),
            leader: self.log.leader(),
            commit: self.log.own_commit(self.applied.index()).max(self.health.reported_commit()),
            applied: self.applied.index(),
            last_change: self.unsaved.last(),
            uptime: self.lifecycle.uptime(self.now.instant),
            voters: voters.to_vec(),
            disk_full: self.disk.is_full() || self.needs_disk_space(),
            disk_filling: self.health.is_disk_filling(),
            certificates: self.certificates.all().to_vec(),
            peers: self.peers.iter().copied().collect(),
            unreachable: voters.iter().copied().filter(|it| !self.health.hears(*it)).collect(),
            lags: self
                .peers
                .iter()
                .filter_map(|peer| Some((*peer, self.registry_lag(*peer).0?)))
                .collect(),
            silences: self.planes.naming.silences(),
            lost_instances: self.planes.naming.lost_instances(),
            round_trips: self.planes.membership.round_trips().collect(),
            behind: self.log.engine().map_or_else(Vec::new, consensus::Consensus::behind),
            counts: self.planes.naming.counts(),
            unreachable_instances: self.planes.naming.unreachable_instances(),
            proposals_pending: self.proposals.len(),
            counters: Box::new(self.counters()),
        }
    }

    /// Lag of a linked node's registry: time since its records last matched the local ones (`None` if never), and
    /// number of records still to be sent to it.
    #[must_use]
    pub fn registry_lag(&self, peer: base::NodeId) -> (Option<base::Duration>, usize) {
        let (agreed_at, unsent) = self.planes.naming.replication_status(peer);
        (agreed_at.map(|at| self.now.instant.since(at)), unsent)
    }

    fn report_agreement(&mut self, to: ConnectionId, id: RequestId) {
        let members = self.planes.membership.view().members.iter().filter(|member| !member.is_self);
        let others = members.map(|member| Member {
            node: member.node,
            started_ms: member.started_ms,
            is_stopped: member.state == State::Left,
        });
        let agreement = self.agreements.with_members(self.now, others);
        self.reply(to, id, Reply::Agreement(agreement));
    }

    /// Whether the planes have the complete applied state: their tables are read, and no snapshot is being loaded.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.lifecycle.phase() != Phase::Restoring && !self.applied.is_reloading()
    }

    /// Counters since the start of the node.
    #[must_use]
    pub fn counters(&self) -> Counters {
        let retention = self.planes.config.retention();
        Counters {
            history_bytes: self.planes.config.history_bytes(),
            history_bytes_max: retention.bytes_max(),
            is_history_evicting: retention.is_evicting(self.now.unix_ms),
            webhooks: self.webhook_status(),
            config_listeners: self.planes.config.listeners_len(),
            kept_configs: self.planes.config.kept_configs(),
            clock_skew_ms: self.planes.membership.time(self.now).skew_ms,
            ..self.recorder.counters()
        }
    }

    /// Publishes the read status if it changed.
    pub(crate) fn publish_read_status(&mut self) {
        let read_status = ReadStatus {
            loaded: self.read_status.loaded || self.has_loaded(),
            ready: self.lifecycle.serves() && !self.lifecycle.is_halted(),
            caught_up: self.lifecycle.is_caught_up(),
            sole_voter: self.is_sole_voter(),
            applied: self.published_index(),
            confirmed: self.reads.confirmed(),
            awaits_providers: self.health.awaits_providers(),
            clock: self.clocks.agreed(),
        };
        let has_just_caught_up = read_status.caught_up && !self.read_status.caught_up;
        let is_confirmed = read_status.confirmed != self.read_status.confirmed
            || read_status.sole_voter && !self.read_status.sole_voter;
        if read_status != self.read_status {
            self.read_status = read_status;
            self.step_proposals(proposals::Input::SoleVoter(read_status.sole_voter));
            self.step_reads(reads::Input::SoleVoter(read_status.sole_voter));
            self.outbox.push(Output::Publish(ViewUpdate::ReadStatus(read_status)));
        }
        // The status is published first, because the edges read it when they handle the notifications.
        if has_just_caught_up {
            self.step_config(config::Input::CaughtUp);
            self.pump_planes();
        }
        if is_confirmed && self.planes.config.is_unconfirmed() {
            self.step_config(config::Input::Confirmed);
            self.pump_planes();
        }
    }

    /// Last log index that the views contain. While the planes read a snapshot, the views still lack its entries.
    pub(crate) fn published_index(&self) -> LogIndex {
        if self.applied.is_reloading() { self.read_status.applied } else { self.applied.index() }
    }

    /// Whether the registry can be served. A sole voter must have caught up. In a cluster, the access tables must be
    /// initialized, and the registry must have caught up with the reachable peers.
    pub(crate) fn may_serve(&self) -> bool {
        let Some(members) = self.log.members() else {
            return false;
        };
        let caught_up = self.lifecycle.is_caught_up();
        if members.is_sole_voter(self.id) {
            return caught_up;
        }
        let known = caught_up || self.lifecycle.phase() == Phase::Joining;
        known
            && self.certificates.allow_serving(self.now)
            && !self.applied.is_reloading()
            && self.planes.access.view().token_key.is_some()
            && !self.planes.naming.is_restoring()
            && self.planes.naming.is_ready(members.voters.len() + members.learners.len())
    }

    fn is_sole_voter(&self) -> bool {
        let Some(members) = self.log.members() else {
            return false;
        };
        self.log.is_leader()
            && members.is_sole_voter(self.id)
            && !self.backlog.may_hide_writes(self.read_status.sole_voter, &members.learners)
    }

    /// The shards propose their entries by themselves, often on another node. So the record of a change is committed first,
    /// and `Node::reply` then passes the request on.
    fn request_shards(&mut self, waiter: Waiter, request: shards::Request) {
        let Waiter { to, id } = waiter;
        if self.audited.contains(waiter) {
            match self.planes.shards.has_effect(&request) {
                Ok(true) => {
                    self.audited.hold(waiter, request);
                    return self.propose(to, id, Command::Audit(audit::Command::Announce));
                }
                // Clients follow a move or a drain by repeating their request ten times a second.
                Ok(false) => self.audited.forget(waiter),
                // The refusal is recorded with its reply.
                Err(_) => {}
            }
        }
        self.step_shards(shards::Input::Request { from: to, id, request });
    }

    fn search_audit(&mut self, Waiter { to, id }: Waiter, request: audit::Request) {
        // While a snapshot is being read, records would be missing.
        if !self.is_whole() {
            return self.reply(to, id, Reply::Unavailable(Unavailable::Starting));
        }
        self.planes.audit.step(self.now, audit::Input::Request { from: to, id, request });
    }

    /// When this node applied the oldest change that the continuous backup lacks. `None` if it lacks nothing, or the
    /// cluster expects no such backup.
    #[must_use]
    pub fn unsaved_since(&self) -> Option<Instant> {
        let backup = self.planes.access.view().continuous_backup;
        self.unsaved.oldest_after(backup.saved).filter(|_| backup.is_expected)
    }
}

/// Whether the request must be refused until the node serves clients. Requests about status, journal and clients are
/// exempt, because operators need them most when a node does not serve.
fn needs_ready(request: &Request) -> bool {
    match request.kind() {
        RequestKind::KeepAlive | RequestKind::Plane | RequestKind::Read => true,
        RequestKind::Membership | RequestKind::Diagnostic | RequestKind::Host => false,
    }
}
