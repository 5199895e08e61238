//! `cmsgpack`: MessagePack.

use super::DEPTH_MAX;
use crate::{
    budget::{Budget, Buffer},
    error::{Result, raise, refuse},
    vm::{Lua, Native, Results, Table, Value},
};
use std::ops::ControlFlow::Continue;

/// Maximum nesting depth of tables. Deeper tables are written as nil. The limit is needed because a
/// table can contain itself.
const NESTING_MAX: usize = 16;
/// Maximum length of a number, or of the header of a string or table.
const HEADER_BYTES_MAX: usize = 9;

const FUNCTIONS: [(&str, Native); 4] = [
    ("pack", pack),
    ("unpack", unpack),
    ("unpack_one", unpack_one),
    ("unpack_limit", unpack_limit),
];

pub(super) fn create<'l>(lua: &mut Lua<'l>) -> Result<Table<'l>> {
    let table = lua.create_library(&FUNCTIONS, &[])?;
    lua.set(table, "_NAME", "cmsgpack")?;
    lua.set(table, "_VERSION", "lua-cmsgpack 0.4.0")?;
    Ok(table)
}

/// `cmsgpack.pack(value...)`
fn pack<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    if lua.arguments_len() == 0 {
        return refuse(0, "MessagePack pack needs input.");
    }
    let mut output = Buffer::new(lua);
    for number in 1..=lua.arguments_len() {
        let value = lua.argument(number).unwrap_or_default();
        write(lua, value, 0, &mut output)?;
    }
    output.into_string(lua).map(Results::from)
}

fn write(lua: &mut Lua<'_>, value: Value<'_>, depth: usize, output: &mut Buffer<'_>) -> Result<()> {
    match value {
        Value::String(text) => {
            write_length(text.len(), [(0xa0, 32), (0xd9, 1 << 8), (0xda, 1 << 16)], 0xdb, output)?;
            output.push(&text)
        }
        Value::Table(table) if depth < NESTING_MAX => write_table(lua, table, depth, output),
        _ => output.write(HEADER_BYTES_MAX, |output| write_scalar(value, output)),
    }
}

fn write_scalar(value: Value<'_>, output: &mut Vec<u8>) {
    match value {
        Value::Boolean(value) => output.push(if value { 0xc3 } else { 0xc2 }),
        Value::Number(number) if number == (number as i64) as f64 => {
            write_integer(number as i64, output)
        }
        Value::Number(number) if number == f64::from(number as f32) => {
            output.push(0xca);
            output.extend((number as f32).to_be_bytes());
        }
        Value::Number(number) => {
            output.push(0xcb);
            output.extend(number.to_be_bytes());
        }
        _ => output.push(0xc0),
    }
}

/// Writes a length in the shortest form that fits. Each of `forms` is a marker byte and the
/// exclusive upper limit of the lengths that it can encode. The first form stores the length in the
/// marker byte itself. The second form adds one byte, the third two bytes, and the marker `longest`
/// four bytes.
fn write_length(
    len: usize,
    forms: [(u8, usize); 3],
    longest: u8,
    output: &mut Buffer<'_>,
) -> Result<()> {
    let [(short, short_end), (byte, byte_end), (word, word_end)] = forms;
    output.write(HEADER_BYTES_MAX, |output| {
        if len < short_end {
            output.push(short | len as u8);
        } else if len < byte_end {
            output.extend([byte, len as u8]);
        } else if len < word_end {
            output.push(word);
            output.extend((len as u16).to_be_bytes());
        } else {
            output.push(longest);
            output.extend((len as u32).to_be_bytes());
        }
    })
}

