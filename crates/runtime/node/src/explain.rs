//! Selects the journal events for `trine explain`.

use base::ConnectionId;
use journal::{Event, Journal, Kind, Subject};
use std::collections::BTreeSet;

/// Newest events about a subject up to `until_ms`, and the number of events that the journal has
/// dropped. The events include the closing of each connection that changed the subject, such as a
/// service or an instance.
pub(crate) fn explain(
    journal: &Journal,
    subject: &Subject,
    limit: usize,
    until_ms: u64,
) -> (Vec<Event>, u64) {
    let is_early = |event: &Event| event.unix_ms <= until_ms;
    let about = journal.select(usize::MAX, |event| is_early(event) && concerns(event, subject));
    let connections: BTreeSet<ConnectionId> = about
        .iter()
        .filter_map(|event| match event.cause {
            journal::Cause::Connection(connection) => Some(connection),
            journal::Cause::Peer(_)
            | journal::Cause::Timer
            | journal::Cause::Start
            | journal::Cause::Log(_) => None,
        })
        .collect();
    let events = journal.select(limit, |event| {
        let is_related = concerns(event, subject)
            || (matches!(event.kind, Kind::Closed(_))
                && matches!(event.subject, Subject::Connection(c) if connections.contains(&c)))
            || matches!(event.kind, Kind::Started | Kind::Halted(_))
            // For a lock, leader changes are relevant too, because a new leader resets every
            // lease to its full ttl.
            || (matches!(subject, Subject::Lock(_)) && matches!(event.kind, Kind::BecameLeader { .. }));
        is_related && is_early(event)
    });
    (events, journal.dropped())
}

/// Whether the event is about the subject. Events of a service also concern its instances, and vice
/// versa.
fn concerns(event: &Event, subject: &Subject) -> bool {
    if event.subject == *subject {
        return true;
    }
    match (&event.subject, subject) {
        (
            Subject::Service { namespace, service },
            Subject::Instance { namespace: n, service: s, address: _ },
        )
        | (
            Subject::Instance { namespace, service, address: _ },
            Subject::Service { namespace: n, service: s },
        ) => namespace == n && service == s,
        _ => false,
    }
}
