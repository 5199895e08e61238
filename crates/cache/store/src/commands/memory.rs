//! `MEMORY`.

use super::{Context, Handler};
use keyspace::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("memory|usage", usage),
    ("memory|stats", statistics),
    ("memory|doctor", doctor),
    ("memory|purge", |context| {
        // There is nothing to purge, because the memory of removed values is always freed within the next turns.
        context.reply.ok();
        Ok(())
    }),
    ("memory|malloc-stats", |context| {
        context.reply.verbatim("Stats not supported for the current allocator");
        Ok(())
    }),
];

/// `MEMORY USAGE KEY [SAMPLES COUNT]` ignores `SAMPLES`, because the store knows the size of each value.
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

fn statistics(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let keys = context.state.keyspace.len();
    let dataset = context.state.keyspace.heap_size();
    let numbers = [
        ("dataset.bytes", dataset),
        ("keys.count", keys),
        ("keys.bytes-per-key", dataset.checked_div(keys).unwrap_or(0)),
        ("lua.scripts", context.state.scripts.len()),
        ("tracking.keys", context.state.tracking.counts()[1]),
    ];
    context.reply.map(numbers.len());
    for (name, number) in numbers {
        context.reply.bulk(name.as_bytes());
        context.reply.integer(number as i64);
    }
    Ok(())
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
