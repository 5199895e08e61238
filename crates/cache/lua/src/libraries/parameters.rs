//! Reads the arguments of library functions.

use crate::{
    arguments,
    budget::{Budget, Buffer},
    error::raise,
};
use mlua::{BorrowedBytes, Function, Lua, LuaString, MultiValue, Table, Value};
use std::rc::Rc;

/// Arguments of one call. The first argument has number 1.
pub(super) struct Parameters<'l> {
    pub lua: &'l Lua,
    pub values: MultiValue,
    budget: Rc<Budget>,
}

impl<'l> Parameters<'l> {
    pub fn new(lua: &'l Lua, values: MultiValue) -> Self {
        Self::with_budget(lua, values, Budget::of(lua))
    }

    /// Like `new`, for a caller that already has the budget of `lua`.
    pub fn with_budget(lua: &'l Lua, values: MultiValue, budget: Rc<Budget>) -> Self {
        Self { lua, values, budget }
    }

    /// An empty buffer for the result.
    pub fn buffer(&self) -> Buffer<'l> {
        Buffer::with_budget(self.lua, self.budget.clone())
    }

    /// See [`Budget::spend`].
    pub fn spend(&self, steps: usize) -> mlua::Result<()> {
        self.budget.spend(self.lua, steps)
    }

    /// See [`Budget::spend_bytes`].
    pub fn spend_bytes(&self, len: usize) -> mlua::Result<()> {
        self.budget.spend_bytes(self.lua, len)
    }

    /// Raises an error about an argument. Like Lua, it uses the name by which the script has called
    /// the function.
    pub fn refuse<T>(&self, number: usize, reason: &str) -> mlua::Result<T> {
        let call = self.lua.inspect_stack(0, |function| {
            let names = function.names();
            (names.name.map(String::from), names.name_what == Some("method"))
        });
        let (name, is_method) = call.unwrap_or_default();
        let name = name.as_deref().unwrap_or("?");
        if is_method && number == 1 {
            return raise(self.lua, format!("calling '{name}' on bad self ({reason})"));
        }
        let number = number.saturating_sub(usize::from(is_method));
        raise(self.lua, format!("bad argument #{number} to '{name}' ({reason})"))
    }

    pub fn get(&self, number: usize) -> Option<&Value> {
        self.values.get(number - 1).filter(|value| !matches!(value, Value::Nil))
    }

    fn expected<T>(&self, number: usize, kind: &str) -> mlua::Result<T> {
        let found = self.values.get(number - 1).map_or("no value", type_name);
        self.refuse(number, &format!("{kind} expected, got {found}"))
    }

    pub fn number(&self, number: usize) -> mlua::Result<f64> {
        if let Some(Value::String(text)) = self.get(number) {
            self.spend(text.as_bytes().len())?;
        }
        match self.get(number).and_then(|value| arguments::number(self.lua, value)) {
            Some(value) => Ok(value),
            None => self.expected(number, "number"),
        }
    }

    pub fn number_or(&self, number: usize, default: f64) -> mlua::Result<f64> {
        if self.get(number).is_none() { Ok(default) } else { self.number(number) }
    }

    /// Returns an argument as `long` of C.
    pub fn long(&self, number: usize) -> mlua::Result<i64> {
        self.number(number).map(to_long)
    }

    pub fn long_or(&self, number: usize, default: i64) -> mlua::Result<i64> {
        if self.get(number).is_none() { Ok(default) } else { self.long(number) }
    }

    /// Returns an argument in the range of C's `int`: only the lowest 32 bits count. Sums of such
    /// numbers cannot overflow.
    pub fn int(&self, number: usize) -> mlua::Result<i64> {
        self.long(number).map(|value| i64::from(value as i32))
    }

    pub fn int_or(&self, number: usize, default: i64) -> mlua::Result<i64> {
        if self.get(number).is_none() { Ok(default) } else { self.int(number) }
    }

    /// Returns an argument as string. Numbers are converted, as Lua does.
    pub fn string(&self, number: usize) -> mlua::Result<LuaString> {
        match self.get(number).map(|value| to_string(self.lua, value)).transpose()?.flatten() {
            Some(text) => Ok(text),
            None => self.expected(number, "string"),
        }
    }

    /// Returns the bytes of [`Self::string`], without copying them.
    pub fn text(&self, number: usize) -> mlua::Result<BorrowedBytes> {
        match self.get(number) {
            Some(Value::String(text)) => Ok(text.as_bytes()),
            _ => self.string(number).map(|text| text.as_bytes()),
        }
    }

    pub fn table(&self, number: usize) -> mlua::Result<&Table> {
        match self.get(number) {
            Some(Value::Table(table)) => Ok(table),
            _ => self.expected(number, "table"),
        }
    }

    pub fn function(&self, number: usize) -> mlua::Result<&Function> {
        match self.get(number) {
            Some(Value::Function(function)) => Ok(function),
            _ => self.expected(number, "function"),
        }
    }
}

/// Converts a string or number to a string.
pub(super) fn to_string(lua: &Lua, value: &Value) -> mlua::Result<Option<LuaString>> {
    match value {
        Value::String(text) => Ok(Some(text.clone())),
        Value::Integer(_) | Value::Number(_) => lua.coerce_string(value.clone()),
        _ => Ok(None),
    }
}

/// Casts a number as C does on x86-64, where every number out of range becomes the smallest one.
pub(super) fn to_long(number: f64) -> i64 {
    if number < i64::MAX as f64 { number as i64 } else { i64::MIN }
}

/// Name of a type, as `type` returns it.
pub(super) fn type_name(value: &Value) -> &'static str {
    match value.type_name() {
        "integer" => "number",
        "lightuserdata" => "userdata",
        other => other,
    }
}

/// Whether a condition with this value is met.
pub(super) fn is_true(value: &Value) -> bool {
    !matches!(value, Value::Nil | Value::Boolean(false))
}

/// The bytes before the first zero byte: the part of a string that a function of C sees.
pub(super) fn c_string(text: &[u8]) -> &[u8] {
    &text[..memchr::memchr(0, text).unwrap_or(text.len())]
}
