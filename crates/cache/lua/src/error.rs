//! Errors that Rust functions raise in a script.

use crate::{
    sandbox::SANDBOX,
    vm::{Lua, Table, Value},
};

/// Maximum length of an error message that Rust handles. Longer ones are cut, because they can
/// repeat the input of a script.
const MESSAGE_BYTES_MAX: usize = 64 * 1024;

/// The box keeps results small.
pub(crate) type Result<T> = std::result::Result<T, Box<ScriptError>>;

/// An error of a function that scripts call.
#[derive(Debug)]
pub(crate) enum ScriptError {
    /// An error reply. Scripts catch it as a table with the field `err`.
    Reply(String),
    /// Scripts catch it as a string.
    Text(String),
    /// Like `Text`, behind the line of the script, as in the errors of Lua's own functions.
    Located(String),
    /// Like `Located`, for the argument with this number.
    Argument(usize, String),
    /// Lua or a function of the script has raised a value, see [`Lua::take_thrown`].
    Thrown,
    /// The script must end with this error reply. Scripts cannot catch it.
    Aborted(String),
}

/// Converts the bytes of an error message.
pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(MESSAGE_BYTES_MAX)]).into_owned()
}

/// Fails with [`ScriptError::Located`].
#[cold]
pub(crate) fn raise<T>(message: impl Into<String>) -> Result<T> {
    Err(ScriptError::Located(message.into()).into())
}

/// Fails with [`ScriptError::Argument`].
#[cold]
pub(crate) fn refuse<T>(number: usize, reason: &str) -> Result<T> {
    Err(ScriptError::Argument(number, reason.to_owned()).into())
}

/// Makes the error of the running function the value that Lua raises.
#[cold]
pub(crate) fn throw(lua: &Lua<'_>, error: ScriptError) {
    // If the value cannot be created, that failure has been thrown instead.
    if let Ok(value) = to_value(lua, error) {
        lua.set_thrown(value);
    }
}

/// The value that a script catches for an error.
fn to_value<'l>(lua: &Lua<'l>, error: ScriptError) -> Result<Value<'l>> {
    let message = match error {
        ScriptError::Reply(text) => return error_table(lua, text.as_bytes()).map(Value::Table),
        ScriptError::Thrown => return lua.take_thrown(),
        ScriptError::Text(message) | ScriptError::Aborted(message) => message,
        ScriptError::Located(message) => locate(lua, &message),
        ScriptError::Argument(number, reason) => locate(lua, &name_argument(lua, number, &reason)),
    };
    lua.create_string(message.as_bytes()).map(Value::String)
}

/// Puts the line of the calling script before a message.
fn locate(lua: &Lua<'_>, message: &str) -> String {
    let mut callers = (1..u16::MAX).map_while(|level| lua.frame(level));
    let caller = callers.find(|caller| caller.source != SANDBOX);
    let place = caller.and_then(|it| Some(format!("{}:{}: ", it.short_source, it.line?)));
    place.unwrap_or_default() + &text(message.as_bytes())
}

/// Like Lua, uses the name by which the script has called the function.
fn name_argument(lua: &Lua<'_>, number: usize, reason: &str) -> String {
    let (name, is_method) = lua.called_name().unwrap_or_else(|| ("?".to_owned(), false));
    if is_method && number == 1 {
        return format!("calling '{name}' on bad self ({reason})");
    }
    let number = number.saturating_sub(usize::from(is_method));
    format!("bad argument #{number} to '{name}' ({reason})")
}

/// The first line of an error that no script can catch.
pub(crate) fn message(lua: &Lua<'_>, error: ScriptError) -> String {
    match error {
        ScriptError::Reply(message)
        | ScriptError::Text(message)
        | ScriptError::Located(message)
        | ScriptError::Argument(_, message)
        | ScriptError::Aborted(message) => message,
        ScriptError::Thrown => {
            let message = describe(lua, lua.take_thrown().unwrap_or_default());
            message.lines().next().unwrap_or_default().to_owned()
        }
    }
}

/// Text of a raised value. It calls no metamethod.
pub(crate) fn describe(lua: &Lua<'_>, value: Value<'_>) -> String {
    match value {
        Value::Nil => "nil".to_owned(),
        Value::Null => "null".to_owned(),
        Value::Boolean(value) => value.to_string(),
        Value::Number(number) => {
            value.as_integer().map_or_else(|| number.to_string(), |it| it.to_string())
        }
        Value::String(message) => text(&message),
        _ => format!("{}: {:p}", value.type_name(), lua.address(value)),
    }
}

/// A table with the field `err`. Scripts can return it as an error reply.
pub(crate) fn error_table<'l>(lua: &Lua<'l>, text: &[u8]) -> Result<Table<'l>> {
    lua.create_single("err", text)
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
