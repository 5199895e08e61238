//! `BITOP`: combines strings bit by bit.

use crate::{call::Call, error::CommandError, observers::Class, segment::NEVER};

/// Position of the first source among the arguments.
const FIRST_SOURCE: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    And,
    Or,
    Xor,
    Not,
    /// Bits of the first source that no other has.
    Diff,
    /// Bits of the other sources that the first lacks.
    Diff1,
    /// Bits of the first source that any other has.
    AndOr,
    /// Bits that exactly one source has.
    One,
}

impl Operation {
    /// Combines the sources of the command, the longest of which has `len` bytes.
    fn run(self, call: &mut Call<'_, '_>, len: usize) -> Result<Vec<u8>, CommandError> {
        let mut result = vec![if self == Self::And { u8::MAX } else { 0 }; len];
        // For `ONE`: the bits that several sources have.
        let mut repeated = vec![0; if self == Self::One { len } else { 0 }];
        // The first source comes last, when `result` is the union of the others.
        for number in (FIRST_SOURCE..call.args.len()).rev() {
            let key = call.arg(number)?;
            let source = call.keyspace.string(call.keyspace.locate(key), key)?.unwrap_or_default();
            let is_first = number == FIRST_SOURCE;
            match self {
                Self::And => narrow(&mut result, source, |old, new| old & new),
                Self::Xor => combine(&mut result, source, |old, new| old ^ new),
                Self::Not => combine(&mut result, source, |_, new| !new),
                Self::Diff if is_first => narrow(&mut result, source, |old, new| !old & new),
                Self::Diff1 if is_first => combine(&mut result, source, |old, new| old & !new),
                Self::AndOr if is_first => narrow(&mut result, source, |old, new| old & new),
                Self::Or | Self::Diff | Self::Diff1 | Self::AndOr => {
                    combine(&mut result, source, |old, new| old | new)
                }
                Self::One => {
                    for ((once, repeated), new) in result.iter_mut().zip(&mut repeated).zip(source)
                    {
                        *repeated |= *once & new;
                        *once = (*once | new) & !*repeated;
                    }
                }
            }
        }
        result.resize(len, 0);
        Ok(result)
    }
}

/// Combines a source with the result so far. Bytes beyond the end of the source stay.
fn combine(result: &mut [u8], source: &[u8], operator: impl Fn(u8, u8) -> u8) {
    for (old, new) in result.iter_mut().zip(source) {
        *old = operator(*old, *new);
    }
}

/// Like [`combine`], but cuts off the bytes beyond the end of the source, which count as zeros.
fn narrow(result: &mut Vec<u8>, source: &[u8], operator: impl Fn(u8, u8) -> u8) {
    result.truncate(source.len());
    combine(result, source, operator);
}

pub fn bitop(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let name = call.arg(1)?.to_ascii_uppercase();
    let operation = match name.as_slice() {
        b"AND" => Operation::And,
        b"OR" => Operation::Or,
        b"XOR" => Operation::Xor,
        b"NOT" => Operation::Not,
        b"DIFF" => Operation::Diff,
        b"DIFF1" => Operation::Diff1,
        b"ANDOR" => Operation::AndOr,
        b"ONE" => Operation::One,
        _ => return Err(CommandError::Syntax),
    };
    let sources = call.args.len() - FIRST_SOURCE;
    if matches!(operation, Operation::Diff | Operation::Diff1 | Operation::AndOr) && sources < 2 {
        let name = name.escape_ascii();
        return Err(
            format!("ERR BITOP {name} must be called with at least two source keys.").into()
        );
    }
    if operation == Operation::Not && sources != 1 {
        return Err("ERR BITOP NOT must be called with a single source key.".into());
    }
    // Making room can evict a source, so the length is measured again.
    let needed = longest_source(call)?;
    call.ensure_result(needed)?;
    let len = longest_source(call)?;
    let result = operation.run(call, len)?;
    let key = call.arg(2)?;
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

fn longest_source(call: &mut Call<'_, '_>) -> Result<usize, CommandError> {
    let mut len = 0;
    for key in call.args.iter_from(FIRST_SOURCE) {
        let source = call.keyspace.string(call.keyspace.locate(key), key)?;
        len = len.max(source.map_or(0, <[u8]>::len));
    }
    Ok(len)
}
