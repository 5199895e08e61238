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
            value if *value == Value::NULL => self.output.push(b"null")?,
            Value::Boolean(value) => self.output.push(value.to_string().as_bytes())?,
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
        let text = format_general(number, self.settings.precision as i32);
        self.output.push(text.as_bytes())?;
        Ok(())
    }

    fn text(&mut self, text: &[u8]) -> mlua::Result<()> {
        self.output.push(b"\"")?;
        for part in text.chunks(TEXT_PART_BYTES) {
            let escape_all = |output: &mut Vec<u8>| part.iter().for_each(|it| escape(*it, output));
            self.output.write(part.len() * ESCAPE_BYTES_MAX, escape_all)?;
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
        for pair in table.pairs::<Value, Value>() {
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

fn escape(byte: u8, output: &mut Vec<u8>) {
    match byte {
        b'"' | b'\\' | b'/' => output.extend([b'\\', byte]),
        b'\n' => output.extend(b"\\n"),
        b'\r' => output.extend(b"\\r"),
        b'\t' => output.extend(b"\\t"),
        0x08 => output.extend(b"\\b"),
        0x0c => output.extend(b"\\f"),
        0..0x20 | 0x7f => output.extend(format!("\\u{byte:04x}").as_bytes()),
        _ => output.push(byte),
    }
}
