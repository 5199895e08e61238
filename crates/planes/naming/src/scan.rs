//! Queries of operators that read many entries, a fixed number in each step.
//!
//! A scan visits the keys of a table in order, and remembers the next key between its steps. So its reply contains each
//! entry once that exists during the whole scan. An entry that is added or removed meanwhile may be missing.

use crate::{
    Naming, Refusal, Reply, ServiceKey,
    execute::Response,
    limits::{SCANNED_PER_WAKE, SCANS_MAX},
};
use base::{ConnectionId, RequestId};
use std::{collections::VecDeque, fmt};

/// A query that can take several steps. Each call reads one piece, and the last one returns the reply.
pub(crate) trait Scan: FnMut(&Naming) -> Option<Reply> + Send + 'static {}

impl<F: FnMut(&Naming) -> Option<Reply> + Send + 'static> Scan for F {}

/// Position of a scan in an ordered table.
pub(crate) struct Cursor<K> {
    /// The first key that was not visited; `None` at the end.
    next: Option<K>,
}

impl<K> Cursor<K> {
    pub(crate) fn at(first: K) -> Self {
        Self { next: Some(first) }
    }

    /// Visits the next entries of a table, and adds their items to `found`. Returns whether the table has ended, or
    /// `found` has `len_max` items.
    ///
    /// `entries_from` returns the entries from a key on. An entry without an item is skipped, but counts as work.
    pub(crate) fn read<T, I: Iterator<Item = (K, Option<T>)>>(
        &mut self,
        found: &mut Vec<T>,
        len_max: usize,
        entries_from: impl FnOnce(K) -> I,
    ) -> bool {
        let Some(next) = self.next.take() else { return true };
        for (visited, (key, item)) in entries_from(next).enumerate() {
            if found.len() >= len_max {
                break;
            }
            if visited == SCANNED_PER_WAKE {
                self.next = Some(key);
                return false;
            }
            found.extend(item);
        }
        true
    }
}

/// Unfinished scans with their requests. They take turns.
#[derive(Default)]
pub(crate) struct Scans(VecDeque<(ConnectionId, RequestId, Box<dyn Scan>)>);

impl Scans {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Ends the scans of a closed connection.
    pub(crate) fn close(&mut self, connection: ConnectionId) {
        self.0.retain(|(to, ..)| *to != connection);
    }
}

impl fmt::Debug for Scans {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(to, id, _)| (to, id))).finish()
    }
}

impl Naming {
    /// Reads the first piece of a scan. If more follow, the scan is queued, or refused if the queue is full.
    pub(crate) fn scan(
        &mut self,
        to: ConnectionId,
        id: RequestId,
        mut scan: impl Scan,
    ) -> Result<Response, Refusal> {
        if let Some(reply) = scan(self) {
            return Ok(reply.into());
        }
        if self.scans.0.len() >= SCANS_MAX {
            return Err(Refusal::Busy { limit: SCANS_MAX });
        }
        self.scans.0.push_back((to, id, Box::new(scan)));
        Ok(Response::Later)
    }

    /// Reads the next piece of one scan.
    pub(crate) fn continue_scan(&mut self) {
        let Some((to, id, mut scan)) = self.scans.0.pop_front() else { return };
        match scan(self) {
            Some(reply) => self.reply(to, id, reply),
            None => self.scans.0.push_back((to, id, scan)),
        }
    }

    /// A list with room for the instances of a service, because a growing list would be copied within one step.
    pub(crate) fn room_for_instances<T>(&self, service: &ServiceKey, len_max: usize) -> Vec<T> {
        let len = self.views.get(service).map_or(0, |service| service.view.instances.len());
        Vec::with_capacity(len.min(len_max))
    }
}
