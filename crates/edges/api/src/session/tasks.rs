//! Tasks of a session. Each one has a stream for its progress.

use super::{PendingReply, Session};
use crate::stream::{Stream, Watch};
use base::Now;
use edge::{CallId, Views};

impl Session {
    /// Runs the next step of a task, unless its stream has ended.
    pub(super) fn resume_task(
        &mut self,
        now: Now,
        views: &dyn Views,
        call: CallId,
        reply: Option<edge::Reply>,
    ) {
        let Some(Stream { watch: Watch::Task(running), .. }) = self.streams.get_mut(&call) else {
            return;
        };
        if let Some(request) = running.resume(now, views, reply) {
            self.send_request(request, PendingReply::Task(call));
        }
        self.flush(now, views, call);
    }

    /// Runs the next step of a task that waits until the client has received everything so far.
    pub(super) fn resume_after_sending(&mut self, now: Now, views: &dyn Views, call: CallId) {
        let stream = self.streams.get(&call).filter(|stream| !stream.sending);
        if let Some(Stream { watch: Watch::Task(running), .. }) = stream
            && running.awaits_client()
        {
            self.resume_task(now, views, call, None);
        }
    }

    /// Runs the next step of each task whose waiting time is over.
    pub(super) fn resume_due_tasks(&mut self, now: Now, views: &dyn Views) {
        let is_due = |stream: &Stream| stream.task_due().is_some_and(|due| due <= now.instant);
        let due = self.streams.iter().filter(|(_, stream)| is_due(stream));
        let due: Vec<CallId> = due.map(|(call, _)| *call).collect();
        for call in due {
            self.resume_task(now, views, call, None);
        }
    }
}
