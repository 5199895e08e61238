//! `BLPOP`, `BRPOP` and `BLMPOP`.

use super::pop::{pop_many, take_one};
use crate::{
    call::Call,
    error::CommandError,
    families::keys::ManyKeys,
    value::{List, Side},
    waiting::Awaited,
};

pub(super) fn blpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, Side::Left)
}

pub(super) fn brpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    pop(call, Side::Right)
}

fn pop(call: &mut Call<'_, '_>, side: Side) -> Result<(), CommandError> {
    let last = call.args.len() - 1;
    let timeout = call.timeout(last)?;
    let keys = call.args.iter_from(1).take(last - 1);
    let Some((at, key)) = call.find_elements::<List>(keys.clone())? else {
        call.wait_for(keys.map(|key| (key, Awaited::List)), timeout);
        return Ok(());
    };
    call.keyspace.effects.name([side.pop_command(), key]);
    call.reply.array(2);
    call.reply.bulk(key);
    take_one(call, at, key, side)
}

pub(super) fn blmpop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let lists = ManyKeys::parse(call, 2, Side::parse)?;
    let timeout = call.timeout(1)?;
    if !pop_many(call, &lists)? {
        call.wait_for(lists.keys(call).map(|key| (key, Awaited::List)), timeout);
    }
    Ok(())
}
