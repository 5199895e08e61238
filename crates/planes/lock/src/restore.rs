//! Restores the state from rows, at start and after a snapshot was installed.

use crate::{Lock, Outcome, Output, Reply, Requester, pending::Recipient, rows};
use base::Row;
use std::{ops::Bound, sync::Arc};

impl Lock {
    pub(crate) fn reset(&mut self) {
        self.restoring = true;
        self.before_reset.extend(std::mem::take(&mut self.leases).into_keys());
        self.queues.clear();
        self.waiters_len = 0;
        self.reset_timers();
    }

    pub(crate) fn restore(&mut self, piece: &[Row]) {
        self.restoring = true;
        for row in piece {
            match rows::read(row) {
                Ok(rows::Read::Lease(key, lease)) => {
                    self.before_reset.remove(&key);
                    self.leases.insert(key, lease);
                }
                Ok(rows::Read::Waiter(key, ticket, waiter)) => {
                    self.queues.entry(key).or_default().insert(ticket, waiter);
                    self.waiters_len += 1;
                }
                Err(why) => {
                    self.outputs.push_back(Output::Halt(why));
                    return;
                }
            }
        }
    }

    /// Completes a restore: publishes the new state, and answers pending requests that were decided
    /// in the meantime.
    pub(crate) fn finish_restore(&mut self) {
        if !std::mem::take(&mut self.restoring) {
            return;
        }
        if let Some(key) = self.queues.keys().find(|key| !self.leases.contains_key(*key)) {
            let why =
                format!("lock {key} has waiters but no lease; restore this node from its peers");
            return self.outputs.push_back(Output::Halt(why));
        }
        self.scheduling = (!self.leases.is_empty()).then_some(Bound::Unbounded);
        let held: Vec<Arc<str>> = self.leases.keys().cloned().collect();
        for key in held.into_iter().chain(std::mem::take(&mut self.before_reset)) {
            self.publish(&key);
        }
        for (requester, key) in self.pending.in_queues() {
            if !self.is_waiting(&key, &requester) {
                self.answer_decided(&key, requester);
            }
        }
    }

    /// Answers a request that was queued before the snapshot and no longer waits.
    fn answer_decided(&mut self, key: &Arc<str>, requester: Requester) {
        match self.leases.get(key) {
            Some(lease) if lease.requester == requester => {
                let (token, ttl_ms, at_ms) = (lease.token, lease.ttl_ms, lease.renewed_ms);
                self.connections.add_lease(requester.connection, key);
                self.reply(key, requester, Outcome::Granted { token, ttl_ms }, at_ms);
            }
            Some(_) | None => {
                let pending = self.pending.remove(&requester);
                if pending.is_some_and(|pending| pending.recipient != Recipient::Abandoned) {
                    let Requester { connection: to, id } = requester;
                    self.outputs.push_back(Output::Reply { to, id, reply: Reply::Unknown });
                }
            }
        }
    }
}
