//! `SPOP` and `SRANDMEMBER`

use crate::{
    call::Call, error::CommandError, families::random::Count, observers::Class, value::Set,
};

pub(super) fn spop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if call.args.len() > 3 {
        return Err(CommandError::Syntax);
    }
    let has_count = call.args.len() == 3;
    let count = if has_count { call.integer(2).unwrap_or(-1) } else { 1 };
    let count =
        usize::try_from(count).map_err(|_| "ERR value is out of range, must be positive")?;
    let key = &call.args[1];
    // Clones the set, because drawing random numbers needs mutable access to the store. The clone
    // does not copy the members.
    let Some(set) = call.keyspace.collection::<Set>(call.at, key)?.cloned() else {
        if has_count {
            call.reply.set(0)
        } else {
            call.reply.null()
        }
        return Ok(());
    };
    let drawn = set.sample(count, &mut call.keyspace.rng);
    if has_count {
        call.reply.set(drawn.len());
    }
    drawn.iter().for_each(|member| call.reply.bulk(member));
    if drawn.is_empty() {
        return Ok(());
    }
    if has_count && drawn.len() == set.len() {
        call.keyspace.remove(call.at, key);
        call.keyspace.effects.name([b"DEL", key]);
    } else {
        let members: Vec<Box<[u8]>> = drawn.iter().map(|member| member[..].into()).collect();
        let members = members.iter().map(|member| &**member);
        call.keyspace.effects.name_in_parts(&[b"SREM", key], members.clone().map(|it| [it]), &[]);
        drop(set);
        let hasher = call.keyspace.keys.hasher();
        call.keyspace.update::<Set, _>(call.at, key, |set| {
            members.for_each(|member| {
                set.remove(&hasher, member);
            });
        })?;
    }
    call.keyspace.removed_elements(call.at, key, Class::Set, "spop");
    Ok(())
}

pub(super) fn srandmember(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if call.args.len() > 3 {
        return Err(CommandError::Syntax);
    }
    let count = if call.args.len() == 3 { Some(Count::parse(call, 2)?) } else { None };
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?.cloned().unwrap_or_default();
    let rng = &mut call.keyspace.rng;
    let mut draw = || set.random(rng);
    match count {
        None => call.reply.optional(draw().as_deref()),
        Some(Count::Different(count)) => {
            let drawn = set.sample(count, rng);
            call.reply.array(drawn.len());
            drawn.iter().for_each(|member| call.reply.bulk(member));
        }
        Some(Count::Repeated(count)) => {
            call.reply.array(if set.len() == 0 { 0 } else { count });
            for member in std::iter::from_fn(draw).take(count) {
                call.reply.bulk(&member);
                call.reply.check_size()?;
            }
        }
    }
    Ok(())
}
