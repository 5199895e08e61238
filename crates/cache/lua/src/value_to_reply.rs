//! Converts the results of scripts to replies.

use crate::{
    budget::{Budget, Buffer},
    registry::Registry,
};
use keyspace::{Protocol, ReplyWriter};
use mlua::{Lua, LuaString, RegistryKey, Table, Value};

/// Maximum nesting of a result. There must be a limit, because a table can contain itself.
const DEPTH_MAX: usize = 1000;
/// Upper bound for a reply without its text: marks, lengths, line breaks, or a number.
const FRAME_BYTES: usize = 64;
/// A byte that is not UTF-8 is replaced by this many bytes.
const REPLACEMENT_BYTES: usize = char::REPLACEMENT_CHARACTER.len_utf8();

/// Writes the result of a script.
pub(crate) struct ResultWriter<'l> {
    pub output: Buffer<'l>,
    /// Protocol version of the client.
    pub protocol: Protocol,
    /// Protocol version that the script has chosen with `redis.setresp`.
    pub script_protocol: Protocol,
}

impl ResultWriter<'_> {
    /// Writes one reply, whose text has at most `len` bytes.
    fn reply(&mut self, len: usize, write: impl FnOnce(&mut ReplyWriter<'_>)) -> mlua::Result<()> {
        let protocol = self.protocol;
        self.output
            .write(FRAME_BYTES + len, |output| write(&mut ReplyWriter::new(output, protocol)))
    }

    pub fn write(&mut self, value: &Value, depth: usize) -> mlua::Result<()> {
        if depth > DEPTH_MAX {
            return self.reply(0, |reply| reply.error(&"ERR reached lua stack limit"));
        }
        match value {
            Value::String(text) => {
                let text = text.as_bytes();
                self.reply(text.len(), |reply| reply.bulk(&text))
            }
            Value::Boolean(value) if self.script_protocol == Protocol::V3 => {
                self.reply(0, |reply| reply.boolean(*value))
            }
            Value::Boolean(true) => self.reply(0, |reply| reply.integer(1)),
            Value::Integer(number) => self.reply(0, |reply| reply.integer(*number)),
            Value::Number(number) => self.reply(0, |reply| reply.integer(*number as i64)),
            Value::Table(table) => self.write_table(table, depth),
            _ => self.reply(0, |reply| reply.null()),
        }
    }

    /// Writes a table. A field such as `ok`, `err` or `map` selects the type of the reply; any
    /// other table is an array.
    fn write_table(&mut self, table: &Table, depth: usize) -> mlua::Result<()> {
        let names = &Registry::of(self.output.lua).names;
        let field = |name: &RegistryKey| table.raw_get::<Value>(name);
        if let Some(text) = field(&names.err)?.as_string().map(LuaString::as_bytes) {
            self.reply(text.len() * REPLACEMENT_BYTES, |reply| {
                reply.error(&String::from_utf8_lossy(&text));
            })
        } else if let Some(text) = field(&names.ok)?.as_string().map(LuaString::as_bytes) {
            self.reply(text.len() * REPLACEMENT_BYTES, |reply| {
                reply.status(&String::from_utf8_lossy(&text).replace(['\r', '\n'], " "));
            })
        } else if let Some(number) = float(&field(&names.double)?) {
            self.reply(0, |reply| reply.double(number))
        } else if let Some(text) = field(&names.big_number)?.as_string().map(LuaString::as_bytes) {
            self.reply(text.len(), |reply| reply.big_number(&text))
        } else if let Some((format, text)) = verbatim(&field(&names.verbatim_string)?)? {
            let (format, text) = (format.as_bytes(), text.as_bytes());
            self.reply(format.len() + text.len(), |reply| reply.verbatim_as(&format, &text))
        } else if let Value::Table(map) = field(&names.map)? {
            self.write_pairs(&map, depth)
        } else if let Value::Table(set) = field(&names.set)? {
            self.write_members(&set, depth)
        } else {
            self.write_array(table, depth)
        }
    }

    fn write_pairs(&mut self, map: &Table, depth: usize) -> mlua::Result<()> {
        let pairs = fixed_pairs(self.output.lua, map)?;
        let len = pairs.raw_len() / 2;
        self.reply(0, |reply| reply.map(len))?;
        (1..=2 * len).try_for_each(|number| self.write(&pairs.raw_get(number)?, depth + 1))
    }

    fn write_members(&mut self, set: &Table, depth: usize) -> mlua::Result<()> {
        let pairs = fixed_pairs(self.output.lua, set)?;
        let len = pairs.raw_len() / 2;
        self.reply(0, |reply| reply.set(len))?;
        (1..=len).try_for_each(|number| self.write(&pairs.raw_get(2 * number - 1)?, depth + 1))
    }

    /// Writes an array, which ends before the first nil.
    fn write_array(&mut self, table: &Table, depth: usize) -> mlua::Result<()> {
        let mut len = 0;
        while table.raw_get::<Option<bool>>(len + 1)?.is_some() {
            self.output.spend()?;
            len += 1;
        }
        self.reply(0, |reply| reply.array(len))?;
        (1..=len).try_for_each(|number| self.write(&table.raw_get(number)?, depth + 1))
    }
}

/// Copies keys and values into a list. A weak table can lose entries while they are written, after
/// the header has announced their number.
fn fixed_pairs(lua: &Lua, table: &Table) -> mlua::Result<Table> {
    let (list, budget) = (lua.create_table()?, Budget::of(lua));
    table.for_each(|key: Value, value: Value| {
        list.raw_push(key)?;
        list.raw_push(value)?;
        budget.spend(lua, 1)
    })?;
    Ok(list)
}

fn float(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        _ => None,
    }
}

fn verbatim(value: &Value) -> mlua::Result<Option<(LuaString, LuaString)>> {
    let Value::Table(table) = value else { return Ok(None) };
    Ok(match (table.raw_get("format")?, table.raw_get("string")?) {
        (Value::String(format), Value::String(text)) => Some((format, text)),
        _ => None,
    })
}
