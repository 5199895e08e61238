//! Limits the number of accepted connections, and the rate of log lines about failed ones.

use crate::Limits;
use base::Limit;
use settings::limits;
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
    /// The part of the total that Redis clients may use. Their pools must not crowd out the clients
    /// of the registry and the config center.
    cache: Arc<Semaphore>,
    pub(crate) cache_max: usize,
    /// Maximum per client address; 0 means unlimited.
    per_address_max: usize,
    counts: Arc<Mutex<AddressCounts>>,
}

type AddressCounts = BTreeMap<IpAddr, usize>;

/// Permit of one connection, released when it is dropped.
pub(crate) struct ConnectionPermit {
    _total: OwnedSemaphorePermit,
    _cache: Option<OwnedSemaphorePermit>,
    /// Client address under which the connection is counted. `None` without a limit per address.
    address: Option<IpAddr>,
    counts: Arc<Mutex<AddressCounts>>,
}

impl ConnectionPermits {
    pub(crate) fn new(limits: &Limits) -> Arc<Self> {
        let cache_max = limits.connections_max - limits.connections_max / 4;
        Arc::new(Self {
            total: Arc::new(Semaphore::new(limits.connections_max)),
            cache: Arc::new(Semaphore::new(cache_max)),
            cache_max,
            per_address_max: limits.connections_per_address_max,
            counts: Arc::default(),
        })
    }

    /// Takes a permit for a client address, or returns the limit that prevents it.
    pub(crate) fn acquire(&self, address: IpAddr) -> Result<ConnectionPermit, Limit> {
        self.assign(self.reserve(1, None)?, address)
    }

    /// Like [`Self::acquire`], for a client of a store's own port.
    pub(crate) fn acquire_for_cache(&self, address: IpAddr) -> Result<ConnectionPermit, Limit> {
        self.assign(self.reserve_for_cache(1)?, address)
    }

    /// Takes a permit for the file descriptors of a Redis client. [`Self::assign`] must follow.
    pub(crate) fn reserve_for_cache(&self, descriptors: u32) -> Result<ConnectionPermit, Limit> {
        self.reserve(descriptors, Some(take(&self.cache, descriptors)?))
    }

    fn reserve(
        &self,
        descriptors: u32,
        cache: Option<OwnedSemaphorePermit>,
    ) -> Result<ConnectionPermit, Limit> {
        let total = take(&self.total, descriptors)?;
        Ok(ConnectionPermit {
            _total: total,
            _cache: cache,
            address: None,
            counts: self.counts.clone(),
        })
    }

    /// Counts a reserved permit against the limit of its client's address.
    pub(crate) fn assign(
        &self,
        mut permit: ConnectionPermit,
        address: IpAddr,
    ) -> Result<ConnectionPermit, Limit> {
        assert!(permit.address.is_none(), "a permit is assigned once");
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

fn take(from: &Arc<Semaphore>, descriptors: u32) -> Result<OwnedSemaphorePermit, Limit> {
    from.clone().try_acquire_many_owned(descriptors).map_err(|_| limits::CONNECTIONS)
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
