//! The read protocol: makes the local views as fresh as a client demands, or reports how stale they are.
//!
//! This is ReadIndex (Raft dissertation, §6.4), on leaders and followers alike. Consensus confirms a *read index* with
//! a majority. Once this node has applied the log up to that index, its views contain everything that was committed
//! when the read began. The edge then reads the views itself. No lease is used, so no read depends on synchronized
//! clocks.
//!
//! A starting node uses the same step to catch up. It requests one read index as soon as it knows a leader, and holds
//! back the reads of clients until it has applied that index.
//!
//! # Invariants
//!
//! 1. A read is answered `Linearizable` only after an index is applied that was requested after the read arrived.
//! 2. The views contain everything that was committed before [`Reads::confirmed`], which never decreases. It is the
//!    time of a request, not of its confirmation, so the reported staleness is an upper bound.
//! 3. Each read gets one answer. A read that is not confirmed in time is answered `Stale`; the edge decides whether
//!    that satisfies its client.
//! 4. A read waits at most [`CATCH_UP_TIMEOUT`] for the node to catch up, and [`FRESH_TIMEOUT`] for its index.
//!
//! # Relies on
//!
//! From `consensus`, whatever its engine is:
//!
//! * **The index of `ReadReady` is not below any entry that was committed, on any node, before `ReadIndex`.** So a
//!   deposed leader confirms nothing, and neither does a new one that may not know all committed entries yet.
//! * The applied index reaches each such index without further writes: entries without data are reported as `Advance`.
//! * Each `ReadIndex` results in one `ReadReady` or `ReadFailed`. The catch-up has no timeout of its own.
//!
//! From the node: it steps [`Input::Applied`] only after it has published the views of these entries.

use crate::requests::Waiter;
use base::{Consistency, Duration, Instant, LogIndex, RequestId};
use std::collections::{BTreeMap, VecDeque};

/// Maximum wait of a read for the requested freshness. After that it is answered from the local views and marked stale.
const FRESH_TIMEOUT: Duration = Duration::from_millis(500);

/// Maximum wait of a read on a node that has just started and may lack committed entries. If no
/// leader is known by then, the read is answered from the local state. The wait is shorter than the
/// 3 s after which SDKs give up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of reads that wait for a starting node. Further ones are answered "starting".
const READS_EARLY_MAX: usize = 16_384;

/// Id of the read index request that a starting node sends to learn how far it must catch up. Ids of other reads begin
/// at 1.
const CATCH_UP_READ: RequestId = RequestId(0);

pub(crate) enum Input {
    /// A client demands this level.
    Read(Waiter, Consistency),
    /// Consensus has confirmed the read index of a request.
    Confirmed(RequestId, LogIndex),
    /// Consensus could not confirm a request.
    Failed(RequestId),
    /// The views contain the log up to this index.
    Applied(LogIndex),
    Leader {
        is_known: bool,
    },
    /// The node has applied [`Reads::catch_up_index`], and is ready.
    CaughtUp,
    Wake,
}

pub(crate) enum Output {
    /// Request a read index from consensus.
    ReadIndex(RequestId),
    /// Answer a read: the views have this level. The staleness is `None` if they were never confirmed.
    Fresh { waiter: Waiter, level: Consistency, staleness: Option<Duration> },
    /// Refuse a read, because the node has not caught up.
    Starting(Waiter),
}

/// Progress of a starting node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CatchUp {
    NotRequested,
    Requested,
    Until(LogIndex),
    Done,
}

struct WaitingRead {
    waiter: Waiter,
    requested: Instant,
    /// `None` until consensus has replied.
    index: Option<LogIndex>,
}

/// One node's part in the read protocol.
pub(crate) struct Reads {
    applied: LogIndex,
    confirmed: Option<Instant>,
    /// Time since which no leader is known; `None` while one is known.
    leaderless_since: Option<Instant>,
    catch_up: CatchUp,
    /// Reads that arrived before the node had caught up, with their deadlines, oldest first.
    early: VecDeque<(Instant, Waiter)>,
    /// Reads that wait for their index, and then until it is applied, by the id of their request. Ids grow with time.
    waiting: BTreeMap<RequestId, WaitingRead>,
    last_id: RequestId,
    outputs: VecDeque<Output>,
}

impl Reads {
    pub(crate) fn new(now: Instant, applied: LogIndex) -> Self {
        Self {
            applied,
            confirmed: None,
            leaderless_since: Some(now),
            catch_up: CatchUp::NotRequested,
            early: VecDeque::new(),
            waiting: BTreeMap::new(),
            last_id: CATCH_UP_READ,
            outputs: VecDeque::new(),
        }
    }

