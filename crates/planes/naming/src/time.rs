//! The time of the current step, and the activity clock.
//!
//! The activity clock stops while the node is paused or overloaded. The silence of clients is
//! measured on this clock, so no instance expires because the node could not receive its beats.

use base::{Duration, Instant, Now};

/// If a step is late by more than this, the node was paused and could not receive anything.
pub const LATE_MAX: Duration = Duration::from_secs(5);

/// Time after a pause during which socket buffers may still deliver old messages.
pub const SETTLE_TIME: Duration = Duration::from_secs(5);

/// The time of the current step.
#[derive(Debug)]
pub(crate) struct Time {
    now: Now,
    /// Total length of all pauses of the node.
    paused: Duration,
    /// Until this time, messages of clients may be old, because the node was paused.
    unsettled_until: Instant,
}

impl Time {
    pub(crate) fn new(now: Now) -> Self {
        Self { now, paused: Duration::ZERO, unsettled_until: now.instant }
    }

    /// Begins a step. `deadline` is the time at which a step was due.
    pub(crate) fn advance(&mut self, now: Now, deadline: Option<Instant>) {
        if deadline.is_some_and(|due| now.instant.since(due) > LATE_MAX) {
            self.paused += now.instant.since(self.now.instant);
            self.unsettled_until = now.instant.after(SETTLE_TIME);
        }
        self.now = now;
    }

    pub(crate) fn now(&self) -> Now {
        self.now
    }

    pub(crate) fn instant(&self) -> Instant {
        self.now.instant
    }

    /// The current time on the activity clock.
    pub(crate) fn activity(&self) -> Now {
        Now { instant: self.on_activity_clock(self.now.instant), unix_ms: self.now.unix_ms }
    }

    pub(crate) fn on_activity_clock(&self, instant: Instant) -> Instant {
        let paused = Instant::START.after(self.paused);
        Instant::START.after(instant.since(paused))
    }

    /// Converts a time from the activity clock, which stops during pauses, to the monotonic clock.
    /// The result is exact if no pause lies between that time and now.
    pub(crate) fn on_real_clock(&self, instant: Instant) -> Instant {
        instant.after(self.paused)
    }

    /// Whether a result of [`Self::on_real_clock`] is certain to lie after the last pause.
    pub(crate) fn is_after_last_pause(&self, instant: Instant) -> bool {
        self.unsettled_until <= instant
    }

    /// The moment that lies this long ago, unless the node has started or paused since.
    pub(crate) fn settled_before(&self, time: Duration) -> Option<Instant> {
        let settled = self.now.instant.since(self.unsettled_until);
        Some(self.unsettled_until.after(settled.checked_sub(time)?))
    }

    /// Whether messages of clients may be old.
    pub(crate) fn is_unsettled(&self) -> bool {
        self.now.instant < self.unsettled_until
    }
}
