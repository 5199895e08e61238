//! Sends the events of one webhook, one at a time.

use crate::{Event, Failure, backlog::Backlog, model::Position};
use base::{Duration, Instant, LogIndex};
use std::sync::Arc;

/// Pause after the first failure. It doubles with each further one.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// Longest pause that a receiver can request. A wrong date must not stop its webhook for good.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);

#[derive(Debug, Default)]
pub(crate) struct Sender {
    phase: Phase,
    /// The last event that the receiver has accepted from this node. The log learns of it later.
    accepted: Position,
    /// Set if the last attempt has failed.
    failure: Option<LastFailure>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    Sending(Position),
    PausedUntil(Instant),
}

#[derive(Debug)]
struct LastFailure {
    reason: Arc<str>,
    backoff: Duration,
}

impl Sender {
    /// The log index up to which the receiver has accepted all events.
    pub(crate) fn accepted(&self, backlog: &Backlog) -> LogIndex {
        let index = self.accepted.index;
        let is_partial = backlog.first_after(self.accepted).is_some_and(|next| next.index == index);
        if is_partial { LogIndex(index.0 - 1) } else { index }
    }

    pub(crate) fn failure(&self) -> Option<&Arc<str>> {
        self.failure.as_ref().map(|failure| &failure.reason)
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self.phase {
            Phase::PausedUntil(end) => Some(end),
            Phase::Idle | Phase::Sending(_) => None,
        }
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        if self.deadline().is_some_and(|end| end <= now) {
            self.phase = Phase::Idle;
        }
    }

    /// The event to send now, if any. [`Self::finish`] must follow.
    pub(crate) fn begin(&mut self, backlog: &Backlog) -> Option<Arc<Event>> {
        if self.phase != Phase::Idle {
            return None;
        }
        let event = backlog.first_after(self.accepted)?;
        self.phase = Phase::Sending(event.position());
        Some(Arc::clone(event))
    }

    pub(crate) fn finish(&mut self, now: Instant, result: Result<(), Failure>) {
        let Phase::Sending(position) = self.phase else { panic!("each delivery has one result") };
        let previous = self.failure.take();
        match result {
            Ok(()) => {
                self.accepted = position;
                self.phase = Phase::Idle;
            }
            Err(Failure { reason, retry_after }) => {
                let backoff = previous.map_or(BACKOFF_MIN, |it| BACKOFF_MAX.min(it.backoff * 2));
                self.failure = Some(LastFailure { reason, backoff });
                let pause = retry_after.clamp(backoff, RETRY_AFTER_MAX);
                self.phase = Phase::PausedUntil(now.after(pause));
            }
        }
    }
}
