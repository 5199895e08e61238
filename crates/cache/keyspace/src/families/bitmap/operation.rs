//! `BITOP`: combines strings bit by bit.

use crate::{call::Call, error::CommandError, observers::Class, segment::NEVER, strings::extend};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    And,
    Or,
    Xor,
    Not,
}

impl Operation {
    /// Combines a string with the result so far. If their lengths differ, the shorter string is padded with zeros.
    fn apply(self, result: &mut Vec<u8>, source: &[u8]) {
        extend(result, source.len());
        let pairs = result.iter_mut().zip(source);
        match self {
            Self::And => {
                pairs.for_each(|(byte, other)| *byte &= other);
                result[source.len()..].fill(0);
            }
            Self::Or => pairs.for_each(|(byte, other)| *byte |= other),
            Self::Xor => pairs.for_each(|(byte, other)| *byte ^= other),
            Self::Not => pairs.for_each(|(byte, other)| *byte = !other),
        }
    }
}

pub fn bitop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let operation = match call.arg(1)?.to_ascii_uppercase().as_slice() {
        b"AND" => Operation::And,
        b"OR" => Operation::Or,
        b"XOR" => Operation::Xor,
        b"NOT" => Operation::Not,
        _ => return Err(CommandError::Syntax),
    };
    if operation == Operation::Not && call.args.len() != 4 {
        return Err("ERR BITOP NOT must be called with a single source key.".into());
    }
    let mut len = 0;
    for key in call.args.iter_from(3) {
        let source = call.keyspace.string(call.keyspace.locate(key), key)?;
        len = len.max(source.map_or(0, <[u8]>::len));
    }
    call.keyspace.ensure_memory(len)?;
    let mut result = Vec::new();
    for (number, key) in call.args.iter_from(3).enumerate() {
        let source = call.keyspace.string(call.keyspace.locate(key), key)?.unwrap_or_default();
        if number == 0 && operation != Operation::Not {
            result = source.to_vec();
        } else {
            operation.apply(&mut result, source);
        }
    }
    let (key, len) = (call.arg(2)?, result.len());
    if len > 0 {
        call.keyspace.set_bytes(call.at, key, result, NEVER);
        call.keyspace.changed(key, Class::String, "set");
    } else if call.keyspace.peek(call.at, key).is_some() {
        call.keyspace.remove(call.at, key);
        call.keyspace.changed(key, Class::Generic, "del");
    }
    call.reply.integer(len as i64);
    Ok(())
}
