//! Errors that Rust functions raise in a script.

use crate::{budget::Budget, sandbox::SANDBOX};
use mlua::{Lua, Value};
use thiserror::Error;

/// Maximum length of an error message that Rust handles. Longer ones are cut, because they can
/// repeat the input of a script.
const MESSAGE_BYTES_MAX: usize = 64 * 1024;
/// Registry key of the value of [`ScriptError::Thrown`].
const THROWN: &str = "thrown";

/// An error of a function that scripts call.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum ScriptError {
    /// An error reply. Scripts catch it as a table with the field `err`.
    #[error("{0}")]
    Reply(String),
    /// A wrong argument. Scripts catch it as a string.
    #[error("{0}")]
    Text(String),
    /// A function of the script has raised a value, see [`throw`]. Scripts catch that value.
    #[error("error in a function of the script")]
    Thrown,
    /// The script must end with this error reply. Scripts cannot catch it.
    #[error("{0}")]
    Aborted(String),
}

impl From<ScriptError> for mlua::Error {
    fn from(error: ScriptError) -> Self {
        Self::external(error)
    }
}

/// Converts the bytes of an error message.
pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(MESSAGE_BYTES_MAX)]).into_owned()
}

/// Raises an error whose message names the line of the script, like the errors of Lua's own
/// functions.
pub(crate) fn raise<T>(lua: &Lua, message: impl Into<String>) -> mlua::Result<T> {
    let place_at = |level| {
        lua.inspect_stack(level, |caller| {
            let source = caller.source().short_src.unwrap_or_default().into_owned();
            caller.current_line().map(|line| (source, line))
        })?
    };
    let is_sandbox = |source: &str| SANDBOX.strip_prefix('=') == Some(source);
    let place = (1..).map_while(place_at).find(|(source, _)| !is_sandbox(source));
    let place = place.map_or_else(String::new, |(source, line)| format!("{source}:{line}: "));
    Err(ScriptError::Text(place + &text(message.into().as_bytes())).into())
}

/// Raises a value of Lua again. It waits in the registry, because an error of Rust cannot contain
/// it.
pub(crate) fn throw<T>(lua: &Lua, value: Value) -> mlua::Result<T> {
    lua.set_named_registry_value(THROWN, to_lua(lua, value)?)?;
    Err(ScriptError::Thrown.into())
}

/// Converts an error of a Rust function to the value that the script catches. Other values stay as
/// they are.
///
/// # Errors
/// If the script must end.
pub(crate) fn to_lua(lua: &Lua, value: Value) -> mlua::Result<Value> {
    let budget = Budget::of(lua);
    budget.check(lua)?;
    let Value::Error(error) = value else { return Ok(value) };
    let (message, traceback) = (message(&error), traceback_len(&error));
    budget.add_garbage(lua, size_of::<mlua::Error>() + message.len() + traceback);
    match error.downcast_ref() {
        Some(ScriptError::Reply(text)) => error_table(lua, text.as_bytes()).map(Value::Table),
        Some(ScriptError::Thrown) => {
            let value = lua.named_registry_value(THROWN)?;
            lua.unset_named_registry_value(THROWN)?;
            Ok(value)
        }
        _ => lua.create_string(message).map(Value::String),
    }
}

/// Length of the stack traces in an error. They contain names that the script has chosen.
fn traceback_len(error: &mlua::Error) -> usize {
    match error {
        mlua::Error::CallbackError { traceback, cause } => traceback.len() + traceback_len(cause),
        mlua::Error::RuntimeError(message) => message.len(),
        _ => 0,
    }
}

/// The message of an error, without the stack trace.
pub(crate) fn message(error: &mlua::Error) -> String {
    match error {
        mlua::Error::RuntimeError(message) | mlua::Error::MemoryError(message) => {
            text(message.lines().next().unwrap_or_default().as_bytes())
        }
        mlua::Error::CallbackError { cause, .. } => message(cause),
        other => other.to_string(),
    }
}

/// A table with the field `err`. Scripts can return it as an error reply.
pub(crate) fn error_table(lua: &Lua, text: &[u8]) -> mlua::Result<mlua::Table> {
    let table = lua.create_table()?;
    table.raw_set("err", lua.create_string(text)?)?;
    Ok(table)
}

/// Normalizes the text of an error reply so that it begins with a code: `-CODE text` loses the `-`,
/// and any other text gets the code `ERR`.
pub(crate) fn complete(error: &[u8]) -> Vec<u8> {
    let error = error.trim_ascii_end();
    match error.strip_prefix(b"-") {
        Some(text) if text.contains(&b' ') => text.to_vec(),
        Some(text) => [b"ERR ", text].concat(),
        None => [b"ERR ", error].concat(),
    }
}
