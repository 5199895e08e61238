//! Watches: responses that stay open and send an event after each change (server-sent events,
//! WHATWG HTML §9.2).
//!
//! A stream stores the newest unsent state of its subject, and sends one chunk at a time. A slow
//! client misses intermediate states, but never the last one.
//!
//! A client that resumes a watch may know a newer state than this node. So it gets no config and no
//! namespaces until a quorum has confirmed the node's state after the start of the stream.
//! Comparing revisions would not do: a missing config has none, and a new cluster starts them anew.

use crate::{op::namespaces::list, operation::EVENTS, task::RunningTask};
use api_types::ConfigName;
use base::{Consistency, Duration, Instant, LogIndex, Now};
use bytes::Bytes;
use config::ConfigKey;
use edge::{Right, Views};
use naming::{ClusterNames, ServiceKey, ServiceView};
use serde::Serialize;
use std::sync::Arc;

/// Interval of keep-alive comments on an idle stream. They let both sides detect a broken
/// connection.
pub(crate) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between two reads of a state whose changes cause no notification.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A download is aborted if its client reads nothing for this long.
pub(crate) const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// Watched subject, and the state that the client has received.
#[derive(Debug)]
pub(crate) enum Watch {
    Service {
        key: ServiceKey,
        clusters: ClusterNames,
        /// Newest view, if it was not sent yet.
        newest: Option<Arc<ServiceView>>,
        /// Version of the last sent view.
        sent: Option<u64>,
    },
    Config {
        key: ConfigKey,
        /// Whether the config may have changed since the last event.
        changed: bool,
        /// Revision that was sent last. `None` before the first event. `Some(None)` if the last
        /// event reported that the config does not exist.
        sent: Option<Option<u64>>,
        /// Whether the client continues an earlier stream, from which it may have a newer version
        /// than this node.
        is_resumed: bool,
    },
    Namespaces {
        /// Whether the list may have changed since the last event.
        changed: bool,
        /// Md5 of the list that was sent last. The list itself can be too long to keep for each
        /// watch.
        sent: Option<String>,
        is_resumed: bool,
    },
    /// Progress of a task.
    Task(RunningTask),
}

/// Response that stays open and sends events.
#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) watch: Watch,
    /// Login token, checked before each chunk. If the token has expired or the right was revoked,
    /// the stream ends.
    pub(crate) token: Option<Arc<str>>,
    /// Accompanies the requests of a task.
    pub(crate) authorization: Option<access::Authorization>,
    /// The client and its IP address, for the audit log.
    pub(crate) principal: access::Principal,
    pub(crate) address: Arc<str>,
    pub(crate) right: Right,
    pub(crate) location: String,
    pub(crate) sending: bool,
    /// Time of the next keep-alive comment. A download has no such comments: it is aborted at this
    /// time if its current chunk is still waiting to be sent.
    pub(crate) keep_alive_at: Instant,
    /// Start of a resumed watch that still waits for the confirmation of a quorum.
    pub(crate) unconfirmed_since: Option<Instant>,
    pub(crate) polled_at: Instant,
}

/// One server-sent event.
#[derive(Debug)]
pub(crate) struct ServerEvent {
    name: &'static str,
    /// A client that reconnects can send the last id that it has received.
    id: Option<String>,
    data: String,
}

impl ServerEvent {
    pub(crate) fn new(name: &'static str, data: &impl Serialize) -> Self {
        let data =
            serde_json::to_string(data).expect("API types have text keys and finite numbers");
        Self { name, id: None, data }
    }

    pub(crate) fn with_id(self, id: impl ToString) -> Self {
        Self { id: Some(id.to_string()), ..self }
    }

    /// Encodes the event. JSON contains no raw line breaks, so it fits into one `data` line.
    pub(crate) fn encode(&self) -> Bytes {
        let Self { name, id, data } = self;
        let id = id.as_ref().map(|id| format!("id: {id}\n")).unwrap_or_default();
        format!("event: {name}\n{id}data: {data}\n\n").into()
    }
}

/// Whether events have ids of their own. In a stream with the topic `journal`, ids are positions in
/// the journal instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventIds {
    Own,
    None,
}

