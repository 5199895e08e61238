//! Tracks the requests of a connection, to decide when to close it for a timeout or for abuse.

use super::response_body::ResponseBody;
use base::Limit;
use bytes::Bytes;
use http_body::{Frame, SizeHint};
use settings::limits::Limits;
use std::{
    convert::Infallible,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll},
};
use tokio::time::Instant;

/// Requests in progress on one connection.
pub(crate) struct Activity {
    table: Mutex<RequestTable>,
}

struct RequestTable {
    last_number: u64,
    /// Requests in progress: the number of each request, and the time at which its response was
    /// ready. The time is `None` until then. It stays `None` if the response is a stream.
    requests: Vec<(u64, Option<Instant>)>,
    /// Time since which no request is in progress.
    idle_since: Instant,
    responses_count: u32,
    abandoned_count: u32,
    abuse_reported: bool,
}

/// Result of checking the timeouts of a connection.
enum Decision {
    CheckAgain(Instant),
    Close(Limit),
}

impl Activity {
    pub(crate) fn new() -> Arc<Self> {
        let table = RequestTable {
            last_number: 0,
            requests: Vec::new(),
            idle_since: Instant::now(),
            responses_count: 0,
            abandoned_count: 0,
            abuse_reported: false,
        };
        Arc::new(Self { table: Mutex::new(table) })
    }

    /// Registers a new request.
    pub(crate) fn begin(self: &Arc<Self>) -> ActiveRequest {
        let mut table = self.table();
        table.last_number += 1;
        let number = table.last_number;
        table.requests.push((number, None));
        ActiveRequest { activity: self.clone(), number, has_response: false }
    }

    /// Waits until the connection must be closed, and returns the reason.
    pub(crate) async fn until_limit(&self, limits: &Limits) -> &'static str {
        loop {
            let decision = self.table().check(limits, Instant::now());
            match decision {
                Decision::CheckAgain(at) => tokio::time::sleep_until(at).await,
                Decision::Close(limit) => return reason(limit),
            }
        }
    }

    /// The timeout that has expired, if any. The connection must then be closed.
    pub(crate) fn reached_limit(&self, limits: &Limits) -> Option<Limit> {
        match self.table().check(limits, Instant::now()) {
            Decision::CheckAgain(_) => None,
            Decision::Close(limit) => Some(limit),
        }
    }

    /// Records that the client aborted a request while sending the body.
    pub(crate) fn record_aborted(&self) {
        self.table().count_abandoned();
    }

    /// Whether the client has abandoned too many requests: more than `abandoned_max`, and more than
    /// half the number of responses. Returns `true` only once. A request with an aborted body
    /// counts as abandoned, and its response counts too.
    pub(crate) fn is_abusive(&self, limits: &Limits) -> bool {
        let mut table = self.table();
        let is_abusive = table.abandoned_count > limits.abandoned_max
            && table.abandoned_count > table.responses_count / 2;
        is_abusive && !std::mem::replace(&mut table.abuse_reported, true)
    }

    fn table(&self) -> MutexGuard<'_, RequestTable> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RequestTable {
    fn count_abandoned(&mut self) {
        self.abandoned_count = self.abandoned_count.saturating_add(1);
    }

    /// Checks the timeouts. If none has expired, returns the time of the next check. The caller can
    /// sleep until then, even if new requests arrive meanwhile.
    fn check(&self, limits: &Limits, now: Instant) -> Decision {
        if self.requests.is_empty() {
            let (timeout, limit) = if self.last_number == 0 {
                (limits.head_timeout, settings::limits::HEAD_TIMEOUT)
            } else {
                (limits.idle_timeout, settings::limits::IDLE_TIMEOUT)
            };
            let deadline = self.idle_since + timeout;
            return if deadline <= now {
                Decision::Close(limit)
            } else {
                Decision::CheckAgain(deadline)
            };
        }
        let oldest_response = self.requests.iter().filter_map(|(_, since)| *since).min();
        match oldest_response.map(|since| since + limits.answer_timeout) {
            Some(deadline) if deadline <= now => Decision::Close(settings::limits::ANSWER_TIMEOUT),
            Some(deadline) => Decision::CheckAgain(deadline.min(now + limits.idle_timeout)),
            None => Decision::CheckAgain(now + limits.idle_timeout.min(limits.answer_timeout)),
        }
    }
}

/// Reason for closing a connection, written to the journal.
fn reason(limit: Limit) -> &'static str {
    match limit {
        settings::limits::HEAD_TIMEOUT => "no request",
        settings::limits::IDLE_TIMEOUT => "idle",
        settings::limits::ANSWER_TIMEOUT => "reads no responses",
        other => other.label(),
    }
}

/// A request in progress, from its head until the client has read the whole response.
pub(crate) struct ActiveRequest {
    activity: Arc<Activity>,
    number: u64,
    has_response: bool,
}

impl ActiveRequest {
    /// Records that the response is ready.
    pub(crate) fn respond(mut self, body: ResponseBody) -> TrackedBody {
        self.has_response = true;
        let mut table = self.activity.table();
        table.responses_count = table.responses_count.saturating_add(1);
        // The answer timeout does not apply to streams. Their clients are disconnected if too much
        // unsent data is queued.
        if !matches!(body, ResponseBody::Stream(_)) {
            let own = table.requests.iter_mut().find(|(number, _)| *number == self.number);
            own.expect("in the table until it is dropped").1 = Some(Instant::now());
        }
        drop(table);
        TrackedBody { body, _request: self }
    }
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        let mut table = self.activity.table();
        table.requests.retain(|(number, _)| *number != self.number);
        if table.requests.is_empty() {
            table.idle_since = Instant::now();
        }
        if !self.has_response {
            table.count_abandoned();
        }
    }
}

/// Response body whose request counts as in progress until the whole body is sent.
pub(crate) struct TrackedBody {
    body: ResponseBody,
    _request: ActiveRequest,
}

impl http_body::Body for TrackedBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits() -> Limits {
        Limits { abandoned_max: 2, ..Limits::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn connection_is_closed_only_while_client_is_idle() {
        let (activity, limits) = (Activity::new(), limits());
        let start = Instant::now();
        assert_eq!(activity.until_limit(&limits).await, "no request");
        assert_eq!(start.elapsed(), limits.head_timeout);
        let request = activity.begin();
        let hour = std::time::Duration::from_secs(3600);
        assert!(tokio::time::timeout(hour, activity.until_limit(&limits)).await.is_err());
        let response = request.respond(ResponseBody::Full(None));
        assert_eq!(activity.until_limit(&limits).await, "reads no responses");
        drop(response);
        assert_eq!(activity.until_limit(&limits).await, "idle");
    }

    #[tokio::test]
    async fn client_that_abandons_many_requests_is_abusive() {
        let (activity, limits) = (Activity::new(), limits());
        for _ in 0..6 {
            drop(activity.begin().respond(ResponseBody::Full(None)));
        }
        for _ in 0..3 {
            drop(activity.begin());
        }
        assert!(!activity.is_abusive(&limits));
        drop(activity.begin());
        assert!(activity.is_abusive(&limits));
    }
}
