//! `string`: operations on bytes. Letters are those of ASCII. `sandbox.lua` adds Lua's own `byte`,
//! `len` and `sub`.

mod format;
mod pattern;
mod search;

use super::{add, parameters::Parameters};
use crate::{error::raise, registry::Registered};
use mlua::{Lua, LuaString, Table, Value};

pub(super) fn create(lua: &Lua) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    add(lua, &library, "char", from_bytes)?;
    add(lua, &library, "dump", dump)?;
    add(lua, &library, "find", search::find)?;
    add(lua, &library, "format", format::format)?;
    add(lua, &library, "gmatch", search::all_matches)?;
    add(lua, &library, "gsub", search::replace)?;
    add(lua, &library, "lower", |parameters| convert(parameters, <[u8]>::make_ascii_lowercase))?;
    add(lua, &library, "match", search::first_match)?;
    add(lua, &library, "rep", repeat)?;
    add(lua, &library, "reverse", |parameters| convert(parameters, <[u8]>::reverse))?;
    add(lua, &library, "upper", |parameters| convert(parameters, <[u8]>::make_ascii_uppercase))?;
    library.raw_set("gfind", library.raw_get::<Value>("gmatch")?)?;
    let next_match = |lua: &Lua, values| search::next_match(&Parameters::new(lua, values));
    Registered::NextMatch.set(lua, lua.create_function(next_match)?)?;
    Ok(library)
}

/// Converts a position that counts from the end if it is negative. The first byte has position 1.
fn position(position: i64, len: usize) -> i64 {
    if position < 0 { (position + len as i64 + 1).max(0) } else { position }
}

/// `string.char(byte...)`
fn from_bytes(parameters: &Parameters<'_>) -> mlua::Result<LuaString> {
    let mut output = parameters.buffer();
    for number in 1..=parameters.values.len() {
        match u8::try_from(parameters.int(number)?) {
            Ok(byte) => output.push(&[byte])?,
            Err(_) => return parameters.refuse(number, "invalid value"),
        }
    }
    output.into_string()
}

/// `string.lower`, `string.upper` and `string.reverse`
fn convert(parameters: &Parameters<'_>, change: fn(&mut [u8])) -> mlua::Result<LuaString> {
    let (text, mut output) = (parameters.text(1)?, parameters.buffer());
    output.write(text.len(), |output| {
        output.extend_from_slice(&text);
        change(output);
    })?;
    output.into_string()
}

/// `string.rep(text, count)`
fn repeat(parameters: &Parameters<'_>) -> mlua::Result<LuaString> {
    let (text, count) = (parameters.text(1)?, parameters.int(2)?.max(0) as usize);
    let mut output = parameters.buffer();
    output.write(text.len().saturating_mul(count), |output| *output = text.repeat(count))?;
    output.into_string()
}

/// `string.dump(function)`. Scripts cannot load the result.
fn dump(parameters: &Parameters<'_>) -> mlua::Result<LuaString> {
    let code = parameters.function(1)?.dump(false);
    if code.is_empty() {
        return raise(parameters.lua, "unable to dump given function");
    }
    parameters.spend_bytes(code.len())?;
    parameters.lua.create_string(code)
}
