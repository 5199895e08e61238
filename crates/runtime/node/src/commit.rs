//! Carries out the outputs of consensus, and applies committed entries to the planes.

use crate::{
    DiskJob, Halt, Node, Output, PeerMessage, PeerPayload, RESTORED_TABLES,
    lifecycle::LeaveStep,
    planes::{Command, NodeEvent},
    proposals::{self, ProposalRefusal},
    reads,
};
use base::{LogIndex, NodeId, ProposalId, Term};
use journal::{Cause, Kind, Subject};

impl Node {
    /// Handles the next output of consensus. Returns whether there was one.
    pub(crate) fn pump_engine(&mut self) -> bool {
        let Some(output) = self.log.poll() else {
            return self.pump_backlog();
        };
        let mut must_wait = self.applied.is_reloading();
        if matches!(output, consensus::Output::Restore { .. }) {
            for id in self.backlog.skip_entries() {
                self.step_proposals(proposals::Input::Unknown(id));
            }
        } else {
            must_wait |= self.backlog.delays(&output);
        }
        // Outputs that need no state always pass, so that elections and messages continue.
        if must_wait && needs_state(&output) {
            self.backlog.push(output);
        } else {
            self.consensus_output(output);
        }
        true
    }

    /// Handles the next output that was held back, if its time has come. Returns whether there was
    /// one.
    fn pump_backlog(&mut self) -> bool {
        // The rows of an older entry must not be written over those of a snapshot.
        if self.installs() {
            return false;
        }
        let Some(output) = self.backlog.pop() else { return false };
        self.consensus_output(output);
        true
    }

    fn consensus_output(&mut self, output: consensus::Output) {
        match output {
            consensus::Output::Persist { id, write } => {
                // Flush first: if this write installs a snapshot, older rows must not be written
                // over it.
                self.applied.flush(&mut self.outbox);
                self.disk.write_started(id, self.now.instant);
                self.outbox.disk(DiskJob::Persist { id, write });
            }
            consensus::Output::Send { to, message } => {
                self.send(to, PeerPayload::Consensus(message));
            }
            consensus::Output::SnapshotWanted { to } => {
                // Flush first, because the snapshot must contain the rows of all applied entries.
                self.applied.flush(&mut self.outbox);
                self.outbox.disk(DiskJob::OpenSnapshot { to });
            }
            consensus::Output::SendSnapshot { to, index: through, message } => {
                let message = PeerMessage::unsent(PeerPayload::Consensus(message));
                self.outbox.push(Output::SendSnapshot { to, through, message });
            }
            consensus::Output::Restore { index } => self.reload(index),
            consensus::Output::Apply { index, term, proposal, data } => {
                self.apply(index, proposal, &data);
                self.step_proposals(proposals::Input::Advanced(term));
            }
            consensus::Output::Advance { index, term } => {
                self.advanced(index);
                self.step_proposals(proposals::Input::Advanced(term));
            }
            consensus::Output::Refused { id, why } => self.refused(id, why),
            consensus::Output::Lost { id } => {
                self.step_proposals(proposals::Input::Failed(id, ProposalRefusal::NotLeader));
            }
            consensus::Output::Unknown { id } => self.step_proposals(proposals::Input::Unknown(id)),
            consensus::Output::ReadReady { id, index } => {
                self.step_reads(reads::Input::Confirmed(id, index));
                self.initialize();
            }
            consensus::Output::ReadFailed { id } => self.step_reads(reads::Input::Failed(id)),
            consensus::Output::Leader { leader, term, is_self } => {
                self.leader_changed(leader, term, is_self);
            }
            consensus::Output::MembersChanged { index: _, proposal: _, members } => {
                let is_joint = members.is_joint();
                let consensus::Members { voters, learners, .. } = members;
                self.step_membership(membership::Input::Members { voters, learners, is_joint });
            }
            consensus::Output::Checkpoint => {
                self.applied.flush(&mut self.outbox);
                self.outbox.disk(DiskJob::Checkpoint);
            }
            consensus::Output::MessageRefused { from, why } => {
                let from = self.planes.membership.view().names.of(from);
                let why = format!("a consensus message of {from} was rejected: {why:?}");
                self.file(Kind::Refused(why.into()), Subject::Node);
            }
            consensus::Output::LogReplaced { leader, index, applied } => {
                self.log_replaced(leader, index, applied);
            }
            consensus::Output::Halt(reason) => {
                self.halt(Halt::permanent(reason.to_string()));
            }
        }
    }

