//! Freshness headers, which show how old the data of a response can be. This module adds them to
//! responses that lack them.

use super::ViewStore;
use base::{Consistency, LogIndex, Now};
use edge::{FRESHNESS_HEADERS, Views};
use http::HeaderMap;

impl ViewStore {
    /// Adds the freshness headers to a response that lacks them. Examples are errors, responses to
    /// writes, and pages that read no data.
    pub fn stamp(&self, now: Now, headers: &mut HeaderMap) {
        if FRESHNESS_HEADERS.iter().all(|name| headers.contains_key(*name)) {
            return;
        }
        let freshness = self.freshness(now, Consistency::Stale, LogIndex(0));
        edge::add_freshness(headers, &freshness.expect("stale reads never wait"));
    }
}