fn write_integer(number: i64, output: &mut Vec<u8>) {
    match number {
        -32..=127 => output.push(number as u8),
        128..=0xff => output.extend([0xcc, number as u8]),
        0x100..=0xffff => {
            output.push(0xcd);
            output.extend((number as u16).to_be_bytes());
        }
        0x1_0000..=0xffff_ffff => {
            output.push(0xce);
            output.extend((number as u32).to_be_bytes());
        }
        0x1_0000_0000.. => {
            output.push(0xcf);
            output.extend(number.to_be_bytes());
        }
        -0x80..-32 => output.extend([0xd0, number as u8]),
        -0x8000..-0x80 => {
            output.push(0xd1);
            output.extend((number as i16).to_be_bytes());
        }
        -0x8000_0000..-0x8000 => {
            output.push(0xd2);
            output.extend((number as i32).to_be_bytes());
        }
        _ => {
            output.push(0xd3);
            output.extend(number.to_be_bytes());
        }
    }
}

/// Writes a table. Tables whose keys are the integers from 1 to their length become arrays, other
/// tables become maps.
fn write_table(
    lua: &mut Lua<'_>,
    table: Table<'_>,
    depth: usize,
    output: &mut Buffer<'_>,
) -> Result<()> {
    let (mut len, mut last, mut is_array) = (0, 0.0, true);
    lua.for_each(table, |lua, key, _| {
        let number = key.as_integer().unwrap_or(0) as f64;
        is_array &= number > 0.0;
        last = f64::max(last, number);
        len += 1;
        lua.spend(1).map(Continue)
    })?;
    if is_array && last == len as f64 {
        write_length(len, [(0x90, 16), (0, 0), (0xdc, 1 << 16)], 0xdd, output)?;
        for number in 1..=len {
            let lua = &mut lua.scope();
            let element = lua.get(table, number)?;
            write(lua, element, depth + 1, output)?;
        }
        return Ok(());
    }
    write_length(len, [(0x80, 16), (0, 0), (0xde, 1 << 16)], 0xdf, output)?;
    lua.for_each(table, |lua, key, value| {
        write(lua, key, depth + 1, output)?;
        write(lua, value, depth + 1, output).map(Continue)
    })
}

/// `cmsgpack.unpack(data)` returns all values.
fn unpack<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let data = lua.text(1)?;
    read_values(lua, data, None, 0.0)
}

/// `cmsgpack.unpack_one(data [, offset])` returns the next offset and a value.
fn unpack_one<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (data, offset) = (lua.text(1)?, lua.number_or(2, 0.0)?);
    read_values(lua, data, Some(1.0), offset)
}

/// `cmsgpack.unpack_limit(data, limit [, offset])` returns the next offset and up to `limit`
/// values.
fn unpack_limit<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (limit, offset) = (lua.number(2)?, lua.number_or(3, 0.0)?);
    let limit = (limit != 0.0 || offset != 0.0).then_some(limit);
    let data = lua.text(1)?;
    read_values(lua, data, limit, offset)
}

fn read_values<'l>(
    lua: &mut Lua<'l>,
    data: &[u8],
    limit: Option<f64>,
    offset: f64,
) -> Result<Results<'l>> {
    let len = data.len();
    if offset < 0.0 || limit.is_some_and(|limit| limit < 0.0) {
        let text = format!("Invalid request to unpack with offset of {offset} and limit of {len}.");
        return raise(text);
    }
    let Some(rest) = data.get(offset as usize..) else {
        return raise(format!("Start offset {offset} greater than input length {len}."));
    };
    let mut reader = Reader { budget: &lua.host().budget, rest };
    let mut values = Vec::new();
    while !reader.rest.is_empty() && limit.is_none_or(|limit| (values.len() as f64) < limit) {
        if values.len() >= DEPTH_MAX {
            return raise(
                "too many return values at once; use unpack_one or unpack_limit instead.",
            );
        }
        values.push(reader.read(lua, 0)?);
    }
    if limit.is_some() {
        let rest = reader.rest.len();
        let next = if rest == 0 { -1 } else { (len - rest) as i64 };
        values.insert(0, next.into());
    }
    Ok(Results::List(values))
}

struct Reader<'d> {
    budget: &'d Budget<'d>,
    rest: &'d [u8],
}

