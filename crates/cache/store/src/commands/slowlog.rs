//! `SLOWLOG` and `LATENCY`.

use super::{Context, Handler};
use crate::timing::{CommandStatistics, LatencyEvent};
use keyspace::{
    CommandError,
    command::{self as table, Command},
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("slowlog|get", get),
    ("slowlog|len", |context| {
        context.reply.integer(context.state.timing.slow_commands().len() as i64);
        Ok(())
    }),
    ("slowlog|reset", |context| {
        context.state.timing.reset_slow_log();
        context.reply.ok();
        Ok(())
    }),
    ("latency|latest", latest),
    ("latency|history", history),
    ("latency|reset", reset),
    ("latency|graph", graph),
    ("latency|doctor", doctor),
    ("latency|histogram", histogram),
];

/// Number of entries that `SLOWLOG GET` returns if the client gives no number.
const ENTRIES: usize = 10;

/// `SLOWLOG GET [COUNT]`
fn get(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let count = match context.args.len() {
        2 => ENTRIES,
        3 => match context.integer(2).ok().filter(|count| *count >= -1) {
            Some(-1) => usize::MAX,
            Some(count) => count as usize,
            None => return Err("ERR count should be greater than or equal to -1".into()),
        },
        _ => return Err(CommandError::Syntax),
    };
    let reply = &mut context.reply;
    let entries = context.state.timing.slow_commands();
    reply.array(count.min(entries.len()));
    for entry in entries.iter().take(count) {
        reply.array(6);
        reply.integer(entry.id as i64);
        reply.integer(entry.unix_seconds as i64);
        reply.integer(entry.micros as i64);
        reply.array(entry.arguments.len());
        entry.arguments.iter().for_each(|argument| reply.bulk(argument));
        reply.bulk(entry.address.as_bytes());
        reply.bulk(&entry.name);
    }
    Ok(())
}

fn latest(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let reply = &mut context.reply;
    let events = context.state.timing.events();
    reply.array(events.len());
    for (name, event) in events {
        let (second, millis) = event.samples.back().copied().unwrap_or_default();
        reply.array(4);
        reply.bulk(name.as_bytes());
        [second, millis, event.longest].iter().for_each(|number| reply.integer(*number as i64));
    }
    Ok(())
}

fn event<'c>(context: &'c Context<'_, '_>) -> Option<&'c LatencyEvent> {
    context.state.timing.events().get(context.text(2).as_str())
}

/// `LATENCY HISTORY EVENT`
fn history(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let samples = event(context).map(|event| event.samples.clone()).unwrap_or_default();
    context.reply.array(samples.len());
    for (second, millis) in samples {
        context.reply.array(2);
        context.reply.integer(second as i64);
        context.reply.integer(millis as i64);
    }
    Ok(())
}

/// `LATENCY RESET [EVENT...]` returns the number of events that were reset.
fn reset(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let names: Vec<String> =
        (2..context.args.len()).map(|number| context.text(number).to_lowercase()).collect();
    let forgotten = context.state.timing.reset_events(&names);
    context.reply.integer(forgotten as i64);
    Ok(())
}

/// `LATENCY GRAPH EVENT`: a bar for each sample.
fn graph(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let name = context.text(2);
    let Some(event) = event(context) else {
        return Err(CommandError::Other(
            format!("ERR No samples available for event '{name}'").into(),
        ));
    };
    let millis = || event.samples.iter().map(|(_, millis)| *millis);
    let high = millis().max().unwrap_or(0);
    let low = millis().min().unwrap_or(0);
    let longest = event.longest;
    let mut text = format!("{name} - high {high} ms, low {low} ms (all time high {longest} ms)\n");
    let now = context.state.now.unix_ms / 1000;
    for (second, millis) in &event.samples {
        let bar = "#".repeat((millis * 60 / high.max(1)) as usize);
        text += &format!("{:>7} s ago {millis:>7} ms {bar}\n", now.saturating_sub(*second));
    }
    context.reply.verbatim(&text);
    Ok(())
}

fn doctor(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let timing = &context.state.timing;
    let mut text = String::new();
    if timing.latency_after.is_zero() {
        text += "The latency monitor is off. Switch it on: CONFIG SET latency-monitor-threshold <milliseconds>\n";
    } else if timing.events().is_empty() {
        text += "No event was longer than the threshold.\n";
    }
    for (name, event) in timing.events() {
        let seconds = event.samples.len();
        let longest = event.longest;
        text += &format!(
            "{name}: longer than the threshold in {seconds} seconds, at most {longest} ms. SLOWLOG GET shows slow commands.\n"
        );
    }
    context.reply.verbatim(&text);
    Ok(())
}

/// `LATENCY HISTOGRAM [COMMAND...]`
fn histogram(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let all = context.state.timing.commands();
    let mut shown: Vec<(&Command, &CommandStatistics)> = Vec::new();
    let has_calls = |command: &&Command| all[command.number].measured > 0;
    if context.args.len() == 2 {
        let called = table::all().iter().filter(has_calls);
        shown.extend(called.map(|command| (command, &all[command.number])));
    }
    let mut named = std::collections::BTreeSet::new();
    let commands = context.args.iter_from(2).filter_map(table::find);
    for command in commands.filter(|command| named.insert(command.number)) {
        let subcommands = table::all().iter().filter(|other| {
            let parent = other.name.split_once('|').map(|(parent, _)| parent);
            other.number == command.number || parent == Some(command.name)
        });
        shown.extend(subcommands.filter(has_calls).map(|command| (command, &all[command.number])));
    }
    let reply = &mut context.reply;
    reply.map(shown.len());
    for (command, statistics) in shown {
        reply.bulk(command.name.as_bytes());
        reply.map(2);
        reply.bulk(b"calls");
        reply.integer(statistics.calls as i64);
        reply.bulk(b"histogram_usec");
        let distribution = statistics.distribution();
        reply.map(distribution.len());
        for (micros, calls) in distribution {
            reply.integer(micros as i64);
            reply.integer(calls as i64);
        }
    }
    Ok(())
}
