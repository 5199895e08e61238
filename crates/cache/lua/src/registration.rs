//! `redis.register_function`, which a function library calls while it is loaded.

use crate::{
    error::{Result, ScriptError},
    functions::reply_error,
    surface::Declaration,
    vm::{Lua, Results, Table, Value},
};
use std::ops::ControlFlow::Continue;

/// Maximum length of a function's name.
const NAME_BYTES_MAX: usize = 4096;

/// Names of the arguments of `redis.register_function`, in the order of [`Fields`].
const FIELD_NAMES: [&str; 4] = ["function_name", "callback", "description", "flags"];

/// The functions of the library that is being loaded.
#[derive(Default)]
pub(crate) struct Registration {
    pub declarations: Vec<Declaration>,
    /// Memory of the declarations.
    pub bytes: usize,
}

/// Arguments of `redis.register_function`. Missing ones are nil.
#[derive(Default)]
struct Fields<'l> {
    name: Value<'l>,
    callback: Value<'l>,
    description: Value<'l>,
    flags: Value<'l>,
}

impl<'l> Fields<'l> {
    /// Reads a name and a callback, or one table with named arguments.
    fn parse(lua: &mut Lua<'l>) -> Result<Self> {
        match Vec::from_iter(lua.arguments())[..] {
            [name, _] if !is_text(name) => {
                Err(reply_error("first argument to redis.register_function must be a string"))
            }
            [_, callback] if callback.as_function().is_none() => {
                Err(reply_error("second argument to redis.register_function must be a function"))
            }
            [name, callback] => Ok(Self { name, callback, ..Self::default() }),
            [Value::Table(table)] => Self::parse_table(lua, table),
            [_] => Err(reply_error(
                "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).",
            )),
            _ => Err(reply_error("wrong number of arguments to redis.register_function")),
        }
    }

    fn parse_table(lua: &mut Lua<'l>, table: Table<'_>) -> Result<Self> {
        let found = lua.create_table(FIELD_NAMES.len(), 0)?;
        lua.for_each(table, |lua, key, value| {
            if !is_text(key) {
                return Err(reply_error(
                    "named argument key given to redis.register_function is not a string",
                ));
            }
            let is_key = |name: &&str| {
                key.as_text().is_some_and(|key| key.eq_ignore_ascii_case(name.as_bytes()))
            };
            let Some(offset) = FIELD_NAMES.iter().position(is_key) else {
                return Err(reply_error("unknown argument given to redis.register_function"));
            };
            lua.set(found, offset + 1, value).map(Continue)
        })?;
        let fields = Self {
            name: lua.get(found, 1)?,
            callback: lua.get(found, 2)?,
            description: lua.get(found, 3)?,
            flags: lua.get(found, 4)?,
        };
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
fn is_text(value: Value<'_>) -> bool {
    matches!(value, Value::String(_) | Value::Number(_))
}

fn wrong_type(field: &str, expected: &str) -> Box<ScriptError> {
    reply_error(&format!("{field} argument given to redis.register_function must be a {expected}"))
}

/// Copies strings out of Lua within the budget. Lua stores a string once, however often a library
/// names it.
#[derive(Default)]
struct Copier {
    bytes: usize,
}

impl Copier {
    fn copy(&mut self, lua: &Lua<'_>, value: Value<'_>, field: &str) -> Result<Vec<u8>> {
        let text = lua.to_text(value)?.ok_or_else(|| wrong_type(field, "string"))?;
        let bytes = size_of::<Declaration>() + text.len();
        let budget = &lua.host().budget;
        budget.check_room(bytes)?;
        budget.keep(bytes);
        budget.spend_bytes(bytes)?;
        self.bytes += bytes;
        Ok(text.to_vec())
    }

    fn declare(&mut self, lua: &mut Lua<'_>, fields: &Fields<'_>) -> Result<Declaration> {
        let name = self.copy(lua, fields.name, "function_name")?;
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
            text => Some(self.copy(lua, text, "description")?),
        };
        let mut flags = Vec::new();
        match fields.flags {
            Value::Nil => {}
            Value::Table(list) => {
                for number in 1_usize.. {
                    let lua = &lua.scope();
                    let flag = lua.get(list, number)?;
                    if flag.is_nil() {
                        break;
                    }
                    if !is_text(flag) {
                        return Err(reply_error("unknown flag given"));
                    }
                    flags.push(self.copy(lua, flag, "flag")?.to_ascii_lowercase());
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

/// Its upvalue is [`Sandbox::loading`](crate::sandbox::Sandbox::loading).
pub(crate) fn register_function<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    lua.check()?;
    let loading = lua.upvalue(0)?.as_table().expect("the sandbox has passed a table");
    let Value::Table(callbacks) = lua.get(loading, 1)? else {
        return Err(reply_error(
            "redis.register_function can only be called on FUNCTION LOAD command",
        ));
    };
    let fields = Fields::parse(lua)?;
    let callback =
        fields.callback.as_function().ok_or_else(|| wrong_type("callback", "function"))?;
    let mut copier = Copier::default();
    let declaration = copier.declare(lua, &fields)?;
    if !lua.field(callbacks, &declaration.name)?.is_nil() {
        return Err(reply_error("Function already exists in the library"));
    }
    lua.set(callbacks, declaration.name.as_str(), callback)?;
    let mut registration = lua.host().registration.borrow_mut();
    registration.declarations.push(declaration);
    registration.bytes += copier.bytes;
    Ok(Results::NONE)
}