impl EventIds {
    fn encode(self, event: ServerEvent, id: u64) -> Bytes {
        if self == Self::Own { event.with_id(id) } else { event }.encode()
    }
}

impl Watch {
    /// Media type of the response.
    pub(crate) fn media_type(&self) -> &'static str {
        match self {
            Self::Task(running) => running.media_type,
            Self::Service { .. } | Self::Config { .. } | Self::Namespaces { .. } => EVENTS,
        }
    }

    /// Whether the client may have a newer state of the log from an earlier stream. Service lists
    /// are not in the log, and must stay available without a quorum.
    pub(crate) fn needs_confirmation(&self) -> bool {
        match self {
            Self::Config { is_resumed, .. } | Self::Namespaces { is_resumed, .. } => *is_resumed,
            Self::Service { .. } | Self::Task(_) => false,
        }
    }

    /// Marks the watch for another look at the views. For callers that poll instead of receiving
    /// notifications.
    pub(crate) fn refresh(&mut self, views: &dyn Views) {
        match self {
            Self::Service { key, newest, sent, clusters: _ } => {
                let view = service_or_empty(views, key);
                if view.version == 0 && *sent != Some(0) {
                    // The service does not exist (version 0). `sent` is reset, because `next_event`
                    // would otherwise skip this view as outdated.
                    *sent = None;
                }
                *newest = Some(view);
            }
            Self::Config { changed, .. } | Self::Namespaces { changed, .. } => *changed = true,
            Self::Task(_) => {}
        }
    }

    /// Next event, if the client has not received the newest state. Always `None` for a task, whose
    /// events come from `RunningTask::take_events`.
    ///
    /// The event counts against the output budget. Without room for it, the result is `None`, and
    /// the caller must try again.
    pub(crate) fn next_event(
        &mut self,
        now: Now,
        views: &dyn Views,
        ids: EventIds,
    ) -> Option<Bytes> {
        let output = views.output();
        match self {
            Self::Service { .. } | Self::Namespaces { .. } if output.budget().is_full() => None,
            Self::Service { key, clusters, .. } if views.withholds_list(key, clusters) => None,
            Self::Service { clusters, newest, sent, key: _ } => {
                let view = newest.take()?;
                // Skips a version that was already sent. The first view is read after subscribing,
                // so a push can deliver the same view again.
                if sent.is_some_and(|version| version >= view.version) {
                    return None;
                }
                *sent = Some(view.version);
                let service = api_types::Service::of(&view, clusters, now.unix_ms);
                Some(output.count(ids.encode(ServerEvent::new("service", &service), view.version)))
            }
            Self::Config { key, changed, sent, is_resumed } => {
                if !std::mem::take(changed) {
                    return None;
                }
                let is_caught_up = views.is_caught_up();
                let freshness = views.freshness(now, Consistency::Stale, LogIndex(0));
                let applied = freshness.map(|it| it.applied.0);
                let entry = views.config(key);
                let may_be_outdated = !is_caught_up && entry.is_none();
                if may_be_outdated || *is_resumed && views.is_config_unknown(key) {
                    *changed = true;
                    return None;
                }
                let revision = entry.as_ref().map(|entry| entry.revision.0);
                if *sent == Some(revision) {
                    return None;
                }
                let event = match entry {
                    Some(entry) => config_event(views, &entry, ids),
                    None => Some(absent_event(views, key, ids, applied.max(sent.flatten()))),
                };
                match event {
                    Some(_) => *sent = Some(revision),
                    None => *changed = true,
                }
                event
            }
            Self::Namespaces { changed, sent, is_resumed: _ } => {
                if !std::mem::take(changed) {
                    return None;
                }
                let access = views.access();
                let newest = list::all(views);
                let md5 = config::md5_hex(&serde_json::to_string(&newest).expect("plain data"));
                if sent.as_ref() == Some(&md5) {
                    return None;
                }
                let event = ids.encode(ServerEvent::new("namespaces", &newest), access.revision.0);
                *sent = Some(md5);
                Some(output.count(event))
            }
            Self::Task(_) => None,
        }
    }
}

