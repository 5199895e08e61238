//! Elections: a replica replaces its failed primary if a majority of the voters agrees.

use super::{Bus, Output, OwnerCause};
use crate::message::{Body, Header, Message, MessageFlags};
use crate::{NodeFlags, StoreId};
use alloc::collections::BTreeSet;
use alloc::format;
use base::{Duration, Instant};
use journal::FailoverObstacle;

/// Minimum delay before an election. It gives all voters time to learn of the failure.
const DELAY: Duration = Duration::from_millis(500);
/// Additional delay for each replica of the same primary that has newer data.
const DELAY_PER_RANK: Duration = Duration::from_secs(1);
/// Additional delay for each failed primary with a smaller id, so that shards hold their elections
/// one after another. Simultaneous candidates would split the votes, because a voter votes only
/// once per epoch.
const DELAY_PER_SHARD: Duration = Duration::from_millis(50);
/// Minimum time that a candidate still waits for votes after it has seen a competing request. It
/// doubles with each attempt, so that a slow network cannot prevent every election.
const RETRY_DELAY: Duration = Duration::from_millis(100);
const TIMEOUT_MIN: Duration = Duration::from_secs(2);
/// Interval at which Redis primaries ping their replicas over the replication connection.
const REPLICATION_PING_INTERVAL: Duration = Duration::from_secs(10);

/// The latest election in which this store is the candidate.
#[derive(Clone, Debug, Default)]
pub struct Election {
    scheduled: Option<Instant>,
    /// Time from `scheduled` until this store requests votes.
    delay: Duration,
    /// Time at which this store requests votes again, because a competing candidate may have split
    /// the vote.
    retry: Option<Instant>,
    retries: u32,
    /// Epoch of the election, once this store has requested votes.
    epoch: Option<u64>,
    /// The voters that have voted in this epoch.
    votes: BTreeSet<StoreId>,
}

impl Election {
    fn start(&self) -> Option<Instant> {
        self.scheduled.map(|scheduled| scheduled.after(self.delay))
    }

    /// Next time after `now` at which this store requests votes.
    pub(super) fn next_request(&self, now: Instant) -> Option<Instant> {
        self.retry.or(self.start()).filter(|time| now < *time)
    }
}

/// An election that a replica has started, and neither won nor given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidacy {
    /// Epoch of the election.
    pub epoch: u64,
    /// Votes so far.
    pub votes: usize,
    /// Number of votes needed to win.
    pub quorum: usize,
}

impl Bus {
    /// The election in which this store requests votes, if any.
    #[must_use]
    pub fn candidacy(&self) -> Option<Candidacy> {
        let epoch = self.election.epoch?;
        self.replaceable_primary()?;
        let is_open = self.now.instant.since(self.election.start()?) <= self.election_timeout();
        let (votes, quorum) = (self.election.votes.len(), self.members.quorum());
        is_open.then_some(Candidacy { epoch, votes, quorum })
    }

    /// Time in which an election must be won.
    fn election_timeout(&self) -> Duration {
        (self.settings.node_timeout * 2).max(TIMEOUT_MIN)
    }

    /// Takes the next steps of a failover that are possible now: schedules an election, requests
    /// votes, or replaces the primary.
    pub(super) fn proceed_with_failover(&mut self) {
        // After a suspension, votes can arrive before the next tick.
        self.expire_manual_failover();
        self.compare_paused_offset();
        let Some(primary) = self.replaceable_primary() else { return };
        let (now, timeout) = (self.now.instant, self.election_timeout());
        let expired = |start: Instant| now.since(start) > timeout * 2;
        if self.election.start().is_none_or(expired) {
            self.schedule_election(primary);
        } else if self.election.epoch.is_none() && !self.manual_failover.can_start() {
            // Waits longer if a better replica or another failed primary has become known.
            self.election.delay = self.election.delay.max(self.election_delay(primary));
        }
        let start = self.election.start().unwrap_or(now);
        if now < start || now.since(start) > timeout {
            return;
        }
        let epoch = self.election.epoch.unwrap_or_else(|| self.request_votes());
        if self.election.votes.len() >= self.members.quorum() {
            self.log(format!("election won epoch={epoch} primary={primary}"));
            let me = self.members.me_mut();
            me.config_epoch = me.config_epoch.max(epoch);
            let is_manual = self.manual_failover.can_start();
            self.replace_primary(if is_manual {
                OwnerCause::ManualFailover
            } else {
                OwnerCause::Failover
            });
        } else if self.election.retry.is_some_and(|retry| retry <= now) {
            self.election.retry = None;
            self.election.retries += 1;
            self.election.votes.clear();
            self.request_votes();
        }
    }

    /// Schedules a retry of this store's election if a candidate of another shard requests votes in
    /// the same or a later epoch. The delay is random, so that the two candidates do not collide
    /// again. Redis instead waits four node timeouts after such a split vote.
    pub(super) fn notice_competitor(&mut self, header: &Header) {
        let Election { epoch, retry, retries, .. } = self.election;
        let competes = epoch.is_some_and(|epoch| header.current_epoch >= epoch)
            && header.primary != self.members.me().primary;
        if competes && retry.is_none() {
            let delay = RETRY_DELAY * 2u32.pow(retries.min(8));
            let extra = Duration::from_micros(self.rng.below(2 * delay.as_micros() as u64));
            self.election.retry = Some(self.now.instant.after(delay + extra));
        }
    }

