//! Queue of health checks of persistent instances. The host opens no sockets, so its caller connects to the instances and
//! reports the results.

use crate::{Host, mutex::lock};
use base::Now;
use naming::Check;
use node::Input;

impl Host {
    /// Takes the queued checks. Each one must be completed by a call of `checked`. At most `naming::CHECKS_AT_ONCE_MAX`
    /// run at the same time.
    #[must_use]
    pub fn take_checks(&self) -> Vec<Check> {
        std::mem::take(&mut *lock(&self.checks))
    }

    /// Reports the result of a check.
    pub fn checked(&self, now: Now, id: u64, healthy: bool) {
        self.push_input(Input::Checked { id, healthy });
        self.run(now, &[]);
    }

    pub(crate) fn queue_check(&self, check: Check) {
        lock(&self.checks).push(check);
        self.signals.check.raise();
    }
}
