//! `/metrics` in the text format of OpenMetrics.
//!
//! Names follow the Prometheus conventions: one prefix, base units, and `_total` for counters. Ids
//! are never labels, and every label has a known or limited number of values.
//!
//! Several nodes can run in one process, so there is no global registry. Each scrape creates a page
//! from plain numbers.
//!
//! A scrape looks at all services and configs, so it leaves the network threads, one at a time. It
//! does not queue with the heavy requests, because it must be able to report a flood of them.

mod authorization;
mod cache;
mod counted_limits;
mod legacy;
mod page;
mod peers;
pub(crate) mod process;
pub(crate) mod requests;
mod warnings;
mod webhooks;

use crate::http::{
    connection::{HttpConnection, SharedState},
    response_body::ResponseBody,
};
use access::{Denial, DeniedRequest};
pub(crate) use authorization::MetricsAccess;
use bytes::Bytes;
pub(crate) use counted_limits::COUNTED_LIMITS;
use edge::Views;
use host::{Gauges, Host};
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use hyper::body::Incoming;
use nacos::PushKind;
use page::Page;
pub(crate) use process::record_start;
use requests::RequestCounters;
use std::sync::{Arc, atomic::Ordering};

const PATH: &str = "/metrics";
/// Git revision and compiler version of this build, if known.
const COMMIT: Option<&str> = option_env!("TRINE_COMMIT");
const RUSTC: Option<&str> = option_env!("TRINE_RUSTC");

/// Whether this module serves the path.
pub(crate) fn serves(path: &str) -> bool {
    path == PATH || path == legacy::PATH
}

pub(crate) async fn serve(
    connection: &Arc<HttpConnection>,
    request: &Request<Incoming>,
) -> Response<ResponseBody> {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        let mut response = Response::new(ResponseBody::Full(None));
        *response.status_mut() = StatusCode::METHOD_NOT_ALLOWED;
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        return response;
    }
    if let Err(denial) = authorization::check(connection, request.headers()) {
        return deny(connection, request, denial);
    }
    let (asker, is_legacy) = (Arc::clone(connection), request.uri().path() != PATH);
    let scrape = move || {
        let shared = &asker.shared;
        let gauges = shared.host.gauges(shared.clock.now());
        if is_legacy {
            legacy::page(&gauges, &shared.host, &shared.request_counters)
        } else {
            page(&gauges, &asker)
        }
    };
    let page = connection.shared.scrapes.run(scrape).await;
    let mut response = Response::new(ResponseBody::Full(Some(page.into())));
    let content_type =
        HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, content_type);
    response
}

fn deny(
    connection: &HttpConnection,
    request: &Request<Incoming>,
    denial: Denial,
) -> Response<ResponseBody> {
    let client = connection.forwarded_address(request.headers());
    let client = client.unwrap_or(connection.remote.ip()).to_canonical().to_string();
    let denied = DeniedRequest::new(denial, "", &client, request.uri().path());
    connection.shared.host.denials.record(connection.shared.clock.now(), denied, "");
    let text = "metrics require a token, except on loopback: see --metrics-token-file\n";
    let mut response = Response::new(ResponseBody::Full(Some(Bytes::from_static(text.as_bytes()))));
    *response.status_mut() = StatusCode::UNAUTHORIZED;
    response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    response
}

fn page(gauges: &Gauges, connection: &HttpConnection) -> String {
    let host = &*connection.shared.host;
    let mut page = Page::default();
    let running = cache::running(&connection.shared.stores);
    write_node(&mut page, gauges);
    warnings::write(&mut page, &connection.shared, &gauges.status, &running);
    write_requests(&mut page, &connection.shared.request_counters);
    write_grpc_requests(&mut page, &connection.shared.request_counters);
    write_connections(&mut page, gauges, host);
    write_tls(&mut page, &connection.shared);
    write_backups(&mut page, gauges);
    write_registry(&mut page, gauges);
    write_preservation(&mut page, gauges);
    write_pushes(&mut page, gauges, host);
    write_config(&mut page, gauges);
    webhooks::write(&mut page, &gauges.counters.webhooks);
    write_raft(&mut page, gauges, host);
    peers::write(&mut page, host, gauges, &connection.shared.peer_log);
    write_journal(&mut page, gauges);
    write_limit_usage(&mut page, gauges, &connection.shared);
    write_rejections(&mut page, gauges, host);
    write_identity_providers(&mut page, host);
    let own_cache = cache::name(&connection.shared.stores);
    page.with_label(("cache", own_cache), |page| {
        cache::write(page, &connection.shared.stores, connection.shared.clock.instant());
        cache::write_replication(page, &running, &host.views.shards(), gauges.status.node);
        cache::write_endpoint(page, connection.shared.endpoint.as_deref());
    });
    cache::write_shards(&mut page, &host.views.shards(), own_cache);
    process::write(&mut page);
    page.finish()
}