    /// Reports that the logs of this node and the leader differ where Raft guarantees equality.
    /// This node takes the leader's state, so acknowledged writes may be lost.
    fn log_replaced(&mut self, leader: NodeId, index: LogIndex, applied: LogIndex) {
        let leader = self.planes.membership.view().names.of(leader);
        let lost = if applied < index {
            "nothing of that was applied here".to_owned()
        } else {
            format!("writes acknowledged through entries {index} to {applied} may be lost")
        };
        let why = format!(
            "the log of this node differs from that of the leader {leader} from entry {index} on; {lost}. A copy of a data directory was started and both copies voted. This node takes the leader's state"
        );
        self.file(Kind::Refused(why.into()), Subject::Node);
    }

    fn leader_changed(&mut self, leader: Option<NodeId>, term: Term, is_self: bool) {
        if let Some(notice) = self.log.set_leader(leader, term) {
            self.outbox.notice(notice);
        }
        self.health.report_now();
        if is_self {
            self.file(Kind::BecameLeader { term: term.0 }, Subject::Node);
        }
        self.planes.notify(self.now, NodeEvent::Leader { leader, is_self });
        self.step_proposals(proposals::Input::Leader(leader, term));
        self.step_reads(reads::Input::Leader { is_known: leader.is_some() });
        self.initialize();
    }

    /// Resets the planes after a snapshot has replaced the state tables, and starts to read the new
    /// tables from disk.
    fn reload(&mut self, index: LogIndex) {
        self.step_proposals(proposals::Input::SnapshotInstalled);
        self.applied.begin_reload(index);
        self.note_unsaved_change(index);
        self.planes.reset(self.now);
        self.outbox.disk(DiskJob::Restore { table: RESTORED_TABLES.start, after: None });
    }

    /// Ends the reload once the views show the whole snapshot. The backlog is applied from then on.
    pub(crate) fn finish_reload(&mut self) {
        if self.planes.naming.is_switching() {
            return;
        }
        let has_finished = self.applied.finish_reload();
        if !has_finished {
            return;
        }
        // The last views must be published before a waiting read is confirmed.
        self.pump_planes();
        self.advanced(self.applied.index());
    }

    pub(crate) fn snapshot_opened(&mut self, to: NodeId, through: Option<LogIndex>) {
        self.step_consensus(match through {
            Some(index) => consensus::Input::SnapshotReady { to, index },
            None => consensus::Input::SnapshotSent { to, ok: false },
        });
    }

    fn apply(&mut self, index: LogIndex, proposal: Option<ProposalId>, data: &consensus::Data) {
        self.applied.begin_entry(index);
        self.recorder.set_cause(Cause::Log(index));
        let entry = match self.proposals.large.take(data) {
            Ok(entry) => entry,
            Err(reason) => return self.halt(Halt::permanent(reason)),
        };
        if must_survive_restart(&entry.command) {
            self.applied.require_checkpoint();
        }
        let copied_bytes = entry.command.copied_bytes(&self.planes);
        let origin = entry.origin;
        let is_of_config = matches!(entry.command, Command::Config(_));
        let outcome = self.apply_entry(index, entry);
        if self.planes.is_outdated() {
            return self.refuse_outdated_cluster();
        }
        // Publish the views before the reply, so a read after the reply returns the written data.
        self.pump_planes();
        if self.proposals.is_own(origin) {
            // Publish the read status before the reply too, because the client's next read may
            // require that this log index is applied.
            self.publish_read_status();
        }
        self.step_proposals(proposals::Input::Applied { proposal, origin, outcome });
        self.advanced(index);
        if is_of_config {
            self.maintain_history();
        }
        if self.backlog.count(index, copied_bytes) {
            self.applied.require_checkpoint();
            self.applied.flush(&mut self.outbox);
        }
    }

