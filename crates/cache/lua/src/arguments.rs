//! Converts the arguments that scripts pass to commands.

use crate::budget::Budget;
use keyspace::{OwnedArguments, format_double};
use mlua::{Lua, MultiValue, Value};

/// Memory of an argument besides its text. Also enough for the digits of a number.
const ARGUMENT_BYTES: usize = 40;

/// Converts the arguments of `redis.call`, or returns why they are no command. Numbers keep all
/// their significant digits.
///
/// # Errors
/// If the budget has no room for a copy of `values`, or the script must end.
pub(crate) fn command(
    lua: &Lua,
    budget: &Budget,
    values: &MultiValue,
) -> mlua::Result<Result<OwnedArguments, &'static str>> {
    let len = |value: &Value| value.as_string().map_or(0, |text| text.as_bytes().len());
    let bytes = values.iter().map(|value| ARGUMENT_BYTES + len(value)).sum();
    budget.check_room(bytes)?;
    budget.check(lua)?;
    Ok(convert(values, bytes))
}

fn convert(values: &MultiValue, bytes: usize) -> Result<OwnedArguments, &'static str> {
    if values.is_empty() {
        return Err("Please specify at least one argument for this redis lib call");
    }
    let mut command = OwnedArguments::with_capacity(values.len(), bytes);
    for value in values {
        match value {
            Value::String(text) => command.push(&text.as_bytes()),
            Value::Integer(number) => command.push(format_double(*number as f64).as_bytes()),
            // Unlike a score, an argument is never `-0`.
            Value::Number(0.0) => command.push(b"0"),
            Value::Number(number) => command.push(format_double(*number).as_bytes()),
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
