//! Commands that return counts, scores and ranks, and `ZSCAN`.

use super::bounds::{Bounds, RangeKind};
use crate::{
    call::Call, double::format_double, error::CommandError, families::scan, value::SortedSet,
};

pub(super) fn zcard(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    call.reply.integer(set.map_or(0, SortedSet::len) as i64);
    Ok(())
}

pub(super) fn zcount(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    count(call, RangeKind::Score)
}

pub(super) fn zlexcount(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    count(call, RangeKind::Name)
}

fn count(call: &mut Call<'_, '_>, kind: RangeKind) -> Result<(), CommandError> {
    let bounds = Bounds::parse(kind, &call.args[2], &call.args[3])?;
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    call.reply.integer(set.map_or(0, |set| bounds.resolve(set).len()) as i64);
    Ok(())
}

pub(super) fn zscore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    match set.and_then(|set| set.score(hasher, &call.args[2])) {
        Some(score) => call.reply.double(score),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn zmscore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    let members = call.args.iter_from(2);
    call.reply.array(members.len());
    for member in members {
        match set.and_then(|set| set.score(hasher, member)) {
            Some(score) => call.reply.double(score),
            None => call.reply.null(),
        }
    }
    Ok(())
}

pub(super) fn zrank(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    rank(call, |rank, _| rank)
}

pub(super) fn zrevrank(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    rank(call, |rank, len| len - 1 - rank)
}

fn rank(call: &mut Call<'_, '_>, count: fn(usize, usize) -> usize) -> Result<(), CommandError> {
    let with_score = match call.args.len() {
        3 => false,
        4 if call.is_word(3, "withscore") => true,
        4 => return Err(CommandError::Syntax),
        _ => return Err(CommandError::Arity(call.name)),
    };
    let (hasher, member) = (call.keyspace.keys.hasher(), &call.args[2]);
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    let rank = set.and_then(|set| {
        let score = set.score(hasher, member)?;
        Some((count(set.rank(member, score), set.len()) as i64, score))
    });
    match rank {
        Some((rank, score)) if with_score => {
            call.reply.array(2);
            call.reply.integer(rank);
            call.reply.double(score);
        }
        Some((rank, _)) => call.reply.integer(rank),
        None if with_score => call.reply.null_array(),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn zscan(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let cursor = scan::parse_cursor(&call.args[2])?;
    if call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?.is_none() {
        scan::reply(&mut call.reply, 0, &[]);
        return Ok(());
    }
    let options = scan::Options::parse(call, 3)?;
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?;
    let mut found = Vec::new();
    let cursor = set.map_or(0, |set| {
        set.scan(cursor, options.count, |member, score| {
            if options.matches(&member) {
                found.push((member, format_double(score)));
            }
        })
    });
    // `ZSCAN` returns scores as strings, even to RESP3 clients.
    let elements: Vec<&[u8]> =
        found.iter().flat_map(|(member, score)| [&**member, score.as_bytes()]).collect();
    options.finish()?;
    scan::reply(&mut call.reply, cursor, &elements);
    Ok(())
}
