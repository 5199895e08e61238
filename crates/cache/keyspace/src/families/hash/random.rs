//! `HRANDFIELD`

use crate::{
    call::Call,
    error::CommandError,
    families::random::Count,
    reply::{Protocol, ReplyWriter},
    value::Element,
};

pub(super) fn hrandfield(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if call.args.len() > 2 {
        return several(call);
    }
    let mut rng = call.keyspace.rng.fork();
    let field = call.keyspace.fields(call.at, &call.args[1])?.random(&mut rng);
    call.reply.optional(field.map(|field| field.key).as_deref());
    Ok(())
}

fn several(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let count = Count::parse(call, 2)?;
    let with_values = call.args.len() == 4 && call.is_word(3, "withvalues");
    if call.args.len() > 3 && !with_values {
        return Err(CommandError::Syntax);
    }
    let (Count::Different(number) | Count::Repeated(number)) = count;
    if with_values && number > i64::MAX as usize / 2 {
        return Err("ERR value is out of range".into());
    }
    let mut rng = call.keyspace.rng.fork();
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    match count {
        Count::Different(count) => {
            let drawn = fields.sample(count, &mut rng);
            start(&mut call.reply, drawn.len(), with_values);
            drawn.into_iter().for_each(|field| write(&mut call.reply, field, with_values));
        }
        Count::Repeated(count) => {
            let count = if fields.random(&mut rng).is_some() { count } else { 0 };
            start(&mut call.reply, count, with_values);
            for _ in 0..count {
                let Some(field) = fields.random(&mut rng) else { break };
                write(&mut call.reply, field, with_values);
                call.reply.check_size()?;
            }
        }
    }
    Ok(())
}

/// Begins the reply. With values, RESP3 clients receive an array of pairs, and RESP2 clients a flat
/// array.
fn start(reply: &mut ReplyWriter<'_>, len: usize, with_values: bool) {
    let is_flat = with_values && reply.protocol() == Protocol::V2;
    reply.array(if is_flat { len * 2 } else { len });
}

fn write(reply: &mut ReplyWriter<'_>, field: Element<'_>, with_values: bool) {
    if with_values && reply.protocol() == Protocol::V3 {
        reply.array(2);
    }
    reply.bulk(&field.key);
    if with_values {
        reply.bulk(&field.value);
    }
}
