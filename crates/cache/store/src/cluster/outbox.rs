//! The messages of a store to its node, in the mode `auto`.

use crate::ToNode;
use shards::{PUBLISHED_BYTES_MAX, PromotionEvent, Publication, Report, Request};
use std::{collections::VecDeque, sync::Arc};

/// Collects messages until the end of the turn.
#[derive(Default)]
pub(super) struct Outbox {
    publications: VecDeque<Publication>,
    /// Size of the messages that were published in this turn.
    published_bytes: usize,
    /// Events for the journal.
    events: VecDeque<PromotionEvent>,
    /// The last store that has returned with lost writes. It asks again if its full sync fails.
    last_discarded: Option<PromotionEvent>,
    request: Option<Request>,
    /// `None` if the node must receive a report even if nothing has changed.
    last_report: Option<Report>,
}

impl Outbox {
    /// Queues a message for the other stores. The size of a turn's requests limits the queue.
    pub fn publish(&mut self, channel: &[u8], message: &[u8]) {
        let publication = Publication { channel: channel.into(), message: message.into() };
        self.published_bytes += publication.bytes();
        if self.published_bytes <= 4 * PUBLISHED_BYTES_MAX {
            self.publications.push_back(publication);
        }
    }

    /// The next published messages that fit into one message between nodes.
    fn take_publications(&mut self) -> Option<Arc<[Publication]>> {
        let queue = &mut self.publications;
        let mut bytes = 0;
        let fits = |publication: &&Publication| {
            bytes += publication.bytes();
            bytes <= PUBLISHED_BYTES_MAX / 8
        };
        let count = queue.iter().take_while(fits).count().max(1);
        self.published_bytes = 0;
        (!queue.is_empty()).then(|| queue.drain(..count).collect())
    }

    /// Queues an event for the journal. The same discarded writes are reported only once.
    pub fn record(&mut self, event: PromotionEvent) {
        let is_repeated = matches!(event, PromotionEvent::Discarded { .. })
            && self.last_discarded.replace(event) == Some(event);
        if !is_repeated {
            self.events.push_back(event);
        }
    }

    /// Asks the node to change the map. It replaces an earlier request of this turn.
    pub fn ask(&mut self, request: Request) {
        self.request = Some(request);
    }

    /// The next message, apart from reports.
    pub fn pop(&mut self) -> Option<ToNode> {
        self.take_publications()
            .map(ToNode::Publish)
            .or_else(|| self.events.pop_front().map(ToNode::PromotionEvent))
            .or_else(|| self.request.take().map(ToNode::Request))
    }

    pub fn request_report(&mut self) {
        self.last_report = None;
    }

    pub fn wants_report(&self) -> bool {
        self.last_report.is_none()
    }

    /// The message for a report, if one was requested or it differs from the last.
    pub fn report(&mut self, report: Report) -> Option<ToNode> {
        let is_due = self.last_report.as_ref() != Some(&report);
        is_due.then(|| ToNode::Report(self.last_report.insert(report).clone()))
    }
}
