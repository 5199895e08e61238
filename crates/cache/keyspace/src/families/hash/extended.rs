//! `HGETEX`, `HSETEX` and `HGETDEL`

use super::{
    arguments::{self, INVALID_NUMBER},
    expiry,
};
use crate::{
    call::Call,
    error::CommandError,
    observers::Class,
    segment::NEVER,
    value::{Element, Hash},
};

/// An expiry in the past, which removes a field.
const LONG_AGO: u64 = 0;

pub(super) fn hgetdel(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let names = arguments::fields(call, 2, INVALID_NUMBER)?;
    expiry::change(call, names, LONG_AGO, |reply, field| {
        reply.optional(field.map(|field| field.value).as_deref());
        field.is_some()
    })
}

pub(super) fn hgetex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (new, position) = if call.is_word(2, "persist") {
        (Some(NEVER), 3)
    } else {
        let new = arguments::expiry_option(call, 2)?;
        (new, if new.is_some() { 4 } else { 2 })
    };
    let names = arguments::fields(call, position, INVALID_NUMBER)?;
    // The size is checked first, because the command cannot be refused once it has changed an
    // expiry.
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    let values = names.clone().filter_map(|name| fields.get(&call.args[name]));
    call.reply.check_repeated(values.map(|field| field.value.len()).sum())?;
    expiry::change(call, names, new.unwrap_or(NEVER), |reply, field| {
        reply.optional(field.map(|field| field.value).as_deref());
        field.zip(new).is_some_and(|(field, new)| new != field.expires_at)
    })
}

/// Options of `HSETEX`.
#[derive(Clone, Copy, Debug, Default)]
struct SetOptions {
    /// `FXX` (true): set the fields only if all of them exist. `FNX` (false): only if none exists.
    must_exist: Option<bool>,
    expiry: Option<NewExpiry>,
    /// Position of the first field name among the arguments.
    fields: usize,
}

#[derive(Clone, Copy, Debug)]
enum NewExpiry {
    Keep,
    At(u64),
}

impl SetOptions {
    fn parse(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut number = 2;
        while !call.is_word(number, "fields") {
            let (must_exist, keeps) =
                (call.is_word(number, "fxx"), call.is_word(number, "keepttl"));
            if must_exist || call.is_word(number, "fnx") {
                if options.must_exist.replace(must_exist).is_some() {
                    return Err("ERR Only one of FXX or FNX arguments can be specified".into());
                }
            } else if let Some(expiry) = if keeps {
                Some(NewExpiry::Keep)
            } else {
                arguments::expiry_option(call, number)?.map(NewExpiry::At)
            } {
                if options.expiry.replace(expiry).is_some() {
                    return Err(
                        "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
                            .into(),
                    );
                }
                number += usize::from(!keeps);
            } else {
                return Err(unknown(call, number));
            }
            number += 1;
        }
        let pairs = call.args.len().saturating_sub(number + 2);
        let count = call.integer(number + 1).ok().filter(|count| *count > 0);
        let count = count.ok_or("ERR invalid number of fields")?;
        if usize::try_from(count).ok().and_then(|count| count.checked_mul(2)) != Some(pairs) {
            return Err(CommandError::Arity(call.name));
        }
        Ok(Self { fields: number + 2, ..options })
    }
}

fn unknown(call: &Call<'_, '_>, number: usize) -> CommandError {
    match call.args.get(number) {
        Some(arg) => {
            let arg = String::from_utf8_lossy(&arg[..arg.len().min(128)]);
            CommandError::Other(format!("ERR unknown argument: {arg}").into())
        }
        None => CommandError::Arity(call.name),
    }
}

pub(super) fn hsetex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = SetOptions::parse(call)?;
    let (key, args) = (&call.args[1], call.args);
    let names = (options.fields..args.len()).step_by(2);
    call.keyspace.expire_named_fields(call.at, key, names.clone().map(|name| &args[name]))?;
    let fields = call.keyspace.fields(call.at, key)?;
    if let Some(must_exist) = options.must_exist
        && names.clone().any(|name| fields.get(&args[name]).is_some() != must_exist)
    {
        call.reply.integer(0);
        return Ok(());
    }
    let keeps = matches!(options.expiry, Some(NewExpiry::Keep));
    let expires_at = if let Some(NewExpiry::At(time)) = options.expiry { time } else { NEVER };
    let is_past = expires_at <= call.keyspace.now.unix_ms;
    let hasher = call.keyspace.keys.hasher();
    call.keyspace.update::<Hash, _>(call.at, key, |hash| {
        for name in names.clone() {
            let (key, value) = (&args[name], &args[name + 1]);
            if is_past {
                hash.remove(&hasher, key);
                continue;
            }
            let before = hash.get(&hasher, key).filter(|_| keeps);
            let expires_at = before.map_or(expires_at, |field| field.expires_at);
            hash.set(&hasher, Element::new(key, value, expires_at));
        }
    })?;
    call.keyspace.changed(key, Class::Hash, "hset");
    if is_past {
        let names: Vec<&[u8]> = names.map(|name| &args[name]).collect();
        expiry::report(call, &names, expires_at);
    } else {
        if expires_at != NEVER {
            call.keyspace.changed(key, Class::Hash, "hexpire");
        }
        name_effect(call, options, expires_at);
    }
    call.reply.integer(1);
    Ok(())
}

/// Writes `HSETEX` to the log without `FNX` and `FXX`, and with an absolute expiry. Replicas then
/// get the same result.
fn name_effect(call: &mut Call<'_, '_>, options: SetOptions, expires_at: u64) {
    let time = expires_at.to_string();
    let expiry: &[&[u8]] = match options.expiry {
        None => &[],
        Some(NewExpiry::Keep) => &[b"KEEPTTL"],
        Some(NewExpiry::At(_)) => &[b"PXAT", time.as_bytes()],
    };
    let command: [&[u8]; 2] = [b"HSETEX", &call.args[1]];
    let fields = call.args.iter_from(options.fields - 2);
    call.keyspace.effects.name(command.into_iter().chain(expiry.iter().copied()).chain(fields));
}
