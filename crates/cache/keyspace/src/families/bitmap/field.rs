//! `BITFIELD`: a string as a sequence of integers of any width.

use super::{bits, parse_offset};
use crate::{
    arguments::Arguments,
    call::{Call, parse_integer},
    error::CommandError,
    observers::Class,
    strings::extend,
};

/// Type of an integer with 1 to 64 bits.
#[derive(Clone, Copy, Debug)]
struct Type {
    is_signed: bool,
    width: u32,
}

impl Type {
    fn parse(text: &[u8]) -> Result<Self, CommandError> {
        let parse = || {
            let (sign, width) = text.split_first()?;
            let is_signed = match sign {
                b'i' => true,
                b'u' => false,
                _ => return None,
            };
            let width = u32::try_from(parse_integer(width)?).ok()?;
            let is_valid = width >= 1 && width <= if is_signed { 64 } else { 63 };
            is_valid.then_some(Self { is_signed, width })
        };
        parse().ok_or("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.".into())
    }

    /// Interprets the lowest `width` bits as a signed or unsigned integer, according to this type.
    fn interpret(self, bits: u64) -> i64 {
        let unused = 64 - self.width;
        if self.is_signed {
            ((bits << unused) as i64) >> unused
        } else {
            (bits << unused >> unused) as i64
        }
    }

    fn read(self, bytes: &[u8], offset: usize) -> i64 {
        self.interpret(bits::read(bytes, offset, self.width))
    }

    /// Returns the number if it fits into this type. Otherwise `overflow` determines the result.
    fn fit(self, number: i128, overflow: Overflow) -> Option<i64> {
        let (min, max) = if self.is_signed {
            (-(1_i128 << (self.width - 1)), (1_i128 << (self.width - 1)) - 1)
        } else {
            (0, (1_i128 << self.width) - 1)
        };
        match overflow {
            _ if (min..=max).contains(&number) => Some(number as i64),
            Overflow::Wrap => Some(self.interpret(number as u64)),
            Overflow::Saturate => Some(number.clamp(min, max) as i64),
            Overflow::Fail => None,
        }
    }
}

/// Treatment of a number that is too large or too small for its type.
#[derive(Clone, Copy, Debug)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

#[derive(Clone, Copy, Debug)]
enum Action {
    Get,
    Set(i64, Overflow),
    Add(i64, Overflow),
}

#[derive(Clone, Copy, Debug)]
struct Operation {
    kind: Type,
    offset: usize,
    action: Action,
}

impl Operation {
    /// Runs one `GET`, `SET` or `INCRBY`. Returns the number for the reply, or `None` on an
    /// overflow with `OVERFLOW FAIL`.
    fn run(self, bytes: &mut [u8], is_changed: &mut bool) -> Option<i64> {
        let old = self.kind.read(bytes, self.offset);
        let (new, result) = match self.action {
            Action::Get => return Some(old),
            Action::Set(number, overflow) => {
                let number =
                    if self.kind.is_signed { number.into() } else { i128::from(number as u64) };
                (self.kind.fit(number, overflow)?, old)
            }
            Action::Add(increment, overflow) => {
                let new = self.kind.fit(i128::from(old) + i128::from(increment), overflow)?;
                (new, new)
            }
        };
        bits::write(bytes, self.offset, self.kind.width, new as u64);
        *is_changed |= new != old;
        Some(result)
    }

    /// Minimum string length, in bytes, that this operation needs for its write. 0 for `GET`.
    fn needed_len(&self) -> usize {
        match self.action {
            Action::Get => 0,
            _ => (self.offset + self.kind.width as usize).div_ceil(8),
        }
    }
}

fn parse(args: Arguments<'_>) -> Result<Vec<Operation>, CommandError> {
    let (mut operations, mut overflow) = (Vec::new(), Overflow::Wrap);
    let mut number = 2;
    while number < args.len() {
        let left = args.len() - number - 1;
        let is_word = |word: &str| args[number].eq_ignore_ascii_case(word.as_bytes());
        if is_word("OVERFLOW") && left >= 1 {
            overflow = match args[number + 1].to_ascii_uppercase().as_slice() {
                b"WRAP" => Overflow::Wrap,
                b"SAT" => Overflow::Saturate,
                b"FAIL" => Overflow::Fail,
                _ => return Err("ERR Invalid OVERFLOW type specified".into()),
            };
            number += 2;
            continue;
        }
        let action: Option<fn(i64, Overflow) -> Action> = match () {
            () if is_word("GET") && left >= 2 => None,
            () if is_word("SET") && left >= 3 => Some(Action::Set),
            () if is_word("INCRBY") && left >= 3 => Some(Action::Add),
            () => return Err(CommandError::Syntax),
        };
        let kind = Type::parse(&args[number + 1])?;
        let offset = parse_offset(&args[number + 2], Some(kind.width))?;
        let action = match action {
            Some(action) => {
                action(parse_integer(&args[number + 3]).ok_or(CommandError::NotInteger)?, overflow)
            }
            None => Action::Get,
        };
        operations.push(Operation { kind, offset, action });
        number += if matches!(action, Action::Get) { 3 } else { 4 };
    }
    Ok(operations)
}

/// Length to which `BITFIELD` extends its string. `None` if the arguments are invalid.
pub(crate) fn bitfield_len(args: Arguments<'_>) -> Option<usize> {
    parse(args).ok()?.iter().map(Operation::needed_len).max()
}

pub fn bitfield(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, operations) = (call.arg(1)?, parse(call.args)?);
    let len = operations.iter().map(Operation::needed_len).max().unwrap_or(0);
    if len == 0 {
        return read(call, &operations);
    }
    call.ensure_string(key, len)?;
    let mut is_changed = false;
    let results: Vec<Option<i64>> = call.keyspace.edit_string(call.at, key, |bytes| {
        is_changed = bytes.len() < len;
        extend(bytes, len);
        operations.iter().map(|operation| operation.run(bytes, &mut is_changed)).collect()
    })?;
    if is_changed {
        call.keyspace.changed(key, Class::String, "setbit");
    }
    call.reply.array(results.len());
    for result in results {
        match result {
            Some(number) => call.reply.integer(number),
            None => call.reply.null(),
        }
    }
    Ok(())
}

pub fn bitfield_ro(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let operations = parse(call.args)?;
    if operations.iter().any(|operation| !matches!(operation.action, Action::Get)) {
        return Err("ERR BITFIELD_RO only supports the GET subcommand".into());
    }
    read(call, &operations)
}

fn read(call: &mut Call<'_, '_>, operations: &[Operation]) -> Result<(), CommandError> {
    let bytes = call.keyspace.string(call.at, &call.args[1])?.unwrap_or_default();
    call.reply.array(operations.len());
    for operation in operations {
        call.reply.integer(operation.kind.read(bytes, operation.offset));
    }
    Ok(())
}