fn config_event(views: &dyn Views, entry: &config::Entry, ids: EventIds) -> Option<Bytes> {
    let format = if ids == EventIds::Own { "event" } else { "event without id" };
    let event = || ServerEvent::new("config", &api_types::Config::from(entry));
    views.output().share(entry, format, || ids.encode(event(), entry.revision.0))
}

/// A deletion has an id, so that a client that has seen nothing else still resumes its watch. A
/// config that never existed has no earlier state to go back to.
fn absent_event(views: &dyn Views, key: &ConfigKey, ids: EventIds, index: Option<u64>) -> Bytes {
    let event = ServerEvent::new("absent", &ConfigName::from(key));
    match index {
        Some(index) if views.was_config_deleted(key) => ids.encode(event, index),
        Some(_) | None => event.encode(),
    }
}

/// Whether the views provably contain everything that was committed before `start`.
pub(crate) fn is_confirmed_since(now: Now, views: &dyn Views, start: Instant) -> bool {
    let bound = Consistency::Bounded(now.instant.since(start));
    views.freshness(now, bound, LogIndex(0)).is_some()
}

impl Stream {
    /// Next events, if there are any to send.
    pub(crate) fn next_chunk(&mut self, now: Now, views: &dyn Views) -> Option<Bytes> {
        if self.unconfirmed_since.is_some_and(|start| !is_confirmed_since(now, views, start)) {
            return None;
        }
        self.unconfirmed_since = None;
        match &mut self.watch {
            Watch::Task(running) => running.take_events(views),
            watch => watch.next_event(now, views, EventIds::Own),
        }
    }

    /// Whether the stream sends a file instead of events.
    pub(crate) fn is_download(&self) -> bool {
        self.watch.media_type() != EVENTS
    }

    /// Whether the stream has no further events.
    pub(crate) fn has_ended(&self) -> bool {
        matches!(&self.watch, Watch::Task(running) if running.has_ended())
    }

    /// Time of the next step of a task. A task pauses while a chunk is in flight, so that events do
    /// not pile up in memory for a slow client.
    pub(crate) fn task_due(&self) -> Option<Instant> {
        match &self.watch {
            Watch::Task(running) if !self.sending => running.due(),
            _ => None,
        }
    }

    /// Whether a task waits for a reply. No keep-alive comment is sent meanwhile, because a comment
    /// in flight would delay the next events of the task.
    pub(crate) fn awaits_reply(&self) -> bool {
        matches!(&self.watch, Watch::Task(running) if running.awaits_reply())
    }

    /// Time of the next poll. No notification reports a confirmation, or that a namespace got its
    /// first content or lost its last.
    pub(crate) fn poll_due(&self) -> Option<Instant> {
        let polls =
            self.unconfirmed_since.is_some() || matches!(self.watch, Watch::Namespaces { .. });
        polls.then(|| self.polled_at.after(POLL_INTERVAL))
    }

    /// Time of the next keep-alive comment, poll, or step of a task.
    pub(crate) fn deadline(&self) -> Instant {
        let due = self.task_due().or_else(|| self.poll_due());
        due.map_or(self.keep_alive_at, |due| due.min(self.keep_alive_at))
    }

    pub(crate) fn postpone_keep_alive(&mut self, now: Now) {
        let interval = if self.is_download() { DOWNLOAD_TIMEOUT } else { KEEP_ALIVE_INTERVAL };
        self.keep_alive_at = now.instant.after(interval);
    }
}

/// Current list of a service. A service that does not exist can be watched, too. It is shown as
/// empty, with version 0.
pub(crate) fn service_or_empty(views: &dyn Views, key: &ServiceKey) -> Arc<ServiceView> {
    views.service(key).unwrap_or_else(|| empty_service(key))
}

/// List of a service that does not exist.
pub(crate) fn empty_service(key: &ServiceKey) -> Arc<ServiceView> {
    Arc::new(ServiceView {
        key: key.clone(),
        version: 0,
        instances: naming::InstanceList::default(),
        protect_threshold: 0.0,
        metadata: None,
    })
}

/// Keep-alive comment, which clients ignore.
pub(crate) fn keep_alive() -> Bytes {
    Bytes::from_static(b": beat\n\n")
}
