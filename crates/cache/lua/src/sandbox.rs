//! The sandbox: the only globals that scripts can access, and calls from Rust back into a script.

use crate::{
    error::{self, Result, ScriptError},
    functions,
    libraries::{self, JsonSettings},
    vm::{Function, Lua, Results, Table, Value},
};

/// Chunk name of `sandbox.lua`. Error messages skip the stack frames of this chunk, so that they
/// name a line of the user's script.
pub(crate) const SANDBOX: &str = "=sandbox";
/// Chunk name of scripts, for error messages.
pub(crate) const SCRIPT: &str = "@user_script";
/// Chunk name of function libraries.
pub(crate) const LIBRARY: &str = "@user_function";
/// Number of stack levels that are searched for the line of an error. Each tail call counts as a
/// level.
const LEVELS_MAX: u16 = 1000;

pub(crate) struct Sandbox<'l> {
    /// Global variables of scripts. `KEYS` and `ARGV` are added to this table.
    pub globals: Table<'l>,
    /// Global variables for [`Globals::Restricted`](crate::Globals::Restricted).
    pub loading_globals: Table<'l>,
    /// Runs a script or library with the values of `KEYS` and `ARGV`. If it fails, the host may
    /// have a [`Failure`].
    pub run_script: Function<'l>,
    /// Like `run_script`, but passes keys and arguments as parameters.
    pub run_function: Function<'l>,
    /// While a library is loaded, its first element is the table for `redis.register_function`.
    pub loading: Table<'l>,
    pub json: JsonSettings<'l>,
}

/// An error that a script has not caught.
pub(crate) struct Failure {
    /// The error reply.
    pub message: String,
    /// Source and line.
    pub place: Option<String>,
}

impl<'l> Sandbox<'l> {
    /// Creates the sandbox, and replaces the globals of the Lua state by it.
    pub fn new(lua: &mut Lua<'l>) -> Result<Self> {
        let loading = lua.create_table(1, 0)?;
        let native = functions::create(lua, loading)?;
        lua.set(native, "explain", lua.create_function(explain, &[])?)?;
        lua.set(native, "check", lua.create_function(check, &[])?)?;
        lua.set(native, "is_aborted", lua.create_function(is_aborted, &[])?)?;
        let json = JsonSettings::new(lua)?;
        let libraries = libraries::create(lua, json)?;
        let setup =
            lua.load(include_bytes!("sandbox.lua"), lua.create_string(SANDBOX.as_bytes())?)?;
        let parts = lua.call(setup, &[native.into(), libraries.into()])?;
        let table = |value: Value<'l>| value.as_table().expect("the sandbox has this table");
        let function =
            |value: Value<'l>| value.as_function().expect("the sandbox has this function");
        let part = |name| lua.field(table(parts), name);
        let globals = table(part("globals")?);
        lua.set_globals(table(lua.field(globals, "_G")?))?;
        Ok(Self {
            globals,
            loading_globals: table(part("loading_globals")?),
            run_script: function(part("run_script")?),
            run_function: function(part("run_function")?),
            loading,
            json,
        })
    }
}

/// Whether a table is one of those that all scripts share. They hide their metatables behind the
/// same table as the globals.
pub(crate) fn is_read_only(lua: &Lua<'_>, table: Table<'_>) -> Result<bool> {
    let Some(metatable) = lua.metatable(table)? else { return Ok(false) };
    let of_globals = lua.metatable(lua.globals()?)?.expect("the globals are read-only");
    let cover = |metatable| lua.field(metatable, "__metatable").map(|it| lua.address(it));
    Ok(cover(metatable)? == cover(of_globals)?)
}

/// Calls a function of the script, and returns its first result.
pub(crate) fn call<'l>(
    lua: &Lua<'l>,
    function: Function<'_>,
    arguments: &[Value<'_>],
) -> Result<Value<'l>> {
    lua.check()?;
    lua.call(function, arguments)
}

/// Catches an error that Lua or the script has raised, and returns its value.
///
/// # Errors
/// If the script must end, or for an error of Rust.
pub(crate) fn catch<'l>(lua: &Lua<'l>, error: Box<ScriptError>) -> Result<Value<'l>> {
    let ScriptError::Thrown = *error else { return Err(error) };
    let value = lua.take_thrown()?;
    lua.check()?;
    Ok(value)
}

fn check<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    lua.check().map(|()| Results::NONE)
}

fn is_aborted<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    Ok(lua.host().budget.check_abort().is_err().into())
}

/// Error handler: gives the host a [`Failure`], while the stack still shows the line of the script.
fn explain<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let message = match (lua.check(), lua.argument(1).unwrap_or_default()) {
        (Err(aborted), _) => error::message(lua, *aborted),
        (_, Value::Table(table)) => {
            text(lua, lua.field(table, "err")?)?.unwrap_or_else(|| "ERR unknown error".to_owned())
        }
        (_, other) => format!("ERR {}", error::describe(lua, other)),
    };
    lua.host().failure.set(Some(Failure { message, place: script_line(lua) }));
    Ok(Results::NONE)
}

/// Text of a string or number in an error.
pub(crate) fn text(lua: &Lua<'_>, value: Value<'_>) -> Result<Option<String>> {
    Ok(lua.to_text(value)?.map(|text| error::text(&text)))
}

/// Source and line of the innermost function that belongs to a script. The search starts at level 1
/// of the Lua call stack, because level 0 is the error handler `explain`.
fn script_line(lua: &Lua<'_>) -> Option<String> {
    let frames = (1..LEVELS_MAX).map_while(|level| lua.frame(level));
    let mut frames = frames.filter(|frame| frame.source != SANDBOX);
    frames.find_map(|frame| Some(format!("{}:{}", frame.source, frame.line?)))
}