impl<'d> Reader<'d> {
    fn take(&mut self, len: usize) -> Result<&'d [u8]> {
        let Some((taken, rest)) = self.rest.split_at_checked(len) else {
            return raise("Missing bytes in input.");
        };
        self.rest = rest;
        self.budget.spend_bytes(len)?;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    fn read<'l>(&mut self, lua: &mut Lua<'l>, depth: usize) -> Result<Value<'l>> {
        if depth > DEPTH_MAX {
            return raise("Too many nested values in input.");
        }
        let [mark] = self.array()?;
        let number = match mark {
            0x00..=0x7f => f64::from(mark),
            0xe0..=0xff => f64::from(mark as i8),
            0xcc => f64::from(self.array::<1>()?[0]),
            0xcd => f64::from(u16::from_be_bytes(self.array()?)),
            0xce => f64::from(u32::from_be_bytes(self.array()?)),
            0xcf => u64::from_be_bytes(self.array()?) as f64,
            0xd0 => f64::from(self.array::<1>()?[0] as i8),
            0xd1 => f64::from(i16::from_be_bytes(self.array()?)),
            0xd2 => f64::from(i32::from_be_bytes(self.array()?)),
            0xd3 => i64::from_be_bytes(self.array()?) as f64,
            0xca => f64::from(f32::from_be_bytes(self.array()?)),
            0xcb => f64::from_be_bytes(self.array()?),
            _ => return self.read_other(lua, mark, depth),
        };
        Ok(Value::Number(number))
    }

    fn read_other<'l>(&mut self, lua: &mut Lua<'l>, mark: u8, depth: usize) -> Result<Value<'l>> {
        match mark {
            0xc0 => Ok(Value::Nil),
            0xc2 | 0xc3 => Ok(Value::Boolean(mark == 0xc3)),
            0xa0..=0xbf => self.text(lua, usize::from(mark & 0x1f)),
            0xd9..=0xdb => {
                let len = self.length(mark - 0xd9)?;
                self.text(lua, len)
            }
            0x90..=0x9f => self.list(lua, usize::from(mark & 15), depth),
            0xdc | 0xdd => {
                let len = self.length(mark - 0xdc + 1)?;
                self.list(lua, len, depth)
            }
            0x80..=0x8f => self.map(lua, usize::from(mark & 15), depth),
            0xde | 0xdf => {
                let len = self.length(mark - 0xde + 1)?;
                self.map(lua, len, depth)
            }
            _ => raise("Bad data format in input."),
        }
    }

    /// Reads a length of 1, 2 or 4 bytes.
    fn length(&mut self, form: u8) -> Result<usize> {
        Ok(match form {
            0 => usize::from(self.array::<1>()?[0]),
            1 => usize::from(u16::from_be_bytes(self.array()?)),
            _ => u32::from_be_bytes(self.array()?) as usize,
        })
    }

    fn text<'l>(&mut self, lua: &mut Lua<'l>, len: usize) -> Result<Value<'l>> {
        let text = self.take(len)?;
        lua.create_string(text).map(Value::String)
    }

    fn list<'l>(&mut self, lua: &mut Lua<'l>, len: usize, depth: usize) -> Result<Value<'l>> {
        let table = lua.create_table(0, 0)?;
        for number in 1..=len {
            let lua = &mut lua.scope();
            let value = self.read(lua, depth + 1)?;
            lua.set(table, number, value)?;
        }
        Ok(table.into())
    }

    fn map<'l>(&mut self, lua: &mut Lua<'l>, len: usize, depth: usize) -> Result<Value<'l>> {
        let table = lua.create_table(0, 0)?;
        for _ in 0..len {
            let lua = &mut lua.scope();
            let key = self.read(lua, depth + 1)?;
            let value = self.read(lua, depth + 1)?;
            lua.set(table, key, value)?;
        }
        Ok(table.into())
    }
}
