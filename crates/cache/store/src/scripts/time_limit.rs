//! The time that a script or transaction may take.
//!
//! A run that has only read can be stopped without harm. One that has written cannot, because there
//! is no rollback. It gets far more time, and an operator who will not wait restarts the store,
//! which drops all its effects: they enter the log only at its end.

use base::{Duration, Instant};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const READER_TIME_DEFAULT: Duration = Duration::from_secs(10);
const WRITER_TIME_DEFAULT: Duration = Duration::from_secs(5 * 60);

/// Settings for the scripts of a store. Clients cannot change them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScriptSettings {
    /// Whether clients may send scripts.
    pub are_enabled: bool,
    /// Replaces both default limits. Zero means no limit.
    pub time_limit: Option<Duration>,
}

impl Default for ScriptSettings {
    fn default() -> Self {
        Self { are_enabled: true, time_limit: None }
    }
}

impl ScriptSettings {
    /// The time after which a run ends with an error. Zero means never.
    #[must_use]
    pub fn limit(&self, has_written: bool) -> Duration {
        let default = if has_written { WRITER_TIME_DEFAULT } else { READER_TIME_DEFAULT };
        self.time_limit.unwrap_or(default)
    }

    pub(crate) fn is_over(&self, has_written: bool, started: Instant, now: Instant) -> bool {
        let limit = self.limit(has_written);
        !limit.is_zero() && now.since(started) >= limit
    }
}

/// The user whose script or transaction has written, and has run for [`Self::AFTER`]. Other threads
/// can read it, because a transaction does not end its turn. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct SlowWriter(Arc<Mutex<Option<Arc<str>>>>);

impl SlowWriter {
    /// The time from which operators should know.
    pub const AFTER: Duration = Duration::from_secs(10);

    /// `None` if there is no such run.
    #[must_use]
    pub fn user(&self) -> Option<Arc<str>> {
        self.lock().clone()
    }

    pub(crate) fn set(&self, user: Option<Arc<str>>) {
        *self.lock() = user;
    }

    fn lock(&self) -> MutexGuard<'_, Option<Arc<str>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the present script or transaction has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum RunState {
    #[default]
    Reading,
    Writing,
    /// The [`SlowWriter`] names its user.
    WritingSlowly,
}
