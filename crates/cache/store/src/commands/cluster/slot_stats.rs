//! `CLUSTER SLOT-STATS` of Valkey 8 and Redis 8.2.
//!
//! The only statistic is `key-count`, as in the default settings of Valkey and Redis. Collecting
//! the other statistics would slow down every command.

use super::{Context, parse_slot};
use keyspace::{CommandError, SLOTS};
use std::cmp::Reverse;

const UNKNOWN_FORM: &str =
    "ERR unknown subcommand or wrong number of arguments for 'slot-stats'. Try CLUSTER HELP.";

/// `CLUSTER SLOT-STATS SLOTSRANGE FIRST LAST` and
/// `CLUSTER SLOT-STATS ORDERBY key-count [LIMIT COUNT] [ASC|DESC]`
pub(super) fn run(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Context { state, args, reply, .. } = context;
    let slots = state.cluster.shard_slots();
    let mut counts: Vec<(u16, usize)> =
        slots.iter().map(|slot| (slot, state.keyspace.slot_len(slot))).collect();
    let words: Vec<&[u8]> = (2..args.len()).map(|number| &args[number]).collect();
    match words[..] {
        [form, first, last] if form.eq_ignore_ascii_case(b"slotsrange") => {
            let first = parse_slot(first)?;
            let last = parse_slot(last)?;
            if first > last {
                let text =
                    format!("ERR Start slot number {first} is greater than end slot number {last}");
                return Err(CommandError::Other(text.into()));
            }
            counts.retain(|(slot, _)| (first..=last).contains(slot));
        }
        [form, statistic, ref options @ ..] if form.eq_ignore_ascii_case(b"orderby") => {
            if !statistic.eq_ignore_ascii_case(b"key-count") {
                return Err("ERR Unrecognized sort metric for ORDERBY.".into());
            }
            order(&mut counts, options)?;
        }
        _ => return Err(UNKNOWN_FORM.into()),
    }
    reply.array(counts.len());
    for (slot, keys) in counts {
        reply.array(2);
        reply.integer(slot.into());
        reply.map(1);
        reply.bulk(b"key-count");
        reply.integer(keys as i64);
    }
    Ok(())
}

/// Applies the options of `ORDERBY`. Slots with the same number of keys stay in ascending order.
fn order(counts: &mut Vec<(u16, usize)>, options: &[&[u8]]) -> Result<(), CommandError> {
    let mut limit = None;
    let mut is_ascending = None;
    let mut options = options.iter();
    while let Some(option) = options.next() {
        let is_repeated = match &option.to_ascii_lowercase()[..] {
            b"limit" => {
                limit.replace(parse_limit(options.next().ok_or(CommandError::Syntax)?)?).is_some()
            }
            b"asc" => is_ascending.replace(true).is_some(),
            b"desc" => is_ascending.replace(false).is_some(),
            _ => return Err(CommandError::Syntax),
        };
        if is_repeated {
            return Err("ERR Multiple filters of the same type are disallowed.".into());
        }
    }
    if is_ascending == Some(true) {
        counts.sort_by_key(|(_, keys)| *keys);
    } else {
        counts.sort_by_key(|(_, keys)| Reverse(*keys));
    }
    counts.truncate(limit.unwrap_or(SLOTS));
    Ok(())
}

fn parse_limit(text: &[u8]) -> Result<usize, CommandError> {
    let limit = keyspace::parse_integer(text).and_then(|limit| usize::try_from(limit).ok());
    limit.filter(|limit| (1..=SLOTS).contains(limit)).ok_or_else(|| {
        "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).".into()
    })
}
