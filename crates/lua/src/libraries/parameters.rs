//! Reads the arguments of library functions.

use crate::{arguments, error::raise};
use mlua::{Lua, MultiValue, Value};

/// Arguments of one call, with the name of the function for errors.
pub(super) struct Parameters<'l> {
    pub lua: &'l Lua,
    pub function: &'static str,
    pub values: MultiValue,
}

impl<'l> Parameters<'l> {
    pub fn new(lua: &'l Lua, function: &'static str, values: MultiValue) -> Self {
        Self { lua, function, values }
    }

    /// Raises an error about an argument. The first argument has number 1.
    pub fn refuse<T>(&self, number: usize, reason: &str) -> mlua::Result<T> {
        raise(self.lua, format!("bad argument #{number} to '{}' ({reason})", self.function))
    }

    pub fn get(&self, number: usize) -> Option<&Value> {
        self.values.get(number - 1).filter(|value| !value.is_nil())
    }

    fn expected<T>(&self, number: usize, kind: &str) -> mlua::Result<T> {
        let found = self.values.get(number - 1).map_or("no value", Value::type_name);
        let found = if found == "integer" { "number" } else { found };
        self.refuse(number, &format!("{kind} expected, got {found}"))
    }

    pub fn number(&self, number: usize) -> mlua::Result<f64> {
        match self.get(number).and_then(|value| arguments::number(self.lua, value)) {
            Some(value) => Ok(value),
            None => self.expected(number, "number"),
        }
    }

    pub fn number_or(&self, number: usize, default: f64) -> mlua::Result<f64> {
        if self.get(number).is_none() { Ok(default) } else { self.number(number) }
    }

    /// Returns an argument as string. Numbers are converted, as Lua does.
    pub fn text(&self, number: usize) -> mlua::Result<Vec<u8>> {
        let text = match self.get(number) {
            Some(value @ (Value::String(_) | Value::Integer(_) | Value::Number(_))) => {
                self.lua.coerce_string(value.clone())?
            }
            _ => None,
        };
        match text {
            Some(text) => Ok(text.as_bytes().to_vec()),
            None => self.expected(number, "string"),
        }
    }
}
