//! Builds tables with few calls into Lua.
//!
//! Setting one field from Rust costs about as much as calling a Lua function that sets many. The
//! batches are small, because Rust can hold references to only a few thousand Lua values.

use crate::{registry::Registry, sandbox::SANDBOX};
use mlua::{Function, Lua, Table, Value, Variadic};

/// A list of up to this length is built with one call.
const SHORT_LIST_LEN: usize = 64;
/// Number of fields that `fill` in `tables.lua` accepts.
const BATCH_FIELDS: usize = 8;
/// Tables that are nested deeper get their fields one by one, because each level holds on to its
/// batch.
const BATCH_DEPTH_MAX: usize = 8;

/// The functions of `tables.lua`.
pub(crate) struct Constructors {
    list: Function,
    fill: Function,
}

impl Constructors {
    pub fn new(lua: &Lua) -> mlua::Result<Self> {
        let (list, fill) = lua.load(include_str!("tables.lua")).set_name(SANDBOX).call(())?;
        Ok(Self { list, fill })
    }
}

/// Creates a list of `len` values. `element` receives their offsets in ascending order.
pub(crate) fn create_list(
    lua: &Lua,
    len: usize,
    mut element: impl FnMut(usize) -> mlua::Result<Value>,
) -> mlua::Result<Table> {
    if len <= SHORT_LIST_LEN {
        let mut values = Variadic::with_capacity(len);
        for offset in 0..len {
            values.push(element(offset)?);
        }
        return Registry::of(lua).constructors.list.call(values);
    }
    let list = lua.create_table_with_capacity(len, 0)?;
    for offset in 0..len {
        list.raw_set(offset + 1, element(offset)?)?;
    }
    Ok(list)
}

/// Builds a table that grows field by field, as in Redis. Its growth determines the order of
/// `pairs`.
pub(crate) struct TableBuilder<'c> {
    constructors: &'c Constructors,
    table: Option<Table>,
    /// Keys and values in turn that are not in the table yet.
    batch: Vec<Value>,
    batch_len: usize,
}

impl<'c> TableBuilder<'c> {
    /// `depth` is the number of tables under construction.
    pub fn new(constructors: &'c Constructors, depth: usize) -> Self {
        let batch_len = 2 * if depth <= BATCH_DEPTH_MAX { BATCH_FIELDS } else { 1 };
        Self { constructors, table: None, batch: Vec::with_capacity(batch_len), batch_len }
    }

    /// # Errors
    /// If the key is nil or NaN, or a limit is reached.
    pub fn set(&mut self, key: Value, value: Value) -> mlua::Result<()> {
        if matches!(key, Value::Nil | Value::Boolean(false))
            || key.as_number().is_some_and(f64::is_nan)
        {
            // `fill` would take nil and false for the end of the batch, and its error for NaN would
            // name its own line.
            return self.flush()?.raw_set(key, value);
        }
        self.batch.extend([key, value]);
        if self.batch.len() == self.batch_len {
            self.flush()?;
        }
        Ok(())
    }

    pub fn finish(self) -> mlua::Result<Value> {
        self.fill().map(Value::Table)
    }

    fn flush(&mut self) -> mlua::Result<&Table> {
        let table = self.fill()?;
        self.batch.clear();
        Ok(self.table.insert(table))
    }

    fn fill(&self) -> mlua::Result<Table> {
        self.constructors
            .fill
            .call((self.table.as_ref(), self.batch.iter().collect::<Variadic<_>>()))
    }
}
