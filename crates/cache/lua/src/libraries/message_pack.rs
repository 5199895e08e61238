//! `cmsgpack`: MessagePack.

use super::{DEPTH_MAX, parameters::Parameters};
use crate::{
    budget::{Budget, Buffer},
    error::raise,
    registry::Registry,
    tables::{Constructors, TableBuilder},
};
use mlua::{IntoLua, Lua, MultiValue, Table, Value};

/// Maximum nesting depth of tables. Deeper tables are written as nil. The limit is needed because a
/// table can contain itself.
const NESTING_MAX: usize = 16;
/// Maximum length of a number, or of the header of a string or table.
const HEADER_BYTES_MAX: usize = 9;

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let table = lua.create_table()?;
    table.raw_set("pack", lua.create_function(pack)?)?;
    table.raw_set("unpack", lua.create_function(unpack)?)?;
    table.raw_set("unpack_one", lua.create_function(unpack_one)?)?;
    table.raw_set("unpack_limit", lua.create_function(unpack_limit)?)?;
    table.raw_set("_NAME", "cmsgpack")?;
    table.raw_set("_VERSION", "lua-cmsgpack 0.4.0")?;
    Ok(table)
}

/// `cmsgpack.pack(value...)`
fn pack(lua: &Lua, values: MultiValue) -> mlua::Result<mlua::LuaString> {
    if values.is_empty() {
        return Parameters::new(lua, values).refuse(0, "MessagePack pack needs input.");
    }
    let mut output = Buffer::new(lua);
    for value in &values {
        write(value, 0, &mut output)?;
    }
    output.into_string()
}

fn write(value: &Value, depth: usize, output: &mut Buffer<'_>) -> mlua::Result<()> {
    match value {
        Value::String(text) => {
            let text = text.as_bytes();
            write_length(text.len(), [(0xa0, 32), (0xd9, 1 << 8), (0xda, 1 << 16)], 0xdb, output)?;
            output.push(&text)
        }
        Value::Table(table) if depth < NESTING_MAX => write_table(table, depth, output),
        _ => output.write(HEADER_BYTES_MAX, |output| write_scalar(value, output)),
    }
}

