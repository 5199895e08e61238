//! `MEMORY`.

use super::{Context, Handler};
use crate::state::StoreState;
use keyspace::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("memory|usage", usage),
    ("memory|stats", statistics),
    ("memory|doctor", doctor),
    ("memory|purge", |context| {
        // There is nothing to purge, because the memory of removed values is always freed within
        // the next turns.
        context.reply.ok();
        Ok(())
    }),
    ("memory|malloc-stats", |context| {
        context.reply.verbatim("Stats not supported for the current allocator");
        Ok(())
    }),
];

/// `MEMORY USAGE KEY [SAMPLES COUNT]` ignores `SAMPLES`, because the store knows the size of each
/// value.
fn usage(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    match context.args.len() {
        3 => {}
        5 if context.is_word(3, "samples") => {
            if context.integer(4)? < 0 {
                return Err(CommandError::Syntax);
            }
        }
        _ => return Err(CommandError::Syntax),
    }
    match context
        .state
        .keyspace
        .in_database(context.session.caller.database, |it| it.key_size(&context.args[2]))
    {
        Some(size) => context.reply.integer(size as i64),
        None => context.reply.null(),
    }
    Ok(())
}

/// A value in the reply to `MEMORY STATS`.
enum Statistic {
    Count(usize),
    /// A difference in bytes, which can be negative.
    Excess(i64),
    Ratio(f64),
    /// The overhead of a database's tables. Trine counts them as part of the dataset.
    Tables,
}

/// `MEMORY STATS` has all fields of Redis, because tools read them by name. The values agree with
/// `INFO memory`. Overheads that Trine does not measure are 0.
fn statistics(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let fields = measure(context.state);
    let reply = &mut context.reply;
    reply.map(fields.len());
    for (name, value) in fields {
        reply.bulk(name.as_bytes());
        match value {
            Statistic::Count(count) => reply.integer(count as i64),
            Statistic::Excess(bytes) => reply.integer(bytes),
            Statistic::Ratio(ratio) => reply.double(ratio),
            Statistic::Tables => {
                reply.map(2);
                for table in ["main", "expires"] {
                    reply.bulk(format!("overhead.hashtable.{table}").as_bytes());
                    reply.integer(0);
                }
            }
        }
    }
    Ok(())
}

fn measure(state: &StoreState) -> Vec<(String, Statistic)> {
    use Statistic::{Count, Excess, Ratio, Tables};
    let keys = state.keyspace.len();
    let used = state.keyspace.heap_size();
    let peak = state.statistics.peak_bytes(used);
    let resident = state.statistics.usage().resident_bytes;
    let backlog = state.replication.backlog().bytes() as usize;
    let clients = state.clients.memory_bytes();
    let unwritten = state.persistence.status().pending_bytes as usize;
    let parts = [
        ("peak.allocated", Count(peak)),
        ("total.allocated", Count(used)),
        ("startup.allocated", Count(0)),
        ("replication.backlog", Count(backlog)),
        ("clients.slaves", Count(0)),
        ("clients.normal", Count(clients)),
        ("cluster.links", Count(0)),
        ("aof.buffer", Count(unwritten)),
        ("lua.caches", Count(0)),
        ("functions.caches", Count(0)),
    ];
    let totals = [
        ("overhead.db.hashtable.lut", Count(0)),
        ("overhead.db.hashtable.rehashing", Count(0)),
        ("overhead.total", Count(backlog + clients + unwritten)),
        ("db.dict.rehashing.count", Count(0)),
        ("keys.count", Count(keys)),
        ("keys.bytes-per-key", Count(used.checked_div(keys).unwrap_or(0))),
        ("dataset.bytes", Count(used)),
        ("dataset.percentage", Ratio(100.0)),
        ("peak.percentage", Ratio(100.0 * used as f64 / peak as f64)),
        ("allocator.allocated", Count(used)),
        ("allocator.active", Count(used)),
        ("allocator.resident", Count(used)),
        ("allocator.muzzy", Count(0)),
        ("allocator-fragmentation.ratio", Ratio(1.0)),
        ("allocator-fragmentation.bytes", Excess(0)),
        ("allocator-rss.ratio", Ratio(1.0)),
        ("allocator-rss.bytes", Excess(0)),
        ("rss-overhead.ratio", Ratio(resident as f64 / used as f64)),
        ("rss-overhead.bytes", Excess(resident as i64 - used as i64)),
        ("fragmentation", Ratio(resident as f64 / used as f64)),
        ("fragmentation.bytes", Excess(resident as i64 - used as i64)),
    ];
    let owned = |(name, value): (&str, Statistic)| (name.to_owned(), value);
    let databases =
        state.keyspace.database_sizes().map(|(number, ..)| (format!("db.{number}"), Tables));
    parts.map(owned).into_iter().chain(databases).chain(totals.map(owned)).collect()
}

fn doctor(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let used = context.state.keyspace.heap_size();
    let text = match context.state.keyspace.memory_limit() {
        (Some(limit), policy) if used > limit / 10 * 9 => format!(
            "Keys and values need {used} of {limit} bytes. Beyond the limit, the policy '{}' applies.",
            policy.name()
        ),
        _ => format!("Keys and values need {used} bytes. There is no problem."),
    };
    context.reply.verbatim(&text);
    Ok(())
}
