//! The state that all engines have in common, and the outputs that result from it.

use crate::{
    Data, HaltReason, Members, Message, MessageFault, Output, Settings, WriteId,
    content::ENTRY_OVERHEAD_BYTES,
    early_election::EarlyElection,
    proposals::Proposals,
    reads::{Reads, RoundName},
    writes::{TermAndCommit, Writes},
};
use base::{Instant, LogIndex, NodeId, Now, ProposalId, Term};
use std::collections::{BTreeMap, VecDeque};

/// Index of the initial snapshot, after which a new log starts. It is not 0, so that a joining node
/// must receive this snapshot, which contains the initial voters. With 0, the leader would send
/// only the entries.
pub(crate) const FIRST_SNAPSHOT_INDEX: u64 = 1;

/// A checkpoint is requested when the log exceeds `log_bytes_max` divided by this number.
const CHECKPOINT_AT: usize = 2;
/// After a checkpoint, the log must grow by `log_bytes_max` divided by this number before the next
/// one is requested, unless it is nearly full.
const REPEAT_AFTER: usize = 8;
/// Compaction keeps about `log_bytes_max` divided by this number, so that slightly slower followers
/// still receive entries.
const KEEP: usize = 4;

/// A term, and its leader if that is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Leadership {
    pub(crate) leader: Option<NodeId>,
    pub(crate) term: u64,
}

#[derive(Clone, Debug, Default)]
struct Checkpoints {
    is_requested: bool,
    /// Write that must complete before the checkpoint is requested, because the write contains the
    /// commit index.
    after: Option<WriteId>,
    /// Size of the log that triggers the next checkpoint, in bytes.
    next_at: usize,
    /// Entries up to this index are no longer kept for slower followers.
    expired: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Replica {
    pub(crate) settings: Settings,
    pub(crate) now: Now,
    pub(crate) next_tick: Instant,
    /// Differs after each restart.
    pub(crate) generation: u64,
    pub(crate) outputs: VecDeque<Output>,
    /// Messages of this node to itself.
    pub(crate) loopback: VecDeque<Message>,
    pub(crate) writes: Writes,
    pub(crate) proposals: Proposals,
    pub(crate) reads: Reads,
    checkpoints: Checkpoints,
    /// Membership by the log index at which it took effect, back to the last compaction.
    members: BTreeMap<u64, Members>,
    /// Index of the last committed entry that was processed. At start, the applied index of the
    /// tables.
    pub(crate) applied: u64,
    /// Last applied index that the driver has received, by `Advance` or `Apply`.
    pub(crate) reported: u64,
    /// Last leadership that the driver has received.
    pub(crate) leadership: Leadership,
    pub(crate) early_election: Option<EarlyElection>,
    pub(crate) is_halted: bool,
}

impl Replica {
    /// Creates the state of a node whose log starts after `start` with these members.
    pub(crate) fn new(
        settings: Settings,
        now: Now,
        durable: TermAndCommit,
        (start, members): (u64, Members),
        applied: u64,
    ) -> Self {
        let generation = mix(settings.seed, now.unix_ms);
        let mut replica = Self {
            now,
            next_tick: now.instant.after(settings.tick()),
            generation,
            outputs: VecDeque::new(),
            loopback: VecDeque::new(),
            writes: Writes::new(durable),
            proposals: Proposals::default(),
            reads: Reads::new(settings.id, generation),
            checkpoints: Checkpoints::default(),
            members: BTreeMap::from([(start, members)]),
            applied,
            reported: applied,
            leadership: Leadership::default(),
            early_election: None,
            is_halted: false,
            settings,
        };
        if !replica.members().voters.is_empty() {
            replica.report_members(start, None);
        }
        replica
    }

    pub(crate) fn id(&self) -> NodeId {
        self.settings.id
    }

    /// Members as of the newest applied entry.
    pub(crate) fn members(&self) -> &Members {
        self.members.last_key_value().expect("compaction keeps the members it starts from").1
    }

