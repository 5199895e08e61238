//! Converts the results of scripts to replies.

use crate::{
    budget::Buffer,
    error::Result,
    vm::{Lua, Table, Text, Value},
};
use keyspace::{Protocol, ReplyWriter};
use std::ops::ControlFlow::Continue;

/// Maximum nesting of a result. There must be a limit, because a table can contain itself.
const DEPTH_MAX: usize = 1000;
/// Upper bound for a reply without its text: marks, lengths, line breaks, or a number.
const FRAME_BYTES: usize = 64;
/// A byte that is not UTF-8 is replaced by this many bytes.
const REPLACEMENT_BYTES: usize = char::REPLACEMENT_CHARACTER.len_utf8();

/// Names of the fields that select the type of a reply. They are created once, because each table
/// of a result is searched for all of them.
pub(crate) struct Names<'l> {
    err: Text<'l>,
    ok: Text<'l>,
    double: Text<'l>,
    big_number: Text<'l>,
    verbatim_string: Text<'l>,
    map: Text<'l>,
    set: Text<'l>,
}

impl<'l> Names<'l> {
    pub fn new(lua: &Lua<'l>) -> Result<Self> {
        Ok(Self {
            err: lua.create_string(b"err")?,
            ok: lua.create_string(b"ok")?,
            double: lua.create_string(b"double")?,
            big_number: lua.create_string(b"big_number")?,
            verbatim_string: lua.create_string(b"verbatim_string")?,
            map: lua.create_string(b"map")?,
            set: lua.create_string(b"set")?,
        })
    }
}

/// Writes the result of a script.
pub(crate) struct ResultWriter<'w> {
    pub output: Buffer<'w>,
    names: &'w Names<'w>,
    /// Protocol version of the client.
    protocol: Protocol,
}

impl<'w> ResultWriter<'w> {
    pub fn new(lua: &Lua<'w>, names: &'w Names<'w>, protocol: Protocol) -> Self {
        Self { output: Buffer::new(lua), names, protocol }
    }

    /// Writes one reply, whose text has at most `len` bytes.
    fn reply(&mut self, len: usize, write: impl FnOnce(&mut ReplyWriter<'_>)) -> Result<()> {
        let protocol = self.protocol;
        self.output
            .write(FRAME_BYTES + len, |output| write(&mut ReplyWriter::new(output, protocol)))
    }

    pub fn write(&mut self, lua: &mut Lua<'_>, value: Value<'_>, depth: usize) -> Result<()> {
        if depth > DEPTH_MAX {
            return self.reply(0, |reply| reply.error(&"ERR reached lua stack limit"));
        }
        match value {
            Value::String(text) => self.reply(text.len(), |reply| reply.bulk(&text)),
            Value::Boolean(value) if lua.host().protocol.get() == Protocol::V3 => {
                self.reply(0, |reply| reply.boolean(value))
            }
            Value::Boolean(true) => self.reply(0, |reply| reply.integer(1)),
            Value::Number(number) => self.reply(0, |reply| reply.integer(number as i64)),
            Value::Table(table) => self.write_table(lua, table, depth),
            _ => self.reply(0, |reply| reply.null()),
        }
    }

    /// Writes a table. A field such as `ok`, `err` or `map` selects the type of the reply; any
    /// other table is an array.
    fn write_table(&mut self, lua: &mut Lua<'_>, table: Table<'_>, depth: usize) -> Result<()> {
        let names = self.names;
        if let Value::String(text) = lua.get(table, names.err)? {
            self.reply(text.len() * REPLACEMENT_BYTES, |reply| {
                reply.error(&String::from_utf8_lossy(&text));
            })
        } else if let Value::String(text) = lua.get(table, names.ok)? {
            self.reply(text.len() * REPLACEMENT_BYTES, |reply| {
                reply.status(&String::from_utf8_lossy(&text).replace(['\r', '\n'], " "));
            })
        } else if let Value::Number(number) = lua.get(table, names.double)? {
            self.reply(0, |reply| reply.double(number))
        } else if let Value::String(text) = lua.get(table, names.big_number)? {
            self.reply(text.len(), |reply| reply.big_number(&text))
        } else if let Value::Table(verbatim) = lua.get(table, names.verbatim_string)?
            && let Value::String(format) = lua.field(verbatim, "format")?
            && let Value::String(text) = lua.field(verbatim, "string")?
        {
            self.reply(format.len() + text.len(), |reply| reply.verbatim_as(&format, &text))
        } else if let Value::Table(map) = lua.get(table, names.map)? {
            let (pairs, len) = fixed_pairs(lua, map)?;
            self.reply(0, |reply| reply.map(len))?;
            self.write_elements(lua, pairs, 1..=2 * len, depth)
        } else if let Value::Table(set) = lua.get(table, names.set)? {
            let (pairs, len) = fixed_pairs(lua, set)?;
            self.reply(0, |reply| reply.set(len))?;
            self.write_elements(lua, pairs, (1..=2 * len).step_by(2), depth)
        } else {
            self.write_array(lua, table, depth)
        }
    }

    /// Writes an array, which ends before the first nil.
    fn write_array(&mut self, lua: &mut Lua<'_>, table: Table<'_>, depth: usize) -> Result<()> {
        let mut len = 0_usize;
        while !lua.scope().get(table, len + 1)?.is_nil() {
            lua.spend(1)?;
            len += 1;
        }
        self.reply(0, |reply| reply.array(len))?;
        self.write_elements(lua, table, 1..=len, depth)
    }

    fn write_elements(
        &mut self,
        lua: &mut Lua<'_>,
        list: Table<'_>,
        numbers: impl Iterator<Item = usize>,
        depth: usize,
    ) -> Result<()> {
        for number in numbers {
            let lua = &mut lua.scope();
            let element = lua.get(list, number)?;
            self.write(lua, element, depth + 1)?;
        }
        Ok(())
    }
}

/// Copies keys and values into a list, and counts the pairs. A weak table can lose entries while
/// they are written, after the header has announced their number.
fn fixed_pairs<'l>(lua: &mut Lua<'l>, table: Table<'_>) -> Result<(Table<'l>, usize)> {
    let (list, mut len) = (lua.create_table(0, 0)?, 0_usize);
    lua.for_each(table, |lua, key, value| {
        len += 1;
        lua.set(list, 2 * len - 1, key)?;
        lua.set(list, 2 * len, value)?;
        lua.spend(1).map(Continue)
    })?;
    Ok((list, len))
}
