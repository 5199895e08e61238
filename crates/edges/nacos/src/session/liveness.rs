//! Detects clients that disappeared without closing their connection, for example after a power
//! failure, and connections that a client has abandoned.

use base::{Duration, Instant};

/// Time without activity after which the client gets a detection request.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(20);
/// Time that the client has to answer a detection request.
pub(crate) const DETECTION_TIMEOUT: Duration = Duration::from_secs(5);
/// Minimum interval between two reports of activity to the node.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Further time for calls that are still running at the drain deadline. Closing at once would leave
/// their outcome unknown.
const DRAIN_GRACE: Duration = Duration::from_secs(1);

/// Time after its setup by which a slow SDK has made a call on a connection that it uses. It checks
/// the health every 10 s at most, and registers again within 30 s even if that task has died.
const FIRST_CALL_TIMEOUT: Duration = naming::SLOW_ORPHAN_LISTED_TIME;

/// Tracks when a client was last active, when it was sent a detection request, and by when it must
/// use another node.
#[derive(Debug)]
pub(crate) struct Liveness {
    opened: Instant,
    last_seen: Instant,
    /// Time at which the session last reported the client's activity to the node.
    last_report: Option<Instant>,
    detection_sent: Option<Instant>,
    drain_deadline: Option<Instant>,
    first_call_deadline: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LivenessAction {
    None,
    /// Send a request that the client must answer.
    SendDetection,
    /// Close the connection, for this reason.
    Close(&'static str),
    /// Close the connection without an error, because the client has abandoned it.
    Release,
}

impl Liveness {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            opened: now,
            last_seen: now,
            last_report: None,
            detection_sent: None,
            drain_deadline: None,
            first_call_deadline: None,
        }
    }

    /// Takes the connection for abandoned unless a call arrives in time.
    ///
    /// If the Python SDK searches for a node in two tasks at once, it forgets one connection, but
    /// still answers on its stream. When that stream fails, even days later, the SDK closes the
    /// connection that it does use, and so loses its instances for up to 30 s.
    pub(crate) fn expect_call(&mut self, now: Instant) {
        self.first_call_deadline = Some(now.after(FIRST_CALL_TIMEOUT));
    }

    pub(crate) fn record_call(&mut self) {
        self.first_call_deadline = None;
    }

    /// Records activity of the client. Returns `true` if the activity should be reported to the
    /// node; this happens at most once per `REPORT_INTERVAL`.
    pub(crate) fn record_activity(&mut self, now: Instant) -> bool {
        self.last_seen = now;
        self.detection_sent = None;
        let report = self.last_report.is_none_or(|last| now.since(last) >= REPORT_INTERVAL);
        if report {
            self.last_report = Some(now);
        }
        report
    }

    pub(crate) fn connected_for(&self, now: Instant) -> Duration {
        now.since(self.opened)
    }

    /// Sets the time by which the client must have left. An earlier deadline stands.
    pub(crate) fn drain_by(&mut self, deadline: Instant) {
        self.drain_deadline = Some(self.drain_deadline.map_or(deadline, |set| set.min(deadline)));
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.drain_deadline.is_some()
    }

    fn drain_end(&self, running_calls: usize) -> Option<Instant> {
        let end = self.drain_deadline?;
        Some(if running_calls == 0 { end } else { end.after(DRAIN_GRACE) })
    }

    pub(crate) fn check(&mut self, now: Instant, running_calls: usize) -> LivenessAction {
        if self.drain_end(running_calls).is_some_and(|end| end <= now) {
            return LivenessAction::Close("asked to use another node, and did not go by itself");
        }
        if self.first_call_deadline.is_some_and(|end| end <= now) {
            return LivenessAction::Release;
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
        let ends = self.drain_end(running_calls).into_iter().chain(self.first_call_deadline);
        ends.fold(silence, Instant::min)
    }
}
