//! Additional libraries for scripts: `bit`, `cjson`, `cmsgpack` and `struct`. They are written in Rust, and behave like
//! the C libraries in Redis 7.0.

mod bit;
mod json;
mod message_pack;
mod parameters;
mod structure;

use mlua::{Lua, Table};

/// Maximum nesting depth of the values that the libraries encode or decode. A script can lower the
/// limit for `cjson`, but cannot raise it above this value.
const DEPTH_MAX: usize = 2000;

/// Creates a table that maps the name of each library to the library.
pub(crate) fn create(lua: &Lua) -> mlua::Result<Table> {
    let libraries = lua.create_table()?;
    libraries.raw_set("bit", bit::create(lua)?)?;
    libraries.raw_set("cjson", json::create(lua)?)?;
    libraries.raw_set("cmsgpack", message_pack::create(lua)?)?;
    libraries.raw_set("struct", structure::create(lua)?)?;
    Ok(libraries)
}
