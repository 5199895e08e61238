//! The Redis setting `timeout`, which closes idle connections.

use crate::{session::Session, state::StoreState};
use base::{Duration, Instant};

/// Interval at which all connections are examined. The setting has whole seconds.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct IdleTimeout {
    /// Zero means that idle connections stay open.
    pub timeout: Duration,
    next_check: Instant,
}

impl IdleTimeout {
    pub fn deadline(&self) -> Option<Instant> {
        (!self.timeout.is_zero()).then_some(self.next_check)
    }
}

impl StoreState {
    /// Closes the connections that have had neither a request nor a reply for longer than the timeout.
    pub fn close_idle_clients(&mut self) {
        let now = self.now.instant;
        if self.idle.deadline().is_none() {
            return;
        }
        // Requests stay in the sockets while a script runs. They must be read before the next check.
        if self.scripts.running.is_some() {
            self.idle.next_check = now.after(CHECK_INTERVAL);
        }
        if now < self.idle.next_check {
            return;
        }
        self.idle.next_check = now.after(CHECK_INTERVAL);
        for session in self.sessions.values_mut().flatten() {
            let is_overdue = now.since(session.last_active.instant) > self.idle.timeout;
            if is_overdue && !may_be_silent(session) && !session.is_closing() {
                session.close();
                self.killed.push(session.caller.client);
            }
        }
    }
}

/// Whether the connection waits for this store, or belongs to another one.
fn may_be_silent(session: &Session) -> bool {
    session.is_waiting()
        || session.holds_input()
        || !session.subscriptions.is_empty()
        || session.is_monitor
        || session.is_replica
        || session.store.is_some()
}
