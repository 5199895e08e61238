//! Advances virtual time from deadline to deadline, and detects state machines that loop without
//! letting time pass.

use base::{Duration, Instant, Now};

/// Maximum number of steps at one moment.
const STEPS_PER_MOMENT_MAX: usize = 100_000;

/// A period of virtual time in which state machines run at their deadlines.
///
/// ```
/// # use {base::{Duration, Now}, testkit::Wait};
/// let (mut now, mut beats) = (Now::START, 0);
/// let mut deadline = now.after(Duration::from_secs(5)).instant;
/// let mut wait = Wait::new(now, Duration::from_secs(12));
/// while wait.next(Some(deadline), &mut now) {
///     beats += 1;
///     deadline = deadline.after(Duration::from_secs(5));
/// }
/// assert_eq!((beats, now), (2, Now::START.after(Duration::from_secs(12))));
/// ```
#[derive(Debug)]
pub struct Wait {
    end: Now,
    steps_at_moment: usize,
}

impl Wait {
    /// Begins a period of this length.
    #[must_use]
    pub fn new(now: Now, time: Duration) -> Self {
        Self { end: now.after(time), steps_at_moment: 0 }
    }

    /// Advances `now` to the next deadline and returns `true`, or to the end of the period and
    /// returns `false`.
    ///
    /// # Panics
    /// If the deadline does not advance within 100,000 steps.
    pub fn next(&mut self, deadline: Option<Instant>, now: &mut Now) -> bool {
        let Some(deadline) = deadline.filter(|deadline| *deadline <= self.end.instant) else {
            *now = self.end;
            return false;
        };
        let passed = deadline.since(now.instant);
        self.steps_at_moment = if passed.is_zero() { self.steps_at_moment + 1 } else { 0 };
        assert!(
            self.steps_at_moment < STEPS_PER_MOMENT_MAX,
            "time stands still at {}",
            now.instant
        );
        *now = now.after(passed);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "time stands still")]
    fn deadline_that_never_moves_is_found() {
        let mut now = Now::START;
        let mut wait = Wait::new(now, Duration::from_secs(1));
        while wait.next(Some(Instant::START), &mut now) {}
    }
}
