//! Conversions and tests of Lua's values.

use crate::{
    error::Result,
    vm::{Function, Item, Lua, Native, Results, Table, Text, Value},
};

impl<'l> Value<'l> {
    pub fn is_nil(self) -> bool {
        matches!(self, Self::Nil)
    }

    /// Whether a condition with this value is met.
    pub fn is_true(self) -> bool {
        !matches!(self, Self::Nil | Self::Boolean(false))
    }

    /// The value of a number without a fraction that `i64` can hold. Negative zero is not one.
    pub fn as_integer(self) -> Option<i64> {
        let Self::Number(number) = self else { return None };
        let integer = number as i64;
        (integer != i64::MAX && (integer as f64).to_bits() == number.to_bits()).then_some(integer)
    }

    pub fn as_text(self) -> Option<Text<'l>> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub fn as_table(self) -> Option<Table<'l>> {
        if let Self::Table(table) = self { Some(table) } else { None }
    }

    pub fn as_function(self) -> Option<Function<'l>> {
        if let Self::Function(function) = self { Some(function) } else { None }
    }

    /// Name of the type, as `type` returns it.
    pub fn type_name(self) -> &'static str {
        match self {
            Self::Nil => "nil",
            Self::Null => "userdata",
            Self::Boolean(_) => "boolean",
            Self::Number(_) => "number",
            Self::String(_) => "string",
            Self::Table(_) => "table",
            Self::Function(_) => "function",
            Self::Coroutine(_) => "thread",
        }
    }
}

impl Results<'_> {
    pub const NONE: Self = Self::List(Vec::new());
}

impl<'l> Lua<'l> {
    pub fn arguments(&self) -> impl Iterator<Item = Value<'l>> {
        (1..=self.arguments_len()).filter_map(|number| self.argument(number))
    }

    /// Converts a number or a string to a number, as Lua does. Each byte of a string is a step.
    #[inline]
    pub fn to_number(&self, value: Value<'_>) -> Result<Option<f64>> {
        if let Value::String(text) = value {
            self.spend(text.len())?;
        }
        Ok(self.read_number(value))
    }

    pub fn create(&self, item: Item<'l>) -> Result<Value<'l>> {
        match item {
            Item::Value(value) => Ok(value),
            Item::Bytes(bytes) => self.create_string(bytes).map(Value::String),
        }
    }

    /// Creates a table with one field.
    pub fn create_single<'i>(
        &self,
        name: &'i str,
        value: impl Into<Item<'i>>,
    ) -> Result<Table<'l>> {
        let table = self.create_table(0, 1)?;
        self.set(table, name, value)?;
        Ok(table)
    }

    /// Creates a table of functions, which all get the same upvalues.
    pub fn create_library(
        &mut self,
        functions: &[(&str, Native)],
        upvalues: &[Value<'_>],
    ) -> Result<Table<'l>> {
        let library = self.create_table(0, 0)?;
        for (name, native) in functions {
            let lua = self.scope();
            lua.set(library, *name, lua.create_function(*native, upvalues)?)?;
        }
        Ok(library)
    }

    pub fn field(&self, table: Table<'_>, name: &str) -> Result<Value<'l>> {
        self.get(table, self.create_string(name.as_bytes())?)
    }
}

macro_rules! value_from {
    ($($from:ty: $convert:expr),* $(,)?) => {$(
        impl<'l> From<$from> for Value<'l> {
            #[inline]
            fn from(value: $from) -> Self {
                $convert(value)
            }
        }
    )*};
}

value_from! {
    bool: Value::Boolean,
    f64: Value::Number,
    i32: |number| Value::Number(f64::from(number)),
    i64: |number| Value::Number(number as f64),
    usize: |number| Value::Number(number as f64),
    Text<'l>: Value::String,
    Table<'l>: Value::Table,
    Function<'l>: Value::Function,
}

impl<'l, T: Into<Value<'l>>> From<T> for Item<'l> {
    #[inline]
    fn from(value: T) -> Self {
        Self::Value(value.into())
    }
}

impl<'l> From<&'l [u8]> for Item<'l> {
    #[inline]
    fn from(bytes: &'l [u8]) -> Self {
        Self::Bytes(bytes)
    }
}

impl<'l> From<&'l str> for Item<'l> {
    #[inline]
    fn from(text: &'l str) -> Self {
        Self::Bytes(text.as_bytes())
    }
}

impl<'l, T: Into<Value<'l>>> From<T> for Results<'l> {
    #[inline]
    fn from(value: T) -> Self {
        Self::One(value.into())
    }
}
