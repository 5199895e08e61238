//! Converts the arguments that scripts pass to commands.

use crate::{
    error::Result,
    vm::{Lua, Value},
};
use keyspace::{OwnedArguments, format_double};

/// Memory of an argument besides its text. Also enough for the digits of a number.
const ARGUMENT_BYTES: usize = 40;
/// Integers below this size are written with all their digits.
const PLAIN_INTEGER_END: u64 = 1 << 52;

type Command = std::result::Result<OwnedArguments, &'static str>;

/// Converts the arguments of `redis.call`, or returns why they are no command. Numbers keep all
/// their significant digits.
///
/// # Errors
/// If the budget has no room for a copy of them, or the script must end.
pub(crate) fn command(lua: &Lua<'_>) -> Result<Command> {
    let len = |value: Value<'_>| value.as_text().map_or(0, |text| text.len());
    let bytes = lua.arguments().map(|value| ARGUMENT_BYTES + len(value)).sum();
    lua.host().budget.check_room(bytes)?;
    lua.check()?;
    Ok(convert(lua, bytes))
}

fn convert(lua: &Lua<'_>, bytes: usize) -> Command {
    if lua.arguments_len() == 0 {
        return Err("Please specify at least one argument for this redis lib call");
    }
    let mut command = OwnedArguments::with_capacity(lua.arguments_len(), bytes);
    for value in lua.arguments() {
        match value {
            Value::String(text) => command.push(&text),
            // Unlike a score, an argument is never `-0`.
            Value::Number(0.0) => command.push(b"0"),
            Value::Number(number) => {
                match value.as_integer().filter(|it| it.unsigned_abs() < PLAIN_INTEGER_END) {
                    Some(integer) => command.push(itoa::Buffer::new().format(integer).as_bytes()),
                    None => command.push(format_double(number).as_bytes()),
                }
            }
            _ => return Err("Lua redis lib command arguments must be strings or integers"),
        }
    }
    Ok(command)
}