    pub(crate) fn step(&mut self, now: Instant, input: Input) {
        match input {
            Input::Read(waiter, Consistency::Stale) => self.answer_stale(now, waiter),
            Input::Read(waiter, _) if self.catch_up == CatchUp::Done => self.request(now, waiter),
            Input::Read(waiter, _) => self.hold(now, waiter),
            Input::Confirmed(CATCH_UP_READ, index) => self.catch_up = CatchUp::Until(index),
            Input::Confirmed(id, index) => {
                self.waiting.entry(id).and_modify(|read| read.index = Some(index));
                self.release();
            }
            // Requested again later, because it would now fail for the same reason.
            Input::Failed(CATCH_UP_READ) => self.catch_up = CatchUp::NotRequested,
            Input::Failed(id) => {
                if let Some(read) = self.waiting.remove(&id) {
                    self.answer_stale(now, read.waiter);
                }
            }
            Input::Applied(index) => {
                self.applied = index;
                self.release();
                self.request_catch_up();
            }
            Input::Leader { is_known } => {
                self.leaderless_since = (!is_known).then(|| self.leaderless_since.unwrap_or(now));
                self.request_catch_up();
            }
            Input::CaughtUp => {
                self.catch_up = CatchUp::Done;
                for (_, waiter) in std::mem::take(&mut self.early) {
                    self.request(now, waiter);
                }
            }
            Input::Wake => {
                self.request_catch_up();
                self.expire(now);
            }
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let waiting = self.waiting.values().next().map(|read| read.requested.after(FRESH_TIMEOUT));
        let early = self.early.front().map(|(deadline, _)| *deadline);
        waiting.into_iter().chain(early).min()
    }

    /// The views contain at least everything that was committed before this time.
    pub(crate) fn confirmed(&self) -> Option<Instant> {
        self.confirmed
    }

    /// Log index that a starting node must apply, once it is known.
    pub(crate) fn catch_up_index(&self) -> Option<LogIndex> {
        match self.catch_up {
            CatchUp::Until(index) => Some(index),
            CatchUp::NotRequested | CatchUp::Requested | CatchUp::Done => None,
        }
    }

    fn has_leader(&self) -> bool {
        self.leaderless_since.is_none()
    }

    fn request_catch_up(&mut self) {
        if self.has_leader() && self.catch_up == CatchUp::NotRequested {
            self.catch_up = CatchUp::Requested;
            self.outputs.push_back(Output::ReadIndex(CATCH_UP_READ));
        }
    }

    /// Handles a read that arrives before the node has caught up.
    fn hold(&mut self, now: Instant, waiter: Waiter) {
        if self.leaderless_since.is_some_and(|since| now.since(since) >= CATCH_UP_TIMEOUT) {
            self.answer_stale(now, waiter);
        } else if self.early.len() >= READS_EARLY_MAX {
            self.outputs.push_back(Output::Starting(waiter));
        } else {
            self.early.push_back((now.after(CATCH_UP_TIMEOUT), waiter));
        }
    }

    fn request(&mut self, now: Instant, waiter: Waiter) {
        if !self.has_leader() {
            return self.answer_stale(now, waiter);
        }
        self.last_id = RequestId(self.last_id.0 + 1);
        self.waiting.insert(self.last_id, WaitingRead { waiter, requested: now, index: None });
        self.outputs.push_back(Output::ReadIndex(self.last_id));
    }

    /// Answers the reads whose index is applied (invariants 1 and 2).
    fn release(&mut self) {
        self.waiting.retain(|_, &mut WaitingRead { waiter, requested, index }| {
            let is_due = index.is_some_and(|index| index <= self.applied);
            if is_due {
                self.confirmed = self.confirmed.max(Some(requested));
                let (level, staleness) = (Consistency::Linearizable, Some(Duration::ZERO));
                self.outputs.push_back(Output::Fresh { waiter, level, staleness });
            }
            !is_due
        });
    }

    fn expire(&mut self, now: Instant) {
        while let Some(&(deadline, waiter)) = self.early.front()
            && deadline <= now
        {
            self.early.pop_front();
            if self.has_leader() {
                self.outputs.push_back(Output::Starting(waiter));
            } else {
                self.answer_stale(now, waiter);
            }
        }
        while let Some(oldest) = self.waiting.first_entry()
            && oldest.get().requested.after(FRESH_TIMEOUT) <= now
        {
            let waiter = oldest.remove().waiter;
            self.answer_stale(now, waiter);
        }
    }

    fn answer_stale(&mut self, now: Instant, waiter: Waiter) {
        let staleness = self.confirmed.map(|at| now.since(at));
        self.outputs.push_back(Output::Fresh { waiter, level: Consistency::Stale, staleness });
    }
}
