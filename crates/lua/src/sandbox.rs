//! The sandbox: the only globals that scripts can access.

use crate::{error, libraries};
use mlua::{Function, Lua, Table, Value};

/// Chunk name of `sandbox.lua`. Error messages skip the stack frames of this chunk, so that they
/// name a line of the user's script.
const SANDBOX: &str = "=sandbox";
/// Chunk name of scripts, for error messages.
pub(crate) const SCRIPT: &str = "@user_script";

pub(crate) struct Sandbox {
    /// Global variables of scripts. `KEYS` and `ARGV` are added to this table.
    pub globals: Table,
    /// Runs a script. Returns true and the result, or false and an error from [`explain`].
    pub run: Function,
}

impl Sandbox {
    /// Creates the sandbox, and replaces the globals of the Lua state by it.
    pub fn new(lua: &Lua, native: Table) -> mlua::Result<Self> {
        let libraries = libraries::create(lua)?;
        let explain = lua.create_function(explain)?;
        let to_lua = lua.create_function(error::to_lua)?;
        let setup = lua.load(include_str!("sandbox.lua")).set_name(SANDBOX);
        let (globals, protected, run): (Table, Table, Function) =
            setup.call((native, libraries, explain, to_lua))?;
        lua.set_globals(protected)?;
        Ok(Self { globals, run })
    }
}

/// Error handler: converts an error to a table, and adds the line of the script that caused the error.
fn explain(lua: &Lua, reason: Value) -> mlua::Result<Table> {
    let table = match reason {
        Value::Table(table) => table,
        Value::Error(reason) if is_kill(&reason) => {
            error::error_table(lua, error::ScriptError::Killed.to_string().as_bytes())?
        }
        reason => {
            let reason = error::to_lua(lua, reason)?;
            if let Value::Table(table) = reason {
                table
            } else {
                error::error_table(lua, format!("ERR {}", reason.to_string()?).as_bytes())?
            }
        }
    };
    if let Some((source, line)) = script_line(lua) {
        table.raw_set("source", source)?;
        table.raw_set("line", line)?;
    }
    Ok(table)
}

fn is_kill(reason: &mlua::Error) -> bool {
    matches!(reason.downcast_ref(), Some(error::ScriptError::Killed))
}

/// Source and line of the innermost function that belongs to a script. The search starts at level 1 of the Lua call
/// stack, because level 0 is the error handler `explain`.
fn script_line(lua: &Lua) -> Option<(String, usize)> {
    for level in 1.. {
        let found = lua.inspect_stack(level, |function| {
            let source = function.source().source?.into_owned();
            Some((source, function.current_line()?))
        })?;
        if let Some((source, line)) = found.filter(|(source, _)| source != SANDBOX) {
            return Some((source, line));
        }
    }
    None
}
