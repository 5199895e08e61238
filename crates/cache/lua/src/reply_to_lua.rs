//! Converts the replies of commands to Lua values.

use crate::{
    budget::Budget,
    registry::{Names, Registry},
    tables::create_list,
};
use mlua::{Lua, RegistryKey, Value};
use std::rc::Rc;

/// Reads encoded replies of the store.
pub(crate) struct ReplyReader<'l, 'r> {
    lua: &'l Lua,
    budget: Rc<Budget>,
    rest: &'r [u8],
}

impl<'l, 'r> ReplyReader<'l, 'r> {
    pub fn new(lua: &'l Lua, reply: &'r [u8]) -> Self {
        Self { lua, budget: Budget::of(lua), rest: reply }
    }

    /// Reads a reply with all its elements.
    pub fn read(&mut self) -> mlua::Result<Value> {
        self.budget.spend(self.lua, 1)?;
        let line = self.line();
        let (mark, text) = line.split_first().unwrap_or((&b'_', &[]));
        match mark {
            b':' => Ok(Value::Number(number(text))),
            b'$' if text == b"-1" => Ok(Value::Boolean(false)),
            b'$' => {
                let bytes = self.bytes(text);
                self.lua.create_string(bytes).map(Value::String)
            }
            b'+' => self.single(|names| &names.ok, self.lua.create_string(text)?),
            b'-' => crate::error::error_table(self.lua, text).map(Value::Table),
            b'*' if text == b"-1" => Ok(Value::Boolean(false)),
            b'*' | b'>' => create_list(self.lua, length(text), |_| self.read()).map(Value::Table),
            b'#' => Ok(Value::Boolean(text == b"t")),
            b',' => self.single(|names| &names.double, number(text)),
            b'(' => self.single(|names| &names.big_number, self.lua.create_string(text)?),
            b'=' => self.verbatim(text),
            b'%' => self.map(length(text)),
            b'~' => self.set(length(text)),
            _ => Ok(Value::Nil),
        }
    }

    fn line(&mut self) -> &'r [u8] {
        let end = self.rest.windows(2).position(|end| end == b"\r\n").unwrap_or(self.rest.len());
        let (line, rest) = self.rest.split_at(end);
        self.rest = rest.get(2..).unwrap_or_default();
        line
    }

    fn bytes(&mut self, len: &[u8]) -> &'r [u8] {
        let (bytes, rest) = self.rest.split_at(length(len).min(self.rest.len()));
        self.rest = rest.get(2..).unwrap_or_default();
        bytes
    }

    fn single(
        &self,
        name: fn(&Names) -> &RegistryKey,
        value: impl mlua::IntoLua,
    ) -> mlua::Result<Value> {
        let table = self.lua.create_table_with_capacity(0, 1)?;
        table.raw_set(name(&Registry::of(self.lua).names), value)?;
        Ok(Value::Table(table))
    }

    fn map(&mut self, len: usize) -> mlua::Result<Value> {
        let table = self.lua.create_table_with_capacity(0, len)?;
        for _ in 0..len {
            let key = self.read()?;
            table.raw_set(key, self.read()?)?;
        }
        self.single(|names| &names.map, table)
    }

    fn set(&mut self, len: usize) -> mlua::Result<Value> {
        let table = self.lua.create_table_with_capacity(0, len)?;
        for _ in 0..len {
            table.raw_set(self.read()?, true)?;
        }
        self.single(|names| &names.set, table)
    }

    /// Reads a verbatim string: three letters that name its format, a colon, and the text.
    fn verbatim(&mut self, len: &[u8]) -> mlua::Result<Value> {
        let bytes = self.bytes(len);
        let (format, text) = bytes.split_at(bytes.len().min(3));
        let table = self.lua.create_table()?;
        table.raw_set("format", self.lua.create_string(format)?)?;
        table.raw_set("string", self.lua.create_string(text.get(1..).unwrap_or_default())?)?;
        self.single(|names| &names.verbatim_string, table)
    }
}

fn length(text: &[u8]) -> usize {
    number(text) as usize
}

fn number(text: &[u8]) -> f64 {
    std::str::from_utf8(text).ok().and_then(|text| text.parse().ok()).unwrap_or(0.0)
}