    /// Members as of an applied index. `None` if it is compacted.
    pub(crate) fn members_at(&self, index: u64) -> Option<&Members> {
        self.members.range(..=index).next_back().map(|(_, members)| members)
    }

    /// Whether this node is the only voter. Such a node becomes leader after its next disk writes,
    /// so reads and proposals wait for that instead of failing.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.members().is_sole_voter(self.id())
    }

    pub(crate) fn halt(&mut self, reason: HaltReason) {
        self.is_halted = true;
        self.outputs.clear();
        self.outputs.push_back(Output::Halt(reason));
    }

    pub(crate) fn report_leadership(&mut self, leadership: Leadership) {
        if std::mem::replace(&mut self.leadership, leadership) != leadership {
            let Leadership { leader, term } = leadership;
            let is_self = leader == Some(self.id());
            self.outputs.push_back(Output::Leader { leader, term: Term(term), is_self });
        }
    }
}

/// Messages.
impl Replica {
    pub(crate) fn send(&mut self, to: NodeId, message: impl Into<Message>) {
        let message = message.into();
        match message.snapshot_index() {
            _ if to == self.id() => self.loopback.push_back(message),
            Some(index) => self.outputs.push_back(Output::SendSnapshot { to, index, message }),
            None => self.outputs.push_back(Output::Send { to, message }),
        }
    }

    /// Sends a message once all urgent changes so far are on disk. Such messages keep their order.
    pub(crate) fn send_when_durable(&mut self, to: NodeId, message: impl Into<Message>) {
        if let Some(message) = self.writes.hold(to, message.into()) {
            self.send(to, message);
        }
    }

    pub(crate) fn refuse_message(&mut self, from: NodeId, why: MessageFault) {
        self.outputs.push_back(Output::MessageRefused { from, why });
    }
}

/// Reads.
impl Replica {
    /// Round that the leader must confirm now, if any. Without a leader, all reads fail.
    pub(crate) fn start_reads(&mut self, leadership: Leadership) -> Option<RoundName> {
        if leadership.leader.is_some() {
            let retry = self.settings.heartbeat_interval;
            return self.reads.start(self.now.instant, leadership, retry);
        }
        self.reads.give_up_rounds();
        if !self.is_sole_voter() {
            let failed = self.reads.drain_all().into_iter();
            self.outputs.extend(failed.map(|id| Output::ReadFailed { id }));
        }
        None
    }

    pub(crate) fn confirm_reads(&mut self, round: &[u8], index: u64) {
        let ready = self.reads.confirmed(round).into_iter();
        self.outputs.extend(ready.map(|id| Output::ReadReady { id, index: LogIndex(index) }));
    }
}

/// Committed entries, which the engine passes in order and once they are on this node's disk. At
/// start, it passes the entries that the tables already contain, too, because they may change the
/// members.
impl Replica {
    pub(crate) fn apply_data(&mut self, index: u64, term: u64, data: Data) {
        let proposal = self.decide(index, Some(term));
        if !data.is_empty() && index > self.applied {
            let term = Term(term);
            self.outputs.push_back(Output::Apply { index: LogIndex(index), term, proposal, data });
            self.reported = index;
        }
        self.applied = self.applied.max(index);
    }

    pub(crate) fn apply_members(&mut self, index: u64, term: u64, members: Members) {
        let proposal = self.decide(index, Some(term));
        self.members.insert(index, members);
        self.report_members(index, proposal);
        self.applied = self.applied.max(index);
    }

    /// Passes over an entry that has no effect.
    pub(crate) fn skip(&mut self, index: u64) {
        self.decide(index, None);
        self.applied = self.applied.max(index);
    }

    /// Ends a batch of entries.
    pub(crate) fn advance(&mut self, index: u64, term: u64) {
        if self.reported < index {
            self.outputs.push_back(Output::Advance { index: LogIndex(index), term: Term(term) });
            self.reported = index;
        }
    }

    fn report_members(&mut self, index: u64, proposal: Option<ProposalId>) {
        let (index, members) = (LogIndex(index), self.members().clone());
        self.outputs.push_back(Output::MembersChanged { index, proposal, members });
    }
}

