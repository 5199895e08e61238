//! Commands for the members of one set.

use crate::{call::Call, error::CommandError, families::scan, observers::Class, value::Set};

pub(super) fn sadd(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, members) = (&call.args[1], call.args.iter_from(2));
    let hasher = call.keyspace.keys.hasher();
    let added = call.keyspace.update::<Set, _>(call.at, key, |set| {
        members.filter(|member| set.insert(&hasher, member)).count()
    })?;
    if added > 0 {
        call.keyspace.changed(key, Class::Set, "sadd");
    }
    call.reply.integer(added as i64);
    Ok(())
}

pub(super) fn srem(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, members) = (&call.args[1], call.args.iter_from(2));
    let hasher = call.keyspace.keys.hasher();
    let removed = call.keyspace.update::<Set, _>(call.at, key, |set| {
        members.filter(|member| set.remove(&hasher, member)).count()
    })?;
    if removed > 0 {
        call.keyspace.removed_elements(call.at, key, Class::Set, "srem");
    }
    call.reply.integer(removed as i64);
    Ok(())
}

pub(super) fn sismember(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?;
    let found = set.is_some_and(|set| set.contains(&hasher, &call.args[2]));
    call.reply.integer(i64::from(found));
    Ok(())
}

pub(super) fn smismember(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?;
    call.reply.array(call.args.len() - 2);
    for member in call.args.iter_from(2) {
        let found = set.is_some_and(|set| set.contains(&hasher, member));
        call.reply.integer(i64::from(found));
    }
    Ok(())
}

pub(super) fn scard(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?;
    call.reply.integer(set.map_or(0, |set| set.len() as i64));
    Ok(())
}

pub(super) fn smembers(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?;
    call.reply.set(set.map_or(0, Set::len));
    set.into_iter().flat_map(Set::iter).for_each(|member| call.reply.bulk(&member));
    Ok(())
}

pub(super) fn sscan(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let cursor = scan::parse_cursor(&call.args[2])?;
    if call.keyspace.collection::<Set>(call.at, &call.args[1])?.is_none() {
        scan::reply(&mut call.reply, 0, &[]);
        return Ok(());
    }
    let options = scan::Options::parse(call, 3)?;
    let hasher = call.keyspace.keys.hasher();
    let set = call.keyspace.collection::<Set>(call.at, &call.args[1])?;
    let mut found = Vec::new();
    let cursor = set.map_or(0, |set| {
        set.scan(cursor, options.count, &hasher, |member| {
            found.extend(options.matches(&member).then_some(member));
        })
    });
    options.finish()?;
    let found: Vec<&[u8]> = found.iter().map(|member| &**member).collect();
    scan::reply(&mut call.reply, cursor, &found);
    Ok(())
}

pub(super) fn smove(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    call.check_conversion()?;
    call.check_transfer(call.arg(1)?, call.arg(2)?, call.args.size())?;
    let (from, to, member) = (&call.args[1], &call.args[2], &call.args[3]);
    let (hasher, target) = (call.keyspace.keys.hasher(), call.keyspace.locate(to));
    let Some(set) = call.keyspace.collection::<Set>(call.at, from)? else {
        call.reply.integer(0);
        return Ok(());
    };
    let is_member = set.contains(&hasher, member);
    call.keyspace.collection::<Set>(target, to)?;
    if is_member && from != to {
        call.keyspace.update::<Set, _>(call.at, from, |set| set.remove(&hasher, member))?;
        call.keyspace.removed_elements(call.at, from, Class::Set, "srem");
        let is_new =
            call.keyspace.update::<Set, _>(target, to, |set| set.insert(&hasher, member))?;
        if is_new {
            call.keyspace.changed(to, Class::Set, "sadd");
        }
    }
    call.reply.integer(i64::from(is_member));
    Ok(())
}
