//! Clock of a server: the monotonic time and the wall time of the system.

use super::platform::monotonic_nanos;
use base::{Instant, Now};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Reads the wall time and the monotonic time. Monotonic time counts from the creation of the
/// clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start_nanos: u64,
}

impl Clock {
    pub(crate) fn start() -> Self {
        Self { start_nanos: monotonic_nanos() }
    }

    pub(crate) fn now(self) -> Now {
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
        let unix_ms = u64::try_from(unix.as_millis()).unwrap_or(u64::MAX);
        Now { instant: self.instant(), unix_ms }
    }

    /// Reads only the monotonic clock, which costs half as much as [`Self::now`].
    pub(crate) fn instant(self) -> Instant {
        Instant::from_nanos(monotonic_nanos().saturating_sub(self.start_nanos))
    }

    /// Converts an instant of this clock to one of tokio.
    pub(crate) fn tokio(self, instant: Instant) -> tokio::time::Instant {
        let remaining = instant.since(self.instant());
        tokio::time::Instant::from_std(std::time::Instant::now() + remaining)
    }
}
