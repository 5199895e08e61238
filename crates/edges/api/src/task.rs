//! Tasks: work that takes longer than a request. The client follows the progress as a stream of
//! events.
//!
//! A task ends with its stream: if the client disconnects, nothing continues in the background.
//! Instead of events, a task can send a file.

use crate::operation::{BINARY, EVENTS};
use base::{Instant, Now};
use bytes::{Bytes, BytesMut};
use edge::{Views, ask::Ask};
use std::fmt::Debug;

/// Task as a state machine.
pub(crate) trait Task: Debug + Send {
    /// Runs the next step, and appends its events. After [`Await::Reply`], `reply` is the reply to
    /// that request, which can be `Unavailable`. Otherwise it is `None`. After [`Await::Time`] and
    /// [`Await::Sent`], the client has received the events of all earlier steps.
    fn resume(
        &mut self,
        now: Now,
        views: &dyn Views,
        reply: Option<edge::Reply>,
        events: &mut BytesMut,
    ) -> Await;
}

/// Condition that a task waits for before its next step.
#[derive(Debug)]
pub(crate) enum Await {
    /// The reply to this request.
    Reply(Box<edge::Request>),
    /// The clock reaching this time.
    Time(Instant),
    /// The client having received all events so far.
    Sent,
    /// Like `Sent`, after one more event, which counts against the output budget already. It is
    /// sent as a chunk of its own, because other clients share its bytes.
    Shared(Bytes),
    /// Nothing: the task has ended.
    Nothing,
}

impl Await {
    pub(crate) fn reply(request: impl Ask) -> Self {
        Self::Reply(Box::new(request.into_request()))
    }
}

/// Task with the events that were not sent yet.
#[derive(Debug)]
pub(crate) struct RunningTask {
    task: Box<dyn Task>,
    events: BytesMut,
    /// Event that follows `events`; see [`Await::Shared`].
    shared: Option<Bytes>,
    /// Media type of the response.
    pub(crate) media_type: &'static str,
    /// Time of the next step, if the task waits for it.
    due: Option<Instant>,
    /// Whether the task waits until the client has received everything so far.
    awaits_client: bool,
    is_done: bool,
}

impl RunningTask {
    pub(crate) fn new(task: impl Task + 'static) -> Self {
        Self {
            task: Box::new(task),
            events: BytesMut::new(),
            shared: None,
            media_type: EVENTS,
            due: None,
            awaits_client: false,
            is_done: false,
        }
    }

    /// Task that sends a file instead of events.
    pub(crate) fn download(task: impl Task + 'static) -> Self {
        Self { media_type: BINARY, ..Self::new(task) }
    }

    /// Runs the next step. Returns the request of the task, if it has one.
    pub(crate) fn resume(
        &mut self,
        now: Now,
        views: &dyn Views,
        reply: Option<edge::Reply>,
    ) -> Option<edge::Request> {
        self.due = None;
        self.awaits_client = false;
        match self.task.resume(now, views, reply, &mut self.events) {
            Await::Reply(request) => return Some(*request),
            Await::Time(due) => self.due = Some(due),
            Await::Sent => self.awaits_client = true,
            Await::Shared(event) => (self.shared, self.awaits_client) = (Some(event), true),
            Await::Nothing => self.is_done = true,
        }
        None
    }

    /// Takes the events that were not sent yet, counted against the output budget.
    pub(crate) fn take_events(&mut self, views: &dyn Views) -> Option<Bytes> {
        if self.events.is_empty() {
            return self.shared.take();
        }
        // `split` would keep the memory of the buffer for as long as the task runs.
        Some(views.output().count(std::mem::take(&mut self.events).freeze()))
    }

    /// Time of the next step, if the task waits for it.
    pub(crate) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Whether the task waits for the reply to its last request.
    pub(crate) fn awaits_reply(&self) -> bool {
        self.due.is_none() && !self.awaits_client && !self.is_done
    }

    /// Whether the task waits until the client has received everything so far.
    pub(crate) fn awaits_client(&self) -> bool {
        self.awaits_client
    }

    /// Whether the task has ended, and its last event was sent.
    pub(crate) fn has_ended(&self) -> bool {
        self.is_done && self.events.is_empty()
    }
}
