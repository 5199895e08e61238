//! `LMOVE`, `RPOPLPUSH`, and their blocking forms.

use crate::{
    call::Call,
    error::CommandError,
    observers::Class,
    value::{List, Side},
    waiting::Awaited,
};
use base::Duration;

/// Sides of a move: where the element leaves the source list, and where it enters the destination
/// list.
#[derive(Clone, Copy)]
struct Sides {
    from: Side,
    to: Side,
}

const RPOPLPUSH: Sides = Sides { from: Side::Right, to: Side::Left };

impl Sides {
    fn parse(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        Ok(Self { from: Side::parse(call.arg(3)?)?, to: Side::parse(call.arg(4)?)? })
    }
}

pub(super) fn lmove(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sides = Sides::parse(call)?;
    transfer_or_null(call, sides)
}

pub(super) fn rpoplpush(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    transfer_or_null(call, RPOPLPUSH)
}

fn transfer_or_null(call: &mut Call<'_, '_>, sides: Sides) -> Result<(), CommandError> {
    if !transfer(call, sides)? {
        call.reply.null();
    }
    Ok(())
}

pub(super) fn blmove(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let sides = Sides::parse(call)?;
    let timeout = call.timeout(5)?;
    let [_, source, destination, from, to] = [0, 1, 2, 3, 4].map(|number| &call.args[number]);
    call.keyspace.effects.name([b"LMOVE", source, destination, from, to]);
    transfer_or_wait(call, sides, timeout)
}

pub(super) fn brpoplpush(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let timeout = call.timeout(3)?;
    call.keyspace.effects.name([b"RPOPLPUSH", &call.args[1], &call.args[2]]);
    transfer_or_wait(call, RPOPLPUSH, timeout)
}

fn transfer_or_wait(
    call: &mut Call<'_, '_>,
    sides: Sides,
    timeout: Option<Duration>,
) -> Result<(), CommandError> {
    let source = call.args.iter_from(1).take(1);
    if call.find_elements::<List>(source.clone())?.is_some() {
        transfer(call, sides)?;
    } else if call.caller.may_wait {
        call.wait_for(source.map(|key| (key, Awaited::List)), timeout);
    } else {
        call.reply.null();
    }
    Ok(())
}

/// Moves an element, and replies with it. Returns false if the source is empty.
fn transfer(call: &mut Call<'_, '_>, sides: Sides) -> Result<bool, CommandError> {
    let (source, destination) = (&call.args[1], &call.args[2]);
    let Some(list) = call.keyspace.collection::<List>(call.at, source)? else { return Ok(false) };
    let Some(element) = list.end(sides.from).map(|element| element.to_vec()) else {
        return Ok(false);
    };
    if source == destination {
        // Pops and pushes in one update. Otherwise a list with one element would be removed in
        // between, and lose its expiry.
        call.keyspace.update(call.at, source, |list: &mut List| {
            list.pop(sides.from, 1);
            list.push(sides.to, &element);
        })?;
        call.keyspace.changed(source, Class::List, sides.to.push_event());
        call.keyspace.changed(source, Class::List, sides.from.pop_event());
    } else {
        let to = call.keyspace.locate(destination);
        call.keyspace.update(to, destination, |list: &mut List| list.push(sides.to, &element))?;
        call.keyspace.changed(destination, Class::List, sides.to.push_event());
        call.keyspace.update(call.at, source, |list: &mut List| list.pop(sides.from, 1))?;
        call.keyspace.removed_elements(call.at, source, Class::List, sides.from.pop_event());
    }
    call.reply.bulk(&element);
    Ok(true)
}
