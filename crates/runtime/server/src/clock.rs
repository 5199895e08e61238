//! Clock of a server: the monotonic time and the wall time of the system.

use base::{Instant, Now};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Reads the wall time and the monotonic time. Monotonic time counts from the creation of the
/// clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start: std::time::Instant,
}

impl Clock {
    pub(crate) fn start() -> Self {
        Self { start: std::time::Instant::now() }
    }

    pub(crate) fn now(self) -> Now {
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
        let unix_ms = u64::try_from(unix.as_millis()).unwrap_or(u64::MAX);
        Now { instant: self.instant(), unix_ms }
    }

    /// Reads only the monotonic clock, which costs half as much as [`Self::now`].
    pub(crate) fn instant(self) -> Instant {
        Instant::from_nanos(u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }

    /// Converts an instant of this clock to one of tokio.
    pub(crate) fn tokio(self, instant: Instant) -> tokio::time::Instant {
        tokio::time::Instant::from_std(self.start + Duration::from_nanos(instant.as_nanos()))
    }
}
