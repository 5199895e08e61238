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

use crate::budget::Budget;
use mlua::{IntoLuaMulti, Lua, MultiValue, Table};
use parameters::Parameters;

/// Maximum nesting depth of the values that the libraries encode or decode. A script can lower the
/// limit for `cjson`, but cannot raise it above this value.
const DEPTH_MAX: usize = 2000;
/// Maximum number of values that a function returns. Lua has no room for more.
const RESULTS_MAX: usize = 8000;

/// Creates a table that maps the name of each library to the library.
pub(crate) fn create(lua: &Lua, json: JsonSettings) -> mlua::Result<Table> {
    let libraries = lua.create_table()?;
    libraries.raw_set("basic", basic::create(lua)?)?;
    libraries.raw_set("bit", bit::create(lua)?)?;
    libraries.raw_set("cjson", json::create(lua, json)?)?;
    libraries.raw_set("cmsgpack", message_pack::create(lua)?)?;
    libraries.raw_set("math", math::create(lua)?)?;
    libraries.raw_set("string", string::create(lua)?)?;
    libraries.raw_set("struct", structure::create(lua)?)?;
    libraries.raw_set("table", table::create(lua)?)?;
    Ok(libraries)
}

/// Adds a function to a library.
fn add<R: IntoLuaMulti>(
    lua: &Lua,
    library: &Table,
    name: &str,
    function: impl Fn(&Parameters<'_>) -> mlua::Result<R> + 'static,
) -> mlua::Result<()> {
    let budget = Budget::of(lua);
    let function = move |lua: &Lua, values: MultiValue| {
        function(&Parameters::with_budget(lua, values, budget.clone()))
    };
    library.raw_set(name, lua.create_function(function)?)
}
