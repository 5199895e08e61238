//! Prints all that a script can reach.

use super::*;
use crate::vm::tests::{evaluate, in_state};
use std::{collections::BTreeSet, ffi::c_void, fmt::Write, ops::ControlFlow::Continue};

struct Walk {
    /// Functions of Lua's C library.
    of_lua: BTreeSet<*const c_void>,
    seen: BTreeSet<*const c_void>,
    text: String,
}

impl Walk {
    fn visit(&mut self, lua: &mut Lua<'_>, path: &str, value: Value<'_>) -> Result<()> {
        let kind = match value {
            Value::Function(_) if self.of_lua.contains(&lua.address(value)) => "C",
            Value::Function(function) if lua.dump(function)?.is_empty() => "Rust",
            Value::Function(_) => "sandbox.lua",
            Value::Table(table) => return self.visit_table(lua, path, table),
            _ => "constant",
        };
        writeln!(self.text, "{path:32}{kind}").expect("a string");
        Ok(())
    }

    /// Visits a proxy, and the table behind it.
    fn visit_table(&mut self, lua: &mut Lua<'_>, path: &str, proxy: Table<'_>) -> Result<()> {
        if !self.seen.insert(lua.address(proxy.into())) {
            return Ok(());
        }
        let metatable = lua.metatable(proxy)?.unwrap_or_else(|| panic!("{path} can be changed"));
        assert!(names(lua, proxy)?.is_empty(), "{path} has fields that can be changed");
        for guard in ["__newindex", "__metatable"] {
            assert!(!lua.field(metatable, guard)?.is_nil(), "{path} has no {guard}");
        }
        let real = table_field(lua, metatable, "__index")?;
        for name in names(lua, real)? {
            let value = lua.field(real, &name)?;
            self.visit(lua, format!("{path}.{name}").trim_start_matches('.'), value)?;
        }
        Ok(())
    }
}

fn table_field<'l>(lua: &Lua<'l>, table: Table<'_>, name: &str) -> Result<Table<'l>> {
    Ok(lua.field(table, name)?.as_table().expect("a table"))
}

fn names(lua: &mut Lua<'_>, table: Table<'_>) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    lua.for_each(table, |_, key, _| {
        names.insert(error::text(&key.as_text().expect("a name")));
        Ok(Continue(()))
    })?;
    Ok(names)
}

/// Adds the functions in a table and in the tables below it.
fn add_functions(
    lua: &mut Lua<'_>,
    table: Table<'_>,
    depth: usize,
    functions: &mut BTreeSet<*const c_void>,
) -> Result<()> {
    // The values stay on the stack, so that no other function can get their addresses.
    for name in names(lua, table)? {
        match lua.field(table, &name)? {
            function @ Value::Function(_) => drop(functions.insert(lua.address(function))),
            Value::Table(table) if depth > 0 => add_functions(lua, table, depth - 1, functions)?,
            _ => {}
        }
    }
    Ok(())
}

fn reachable(lua: &mut Lua<'_>, (): ()) -> Result<String> {
    let mut walk = Walk { of_lua: BTreeSet::new(), seen: BTreeSet::new(), text: String::new() };
    let of_lua = lua.globals()?;
    add_functions(lua, of_lua, 1, &mut walk.of_lua)?;
    let strings = evaluate(lua, "return getmetatable('')")?.as_table().expect("a table");
    let sandbox = Sandbox::new(lua)?;
    let globals = lua.globals()?;
    walk.visit_table(lua, "", globals)?;
    // The methods of strings are the library `string`, and no other type has a metatable.
    let proxy = lua.metatable(table_field(lua, sandbox.globals, "string")?)?.expect("a proxy");
    let [methods, library] = [lua.field(strings, "__index")?, lua.field(proxy, "__index")?];
    assert_eq!(lua.address(methods), lua.address(library));
    assert_eq!(Vec::from_iter(names(lua, strings)?), ["__index", "__metatable"]);
    let others = "local m = getmetatable
        return m(nil) or m(true) or m(1) or m(m) or m(cjson.null) or m(coroutine.create(function() end))";
    assert!(evaluate(lua, others)?.is_nil());
    Ok(walk.text)
}

/// Review each new line with `C`: its safety must not depend on its arguments.
#[test]
fn scripts_reach_only_listed_names() {
    let text = in_state((), reachable);
    testkit::golden(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/reachable.txt").as_ref(), &text);
}
