//! Acquire requests of this node's clients that have no reply yet.

use crate::Requester;
use base::{ConnectionId, Duration, Instant, LogIndex, RequestId};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Extra time after the requested wait, before a request gets the reply "unknown". The outcome is
/// normally known by then, unless there is no leader.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// An acquire request between its proposal and its reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PendingAcquire {
    pub(crate) key: Arc<str>,
    /// Log index of the request, by which the queue is sorted. `None` until the request is queued.
    pub(crate) ticket: Option<LogIndex>,
    pub(crate) recipient: Recipient,
    /// Time at which the request is answered with "unknown".
    pub(crate) until: Instant,
}

/// All pending requests, also sorted by deadline.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingAcquires {
    all: BTreeMap<Requester, PendingAcquire>,
    order: BTreeSet<(Instant, Requester)>,
}

/// Recipient of the outcome of an acquire request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recipient {
    /// This node does not reply: the request was received by another node or before a restart, or
    /// the reply was already sent.
    Foreign,
    /// This node replies to the client.
    Client,
    /// The client no longer waits, so a grant must be released.
    Abandoned,
    /// The client has withdrawn the request. A grant must be released, and the client still needs a
    /// reply.
    Cancelled,
}

impl PendingAcquires {
    pub(crate) fn insert(&mut self, requester: Requester, key: Arc<str>, until: Instant) {
        let pending = PendingAcquire { key, ticket: None, recipient: Recipient::Client, until };
        let before = self.all.insert(requester, pending);
        assert!(before.is_none(), "request ids are unique: {requester:?}");
        self.order.insert((until, requester));
    }

    /// Stores the ticket of a queued request. Returns `true` if the client no longer waits.
    pub(crate) fn queued(&mut self, requester: &Requester, ticket: LogIndex) -> bool {
        let Some(pending) = self.all.get_mut(requester) else { return false };
        pending.ticket = Some(ticket);
        pending.recipient != Recipient::Client
    }

    /// Removes a request whose outcome is known.
    pub(crate) fn answer(&mut self, requester: &Requester) -> Recipient {
        self.remove(requester).map_or(Recipient::Foreign, |pending| pending.recipient)
    }

    pub(crate) fn remove(&mut self, requester: &Requester) -> Option<PendingAcquire> {
        let pending = self.all.remove(requester)?;
        self.order.remove(&(pending.until, *requester));
        Some(pending)
    }

    /// Marks a request as abandoned. It is removed at `until`, unless its outcome is known earlier.
    /// Returns its key and ticket, if it is queued.
    pub(crate) fn abandon(
        &mut self,
        requester: &Requester,
        until: Instant,
    ) -> Option<(Arc<str>, LogIndex)> {
        let PendingAcquire { key, ticket, until: before, .. } = self.remove(requester)?;
        let until = until.min(before);
        let place = ticket.map(|ticket| (Arc::clone(&key), ticket));
        let recipient = Recipient::Abandoned;
        self.all.insert(*requester, PendingAcquire { key, ticket, recipient, until });
        self.order.insert((until, *requester));
        place
    }

    /// Marks a request as withdrawn. Returns its key and ticket, if it is queued.
    pub(crate) fn cancel(&mut self, requester: &Requester) -> Option<(Arc<str>, LogIndex)> {
        let pending = self.all.get_mut(requester).filter(|it| it.recipient == Recipient::Client)?;
        pending.recipient = Recipient::Cancelled;
        Some((Arc::clone(&pending.key), pending.ticket?))
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Marks all requests of a connection as abandoned. Returns the lock and the log index of those
    /// that are queued.
    pub(crate) fn close(&mut self, connection: ConnectionId) -> Vec<(Arc<str>, LogIndex)> {
        let first = Requester { connection, id: RequestId(0) };
        let last = Requester { connection, id: RequestId(u64::MAX) };
        let mut places = Vec::new();
        for (_, pending) in self.all.range_mut(first..=last) {
            pending.recipient = Recipient::Abandoned;
            places.extend(pending.ticket.map(|ticket| (Arc::clone(&pending.key), ticket)));
        }
        places
    }

    /// Removes and returns one expired request.
    pub(crate) fn expired(&mut self, now: Instant) -> Option<(Requester, PendingAcquire)> {
        let &(until, requester) = self.order.first()?;
        if until > now {
            return None;
        }
        Some((requester, self.remove(&requester)?))
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.order.first().map(|(until, _)| *until)
    }

    /// All requests that are queued, as far as this node knows.
    pub(crate) fn in_queues(&self) -> Vec<(Requester, Arc<str>)> {
        let queued = self.all.iter().filter(|(_, pending)| pending.ticket.is_some());
        queued.map(|(requester, pending)| (*requester, Arc::clone(&pending.key))).collect()
    }
}
