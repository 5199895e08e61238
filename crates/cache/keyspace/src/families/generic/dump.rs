//! `DUMP` and `RESTORE`: values in the format that Redis and Valkey exchange.

use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    object::Object,
    observers::Class,
    segment::NEVER,
    value::Value,
};
use rdb::Error;

pub fn dump(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let key = call.arg(1)?;
    let Some(entry) = call.keyspace.entry(call.at, key) else {
        call.reply.null();
        return Ok(());
    };
    let payload = entry.value.payload().ok_or(CommandError::TooLong)?;
    call.reply.bulk(&payload);
    Ok(())
}

/// Options of `RESTORE`.
#[derive(Clone, Copy, Debug, Default)]
struct Options {
    replaces: bool,
    /// Whether the expiry is a Unix time.
    is_absolute: bool,
    /// Seconds since the last access.
    idle: Option<u64>,
    /// `FREQ`: the access counter for LFU eviction.
    frequency: Option<u8>,
}

impl Options {
    fn parse(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut number = 4;
        while number < call.args.len() {
            let has_value = number + 1 < call.args.len();
            if call.is_word(number, "replace") {
                options.replaces = true;
            } else if call.is_word(number, "absttl") {
                options.is_absolute = true;
            } else if call.is_word(number, "idletime") && has_value && options.frequency.is_none() {
                number += 1;
                let idle = u64::try_from(call.integer(number)?);
                options.idle = Some(idle.map_err(|_| "ERR Invalid IDLETIME value, must be >= 0")?);
            } else if call.is_word(number, "freq") && has_value && options.idle.is_none() {
                number += 1;
                let frequency = u8::try_from(call.integer(number)?);
                options.frequency =
                    Some(frequency.map_err(|_| "ERR Invalid FREQ value, must be >= 0 and <= 255")?);
            } else {
                return Err(CommandError::Syntax);
            }
            number += 1;
        }
        Ok(options)
    }
}

pub fn restore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options::parse(call)?;
    let (key, payload) = (call.arg(1)?, call.arg(3)?);
    if !options.replaces && call.keyspace.peek(call.at, key).is_some() {
        return Err("BUSYKEY Target key name already exists.".into());
    }
    let ttl = parse_integer(call.arg(2)?).ok_or(CommandError::NotInteger)?;
    let ttl = u64::try_from(ttl).map_err(|_| "ERR Invalid TTL value, must be >= 0")?;
    let now = call.keyspace.now.unix_ms;
    let expires_at = match ttl {
        0 => NEVER,
        _ if options.is_absolute => ttl,
        _ => call.keyspace.clock_ms + ttl,
    };
    if ttl > 0 && i64::try_from(expires_at).is_err() {
        return Err(CommandError::InvalidExpiry(call.name));
    }
    let value = read(call, payload)?;
    if expires_at <= now {
        if call.keyspace.remove(call.at, key) {
            call.keyspace.effects.name([&b"DEL"[..], key]);
            call.keyspace.changed(key, Class::Generic, "del");
        }
    } else {
        call.keyspace.set(call.at, key, value.content(), expires_at);
        call.keyspace.restore_access(call.at, key, options.idle, options.frequency);
        let time = if ttl == 0 { 0 } else { expires_at }.to_string();
        let absolute = (ttl > 0 && !options.is_absolute).then_some(&b"ABSTTL"[..]);
        // An older replica must be able to read the log, and so must this store after a rollback.
        let payload = rdb::lower_version(payload);
        let effect = [b"RESTORE", key, time.as_bytes(), &payload];
        call.keyspace
            .effects
            .name(effect.into_iter().chain(call.args.iter_from(4)).chain(absolute));
        call.keyspace.changed(key, Class::Generic, "restore");
    }
    call.reply.ok();
    Ok(())
}

/// Decodes the value in a `DUMP` payload. The value can be much larger than the payload, so it is
/// decoded in parts. The memory limit is checked after each part.
fn read(call: &mut Call<'_, '_>, payload: &[u8]) -> Result<Value, CommandError> {
    let Some((reader, input)) = rdb::read_payload(payload) else {
        return Err("ERR DUMP payload version or checksum are wrong".into());
    };
    let mut reader = reader.map_err(|error| refuse(call, error))?;
    let is_replay = call.keyspace.is_loading || call.keyspace.is_replica;
    let bytes_max = if is_replay { usize::MAX } else { call.memory_ceiling() };
    let mut input = input.with_string_max(bytes_max);
    let hasher = call.keyspace.keys.hasher();
    let mut value = Value::empty(reader.kind());
    loop {
        // One part can grow to many times its size. `ensure_result` then refuses the incomplete
        // value.
        let has_more = reader.read(&mut input, &mut |element| {
            if value.heap_size() > bytes_max {
                Err(Error::Truncated)
            } else {
                value.add(&hasher, element)
            }
        });
        call.ensure_result(value.heap_size())?;
        if !has_more.map_err(|error| refuse(call, error))? {
            break;
        }
    }
    if value.is_empty() || !input.is_empty() {
        return Err(refuse(call, Error::Truncated));
    }
    Ok(value)
}

/// Converts a decoding error to a reply. For a damaged payload, clients expect the same error text
/// as from Redis. For an unsupported type, the reply also names the type and the key.
fn refuse(call: &Call<'_, '_>, error: Error) -> CommandError {
    if !error.is_unsupported() {
        return "ERR Bad data format".into();
    }
    let key = call.args[1].escape_ascii();
    CommandError::Other(format!("ERR Bad data format: {error}, key '{key}'").into())
}
