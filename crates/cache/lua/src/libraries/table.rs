//! `table`: lists. The functions ignore metatables, as in Lua 5.1.

mod sort;

use crate::{
    budget::Buffer,
    error::{Result, ScriptError, raise},
    sandbox::{call, is_read_only},
    vm::{Function, Lua, Native, Results, Table, Value},
};
use std::ops::ControlFlow::{self, Break, Continue};

pub(super) const FUNCTIONS: [(&str, Native); 9] = [
    ("concat", concat),
    ("foreach", for_each),
    ("foreachi", for_each_element),
    ("getn", |lua| Ok(lua.len(lua.table(1)?).into())),
    ("insert", insert),
    ("maxn", highest_key),
    ("remove", remove),
    ("setn", |lua| lua.table(1).and_then(|_| raise("'setn' is obsolete"))),
    ("sort", sort::sort),
];

/// Returns the first argument, which the function will change, and its length.
#[inline]
fn list<'l>(lua: &Lua<'l>) -> Result<(Table<'l>, i64)> {
    let list = lua.table(1)?;
    if is_read_only(lua, list)? {
        return Err(ScriptError::Text("Attempt to modify a readonly table".to_owned()).into());
    }
    Ok((list, lua.len(list) as i64))
}

/// `table.concat(list [, separator [, first [, last]]])`
fn concat<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (separator, list) = (lua.text_or(2, b"")?, lua.table(1)?);
    let (first, last) = (lua.int_or(3, 1)?, lua.int_or(4, lua.len(list) as i64)?);
    let mut output = Buffer::new(lua);
    for number in first..=last {
        let lua = lua.scope();
        let value = lua.get(list, number)?;
        let Some(text) = lua.to_text(value)? else {
            let kind = value.type_name();
            return raise(format!(
                "invalid value ({kind}) at index {number} in table for 'concat'"
            ));
        };
        output.push(&text)?;
        if number < last && !separator.is_empty() {
            output.push(separator)?;
        }
    }
    output.into_string(lua).map(Results::from)
}

fn copy_element(lua: &mut Lua<'_>, list: Table<'_>, from: i64, to: i64) -> Result<()> {
    let lua = lua.scope();
    lua.spend(1)?;
    lua.set(list, to, lua.get(list, from)?)
}

/// `table.insert(list, [position,] value)`
fn insert<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (list, len) = list(lua)?;
    let position = match lua.arguments_len() {
        2 => len + 1,
        3 => lua.int(2)?,
        _ => return raise("wrong number of arguments to 'insert'"),
    };
    for number in (position..=len).rev() {
        copy_element(lua, list, number, number + 1)?;
    }
    lua.set(list, position, lua.argument(lua.arguments_len()).unwrap_or_default())?;
    Ok(Results::NONE)
}

/// `table.remove(list [, position])`
fn remove<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (list, len) = list(lua)?;
    let position = lua.int_or(2, len)?;
    if !(1..=len).contains(&position) {
        return Ok(Results::NONE);
    }
    let removed = lua.get(list, position)?;
    for number in position..len {
        copy_element(lua, list, number + 1, number)?;
    }
    lua.set(list, len, Value::Nil)?;
    Ok(removed.into())
}

/// `table.maxn(table)`
fn highest_key<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut highest = 0.0;
    lua.for_each(lua.table(1)?, |lua, key, _| {
        if let Value::Number(key) = key {
            highest = f64::max(highest, key);
        }
        lua.spend(1).map(Continue)
    })?;
    Ok(highest.into())
}

/// Calls a function until it returns something other than nil.
struct Search<'l> {
    visit: Function<'l>,
    /// Its first element is that result, which must outlive the scope of its call.
    found: Table<'l>,
}

impl<'l> Search<'l> {
    fn new(lua: &Lua<'l>) -> Result<Self> {
        Ok(Self { visit: lua.function(2)?, found: lua.create_table(1, 0)? })
    }

    fn step(&self, lua: &Lua<'_>, key: Value<'_>, value: Value<'_>) -> Result<ControlFlow<()>> {
        match call(lua, self.visit, &[key, value])? {
            Value::Nil => Ok(Continue(())),
            result => lua.set(self.found, 1, result).map(Break),
        }
    }

    fn finish(self, lua: &Lua<'l>) -> Result<Results<'l>> {
        let found = lua.get(self.found, 1)?;
        Ok(if found.is_nil() { Results::NONE } else { found.into() })
    }
}

/// `table.foreach(table, visit)`
fn for_each<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (table, search) = (lua.table(1)?, Search::new(lua)?);
    lua.for_each(table, |lua, key, value| search.step(lua, key, value))?;
    search.finish(lua)
}

/// `table.foreachi(list, visit)`
fn for_each_element<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (list, search) = (lua.table(1)?, Search::new(lua)?);
    for number in 1..=lua.len(list) {
        let lua = &lua.scope();
        if search.step(lua, number.into(), lua.get(list, number)?)?.is_break() {
            break;
        }
    }
    search.finish(lua)
}
