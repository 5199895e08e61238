//! `LPOP`, `RPOP` and `LMPOP`.

use crate::{
    call::Call,
    error::CommandError,
    families::keys::ManyKeys,
    key_map::KeyLocation,
    observers::Class,
    value::{List, Side},
};

pub(super) fn lpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, Side::Left)
}

pub(super) fn rpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, Side::Right)
}

fn pop(call: &mut Call<'_, '_>, side: Side) -> Result<(), CommandError> {
    const RANGE: &str = "ERR value is out of range, must be positive";
    let count = match call.args.len() {
        2 => None,
        3 => Some(call.integer_from(2, 0, RANGE)?),
        _ => return Err(CommandError::Arity(call.name)),
    };
    let key = call.arg(1)?;
    match (call.keyspace.collection::<List>(call.at, key)?, count) {
        (None, None) => call.reply.null(),
        (None, Some(_)) => call.reply.null_array(),
        (Some(_), Some(0)) => call.reply.array(0),
        (Some(_), Some(count)) => take_many(call, call.at, key, side, count)?,
        (Some(_), None) => take_one(call, call.at, key, side)?,
    }
    Ok(())
}

/// Removes an element, and appends it to the reply.
pub(super) fn take_one(
    call: &mut Call<'_, '_>,
    at: KeyLocation,
    key: &[u8],
    side: Side,
) -> Result<(), CommandError> {
    let reply = &mut call.reply;
    call.keyspace.update(at, key, |list: &mut List| {
        list.end(side).into_iter().for_each(|element| reply.bulk(&element));
        list.pop(side, 1);
    })?;
    call.keyspace.removed_elements(at, key, Class::List, side.pop_event());
    Ok(())
}

/// Removes up to `count` elements, and appends them to the reply as array.
pub(super) fn take_many(
    call: &mut Call<'_, '_>,
    at: KeyLocation,
    key: &[u8],
    side: Side,
    count: usize,
) -> Result<(), CommandError> {
    let reply = &mut call.reply;
    call.keyspace.update(at, key, |list: &mut List| {
        reply.array(count.min(list.len()));
        match side {
            Side::Left => list.iter().take(count).for_each(|element| reply.bulk(&element)),
            Side::Right => {
                list.iter().rev().take(count).for_each(|element| reply.bulk(&element));
            }
        }
        list.pop(side, count);
    })?;
    call.keyspace.removed_elements(at, key, Class::List, side.pop_event());
    Ok(())
}

/// Removes elements from the first list that is not empty, and replies with them. Returns whether
/// there is such a list.
pub(super) fn pop_many(
    call: &mut Call<'_, '_>,
    lists: &ManyKeys<Side>,
) -> Result<bool, CommandError> {
    let Some((at, key)) = call.find_elements::<List>(lists.keys(call))? else {
        return Ok(false);
    };
    let len = call.keyspace.collection::<List>(at, key)?.map_or(0, List::len);
    let (command, count) = (lists.end.pop_command(), lists.count.min(len).to_string());
    call.keyspace.effects.name([command, key, count.as_bytes()]);
    call.reply.array(2);
    call.reply.bulk(key);
    take_many(call, at, key, lists.end, lists.count)?;
    Ok(true)
}

pub(super) fn lmpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let lists = ManyKeys::parse(call, 1, Side::parse)?;
    if !pop_many(call, &lists)? {
        call.reply.null_array();
    }
    Ok(())
}
