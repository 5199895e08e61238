//! Applies the commands for reentrant locks. These commands identify a lease by its owner instead
//! of a token. Each acquire adds one hold, and each release removes one.

use crate::{LOCKS_MAX, Lock, Outcome, Token, Waiter, rows};
use base::{LogIndex, Row};
use std::sync::Arc;

/// Maximum number of holds of one lock.
const HOLDS_MAX: u32 = 65_535;

impl Lock {
    pub(crate) fn enter(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        waiter: Waiter,
        is_reentrant: bool,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        let (requester, at_ms) = (waiter.requester, waiter.since_ms);
        let is_full = self.leases.len() >= LOCKS_MAX;
        let outcome = match self.leases.get_mut(key) {
            None if is_full => Outcome::Full { what: "locks", limit: LOCKS_MAX },
            None => {
                self.grant(index, key, waiter, 1, at_ms, rows);
                Outcome::Holds { token: Token::from(index), count: 1 }
            }
            Some(lease) if lease.owner != waiter.owner || (lease.holds > 0 && !is_reentrant) => {
                Outcome::Held { owner: Arc::clone(&lease.owner), token: lease.token }
            }
            Some(lease) if lease.holds >= HOLDS_MAX => {
                Outcome::Full { what: "holds of this lock", limit: HOLDS_MAX as usize }
            }
            Some(lease) => {
                lease.holds += 1;
                let outcome = Outcome::Holds { token: lease.token, count: lease.holds };
                self.keep_alive(index, key, &waiter, rows);
                outcome
            }
        };
        self.settle(key, requester, &outcome, at_ms);
        outcome
    }

    pub(crate) fn leave(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        owner: &str,
        at_ms: u64,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        match self.leases.get_mut(key) {
            Some(lease) if *lease.owner == *owner && lease.holds > 1 => {
                lease.holds -= 1;
                rows.push(rows::lease(key, lease));
                let outcome = Outcome::Holds { token: lease.token, count: lease.holds };
                self.publish(key);
                outcome
            }
            Some(lease) if *lease.owner == *owner => self.release(index, key, None, at_ms, rows),
            other => Outcome::NotHeld { current: other.map(|lease| lease.token) },
        }
    }

    /// Renews the owner's lease, and binds the lease to the connection of this request, because the
    /// owner may have moved to another node.
    pub(crate) fn keep_alive(
        &mut self,
        index: LogIndex,
        key: &Arc<str>,
        waiter: &Waiter,
        rows: &mut Vec<Row>,
    ) -> Outcome {
        match self.leases.get_mut(key) {
            Some(lease) if lease.owner == waiter.owner => {
                let former = std::mem::replace(&mut lease.requester, waiter.requester);
                let (token, ttl_ms) = (lease.token, waiter.ttl_ms);
                self.connections.remove_lease(former.connection, key);
                self.connections.add_lease(waiter.requester.connection, key);
                self.extend(index, key, ttl_ms, waiter.since_ms, rows);
                Outcome::Renewed { token, ttl_ms }
            }
            other => Outcome::NotHeld { current: other.map(|lease| lease.token) },
        }
    }
}
