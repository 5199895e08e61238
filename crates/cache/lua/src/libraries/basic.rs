//! Basic functions: `collectgarbage`, `load`, `loadstring` and `unpack`.

use super::{
    RESULTS_MAX, add,
    parameters::{Parameters, c_string, to_string},
};
use crate::{
    budget::{Budget, Buffer},
    error::{self, raise},
    registry::Registered,
    sandbox::try_call,
};
use mlua::{Function, IntoLua, IntoLuaMulti, Lua, LuaString, MultiValue, Table, Value};
use std::cell::Cell;

/// First byte of compiled code. Lua does not verify such code, so it could do anything.
const BINARY_MARK: u8 = 27;
/// The parser reads code in parts of this length, and can be stopped between them. Some code needs
/// quadratic time.
const CODE_PART_BYTES: usize = 512;
/// Maximum length of code, whatever memory a script has. A gigabyte of it overflows a counter of
/// the lexer (CVE-2025-46819).
const CODE_BYTES_MAX: usize = 64 << 20;

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    add(lua, &library, "collectgarbage", collect_garbage)?;
    add(lua, &library, "load", load)?;
    add(lua, &library, "loadstring", load_string)?;
    add(lua, &library, "unpack", unpack)?;
    Ok(library)
}

/// `collectgarbage([option])`. Options that would change the collector for later scripts have no
/// effect.
fn collect_garbage(parameters: &Parameters<'_>) -> mlua::Result<Value> {
    let lua = parameters.lua;
    let option = parameters.get(1).map(|_| parameters.text(1)).transpose()?;
    match option.as_deref().map_or(&b"collect"[..], c_string) {
        b"collect" => lua.gc_collect()?,
        b"count" => return Ok(Value::Number(lua.used_memory() as f64 / 1024.0)),
        b"step" => return lua.gc_step().map(Value::Boolean),
        b"stop" | b"restart" | b"setpause" | b"setstepmul" => {}
        other => return parameters.refuse(1, &format!("invalid option '{}'", error::text(other))),
    }
    Budget::of(lua).check(lua)?;
    Ok(Value::Integer(0))
}

/// `loadstring(code [, name])`
fn load_string(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let code = parameters.text(1)?;
    let name = parameters.text(if parameters.get(2).is_some() { 2 } else { 1 })?;
    loaded(parameters.lua, compile(parameters.lua, &code, &name)?)
}

/// `load(reader [, name])`. It calls the reader before the parser starts, so that no script runs
/// within the parser.
fn load(parameters: &Parameters<'_>) -> mlua::Result<MultiValue> {
    let (lua, reader) = (parameters.lua, parameters.function(1)?);
    let name = parameters.get(2).map(|_| parameters.text(2)).transpose()?;
    let mut code = Buffer::new(lua);
    loop {
        let part = match try_call(lua, reader, ())? {
            Ok(Value::Nil) => break,
            Ok(part) => to_string(lua, &part)?,
            Err(reason) => return loaded(lua, Err(reason)),
        };
        match part.as_ref().map(LuaString::as_bytes) {
            Some(part) if part.is_empty() => break,
            Some(part) => code.push(&part)?,
            None => return loaded(lua, Err("reader function must return a string".into_lua(lua)?)),
        }
    }
    let name = name.as_deref().unwrap_or(b"=(load)");
    loaded(lua, compile(lua, &code.into_bytes(), name)?)
}

fn loaded(lua: &Lua, result: Result<Function, Value>) -> mlua::Result<MultiValue> {
    match result {
        Ok(function) => function.into_lua_multi(lua),
        Err(reason) => (Value::Nil, reason).into_lua_multi(lua),
    }
}

/// Compiles the text of a function. Returns the function, or the error of the parser.
///
/// # Errors
/// If the script must end.
pub(crate) fn compile(
    lua: &Lua,
    code: &[u8],
    name: &[u8],
) -> mlua::Result<Result<Function, Value>> {
    if code.first() == Some(&BINARY_MARK) {
        return "binary code cannot be loaded".into_lua(lua).map(Err);
    }
    if code.len() > CODE_BYTES_MAX {
        return format!("the code is longer than {} MiB", CODE_BYTES_MAX >> 20)
            .into_lua(lua)
            .map(Err);
    }
    // The parser does not protect the name from the garbage collector (CVE-2025-49844). This
    // reference does, because Lua has only one copy of each string. The collector is stopped as
    // well.
    let name = lua.create_string(c_string(name))?;
    let (rest, budget) = (Cell::new(code), Budget::of(lua));
    lua.gc_stop();
    let result = lua.scope(|scope| {
        let reader = scope.create_function(|lua, ()| {
            budget.check(lua)?;
            let (part, next) = rest.get().split_at(rest.get().len().min(CODE_PART_BYTES));
            rest.set(next);
            lua.create_string(part)
        })?;
        Registered::Load.get(lua)?.call::<(Option<Function>, Value)>((reader, &name))
    });
    lua.gc_restart();
    match result? {
        (Some(function), _) => Ok(Ok(function)),
        (None, reason) => error::to_lua(lua, reason).map(Err),
    }
}

/// `unpack(list [, first [, last]])` without its last step. Returns a table whose elements from 1
/// on are the results, and their number. `sandbox.lua` puts them on the stack, because a function
/// in Rust cannot return as many values as in Redis.
fn unpack(parameters: &Parameters<'_>) -> mlua::Result<(Table, i64)> {
    let (lua, list) = (parameters.lua, parameters.table(1)?);
    let (first, last) = (parameters.int_or(2, 1)?, parameters.int_or(3, list.raw_len() as i64)?);
    let len = (last - first + 1).max(0);
    if len >= RESULTS_MAX as i64 {
        return raise(lua, "too many results to unpack");
    }
    parameters.spend(len as usize)?;
    if first == 1 {
        return Ok((list.clone(), len));
    }
    let part = lua.create_table_with_capacity(len as usize, 0)?;
    for number in 1..=len {
        part.raw_set(number, list.raw_get::<Value>(first + number - 1)?)?;
    }
    Ok((part, len))
}
