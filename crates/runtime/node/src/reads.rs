//! The read protocol: makes the local views as fresh as a client demands, or reports how stale they
//! are.
//!
//! This is ReadIndex (Raft dissertation, §6.4), on leaders and followers alike. Consensus confirms
//! a *read index* with a majority. Once this node has applied the log up to that index, its views
//! contain everything that was committed when the read began. The edge then reads the views itself.
//! No lease is used, so no read depends on synchronized clocks.
//!
//! A starting node uses the same step to catch up. It requests one read index as soon as it knows a
//! leader, and holds back the reads of clients until it has applied that index.
//!
//! # Proof of staleness
//!
//! A *round* is one request for a read index. If a round that started at time `t` is applied, the
//! views are at most `now - t` old. Nothing else proves freshness: a heartbeat may be delayed, or
//! come from a replaced leader. So the node starts a round in the background whenever its proof is
//! [`REFRESH_INTERVAL_MAX`] old, and more often while reads with a tighter bound arrive.
//!
//! A read with [`Demand::Auto`] skips its own round if the last one took longer than its budget and
//! the proof meets its floor. The background rounds show when the leader is fast again.
//!
//! # Invariants
//!
//! 1. A read is answered `Linearizable` only after an index is applied that was requested after the
//!    read arrived.
//! 2. The views contain everything that was committed before [`Reads::confirmed`], which never
//!    decreases. It is the time of a request, not of its confirmation, so the reported staleness is
//!    an upper bound.
//! 3. Each read gets one answer. A read that is not confirmed is answered `Stale` with its
//!    staleness; `edge::Requirement` decides whether that meets its floor.
//! 4. A read with a budget waits at most that long. Others wait at most [`CATCH_UP_TIMEOUT`] for
//!    the node to catch up, and [`READ_BUDGET_MAX`] for their round.
//!
//! # Relies on
//!
//! From `consensus`, whatever its engine is:
//!
//! * **The index of `ReadReady` is not below any entry that was committed, on any node, before
//!   `ReadIndex`.** So a deposed leader confirms nothing, and neither does a new one that may not
//!   know all committed entries yet.
//! * The applied index reaches each such index without further writes: entries without data are
//!   reported as `Advance`.
//! * Each `ReadIndex` results in one `ReadReady` or `ReadFailed`. Background rounds and the
//!   catch-up have no timeout of their own.
//!
//! From the node: it steps [`Input::Applied`] only after it has published the views of these
//! entries.

use crate::requests::Waiter;
use base::{
    Consistency, Demand, Duration, Instant, LogIndex, READ_BUDGET_MAX, RequestId, Unconfirmed,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Age of the proof at which a background round starts, if no reader needs it sooner.
const REFRESH_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// Minimum time between two background rounds. Reads with tighter bounds start their own.
const REFRESH_INTERVAL_MIN: Duration = Duration::from_millis(50);

/// Number of background rounds within the bound of a reader. Then readers rarely see a proof older
/// than half of their bound, and `edge::Requirement` answers them without the node.
const REFRESHES_PER_BOUND: u32 = 4;

/// Time after a bounded read during which the background rounds follow its bound.
const BOUND_KEPT: Duration = Duration::from_secs(10);

/// Maximum wait of a read on a node that has just started and may lack committed entries. If no
/// leader is known by then, the read is answered from the local state. The wait is shorter than the
/// 3 s after which SDKs give up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of reads that wait for a starting node. Further ones are answered "starting".
const READS_EARLY_MAX: usize = 16_384;

/// Id of the read index request that a starting node sends to learn how far it must catch up. Ids
/// of other reads begin at 1.
const CATCH_UP_READ: RequestId = RequestId(0);

pub(crate) enum Input {
    /// A client demands this level.
    Read(Waiter, Demand),
    /// Consensus has confirmed the read index of a request.
    Confirmed(RequestId, LogIndex),
    /// Consensus could not confirm a request.
    Failed(RequestId),
    /// The views contain the log up to this index.
    Applied(LogIndex),
    Leader {
        is_known: bool,
    },
    /// Whether this node leads as the only voter. Its views then need no proof.
    SoleVoter(bool),
    /// The node has applied [`Reads::catch_up_index`], and is ready.
    CaughtUp,
    Wake,
}

pub(crate) enum Output {
    /// Request a read index from consensus.
    ReadIndex(RequestId),
    /// Answer a read: the views have this level. The staleness is `None` if they were never
    /// confirmed.
    Fresh {
        waiter: Waiter,
        level: Consistency,
        staleness: Option<Duration>,
        unconfirmed: Option<Unconfirmed>,
    },
    /// Refuse a read, because the node has not caught up.
    Starting(Waiter),
}

/// Progress of a starting node.
#[derive(Clone, Copy)]
enum CatchUp {
    NotRequested,
    Requested(Round),
    Done,
}

/// One request for a read index.
#[derive(Clone, Copy)]
struct Round {
    started: Instant,
    /// The read index and the time of its arrival. `None` until consensus has replied.
    index: Option<(LogIndex, Instant)>,
}

impl Round {
    fn is_applied(&self, applied: LogIndex) -> bool {
        self.index.is_some_and(|(index, _)| index <= applied)
    }

    /// Times that the round has taken so far.
    fn latency(&self, now: Instant) -> Latency {
        let arrived = self.index.map_or(now, |(_, arrived)| arrived);
        Latency { total: now.since(self.started), index: arrived.since(self.started) }
    }
}

/// Times from the start of a round.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Latency {
    /// Until its index was applied.
    total: Duration,
    /// Until its index arrived.
    index: Duration,
}

