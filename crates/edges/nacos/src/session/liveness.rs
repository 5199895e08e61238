//! Detects clients that disappeared without closing their connection, for example after a power failure.

use base::{Duration, Instant};

/// Time without activity after which the client gets a detection request.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(20);
/// Time that the client has to answer a detection request.
pub(crate) const DETECTION_TIMEOUT: Duration = Duration::from_secs(5);
/// Minimum interval between two reports of activity to the node.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Time within which a client must disconnect after it was asked to use another node.
pub(crate) const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
/// Further time for calls that are still running at `DRAIN_TIMEOUT`. Closing at once would leave their outcome unknown.
const DRAIN_GRACE: Duration = Duration::from_secs(1);

/// Tracks when a client was last active, when it was sent a detection request, and when it was asked to use another node.
#[derive(Debug)]
pub(crate) struct Liveness {
    last_seen: Instant,
    /// Time at which the session last reported the client's activity to the node.
    last_report: Option<Instant>,
    detection_sent: Option<Instant>,
    drain_started: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LivenessAction {
    None,
    /// Send a request that the client must answer.
    SendDetection,
    /// Close the connection, for this reason.
    Close(&'static str),
}

impl Liveness {
    pub(crate) fn new(now: Instant) -> Self {
        Self { last_seen: now, last_report: None, detection_sent: None, drain_started: None }
    }

    /// Records activity of the client. Returns `true` if the activity should be reported to the node; this happens at most
    /// once per `REPORT_INTERVAL`.
    pub(crate) fn record_activity(&mut self, now: Instant) -> bool {
        self.last_seen = now;
        self.detection_sent = None;
        let report = self.last_report.is_none_or(|last| now.since(last) >= REPORT_INTERVAL);
        if report {
            self.last_report = Some(now);
        }
        report
    }

    /// Records that the client was asked to use another node. Returns whether this is the first time.
    pub(crate) fn drain(&mut self, now: Instant) -> bool {
        let first = self.drain_started.is_none();
        self.drain_started.get_or_insert(now);
        first
    }

    fn drain_end(&self, running_calls: usize) -> Option<Instant> {
        let end = self.drain_started?.after(DRAIN_TIMEOUT);
        Some(if running_calls == 0 { end } else { end.after(DRAIN_GRACE) })
    }

    pub(crate) fn check(&mut self, now: Instant, running_calls: usize) -> LivenessAction {
        if self.drain_end(running_calls).is_some_and(|end| end <= now) {
            return LivenessAction::Close("asked to use another node, and did not go by itself");
        }
        match self.detection_sent {
            Some(sent) if now.since(sent) >= DETECTION_TIMEOUT => {
                LivenessAction::Close("silent: no answer to the detection request")
            }
            None if now.since(self.last_seen) >= SILENCE_MAX => {
                self.detection_sent = Some(now);
                LivenessAction::SendDetection
            }
            Some(_) | None => LivenessAction::None,
        }
    }

    pub(crate) fn deadline(&self, running_calls: usize) -> Instant {
        let silence = match self.detection_sent {
            Some(sent) => sent.after(DETECTION_TIMEOUT),
            None => self.last_seen.after(SILENCE_MAX),
        };
        self.drain_end(running_calls).map_or(silence, |end| end.min(silence))
    }
}
