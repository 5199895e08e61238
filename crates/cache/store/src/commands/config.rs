//! `CONFIG`: settings that clients read and change while the store runs.

use super::{Context, Handler};
use crate::{
    cluster::{ClusterRow, parse_yes_no, yes_no},
    error_counts::ErrorCounts,
    replication::KEY_EVENTS,
    state::StoreState,
    timing::SLOW_ENTRIES_MAX,
};
use base::Duration;
use keyspace::{CommandError, EventSelection, EvictionPolicy};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("config|get", get),
    ("config|set", set),
    ("config|rewrite", crate::config_file::rewrite),
    ("config|resetstat", reset_statistics),
];

/// Redis settings that clients can change and read, but that have no effect in Trine. Most of them
/// choose how Redis encodes small collections, and Trine has only one compact encoding. They are
/// accepted because tools and tests set them.
const WITHOUT_EFFECT: [(&str, &str); 21] = [
    ("activerehashing", "yes"),
    ("hash-max-listpack-entries", "512"),
    ("hash-max-listpack-value", "64"),
    ("hash-max-ziplist-entries", "512"),
    ("hash-max-ziplist-value", "64"),
    ("hll-sparse-max-bytes", "3000"),
    ("lazyfree-lazy-eviction", "yes"),
    ("lazyfree-lazy-expire", "yes"),
    ("lazyfree-lazy-server-del", "yes"),
    ("lazyfree-lazy-user-del", "yes"),
    ("lazyfree-lazy-user-flush", "yes"),
    ("list-compress-depth", "0"),
    ("list-max-listpack-size", "-2"),
    ("list-max-ziplist-size", "-2"),
    ("set-max-intset-entries", "512"),
    ("set-max-listpack-entries", "128"),
    ("set-max-listpack-value", "64"),
    ("zset-max-listpack-entries", "128"),
    ("zset-max-listpack-value", "64"),
    ("zset-max-ziplist-entries", "128"),
    ("zset-max-ziplist-value", "64"),
];

/// Values that clients have set for the settings in `WITHOUT_EFFECT`, by setting name.
pub(crate) type Overrides = BTreeMap<&'static str, String>;

/// A setting that is a number.
struct Number {
    name: &'static str,
    range: RangeInclusive<i64>,
    get: fn(&StoreState) -> i64,
    set: fn(&mut StoreState, i64),
}

impl Number {
    /// Parses a new value for the setting. The error text says why the value is refused.
    fn parse(&self, text: &str) -> Result<i64, String> {
        let value = keyspace::parse_integer(text.as_bytes());
        let value = value.ok_or("argument couldn't be parsed into an integer")?;
        if !self.range.contains(&value) {
            let min = self.range.start();
            let max = self.range.end();
            return Err(format!("argument must be between {min} and {max} inclusive"));
        }
        Ok(value)
    }
}

/// Defines the setting `busy-reply-threshold`, or its alias `lua-time-limit`. While a script runs,
/// other clients wait. If the script runs longer than this time, they receive `BUSY` errors
/// instead.
const fn busy_after(name: &'static str) -> Number {
    Number {
        name,
        range: 0..=i64::MAX,
        get: |state| state.scripts.busy_after.as_millis() as i64,
        set: |state, value| state.scripts.busy_after = Duration::from_millis(value as u64),
    }
}

