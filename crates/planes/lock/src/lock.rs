//! The state of the lock plane, its requests and its timers.

use crate::{
    Command, Input, Lease, LeaseEnd, Outcome, Output, Reply, Request, Requester, View, ViewUpdate,
    Waiter, anonymous,
    check::{self, millis},
    connections::Connections,
    pending::{ANSWER_TIMEOUT, PendingAcquires, Recipient},
    timers::{TimerKey, Timers},
};
use base::{ConnectionId, Duration, Instant, LogIndex, Now, RequestId};
use journal::Abandonment;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Bound,
    sync::Arc,
};

/// Maximum number of leases and waiters in one `Command::End`. It limits the cost of a log entry.
pub(crate) const ENDED_MAX: usize = 256;
/// Maximum number of locks whose timers are set in one step after a restore.
const SCHEDULED_MAX: usize = 512;
/// Maximum number of unanswered acquire requests on one node. Further ones are rejected.
pub const PENDING_MAX: usize = 100_000;
/// Time after which a `Command::End` is proposed again if it has not been applied.
const END_RETRY: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub struct Lock {
    pub(crate) leases: BTreeMap<Arc<str>, Lease>,
    /// Waiters by key and ticket, which is the log index of their request. Queues are never empty.
    pub(crate) queues: BTreeMap<Arc<str>, BTreeMap<LogIndex, Waiter>>,
    pub(crate) waiters_len: usize,
    /// Keys of locks that were held before the last `Reset` and are not restored yet. Keys that
    /// remain after the restore are published as free.
    pub(crate) before_reset: BTreeSet<Arc<str>>,
    pub(crate) restoring: bool,
    pub(crate) pending: PendingAcquires,
    pub(crate) connections: Connections,
    is_leader: bool,
    timers: Timers,
    /// Key at which the setting of timers continues after a restore. `None` once all timers are
    /// set.
    pub(crate) scheduling: Option<Bound<Arc<str>>>,
    /// Leases and waiters that changed since the timers were last updated.
    pub(crate) changed: Vec<TimerKey>,
    pub(crate) outputs: VecDeque<Output>,
}