impl Latency {
    /// The reason why such a round does not end within the budget, if it does not.
    fn exceeds(self, budget: Duration) -> Option<Unconfirmed> {
        let is_leader_slow = self.index >= budget;
        let reason = if is_leader_slow { Unconfirmed::SlowLeader } else { Unconfirmed::CatchingUp };
        (self.total >= budget).then_some(reason)
    }
}

struct WaitingRead {
    waiter: Waiter,
    round: Round,
    budget: Duration,
}

/// The rounds that no reader waits for.
struct Refresh {
    /// At most one runs at a time.
    running: Option<(RequestId, Round)>,
    last_started: Instant,
    /// Interval for the tightest recent bound, and the time of the last read that needed it.
    needed: (Duration, Instant),
}

impl Refresh {
    fn interval(&self, now: Instant) -> Duration {
        let (interval, read) = self.needed;
        if now.since(read) < BOUND_KEPT { interval } else { REFRESH_INTERVAL_MAX }
    }

    fn follow(&mut self, now: Instant, bound: Duration) {
        let interval = (bound / REFRESHES_PER_BOUND).max(REFRESH_INTERVAL_MIN);
        if interval <= self.interval(now) {
            self.needed = (interval, now);
        }
    }
}

/// One node's part in the read protocol.
pub(crate) struct Reads {
    applied: LogIndex,
    confirmed: Option<Instant>,
    /// Time since which no leader is known; `None` while one is known.
    leaderless_since: Option<Instant>,
    is_sole_voter: bool,
    catch_up: CatchUp,
    /// Reads that arrived before the node had caught up, with their deadlines, oldest first.
    early: VecDeque<(Instant, Waiter)>,
    /// Reads that wait for their index, and then until it is applied, by the id of their request.
    /// Ids grow with time.
    waiting: BTreeMap<RequestId, WaitingRead>,
    /// Ends of the budgets of `waiting`.
    deadlines: BTreeSet<(Instant, RequestId)>,
    refresh: Refresh,
    /// Latency of the last completed round with this leader, or of a slower one that was given up
    /// since.
    latency: Latency,
    last_id: RequestId,
    outputs: VecDeque<Output>,
}

impl Reads {
    pub(crate) fn new(now: Instant, applied: LogIndex) -> Self {
        let needed = (REFRESH_INTERVAL_MAX, now);
        Self {
            applied,
            confirmed: None,
            leaderless_since: Some(now),
            is_sole_voter: false,
            catch_up: CatchUp::NotRequested,
            early: VecDeque::new(),
            waiting: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            refresh: Refresh { running: None, last_started: now, needed },
            latency: Latency::default(),
            last_id: CATCH_UP_READ,
            outputs: VecDeque::new(),
        }
    }

