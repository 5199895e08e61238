//! `ZRANDMEMBER`

use super::reply_members;
use crate::{
    call::Call, compact::Item, error::CommandError, families::random::Count, reply::Protocol,
    sampling::sample_indexes, value::SortedSet,
};

pub(super) fn zrandmember(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let count = if call.args.len() > 2 { Some(Count::parse(call, 2)?) } else { None };
    let with_scores = call.args.len() == 4 && call.is_word(3, "withscores");
    if call.args.len() > 3 && !with_scores {
        return Err(CommandError::Syntax);
    }
    if let Some(Count::Different(count) | Count::Repeated(count)) = count
        && with_scores
        && count > i64::MAX as usize / 2
    {
        return Err("ERR value is out of range".into());
    }
    // Clones the set, because drawing random numbers needs mutable access to the store. The clone
    // does not copy the members.
    let set = call.keyspace.collection::<SortedSet>(call.at, &call.args[1])?.cloned();
    let Some(set) = set else {
        if count.is_some() {
            call.reply.array(0);
        } else {
            call.reply.null();
        }
        return Ok(());
    };
    let rng = &mut call.keyspace.rng;
    match count {
        None => {
            let member = member(&set, rng.below(set.len() as u64) as usize);
            call.reply.optional(member.map(|(member, _)| member).as_deref());
        }
        Some(Count::Different(count)) => {
            let members = sample_indexes(set.len(), count, rng);
            let members: Vec<_> =
                members.into_iter().filter_map(|rank| member(&set, rank)).collect();
            reply_members(&mut call.reply, members.into_iter(), with_scores);
        }
        Some(Count::Repeated(count)) => return repeated(call, &set, count, with_scores),
    }
    Ok(())
}

fn member(set: &SortedSet, rank: usize) -> Option<(Item<'_>, f64)> {
    set.range(rank..rank + 1).next()
}

fn repeated(
    call: &mut Call<'_, '_>,
    set: &SortedSet,
    count: usize,
    with_scores: bool,
) -> Result<(), CommandError> {
    let as_pairs = with_scores && call.reply.protocol() == Protocol::V3;
    call.reply.array(if with_scores && !as_pairs { count * 2 } else { count });
    for _ in 0..count {
        let rank = call.keyspace.rng.below(set.len() as u64) as usize;
        let Some((member, score)) = member(set, rank) else { break };
        if as_pairs {
            call.reply.array(2);
        }
        call.reply.bulk(&member);
        if with_scores {
            call.reply.double(score);
        }
        call.reply.check_size()?;
    }
    Ok(())
}
