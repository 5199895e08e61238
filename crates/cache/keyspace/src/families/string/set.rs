//! `SET` and similar commands.

use super::{
    condition::Condition,
    options::{Expiry, Options, TimeUnit},
};
use crate::{
    call::Call,
    error::CommandError,
    key_map::{KeyLocation, TOUCHED},
    observers::Class,
    segment::NEVER,
};

pub fn set(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if call.args.len() == 3 {
        call.keyspace.set_string(call.at, &call.args[1], &call.args[2], NEVER);
        call.keyspace.changed(&call.args[1], Class::String, "set");
        call.reply.ok();
        return Ok(());
    }
    let options = Options::of_set(call.args, 3)?;
    let is_set = set_with(call, 2, options)?;
    if !options.returns_old {
        if is_set { call.reply.ok() } else { call.reply.null() }
    }
    Ok(())
}

pub fn setnx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options { condition: Condition::Missing, ..Options::default() };
    let is_set = set_with(call, 2, options)?;
    call.reply.integer(i64::from(is_set));
    Ok(())
}

pub fn setex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_for(call, TimeUnit::Seconds)
}

pub fn psetex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_for(call, TimeUnit::Milliseconds)
}

fn set_for(call: &mut Call<'_, '_>, unit: TimeUnit) -> Result<(), CommandError> {
    let expiry = Expiry::After(call.arg(2)?, unit);
    set_with(call, 3, Options { expiry, ..Options::default() })?;
    call.reply.ok();
    Ok(())
}

pub fn getset(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_with(call, 2, Options { returns_old: true, ..Options::default() }).map(|_| ())
}

/// Runs `SET`. `value` is the position of the new value among the arguments. Returns false if the
/// condition in `options` prevents the write. With the option `GET`, also replies with the former
/// value.
fn set_with(
    call: &mut Call<'_, '_>,
    value: usize,
    options: Options<'_>,
) -> Result<bool, CommandError> {
    let (key, value) = (call.arg(1)?, call.arg(value)?);
    let expires_at = options.expiry.resolve(call)?;
    if options.returns_old {
        match call.keyspace.string(call.at, key)? {
            Some(old) => call.reply.bulk(old),
            None => call.reply.null(),
        }
    }
    let is_met = options.condition.is_met(call.keyspace, call.at, key)?;
    if is_met {
        store(call, call.at, (key, value), options.expiry, expires_at);
    }
    Ok(is_met)
}

/// Sets one key, and logs that as a `SET` without a condition. `expires_at` is the resolved time of
/// `expiry`.
fn store(
    call: &mut Call<'_, '_>,
    at: KeyLocation,
    (key, value): (&[u8], &[u8]),
    expiry: Expiry<'_>,
    expires_at: Option<u64>,
) {
    let kept = if expiry == Expiry::Keep {
        call.keyspace.entry(at, key).map_or(NEVER, |entry| entry.expires_at)
    } else {
        NEVER
    };
    call.keyspace.set_string(at, key, value, expires_at.unwrap_or(kept));
    match expires_at {
        Some(time) => {
            let mut digits = itoa::Buffer::new();
            let time = digits.format(time);
            call.keyspace.effects.name([&b"SET"[..], key, value, b"PXAT", time.as_bytes()]);
        }
        None if expiry == Expiry::Keep => {
            call.keyspace.effects.name([&b"SET"[..], key, value, b"KEEPTTL"]);
        }
        None => call.keyspace.effects.name([&b"SET"[..], key, value]),
    }
    call.keyspace.changed(key, Class::String, "set");
    if expires_at.is_some() {
        call.keyspace.changed(key, Class::Generic, "expire");
    }
}

pub fn getex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options::of_getex(call.args)?;
    let key = call.arg(1)?;
    let Some((_, old_expiry)) = call.keyspace.string_entry(call.at, key)? else {
        call.reply.null();
        return Ok(());
    };
    let expires_at = options.expiry.resolve(call)?;
    if let Some(value) = call.keyspace.string(call.at, key)? {
        call.reply.bulk(value);
    }
    if let Some(time) = expires_at {
        call.keyspace.expire_at(call.at, key, time);
    } else if options.expiry == Expiry::Remove && old_expiry != NEVER {
        call.keyspace.persist(call.at, key);
    }
    Ok(())
}

pub fn mset(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_all(call)?;
    call.reply.ok();
    Ok(())
}

pub fn msetnx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    check_pairs(call)?;
    let mut keys = call.args.iter_from(1).step_by(2);
    let exists = keys.any(|key| call.keyspace.entry(call.keyspace.locate(key), key).is_some());
    if !exists {
        set_all(call)?;
        call.keyspace.effects.name([&b"MSET"[..]].into_iter().chain(call.args.iter_from(1)));
    }
    call.reply.integer(i64::from(!exists));
    Ok(())
}

/// `MSETEX COUNT KEY VALUE... [NX|XX] [EXPIRY]` of Redis 8.4. It sets all keys or none.
pub fn msetex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let count = call.integer_from(1, 1, "ERR invalid numkeys value")?;
    let args = call.args;
    if count > (args.len() - 2) / 2 {
        return Err("ERR wrong number of key-value pairs".into());
    }
    let options = Options::of_msetex(args, 2 + 2 * count)?;
    let expires_at = options.expiry.resolve(call)?;
    let pairs = || args.iter_from(2).zip(args.iter_from(3)).step_by(2).take(count);
    for (key, _) in pairs() {
        let at = call.keyspace.locate(key);
        if !options.condition.is_met(call.keyspace, at, key)? {
            call.reply.integer(0);
            return Ok(());
        }
    }
    for (key, value) in pairs() {
        store(call, call.keyspace.locate(key), (key, value), options.expiry, expires_at);
    }
    call.reply.integer(1);
    Ok(())
}

fn check_pairs(call: &Call<'_, '_>) -> Result<(), CommandError> {
    if call.args.len().is_multiple_of(2) { Err(CommandError::Arity(call.name)) } else { Ok(()) }
}

fn set_all(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    check_pairs(call)?;
    for first in (1..call.args.len()).step_by(2 * TOUCHED) {
        let keys = call.args.iter_from(first).step_by(2);
        let values = call.args.iter_from(first + 1).step_by(2);
        let locations = call.keyspace.keys.touch_keys(keys.clone());
        for ((at, key), value) in locations.into_iter().zip(keys).zip(values) {
            call.keyspace.set_string(at, key, value, NEVER);
            call.keyspace.changed(key, Class::String, "set");
        }
    }
    Ok(())
}
