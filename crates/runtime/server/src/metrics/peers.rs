//! Metrics of links to other nodes. The peer address is a label; the size of the cluster bounds its
//! number of values.

use super::page::Page;
use crate::peer::PeerLog;
use host::{Gauges, Host, LinkGauge, LinkState};

pub(super) fn write(page: &mut Page, host: &Host, gauges: &Gauges, peer_log: &PeerLog) {
    let links = host.links.states();
    let linked = page.gauge("trine_peer_linked", "1 if this node has a link to the peer");
    for link in &links {
        linked.add(&[("peer", link.address.as_str())], link.node.is_some());
    }
    let failures = page.gauge("trine_peer_failures", "Failed attempts in a row to open a link");
    for link in &links {
        failures.add(&[("peer", link.address.as_str())], u64::from(link.failures));
    }
    let waiting = page
        .gauge("trine_peer_pending_bytes", "Size of the messages that wait to be sent to the peer");
    for (address, link) in linked_nodes(&links, gauges) {
        waiting.add(&[("peer", address)], link.urgent_bytes + link.bulk_bytes);
    }
    let lag = page.gauge(
        "trine_registry_lag_seconds",
        "Time since the registries of this node and the peer were equal",
    );
    for (address, link) in linked_nodes(&links, gauges) {
        if let Some(agreed_ago) = link.registry_agreed_ago {
            lag.add(&[("peer", address)], agreed_ago.as_secs_f64());
        }
    }
    let unsent =
        page.gauge("trine_registry_unsent", "Registry records that wait to be sent to the peer");
    for (address, link) in linked_nodes(&links, gauges) {
        unsent.add(&[("peer", address)], link.registry_unsent);
    }
    let opened = peer_log.links_opened();
    let count = |address| opened.get(address).copied().unwrap_or_default();
    let links_opened = page.counter("trine_peer_links", "Links that were opened to the peer");
    for link in &links {
        links_opened.add(&[("peer", link.address.as_str())], count(&link.address));
    }
    let rejected =
        page.counter("trine_peer_refused", "Rejected connections of other nodes, by reason");
    for (reason, count) in peer_log.rejections() {
        rejected.add(&[("reason", reason)], count);
    }
    let view = host.views.cluster();
    let own = view.iter().flat_map(|view| &view.members).find(|member| member.is_self);
    page.gauge(
        "trine_peer_stalled",
        "Peers whose small packets arrive, but whose large ones do not",
    )
    .set(own.map_or(0, |member| member.stalled.len()));
    let counts = host.counters.links.counts();
    page.counter("trine_peer_received", "Messages received from other nodes").set(counts.received);
    page.counter("trine_peer_unsent", "Messages dropped: no link, or a query and a long queue")
        .set(counts.unsent);
    page.counter("trine_peer_overflows", "Links closed because too many messages waited")
        .set(counts.overflows);
    page.counter("trine_peer_bad_frames", "Connections closed because of invalid frames")
        .set(counts.bad_frames);
}

/// Links that are up, with their addresses.
fn linked_nodes<'a>(
    links: &'a [LinkState],
    gauges: &'a Gauges,
) -> impl Iterator<Item = (&'a str, &'a LinkGauge)> {
    links.iter().filter_map(|link| {
        let node = link.node?;
        let gauge = gauges.links.iter().find(|gauge| gauge.node == node)?;
        Some((link.address.as_str(), gauge))
    })
}
