//! Applies committed commands. The result may depend only on the replicated state and the command.

use crate::{
    Applied, Command, Lease, LeaseEnd, Lock, Outcome, Output, Requester, Token, Waiter,
    pending::Recipient, rows, timers::TimerKey,
};
use base::{LogIndex, Row};
use journal::{Kind, Subject};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of locks that are held at the same time.
pub const LOCKS_MAX: usize = 100_000;
pub const WAITERS_PER_LOCK_MAX: usize = 1_000;
/// Maximum number of waiters for all locks together.
pub const WAITERS_MAX: usize = 100_000;

impl Lock {
    /// Applies a log entry. The caller must then poll the outputs, report the outcome, and send
    /// `Input::Applied`, in this order.
    pub fn apply(&mut self, index: LogIndex, command: &Command) -> Applied {
        self.finish_restore();
        let mut rows = Vec::new();
        let outcome = match command {
            Command::Acquire { key, owner, ttl_ms, wait_ms, requester, at_ms } => {
                let waiter = Waiter::new(owner, *ttl_ms, *wait_ms, *requester, *at_ms);
                self.acquire(index, key, waiter, &mut rows)
            }
            Command::Renew { key, token, ttl_ms, at_ms } => {
                Some(self.renew(index, key, *token, *ttl_ms, *at_ms, &mut rows))
            }
            Command::Release { key, token, at_ms } => {
                Some(self.release(index, key, *token, *at_ms, &mut rows))
            }
            Command::End { leases, waiters, at_ms } => {
                // Waiters first, so that an expired waiter is not granted a lock by the same entry.
                for (key, ticket) in waiters {
                    self.time_out(key, *ticket, *at_ms, &mut rows);
                }
                for end in leases {
                    self.end(
                        index,
                        end,
                        Kind::LeaseEnded { token: end.token.0 },
                        *at_ms,
                        &mut rows,
                    );
                }
                Some(Outcome::Ended)
            }
            Command::Abandon { leases, why, at_ms } => {
                for end in leases {
                    let event = Kind::LeaseAbandoned { token: end.token.0, why: *why };
                    self.end(index, end, event, *at_ms, &mut rows);
                }
                Some(Outcome::Ended)
            }
            Command::Enter { key, owner, ttl_ms, is_reentrant, requester, at_ms } => {
                let waiter = Waiter::new(owner, *ttl_ms, 0, *requester, *at_ms);
                Some(self.enter(index, key, waiter, *is_reentrant, &mut rows))
            }
            Command::Leave { key, owner, at_ms } => {
                Some(self.leave(index, key, owner, *at_ms, &mut rows))
            }
            Command::KeepAlive { key, owner, ttl_ms, requester, at_ms } => {
                let waiter = Waiter::new(owner, *ttl_ms, 0, *requester, *at_ms);
                Some(self.keep_alive(index, key, &waiter, &mut rows))
            }
        };
        Applied { outcome, rows }
    }

    /// Returns the outcome, or `None` if the request now waits in the queue.
    fn acquire(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        waiter: Waiter,
        rows: &mut Vec<Row>,
    ) -> Option<Outcome> {
        let requester = waiter.requester;
        let at_ms = waiter.since_ms;
        let outcome = match self.leases.get(key) {
            None if self.leases.len() >= LOCKS_MAX => {
                Outcome::Full { what: "locks", limit: LOCKS_MAX }
            }
            None => self.grant(index, key, waiter, 0, at_ms, rows),
            Some(lease) if lease.owner == waiter.owner => {
                let (token, ttl_ms) = (lease.token, waiter.ttl_ms);
                self.extend(index, key, ttl_ms, at_ms, rows);
                Outcome::Granted { token, ttl_ms }
            }
            Some(lease) if waiter.wait_ms == 0 => {
                Outcome::Held { owner: Arc::clone(&lease.owner), token: lease.token }
            }
            Some(_) => {
                let waiting = self.queues.get(key).map_or(0, BTreeMap::len);
                if waiting >= WAITERS_PER_LOCK_MAX {
                    Outcome::Full { what: "waiters of this lock", limit: WAITERS_PER_LOCK_MAX }
                } else if self.waiters_len >= WAITERS_MAX {
                    Outcome::Full { what: "waiters", limit: WAITERS_MAX }
                } else {
                    self.queue(index, key, waiter, rows);
                    return None;
                }
            }
        };
        self.settle(key, requester, &outcome, at_ms);
        Some(outcome)
    }

    /// Ends a request that was decided without waiting. The node sends the outcome to the client.
    /// If the client no longer waits, its grant is released.
    pub(crate) fn settle(
        &mut self,
        key: &Arc<str>,
        requester: Requester,
        outcome: &Outcome,
        at_ms: u64,
    ) {
        if matches!(self.pending.answer(&requester), Recipient::Abandoned | Recipient::Cancelled) {
            self.release_undelivered(key, outcome, at_ms);
        }
    }

