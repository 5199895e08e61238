//! The sandbox: the only globals that scripts can access, and calls from Rust back into a script.

use crate::{
    budget::Budget,
    error::{self, ScriptError},
    libraries::{self, JsonSettings},
    registry::{Registered, Registry},
};
use mlua::{Function, IntoLuaMulti, Lua, Table, Value};

/// Chunk name of `sandbox.lua`. Error messages skip the stack frames of this chunk, so that they
/// name a line of the user's script.
pub(crate) const SANDBOX: &str = "=sandbox";
/// Chunk name of scripts, for error messages.
pub(crate) const SCRIPT: &str = "@user_script";
/// Chunk name of function libraries.
pub(crate) const LIBRARY: &str = "@user_function";
/// Registry key of the table that `getmetatable` returns for all read-only tables.
const LOCKED: &str = "locked";
/// Number of stack levels that are searched for the line of an error. Each tail call counts as a
/// level.
const LEVELS_MAX: usize = 1000;

pub(crate) struct Sandbox {
    /// Global variables of scripts. `KEYS` and `ARGV` are added to this table.
    pub globals: Table,
    /// Global variables for [`Globals::Restricted`](crate::Globals::Restricted).
    pub loading_globals: Table,
    /// Runs a library. Returns true and the result, or false and an error from [`explain`].
    pub run_library: Function,
    /// Like `run_library`, for a function with its keys and arguments. Nil means an empty list.
    pub run_function: Function,
    /// Like `run_function`, but passes keys and arguments in `KEYS` and `ARGV`.
    pub run_script: Function,
    pub json: JsonSettings,
}

impl Sandbox {
    /// Creates the sandbox, and replaces the globals of the Lua state by it.
    pub fn new(lua: &Lua, native: Table) -> mlua::Result<Self> {
        Registry::install(lua)?;
        let json = JsonSettings::default();
        Registered::Pause.set(lua, native.raw_get("pause")?)?;
        native.raw_set("explain", lua.create_function(explain)?)?;
        native.raw_set("to_lua", lua.create_function(error::to_lua)?)?;
        native.raw_set("check", lua.create_function(|lua, ()| Budget::of(lua).check(lua))?)?;
        let is_aborted = |lua: &Lua, ()| Ok(Budget::of(lua).check_abort().is_err());
        native.raw_set("is_aborted", lua.create_function(is_aborted)?)?;
        let setup = lua.load(include_str!("sandbox.lua")).set_name(SANDBOX);
        let parts: Table = setup.call((native, libraries::create(lua, json.clone())?))?;
        for (function, name) in [
            (Registered::Call, "pcall"),
            (Registered::Index, "index"),
            (Registered::Iterator, "iterator"),
            (Registered::Load, "load"),
            (Registered::Next, "next"),
        ] {
            function.set(lua, parts.raw_get(name)?)?;
        }
        lua.set_named_registry_value(LOCKED, parts.raw_get::<Table>(LOCKED)?)?;
        let globals: Table = parts.raw_get("globals")?;
        lua.set_globals(globals.raw_get("_G")?)?;
        Ok(Self {
            globals,
            loading_globals: parts.raw_get("loading_globals")?,
            run_library: parts.raw_get("run_library")?,
            run_function: parts.raw_get("run_function")?,
            run_script: parts.raw_get("run_script")?,
            json,
        })
    }
}

/// Whether a table is one of those that all scripts share.
pub(crate) fn is_read_only(lua: &Lua, table: &Table) -> mlua::Result<bool> {
    let Some(metatable) = table.metatable() else { return Ok(false) };
    Ok(metatable.raw_get::<Value>("__metatable")? == lua.named_registry_value::<Value>(LOCKED)?)
}

/// Calls a function of the script. Returns its first result, or the value that it has raised.
pub(crate) fn try_call(
    lua: &Lua,
    function: &Function,
    arguments: impl IntoLuaMulti,
) -> mlua::Result<Result<Value, Value>> {
    Budget::of(lua).check(lua)?;
    match Registered::Call.get(lua)?.call((function, arguments))? {
        (true, result) => Ok(Ok(result)),
        (false, reason) => error::to_lua(lua, reason).map(Err),
    }
}

/// Like [`try_call`], but passes an error on to the script unchanged.
pub(crate) fn call(
    lua: &Lua,
    function: &Function,
    arguments: impl IntoLuaMulti,
) -> mlua::Result<Value> {
    try_call(lua, function, arguments)?.or_else(|reason| error::throw(lua, reason))
}

/// Error handler: returns a table with the error reply, and with the line of the script that caused
/// the error.
fn explain(lua: &Lua, reason: Value) -> mlua::Result<Table> {
    let message = match error::to_lua(lua, reason) {
        Ok(Value::Table(table)) => {
            text(lua, table.raw_get("err")?)?.unwrap_or_else(|| "ERR unknown error".to_owned())
        }
        Ok(Value::String(message)) => format!("ERR {}", error::text(&message.as_bytes())),
        Ok(other) => format!("ERR {}", other.to_string()?),
        Err(error) => match error.downcast_ref() {
            Some(ScriptError::Aborted(message)) => message.clone(),
            _ => return Err(error),
        },
    };
    // A new table, because the script can raise one that all scripts share.
    let table = error::error_table(lua, message.as_bytes())?;
    table.raw_set("place", script_line(lua))?;
    Ok(table)
}

/// Text of a string or number in an error.
pub(crate) fn text(lua: &Lua, value: Value) -> mlua::Result<Option<String>> {
    Ok(lua.coerce_string(value)?.map(|text| error::text(&text.as_bytes())))
}

/// Source and line of the innermost function that belongs to a script. The search starts at level 1
/// of the Lua call stack, because level 0 is the error handler `explain`.
fn script_line(lua: &Lua) -> Option<String> {
    for level in 1..LEVELS_MAX {
        let found = lua.inspect_stack(level, |function| {
            let line = function.current_line()?;
            let source = function.source().source?;
            (source != SANDBOX).then(|| format!("{}:{line}", error::text(source.as_bytes())))
        })?;
        if found.is_some() {
            return found;
        }
    }
    None
}
