//! Freshness headers, which show how old the data of a response can be. This module adds them to responses that lack them.

use crate::Host;
use base::{Consistency, LogIndex, Now};
use edge::{FRESHNESS_HEADERS, Views, freshness_values};
use http::{HeaderMap, HeaderName, HeaderValue};

impl Host {
    /// Adds the freshness headers to a response that lacks them. Examples are errors, responses to writes, and pages that
    /// read no data.
    pub fn stamp(&self, now: Now, headers: &mut HeaderMap) {
        if FRESHNESS_HEADERS.iter().all(|name| headers.contains_key(*name)) {
            return;
        }
        let freshness = self.views.freshness(now, Consistency::Stale, LogIndex(0));
        let freshness = freshness.expect("stale reads never wait");
        for (name, value) in FRESHNESS_HEADERS.into_iter().zip(freshness_values(&freshness)) {
            let value = HeaderValue::try_from(value).expect("words and numbers");
            headers.entry(HeaderName::from_static(name)).or_insert(value);
        }
    }
}