fn write_node(page: &mut Page, gauges: &Gauges) {
    let build = [
        ("version", env!("CARGO_PKG_VERSION")),
        ("commit", COMMIT.unwrap_or("unknown")),
        ("rustc", RUSTC.unwrap_or("unknown")),
    ];
    page.gauge("trine_build_info", "Version of the program").add(&build, true);
    let node = gauges.status.cluster.names.of(gauges.status.node);
    let node = [("node", node.as_str()), ("roles", "registry,config")];
    page.gauge("trine_node_info", "Name of the node").add(&node, true);
    page.gauge("trine_up", "1 while the process responds").set(true);
    page.gauge("trine_ready", "1 if /readyz returns 200").set(gauges.health.is_ready);
    let states = page.gauge("trine_health_state", "1 for the present health state of the node");
    for state in edge::HealthState::ALL {
        states.add(&[("state", &state.name().replace('-', "_"))], state == gauges.health.state);
    }
    page.gauge(
        "trine_disk_pending_seconds",
        "Time for which the disk has completed no pending job",
    )
    .set(gauges.disk_pending.as_secs_f64());
    page.gauge("trine_uptime_seconds", "Time since the start of the node")
        .set(gauges.uptime.as_secs_f64());
    page.gauge("trine_disk_full", "1 if writes are refused because the disk is full")
        .set(gauges.disk_full);
    page.gauge("trine_tables_damaged", "1 if the node has found damage in its state tables")
        .set(gauges.tables_damaged);
    page.gauge(
        "trine_disk_filling",
        "1 if less than 512 MiB and less than half of the disk is free",
    )
    .set(gauges.disk_filling);
    page.counter("trine_log_lines_dropped", "Log lines that standard error did not accept in time")
        .set(crate::log::queue::dropped_lines());
    page.counter("trine_log_audit_lines_dropped", "Dropped log lines that were audit records")
        .set(crate::log::queue::dropped_audit_lines());
}

fn write_requests(page: &mut Page, counters: &RequestCounters) {
    let routes = counters.http();
    let requests = page.counter("trine_http_requests", "HTTP requests with a response");
    for route in &routes {
        for (code, count) in &route.codes {
            let code = code.to_string();
            let labels = [
                ("plane", route.plane),
                ("method", route.method),
                ("route", &route.path),
                ("code", &code),
            ];
            requests.add(&labels, *count);
        }
    }
    let durations = page.histogram(
        "trine_http_request_duration_seconds",
        "Time from the head of a request to its response, including the waiting time of long polls",
    );
    for route in &routes {
        let labels = [("plane", route.plane), ("method", route.method), ("route", &*route.path)];
        durations.add_histogram(&labels, &route.durations);
    }
}

fn write_grpc_requests(page: &mut Page, counters: &RequestCounters) {
    let types = counters.grpc();
    let requests = page.counter(
        "trine_grpc_requests",
        "gRPC requests with a response, by the result code of Nacos or a gRPC status from 3 to 14",
    );
    for (grpc_type, series) in &types {
        for (code, count) in &series.codes {
            requests.add(&[("type", grpc_type), ("code", &code.to_string())], *count);
        }
    }
    let durations = page.histogram(
        "trine_grpc_request_duration_seconds",
        "Time from the head of a gRPC request to its response",
    );
    for (grpc_type, series) in &types {
        durations.add_histogram(&[("type", grpc_type)], &series.durations);
    }
}

fn write_connections(page: &mut Page, gauges: &Gauges, host: &Host) {
    page.gauge("trine_connections", "Open client connections").set(gauges.connections_open);
    page.counter("trine_connections_opened", "Client connections since the start")
        .set(gauges.connections_opened);
    page.counter("trine_sessions_broken", "Client sessions that ended because of a bug in Trine")
        .set(gauges.sessions_broken);
    let agents = page.gauge("trine_grpc_connections", "Clients with a gRPC stream");
    for (agent, count) in host.counters.agents() {
        agents.add(&[("sdk", &agent.sdk), ("version", &agent.version)], count);
    }
}

fn write_tls(page: &mut Page, shared: &SharedState) {
    if let Some(tls) = &shared.tls {
        page.counter("trine_tls_handshake_failures", "Failed TLS handshakes of clients")
            .set(tls.failures());
    }
    let ends = page.gauge(
        "trine_tls_certificate_expiry_timestamp_seconds",
        "Unix time at which a certificate of this node expires",
    );
    for certificate in &*shared.certificates {
        let labels = [("used_by", certificate.used_by())];
        ends.add(&labels, certificate.certificate().end_ms / 1000);
    }
}