/// Checkpoints, compaction and snapshots.
impl Replica {
    /// Requests a checkpoint if the log, which starts after `start`, has grown long.
    pub(crate) fn request_checkpoint(&mut self, start: u64, log_bytes: usize) {
        let at = (self.settings.log_bytes_max / CHECKPOINT_AT).max(self.checkpoints.next_at);
        if self.checkpoints.is_requested || log_bytes <= at || self.applied <= start {
            return;
        }
        self.checkpoints.is_requested = true;
        self.writes.flush();
        match self.writes.newest_urgent() {
            Some(write) => self.checkpoints.after = Some(write),
            None => self.outputs.push_back(Output::Checkpoint),
        }
    }

    pub(crate) fn write_completed(&mut self, id: WriteId) {
        if self.checkpoints.after.take_if(|write| *write <= id).is_some() {
            self.outputs.push_back(Output::Checkpoint);
        }
    }

    /// Ends a checkpoint, after the compaction that it has allowed.
    pub(crate) fn checkpoint_completed(&mut self, log_bytes: usize) {
        self.checkpoints.is_requested = false;
        let grown = log_bytes + self.settings.log_bytes_max / REPEAT_AFTER;
        self.checkpoints.next_at = grown.min(self.nearly_full());
    }

    /// Size above which the log may refuse an entry, and so may never grow any further.
    fn nearly_full(&self) -> usize {
        (self.settings.log_bytes_max / 4 * 3).saturating_sub(ENTRY_OVERHEAD_BYTES)
    }

    pub(crate) fn expire_entries(&mut self, through: LogIndex) {
        self.checkpoints.expired = through.0;
    }

    /// Last index that compaction may remove, given the sizes of the entries after `start`.
    ///
    /// Compaction keeps the entries after each snapshot that is being sent, because its receiver
    /// needs them next. But if the log is close to its size limit, compaction takes precedence so
    /// that writes can continue, and the transfer starts over.
    pub(crate) fn compaction_point(
        &self,
        (start, log_bytes): (u64, usize),
        sizes: impl Iterator<Item = usize>,
        checkpoint: u64,
        snapshots: impl Iterator<Item = u64>,
    ) -> u64 {
        let bytes_max = self.settings.log_bytes_max;
        let limit =
            snapshots.filter(|_| log_bytes <= self.nearly_full()).fold(checkpoint, u64::min);
        let (mut through, mut left) = (start, log_bytes);
        for size in sizes {
            let is_kept = left <= bytes_max / KEEP && through >= self.checkpoints.expired;
            if is_kept || through >= limit {
                break;
            }
            left -= size;
            through += 1;
        }
        through
    }

    /// Removes the log up to `index` from the disk, and stores the snapshot record that stands for
    /// it.
    pub(crate) fn compact(&mut self, index: u64, members: Members, record: Vec<u8>) {
        self.members = self.members.split_off(&(index + 1));
        self.members.insert(index, members);
        self.writes.put_compact(index, record);
        self.writes.flush();
    }

    /// Replaces tables and log on disk by a received snapshot. The driver has already staged its
    /// rows.
    pub(crate) fn install(&mut self, index: u64, members: Members, record: Vec<u8>) {
        self.members = BTreeMap::from([(index, members)]);
        self.writes.put_install(index, record);
    }

    /// Finishes the installation of a snapshot, once it is durable.
    pub(crate) fn installed(&mut self, index: LogIndex) {
        while let Some((_, id)) = self.proposals.take_through(index.0) {
            self.outputs.push_back(Output::Unknown { id });
        }
        (self.applied, self.reported) = (index.0, index.0);
        self.outputs.push_back(Output::Restore { index });
        self.report_members(index.0, None);
    }
}

/// Mixes two numbers into a pseudorandom one (finalizer of SplitMix64).
pub(crate) fn mix(a: u64, b: u64) -> u64 {
    let mut x = a ^ b.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32);
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}
