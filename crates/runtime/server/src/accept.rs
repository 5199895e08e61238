//! Limits the number of accepted connections, and the rate of log lines about failed ones.

use crate::{Limits, limits};
use base::Limit;
use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::Instant,
};

/// Pause after the operating system failed to accept a connection, for example because no file
/// descriptor was free.
pub(crate) const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// Minimum interval between log lines about the same kind of failure.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Limits the open connections of all listeners, in total and per client address.
pub(crate) struct ConnectionPermits {
    total: Arc<Semaphore>,
    pub(crate) total_max: usize,
    /// Maximum per client address; 0 means unlimited.
    per_address_max: usize,
    counts: Arc<Mutex<AddressCounts>>,
}

type AddressCounts = BTreeMap<IpAddr, usize>;

/// Permit of one connection, released when it is dropped.
pub(crate) struct ConnectionPermit {
    _permit: OwnedSemaphorePermit,
    /// Client address under which the connection is counted. `None` without a limit per address.
    address: Option<IpAddr>,
    counts: Arc<Mutex<AddressCounts>>,
}

impl ConnectionPermits {
    pub(crate) fn new(limits: &Limits) -> Arc<Self> {
        let total_max = limits.connections_max;
        let total = Arc::new(Semaphore::new(total_max));
        let per_address_max = limits.connections_per_address_max;
        Arc::new(Self { total, total_max, per_address_max, counts: Arc::default() })
    }

    /// Takes a permit for a client address, or returns the limit that prevents it.
    pub(crate) fn acquire(&self, address: IpAddr) -> Result<ConnectionPermit, Limit> {
        self.acquire_many(address, 1)
    }

    /// Like [`Self::acquire`], for a client that needs several file descriptors. Each counts
    /// against the total.
    pub(crate) fn acquire_many(
        &self,
        address: IpAddr,
        descriptors: u32,
    ) -> Result<ConnectionPermit, Limit> {
        let total = self
            .total
            .clone()
            .try_acquire_many_owned(descriptors)
            .map_err(|_| limits::CONNECTIONS)?;
        let counts = self.counts.clone();
        let mut permit = ConnectionPermit { _permit: total, address: None, counts };
        if self.per_address_max > 0 {
            let address = address.to_canonical();
            let mut counts = lock(&self.counts);
            let count = counts.entry(address).or_default();
            if *count >= self.per_address_max {
                return Err(limits::CONNECTIONS_PER_ADDRESS);
            }
            *count += 1;
            permit.address = Some(address);
        }
        Ok(permit)
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let Some(address) = self.address else { return };
        let mut counts = lock(&self.counts);
        if let Some(count) = counts.get_mut(&address) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&address);
            }
        }
    }
}

fn lock(counts: &Mutex<AddressCounts>) -> MutexGuard<'_, AddressCounts> {
    counts.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Rate limit for log lines about a repeated failure. The first failure is logged immediately.
/// Later ones are counted, and share one line per `LOG_INTERVAL`.
#[derive(Default)]
pub(crate) struct FailureLog {
    last_logged: Option<Instant>,
    unlogged_count: u64,
}

impl FailureLog {
    /// Counts a failure. If a log line is due, returns the number of failures since the last line.
    pub(crate) fn record(&mut self) -> Option<u64> {
        self.unlogged_count += 1;
        if self.last_logged.is_some_and(|last| last.elapsed() < LOG_INTERVAL) {
            return None;
        }
        self.last_logged = Some(Instant::now());
        Some(std::mem::take(&mut self.unlogged_count))
    }
}
