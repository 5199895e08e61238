//! Disconnects clients that do not read: those whose connection is closing, and the slowest ones
//! while the output budget of the node is short.

use super::Loop;
use base::Instant;
use edge::SLOW_CHECK_INTERVAL;

impl Loop {
    /// Runs the check if it is due, and plans the next one. An idle store without unsent output
    /// needs none.
    pub(super) fn close_slow_clients(&mut self, now: Instant) {
        let is_due = self.slow_check_at.take_if(|at| *at <= now).is_some();
        if !is_due || self.check_lagging_clients(now) {
            self.slow_check_at.get_or_insert(now.after(SLOW_CHECK_INTERVAL));
        }
    }

    /// Returns whether any connection has waited for its client.
    fn check_lagging_clients(&mut self, now: Instant) -> bool {
        let (mut overdue, mut holders, mut is_any_lagging) = (Vec::new(), Vec::new(), false);
        for (client, connection) in self.connections.iter_mut().filter(|it| it.1.is_lagging()) {
            is_any_lagging = true;
            let stalled = connection.progress.check(now);
            let is_closing = connection.closing || connection.has_input_ended;
            if is_closing && stalled >= self.context.close_timeout {
                overdue.push(*client);
            } else if !connection.is_replica {
                holders.push((*client, stalled, connection.held_bytes()));
            }
        }
        overdue.into_iter().for_each(|client| self.close(client));
        for client in edge::slowest(self.context.host.views.output_budget(), holders) {
            self.context.host.counters.reject(host::limits::PUSH_BYTES_ALL);
            self.close(client);
        }
        is_any_lagging
    }
}
