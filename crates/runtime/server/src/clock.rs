//! Clock of a server: the monotonic time and the wall time of the system.

use base::{Instant, Now};
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A monotonic clock that also counts while the machine is suspended. Otherwise a store would wake up with a valid lease,
/// long after another one has taken its slots. On macOS, the plain monotonic clock does so.
#[cfg(target_os = "linux")]
const MONOTONIC: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const MONOTONIC: ClockId = ClockId::Monotonic;

/// Reads the wall time and the monotonic time. Monotonic time counts from the creation of the
/// clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start_nanos: u64,
}

fn monotonic_nanos() -> u64 {
    let time = clock_gettime(MONOTONIC);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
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
