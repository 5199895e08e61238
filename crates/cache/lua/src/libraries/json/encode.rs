//! Writes values as JSON.

use super::{InvalidNumbers, Settings, settings_for_one_argument};
use crate::{
    budget::Buffer,
    error::{Result, raise},
    libraries::DEPTH_MAX,
    vm::{Lua, Results, Table, Value},
};
use keyspace::format_general;
use std::ops::ControlFlow::{Break, Continue};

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
    settings: Settings,
    output: Buffer<'l>,
}

/// `cjson.encode(value)`
pub(super) fn encode<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut encoder =
        Encoder { settings: settings_for_one_argument(lua)?, output: Buffer::new(lua) };
    let value = lua.argument(1).unwrap_or_default();
    encoder.value(lua, value, 0)?;
    encoder.output.into_string(lua).map(Results::from)
}

fn refuse<T>(kind: &str, reason: &str) -> Result<T> {
    raise(format!("Cannot serialise {kind}: {reason}"))
}

impl Encoder<'_> {
    fn value(&mut self, lua: &mut Lua<'_>, value: Value<'_>, depth: usize) -> Result<()> {
        match value {
            Value::Nil | Value::Null => self.output.push(b"null"),
            Value::Boolean(value) => self.output.push(if value { b"true" } else { b"false" }),
            Value::Number(number) => self.number(number),
            Value::String(text) => self.text(&text),
            Value::Table(table) => self.table(lua, table, depth + 1),
            _ => refuse(value.type_name(), "type not supported"),
        }
    }

    fn number(&mut self, number: f64) -> Result<()> {
        if !number.is_finite() {
            match self.settings.invalid_numbers {
                InvalidNumbers::Refused => return refuse("number", "must not be NaN or Inf"),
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

    fn text(&mut self, text: &[u8]) -> Result<()> {
        self.output.push(b"\"")?;
        for part in text.chunks(TEXT_PART_BYTES) {
            self.output.write(part.len() * ESCAPE_BYTES_MAX, |output| escape_all(part, output))?;
        }
        self.output.push(b"\"")
    }

    fn table(&mut self, lua: &mut Lua<'_>, table: Table<'_>, depth: usize) -> Result<()> {
        if depth as f64 > self.settings.encode_depth || depth > DEPTH_MAX {
            return raise(format!("Cannot serialise, excessive nesting ({depth})"));
        }
        match self.array_length(lua, table)? {
            Some(len) if len > 0 => self.array(lua, table, len, depth),
            _ => self.object(lua, table, depth),
        }
    }

    /// Length of the array in a table, or `None` if the table must be written as an object.
    fn array_length(&self, lua: &mut Lua<'_>, table: Table<'_>) -> Result<Option<usize>> {
        let (mut last, mut count, mut is_array) = (0.0, 0.0, true);
        lua.for_each(table, |lua, key, _| {
            let Some(key @ 1..) = key.as_integer() else {
                is_array = false;
                return Ok(Break(()));
            };
            last = f64::max(last, key as f64);
            count += 1.0;
            lua.spend(1).map(Continue)
        })?;
        if !is_array {
            return Ok(None);
        }
        let settings = &self.settings;
        let is_sparse = settings.sparse_ratio > 0.0
            && last > count * settings.sparse_ratio
            && last > settings.sparse_safe;
        match is_sparse {
            true if settings.converts_sparse_arrays => Ok(None),
            true => refuse("table", "excessively sparse array"),
            false => Ok(Some(last as usize)),
        }
    }

    fn array(
        &mut self,
        lua: &mut Lua<'_>,
        table: Table<'_>,
        len: usize,
        depth: usize,
    ) -> Result<()> {
        for number in 1..=len {
            self.output.push(if number == 1 { b"[" } else { b"," })?;
            let lua = &mut lua.scope();
            let element = lua.get(table, number)?;
            self.value(lua, element, depth)?;
        }
        self.output.push(b"]")
    }

    fn object(&mut self, lua: &mut Lua<'_>, table: Table<'_>, depth: usize) -> Result<()> {
        self.output.push(b"{")?;
        let start = self.output.len();
        lua.for_each(table, |lua, key, value| {
            if self.output.len() > start {
                self.output.push(b",")?;
            }
            match key {
                Value::String(text) => self.text(&text)?,
                Value::Number(number) => {
                    self.output.push(b"\"")?;
                    self.number(number)?;
                    self.output.push(b"\"")?;
                }
                _ => return refuse(key.type_name(), "table key must be a number or string"),
            }
            self.output.push(b":")?;
            self.value(lua, value, depth).map(Continue)
        })?;
        self.output.push(b"}")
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
