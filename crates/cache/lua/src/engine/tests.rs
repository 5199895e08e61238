//! Prints all that a script can reach.

use super::*;
use base::Instant;
use corosensei::Coroutine;
use std::{collections::BTreeSet, ffi::c_void, fmt::Write};

struct Walk {
    /// Functions of Lua's C library.
    of_lua: BTreeSet<*const c_void>,
    seen: BTreeSet<*const c_void>,
    text: String,
}

impl Walk {
    fn visit(&mut self, path: &str, value: &Value) {
        let kind = match value {
            Value::Function(function) if self.of_lua.contains(&function.to_pointer()) => "C",
            Value::Function(function) if function.info().what == "C" => "Rust",
            Value::Function(_) => "sandbox.lua",
            Value::Table(table) => return self.visit_table(path, table),
            _ => "constant",
        };
        writeln!(self.text, "{path:32}{kind}").expect("a string");
    }

    /// Visits a proxy, and the table behind it.
    fn visit_table(&mut self, path: &str, proxy: &Table) {
        if !self.seen.insert(proxy.to_pointer()) {
            return;
        }
        let metatable = proxy.metatable().unwrap_or_else(|| panic!("{path} can be changed"));
        assert!(proxy.is_empty(), "{path} has fields that can be changed");
        for guard in ["__newindex", "__metatable"] {
            assert!(metatable.contains_key(guard).expect("a table"), "{path} has no {guard}");
        }
        let real: Table = metatable.raw_get("__index").expect("a table");
        let mut fields: Vec<(String, Value)> = real.pairs().map(|it| it.expect("a name")).collect();
        fields.sort_by(|one, other| one.0.cmp(&other.0));
        for (name, value) in fields {
            self.visit(format!("{path}.{name}").trim_start_matches('.'), &value);
        }
    }
}

/// Adds the functions in a table and in the tables below it.
fn add_functions(table: &Table, depth: usize, functions: &mut Vec<Function>) {
    for pair in table.pairs::<Value, Value>() {
        match pair.expect("a field").1 {
            Value::Function(function) => functions.push(function),
            Value::Table(table) if depth > 0 => add_functions(&table, depth - 1, functions),
            _ => {}
        }
    }
}

fn reachable(yielder: &Yielder<Option<Input>, Output>) -> mlua::Result<String> {
    let budget = Rc::new(Budget::new(Rc::new(Instant::default)));
    let lua = new_state(&budget);
    let mut of_lua = Vec::new();
    add_functions(&lua.globals(), 1, &mut of_lua);
    let strings: Table = lua.load("return getmetatable('')").eval()?;
    let protocol = Cell::default();
    let random = Cell::new(Random48::new(0));
    let host = Host { yielder, protocol, budget, random };
    lua.scope(|scope| {
        let sandbox = Sandbox::new(&lua, functions::register(&lua, scope, &host)?)?;
        let of_lua = of_lua.iter().map(Function::to_pointer).collect();
        let mut walk = Walk { of_lua, seen: BTreeSet::new(), text: String::new() };
        walk.visit_table("", &lua.globals());
        // The methods of strings are the library `string`, and no other type has a metatable.
        let proxy: Table = sandbox.globals.raw_get("string")?;
        let library: Table = proxy.metatable().expect("a proxy").raw_get("__index")?;
        assert_eq!(strings.raw_get::<Table>("__index")?, library);
        assert_eq!(strings.pairs::<Value, Value>().count(), 2, "`__index` and `__metatable`");
        let others = "local m = getmetatable
            return m(nil) or m(true) or m(1) or m(m) or m(cjson.null) or m(coroutine.create(function() end))";
        assert_eq!(lua.load(others).eval::<Value>()?, Value::Nil);
        Ok(walk.text)
    })
}

/// Review each new line with `C`: its safety must not depend on its arguments.
#[test]
fn scripts_reach_only_listed_names() {
    let mut routine = Coroutine::new(|yielder, _| reachable(yielder).expect("a valid sandbox"));
    let text = routine.resume(None).as_return().expect("no script has run");
    testkit::golden(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/reachable.txt").as_ref(), &text);
}
