//! Topic `journal`: the events of this node's journal, starting after a given position.
//!
//! There is no queue per client: each client only has a position in the journal. If the journal
//! drops events before the client has received them, the client receives `lost`.

use super::Reader;
use crate::{event_data, names, problem::Problem, stream::ServerEvent};
use access::Resource;
use api_types::{LostEvents, parse_rfc3339, rfc3339};
use base::{HybridTime, NodeId, Now};
use bytes::BytesMut;
use journal::{Event, Kind, Subject};

/// Maximum number of events that are read at once.
const EVENTS_MAX: usize = 500;

#[derive(Debug)]
pub(super) struct JournalTopic {
    /// Position of the last event that was read. `None` before the first read, which then begins at
    /// the current time.
    position: Option<HybridTime>,
    /// Node whose journal `position` refers to. If the client reconnects to another node, it
    /// receives `lost`.
    node: Option<NodeId>,
    /// Position from which the client would resume after a reconnect. It is the position in the
    /// last event id (`id:`) that was sent to the client or received from it.
    sent: Option<HybridTime>,
    /// Whether the last read returned `EVENTS_MAX` events, so there may be more. One change of a
    /// service can add thousands of events, one per subscriber.
    pub(super) has_more: bool,
}

impl JournalTopic {
    /// Creates a topic that starts after `position`, which is an event id or a time. Without a
    /// position, it starts now.
    pub(super) fn after(position: Option<&str>) -> Result<Self, Problem> {
        let Some(text) = position else {
            return Ok(Self { position: None, node: None, sent: None, has_more: false });
        };
        let id = text.split_once('-').and_then(|(node, at)| {
            let (node, at) = (names::node_id(node)?, at.parse().ok()?);
            Some((Some(node), at))
        });
        let time = || Some((None, HybridTime::from_unix_ms(parse_rfc3339(text)?)));
        let (node, position) = id.or_else(time).ok_or_else(|| {
            Problem::invalid(
                format!("the position `{text:.80}` is invalid"),
                "it must be the id of an event, or a time in UTC, such as 2026-11-21T03:44:55Z",
                "correct it or leave it out",
            )
        })?;
        Ok(Self { position: Some(position), node, sent: Some(position), has_more: false })
    }

    pub(super) fn request(&mut self, now: Now) -> edge::Request {
        let now = HybridTime::from_unix_ms(now.unix_ms);
        let after = *self.position.get_or_insert(now);
        self.has_more = false;
        edge::Request::Journal { after, limit: EVENTS_MAX }
    }

    /// Adds the events that the client may read.
    pub(super) fn update(
        &mut self,
        reader: &Reader<'_>,
        found: &[Event],
        has_gap: bool,
        events: &mut BytesMut,
    ) {
        self.has_more = found.len() >= EVENTS_MAX;
        let former_node = self.node.replace(reader.node);
        if has_gap || former_node.is_some_and(|node| node != reader.node) {
            let since = rfc3339(self.position.unwrap_or_default().unix_ms());
            events.extend_from_slice(&ServerEvent::new("lost", &LostEvents { since }).encode());
        }
        let is_shown = |event: &&Event| {
            !is_delivery(&event.kind)
                && resource(&event.subject).is_some_and(|resource| reader.may_read(&resource))
        };
        let shown: Vec<&Event> = found.iter().filter(is_shown).collect();
        for (event, data) in
            shown.iter().zip(event_data::events(&shown, &names::of_nodes(reader.views)))
        {
            let event_id = id(reader.node, event.id.at);
            events
                .extend_from_slice(&ServerEvent::new("journal", &data).with_id(event_id).encode());
            self.sent = Some(event.id.at);
        }
        self.position = found.last().map(|event| event.id.at).or(self.position);
        if let Some(position) = self.position.filter(|position| Some(*position) != self.sent) {
            // An event with an id but no data only updates the position from which the client
            // resumes after a reconnect.
            let id = id(reader.node, position);
            events.extend_from_slice(format!("id: {id}\n\n").as_bytes());
            self.sent = Some(position);
        }
    }
}

fn id(node: NodeId, position: HybridTime) -> String {
    format!("{node}-{position}")
}

/// Whether the event is a push or notification to one client. One change can cause thousands of
/// such events.
fn is_delivery(kind: &Kind) -> bool {
    matches!(kind, Kind::Pushed { .. } | Kind::Notified(_))
}

/// Resource that a client must be allowed to read to see events of this subject.
fn resource(subject: &Subject) -> Option<Resource> {
    Some(match subject {
        Subject::Instance { namespace, service, address: _ }
        | Subject::Service { namespace, service } => {
            let (group, name) = service.split_once("@@")?;
            let (group, name) = (group.into(), name.into());
            Resource::Service { namespace: namespace.clone(), group, name }
        }
        Subject::Config { namespace, group, data_id } => {
            let (namespace, group) = (namespace.clone(), group.clone());
            Resource::Config { namespace, group, data_id: data_id.clone() }
        }
        Subject::Lock(key) => Resource::Lock(key.clone()),
        // The subject can be a user or a role.
        Subject::Access(_) => Resource::Accounts,
        Subject::Connection(_) | Subject::Node | Subject::Shard(_) | Subject::Cache => {
            Resource::Server
        }
    })
}
