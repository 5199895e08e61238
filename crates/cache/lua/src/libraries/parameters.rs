//! Reads the arguments of library functions.

use crate::{
    error::{Result, refuse},
    vm::{Function, Lua, Table, Text, Value},
};

/// The first argument has number 1.
impl<'l> Lua<'l> {
    /// An argument, unless it is missing or nil.
    #[inline]
    pub(super) fn optional(&self, number: usize) -> Option<Value<'l>> {
        self.argument(number).filter(|value| !value.is_nil())
    }

    #[cold]
    fn expected<T>(&self, number: usize, kind: &str) -> Result<T> {
        let found = self.argument(number).map_or("no value", Value::type_name);
        refuse(number, &format!("{kind} expected, got {found}"))
    }

    #[inline]
    pub(super) fn number(&self, number: usize) -> Result<f64> {
        let value = self.to_number(self.argument(number).unwrap_or_default())?;
        value.map_or_else(|| self.expected(number, "number"), Ok)
    }

    pub(super) fn number_or(&self, number: usize, default: f64) -> Result<f64> {
        if self.optional(number).is_none() { Ok(default) } else { self.number(number) }
    }

    /// Returns an argument as `long` of C.
    pub(super) fn long(&self, number: usize) -> Result<i64> {
        self.number(number).map(to_long)
    }

    pub(super) fn long_or(&self, number: usize, default: i64) -> Result<i64> {
        if self.optional(number).is_none() { Ok(default) } else { self.long(number) }
    }

    /// Returns an argument in the range of C's `int`: only the lowest 32 bits count. Sums of such
    /// numbers cannot overflow.
    pub(super) fn int(&self, number: usize) -> Result<i64> {
        self.long(number).map(|value| i64::from(value as i32))
    }

    pub(super) fn int_or(&self, number: usize, default: i64) -> Result<i64> {
        if self.optional(number).is_none() { Ok(default) } else { self.int(number) }
    }

    /// Returns an argument as string. Numbers are converted, as Lua does.
    #[inline]
    pub(super) fn string(&self, number: usize) -> Result<Text<'l>> {
        let text = self.to_text(self.argument(number).unwrap_or_default())?;
        text.map_or_else(|| self.expected(number, "string"), Ok)
    }

    /// Returns the bytes of [`Self::string`].
    #[inline]
    pub(super) fn text(&self, number: usize) -> Result<&'l [u8]> {
        self.string(number).map(Text::bytes)
    }

    pub(super) fn text_or(&self, number: usize, default: &'l [u8]) -> Result<&'l [u8]> {
        if self.optional(number).is_none() { Ok(default) } else { self.text(number) }
    }

    #[inline]
    pub(super) fn table(&self, number: usize) -> Result<Table<'l>> {
        let table = self.argument(number).and_then(Value::as_table);
        table.map_or_else(|| self.expected(number, "table"), Ok)
    }

    pub(super) fn function(&self, number: usize) -> Result<Function<'l>> {
        let function = self.argument(number).and_then(Value::as_function);
        function.map_or_else(|| self.expected(number, "function"), Ok)
    }
}

/// Casts a number as C does on x86-64, where every number out of range becomes the smallest one.
pub(super) fn to_long(number: f64) -> i64 {
    if number < i64::MAX as f64 { number as i64 } else { i64::MIN }
}

/// The bytes before the first zero byte: the part of a string that a function of C sees.
pub(super) fn c_string(text: &[u8]) -> &[u8] {
    &text[..memchr::memchr(0, text).unwrap_or(text.len())]
}
