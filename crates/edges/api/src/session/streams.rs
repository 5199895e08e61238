//! Start, updates and end of the streams of a session.

use crate::{
    Output, auth, limits,
    problem::Problem,
    session::{Call, PendingReply, STREAMS_MAX, Session},
    stream::{self, ServerEvent, Stream, Watch},
};
use base::{Consistency, Now};
use edge::{CallId, Unavailable, Views};
use naming::{ServiceKey, ServiceView};
use std::sync::Arc;

impl Session {
    /// Starts a stream. Its subscription already exists.
    pub(crate) fn watch(&mut self, now: Now, views: &dyn Views, mut call: Call, watch: Watch) {
        // From now on the stream owns the subscription.
        call.subscribed = None;
        let problem = if self.draining {
            Some(Problem::unavailable(Unavailable::Stopping))
        } else if self.streams.len() >= STREAMS_MAX {
            self.rejected = Some(limits::EVENT_STREAMS);
            Some(Problem::limit(
                "the connection has too many streams",
                format!("a connection can have {STREAMS_MAX}"),
                "close a stream, or open another connection",
            ))
        } else {
            None
        };
        if problem.is_some() || call.dropped {
            self.release_watch(call.id, &watch);
            if let Some(problem) = problem {
                self.fail(views, call, problem);
            }
            return;
        }
        let head = self.head(views, self.freshness_of(views, &call), 200, watch.media_type());
        let head = head.body(()).expect("our own headers are well-formed");
        let principal = call.principal.clone();
        self.outputs.push_back(Output::StreamStart { call: call.id, head, principal });
        let is_confirmed = call.freshness.is_some_and(|it| it.level == Consistency::Linearizable);
        let must_wait = watch.needs_confirmation() && !is_confirmed;
        let mut stream = Stream {
            watch,
            token: call.token,
            authorization: call.authorization,
            principal: call.principal,
            address: call.address,
            right: call.requirement.right,
            location: call.location,
            sending: false,
            keep_alive_at: now.instant,
            unconfirmed_since: must_wait.then_some(now.instant),
            polled_at: now.instant,
        };
        stream.postpone_keep_alive(now);
        if matches!(stream.watch, Watch::Namespaces { .. }) {
            self.outputs.push_back(Output::WatchAccess(true));
        }
        let is_task = matches!(stream.watch, Watch::Task(_));
        self.streams.insert(call.id, stream);
        if is_task {
            return self.resume_task(now, views, call.id, None);
        }
        self.flush(now, views, call.id);
    }

    /// Continues with the next event, because the transport has accepted the last chunk.
    pub(crate) fn sent(&mut self, now: Now, views: &dyn Views, call: CallId) {
        let Some(stream) = self.streams.get_mut(&call) else { return };
        stream.sending = false;
        if let Watch::Service { key, .. } = &stream.watch {
            let service = key.clone();
            self.acknowledge(&service);
        }
        self.flush(now, views, call);
        self.resume_after_sending(now, views, call);
    }

    /// Acknowledges a service list to the registry. If several streams watch the service,
    /// acknowledges the lowest version among them, and only if none has a chunk in flight.
    fn acknowledge(&mut self, service: &ServiceKey) {
        let received = self.streams.values().filter_map(|stream| match &stream.watch {
            Watch::Service { key, sent, .. } if key == service => {
                Some(sent.filter(|_| !stream.sending))
            }
            Watch::Service { .. }
            | Watch::Config { .. }
            | Watch::Namespaces { .. }
            | Watch::Task(_) => None,
        });
        if let Some(version) = received.min().flatten() {
            self.outputs.push_back(Output::Acknowledged { service: service.clone(), version });
        }
    }

    /// Stores a new view of a service in the streams that watch it, and sends it.
    pub(crate) fn push(&mut self, now: Now, views: &dyn Views, view: &Arc<ServiceView>) {
        let mut changed_calls = Vec::new();
        for (call, stream) in &mut self.streams {
            match &mut stream.watch {
                Watch::Service { key, newest, .. } if *key == view.key => {
                    *newest = Some(Arc::clone(view));
                    changed_calls.push(*call);
                }
                Watch::Service { .. }
                | Watch::Config { .. }
                | Watch::Namespaces { .. }
                | Watch::Task(_) => {}
            }
        }
        for call in changed_calls {
            self.flush(now, views, call);
        }
        // Acknowledges even if nothing was sent now, because the client may have received this view
        // at the start of its stream.
        self.acknowledge(&view.key);
    }

    /// Sends a changed config on its stream.
    pub(crate) fn notify(&mut self, now: Now, views: &dyn Views, call: CallId) {
        if let Some(Stream { watch: Watch::Config { changed, .. }, .. }) =
            self.streams.get_mut(&call)
        {
            *changed = true;
            self.flush(now, views, call);
        }
    }

    /// Sends the list of namespaces again if it has changed. Called after any change of the access
    /// tables.
    pub(crate) fn access_changed(&mut self, now: Now, views: &dyn Views) {
        let mut changed_calls = Vec::new();
        for (call, stream) in &mut self.streams {
            if let Watch::Namespaces { changed, .. } = &mut stream.watch {
                *changed = true;
                changed_calls.push(*call);
            }
        }
        for call in changed_calls {
            self.flush(now, views, call);
        }
    }

