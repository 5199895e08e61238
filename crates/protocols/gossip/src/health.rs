//! Lifeguard's local health: a node that receives too few replies assumes that the fault is its
//! own, and probes more slowly.

use base::Duration;

/// Lifeguard's local health score: 0 is healthy. The probe interval and the probe timeout are
/// multiplied by the score plus one.
#[derive(Debug)]
pub(crate) struct Health {
    score: u32,
    max: u32,
}

impl Health {
    pub(crate) fn new(max: u32) -> Self {
        Self { score: 0, max }
    }

    /// Records a probe that was answered in time.
    pub(crate) fn improve(&mut self) {
        self.score = self.score.saturating_sub(1);
    }

    /// Raises the score by the number of signs that this node is slow or disconnected. The signs
    /// are: a failed probe without helpers, a missing nack, a suspicion against this node, and a
    /// late `Wake`.
    pub(crate) fn worsen(&mut self, signs: usize) {
        let signs = u32::try_from(signs).unwrap_or(self.max);
        self.score = self.score.saturating_add(signs).min(self.max);
    }

    pub(crate) fn score(&self) -> u32 {
        self.score
    }

    pub(crate) fn scale(&self, duration: Duration) -> Duration {
        duration * (self.score + 1)
    }
}
