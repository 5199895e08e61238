//! Passes requests to their planes, and proposes their commands.

use crate::{
    DiskJob, Node, backlog::EXPENSIVE_BYTES_MIN, command::Requester, format::ProposedCommand,
    planes::Command, proposals, queries::Question, reads,
};
use base::{ConnectionId, RequestId};
use edge::{Reply, Request, RequestKind, Unavailable};
use journal::Cause;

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
        let request = self.conditions.begin(waiter, request);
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
            Request::Conditional { .. } => unreachable!("the conditions were taken on arrival"),
            Request::Host(_) => unreachable!("the host carries these out"),
        }
    }

    /// Proposes a command, or replies with the reason for refusing it. A command is refused while
    /// the disk is full, because the append would wait until there is space. It is also refused if
    /// its format has to wait until the upgrade is finalized.
    pub(crate) fn propose(&mut self, to: ConnectionId, id: RequestId, command: Command) {
        let proposed = ProposedCommand::from(command);
        let command = &proposed.command;
        // The shards learn results from other nodes, too. So a follower can hand over its primaries
        // without its own disk.
        let needs_disk = self.log.is_leader() || !matches!(command, Command::Shards(_));
        if needs_disk && self.lacks_space_for(command) {
            return self.reply(to, id, Reply::Unavailable(Unavailable::DiskFull));
        }
        if let Some(why) = self.planes.refusal_of(command, proposed.protocol) {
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
        let conditions = match self.planes.conditions_to_log(self.conditions.take(waiter)) {
            Ok(conditions) => conditions,
            Err(unmet) => return self.reply(to, id, Reply::Unmet(unmet)),
        };
        let authorization = self.authorizations.take(waiter);
        let audit = self.audited.take(self.now.unix_ms, waiter, command);
        let requester = Requester { authorization, audit, conditions };
        self.step_proposals(proposals::Input::Write(waiter, proposed, requester));
    }

    /// A full disk has released its reserve, which is left to the commands that free space.
    pub(crate) fn lacks_space_for(&self, command: &Command) -> bool {
        // Locks, failovers and changes of members are small, and must go on for as long as they
        // can.
        let Command::Config(command) = command else { return self.disk.is_full() };
        !command.frees_space()
            && (self.disk.is_full() || self.health.is_quorum_low_on_space(self.log.voters()))
    }

    /// The shards propose their entries by themselves, often on another node. So the record of a
    /// change is committed first, and `Node::reply` then passes the request on. Only the removal
    /// of a cache is proposed for its client, so its entry carries the record.
    fn request_shards(&mut self, waiter: Waiter, request: shards::Request) {
        let Waiter { to, id } = waiter;
        if self.audited.contains(waiter) && !matches!(request, shards::Request::RemoveCache(_)) {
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
}

/// Whether the request must be refused until the node serves clients. Requests about status,
/// journal and clients are exempt, because operators need them most when a node does not serve.
fn needs_ready(request: &Request) -> bool {
    match request.kind() {
        RequestKind::KeepAlive | RequestKind::Plane | RequestKind::Read => true,
        RequestKind::Membership | RequestKind::Diagnostic | RequestKind::Host => false,
    }
}