const NUMBERS: [Number; 13] = [
    busy_after("busy-reply-threshold"),
    busy_after("lua-time-limit"),
    Number {
        name: "latency-monitor-threshold",
        range: 0..=i64::MAX,
        get: |state| state.timing.latency_after.as_millis() as i64,
        set: |state, value| state.timing.latency_after = Duration::from_millis(value as u64),
    },
    Number {
        name: "maxmemory-samples",
        range: 1..=i32::MAX as i64,
        get: |state| state.keyspace.eviction_samples as i64,
        set: |state, value| state.keyspace.eviction_samples = value as usize,
    },
    Number {
        name: "min-replicas-max-lag",
        range: 0..=i32::MAX as i64,
        get: |state| state.replication.guards.lag_max.as_secs() as i64,
        set: |state, value| state.replication.guards.lag_max = Duration::from_secs(value as u64),
    },
    Number {
        name: "min-replicas-to-write",
        range: 0..=i32::MAX as i64,
        get: |state| state.replication.guards.replicas_min as i64,
        set: |state, value| state.replication.guards.replicas_min = value as usize,
    },
    Number {
        name: "repl-ping-replica-period",
        range: 1..=i32::MAX as i64,
        get: |state| state.replication.ping_interval().as_secs() as i64,
        set: |state, value| {
            let interval = Duration::from_secs(value as u64);
            state.replication.set_ping_interval(interval, &state.pauses, state.now.instant);
        },
    },
    Number {
        name: "repl-backlog-size",
        range: 16 * 1024..=1 << 40,
        get: |state| state.replication.backlog().bytes_max() as i64,
        set: |state, value| state.replication.resize_backlog(value as usize),
    },
    Number {
        name: "slowlog-log-slower-than",
        range: -1..=i64::MAX,
        get: |state| state.timing.slow_after().map_or(-1, |after| after.as_micros() as i64),
        set: |state, value| {
            let after = u64::try_from(value).ok().map(Duration::from_micros);
            state.timing.configure_slow_log(after, state.timing.slow_entries_max());
        },
    },
    Number {
        name: "slowlog-max-len",
        range: 0..=SLOW_ENTRIES_MAX as i64,
        get: |state| state.timing.slow_entries_max() as i64,
        set: |state, value| {
            state.timing.configure_slow_log(state.timing.slow_after(), value as usize);
        },
    },
    Number {
        name: "stream-node-max-entries",
        range: 0..=i64::MAX,
        get: |state| state.keyspace.stream_node_entries as i64,
        set: |state, value| state.keyspace.stream_node_entries = value as usize,
    },
    Number {
        name: "timeout",
        range: 0..=i32::MAX as i64,
        get: |state| state.clients.idle_timeout.as_secs() as i64,
        set: |state, value| state.clients.idle_timeout = Duration::from_secs(value as u64),
    },
    Number {
        name: "tracking-table-max-keys",
        range: 0..=i64::MAX,
        get: |state| state.tracking.keys_max as i64,
        set: |state, value| state.tracking.keys_max = value as usize,
    },
];

/// All settings with their present values.
pub(crate) fn values(state: &StoreState) -> BTreeMap<&'static str, String> {
    let mut values: BTreeMap<&'static str, String> =
        WITHOUT_EFFECT.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
    values.extend(state.config.overrides.clone());
    values.extend(NUMBERS.iter().map(|number| (number.name, (number.get)(state).to_string())));
    let databases = if state.cluster.is_sharded() { 1 } else { keyspace::DATABASES };
    values.insert("databases", databases.to_string());
    values.insert("maxclients", state.statistics.usage().connections_max.to_string());
    let (limit, policy) = state.keyspace.memory_limit();
    values.insert("maxmemory", limit.unwrap_or(0).to_string());
    values.insert("maxmemory-policy", policy.name().to_owned());
    values.insert(KEY_EVENTS, state.keyspace.event_selection().text());
    values.insert("port", state.facts.port.to_string());
    values.insert("proto-max-bulk-len", keyspace::request::BULK_BYTES_MAX.to_string());
    values.insert("replica-serve-stale-data", yes_no(state.replication.guards.serves_stale));
    values.insert("appendonly", yes_no(state.persistence.has_files()));
    values.insert("appendfsync", state.persistence.sync_policy().to_owned());
    values.insert("save", String::new());
    values.insert("cluster-enabled", yes_no(state.answers_as_cluster()));
    values.extend(state.cluster.settings());
    values
}

/// `CONFIG GET PATTERN...`
fn get(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let patterns: Vec<Vec<u8>> =
        context.args.iter_from(2).map(<[u8]>::to_ascii_lowercase).collect();
    let mut found = values(context.state);
    found.retain(|name, _| {
        patterns.iter().any(|pattern| keyspace::matches_glob(pattern, name.as_bytes()))
    });
    context.reply.map(found.len());
    for (name, value) in found {
        context.reply.bulk(name.as_bytes());
        context.reply.bulk(value.as_bytes());
    }
    Ok(())
}

/// `CONFIG SET NAME VALUE...`. If any name or value is refused, no setting is changed.
fn set(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if !context.args.len().is_multiple_of(2) {
        return Err(CommandError::Syntax);
    }
    let pair = |number| (context.text(number).to_lowercase(), context.text(number + 1));
    let pairs: Vec<_> = (2..context.args.len()).step_by(2).map(pair).collect();
    let mut names = BTreeSet::new();
    for (name, _) in &pairs {
        if !names.insert(name) {
            return Err(set_error(name, "duplicate parameter"));
        }
    }
    let changed = configure(context.state, pairs)?;
    let selects_events = changed.iter().any(|(name, _)| name == KEY_EVENTS);
    context.state.config.record(changed);
    if selects_events {
        context.state.replication.replicate_key_events(&context.state.role, &context.state.config);
    }
    context.reply.ok();
    Ok(())
}

