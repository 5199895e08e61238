//! Topics of an event stream. Each topic follows one part of the state, and remembers what it last
//! sent to the client.

use super::{Reader, journal::JournalTopic};
use crate::{
    all_nodes, auth, names,
    op::{config_resource, service_resource},
    problem::Problem,
    stream::{ServerEvent, Watch},
};
use access::{Action, Resource};
use api_types::{Agreement, Perspectives, RefusedTopic, ServicesVersion, Status};
use base::{Duration, Instant};
use bytes::{Bytes, BytesMut};
use config::ConfigKey;
use edge::{
    Right,
    ask::{self, Ask},
};
use naming::ServiceKey;
use serde::Serialize;

/// Interval between two reads from all nodes.
const ALL_NODES_INTERVAL: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct Topic {
    /// Name in the request.
    name: String,
    /// Resource that the client must be allowed to read. `None` if every user may read the topic.
    resource: Option<Resource>,
    state: State,
    /// Whether the client was notified that it may not read the topic.
    is_refused: bool,
    /// Time of the next read.
    due: Option<Instant>,
}

/// Kind of a topic, with the value that was last sent to the client.
#[derive(Debug)]
enum State {
    /// A service, a config or the namespaces. These are read directly from the views.
    Published(Watch),
    /// Greatest version of all service lists.
    Services(Option<u64>),
    Status(Option<Box<Status>>),
    Agreement(Option<Agreement>),
    Perspectives(Option<Perspectives>),
    Journal(JournalTopic),
}

impl Topic {
    /// Parses the name of a topic. `after` is the id of the client's last event, or a position in
    /// the journal.
    pub(super) fn parse(name: &str, after: Option<&str>) -> Result<Self, Problem> {
        let is_resumed = after.is_some();
        let (resource, state) = match name.split_once(':') {
            None => match name {
                "status" => (Some(Resource::Server), State::Status(None)),
                // Every user may read this topic: it names no service, and shows whether the
                // service lists can be trusted.
                "agreement" => (None, State::Agreement(None)),
                "perspectives" => (Some(Resource::Server), State::Perspectives(None)),
                "namespaces" => {
                    let watch = Watch::Namespaces { changed: true, sent: None, is_resumed };
                    (Some(Resource::Namespaces), State::Published(watch))
                }
                "services" => (None, State::Services(None)),
                // Needs no permission, because the topic itself leaves out the events that the
                // client may not read.
                "journal" => (None, State::Journal(JournalTopic::after(after)?)),
                _ => return Err(unknown_topic(name)),
            },
            Some(("service", path)) => {
                let [namespace, group, service] = full_name(name, path)?;
                let (namespace, group) = (names::namespace(namespace)?, names::group(group)?);
                let key = ServiceKey { namespace, group, name: names::service(service)? };
                let resource = service_resource(&key);
                let clusters = [].into();
                let watch = Watch::Service { key, clusters, newest: None, sent: None };
                (Some(resource), State::Published(watch))
            }
            Some(("config", path)) => {
                let [namespace, group, data_id] = full_name(name, path)?;
                let (namespace, group) = (names::namespace(namespace)?, names::group(group)?);
                let key = ConfigKey { namespace, group, data_id: names::data_id(data_id)? };
                let resource = config_resource(&key);
                let watch = Watch::Config { key, changed: true, sent: None, is_resumed };
                (Some(resource), State::Published(watch))
            }
            Some(_) => return Err(unknown_topic(name)),
        };
        Ok(Self { name: name.to_owned(), resource, state, is_refused: false, due: None })
    }

    /// Whether the topic is to be read now. Notifies the client once if it may not read the topic.
    pub(super) fn is_due(&mut self, reader: &Reader<'_>, events: &mut BytesMut) -> bool {
        if self.due.is_some_and(|due| due > reader.now.instant) {
            return false;
        }
        if let State::Agreement(_) | State::Perspectives(_) = &self.state {
            self.due = Some(reader.now.instant.after(ALL_NODES_INTERVAL));
        }
        let Some(resource) = &self.resource else { return true };
        let right = Right::To(Action::Read, resource.clone());
        let permission = auth::authorize(reader.views, reader.principal, &right);
        if let Err(problem) = &permission
            && !self.is_refused
        {
            let node = names::of_nodes(reader.views).of(reader.node);
            let problem = problem.describe(&format!("GET /v1/events on {node}"));
            let refused = RefusedTopic { topic: self.name.clone(), problem };
            events.extend_from_slice(&ServerEvent::new("refused", &refused).encode());
        }
        self.is_refused = permission.is_err();
        !self.is_refused
    }

    /// Whether reading the topic needs a request to the node.
    pub(super) fn needs_request(&self) -> bool {
        !matches!(self.state, State::Published(_) | State::Services(_))
    }

