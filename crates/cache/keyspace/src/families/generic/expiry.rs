//! Expiry of keys.

use super::super::string::TimeUnit::{self, Milliseconds, Seconds};
use crate::{call::Call, error::CommandError, segment::NEVER};

pub fn expire(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_expiry(call, call.keyspace.clock_ms, Seconds)
}

pub fn pexpire(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_expiry(call, call.keyspace.clock_ms, Milliseconds)
}

pub fn expireat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_expiry(call, 0, Seconds)
}

pub fn pexpireat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set_expiry(call, 0, Milliseconds)
}

/// Conditions under which a new expiry replaces the old one.
#[derive(Clone, Copy, Debug, Default)]
struct Conditions {
    /// `NX`: only if the key has no expiry.
    missing: bool,
    /// `XX`: only if the key has an expiry.
    exists: bool,
    /// `GT`: only if the new expiry is later. A key without an expiry never meets this condition.
    later: bool,
    /// `LT`: only if the new expiry is earlier.
    earlier: bool,
}

impl Conditions {
    fn read(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let mut conditions = Self::default();
        for word in call.args.iter_from(3) {
            match word.to_ascii_uppercase().as_slice() {
                b"NX" => conditions.missing = true,
                b"XX" => conditions.exists = true,
                b"GT" => conditions.later = true,
                b"LT" => conditions.earlier = true,
                _ => {
                    let word = String::from_utf8_lossy(&word[..word.len().min(128)]);
                    return Err(CommandError::Other(
                        format!("ERR Unsupported option {word}").into(),
                    ));
                }
            }
        }
        let Self { missing, exists, later, earlier } = conditions;
        if missing && (exists || later || earlier) {
            return Err(
                "ERR NX and XX, GT or LT options at the same time are not compatible".into()
            );
        }
        if later && earlier {
            return Err("ERR GT and LT options at the same time are not compatible".into());
        }
        Ok(conditions)
    }

    fn allow(self, old: u64, new: i64) -> bool {
        let new = u64::try_from(new).unwrap_or(0);
        !(self.missing && old != NEVER
            || self.exists && old == NEVER
            || self.later && new <= old
            || self.earlier && new >= old)
    }
}

fn set_expiry(call: &mut Call<'_, '_>, base: u64, unit: TimeUnit) -> Result<(), CommandError> {
    let conditions = Conditions::read(call)?;
    let time = unit.to_ms(call.integer(2)?).and_then(|time| time.checked_add(base as i64));
    let time = time.ok_or(CommandError::InvalidExpiry(call.name))?;
    let key = call.arg(1)?;
    let old = call.keyspace.entry(call.at, key).map(|entry| entry.expires_at);
    let is_set = old.is_some_and(|old| conditions.allow(old, time));
    if is_set {
        call.keyspace.expire_at(call.at, key, u64::try_from(time).unwrap_or(0));
    }
    call.reply.integer(i64::from(is_set));
    Ok(())
}

pub fn ttl(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show_expiry(call, call.keyspace.now.unix_ms, Seconds)
}

pub fn pttl(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show_expiry(call, call.keyspace.now.unix_ms, Milliseconds)
}

pub fn expiretime(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show_expiry(call, 0, Seconds)
}

pub fn pexpiretime(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    show_expiry(call, 0, Milliseconds)
}

fn show_expiry(call: &mut Call<'_, '_>, base: u64, unit: TimeUnit) -> Result<(), CommandError> {
    let expiry = call.keyspace.peek_counted(call.at, &call.args[1]).map(|entry| entry.expires_at);
    call.reply.integer(match (expiry, unit) {
        (None, _) => -2,
        (Some(NEVER), _) => -1,
        (Some(time), Milliseconds) => (time - base) as i64,
        (Some(time), Seconds) => ((time - base + 500) / 1000) as i64,
    });
    Ok(())
}

pub fn persist(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let key = call.arg(1)?;
    let expires = call.keyspace.entry(call.at, key).is_some_and(|entry| entry.expires_at != NEVER);
    if expires {
        call.keyspace.persist(call.at, key);
    }
    call.reply.integer(i64::from(expires));
    Ok(())
}