fn write_scalar(value: &Value, output: &mut Vec<u8>) {
    match value {
        Value::Boolean(value) => output.push(if *value { 0xc3 } else { 0xc2 }),
        Value::Integer(number) => write_integer(*number, output),
        Value::Number(number) if *number == (*number as i64) as f64 => {
            write_integer(*number as i64, output)
        }
        Value::Number(number) if *number == f64::from(*number as f32) => {
            output.push(0xca);
            output.extend((*number as f32).to_be_bytes());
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
) -> mlua::Result<()> {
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
fn write_table(table: &Table, depth: usize, output: &mut Buffer<'_>) -> mlua::Result<()> {
    let (mut len, mut last, mut is_array) = (0, 0.0, true);
    for pair in table.pairs::<Value, Value>() {
        let number = match pair?.0 {
            Value::Integer(number) => number as f64,
            _ => 0.0,
        };
        is_array &= number > 0.0;
        last = f64::max(last, number);
        len += 1;
        output.spend()?;
    }
    if is_array && last == len as f64 {
        write_length(len, [(0x90, 16), (0, 0), (0xdc, 1 << 16)], 0xdd, output)?;
        for number in 1..=len {
            write(&table.raw_get::<Value>(number)?, depth + 1, output)?;
        }
        return Ok(());
    }
    write_length(len, [(0x80, 16), (0, 0), (0xde, 1 << 16)], 0xdf, output)?;
    for pair in table.pairs::<Value, Value>() {
        let (key, value) = pair?;
        write(&key, depth + 1, output)?;
        write(&value, depth + 1, output)?;
    }
    Ok(())
}

/// `cmsgpack.unpack(data)` returns all values.
fn unpack(lua: &Lua, values: MultiValue) -> mlua::Result<MultiValue> {
    let parameters = Parameters::new(lua, values);
    read_values(lua, &parameters.text(1)?, None, 0.0)
}

/// `cmsgpack.unpack_one(data [, offset])` returns the next offset and a value.
fn unpack_one(lua: &Lua, values: MultiValue) -> mlua::Result<MultiValue> {
    let parameters = Parameters::new(lua, values);
    read_values(lua, &parameters.text(1)?, Some(1.0), parameters.number_or(2, 0.0)?)
}

/// `cmsgpack.unpack_limit(data, limit [, offset])` returns the next offset and up to `limit`
/// values.
fn unpack_limit(lua: &Lua, values: MultiValue) -> mlua::Result<MultiValue> {
    let parameters = Parameters::new(lua, values);
    let (limit, offset) = (parameters.number(2)?, parameters.number_or(3, 0.0)?);
    let limit = (limit != 0.0 || offset != 0.0).then_some(limit);
    read_values(lua, &parameters.text(1)?, limit, offset)
}

fn read_values(
    lua: &Lua,
    data: &[u8],
    limit: Option<f64>,
    offset: f64,
) -> mlua::Result<MultiValue> {
    let len = data.len();
    if offset < 0.0 || limit.is_some_and(|limit| limit < 0.0) {
        let text = format!("Invalid request to unpack with offset of {offset} and limit of {len}.");
        return raise(lua, text);
    }
    let Some(rest) = data.get(offset as usize..) else {
        return raise(lua, format!("Start offset {offset} greater than input length {len}."));
    };
    let constructors = &Registry::of(lua).constructors;
    let mut reader = Reader { lua, constructors, budget: &Budget::of(lua), rest };
    let mut values = Vec::new();
    while !reader.rest.is_empty() && limit.is_none_or(|limit| (values.len() as f64) < limit) {
        if values.len() >= DEPTH_MAX {
            return raise(
                lua,
                "too many return values at once; use unpack_one or unpack_limit instead.",
            );
        }
        values.push(reader.read(0)?);
    }
    if limit.is_some() {
        let rest = reader.rest.len();
        let next = if rest == 0 { -1 } else { (len - rest) as i64 };
        values.insert(0, next.into_lua(lua)?);
    }
    Ok(values.into_iter().collect())
}

struct Reader<'l, 'd> {
    lua: &'l Lua,
    constructors: &'l Constructors,
    budget: &'l Budget,
    rest: &'d [u8],
}

impl<'d> Reader<'_, 'd> {
    fn take(&mut self, len: usize) -> mlua::Result<&'d [u8]> {
        let Some((taken, rest)) = self.rest.split_at_checked(len) else {
            return raise(self.lua, "Missing bytes in input.");
        };
        self.rest = rest;
        self.budget.spend_bytes(self.lua, len)?;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> mlua::Result<[u8; N]> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    fn read(&mut self, depth: usize) -> mlua::Result<Value> {
        if depth > DEPTH_MAX {
            return raise(self.lua, "Too many nested values in input.");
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
            _ => return self.read_other(mark, depth),
        };
        Ok(Value::Number(number))
    }

    fn read_other(&mut self, mark: u8, depth: usize) -> mlua::Result<Value> {
        match mark {
            0xc0 => Ok(Value::Nil),
            0xc2 | 0xc3 => Ok(Value::Boolean(mark == 0xc3)),
            0xa0..=0xbf => self.text(usize::from(mark & 0x1f)),
            0xd9..=0xdb => {
                let len = self.length(mark - 0xd9)?;
                self.text(len)
            }
            0x90..=0x9f => self.list(usize::from(mark & 15), depth),
            0xdc | 0xdd => {
                let len = self.length(mark - 0xdc + 1)?;
                self.list(len, depth)
            }
            0x80..=0x8f => self.map(usize::from(mark & 15), depth),
            0xde | 0xdf => {
                let len = self.length(mark - 0xde + 1)?;
                self.map(len, depth)
            }
            _ => raise(self.lua, "Bad data format in input."),
        }
    }

    /// Reads a length of 1, 2 or 4 bytes.
    fn length(&mut self, form: u8) -> mlua::Result<usize> {
        Ok(match form {
            0 => usize::from(self.array::<1>()?[0]),
            1 => usize::from(u16::from_be_bytes(self.array()?)),
            _ => u32::from_be_bytes(self.array()?) as usize,
        })
    }

    fn text(&mut self, len: usize) -> mlua::Result<Value> {
        let text = self.take(len)?;
        self.lua.create_string(text).map(Value::String)
    }

    fn list(&mut self, len: usize, depth: usize) -> mlua::Result<Value> {
        let mut table = TableBuilder::new(self.constructors, depth);
        for number in 1..=len {
            table.set(Value::Integer(number as i64), self.read(depth + 1)?)?;
        }
        table.finish()
    }

    fn map(&mut self, len: usize, depth: usize) -> mlua::Result<Value> {
        let mut table = TableBuilder::new(self.constructors, depth);
        for _ in 0..len {
            let key = self.read(depth + 1)?;
            table.set(key, self.read(depth + 1)?)?;
        }
        table.finish()
    }
}
