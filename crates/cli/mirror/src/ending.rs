//! Decides when following may end.
//!
//! An idle source cannot be told from one whose writers have stopped, so the operator asks to
//! finish. The source must then stay without writes for a while. Expiry goes on even then, so the
//! replica is *held* at the source's offset while the last keys are compared.

use crate::SourceStatus;
use base::{Duration, Instant};

/// Time for which the source must be without writes. It is part of the writers' pause.
const QUIET_TIME: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) enum Ending {
    /// The operator has not asked to finish, or the request has lapsed.
    #[default]
    Following,
    /// The replica catches up to the first offset that the source has reported after the request.
    Requested(Option<u64>),
    /// No write has arrived since this time.
    Quiet(Instant),
    /// Like `Quiet`, and the replica stays at an offset that the source has reported. Later bytes
    /// of the stream wait here.
    Held(Instant, Vec<u8>),
    /// The source is lost for this reason. The target receives the last known keys.
    Abandoned(String),
}

impl Ending {
    pub fn is_requested(&self) -> bool {
        !matches!(self, Self::Following)
    }

    pub fn needs_status(&self) -> bool {
        matches!(self, Self::Requested(_) | Self::Quiet(_))
    }

    /// Records a status of the source, while the replica is at `offset`. Returns whether the
    /// replica is held from now on, which needs `may_hold`.
    pub fn record_status(
        &mut self,
        now: Instant,
        status: &SourceStatus,
        offset: u64,
        may_hold: bool,
    ) -> bool {
        match self {
            Self::Requested(goal) => {
                if offset >= *goal.get_or_insert(status.offset) {
                    *self = Self::Quiet(now);
                }
            }
            Self::Quiet(since) => {
                if may_hold && now.since(*since) >= QUIET_TIME && offset == status.offset {
                    *self = Self::Held(*since, Vec::new());
                    return true;
                }
            }
            Self::Following | Self::Held(..) | Self::Abandoned(_) => {}
        }
        false
    }

    /// Records a write on the source. Returns whether the request has lapsed.
    pub fn record_write(&mut self) -> bool {
        let lapses = matches!(self, Self::Quiet(_) | Self::Held(..));
        if lapses {
            *self = Self::Following;
        }
        lapses
    }

    /// Ends a hold, and returns the bytes that have waited.
    pub fn release(&mut self) -> Option<Vec<u8>> {
        let Self::Held(since, bytes) = self else { return None };
        let bytes = std::mem::take(bytes);
        *self = Self::Quiet(*since);
        Some(bytes)
    }
}