    pub(crate) fn step(&mut self, now: Instant, input: Input) {
        match input {
            Input::Read(waiter, demand) => self.read(now, waiter, demand),
            Input::Confirmed(id, index) => {
                if let Some(round) = self.round(id) {
                    round.index = Some((index, now));
                }
                self.release(now);
            }
            Input::Failed(id) => self.fail(now, id),
            Input::Applied(index) => {
                self.applied = index;
                self.release(now);
                self.request_catch_up(now);
            }
            Input::Leader { is_known } => {
                self.leaderless_since = (!is_known).then(|| self.leaderless_since.unwrap_or(now));
                self.latency = Latency::default();
                self.request_catch_up(now);
            }
            Input::SoleVoter(is_sole_voter) => self.is_sole_voter = is_sole_voter,
            Input::CaughtUp => self.caught_up(now),
            Input::Wake => {
                self.request_catch_up(now);
                self.expire(now);
                if self.next_refresh().is_some_and(|due| due <= now) {
                    self.refresh.running = Some(self.start_round(now));
                    self.refresh.last_started = now;
                }
            }
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let waiting = self.deadlines.first().map(|(deadline, _)| *deadline);
        let early = self.early.front().map(|(deadline, _)| *deadline);
        [waiting, early, self.next_refresh()].into_iter().flatten().min()
    }

    /// The views contain at least everything that was committed before this time.
    pub(crate) fn confirmed(&self) -> Option<Instant> {
        self.confirmed
    }

    /// Log index that a starting node must apply, once it is known.
    pub(crate) fn catch_up_index(&self) -> Option<LogIndex> {
        match self.catch_up {
            CatchUp::Requested(round) => round.index.map(|(index, _)| index),
            CatchUp::NotRequested | CatchUp::Done => None,
        }
    }

    fn has_leader(&self) -> bool {
        self.leaderless_since.is_none()
    }

    fn is_caught_up(&self) -> bool {
        matches!(self.catch_up, CatchUp::Done)
    }

    fn staleness(&self, now: Instant) -> Option<Duration> {
        self.confirmed.map(|at| now.since(at))
    }

    /// Start of the next background round.
    fn next_refresh(&self) -> Option<Instant> {
        let can_start = self.is_caught_up() && self.has_leader() && self.refresh.running.is_none();
        let last = self.confirmed?.max(self.refresh.last_started);
        (can_start && !self.is_sole_voter).then(|| last.after(self.refresh.interval(last)))
    }

    fn request_catch_up(&mut self, now: Instant) {
        if self.has_leader() && matches!(self.catch_up, CatchUp::NotRequested) {
            self.catch_up = CatchUp::Requested(Round { started: now, index: None });
            self.outputs.push_back(Output::ReadIndex(CATCH_UP_READ));
        }
    }

    fn caught_up(&mut self, now: Instant) {
        if let CatchUp::Requested(round) = std::mem::replace(&mut self.catch_up, CatchUp::Done) {
            self.confirmed = Some(round.started);
        }
        for (_, waiter) in std::mem::take(&mut self.early) {
            self.request(now, waiter, READ_BUDGET_MAX);
        }
    }

    fn read(&mut self, now: Instant, waiter: Waiter, demand: Demand) {
        if let Consistency::Bounded(bound) = demand.floor() {
            self.refresh.follow(now, bound);
        }
        let is_proved = |level| match level {
            Consistency::Stale => true,
            Consistency::Bounded(bound) => self.staleness(now).is_some_and(|age| age <= bound),
            // Only the edge knows the index of a session.
            Consistency::Session | Consistency::Linearizable => false,
        };
        match demand {
            _ if is_proved(demand.goal()) => self.answer_stale(now, waiter, None),
            Demand::Auto { budget, .. } => match self.predict(now, budget) {
                // If the floor is not met either, a try is better than a refusal, because a
                // prediction can be wrong.
                Some(reason) if is_proved(demand.floor()) || !self.is_caught_up() => {
                    self.answer_stale(now, waiter, Some(reason));
                }
                Some(_) | None => self.request(now, waiter, budget),
            },
            _ if self.is_caught_up() => self.request(now, waiter, READ_BUDGET_MAX),
            Demand::Prefer(_) | Demand::AtLeast(_) => self.hold(now, waiter),
        }
    }

    /// The reason why a round that starts now will probably not end within the budget, if there is
    /// one.
    fn predict(&self, now: Instant, budget: Duration) -> Option<Unconfirmed> {
        if !self.has_leader() {
            return Some(Unconfirmed::NoLeader);
        }
        if !self.is_caught_up() {
            return Some(Unconfirmed::CatchingUp);
        }
        let running = self.refresh.running.map(|(_, round)| round.latency(now));
        self.latency.max(running.unwrap_or_default()).exceeds(budget)
    }

    /// Handles a read that arrives before the node has caught up.
    fn hold(&mut self, now: Instant, waiter: Waiter) {
        if self.leaderless_since.is_some_and(|since| now.since(since) >= CATCH_UP_TIMEOUT) {
            self.answer_stale(now, waiter, Some(Unconfirmed::NoLeader));
        } else if self.early.len() >= READS_EARLY_MAX {
            self.outputs.push_back(Output::Starting(waiter));
        } else {
            self.early.push_back((now.after(CATCH_UP_TIMEOUT), waiter));
        }
    }

    /// Starts a round for a read.
    fn request(&mut self, now: Instant, waiter: Waiter, budget: Duration) {
        if !self.has_leader() {
            return self.answer_stale(now, waiter, Some(Unconfirmed::NoLeader));
        }
        let (id, round) = self.start_round(now);
        self.waiting.insert(id, WaitingRead { waiter, round, budget });
        self.deadlines.insert((now.after(budget), id));
    }

    fn start_round(&mut self, now: Instant) -> (RequestId, Round) {
        self.last_id = self.last_id.next();
        self.outputs.push_back(Output::ReadIndex(self.last_id));
        (self.last_id, Round { started: now, index: None })
    }

    /// The round with this id, unless it was given up.
    fn round(&mut self, id: RequestId) -> Option<&mut Round> {
        match (&mut self.catch_up, &mut self.refresh.running) {
            (CatchUp::Requested(round), _) if id == CATCH_UP_READ => Some(round),
            (_, Some((running, round))) if *running == id => Some(round),
            (_, _) => self.waiting.get_mut(&id).map(|read| &mut read.round),
        }
    }

    /// Ends the rounds whose index is applied, and answers their reads (invariants 1 and 2).
    fn release(&mut self, now: Instant) {
        let applied = self.applied;
        let refreshed = self.refresh.running.take_if(|(_, round)| round.is_applied(applied));
        let mut end = |round: Round| {
            if Some(round.started) >= self.confirmed {
                (self.confirmed, self.latency) = (Some(round.started), round.latency(now));
            }
        };
        if let Some((_, round)) = refreshed {
            end(round);
        }
        self.waiting.retain(|id, &mut WaitingRead { waiter, round, budget }| {
            let is_due = round.is_applied(applied);
            if is_due {
                end(round);
                self.deadlines.remove(&(round.started.after(budget), *id));
                let (level, staleness) = (Consistency::Linearizable, Some(Duration::ZERO));
                self.outputs.push_back(Output::Fresh {
                    waiter,
                    level,
                    staleness,
                    unconfirmed: None,
                });
            }
            !is_due
        });
    }

    fn fail(&mut self, now: Instant, id: RequestId) {
        if id == CATCH_UP_READ {
            // Requested again later, because it would now fail for the same reason.
            self.catch_up = CatchUp::NotRequested;
        } else if let Some((_, round)) = self.refresh.running.take_if(|(running, _)| *running == id)
        {
            self.latency = self.latency.max(round.latency(now));
        } else {
            self.give_up(now, id);
        }
    }

    fn expire(&mut self, now: Instant) {
        while let Some(&(deadline, waiter)) = self.early.front()
            && deadline <= now
        {
            self.early.pop_front();
            if self.has_leader() {
                self.outputs.push_back(Output::Starting(waiter));
            } else {
                self.answer_stale(now, waiter, Some(Unconfirmed::NoLeader));
            }
        }
        while let Some(&(deadline, id)) = self.deadlines.first()
            && deadline <= now
        {
            self.give_up(now, id);
        }
    }

    /// Answers a waiting read without its confirmation.
    fn give_up(&mut self, now: Instant, id: RequestId) {
        let Some(WaitingRead { waiter, round, budget }) = self.waiting.remove(&id) else { return };
        self.deadlines.remove(&(round.started.after(budget), id));
        self.latency = self.latency.max(round.latency(now));
        let reason = match round.index {
            Some(_) => Unconfirmed::CatchingUp,
            None if !self.has_leader() => Unconfirmed::NoLeader,
            None if self.waiting.len() + 1 >= consensus::READS_WAITING_MAX => Unconfirmed::Overload,
            None => Unconfirmed::SlowLeader,
        };
        self.answer_stale(now, waiter, Some(reason));
    }

    fn answer_stale(&mut self, now: Instant, waiter: Waiter, unconfirmed: Option<Unconfirmed>) {
        let (level, staleness) = (Consistency::Stale, self.staleness(now));
        self.outputs.push_back(Output::Fresh { waiter, level, staleness, unconfirmed });
    }
}

#[cfg(test)]
mod tests;
