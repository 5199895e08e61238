//! Holds the leases during which the stores reject the writes of others.
//!
//! A lease that lapses is no failure: the next probe shows whether a client has written.

use super::Import;
use crate::command::backup::target::Target;
use mirror::IMPORT_LEASE;
use std::{convert::Infallible, time::Duration};
use tokio::time::{sleep, timeout};

const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);
/// A silent primary must not hold up the next renewal for the others.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(2);

impl Import<'_> {
    /// Returns whether all primaries have confirmed it.
    async fn set_leases(&self, is_exclusive: bool) -> bool {
        let client = self.client.borrow().clone();
        let request = Target::set_leases(&client, self.cache, self.id, is_exclusive);
        matches!(timeout(RENEWAL_TIMEOUT, request).await, Ok(Ok(())))
    }

    pub(super) async fn take_leases(&self) {
        self.holds_leases.set(true);
        self.set_leases(true).await;
    }

    /// Runs beside the jobs, because these can wait for the source or for one shard for minutes.
    pub(super) async fn renew_leases(&self) -> Infallible {
        loop {
            sleep(RENEWAL_INTERVAL).await;
            if self.holds_leases.get() {
                self.set_leases(true).await;
            }
        }
    }

    /// Returns when clients can write again.
    pub(super) async fn end_leases(&self) {
        if self.holds_leases.get() && !self.set_leases(false).await {
            Self::message(
                "note: a primary has not answered; waiting until it accepts writes again",
            );
            sleep(IMPORT_LEASE).await;
        }
    }
}
