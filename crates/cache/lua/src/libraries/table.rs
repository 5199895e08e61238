//! `table`: lists. The functions ignore metatables, as in Lua 5.1.

mod sort;

use super::{
    add,
    parameters::{Parameters, to_string, type_name},
};
use crate::{
    budget::Buffer,
    error::{ScriptError, raise},
    registry::Registered,
    sandbox::{call, is_read_only},
};
use mlua::{Lua, LuaString, MultiValue, Table, Value};

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    add(lua, &library, "concat", concat)?;
    add(lua, &library, "foreach", for_each)?;
    add(lua, &library, "foreachi", for_each_element)?;
    add(lua, &library, "getn", |parameters| Ok(parameters.table(1)?.raw_len()))?;
    add(lua, &library, "insert", insert)?;
    add(lua, &library, "maxn", highest_key)?;
    add(lua, &library, "remove", remove)?;
    add(lua, &library, "setn", |parameters| {
        parameters.table(1)?;
        raise::<()>(parameters.lua, "'setn' is obsolete")
    })?;
    add(lua, &library, "sort", sort::sort)?;
    Ok(library)
}

/// Returns the first argument, which the function will change, and its length.
fn list<'p>(parameters: &'p Parameters<'_>) -> mlua::Result<(&'p Table, i64)> {
    let list = parameters.table(1)?;
    if is_read_only(parameters.lua, list)? {
        return Err(ScriptError::Text("Attempt to modify a readonly table".to_owned()).into());
    }
    Ok((list, list.raw_len() as i64))
}

/// `table.concat(list [, separator [, first [, last]]])`
fn concat(parameters: &Parameters<'_>) -> mlua::Result<LuaString> {
    let separator = parameters.get(2).map(|_| parameters.text(2)).transpose()?;
    let (lua, list) = (parameters.lua, parameters.table(1)?);
    let (first, last) = (parameters.int_or(3, 1)?, parameters.int_or(4, list.raw_len() as i64)?);
    let mut output = Buffer::new(lua);
    for number in first..=last {
        let value: Value = list.raw_get(number)?;
        let Some(text) = to_string(lua, &value)? else {
            let kind = type_name(&value);
            return raise(
                lua,
                format!("invalid value ({kind}) at index {number} in table for 'concat'"),
            );
        };
        output.push(&text.as_bytes())?;
        if let Some(separator) = separator.as_ref().filter(|_| number < last) {
            output.push(separator)?;
        }
    }
    output.into_string()
}

/// `table.insert(list, [position,] value)`
fn insert(parameters: &Parameters<'_>) -> mlua::Result<()> {
    let (list, len) = list(parameters)?;
    let position = match parameters.values.len() {
        2 => len + 1,
        3 => parameters.int(2)?,
        _ => return raise(parameters.lua, "wrong number of arguments to 'insert'"),
    };
    for number in (position..=len).rev() {
        parameters.spend(1)?;
        list.raw_set(number + 1, list.raw_get::<Value>(number)?)?;
    }
    list.raw_set(position, parameters.values.back())
}

/// `table.remove(list [, position])`
fn remove(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (list, len) = list(parameters)?;
    let position = parameters.int_or(2, len)?;
    if !(1..=len).contains(&position) {
        return Ok(MultiValue::new());
    }
    let removed: Value = list.raw_get(position)?;
    for number in position..len {
        parameters.spend(1)?;
        list.raw_set(number, list.raw_get::<Value>(number + 1)?)?;
    }
    list.raw_set(len, Value::Nil)?;
    Ok(MultiValue::from_iter([removed]))
}

/// `table.maxn(table)`
fn highest_key(parameters: &Parameters<'_>) -> mlua::Result<f64> {
    let mut highest = 0.0;
    parameters.table(1)?.for_each(|key: Value, _: Value| {
        match key {
            Value::Integer(key) => highest = f64::max(highest, key as f64),
            Value::Number(key) => highest = f64::max(highest, key),
            _ => {}
        }
        parameters.spend(1)
    })?;
    Ok(highest)
}

/// `table.foreach(table, visit)` returns the first result of `visit` that is not nil.
fn for_each(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (table, visit) = (parameters.table(1)?, parameters.function(2)?);
    let mut key = Value::Nil;
    loop {
        let value: Value;
        (key, value) = Registered::Next.get(parameters.lua)?.call((table, key))?;
        if key.is_nil() {
            return Ok(MultiValue::new());
        }
        let result = call(parameters.lua, visit, (&key, value))?;
        if !result.is_nil() {
            return Ok(MultiValue::from_iter([result]));
        }
    }
}

/// `table.foreachi(list, visit)`
fn for_each_element(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (list, visit) = (parameters.table(1)?, parameters.function(2)?);
    for number in 1..=list.raw_len() {
        let result = call(parameters.lua, visit, (number, list.raw_get::<Value>(number)?))?;
        if !result.is_nil() {
            return Ok(MultiValue::from_iter([result]));
        }
    }
    Ok(MultiValue::new())
}
