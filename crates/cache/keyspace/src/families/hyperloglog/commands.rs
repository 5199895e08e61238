//! `PFADD`, `PFCOUNT` and `PFMERGE`.

use super::{sketch, sparse::Corrupt};
use crate::{call::Call, error::CommandError, keyspace::Keyspace, observers::Class};

impl From<Corrupt> for CommandError {
    fn from(_: Corrupt) -> Self {
        "INVALIDOBJ Corrupted HLL object detected".into()
    }
}

/// Returns the bytes of the HyperLogLog at `key`. Fails if the key holds another kind of value.
fn find<'s>(keyspace: &'s mut Keyspace, key: &[u8]) -> Result<Option<&'s [u8]>, CommandError> {
    let value = keyspace.string(keyspace.locate(key), key)?;
    if value.is_some_and(|value| !sketch::is_sketch(value)) {
        return Err("WRONGTYPE Key is not a valid HyperLogLog string value.".into());
    }
    Ok(value)
}

pub fn pfadd(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, elements) = (call.arg(1)?, call.args.iter_from(2));
    let mut is_changed = find(call.keyspace, key)?.is_none();
    let result = call.keyspace.edit_string(call.at, key, |bytes| {
        if bytes.is_empty() {
            *bytes = sketch::empty();
        }
        let mut add = |element| sketch::add(bytes, element).map(|raised| is_changed |= raised);
        let result = elements.into_iter().try_for_each(&mut add);
        if is_changed {
            sketch::forget_estimate(bytes);
        }
        result
    })?;
    if is_changed {
        call.keyspace.changed(key, Class::String, "pfadd");
    }
    // A corrupt value can take some elements before it fails. The command itself would fail in the
    // log, too.
    if is_changed && result.is_err() {
        let value = call.keyspace.string(call.at, key)?.unwrap_or_default().to_vec();
        call.keyspace.effects.name([&b"SET"[..], key, &value, b"KEEPTTL"]);
    }
    result?;
    call.reply.integer(i64::from(is_changed));
    Ok(())
}

pub fn pfcount(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let count = if call.args.len() == 2 { count_one(call)? } else { count_union(call)? };
    call.reply.integer(count as i64);
    Ok(())
}

/// Returns the stored estimate, or computes and stores it.
fn count_one(call: &mut Call<'_, '_>) -> Result<u64, CommandError> {
    let key = call.arg(1)?;
    let Some(bytes) = find(call.keyspace, key)? else { return Ok(0) };
    if let Some(estimate) = sketch::stored_estimate(bytes) {
        return Ok(estimate);
    }
    let estimate = sketch::estimate(bytes)?;
    // Only the primary's log changes the values of a replica.
    if call.keyspace.is_replica && !call.is_replayed() {
        return Ok(estimate);
    }
    call.keyspace.edit_string(call.at, key, |bytes| sketch::store_estimate(bytes, estimate))?;
    call.keyspace.changed_quietly(key);
    Ok(estimate)
}

fn count_union(call: &mut Call<'_, '_>) -> Result<u64, CommandError> {
    let mut union = None;
    for key in call.args.iter_from(1) {
        if let Some(bytes) = find(call.keyspace, key)? {
            sketch::merge_into(bytes, &mut union)?;
        }
    }
    Ok(union.map_or(Ok(0), |union| sketch::estimate(&union))?)
}

pub fn pfmerge(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (mut union, mut is_dense) = (None, false);
    for key in call.args.iter_from(1) {
        if let Some(bytes) = find(call.keyspace, key)? {
            is_dense |= sketch::is_dense(bytes);
            sketch::merge_into(bytes, &mut union)?;
        }
    }
    let key = call.arg(1)?;
    call.keyspace.edit_string(call.at, key, |bytes| {
        if bytes.is_empty() {
            *bytes = sketch::empty();
        }
        if is_dense {
            sketch::make_dense(bytes)?;
        }
        if let Some(union) = &union {
            sketch::store_union(bytes, union)?;
        }
        sketch::forget_estimate(bytes);
        Ok::<_, Corrupt>(())
    })??;
    call.keyspace.changed(key, Class::String, "pfadd");
    call.reply.ok();
    Ok(())
}
