//! Converts the arguments that scripts pass to commands.

use cache::{OwnedArguments, format_general};
use mlua::{Lua, MultiValue, Value};

/// Converts the arguments of `redis.call`. Numbers keep all their significant digits.
pub(crate) fn command(values: &MultiValue) -> Result<OwnedArguments, &'static str> {
    if values.is_empty() {
        return Err("Please specify at least one argument for this redis lib call");
    }
    let mut command = OwnedArguments::default();
    for value in values {
        match value {
            Value::String(text) => command.push(&text.as_bytes()),
            Value::Integer(number) => command.push(number.to_string().as_bytes()),
            Value::Number(number) => command.push(format_general(*number, 17).as_bytes()),
            _ => return Err("Lua redis lib command arguments must be strings or integers"),
        }
    }
    Ok(command)
}

/// Converts a value to a number, as Lua does: a string that contains a number is accepted.
pub(crate) fn number(lua: &Lua, value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        Value::String(_) => lua.coerce_number(value.clone()).ok().flatten(),
        _ => None,
    }
}
