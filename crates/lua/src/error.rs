//! Errors that Rust functions raise in a script.

use mlua::{Lua, Value};
use thiserror::Error;

/// An error of a function that scripts call.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum ScriptError {
    /// An error reply. Scripts catch it as a table with the field `err`.
    #[error("{0}")]
    Reply(String),
    /// A wrong argument. Scripts catch it as a string.
    #[error("{0}")]
    Text(String),
    /// A client has ended the script. Scripts cannot catch this error.
    #[error("ERR Script killed by user with SCRIPT KILL...")]
    Killed,
}

impl From<ScriptError> for mlua::Error {
    fn from(error: ScriptError) -> Self {
        Self::external(error)
    }
}

/// Raises an error whose message names the line of the script, like the errors of Lua's own functions.
pub(crate) fn raise<T>(lua: &Lua, message: impl Into<String>) -> mlua::Result<T> {
    let place = lua.inspect_stack(1, |caller| {
        let source = caller.source().short_src.unwrap_or_default().into_owned();
        caller.current_line().map(|line| format!("{source}:{line}: "))
    });
    let place = place.flatten().unwrap_or_default();
    Err(ScriptError::Text(place + &message.into()).into())
}

/// Converts an error of a Rust function to the value that the script catches. Other values stay as they are.
///
/// # Errors
/// If the script is killed.
pub(crate) fn to_lua(lua: &Lua, value: Value) -> mlua::Result<Value> {
    let Value::Error(error) = value else { return Ok(value) };
    match error.downcast_ref() {
        Some(ScriptError::Killed) => Err(ScriptError::Killed.into()),
        Some(ScriptError::Reply(text)) => error_table(lua, text.as_bytes()).map(Value::Table),
        Some(ScriptError::Text(text)) => lua.create_string(text).map(Value::String),
        None => lua.create_string(root(&error).to_string()).map(Value::String),
    }
}

/// Returns the original error, without the wrappers that add stack traces or context.
fn root(error: &mlua::Error) -> &mlua::Error {
    match error {
        mlua::Error::CallbackError { cause, .. } | mlua::Error::WithContext { cause, .. } => {
            root(cause)
        }
        other => other,
    }
}

/// A table with the field `err`. Scripts can return it as an error reply.
pub(crate) fn error_table(lua: &Lua, text: &[u8]) -> mlua::Result<mlua::Table> {
    let table = lua.create_table()?;
    table.raw_set("err", lua.create_string(text)?)?;
    Ok(table)
}

/// Normalizes the text of an error reply so that it begins with a code: `-CODE text` loses the `-`, and any other text
/// gets the code `ERR`.
pub(crate) fn complete(error: &[u8]) -> Vec<u8> {
    let error = error.trim_ascii_end();
    match error.strip_prefix(b"-") {
        Some(text) if text.contains(&b' ') => text.to_vec(),
        Some(text) => [b"ERR ", text].concat(),
        None => [b"ERR ", error].concat(),
    }
}
