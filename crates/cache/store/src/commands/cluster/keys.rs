//! `CLUSTER` commands about keys. They are the same with and without a cluster.

use super::{Context, parse_slot};
use keyspace::{CommandError, Use};

/// `CLUSTER KEYSLOT KEY`
pub(super) fn slot(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.integer(keyspace::slot(&context.args[2]).into());
    Ok(())
}

/// `CLUSTER COUNTKEYSINSLOT SLOT`
pub(super) fn count(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.integer(2)?;
    let slot = parse_slot(&context.args[2]).map_err(|_| "ERR Invalid slot")?;
    context.reply.integer(context.state.keyspace.slot_len(slot) as i64);
    Ok(())
}

/// `CLUSTER GETKEYSINSLOT SLOT COUNT` returns only keys that the user may read.
pub(super) fn get(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    const READ: Use = Use { reads: true, writes: false };
    context.integer(2)?;
    let max = usize::try_from(context.integer(3)?);
    let (Ok(slot), Ok(max)) = (parse_slot(&context.args[2]), max) else {
        return Err("ERR Invalid slot or number of keys".into());
    };
    let rights = &context.session.caller.rights;
    let keys = context.state.keyspace.slot_keys(slot);
    let keys: Vec<&[u8]> = keys.filter(|key| rights.allow(key, READ)).take(max).collect();
    context.reply.array(keys.len());
    keys.into_iter().for_each(|key| context.reply.bulk(key));
    Ok(())
}
