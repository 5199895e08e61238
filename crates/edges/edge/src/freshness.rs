//! Response headers that report the freshness of a response.

use base::Freshness;
use http::{HeaderMap, HeaderName, HeaderValue};

/// Header with the consistency level that a read achieved.
pub const CONSISTENCY_HEADER: &str = "x-trine-consistency";
/// Header with the reason why a read was not confirmed: a [`base::Unconfirmed`]. Other responses
/// lack it.
pub const REASON_HEADER: &str = "x-trine-consistency-reason";
/// Header with a log index. In a response, the data includes this index, and may include later
/// entries. In a request, it is the greatest index that the client has received: with
/// `consistency=session`, no node answers without it.
pub const INDEX_HEADER: &str = "x-trine-index";
/// The four headers of every HTTP response except those of gRPC, in this order: achieved
/// consistency, staleness in milliseconds or `unknown`, log index, node.
pub const FRESHNESS_HEADERS: [&str; 4] =
    [CONSISTENCY_HEADER, "x-trine-staleness-ms", INDEX_HEADER, "x-trine-served-by"];

const CONSISTENCY: HeaderName = HeaderName::from_static(FRESHNESS_HEADERS[0]);
const REASON: HeaderName = HeaderName::from_static(REASON_HEADER);
const STALENESS: HeaderName = HeaderName::from_static(FRESHNESS_HEADERS[1]);
const INDEX: HeaderName = HeaderName::from_static(FRESHNESS_HEADERS[2]);
const SERVED_BY: HeaderName = HeaderName::from_static(FRESHNESS_HEADERS[3]);

/// Adds each of the [`FRESHNESS_HEADERS`] that is missing, and the [`REASON_HEADER`].
pub fn add_freshness(headers: &mut HeaderMap, freshness: &Freshness) {
    headers.entry(CONSISTENCY).or_insert_with(|| text(&freshness.level));
    headers.entry(STALENESS).or_insert_with(|| match freshness.staleness_ms() {
        Some(ms) => ms.into(),
        None => HeaderValue::from_static("unknown"),
    });
    if let Some(reason) = freshness.unconfirmed {
        headers.insert(REASON, HeaderValue::from_static(reason.name()));
    }
    add_log_index(headers, freshness);
}

/// Adds the headers with the log index and the node, if they are missing.
pub fn add_log_index(headers: &mut HeaderMap, freshness: &Freshness) {
    headers.entry(INDEX).or_insert_with(|| freshness.applied.0.into());
    headers.entry(SERVED_BY).or_insert_with(|| text(&freshness.served_by));
}

fn text(value: &impl ToString) -> HeaderValue {
    HeaderValue::try_from(value.to_string()).expect("levels and node ids are ASCII")
}