    /// Ends all streams, because the node is about to stop.
    pub(crate) fn drain(&mut self) {
        self.draining = true;
        for (call, stream) in std::mem::take(&mut self.streams) {
            self.outputs.push_back(Output::StreamEnd(call));
            self.release_watch(call, &stream.watch);
        }
    }

    /// Sends the keep-alive comments that are due, continues the tasks whose waiting time is over,
    /// and aborts the downloads whose client has stopped reading.
    pub(crate) fn wake(&mut self, now: Now, views: &dyn Views) {
        self.poll_due_watches(now, views);
        self.resume_due_tasks(now, views);
        let due: Vec<CallId> = self
            .streams
            .iter()
            .filter(|(_, stream)| stream.keep_alive_at <= now.instant)
            .map(|(call, _)| *call)
            .collect();
        for call in due {
            if !self.is_still_authorized(now, views, call) {
                continue;
            }
            let stream = self.streams.get_mut(&call).expect("it was found during the check");
            stream.postpone_keep_alive(now);
            if stream.is_download() {
                if stream.sending {
                    self.streams.remove(&call);
                    self.outputs.push_back(Output::StreamEnd(call));
                }
            } else if !stream.sending && !stream.awaits_reply() {
                stream.sending = true;
                self.outputs.push_back(Output::StreamChunk { call, chunk: stream::keep_alive() });
            }
        }
    }

    fn poll_due_watches(&mut self, now: Now, views: &dyn Views) {
        let mut due_calls = Vec::new();
        for (call, stream) in &mut self.streams {
            if stream.poll_due().is_some_and(|due| due <= now.instant) {
                stream.polled_at = now.instant;
                stream.watch.refresh(views);
                due_calls.push(*call);
            }
        }
        for call in due_calls {
            self.flush(now, views, call);
        }
    }

    /// Sends the next event, unless a chunk is in flight. An event that finds no room in the output
    /// budget follows the next keep-alive comment.
    pub(super) fn flush(&mut self, now: Now, views: &dyn Views, call: CallId) {
        if self.streams.get(&call).is_none_or(|stream| stream.sending)
            || !self.is_still_authorized(now, views, call)
        {
            return;
        }
        let stream = self.streams.get_mut(&call).expect("it was found during the check");
        if let Some(chunk) = stream.next_chunk(now, views) {
            stream.sending = true;
            stream.postpone_keep_alive(now);
            self.outputs.push_back(Output::StreamChunk { call, chunk });
        }
        if stream.has_ended() {
            self.streams.remove(&call);
            self.outputs.push_back(Output::StreamEnd(call));
        }
    }

    /// Whether the client is still authorized. If not, the stream ends with a problem report.
    fn is_still_authorized(&mut self, now: Now, views: &dyn Views, call: CallId) -> bool {
        let Some(stream) = self.streams.get(&call) else { return false };
        let result = auth::authenticate(now, &self.facts, views, stream.token.clone())
            .and_then(|client| auth::authorize(views, &client.principal, &stream.right));
        let Err(problem) = result else { return true };
        let chunk = ServerEvent::new("end", &problem.describe(&stream.location)).encode();
        let stream = self.streams.remove(&call).expect("it was found above");
        // A download gets no problem report. Its client notices the failure because the file is
        // incomplete.
        if !stream.is_download() {
            self.outputs.push_back(Output::StreamChunk { call, chunk });
        }
        self.outputs.push_back(Output::StreamEnd(call));
        self.release_watch(call, &stream.watch);
        false
    }

    /// Ends the subscription of a stream that has ended, or of a call whose stream could not start.
    pub(crate) fn release_watch(&mut self, call: CallId, watch: &Watch) {
        match watch {
            Watch::Service { key, .. } => self.unsubscribe(key.clone()),
            Watch::Config { .. } => {
                let (listener, keys) = (call.0, Vec::new());
                let request = edge::Request::Config(config::Request::Unlisten { listener, keys });
                self.send_request(request, PendingReply::Ignored);
            }
            Watch::Namespaces { .. } => {
                let watches = |stream: &Stream| matches!(stream.watch, Watch::Namespaces { .. });
                if !self.streams.values().any(watches) {
                    self.outputs.push_back(Output::WatchAccess(false));
                }
            }
            // A task has no subscription to end. The reply to its last request is ignored.
            Watch::Task(_) => {}
        }
    }

    /// Decrements the reference count of a subscription, and unsubscribes when it reaches 0.
    pub(crate) fn unsubscribe(&mut self, service: ServiceKey) {
        let count =
            self.subscriptions.get_mut(&service).expect("every user of a subscription was counted");
        *count -= 1;
        if *count == 0 {
            self.subscriptions.remove(&service);
            let request = edge::Request::Naming(naming::Request::Unsubscribe { service });
            self.send_request(request, PendingReply::Ignored);
        }
    }
}
