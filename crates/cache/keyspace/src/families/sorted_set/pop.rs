//! Commands that remove the members with the lowest or highest scores. Blocking commands wait until
//! there is a member.

use crate::{
    call::Call, compact::Item, error::CommandError, families::keys::ManyKeys, key_map::KeyLocation,
    observers::Class, reply::Protocol, value::SortedSet, waiting::Awaited,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Least,
    Greatest,
}

impl End {
    fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word {
            _ if word.eq_ignore_ascii_case(b"min") => Ok(Self::Least),
            _ if word.eq_ignore_ascii_case(b"max") => Ok(Self::Greatest),
            _ => Err(CommandError::Syntax),
        }
    }

    fn event(self) -> &'static str {
        if self == Self::Least { "zpopmin" } else { "zpopmax" }
    }
}

/// Removes up to `count` members, and appends them to the reply.
fn take(
    call: &mut Call<'_, '_>,
    (at, key): (KeyLocation, &[u8]),
    end: End,
    count: usize,
    as_pairs: bool,
) -> Result<(), CommandError> {
    let (hasher, reply) = (call.keyspace.keys.hasher(), &mut call.reply);
    call.keyspace.effects.name([end.event().as_bytes(), key, count.to_string().as_bytes()]);
    call.keyspace.update(at, key, |set: &mut SortedSet| {
        let (len, count) = (set.len(), count.min(set.len()));
        let mut append = |(member, score): (Item<'_>, f64)| {
            if as_pairs {
                reply.array(2);
            }
            reply.bulk(&member);
            reply.double(score);
        };
        let range = if end == End::Least { 0..count } else { len - count..len };
        match end {
            End::Least => set.range(range.clone()).for_each(&mut append),
            End::Greatest => set.range(range.clone()).rev().for_each(&mut append),
        }
        set.remove_range(hasher, range);
    })?;
    call.keyspace.removed_elements(at, key, Class::SortedSet, end.event());
    Ok(())
}

pub(super) fn zpopmin(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, End::Least)
}

pub(super) fn zpopmax(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, End::Greatest)
}

fn pop(call: &mut Call<'_, '_>, end: End) -> Result<(), CommandError> {
    let count = match call.args.len() {
        2 => None,
        3 => Some(call.integer_from(2, 0, "ERR value is out of range, must be positive")?),
        _ => return Err(CommandError::Syntax),
    };
    let key = call.arg(1)?;
    let len = call.keyspace.collection::<SortedSet>(call.at, key)?.map_or(0, SortedSet::len);
    let taken = count.unwrap_or(1).min(len);
    let as_pairs = count.is_some() && call.reply.protocol() == Protocol::V3;
    call.reply.array(if as_pairs { taken } else { taken * 2 });
    if taken > 0 { take(call, (call.at, key), end, taken, as_pairs) } else { Ok(()) }
}

pub(super) fn bzpopmin(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop_or_wait(call, End::Least)
}

pub(super) fn bzpopmax(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop_or_wait(call, End::Greatest)
}

fn pop_or_wait(call: &mut Call<'_, '_>, end: End) -> Result<(), CommandError> {
    let last = call.args.len() - 1;
    let timeout = call.timeout(last)?;
    let keys = call.args.iter_from(1).take(last - 1);
    let Some((at, key)) = call.find_elements::<SortedSet>(keys.clone())? else {
        call.wait_for(keys.map(|key| (key, Awaited::SortedSet)), timeout);
        return Ok(());
    };
    call.reply.array(3);
    call.reply.bulk(key);
    take(call, (at, key), end, 1, false)
}

/// Removes members from the first key that exists. Returns false if none of the keys exists.
fn pop_many(call: &mut Call<'_, '_>, sets: &ManyKeys<End>) -> Result<bool, CommandError> {
    let Some((at, key)) = call.find_elements::<SortedSet>(sets.keys(call))? else {
        return Ok(false);
    };
    let len = call.keyspace.collection::<SortedSet>(at, key)?.map_or(0, SortedSet::len);
    let count = sets.count.min(len);
    call.reply.array(2);
    call.reply.bulk(key);
    call.reply.array(count);
    take(call, (at, key), sets.end, count, true)?;
    Ok(true)
}

pub(super) fn zmpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = ManyKeys::parse(call, 1, End::parse)?;
    if !pop_many(call, &sets)? {
        call.reply.null_array();
    }
    Ok(())
}

pub(super) fn bzmpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = ManyKeys::parse(call, 2, End::parse)?;
    let timeout = call.timeout(1)?;
    if !pop_many(call, &sets)? {
        call.wait_for(sets.keys(call).map(|key| (key, Awaited::SortedSet)), timeout);
    }
    Ok(())
}