    /// Marks all entries up to this index as applied.
    fn advanced(&mut self, index: LogIndex) {
        self.applied.advance(index);
        self.commit_index.schedule(self.now.instant, index, &self.log);
        self.planes.notify(self.now, NodeEvent::Applied(index));
        self.step_reads(reads::Input::Applied(index));
        self.initialize();
    }

    fn refused(&mut self, id: ProposalId, why: consensus::Refusal) {
        let why = match why {
            consensus::Refusal::NotLeader { .. } | consensus::Refusal::HandingOver => {
                ProposalRefusal::NotLeader
            }
            consensus::Refusal::LogFull | consensus::Refusal::Busy => ProposalRefusal::Overloaded,
            // No client waits for a membership change, so only the journal reports it. The cluster
            // plane checks the members again and retries.
            consensus::Refusal::InvalidMembers(why) => {
                let why = format!("a change of the members is invalid: {why}");
                return self.record(Kind::Refused(why.into()), Subject::Node);
            }
            consensus::Refusal::TooLarge | consensus::Refusal::Empty => {
                unreachable!("`Proposals` checks the size of every entry: {why:?}")
            }
        };
        self.step_proposals(proposals::Input::Failed(id, why));
    }

    pub(crate) fn review_commit_index(&mut self) {
        self.commit_index.write_if_due(self.now, self.applied.index(), &mut self.log);
        if self.commit_index.finish_leaving(self.now.instant, &self.log) {
            self.lifecycle.left(LeaveStep::CommitIndex, &mut self.outbox);
        }
    }

    pub(crate) fn note_unsaved_change(&mut self, index: LogIndex) {
        let saved = self.planes.access.view().continuous_backup.saved;
        self.unsaved.add(self.now.instant, index, saved);
    }
}

/// After a crash, a node may not know that its last entries are committed, and applies them only
/// when a leader says so. A node that is cut off would then forget that a right was revoked, that a
/// namespace has a floor, that a secret was purged, or that an upgrade was finalized. These rare
/// commands get a checkpoint.
fn must_survive_restart(command: &Command) -> bool {
    match command {
        Command::Access(command) => !matches!(command.change, access::Change::Initialize { .. }),
        Command::Cluster(membership::Command::Finalize { .. }) => true,
        Command::Config(config::Command::Write { write, .. }) => {
            matches!(write.action, config::Action::Purge { .. })
        }
        _ => false,
    }
}

/// Whether this output needs the planes to have the complete replicated state.
fn needs_state(output: &consensus::Output) -> bool {
    match output {
        consensus::Output::Apply { .. }
        | consensus::Output::Advance { .. }
        | consensus::Output::Restore { .. }
        | consensus::Output::Checkpoint
        | consensus::Output::SnapshotWanted { .. }
        | consensus::Output::ReadReady { .. } => true,
        consensus::Output::Persist { .. }
        | consensus::Output::Send { .. }
        | consensus::Output::SendSnapshot { .. }
        | consensus::Output::Refused { .. }
        | consensus::Output::Lost { .. }
        | consensus::Output::Unknown { .. }
        | consensus::Output::ReadFailed { .. }
        | consensus::Output::Leader { .. }
        | consensus::Output::MembersChanged { .. }
        | consensus::Output::MessageRefused { .. }
        | consensus::Output::LogReplaced { .. }
        | consensus::Output::Halt(_) => false,
    }
}
