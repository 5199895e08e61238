//! The warnings of this node, from which most alerts follow.

use super::page::Page;
use crate::http::connection::SharedState;
use edge::CacheStatus;

pub(super) fn write(
    page: &mut Page,
    shared: &SharedState,
    status: &edge::Status,
    stores: &[(u8, CacheStatus)],
) {
    let now = shared.clock.now();
    let scrape = api::Scrape {
        now,
        status,
        views: &*shared.host.views,
        stores,
        count_subscribers: &|services| shared.host.subscriber_counts(now, services),
    };
    let family = page.gauge(
        "trine_warnings",
        "Warnings that this node sees, by kind: see docs/reference/metrics.md#warnings",
    );
    for (series, count) in scrape.count_warnings() {
        let labels = series.labels();
        let labels: Vec<_> = labels.iter().map(|(name, value)| (*name, value.as_str())).collect();
        family.add(&labels, count);
    }
}
