//! `INFO`, with the sections and fields that monitoring tools read.

use super::{Context, Handler, sentinel};
use crate::{
    persistence::{SaveRequest, SaveStatus},
    session::Session,
    timing::CommandStatistics,
};
use base::{Duration, Instant};
use keyspace::{CommandError, Subscription, command};
use std::fmt::{Display, Write as _};

pub(super) const COMMANDS: &[(&str, Handler)] = &[("info", info)];

type Fields = Vec<(&'static str, String)>;
/// A section: its title, and a function that returns its lines.
type Section = (&'static str, fn(&Context<'_, '_>) -> String);

/// This section is long, so `INFO` without arguments leaves it out.
const COMMAND_STATISTICS: &str = "Commandstats";

/// Only a store that answers `SENTINEL` has this section.
const SENTINEL: &str = "Sentinel";
/// The sections that Redis Sentinel has.
const SECTIONS_OF_SENTINEL: [&str; 5] = ["Server", "Clients", "Stats", "CPU", SENTINEL];

const SECTIONS: &[Section] = &[
    ("Server", |context| lines(server(context))),
    ("Clients", |context| lines(clients(context))),
    ("Memory", |context| lines(memory(context))),
    ("Persistence", |context| lines(persistence(context))),
    ("Stats", |context| lines(statistics(context))),
    ("Replication", |context| lines(replication(context))),
    ("CPU", |context| lines(cpu(context))),
    ("Modules", |_| String::new()),
    (COMMAND_STATISTICS, command_statistics),
    ("Errorstats", errors),
    ("Cluster", |context| {
        lines([("cluster_enabled", u8::from(context.state.answers_as_cluster()).to_string())])
    }),
    ("Keyspace", keyspace),
    (SENTINEL, |context| lines(sentinel::info(context))),
];

/// `INFO [SECTION...]`
fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let wanted: Vec<String> =
        (1..context.args.len()).map(|number| context.text(number).to_lowercase()).collect();
    let wants = |name: &str| wanted.contains(&name.to_lowercase());
    let wants_all = wants("all") || wants("everything");
    let wants_default = wanted.is_empty() || wants("default");
    let is_sentinel = answers_as_sentinel(context);
    let mut text = String::new();
    for (name, section) in SECTIONS {
        let is_shown = match *name {
            _ if is_sentinel => {
                SECTIONS_OF_SENTINEL.contains(name) && (wants_all || wants_default || wants(name))
            }
            SENTINEL => wants(name) && context.state.cluster.sentinel_group().is_some(),
            COMMAND_STATISTICS => wants_all || wants(name),
            _ => wants_all || wants_default || wants(name),
        };
        if !is_shown {
            continue;
        }
        if !text.is_empty() {
            text += "\r\n";
        }
        let _ = write!(text, "# {name}\r\n{}", section(context));
    }
    context.reply.verbatim(&text);
    Ok(())
}

fn answers_as_sentinel(context: &Context<'_, '_>) -> bool {
    context.session.is_sentinel_client && context.state.cluster.sentinel_group().is_some()
}

fn lines(fields: impl IntoIterator<Item = (impl Display, String)>) -> String {
    fields.into_iter().fold(String::new(), |mut text, (field, value)| {
        let _ = write!(text, "{field}:{value}\r\n");
        text
    })
}

fn server(context: &Context<'_, '_>) -> Fields {
    let state = &context.state;
    let now = context.state.now;
    let uptime = now.instant.since(state.statistics.started().instant).as_secs();
    let mode = if answers_as_sentinel(context) {
        "sentinel"
    } else if state.answers_as_cluster() {
        "cluster"
    } else {
        "standalone"
    };
    vec![
        ("redis_version", state.facts.redis_version.to_owned()),
        ("redis_mode", mode.to_owned()),
        ("os", state.facts.system.clone()),
        ("io_threads_active", "0".to_owned()),
        ("server_name", "trine".to_owned()),
        ("trine_version", state.facts.version.to_owned()),
        ("arch_bits", usize::BITS.to_string()),
        ("process_id", state.facts.process_id.to_string()),
        ("run_id", state.facts.run_id.clone()),
        ("tcp_port", state.facts.port.to_string()),
        ("server_time_usec", (now.unix_ms * 1000).to_string()),
        ("uptime_in_seconds", uptime.to_string()),
        ("uptime_in_days", (uptime / 86_400).to_string()),
    ]
}

fn clients(context: &Context<'_, '_>) -> Fields {
    let sessions = context.state.clients.iter();
    let count =
        |is_counted: fn(&Session) -> bool| sessions.clone().filter(|it| is_counted(it)).count();
    let (awaited, awaited_by_groups) = context.state.keyspace.count_awaited_keys();
    vec![
        (
            "connected_clients",
            (context.state.clients.len() - count(|it| it.is_replica)).to_string(),
        ),
        ("maxclients", context.state.statistics.usage().connections_max.to_string()),
        ("blocked_clients", count(Session::is_waiting).to_string()),
        ("pubsub_clients", count(|it| !it.subscriptions.is_empty()).to_string()),
        ("watching_clients", count(|it| it.watched_bytes > 0).to_string()),
        ("tracking_clients", context.state.tracking.counts()[0].to_string()),
        ("total_blocking_keys", awaited.to_string()),
        ("total_blocking_keys_on_nokey", awaited_by_groups.to_string()),
    ]
}

fn memory(context: &Context<'_, '_>) -> Fields {
    let used = context.state.keyspace.heap_size();
    let (limit, policy) = context.state.keyspace.memory_limit();
    let peak = context.state.statistics.peak_bytes(used);
    let resident = context.state.statistics.usage().resident_bytes as usize;
    let backlog = context.state.replication.backlog();
    vec![
        ("used_memory", used.to_string()),
        ("used_memory_human", human(used)),
        ("used_memory_rss", resident.to_string()),
        ("used_memory_rss_human", human(resident)),
        ("used_memory_peak", peak.to_string()),
        ("used_memory_peak_human", human(peak)),
        ("used_memory_peak_perc", format!("{:.2}%", used as f64 * 100.0 / peak as f64)),
        ("used_memory_dataset", used.to_string()),
        ("number_of_libraries", context.state.keyspace.libraries().iter().len().to_string()),
        ("number_of_cached_scripts", context.state.scripts.len().to_string()),
        ("maxmemory", limit.unwrap_or(0).to_string()),
        ("maxmemory_human", human(limit.unwrap_or(0))),
        ("maxmemory_policy", policy.name().to_owned()),
        ("mem_fragmentation_ratio", format!("{:.2}", resident as f64 / used as f64)),
        ("mem_fragmentation_bytes", (resident as i64 - used as i64).to_string()),
        ("mem_replication_backlog", backlog.bytes().to_string()),
        ("mem_aof_buffer", context.state.persistence.status().pending_bytes.to_string()),
        ("mem_allocator", "mimalloc".to_owned()),
        ("active_defrag_running", u8::from(context.state.keyspace.is_defragmenting()).to_string()),
    ]
}

/// A size as Redis shows it, such as `1.50M`.
fn human(bytes: usize) -> String {
    match (bytes.max(1).ilog2() / 10).min(5) as usize {
        0 => format!("{bytes}B"),
        unit => format!(
            "{:.2}{}",
            bytes as f64 / (1_u64 << (10 * unit)) as f64,
            &"KMGTP"[unit - 1..unit]
        ),
    }
}

fn persistence(context: &Context<'_, '_>) -> Fields {
    let state = &context.state;
    let now = context.state.now.instant;
    let status = state.persistence.status();
    let loading = state.persistence.loading();
    let flag = |is_set: bool| u8::from(is_set).to_string();
    let outcome = |has_failed| if has_failed { "err" } else { "ok" }.to_owned();
    let [dumping, rewriting] =
        [SaveRequest::Dump, SaveRequest::Base].map(|save| state.persistence.started(save));
    let running = |started: Option<Instant>| {
        started.map_or("-1".to_owned(), |started| now.since(started).as_secs().to_string())
    };
    let last =
        |save: &SaveStatus| save.last_seconds.map_or("-1".to_owned(), |last| last.to_string());
    let dump = &status.dump;
    let base = &status.base;
    let saved_ms =
        if dump.completed > 0 { dump.completed_ms } else { state.statistics.started().unix_ms };
    let mut fields = vec![
        ("loading", flag(loading.is_some())),
        ("async_loading", "0".to_owned()),
        (
            "rdb_changes_since_last_save",
            state.persistence.unsaved_changes(&state.keyspace).to_string(),
        ),
        ("rdb_bgsave_in_progress", flag(dumping.is_some())),
        ("rdb_last_save_time", (saved_ms / 1000).to_string()),
        ("rdb_last_bgsave_status", outcome(dump.has_failed)),
        ("rdb_last_bgsave_time_sec", last(dump)),
        ("rdb_current_bgsave_time_sec", running(dumping)),
        ("rdb_saves", dump.completed.to_string()),
        ("aof_enabled", flag(state.persistence.has_files())),
        ("aof_rewrite_in_progress", flag(rewriting.is_some())),
        ("aof_rewrite_scheduled", "0".to_owned()),
        ("aof_last_rewrite_time_sec", last(base)),
        ("aof_current_rewrite_time_sec", running(rewriting)),
        ("aof_last_bgrewrite_status", outcome(base.has_failed)),
        ("aof_rewrites", base.completed.to_string()),
        ("aof_last_write_status", outcome(status.error.is_some())),
    ];
    if state.persistence.has_files() {
        fields.extend([
            ("aof_current_size", status.bytes().to_string()),
            ("aof_base_size", status.base_bytes.to_string()),
            ("aof_buffer_length", status.pending_bytes.to_string()),
            ("aof_delayed_fsync", status.delays.to_string()),
        ]);
    }
    if let Some(loading) = loading {
        let percent = loading.bytes as f64 * 100.0 / loading.bytes_total.max(1) as f64;
        fields.extend([
            ("loading_total_bytes", loading.bytes_total.to_string()),
            ("loading_loaded_bytes", loading.bytes.to_string()),
            ("loading_loaded_perc", format!("{percent:.2}")),
        ]);
    }
    fields
}

fn statistics(context: &Context<'_, '_>) -> Fields {
    let [_, keys, items, prefixes] = context.state.tracking.counts();
    let lookups = context.state.keyspace.lookups();
    let [commands, input, output] = context.state.statistics.rates();
    let syncs = context.state.replication.sync_counts();
    let traffic = context.state.statistics.traffic();
    let pubsub = &context.state.keyspace.pubsub;
    vec![
        ("total_connections_received", traffic.connections_accepted.to_string()),
        ("rejected_connections", traffic.connections_rejected.to_string()),
        ("total_commands_processed", traffic.commands.to_string()),
        ("total_net_input_bytes", traffic.input_bytes.to_string()),
        ("total_net_output_bytes", traffic.output_bytes.to_string()),
        ("instantaneous_ops_per_sec", format!("{commands:.0}")),
        ("instantaneous_input_kbps", format!("{:.2}", input / 1024.0)),
        ("instantaneous_output_kbps", format!("{:.2}", output / 1024.0)),
        ("pubsubshard_channels", pubsub.count(Subscription::Shard).to_string()),
        ("pubsub_channels", pubsub.count(Subscription::Channel).to_string()),
        ("pubsub_patterns", pubsub.count(Subscription::Pattern).to_string()),
        ("keyspace_hits", lookups.hits.to_string()),
        ("keyspace_misses", lookups.misses.to_string()),
        ("expired_subkeys", context.state.keyspace.expired_fields.to_string()),
        ("expired_keys", context.state.keyspace.expired_keys.to_string()),
        ("evicted_keys", context.state.keyspace.evicted_keys.to_string()),
        ("total_error_replies", context.state.errors.total().to_string()),
        ("longest_turn_cpu_usec", context.state.timing.longest_turn().as_micros().to_string()),
        // Time for which the last snapshot blocked the store. In Redis, this is the duration of
        // `fork`. Trine does not fork, but keeps the field name for monitoring tools.
        ("latest_fork_usec", context.state.timing.latest_snapshot().as_micros().to_string()),
        ("total_forks", "0".to_owned()),
        // Always 0, because each `MIGRATE` opens its own connection.
        ("migrate_cached_sockets", "0".to_owned()),
        ("sync_full", syncs.full.to_string()),
        ("sync_partial_ok", syncs.partial.to_string()),
        ("sync_partial_err", syncs.refused.to_string()),
        ("replicas_too_slow", syncs.too_slow.to_string()),
        ("tracking_total_keys", keys.to_string()),
        ("tracking_total_items", items.to_string()),
        ("tracking_total_prefixes", prefixes.to_string()),
    ]
}

fn replication(context: &Context<'_, '_>) -> Fields {
    let state = &context.state;
    let shows_keys = context.session.caller.rights.allow_reading_all_keys(&context.args[0]);
    state.replication.info(&state.role, shows_keys, state.now.instant)
}

fn cpu(context: &Context<'_, '_>) -> Fields {
    let usage = context.state.statistics.usage();
    let seconds = |time: Duration| format!("{:.6}", time.as_secs_f64());
    vec![
        ("used_cpu_sys", seconds(usage.system_time)),
        ("used_cpu_user", seconds(usage.user_time)),
        ("used_cpu_sys_children", seconds(Duration::ZERO)),
        ("used_cpu_user_children", seconds(Duration::ZERO)),
        ("used_cpu_sys_main_thread", seconds(usage.system_time)),
        ("used_cpu_user_main_thread", seconds(usage.user_time)),
    ]
}

/// Formats the section `Commandstats`. The durations are estimates: for fast commands, only some
/// calls are timed.
fn command_statistics(context: &Context<'_, '_>) -> String {
    let all = command::all().iter().zip(context.state.timing.commands());
    let used = all.filter(|(_, counts)| counts.calls + counts.rejected > 0);
    lines(used.map(|(command, counts)| {
        let CommandStatistics { calls, rejected, failed, .. } = counts;
        let mean = counts.mean_micros();
        let total = mean * *calls as f64;
        let value = format!(
            "calls={calls},usec={total:.0},usec_per_call={mean:.2},rejected_calls={rejected},failed_calls={failed}"
        );
        (format!("cmdstat_{}", command.name), value)
    }))
}

fn errors(context: &Context<'_, '_>) -> String {
    let counts = context.state.errors.by_code().iter();
    lines(counts.map(|(code, count)| (format!("errorstat_{code}"), format!("count={count}"))))
}

fn keyspace(context: &Context<'_, '_>) -> String {
    lines(context.state.keyspace.database_sizes().map(|(database, keys, expires)| {
        let lifetime = context.state.keyspace.mean_lifetime(database);
        (format!("db{database}"), format!("keys={keys},expires={expires},avg_ttl={lifetime}"))
    }))
}