impl Lock {
    /// Creates the plane without any locks.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    pub fn step(&mut self, now: Now, input: Input) {
        match input {
            Input::Request { from, id, request } => self.request(now, from, id, request),
            Input::Unanswered { requester, maybe_written: false } => {
                self.pending.remove(&requester);
            }
            Input::Unanswered { requester, maybe_written: true } => {
                let place = self.pending.abandon(&requester, now.instant.after(ANSWER_TIMEOUT));
                self.remove_waiters(now, place.into_iter().collect());
            }
            Input::Closed(connection) => {
                let places = self.pending.close(connection);
                self.remove_waiters(now, places);
                self.end_leases_of(now, connection);
            }
            Input::Leads(leads) => self.is_leader = leads,
            Input::Applied => self.update_timers(now),
            Input::Restore(piece) => self.restore(&piece),
            Input::Reset => self.reset(),
            Input::Restored => self.finish_restore(),
            Input::Wake => self.wake(now),
        }
    }

    /// Next output to carry out, if any.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Latest time for the next `Input::Wake`.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        let scheduling = self.scheduling.as_ref().map(|_| Instant::START);
        let expiry = self.timers.deadline().filter(|_| self.is_leader);
        [scheduling, expiry, self.pending.deadline()].into_iter().flatten().min()
    }

    /// Current lease of a lock, if it is held.
    #[must_use]
    pub fn lease(&self, key: &str) -> Option<&Lease> {
        self.leases.get(key)
    }

    /// Number of held locks, and number of waiters.
    #[must_use]
    pub fn len(&self) -> (usize, usize) {
        (self.leases.len(), self.waiters_len)
    }

    #[must_use]
    pub fn timers_len(&self) -> usize {
        self.timers.len()
    }

    fn request(&mut self, now: Now, to: ConnectionId, id: RequestId, request: Request) {
        if let Err(why) = check::request(&request) {
            self.outputs.push_back(Output::Reply { to, id, reply: Reply::Refused(why) });
            return;
        }
        let acquires = matches!(
            request,
            Request::Acquire { .. } | Request::AcquireAnonymous { .. } | Request::Enter { .. }
        );
        if acquires && self.pending.len() >= PENDING_MAX {
            let full =
                Outcome::Full { what: "pending lock requests on this node", limit: PENDING_MAX };
            self.outputs.push_back(Output::Reply { to, id, reply: Reply::Outcome(full) });
            return;
        }
        let output = match self.command(now, Requester { connection: to, id }, request) {
            Ok(command) => Output::Propose { to, id, command },
            Err(reply) => Output::Reply { to, id, reply },
        };
        self.outputs.push_back(output);
    }

    /// Command for a valid request. A request that needs no command is carried out here, and its
    /// reply is returned.
    fn command(
        &mut self,
        now: Now,
        requester: Requester,
        request: Request,
    ) -> Result<Command, Reply> {
        let at_ms = now.unix_ms;
        let ended = Err(Reply::Outcome(Outcome::Ended));
        Ok(match request {
            Request::Acquire { key, owner, ttl, wait } => {
                let until = now.instant.after(wait).after(ANSWER_TIMEOUT);
                self.pending.insert(requester, Arc::clone(&key), until);
                let (ttl_ms, wait_ms) = (millis(ttl), millis(wait));
                Command::Acquire { key, owner, ttl_ms, wait_ms, requester, at_ms }
            }
            Request::Renew { key, token, ttl } => {
                Command::Renew { key, token, ttl_ms: ttl.map(millis), at_ms }
            }
            Request::Release { key, token } => Command::Release { key, token, at_ms },
            Request::Enter { key, owner, ttl, is_reentrant } => {
                self.pending.insert(requester, Arc::clone(&key), now.instant.after(ANSWER_TIMEOUT));
                Command::Enter { key, owner, ttl_ms: millis(ttl), is_reentrant, requester, at_ms }
            }
            Request::Leave { key, owner } => Command::Leave { key, owner, at_ms },
            Request::KeepAlive { key, owner, ttl } => {
                Command::KeepAlive { key, owner, ttl_ms: millis(ttl), requester, at_ms }
            }
            Request::AcquireAnonymous { key, ttl } => {
                let (owner, wait) = (anonymous::owner(requester), Duration::ZERO);
                self.command(now, requester, Request::Acquire { key, owner, ttl, wait })?
            }
            Request::ReleaseAnonymous { key } => {
                Command::Release { token: Some(self.anonymous_token(&key)?), key, at_ms }
            }
            Request::Cancel { key, id } => {
                self.cancel(now, &key, Requester { id, ..requester });
                return ended;
            }
            Request::EndWithConnection(true) => {
                self.connections.insert(requester.connection);
                return ended;
            }
            Request::EndWithConnection(false) => {
                self.connections.remove(requester.connection);
                return ended;
            }
        })
    }

    fn cancel(&mut self, now: Now, key: &Arc<str>, requester: Requester) {
        let place = self.pending.cancel(&requester);
        self.remove_waiters(now, place.into_iter().collect());
        if let Some(lease) = self.leases.get(key).filter(|lease| lease.requester == requester) {
            let granted = Outcome::Granted { token: lease.token, ttl_ms: lease.ttl_ms };
            self.release_undelivered(key, &granted, now.unix_ms);
        }
    }

    /// Proposes to end the leases of a closed connection that had requested `EndWithConnection`. If
    /// the proposal is lost, the leases expire.
    fn end_leases_of(&mut self, now: Now, connection: ConnectionId) {
        let ends = self.connections.remove(connection).into_iter().filter_map(|key| {
            let lease = self.leases.get(&key)?;
            let (token, renewed) = (lease.token, lease.renewed);
            (lease.requester.connection == connection).then_some(LeaseEnd { key, token, renewed })
        });
        for leases in ends.collect::<Vec<_>>().chunks(ENDED_MAX) {
            let why = Abandonment::ConnectionClosed;
            let command = Command::Abandon { leases: leases.to_vec(), why, at_ms: now.unix_ms };
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    /// Proposes to remove abandoned waiters from their queues. If the proposal is lost, the waiters
    /// are removed when their waiting time ends.
    fn remove_waiters(&mut self, now: Now, mut places: Vec<(Arc<str>, LogIndex)>) {
        while !places.is_empty() {
            let rest = places.split_off(places.len().min(ENDED_MAX));
            let waiters = std::mem::replace(&mut places, rest);
            let command = Command::End { leases: Vec::new(), waiters, at_ms: now.unix_ms };
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    /// Sets the timers of the next `SCHEDULED_MAX` locks after a restore. Each timer starts with
    /// the full time, so a lease may last longer than its ttl, but never shorter.
    fn schedule_timers(&mut self, now: Now) {
        let Some(from) = self.scheduling.take() else { return };
        let mut keys =
            self.leases.range::<Arc<str>, _>((from, Bound::Unbounded)).map(|(key, _)| key);
        let piece: Vec<Arc<str>> = keys.by_ref().take(SCHEDULED_MAX).cloned().collect();
        if keys.next().is_some() {
            self.scheduling = piece.last().cloned().map(Bound::Excluded);
        }
        for key in piece {
            let tickets: Vec<LogIndex> =
                self.queues.get(&key).into_iter().flat_map(BTreeMap::keys).copied().collect();
            for ticket in tickets {
                self.update_timer(now, TimerKey::Waiter(Arc::clone(&key), ticket));
            }
            self.update_timer(now, TimerKey::Lease(key));
        }
    }

    /// Updates the timers of changed leases and waiters. The time counts from now, which is shortly
    /// after they were applied.
    fn update_timers(&mut self, now: Now) {
        for due in std::mem::take(&mut self.changed) {
            self.update_timer(now, due);
        }
    }

    fn update_timer(&mut self, now: Now, due: TimerKey) {
        let millis = match &due {
            TimerKey::Lease(key) => self.leases.get(key).map(|lease| lease.ttl_ms),
            TimerKey::Waiter(key, ticket) => {
                let waiter = self.queues.get(key).and_then(|queue| queue.get(ticket));
                waiter.map(|waiter| waiter.wait_ms)
            }
        };
        match millis {
            Some(millis) => {
                self.timers.set(due, now.instant.after(Duration::from_millis(millis)));
            }
            None => self.timers.unset(&due),
        }
    }

    fn wake(&mut self, now: Now) {
        self.update_timers(now);
        self.schedule_timers(now);
        if self.is_leader {
            self.propose_expired(now);
        }
        while let Some((requester, pending)) = self.pending.expired(now.instant) {
            if pending.recipient != Recipient::Abandoned {
                let Requester { connection: to, id } = requester;
                self.outputs.push_back(Output::Reply { to, id, reply: Reply::Unknown });
            }
        }
    }

    /// Proposes to end expired leases and waiters. Repeats this after `END_RETRY` for those that
    /// still exist.
    fn propose_expired(&mut self, now: Now) {
        let due = self.timers.expired(now.instant, ENDED_MAX);
        if due.is_empty() {
            return;
        }
        let (mut leases, mut waiters) = (Vec::new(), Vec::new());
        for due in due {
            self.timers.set(due.clone(), now.instant.after(END_RETRY));
            match due {
                TimerKey::Lease(key) => {
                    let lease =
                        self.leases.get(&key).expect("timers exist only for existing leases");
                    let (token, renewed) = (lease.token, lease.renewed);
                    leases.push(LeaseEnd { key, token, renewed });
                }
                TimerKey::Waiter(key, ticket) => waiters.push((key, ticket)),
            }
        }
        let command = Command::End { leases, waiters, at_ms: now.unix_ms };
        self.outputs.push_back(Output::ProposeInternal(command));
    }

    /// Sends the outcome of a queued request to its client, if this node received the request.
    pub(crate) fn reply(
        &mut self,
        key: &Arc<str>,
        requester: Requester,
        outcome: Outcome,
        at_ms: u64,
    ) {
        let outcome = match self.pending.answer(&requester) {
            Recipient::Foreign => return,
            Recipient::Abandoned => return self.release_undelivered(key, &outcome, at_ms),
            Recipient::Cancelled => {
                self.release_undelivered(key, &outcome, at_ms);
                Outcome::TimedOut
            }
            Recipient::Client => outcome,
        };
        let Requester { connection: to, id } = requester;
        self.outputs.push_back(Output::Reply { to, id, reply: Reply::Outcome(outcome) });
    }

    /// Releases a grant whose client no longer waits. This has no effect if the lease was renewed
    /// after the grant, because its owner may rely on the renewal.
    pub(crate) fn release_undelivered(&mut self, key: &Arc<str>, outcome: &Outcome, at_ms: u64) {
        if let Outcome::Granted { token, .. } | Outcome::Holds { token, .. } = outcome {
            let renewed = LogIndex(token.0);
            let leases = vec![LeaseEnd { key: Arc::clone(key), token: *token, renewed }];
            let command = Command::Abandon { leases, why: Abandonment::NotDelivered, at_ms };
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    /// Drops all timers before a snapshot is restored.
    pub(crate) fn reset_timers(&mut self) {
        self.changed.clear();
        self.timers.clear();
        self.scheduling = None;
    }

    /// Publishes the current state of a lock to readers.
    pub(crate) fn publish(&mut self, key: &Arc<str>) {
        self.outputs.push_back(Output::Publish(self.view_of(key)));
    }

    /// Views of all held locks, for checkers.
    #[must_use]
    pub fn views_from_scratch(&self) -> Vec<ViewUpdate> {
        self.leases.keys().map(|key| self.view_of(key)).collect()
    }

    fn view_of(&self, key: &Arc<str>) -> ViewUpdate {
        let Some(lease) = self.leases.get(key) else { return ViewUpdate::Free(Arc::clone(key)) };
        let waiters = self.queues.get(key).map_or(0, BTreeMap::len);
        ViewUpdate::Held(Arc::new(View { key: Arc::clone(key), lease: lease.clone(), waiters }))
    }
}