    /// Request for the newest state. `None` if the state can be read directly from the views.
    pub(super) fn request(&mut self, reader: &Reader<'_>) -> Option<edge::Request> {
        let by = || reader.quota_owner.clone();
        let all_nodes =
            |uri: &str| all_nodes::request(reader.principal, by(), uri.into()).into_request();
        match &mut self.state {
            State::Published(_) | State::Services(_) => None,
            State::Status(_) => Some(edge::Request::Status),
            State::Agreement(_) => Some(all_nodes("/v1/cluster/agreement")),
            State::Perspectives(_) => Some(all_nodes("/v1/cluster/perspectives")),
            State::Journal(topic) => Some(topic.request(reader.now)),
        }
    }

    /// Whether the last read did not reach the newest state, so that the topic must be read again
    /// at once.
    pub(super) fn has_more(&self) -> bool {
        matches!(&self.state, State::Journal(topic) if topic.has_more)
    }

    /// Adds an event if the client has not received the newest state. `reply` answers the request
    /// that `request` returned. A large event that other clients share is returned instead of being
    /// added.
    pub(super) fn update(
        &mut self,
        reader: &Reader<'_>,
        reply: Option<edge::Reply>,
        events: &mut BytesMut,
    ) -> Option<Bytes> {
        // A failed read is skipped, because the next one may succeed.
        match &mut self.state {
            State::Published(watch) if watch.needs_confirmation() && !reader.is_confirmed => {}
            State::Published(watch) => {
                watch.refresh(reader.views);
                let event = watch.next_event(reader.now, reader.views, reader.ids)?;
                if event.len() > edge::SMALL_OUTPUT_BYTES_MAX {
                    return Some(event);
                }
                events.extend_from_slice(&event);
            }
            State::Services(sent) => {
                let version = reader.views.last_version();
                if sent.replace(version) != Some(version) {
                    let event = ServerEvent::new("services", &ServicesVersion { version });
                    events.extend_from_slice(&event.encode());
                }
            }
            State::Status(sent) => {
                let status = ask::Status::answer(reply?).ok()?;
                let newest = Box::new(Status::of(&status, reader.views));
                send_change("status", newest, sent, without_times, events);
            }
            State::Agreement(sent) => {
                send_change("agreement", merge(reader, reply?)?, sent, without_period, events)
            }
            // Unlike for `status`, a changed lag or round-trip time causes an event, because the
            // web console shows these values.
            State::Perspectives(sent) => {
                send_change("perspectives", merge(reader, reply?)?, sent, |newest| newest, events)
            }
            State::Journal(topic) => {
                let (found, has_gap) = ask::Journal::answer(reply?).ok()?;
                topic.update(reader, &found, has_gap, events);
            }
        }
        None
    }
}

/// Adds an event if the state has changed. Before the comparison, `stable` removes the values that
/// change all the time.
fn send_change<T: Clone + PartialEq + Serialize>(
    name: &'static str,
    newest: T,
    sent: &mut Option<T>,
    stable: fn(T) -> T,
    events: &mut BytesMut,
) {
    let compared = stable(newest.clone());
    if sent.as_ref() != Some(&compared) {
        events.extend_from_slice(&ServerEvent::new(name, &newest).encode());
        *sent = Some(compared);
    }
}

fn without_times(mut status: Box<Status>) -> Box<Status> {
    status.uptime_s = 0;
    for member in &mut status.cluster.members {
        (member.lag_ms, member.round_trip_us) = (None, None);
    }
    status
}

fn without_period(mut agreement: Agreement) -> Agreement {
    agreement.nodes.iter_mut().for_each(|node| node.known_since = None);
    Agreement { since: String::new(), until: String::new(), ..agreement }
}

/// Splits `NAMESPACE/GROUP/NAME`. The name of a service can contain slashes.
fn full_name<'a>(topic: &str, path: &'a str) -> Result<[&'a str; 3], Problem> {
    let parts: Vec<&str> = path.splitn(3, '/').collect();
    parts.try_into().map_err(|_| {
        Problem::invalid(
            format!("`{topic:.80}` has no full name"),
            "the topic must be `service:NAMESPACE/GROUP/NAME` or `config:NAMESPACE/GROUP/DATA_ID`",
            "correct it",
        )
    })
}

fn unknown_topic(name: &str) -> Problem {
    Problem::invalid(
        format!("`{name:.80}` is not a topic"),
        "the topics are `status`, `agreement`, `perspectives`, `namespaces`, `services`, `journal`, \
         `service:NAMESPACE/GROUP/NAME` and `config:NAMESPACE/GROUP/DATA_ID`",
        "correct it",
    )
}

fn merge<T: all_nodes::Merge>(reader: &Reader<'_>, reply: edge::Reply) -> Option<T> {
    all_nodes::merge(reader.views, reader.node, ask::Read::answer(reply).ok()?).ok()
}
