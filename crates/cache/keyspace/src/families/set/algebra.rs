//! Intersections, unions and differences.

use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    location::KeyHasher,
    observers::Class,
    value::Set,
};

/// Returns clones of the sets at `keys`. A clone shares its members with the stored set.
/// A missing key counts as an empty set.
fn sets<'a>(
    call: &mut Call<'_, '_>,
    keys: impl Iterator<Item = &'a [u8]>,
) -> Result<Vec<Set>, CommandError> {
    let keyspace = &mut *call.keyspace;
    keys.map(|key| {
        Ok(keyspace.collection::<Set>(keyspace.locate(key), key)?.cloned().unwrap_or_default())
    })
    .collect()
}

/// Members that are in any set. Starts with a clone of the largest set, and adds the members of the
/// others. The clone is cheap, because only the parts that change are copied.
fn union(mut sets: Vec<Set>, hasher: &KeyHasher) -> Set {
    sets.sort_by_key(Set::len);
    let mut union = sets.pop().unwrap_or_default();
    for member in sets.iter().flat_map(Set::iter) {
        union.insert(hasher, &member);
    }
    union
}

/// Members of the first set that are in no other.
fn difference(mut sets: Vec<Set>, hasher: &KeyHasher) -> Set {
    let mut others = sets.split_off(1);
    let mut first = sets.pop().unwrap_or_default();
    let members: usize = others.iter().map(Set::len).sum();
    // Chooses the way with fewer lookups. Either of them can be slower than the other by any
    // factor.
    if members < first.len().saturating_mul(others.len()) {
        for member in others.iter().flat_map(Set::iter) {
            first.remove(hasher, &member);
        }
        return first;
    }
    // Searches the largest set first, because it most likely contains the member.
    others.sort_by_key(|set| std::cmp::Reverse(set.len()));
    let mut difference = Set::default();
    for member in first.iter() {
        if !others.iter().any(|set| set.contains(hasher, &member)) {
            difference.insert(hasher, &member);
        }
    }
    difference
}

pub(super) fn sinter(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut sets = sets(call, call.args.iter_from(1))?;
    let hasher = call.keyspace.keys.hasher();
    let members: Vec<_> = Set::intersection(&mut sets, &hasher).collect();
    call.reply.set(members.len());
    members.iter().for_each(|member| call.reply.bulk(member));
    Ok(())
}

pub(super) fn sinterstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut sets = sets(call, call.args.iter_from(2))?;
    let hasher = call.keyspace.keys.hasher();
    let mut result = Set::default();
    for member in Set::intersection(&mut sets, &hasher) {
        result.insert(&hasher, &member);
    }
    store(call, result, "sinterstore")
}

pub(super) fn sintercard(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let args = call.args;
    let count = parse_integer(&args[1]).and_then(|count| usize::try_from(count).ok());
    let count = count.filter(|count| *count > 0).ok_or("ERR numkeys should be greater than 0")?;
    if count > args.len() - 2 {
        return Err("ERR Number of keys can't be greater than number of args".into());
    }
    let mut limit = usize::MAX;
    let mut options = args.iter_from(2 + count);
    while let Some(option) = options.next() {
        let value = options.next().filter(|_| option.eq_ignore_ascii_case(b"limit"));
        let value = parse_integer(value.ok_or(CommandError::Syntax)?);
        let value = value.and_then(|value| usize::try_from(value).ok());
        limit = match value.ok_or("ERR LIMIT can't be negative")? {
            0 => usize::MAX,
            limit => limit,
        };
    }
    let mut sets = sets(call, args.iter_from(2).take(count))?;
    let members = Set::intersection(&mut sets, &call.keyspace.keys.hasher()).take(limit).count();
    call.reply.integer(members as i64);
    Ok(())
}

pub(super) fn sunion(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = sets(call, call.args.iter_from(1))?;
    reply(call, &union(sets, &call.keyspace.keys.hasher()));
    Ok(())
}

pub(super) fn sunionstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = sets(call, call.args.iter_from(2))?;
    store(call, union(sets, &call.keyspace.keys.hasher()), "sunionstore")
}

pub(super) fn sdiff(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = sets(call, call.args.iter_from(1))?;
    reply(call, &difference(sets, &call.keyspace.keys.hasher()));
    Ok(())
}

pub(super) fn sdiffstore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sets = sets(call, call.args.iter_from(2))?;
    store(call, difference(sets, &call.keyspace.keys.hasher()), "sdiffstore")
}

fn reply(call: &mut Call<'_, '_>, set: &Set) {
    call.reply.set(set.len());
    set.iter().for_each(|member| call.reply.bulk(&member));
}

/// Stores `set` in the destination key, and replies with the number of its members.
fn store(call: &mut Call<'_, '_>, set: Set, event: &'static str) -> Result<(), CommandError> {
    call.reply.integer(set.len() as i64);
    call.keyspace.set_collection(call.at, &call.args[1], set, Class::Set, event);
    Ok(())
}
