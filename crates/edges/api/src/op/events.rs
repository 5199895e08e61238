//! GET /v1/events: one event stream for all topics that a client follows. Browsers allow only a few
//! connections per server, so a page cannot open a separate stream for each topic.
//!
//! The stream is a task that polls the topics and sends those that have changed. It polls
//! `agreement` and `perspectives` every 3 s, and the other topics twice per second. It polls only
//! after the client has received all earlier events. So a slow client misses intermediate states,
//! but never the last one.
//!
//! A round of polling pauses after a large event, once its unsent events reach `EVENTS_BYTES_MAX`,
//! and while the output budget of the node is full.

mod journal;
mod topic;

use crate::{
    operation::{HttpRequest, Plan, stream},
    problem::Problem,
    stream::{EventIds, POLL_INTERVAL, Watch, is_confirmed_since},
    task::{Await, RunningTask, Task},
};
use access::{Action, Principal, Resource};
use base::{Instant, NodeId, Now};
use bytes::BytesMut;
use edge::{QuotaOwner, Right, Views};
use std::collections::BTreeSet;
use topic::Topic;

/// Maximum number of topics in a stream.
const TOPICS_MAX: usize = 20;
const TOPICS_FORM: &str = "up to 20 topics, separated by spaces";
/// Size of the unsent events at which no further topic is read, in bytes. The last event can exceed
/// it.
const EVENTS_BYTES_MAX: usize = 1 << 20;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let names = request.params.required("topics", TOPICS_FORM)?;
    let after = request.params.take("after");
    let last_id = request.headers.get("last-event-id").and_then(|id| id.to_str().ok());
    // `Last-Event-ID` takes precedence, because a browser that reconnects repeats its original
    // query with the outdated `after`.
    let after = last_id.or(after.as_deref());
    let mut known = BTreeSet::new();
    let names = names.split(' ').filter(|name| !name.is_empty() && known.insert(*name));
    let topics: Vec<Topic> =
        names.map(|name| Topic::parse(name, after)).collect::<Result<_, Problem>>()?;
    if topics.len() > TOPICS_MAX {
        return Err(Problem::invalid(
            format!("parameter `topics` has {} topics", topics.len()),
            format!("it must be {TOPICS_FORM}"),
            "open several streams",
        ));
    }
    let ids = if known.contains("journal") { EventIds::None } else { EventIds::Own };
    // Permissions are checked per topic. If one topic is denied, the other topics continue.
    Ok(Plan::new(Right::Everyone, move |cx| {
        let (node, principal, quota_owner) =
            (cx.facts.connection.node, cx.principal.clone(), cx.quota_owner());
        let started = cx.now.instant;
        let task = TopicsTask { node, principal, quota_owner, started, ids, topics, current: 0 };
        stream(Watch::Task(RunningTask::new(task)))
    }))
}

/// Reads the topics one after another.
#[derive(Debug)]
struct TopicsTask {
    node: NodeId,
    principal: Principal,
    quota_owner: QuotaOwner,
    started: Instant,
    ids: EventIds,
    topics: Vec<Topic>,
    /// Index of the next topic to read, or of the one that waits for a reply.
    current: usize,
}

/// The client of a stream, and the state of the node that answers it.
struct Reader<'a> {
    now: Now,
    node: NodeId,
    principal: &'a Principal,
    quota_owner: &'a QuotaOwner,
    views: &'a dyn Views,
    /// Whether a quorum has confirmed the views since the start of the stream.
    is_confirmed: bool,
    ids: EventIds,
}

impl Reader<'_> {
    fn may_read(&self, resource: &Resource) -> bool {
        self.views.access().allows(self.principal, Action::Read, resource).is_ok()
    }
}

impl Task for TopicsTask {
    fn resume(
        &mut self,
        now: Now,
        views: &dyn Views,
        mut reply: Option<edge::Reply>,
        events: &mut BytesMut,
    ) -> Await {
        let next = Await::Time(now.instant.after(POLL_INTERVAL));
        if reply.is_none() && views.output().budget().is_full() {
            return next;
        }
        if reply.is_none() && self.current >= self.topics.len() {
            self.current = 0;
        }
        let (principal, quota_owner) = (&self.principal, &self.quota_owner);
        let is_confirmed = is_confirmed_since(now, views, self.started);
        let reader = Reader {
            now,
            node: self.node,
            principal,
            quota_owner,
            views,
            is_confirmed,
            ids: self.ids,
        };
        while let Some(topic) = self.topics.get_mut(self.current) {
            if reply.is_none() && !events.is_empty() && topic.needs_request() {
                return Await::Sent;
            }
            if reply.is_some() || topic.is_due(&reader, events) {
                if reply.is_none()
                    && let Some(request) = topic.request(&reader)
                {
                    return Await::Reply(Box::new(request));
                }
                if let Some(event) = topic.update(&reader, reply.take(), events) {
                    self.current += 1;
                    return Await::Shared(event);
                }
            }
            let is_full = events.len() >= EVENTS_BYTES_MAX;
            if is_full || !topic.has_more() {
                self.current += 1;
            }
            if is_full {
                break;
            }
        }
        next
    }
}
