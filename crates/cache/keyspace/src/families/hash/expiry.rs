//! `HEXPIRE`, `HTTL`, `HPERSIST` and their variants.

use super::arguments::{self, INVALID_NUMBER, Unit};
use crate::{
    call::Call,
    error::CommandError,
    observers::Class,
    reply::ReplyWriter,
    segment::NEVER,
    value::{Element, Hash},
};
use std::ops::Range;

/// Reply for a field that does not exist.
const MISSING: i64 = -2;
/// Reply for a field that has no expiry.
const WITHOUT_EXPIRY: i64 = -1;
const REFUSED: i64 = 0;
const DONE: i64 = 1;
const REMOVED: i64 = 2;

pub(super) fn hexpire(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    expire(call, Unit::EX)
}

pub(super) fn hpexpire(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    expire(call, Unit::PX)
}

pub(super) fn hexpireat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    expire(call, Unit::EXAT)
}

pub(super) fn hpexpireat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    expire(call, Unit::PXAT)
}

/// Check for `NX`, `XX`, `GT` or `LT`. Takes the old and the new expiry, and returns true if the
/// new one may be set.
type Condition = fn(u64, u64) -> bool;

fn condition(call: &Call<'_, '_>, number: usize) -> Option<Condition> {
    const CONDITIONS: [(&str, Condition); 4] = [
        ("nx", |old, _| old == NEVER),
        ("xx", |old, _| old != NEVER),
        ("gt", |old, new| new > old),
        ("lt", |old, new| new < old),
    ];
    let found = CONDITIONS.iter().find(|(word, _)| call.is_word(number, word));
    found.map(|(_, condition)| *condition)
}

/// Redis reports a key of another type before a wrong argument.
fn check_type(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    call.keyspace.fields(call.at, &call.args[1])?;
    Ok(())
}

fn expire(call: &mut Call<'_, '_>, unit: Unit) -> Result<(), CommandError> {
    check_type(call)?;
    let new = arguments::expiry(call, 2, unit)?;
    let condition = condition(call, 3);
    let position = 3 + usize::from(condition.is_some());
    let names =
        arguments::fields(call, position, "ERR Parameter `numFields` should be greater than 0")?;
    let done = if new <= call.keyspace.now.unix_ms { REMOVED } else { DONE };
    change(call, names, new, |reply, field| {
        let outcome = match field {
            None => MISSING,
            Some(field) if !condition.is_none_or(|met| met(field.expires_at, new)) => REFUSED,
            Some(_) => done,
        };
        reply.integer(outcome);
        outcome == done
    })
}

pub(super) fn hpersist(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    check_type(call)?;
    let names = arguments::fields(call, 2, INVALID_NUMBER)?;
    change(call, names, NEVER, |reply, field| {
        let outcome = match field.map(|field| field.expires_at) {
            None => MISSING,
            Some(NEVER) => WITHOUT_EXPIRY,
            Some(_) => DONE,
        };
        reply.integer(outcome);
        outcome == DONE
    })
}

/// Calls `answer` for each field in the arguments. `answer` writes the reply for the field, and
/// returns true if the field gets the new expiry. If that expiry is in the past, the field is
/// removed.
pub(super) fn change(
    call: &mut Call<'_, '_>,
    names: Range<usize>,
    expires_at: u64,
    mut answer: impl FnMut(&mut ReplyWriter<'_>, Option<Element<'_>>) -> bool,
) -> Result<(), CommandError> {
    if expires_at > call.keyspace.now.unix_ms && expires_at != NEVER {
        call.check_conversion()?;
    }
    let (key, names) = (&call.args[1], call.args.iter_from(names.start));
    call.keyspace.expire_named_fields(call.at, key, names.clone())?;
    let (hasher, now) = (call.keyspace.keys.hasher(), call.keyspace.now.unix_ms);
    let reply = &mut call.reply;
    reply.array(names.len());
    let changed: Vec<&[u8]> = call.keyspace.update::<Hash, _>(call.at, key, |hash| {
        let mut change = |name: &&[u8]| {
            let changes = answer(reply, hash.get(&hasher, name));
            if changes && expires_at <= now {
                hash.remove(&hasher, name);
            } else if changes {
                hash.set_expiry(&hasher, name, expires_at);
            }
            changes
        };
        names.filter(|name| change(name)).collect()
    })?;
    report(call, &changed, expires_at);
    Ok(())
}

/// Reports that the expiry of fields has changed. If `expires_at` is in the past, reports their
/// removal instead.
pub(super) fn report(call: &mut Call<'_, '_>, names: &[&[u8]], expires_at: u64) {
    if names.is_empty() {
        return;
    }
    let key = &call.args[1];
    let (time, count) = (expires_at.to_string(), names.len().to_string());
    let (time, count) = (time.as_bytes(), count.as_bytes());
    let (effect, event): (&[&[u8]], _) = if expires_at <= call.keyspace.now.unix_ms {
        (&[b"HDEL", key], "hdel")
    } else if expires_at == NEVER {
        (&[b"HPERSIST", key, b"FIELDS", count], "hpersist")
    } else {
        (&[b"HPEXPIREAT", key, time, b"FIELDS", count], "hexpire")
    };
    call.keyspace.effects.name(effect.iter().chain(names).copied());
    call.keyspace.removed_elements(call.at, key, Class::Hash, event);
}

pub(super) fn httl(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show(call, |expires_at, now| (expires_at - now).div_ceil(1000))
}

pub(super) fn hpttl(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show(call, |expires_at, now| expires_at - now)
}

pub(super) fn hexpiretime(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show(call, |expires_at, _| expires_at.div_ceil(1000))
}

pub(super) fn hpexpiretime(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show(call, |expires_at, _| expires_at)
}

fn show(call: &mut Call<'_, '_>, time: fn(u64, u64) -> u64) -> Result<(), CommandError> {
    let names = arguments::fields(call, 2, INVALID_NUMBER);
    // As in `check_type`, a wrong type is reported first.
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    let names = names?;
    call.reply.array(names.len());
    for name in call.args.iter_from(names.start) {
        call.reply.integer(match fields.get(name).map(|field| field.expires_at) {
            None => MISSING,
            Some(NEVER) => WITHOUT_EXPIRY,
            Some(expires_at) => time(expires_at, fields.now) as i64,
        });
    }
    Ok(())
}
