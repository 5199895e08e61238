//! Writes values as JSON.

use super::{InvalidNumbers, Settings};
use crate::{
    budget::Buffer,
    error::raise,
    libraries::{DEPTH_MAX, parameters::type_name},
};
use keyspace::format_general;
use mlua::{Lua, LuaString, Table, Value};

/// Strings are escaped in parts of this length.
const TEXT_PART_BYTES: usize = 4096;
/// Length of the longest escape, such as `\u0000`.
const ESCAPE_BYTES_MAX: usize = 6;
/// Upper bound for the length of a number.
const NUMBER_BYTES_MAX: usize = 32;
/// Numbers with up to four decimals, such as prices, become integers when they are multiplied by
/// this.
const DECIMAL_SCALE: u64 = 10_000;

struct Encoder<'l> {
    lua: &'l Lua,
    settings: Settings,
    output: Buffer<'l>,
}

pub(super) fn encode(lua: &Lua, settings: Settings, value: &Value) -> mlua::Result<LuaString> {
    let mut encoder = Encoder { lua, settings, output: Buffer::new(lua) };
    encoder.value(value, 0)?;
    encoder.output.into_string()
}

impl Encoder<'_> {
    fn refuse<T>(&self, value: &Value, reason: &str) -> mlua::Result<T> {
        let kind = type_name(value);
        raise(self.lua, format!("Cannot serialise {kind}: {reason}"))
    }

    fn value(&mut self, value: &Value, depth: usize) -> mlua::Result<()> {
        match value {
            Value::Nil => self.output.push(b"null")?,
            Value::LightUserData(_) if value.is_null() => self.output.push(b"null")?,
            Value::Boolean(value) => self.output.push(if *value { b"true" } else { b"false" })?,
            Value::Integer(number) => self.number(value, *number as f64)?,
            Value::Number(number) => self.number(value, *number)?,
            Value::String(text) => self.text(&text.as_bytes())?,
            Value::Table(table) => self.table(value, table, depth + 1)?,
            _ => return self.refuse(value, "type not supported"),
        }
        Ok(())
    }

    fn number(&mut self, value: &Value, number: f64) -> mlua::Result<()> {
        if !number.is_finite() {
            match self.settings.invalid_numbers {
                InvalidNumbers::Refused => return self.refuse(value, "must not be NaN or Inf"),
                InvalidNumbers::Written => {}
                InvalidNumbers::Null => {
                    self.output.push(b"null")?;
                    return Ok(());
                }
            }
        }
        let precision = self.settings.precision as i32;
        self.output.write(NUMBER_BYTES_MAX, |output| write_number(number, precision, output))
    }

    fn text(&mut self, text: &[u8]) -> mlua::Result<()> {
        self.output.push(b"\"")?;
        for part in text.chunks(TEXT_PART_BYTES) {
            self.output.write(part.len() * ESCAPE_BYTES_MAX, |output| escape_all(part, output))?;
        }
        self.output.push(b"\"")
    }

    fn table(&mut self, value: &Value, table: &Table, depth: usize) -> mlua::Result<()> {
        if depth as f64 > self.settings.encode_depth || depth > DEPTH_MAX {
            return raise(self.lua, format!("Cannot serialise, excessive nesting ({depth})"));
        }
        match self.array_length(value, table)? {
            Some(len) if len > 0 => self.array(table, len, depth),
            _ => self.object(table, depth),
        }
    }

    /// Length of the array in a table, or `None` if the table must be written as an object.
    fn array_length(&self, value: &Value, table: &Table) -> mlua::Result<Option<usize>> {
        let (mut last, mut count) = (0.0, 0.0);
        // Reading the values as booleans saves a reference to each.
        for pair in table.pairs::<Value, bool>() {
            match pair?.0 {
                Value::Integer(key) if key > 0 => last = f64::max(last, key as f64),
                _ => return Ok(None),
            }
            self.output.spend()?;
            count += 1.0;
        }
        let settings = &self.settings;
        let is_sparse = settings.sparse_ratio > 0.0
            && last > count * settings.sparse_ratio
            && last > settings.sparse_safe;
        match is_sparse {
            true if settings.converts_sparse_arrays => Ok(None),
            true => self.refuse(value, "excessively sparse array"),
            false => Ok(Some(last as usize)),
        }
    }

    fn array(&mut self, table: &Table, len: usize, depth: usize) -> mlua::Result<()> {
        for number in 1..=len {
            self.output.push(if number == 1 { b"[" } else { b"," })?;
            self.value(&table.raw_get(number)?, depth)?;
        }
        self.output.push(b"]")?;
        Ok(())
    }

    fn object(&mut self, table: &Table, depth: usize) -> mlua::Result<()> {
        self.output.push(b"{")?;
        let start = self.output.len();
        for pair in table.pairs::<Value, Value>() {
            let (key, value) = pair?;
            if self.output.len() > start {
                self.output.push(b",")?;
            }
            match &key {
                Value::String(text) => self.text(&text.as_bytes())?,
                Value::Integer(_) | Value::Number(_) => {
                    self.output.push(b"\"")?;
                    self.value(&key, depth)?;
                    self.output.push(b"\"")?;
                }
                _ => return self.refuse(&key, "table key must be a number or string"),
            }
            self.output.push(b":")?;
            self.value(&value, depth)?;
        }
        self.output.push(b"}")?;
        Ok(())
    }
}

/// Writes the same text as [`format_general`], but faster if the number needs no rounding.
#[allow(clippy::float_cmp)] // only an exact match proves that
fn write_number(number: f64, precision: i32, output: &mut Vec<u8>) {
    let scaled = (number.abs() * DECIMAL_SCALE as f64 + 0.5) as u64;
    let fits = (1..10_u64.pow(precision as u32)).contains(&scaled);
    if !fits || scaled as f64 / DECIMAL_SCALE as f64 != number.abs() {
        return output.extend_from_slice(format_general(number, precision).as_bytes());
    }
    if number < 0.0 {
        output.push(b'-');
    }
    let mut digits = itoa::Buffer::new();
    output.extend_from_slice(digits.format(scaled / DECIMAL_SCALE).as_bytes());
    let fraction = scaled % DECIMAL_SCALE;
    if fraction > 0 {
        // The added digit keeps the leading zeros.
        let decimals = &digits.format(DECIMAL_SCALE + fraction)[1..];
        output.push(b'.');
        output.extend_from_slice(decimals.trim_end_matches('0').as_bytes());
    }
}

fn escape_all(mut text: &[u8], output: &mut Vec<u8>) {
    let is_special = |byte: &u8| matches!(byte, 0..0x20 | b'"' | b'\\' | b'/' | 0x7f);
    while let Some(at) = text.iter().position(is_special) {
        output.extend_from_slice(&text[..at]);
        escape(text[at], output);
        text = &text[at + 1..];
    }
    output.extend_from_slice(text);
}

fn escape(byte: u8, output: &mut Vec<u8>) {
    match byte {
        b'"' | b'\\' | b'/' => output.extend([b'\\', byte]),
        b'\n' => output.extend(b"\\n"),
        b'\r' => output.extend(b"\\r"),
        b'\t' => output.extend(b"\\t"),
        0x08 => output.extend(b"\\b"),
        0x0c => output.extend(b"\\f"),
        _ => output.extend(format!("\\u{byte:04x}").as_bytes()),
    }
}
