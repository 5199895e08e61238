//! `OBJECT`: facts about how a value is stored.

use crate::{
    access::Stamp,
    call::{Call, parse_integer},
    error::CommandError,
    segment::Stored,
    value::Value,
};

/// Redis uses the encoding `embstr` for strings of up to this many bytes.
const EMBEDDED_BYTES_MAX: usize = 44;
/// Redis uses the encoding `listpack` for hashes with up to this many fields.
const COMPACT_FIELDS_MAX: usize = 512;
/// Redis uses the encoding `listpack` for sorted sets with up to this many members.
const COMPACT_MEMBERS_MAX: usize = 128;

/// `OBJECT ENCODING`: the encoding that Redis would probably use. Trine encodes values in its own
/// way.
pub fn encoding(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let key = &call.args[2];
    let encoding =
        call.keyspace.peek(call.keyspace.locate(key), key).map(|entry| match entry.value {
            Stored::Bytes(value) if parse_integer(value).is_some() => "int",
            Stored::Bytes(value) if value.len() <= EMBEDDED_BYTES_MAX => "embstr",
            Stored::Bytes(_) | Stored::Object(Value::Text(_)) => "raw",
            Stored::Object(Value::Hash(hash)) if hash.len() <= COMPACT_FIELDS_MAX => "listpack",
            Stored::Object(Value::Hash(_)) => "hashtable",
            Stored::Object(Value::List(_)) => "quicklist",
            Stored::Object(Value::Set(_)) => "hashtable",
            Stored::Object(Value::SortedSet(set)) if set.len() <= COMPACT_MEMBERS_MAX => "listpack",
            Stored::Object(Value::SortedSet(_)) => "skiplist",
            Stored::Object(Value::Stream(_)) => "stream",
        });
    match encoding {
        Some(encoding) => call.reply.bulk(encoding.as_bytes()),
        None => call.reply.null(),
    }
    Ok(())
}

pub fn idletime(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let Some(stamp) = last_access(call) else { return Ok(()) };
    if call.keyspace.access.counts {
        return Err("ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.".into());
    }
    call.reply.integer(i64::from(call.keyspace.access.idle(stamp)));
    Ok(())
}

pub fn freq(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let Some(stamp) = last_access(call) else { return Ok(()) };
    if !call.keyspace.access.counts {
        return Err("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.".into());
    }
    call.reply.integer(i64::from(call.keyspace.access.count(stamp)));
    Ok(())
}

pub fn refcount(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if last_access(call).is_some() {
        call.reply.integer(1);
    }
    Ok(())
}

/// Returns the stamp that records when (LRU) or how often (LFU) a key was used.
/// If the key does not exist, replies with null and returns `None`.
fn last_access(call: &mut Call<'_, '_>) -> Option<Stamp> {
    let key = &call.args[2];
    let at = call.keyspace.locate(key);
    if call.keyspace.peek(at, key).is_none() {
        call.reply.null();
        return None;
    }
    call.keyspace.keys.find(at, key).map(|found| found.access())
}