fn write_backups(page: &mut Page, gauges: &Gauges) {
    page.gauge(
        "trine_backup_last_success_timestamp_seconds",
        "Unix time of the cluster's last recorded backup, or 0",
    )
    .set(gauges.last_backup_ms.unwrap_or(0) / 1000);
    page.gauge(
        "trine_backup_saved_index",
        "Log index up to which a continuous backup has saved all changes, or 0",
    )
    .set(gauges.saved_index.0);
    page.gauge(
        "trine_backup_unsaved_age_seconds",
        "Age of the oldest change that the continuous backup lacks, or 0",
    )
    .set(gauges.unsaved_age.as_secs());
}

fn write_preservation(page: &mut Page, gauges: &Gauges) {
    let silences = &gauges.silences;
    let hold_left = silences.iter().map(|silence| silence.hold_left).max().unwrap_or_default();
    let fallback_left =
        silences.iter().map(|silence| silence.fallback_left).max().unwrap_or_default();
    page.gauge(
        "trine_preservation_silent_peers",
        "Silent nodes because of which the registry preserves instances",
    )
    .set(silences.len());
    page.gauge(
        "trine_preservation_hold_seconds",
        "Remaining time for which the instances of silent nodes stay in all lists",
    )
    .set(hold_left.as_secs_f64());
    page.gauge(
        "trine_preservation_fallback_seconds",
        "Remaining time until all silent nodes count as dead",
    )
    .set(fallback_left.as_secs_f64());
    page.gauge(
        "trine_preservation_lost_instances",
        "Instances that are listed as a fallback, because their service has no other",
    )
    .set(gauges.lost_instances);
}

fn write_registry(page: &mut Page, gauges: &Gauges) {
    page.gauge(
        "trine_registry_unreachable_instances",
        "Persistent instances that fail the health checks of this node, but pass those of another",
    )
    .set(gauges.unreachable_instances);
    let namespaces = || gauges.namespaces.iter().filter(|(_, counts)| counts.services > 0);
    let services = page.gauge("trine_registry_services", "Services, including empty ones");
    for (namespace, counts) in namespaces() {
        services.add(&[("namespace", namespace)], counts.services);
    }
    let instances = page.gauge("trine_registry_instances", "Listed instances");
    for (namespace, counts) in namespaces() {
        instances.add(&[("namespace", namespace), ("health", "healthy")], counts.healthy);
        instances.add(&[("namespace", namespace), ("health", "unhealthy")], counts.unhealthy);
    }
    page.gauge("trine_registry_subscribers", "Subscriptions").set(gauges.counts.subscriptions);
    page.gauge("trine_registry_clients", "Publishers and subscribers").set(gauges.counts.clients);
    page.counter("trine_registry_heartbeats", "Received beats").set(gauges.counters.beats);
    let expirations = page
        .counter("trine_registry_expirations", "Instances removed without a request, by reason");
    expirations.add(&[("reason", "silent")], gauges.counters.expired);
    expirations.add(&[("reason", "connection_lost")], gauges.counters.lost_connections);
    expirations.add(&[("reason", "orphan")], gauges.counters.orphans_hidden);
}

fn write_pushes(page: &mut Page, gauges: &Gauges, host: &Host) {
    let planes = [("registry", PushKind::Registry), ("config", PushKind::Config)];
    let counts = planes.map(|(name, plane)| (name, host.counters.pushes(plane)));
    let pushes = page.counter("trine_push", "Pushes over gRPC, by result");
    for (plane, counts) in &counts {
        let acknowledged: u64 = counts.acknowledged.buckets.iter().sum();
        pushes.add(&[("plane", plane), ("result", "acknowledged")], acknowledged);
        pushes.add(&[("plane", plane), ("result", "unacknowledged")], counts.lost);
    }
    let durations = page
        .histogram("trine_push_ack_duration_seconds", "Time from a push to its acknowledgement");
    for (plane, counts) in &counts {
        durations.add_histogram(&[("plane", plane)], &counts.acknowledged);
    }
    page.gauge("trine_push_pending", "Pushes without an acknowledgement")
        .set(gauges.pushes_in_flight);
    page.gauge(
        "trine_push_pending_bytes",
        "Size of the pushes, events and long responses that clients have not read",
    )
    .set(gauges.streams_bytes);
}