fn parse_eviction(state: &StoreState, value: &str) -> Result<EvictionPolicy, &'static str> {
    let policy = EvictionPolicy::parse(value).ok_or("argument must be an eviction policy")?;
    if policy != EvictionPolicy::NoEviction && state.cluster.is_linearizable() {
        return Err("a linearizable cache evicts no keys");
    }
    Ok(policy)
}

/// Changes all of these settings, or none. Returns those that can change while the store runs.
pub(crate) fn configure(
    state: &mut StoreState,
    pairs: Vec<(String, String)>,
) -> Result<Vec<(String, String)>, CommandError> {
    let known = values(state);
    let mut events = None;
    let mut serves_stale = state.replication.guards.serves_stale;
    let mut limit = state.keyspace.memory_limit();
    let mut overrides = state.config.overrides.clone();
    let mut numbers: Vec<(&Number, i64)> = Vec::new();
    let mut cluster = state.cluster.current_settings();
    let mut changed = Vec::new();
    for (name, value) in pairs {
        let failed = |reason: &str| set_error(&name, reason);
        if name == KEY_EVENTS {
            events =
                Some(EventSelection::parse(value.as_bytes()).ok_or_else(|| {
                    failed("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
                })?);
        } else if name == "maxmemory" {
            let bytes = parse_size(&value);
            let bytes = bytes.ok_or_else(|| failed("argument must be a memory value"))?;
            limit.0 = (bytes > 0).then_some(bytes);
        } else if name == "maxmemory-policy" {
            limit.1 = parse_eviction(state, &value).map_err(failed)?;
        } else if name == "replica-serve-stale-data" {
            serves_stale =
                parse_yes_no(&value).ok_or_else(|| failed("argument must be 'yes' or 'no'"))?;
        } else if let Some(number) = NUMBERS.iter().find(|number| number.name == name) {
            numbers.push((number, number.parse(&value).map_err(|reason| failed(&reason))?));
        } else if let Some(settings) = &mut cluster
            && let Some(row) = ClusterRow::find(&name)
        {
            (row.set)(settings, &value).map_err(|_| failed("argument is invalid"))?;
        } else if let Some((name, _)) = WITHOUT_EFFECT.iter().find(|(known, _)| *known == name) {
            overrides.insert(name, value.clone());
        } else if PRIMARY_LOGIN.contains(&name.as_str()) {
            return Err(failed(PRIMARY_LOGIN_ADVICE));
        } else if !known.contains_key(name.as_str()) {
            return Err(CommandError::Other(
                format!("ERR Unknown option or number of arguments for CONFIG SET - '{name}'")
                    .into(),
            ));
        } else if known[name.as_str()] != value {
            return Err(failed(
                "it cannot change at run time: the reference of the cache lists the settings of Trine",
            ));
        } else {
            continue;
        }
        // Ordinary users may select events, and the file of `CONFIG REWRITE` must not grow with
        // their text.
        let selected = events.filter(|_| name == KEY_EVENTS);
        changed.push((name, selected.map_or(value, |it: EventSelection| it.text())));
    }
    state.config.overrides = overrides;
    state.replication.guards.serves_stale = serves_stale;
    if let Some(settings) = cluster {
        state.cluster.configure(state.now, settings);
    }
    for (number, value) in numbers {
        (number.set)(state, value);
    }
    state.keyspace.limit_memory(limit.0, limit.1);
    if let Some(events) = events {
        state.keyspace.select_events(events);
    }
    Ok(changed)
}

fn set_error(name: &str, reason: &str) -> CommandError {
    let text = format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {reason}");
    CommandError::Other(text.into())
}

/// Redis and Valkey settings that hold the user and password of a replica. The replica uses them to
/// log in to its primary.
const PRIMARY_LOGIN: [&str; 4] = ["masterauth", "masteruser", "primaryauth", "primaryuser"];
const PRIMARY_LOGIN_ADVICE: &str =
    "set `primary_user` and `primary_password_file` in the section `cache`, and restart the node";

/// Reads a size such as `100mb`. `k` is 1000, `kb` is 1024.
fn parse_size(text: &str) -> Option<usize> {
    let text = text.to_lowercase();
    let digits = text.trim_end_matches(|letter: char| !letter.is_ascii_digit());
    let unit = match &text[digits.len()..] {
        "" | "b" => 1,
        "k" => 1000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<usize>().ok()?.checked_mul(unit)
}

fn reset_statistics(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.state.statistics.reset();
    context.state.errors = ErrorCounts::default();
    context.state.timing.reset_statistics();
    context.state.keyspace.reset_statistics();
    context.reply.ok();
    Ok(())
}
