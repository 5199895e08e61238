//! Libraries for scripts: `string`, `table`, some basic functions, `bit`, `cjson`, `cmsgpack` and
//! `struct`. They are written in Rust, and behave like the C libraries in Redis 7.0. Each loop
//! counts its steps in the budget of the script.

mod basic;
mod bit;
mod json;
mod math;
mod message_pack;
mod parameters;
mod string;
mod structure;
mod table;

pub(crate) use basic::compile;
pub(crate) use json::SharedSettings as JsonSettings;

use crate::{
    error::Result,
    vm::{Lua, Table},
};

/// Maximum nesting depth of the values that the libraries encode or decode. A script can lower the
/// limit for `cjson`, but cannot raise it above this value.
const DEPTH_MAX: usize = 2000;
/// Maximum number of values that a function returns. Lua has no room for more.
const RESULTS_MAX: usize = 8000;

/// Creates a table that maps the name of each library to the library.
pub(crate) fn create<'l>(lua: &mut Lua<'l>, json: JsonSettings<'_>) -> Result<Table<'l>> {
    let libraries = lua.create_table(0, 0)?;
    for (name, library) in [
        ("basic", lua.create_library(&basic::FUNCTIONS, &[])?),
        ("bit", lua.create_library(&bit::FUNCTIONS, &[])?),
        ("cjson", json::create(lua, json)?),
        ("cmsgpack", message_pack::create(lua)?),
        ("math", lua.create_library(&math::FUNCTIONS, &[])?),
        ("string", string::create(lua)?),
        ("struct", lua.create_library(&structure::FUNCTIONS, &[])?),
        ("table", lua.create_library(&table::FUNCTIONS, &[])?),
    ] {
        lua.set(libraries, name, library)?;
    }
    Ok(libraries)
}

#[cfg(test)]
mod tests;
