//! Commands that add, replace and remove elements at any position.

use crate::{
    call::Call,
    compact::Item,
    error::CommandError,
    observers::Class,
    sequence::{resolve_index, resolve_range},
    value::{List, Side},
};

pub(super) fn lpush(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    push(call, Side::Left)
}

pub(super) fn rpush(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    push(call, Side::Right)
}

pub(super) fn lpushx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    push_to_existing(call, Side::Left)
}

pub(super) fn rpushx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    push_to_existing(call, Side::Right)
}

fn push_to_existing(call: &mut Call<'_, '_>, side: Side) -> Result<(), CommandError> {
    if call.keyspace.collection::<List>(call.at, &call.args[1])?.is_some() {
        return push(call, side);
    }
    call.reply.integer(0);
    Ok(())
}

fn push(call: &mut Call<'_, '_>, side: Side) -> Result<(), CommandError> {
    let (key, elements) = (&call.args[1], call.args.iter_from(2));
    let len = call.keyspace.update(call.at, key, |list: &mut List| {
        elements.for_each(|element| list.push(side, element));
        list.len()
    })?;
    call.keyspace.changed(key, Class::List, side.push_event());
    call.reply.integer(len as i64);
    Ok(())
}

pub(super) fn lset(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, index) = (&call.args[1], call.integer(2));
    let list = call.keyspace.collection::<List>(call.at, key)?.ok_or(CommandError::NoSuchKey)?;
    let index = resolve_index(index?, list.len()).ok_or("ERR index out of range")?;
    let element = &call.args[3];
    call.keyspace.update(call.at, key, |list: &mut List| list.set(index, element))?;
    call.keyspace.changed(key, Class::List, "lset");
    call.reply.ok();
    Ok(())
}

pub(super) fn linsert(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let is_after = call.is_word(2, "after");
    if !is_after && !call.is_word(2, "before") {
        return Err(CommandError::Syntax);
    }
    let (key, pivot, element) = (&call.args[1], &call.args[3], &call.args[4]);
    let Some(list) = call.keyspace.collection::<List>(call.at, key)? else {
        call.reply.integer(0);
        return Ok(());
    };
    let Some(found) = list.iter().position(|element| *element == *pivot) else {
        call.reply.integer(-1);
        return Ok(());
    };
    let len = call.keyspace.update(call.at, key, |list: &mut List| {
        list.insert(found + usize::from(is_after), element);
        list.len()
    })?;
    call.keyspace.changed(key, Class::List, "linsert");
    call.reply.integer(len as i64);
    Ok(())
}

pub(super) fn lrem(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, count, wanted) = (&call.args[1], call.integer(2)?, &call.args[3]);
    let Some(list) = call.keyspace.collection::<List>(call.at, key)? else {
        call.reply.integer(0);
        return Ok(());
    };
    let at_most = if count == 0 { usize::MAX } else { count.unsigned_abs() as usize };
    let matches = |(index, element): (usize, Item<'_>)| (*element == *wanted).then_some(index);
    let elements = list.iter().enumerate();
    // The indexes are in descending order, because removing an element changes the indexes of all
    // later elements.
    let found: Vec<usize> = if count < 0 {
        elements.rev().filter_map(matches).take(at_most).collect()
    } else {
        let mut found: Vec<usize> = elements.filter_map(matches).take(at_most).collect();
        found.reverse();
        found
    };
    if !found.is_empty() {
        call.keyspace.update(call.at, key, |list: &mut List| {
            found.iter().for_each(|index| list.remove(*index..index + 1));
        })?;
        call.keyspace.removed_elements(call.at, key, Class::List, "lrem");
    }
    call.reply.integer(found.len() as i64);
    Ok(())
}

pub(super) fn ltrim(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, first, last) = (&call.args[1], call.integer(2)?, call.integer(3)?);
    if call.keyspace.collection::<List>(call.at, key)?.is_some() {
        call.keyspace.update(call.at, key, |list: &mut List| {
            let kept = resolve_range(first, last, list.len());
            list.remove(kept.end..list.len());
            list.remove(0..kept.start);
        })?;
        call.keyspace.removed_elements(call.at, key, Class::List, "ltrim");
    }
    call.reply.ok();
    Ok(())
}
