//! Time as a value: it is an argument of every `step`. State machines never read a clock.

use core::{fmt, time::Duration};

/// The current time. Timeouts use `instant`. `unix_ms` is for times that are displayed, stored or
/// compared between nodes, such as the expiry of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time since the node started.
    pub instant: Instant,
    /// Wall-clock milliseconds since 1970 UTC. May jump in both directions.
    pub unix_ms: u64,
}

impl Now {
    /// Start of a node whose wall clock shows 1970. For tests.
    pub const START: Self = Self { instant: Instant::START, unix_ms: 0 };

    /// Returns the time `duration` later, on both clocks.
    #[must_use]
    pub fn after(self, duration: Duration) -> Self {
        Self {
            instant: self.instant.after(duration),
            unix_ms: self.unix_ms.saturating_add(duration.as_millis() as u64),
        }
    }
}

/// Monotonic time in nanoseconds since the node started. Unlike `std::time::Instant`, it can be
/// created from a number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(u64);

impl Instant {
    /// Start of the node.
    pub const START: Self = Self(0);

    /// Creates an instant from nanoseconds since the start.
    #[must_use]
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Nanoseconds since the start.
    #[must_use]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the instant `duration` later. Saturates after 584 years.
    #[must_use]
    pub fn after(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)))
    }

    /// Time since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "+{}.{:03}s", self.0 / 1_000_000_000, self.0 / 1_000_000 % 1000)
    }
}
