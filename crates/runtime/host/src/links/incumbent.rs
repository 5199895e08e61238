//! Protects a running node from a second process with its id, such as a cloned machine.
//!
//! A new generation usually means a restart. But the previous generation of a restarted node is
//! silent, so a newcomer must wait while that still answers on the link that this node has dialed.

use super::AcceptError;
use base::{Duration, HybridTime, Instant};
use membership::LinkRefusal;

/// Silence after which a node may be displaced. It sends its status every second. A restart rarely
/// waits for this, because the end of a process closes its links.
const SILENCE: Duration = Duration::from_secs(3);
/// An answer that arrives this long after a newcomer was not merely delayed: both are running.
const BOTH_RUNNING: Duration = Duration::from_secs(10);

/// The process to which a dialed link leads.
#[derive(Debug)]
pub(super) struct Incumbent {
    generation: HybridTime,
    answered: Instant,
    /// Generation of the last newcomer, and the time of its first attempt.
    newcomer: Option<(HybridTime, Instant)>,
}

impl Incumbent {
    pub(super) fn new(now: Instant, generation: HybridTime) -> Self {
        Self { generation, answered: now, newcomer: None }
    }

    pub(super) fn record_answer(&mut self, now: Instant) {
        self.answered = now;
    }

    /// Decides whether a process with the same node id may connect.
    pub(super) fn admit(
        &mut self,
        now: Instant,
        generation: HybridTime,
    ) -> Result<(), AcceptError> {
        if generation == self.generation || now >= self.answered.after(SILENCE) {
            return Ok(());
        }
        self.newcomer.take_if(|(known, _)| *known != generation);
        let (_, first_attempt) = *self.newcomer.get_or_insert((generation, now));
        // This stops the copy, which would otherwise take over at the original's next restart.
        // Its generation may be the lower one, because both continue from the same stored clock.
        if self.answered >= first_attempt.after(BOTH_RUNNING) {
            return Err(AcceptError::Refused(LinkRefusal::DuplicateIdentity));
        }
        Err(AcceptError::Occupied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Instant = Instant::START;

    #[test]
    fn restarted_node_waits_only_for_silence() {
        let mut incumbent = Incumbent::new(START, HybridTime(2));
        assert_eq!(incumbent.admit(START, HybridTime(2)), Ok(()));
        assert_eq!(incumbent.admit(START, HybridTime(3)), Err(AcceptError::Occupied));
        assert_eq!(incumbent.admit(START.after(SILENCE), HybridTime(3)), Ok(()));
    }

    #[test]
    fn only_a_process_that_has_overlapped_is_told_to_stop() {
        let stop = AcceptError::Refused(LinkRefusal::DuplicateIdentity);
        let wait = AcceptError::Occupied;
        for (first, second, expected) in [(3, 3, stop), (1, 1, stop), (3, 4, wait)] {
            let mut incumbent = Incumbent::new(START, HybridTime(2));
            assert_eq!(incumbent.admit(START, HybridTime(first)), Err(wait));
            let later = START.after(BOTH_RUNNING);
            incumbent.record_answer(later);
            assert_eq!(incumbent.admit(later, HybridTime(second)), Err(expected));
        }
    }
}