    fn queue(&mut self, index: LogIndex, key: &Arc<str>, waiter: Waiter, rows: &mut Vec<Row>) {
        let (requester, at_ms) = (waiter.requester, waiter.since_ms);
        self.event(key, Kind::Queued(Arc::clone(&waiter.owner)));
        rows.push(rows::waiter(key, index, &waiter));
        self.queues.entry(Arc::clone(key)).or_default().insert(index, waiter);
        self.waiters_len += 1;
        self.changed.push(TimerKey::Waiter(Arc::clone(key), index));
        self.publish(key);
        if self.pending.queued(&requester, index) {
            let waiters = vec![(Arc::clone(key), index)];
            let command = Command::End { leases: Vec::new(), waiters, at_ms };
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    pub(crate) fn grant(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        waiter: Waiter,
        holds: u32,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        let Waiter { owner, ttl_ms, requester, .. } = waiter;
        let token = Token::from(index);
        self.event(key, Kind::Granted { owner: Arc::clone(&owner), token: token.0 });
        let lease = Lease {
            owner,
            token,
            renewed: index,
            ttl_ms,
            requester,
            granted_ms: at_ms,
            renewed_ms: at_ms,
            holds,
        };
        self.connections.add_lease(requester.connection, key);
        rows.push(rows::lease(key, &lease));
        let before = self.leases.insert(Arc::clone(key), lease);
        assert!(before.is_none(), "lock {key} was granted although it is held: {before:?}");
        self.changed.push(TimerKey::Lease(Arc::clone(key)));
        self.publish(key);
        Outcome::Granted { token, ttl_ms }
    }

    pub(crate) fn extend(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        ttl_ms: u64,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) {
        let lease = self.leases.get_mut(key).expect("checked by the caller");
        lease.renewed = index;
        lease.ttl_ms = ttl_ms;
        lease.renewed_ms = at_ms;
        rows.push(rows::lease(key, lease));
        self.changed.push(TimerKey::Lease(Arc::clone(key)));
        self.publish(key);
    }

    fn renew(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        token: Token,
        ttl_ms: Option<u64>,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        match self.leases.get(key) {
            Some(lease) if lease.token == token => {
                let ttl_ms = ttl_ms.unwrap_or(lease.ttl_ms);
                self.extend(index, key, ttl_ms, at_ms, rows);
                Outcome::Renewed { token, ttl_ms }
            }
            other => Outcome::NotHeld { current: other.map(|lease| lease.token) },
        }
    }

    pub(crate) fn release(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        token: Option<Token>,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        match self.leases.get(key) {
            Some(lease) if token.is_none_or(|token| token == lease.token) => {
                let token = lease.token.0;
                self.event(key, Kind::Released { token });
                self.grant_next(index, key, at_ms, rows);
                Outcome::Released
            }
            other => Outcome::NotHeld { current: other.map(|lease| lease.token) },
        }
    }

    fn end(
        &mut self,
        index: LogIndex,
        end: &LeaseEnd,
        event: Kind,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) {
        let LeaseEnd { key, token, renewed } = end;
        let meant = |lease: &Lease| lease.token == *token && lease.renewed == *renewed;
        if self.leases.get(key).is_some_and(meant) {
            self.event(key, event);
            self.grant_next(index, key, at_ms, rows);
        }
    }

    /// Ends the current lease, and grants the lock to the next waiter.
    fn grant_next(&mut self, index: LogIndex, key: &Arc<str>, at_ms: u64, rows: &mut Vec<Row>) {
        let ended = self.leases.remove(key).expect("checked by the caller");
        self.connections.remove_lease(ended.requester.connection, key);
        let first = self.queues.get(key).and_then(|queue| queue.keys().next().copied());
        let Some(ticket) = first else {
            rows.push(rows::no_lease(key));
            self.changed.push(TimerKey::Lease(Arc::clone(key)));
            return self.publish(key);
        };
        let waiter = self.take_waiter(key, ticket, rows).expect("found above");
        let requester = waiter.requester;
        let outcome = self.grant(index, key, waiter, 0, at_ms, rows);
        self.reply(key, requester, outcome, at_ms);
    }

    fn time_out(&mut self, key: &Arc<str>, ticket: LogIndex, at_ms: u64, rows: &mut Vec<Row>) {
        if let Some(Waiter { requester, owner, .. }) = self.take_waiter(key, ticket, rows) {
            self.event(key, Kind::WaitEnded(owner));
            self.publish(key);
            self.reply(key, requester, Outcome::TimedOut, at_ms);
        }
    }

    fn event(&mut self, key: &Arc<str>, kind: Kind) {
        self.outputs.push_back(Output::Event(kind, Subject::Lock(Arc::clone(key))));
    }

    fn take_waiter(
        &mut self,
        key: &Arc<str>,
        ticket: LogIndex,
        rows: &mut Vec<Row>,
    ) -> Option<Waiter> {
        let queue = self.queues.get_mut(key)?;
        let waiter = queue.remove(&ticket)?;
        if queue.is_empty() {
            self.queues.remove(key);
        }
        self.waiters_len -= 1;
        rows.push(rows::no_waiter(key, ticket));
        self.changed.push(TimerKey::Waiter(Arc::clone(key), ticket));
        Some(waiter)
    }

    pub(crate) fn is_waiting(&self, key: &Arc<str>, requester: &Requester) -> bool {
        let queue = self.queues.get(key);
        queue.is_some_and(|queue| queue.values().any(|waiter| waiter.requester == *requester))
    }
}
