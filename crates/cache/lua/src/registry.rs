//! Lua values that Rust needs again and again.
//!
//! Each string that Rust creates, and each field that it sets, costs a protected call, because Lua
//! may reach its memory limit. So frequent names are created once. They are in Lua's registry,
//! which scripts cannot reach.

use crate::tables::Constructors;
use mlua::{Function, Lua, RegistryKey, Table};
use std::rc::Rc;

/// Functions that Rust calls.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Registered {
    /// Lua's `pcall`.
    Call,
    /// Reads a field with the metamethods of its table.
    Index,
    /// Creates the iterator of `string.gmatch`.
    Iterator,
    /// Lua's `load`.
    Load,
    /// Lua's `next`.
    Next,
    /// A step of `string.gmatch`.
    NextMatch,
    /// Returns to the caller of the interpreter.
    Pause,
}

impl Registered {
    pub fn get(self, lua: &Lua) -> mlua::Result<Function> {
        Registry::of(lua).functions.raw_get(self as usize)
    }

    pub fn set(self, lua: &Lua, function: Function) -> mlua::Result<()> {
        Registry::of(lua).functions.raw_set(self as usize, function)
    }
}

/// Names of the fields that select the type of a reply.
pub(crate) struct Names {
    pub err: RegistryKey,
    pub ok: RegistryKey,
    pub double: RegistryKey,
    pub big_number: RegistryKey,
    pub verbatim_string: RegistryKey,
    pub map: RegistryKey,
    pub set: RegistryKey,
}

pub(crate) struct Registry {
    pub names: Names,
    pub constructors: Constructors,
    /// The functions of [`Registered`] by number.
    functions: Table,
}

impl Registry {
    /// Stores a registry without functions in `lua`.
    pub fn install(lua: &Lua) -> mlua::Result<()> {
        let names = Names {
            err: lua.create_registry_value("err")?,
            ok: lua.create_registry_value("ok")?,
            double: lua.create_registry_value("double")?,
            big_number: lua.create_registry_value("big_number")?,
            verbatim_string: lua.create_registry_value("verbatim_string")?,
            map: lua.create_registry_value("map")?,
            set: lua.create_registry_value("set")?,
        };
        lua.set_app_data(Rc::new(Self {
            names,
            constructors: Constructors::new(lua)?,
            functions: lua.create_table()?,
        }));
        Ok(())
    }

    pub fn of(lua: &Lua) -> Rc<Self> {
        lua.app_data_ref::<Rc<Self>>().expect("the sandbox has stored its registry").clone()
    }
}
