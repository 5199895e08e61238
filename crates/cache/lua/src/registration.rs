//! `redis.register_function`, which a function library calls while it is loaded.

use crate::{budget::Budget, functions::reply_error, surface::Declaration};
use mlua::{Lua, MultiValue, Table, Value};

/// Maximum length of a function's name.
const NAME_BYTES_MAX: usize = 4096;

/// The functions of the library that is being loaded. It is in the application data of the Lua
/// state only during that time.
pub(crate) struct Registration {
    /// The functions by name.
    pub callbacks: Table,
    pub declarations: Vec<Declaration>,
    /// Memory of the declarations.
    pub bytes: usize,
}

/// Arguments of `redis.register_function`. Missing ones are nil.
#[derive(Default)]
struct Fields {
    name: Value,
    callback: Value,
    description: Value,
    flags: Value,
}

impl Fields {
    /// Reads a name and a callback, or one table with named arguments.
    fn parse(values: MultiValue) -> mlua::Result<Self> {
        match values.into_vec().as_slice() {
            [name, _] if !is_text(name) => {
                Err(reply_error("first argument to redis.register_function must be a string"))
            }
            [_, callback] if !callback.is_function() => {
                Err(reply_error("second argument to redis.register_function must be a function"))
            }
            [name, callback] => {
                Ok(Self { name: name.clone(), callback: callback.clone(), ..Self::default() })
            }
            [Value::Table(table)] => Self::parse_table(table),
            [_] => Err(reply_error(
                "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).",
            )),
            _ => Err(reply_error("wrong number of arguments to redis.register_function")),
        }
    }

    fn parse_table(table: &Table) -> mlua::Result<Self> {
        let mut fields = Self::default();
        for pair in table.pairs::<Value, Value>() {
            let (key, value) = pair?;
            if !is_text(&key) {
                return Err(reply_error(
                    "named argument key given to redis.register_function is not a string",
                ));
            }
            let key = key.as_string().map(|key| key.as_bytes().to_ascii_lowercase());
            match key.as_deref() {
                Some(b"function_name") => fields.name = value,
                Some(b"callback") => fields.callback = value,
                Some(b"description") => fields.description = value,
                Some(b"flags") => fields.flags = value,
                _ => return Err(reply_error("unknown argument given to redis.register_function")),
            }
        }
        if fields.name.is_nil() {
            return Err(reply_error("redis.register_function must get a function name argument"));
        }
        if fields.callback.is_nil() {
            return Err(reply_error("redis.register_function must get a callback argument"));
        }
        Ok(fields)
    }
}

/// Whether Lua accepts a value as a string.
fn is_text(value: &Value) -> bool {
    matches!(value, Value::String(_) | Value::Integer(_) | Value::Number(_))
}

fn wrong_type(field: &str, expected: &str) -> mlua::Error {
    reply_error(&format!("{field} argument given to redis.register_function must be a {expected}"))
}

/// Copies strings out of Lua within the budget. Lua stores a string once, however often a library
/// names it.
struct Copier<'l> {
    lua: &'l Lua,
    bytes: usize,
}

impl Copier<'_> {
    fn copy(&mut self, value: Value, field: &str) -> mlua::Result<Vec<u8>> {
        let text = self.lua.coerce_string(value)?.ok_or_else(|| wrong_type(field, "string"))?;
        let bytes = size_of::<Declaration>() + text.as_bytes().len();
        let budget = Budget::of(self.lua);
        budget.check_room(bytes)?;
        budget.keep(bytes);
        budget.spend_bytes(self.lua, bytes)?;
        self.bytes += bytes;
        Ok(text.as_bytes().to_vec())
    }

    fn declare(&mut self, fields: Fields) -> mlua::Result<Declaration> {
        let name = self.copy(fields.name, "function_name")?;
        let is_allowed = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
        if name.is_empty() || !name.iter().all(is_allowed) {
            // Redis also says "Library" here.
            return Err(reply_error(
                "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long",
            ));
        }
        if name.len() > NAME_BYTES_MAX {
            return Err(reply_error(&format!(
                "the function name is longer than {NAME_BYTES_MAX} bytes: shorten it"
            )));
        }
        let description = match fields.description {
            Value::Nil => None,
            text => Some(self.copy(text, "description")?),
        };
        let mut flags = Vec::new();
        match fields.flags {
            Value::Nil => {}
            Value::Table(list) => {
                for flag in list.sequence_values() {
                    let flag = flag?;
                    if !is_text(&flag) {
                        return Err(reply_error("unknown flag given"));
                    }
                    flags.push(self.copy(flag, "flag")?.to_ascii_lowercase());
                }
            }
            _ => {
                return Err(reply_error(
                    "flags argument to redis.register_function must be a table representing function flags",
                ));
            }
        }
        Ok(Declaration { name: name.into_iter().map(char::from).collect(), description, flags })
    }
}

pub(crate) fn register_function(lua: &Lua, values: MultiValue) -> mlua::Result<()> {
    Budget::of(lua).check(lua)?;
    let Some(mut registration) = lua.app_data_mut::<Registration>() else {
        return Err(reply_error(
            "redis.register_function can only be called on FUNCTION LOAD command",
        ));
    };
    let fields = Fields::parse(values)?;
    let callback =
        fields.callback.as_function().cloned().ok_or_else(|| wrong_type("callback", "function"))?;
    let mut copier = Copier { lua, bytes: 0 };
    let declaration = copier.declare(fields)?;
    if registration.callbacks.contains_key(declaration.name.as_str())? {
        return Err(reply_error("Function already exists in the library"));
    }
    registration.callbacks.raw_set(declaration.name.as_str(), callback)?;
    registration.declarations.push(declaration);
    registration.bytes += copier.bytes;
    Ok(())
}
