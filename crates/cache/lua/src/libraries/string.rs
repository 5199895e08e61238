//! `string`: operations on bytes. Letters are those of ASCII. `sandbox.lua` adds Lua's own `byte`,
//! `len` and `sub`.

mod format;
mod pattern;
mod search;

use crate::{
    budget::Buffer,
    error::{Result, raise, refuse},
    vm::{Lua, Native, Results, Table},
};

const FUNCTIONS: [(&str, Native); 11] = [
    ("char", from_bytes),
    ("dump", dump),
    ("find", search::find),
    ("format", format::format),
    ("gmatch", search::all_matches),
    ("gsub", search::replace),
    ("lower", |lua| convert(lua, <[u8]>::make_ascii_lowercase)),
    ("match", search::first_match),
    ("rep", repeat),
    ("reverse", |lua| convert(lua, <[u8]>::reverse)),
    ("upper", |lua| convert(lua, <[u8]>::make_ascii_uppercase)),
];

pub(super) fn create<'l>(lua: &mut Lua<'l>) -> Result<Table<'l>> {
    let library = lua.create_library(&FUNCTIONS, &[])?;
    lua.set(library, "gfind", lua.field(library, "gmatch")?)?;
    Ok(library)
}

/// Converts a position that counts from the end if it is negative. The first byte has position 1.
fn position(position: i64, len: usize) -> i64 {
    if position < 0 { (position + len as i64 + 1).max(0) } else { position }
}

/// `string.char(byte...)`
fn from_bytes<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut output = Buffer::new(lua);
    for number in 1..=lua.arguments_len() {
        match u8::try_from(lua.int(number)?) {
            Ok(byte) => output.push(&[byte])?,
            Err(_) => return refuse(number, "invalid value"),
        }
    }
    output.into_string(lua).map(Results::from)
}

/// `string.lower`, `string.upper` and `string.reverse`
fn convert<'l>(lua: &Lua<'l>, change: fn(&mut [u8])) -> Result<Results<'l>> {
    let (text, mut output) = (lua.text(1)?, Buffer::new(lua));
    output.write(text.len(), |output| {
        output.extend_from_slice(text);
        change(output);
    })?;
    output.into_string(lua).map(Results::from)
}

/// `string.rep(text, count)`
fn repeat<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let (text, count) = (lua.text(1)?, lua.int(2)?.max(0) as usize);
    let mut output = Buffer::new(lua);
    output.write(text.len().saturating_mul(count), |output| *output = text.repeat(count))?;
    output.into_string(lua).map(Results::from)
}

/// `string.dump(function)`. Scripts cannot load the result.
fn dump<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let code = lua.dump(lua.function(1)?)?;
    if code.is_empty() {
        return raise("unable to dump given function");
    }
    lua.spend_bytes(code.len())?;
    lua.create_string(&code).map(Results::from)
}