    /// Returns the primary if this store may replace it.
    fn replaceable_primary(&self) -> Option<StoreId> {
        let me = self.members.me();
        let primary = &self.members[me.primary.filter(|_| me.is_replica())?];
        let manual = self.manual_failover.can_start();
        let automatic =
            primary.has_failed() && !self.settings.replica_no_failover && self.has_recent_data();
        (!primary.slots.is_empty() && (manual || automatic)).then_some(primary.id)
    }

    /// Reason why no replica replaces the failing owner of a slot. `None` if the owner answers, or
    /// if this store knows no reason. Only the replica itself can report `CandidateOutdated`,
    /// because no other store knows the age of its data.
    #[must_use]
    pub fn failover_obstacle(&self, slot: u16) -> Option<FailoverObstacle> {
        let owner = self.members.voters().find(|voter| voter.slots.contains(slot));
        let owner = owner.filter(|owner| owner.flags.any(NodeFlags::FAILING))?;
        let unable = NodeFlags::FAILING | NodeFlags::NO_FAILOVER;
        let mut candidates = self.members.replicas(owner.id).filter(|it| !it.flags.any(unable));
        if self.members.replicas(owner.id).next().is_none() {
            return Some(FailoverObstacle::NoReplica);
        }
        if !self.members.has_majority() {
            return Some(FailoverObstacle::NoMajority);
        }
        match (candidates.next(), candidates.next()) {
            (None, _) => Some(FailoverObstacle::NoCandidate),
            (Some(only), None) if only.id == self.id() && !self.has_recent_data() => {
                Some(FailoverObstacle::CandidateOutdated)
            }
            _ => None,
        }
    }

    fn has_recent_data(&self) -> bool {
        let factor = self.settings.replica_validity_factor;
        let age = self.report.primary_contact.map(|time| self.now.instant.since(time));
        let limit = self.settings.node_timeout * (factor + 1) + REPLICATION_PING_INTERVAL;
        age.is_some_and(|age| factor == 0 || age <= limit)
    }

    fn schedule_election(&mut self, primary: StoreId) {
        let manual = self.manual_failover.can_start();
        let delay = if manual { Duration::ZERO } else { self.election_delay(primary) };
        self.election =
            Election { scheduled: Some(self.now.instant), delay, ..Election::default() };
        self.log(format!("election scheduled delay_ms={} primary={primary}", delay.as_millis()));
        // The pong carries the replication offset of this store. The other replicas need it to rank
        // themselves for the election.
        self.broadcast_pong(|bus, id| id == primary || bus.members[id].primary == Some(primary));
    }

    fn election_delay(&self, primary: StoreId) -> Duration {
        let (me, offset) = (self.id(), self.report.offset);
        let better = self.members.replicas(primary).filter(|replica| {
            // Replicas with the same offset are ordered by id.
            let newer = replica.offset > offset || (replica.offset == offset && replica.id < me);
            replica.id != me && newer && !replica.has_failed() && !replica.never_replaces_primary()
        });
        let earlier =
            self.members.voters().filter(|other| other.has_failed() && other.id < primary);
        DELAY + DELAY_PER_RANK * better.count() as u32 + DELAY_PER_SHARD * earlier.count() as u32
    }

    /// Starts an election, and returns its epoch.
    fn request_votes(&mut self) -> u64 {
        self.current_epoch += 1;
        self.election.epoch = Some(self.current_epoch);
        self.log(format!("election started epoch={}", self.current_epoch));
        let mut flags = MessageFlags::default();
        // With this flag, voters agree although the primary works. The flag is set only if the
        // primary has paused writes, or if the operator has accepted the risk with `FORCE`.
        flags.add_if(self.manual_failover.can_start(), MessageFlags::FORCE_ACK);
        let message = Message { header: self.header(flags), body: Body::FailoverAuthRequest };
        self.broadcast(&message, |_| true);
        self.changed_durably();
        self.current_epoch
    }

    pub(super) fn receive_vote(&mut self, voter: StoreId, header: &Header) {
        let current = self.election.epoch.is_some_and(|epoch| header.current_epoch >= epoch);
        if current && self.members[voter].is_voter() {
            self.election.votes.insert(voter);
            self.changes.election = true;
        }
    }

    /// Takes over the slots of the primary.
    pub(super) fn replace_primary(&mut self, cause: OwnerCause) {
        let me = self.members.me();
        let (me, Some(primary)) = (me.id, me.primary) else { return };
        let slots = self.members[primary].slots.clone();
        self.members.promote(me);
        self.give_slots(&slots, me, cause);
        self.reset_manual_failover();
        self.begin_lease_wait();
        self.output(Output::Lead);
        self.changed_durably();
        self.broadcast_pong(|_, _| true);
        self.restart_lease();
    }
}
