//! Decides when a primary asks its replicas for their offsets. The request is part of the stream,
//! so it raises the offset.

use super::backlog::Backlog;
use std::mem;

const REQUEST: &[u8] = b"*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";

#[derive(Debug, Default)]
pub(super) struct OffsetRequests {
    /// Whether one request is wanted, for example for `WAIT`.
    is_wanted: bool,
    /// Whether a request follows every turn in which the stream has grown.
    is_continuous: bool,
    /// The end of the stream after the last such request.
    last_end: Option<u64>,
}

impl OffsetRequests {
    pub fn ask_once(&mut self) {
        self.is_wanted = true;
    }

    pub fn ask_continuously(&mut self, is_needed: bool) {
        self.is_continuous = is_needed;
        self.last_end = self.last_end.filter(|_| is_needed);
    }

    /// Repeats the last continuous request, even if the stream has not grown.
    pub fn repeat(&mut self) {
        self.last_end = None;
    }

    /// Appends a request at the end of a turn, if one is due. A single one waits unless the stream
    /// `may_grow`.
    pub fn append_due(&mut self, backlog: &mut Backlog, may_grow: bool) {
        let has_news = self.is_continuous && self.last_end != Some(backlog.end);
        if may_grow && mem::take(&mut self.is_wanted) || has_news {
            backlog.push(REQUEST);
            self.last_end = self.is_continuous.then_some(backlog.end);
        }
    }
}