fn write_config(page: &mut Page, gauges: &Gauges) {
    let items = page.gauge("trine_config_items", "Configs");
    for (namespace, counts) in gauges.namespaces.iter().filter(|(_, counts)| counts.configs > 0) {
        items.add(&[("namespace", namespace)], counts.configs);
    }
    page.gauge("trine_config_listeners", "Pairs of a config and a client that listens to it")
        .set(gauges.counters.config_listeners);
    page.gauge(
        "trine_config_unknown",
        "Configs that listeners have, and that the cluster has never seen",
    )
    .set(gauges.counters.kept_configs.count);
    page.gauge("trine_config_history_bytes", "Size of the past versions of all configs")
        .set(gauges.counters.history_bytes);
    let publishes = page.counter("trine_config_publish", "Attempts to publish a config, by result");
    publishes.add(&[("result", "ok")], gauges.counters.published);
    publishes.add(&[("result", "conflict")], gauges.counters.publish_conflicts);
    publishes.add(&[("result", "refused")], gauges.counters.publish_refused);
}

fn write_raft(page: &mut Page, gauges: &Gauges, host: &Host) {
    page.gauge("trine_raft_is_leader", "1 if this node is the leader").set(gauges.leads);
    page.gauge("trine_raft_term", "Current term").set(gauges.term.0);
    page.gauge("trine_raft_commit_index", "Index of the last committed entry").set(gauges.commit.0);
    page.gauge("trine_raft_applied_index", "Index of the last applied entry").set(gauges.applied.0);
    let lag = gauges.commit.0.saturating_sub(gauges.applied.0);
    page.gauge(
        "trine_raft_apply_lag_entries",
        "Entries that the leader has committed, and this node has not applied",
    )
    .set(lag);
    page.gauge("trine_raft_proposals_pending", "Proposals without an outcome")
        .set(gauges.proposals_pending);
    page.counter("trine_raft_leader_changes", "How often this node became the leader")
        .set(gauges.counters.leader_changes);
    page.counter(
        "trine_clock_skew_rejected",
        "Messages from nodes whose clock is more than a day ahead of the clock of this node",
    )
    .set(gauges.counters.clock_skew_rejected);
    page.gauge(
        "trine_clock_skew_seconds",
        "How far the clock of this node is ahead of the other clocks; 0 within a minute",
    )
    .set(gauges.counters.clock_skew_ms as f64 / 1000.0);
    page.histogram("trine_raft_fsync_duration_seconds", "Time to make a batch of entries durable")
        .add_histogram(&[], &host.counters.fsync.counts());
}

fn write_journal(page: &mut Page, gauges: &Gauges) {
    let counters = &gauges.counters;
    page.gauge("trine_journal_bytes", "Approximate size of the journal")
        .set(counters.journal_bytes);
    page.gauge("trine_journal_events", "Events in the journal").set(counters.journal_events);
    page.counter("trine_journal_dropped", "Events dropped because the journal was full")
        .set(counters.journal_dropped);
    if let Some(oldest) = counters.journal_oldest_unix_ms {
        page.gauge("trine_journal_oldest_seconds", "Unix time of the oldest event")
            .set(oldest as f64 / 1_000.0);
    }
}

fn write_limit_usage(page: &mut Page, gauges: &Gauges, shared: &SharedState) {
    let stores = shared.stores.iter().filter_map(|store| store.status().full_percent());
    let cache = edge::CacheStatus::limit_usage(stores);
    let ratios = page.gauge(
        "trine_limit_usage_ratio",
        "Used part of each limit that fills up over time, for the fullest namespace, store or token",
    );
    for usage in gauges.counters.limits.iter().chain([&cache]) {
        ratios.add(&[("limit", usage.limit)], usage.percent as f64 / 100.0);
    }
}

fn write_rejections(page: &mut Page, gauges: &Gauges, host: &Host) {
    let rejected =
        page.counter("trine_rejected", "Rejections, by limit: see docs/reference/limits.md");
    for (limit, count) in host.counters.rejections() {
        let by_datagram =
            if limit == nacos::limits::UDP_SUBSCRIBERS { gauges.udp_refused } else { 0 };
        rejected.add(&[("limit", limit.label())], count + by_datagram);
    }
    let denied = page.counter("trine_auth_failures", "Denied requests and logins, by reason");
    for denial in Denial::ALL {
        denied.add(&[("reason", denial.label())], host.counters.denied(denial));
    }
    page.counter("trine_auth_warnings", "Accepted requests that `--auth on` would refuse")
        .set(host.counters.admitted.load(Ordering::Relaxed));
}

fn write_identity_providers(page: &mut Page, host: &Host) {
    let providers = page.gauge(
        "trine_identity_provider_up",
        "1 if the LDAP directory or OIDC provider has passed its last probe",
    );
    for (provider, is_up) in host.views.provider_probes() {
        providers.add(&[("provider", provider.label())], is_up);
    }
}
