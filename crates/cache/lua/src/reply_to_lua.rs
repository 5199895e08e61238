//! Converts the replies of commands to Lua values.

use crate::{
    error::{Result, error_table},
    vm::{Item, Lua, Value},
};

/// Reads encoded replies of the store.
pub(crate) struct ReplyReader<'r> {
    rest: &'r [u8],
}

impl<'r> ReplyReader<'r> {
    pub fn new(reply: &'r [u8]) -> Self {
        Self { rest: reply }
    }

    /// Reads a reply with all its elements.
    pub fn read<'l>(&mut self, lua: &mut Lua<'l>) -> Result<Value<'l>> {
        lua.spend(1)?;
        let line = self.line();
        let (mark, text) = line.split_first().unwrap_or((&b'_', &[]));
        match mark {
            b':' => Ok(Value::Number(integer(text))),
            b'$' | b'*' if text == b"-1" => Ok(Value::Boolean(false)),
            b'$' => lua.create_string(self.bytes(text)).map(Value::String),
            b'+' => single(lua, "ok", text),
            b'-' => error_table(lua, text).map(Value::Table),
            b'*' | b'>' => self.list(lua, length(text)),
            b'#' => Ok(Value::Boolean(text == b"t")),
            b',' => single(lua, "double", number(text)),
            b'(' => single(lua, "big_number", text),
            b'=' => self.verbatim(lua, text),
            b'%' => self.map(lua, length(text)),
            b'~' => self.set(lua, length(text)),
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

    fn list<'l>(&mut self, lua: &mut Lua<'l>, len: usize) -> Result<Value<'l>> {
        let list = lua.create_table(len, 0)?;
        for number in 1..=len {
            let lua = &mut lua.scope();
            let element = self.read(lua)?;
            lua.set(list, number, element)?;
        }
        Ok(list.into())
    }

    fn map<'l>(&mut self, lua: &mut Lua<'l>, len: usize) -> Result<Value<'l>> {
        let table = lua.create_table(0, len)?;
        for _ in 0..len {
            let lua = &mut lua.scope();
            let key = self.read(lua)?;
            let value = self.read(lua)?;
            lua.set(table, key, value)?;
        }
        single(lua, "map", table)
    }

    fn set<'l>(&mut self, lua: &mut Lua<'l>, len: usize) -> Result<Value<'l>> {
        let table = lua.create_table(0, len)?;
        for _ in 0..len {
            let lua = &mut lua.scope();
            let member = self.read(lua)?;
            lua.set(table, member, true)?;
        }
        single(lua, "set", table)
    }

    /// Reads a verbatim string: three letters that name its format, a colon, and the text.
    fn verbatim<'l>(&mut self, lua: &Lua<'l>, len: &[u8]) -> Result<Value<'l>> {
        let bytes = self.bytes(len);
        let (format, text) = bytes.split_at(bytes.len().min(3));
        let table = lua.create_single("format", format)?;
        lua.set(table, "string", text.get(1..).unwrap_or_default())?;
        single(lua, "verbatim_string", table)
    }
}

fn single<'l, 'i>(lua: &Lua<'l>, name: &'i str, value: impl Into<Item<'i>>) -> Result<Value<'l>> {
    lua.create_single(name, value).map(Value::Table)
}

fn length(digits: &[u8]) -> usize {
    keyspace::parse_integer(digits).map_or(0, |len| len.max(0) as usize)
}

fn integer(text: &[u8]) -> f64 {
    keyspace::parse_integer(text).map_or_else(|| number(text), |integer| integer as f64)
}

fn number(text: &[u8]) -> f64 {
    std::str::from_utf8(text).ok().and_then(|text| text.parse().ok()).unwrap_or(0.0)
}
