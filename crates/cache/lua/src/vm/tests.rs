//! Tests of the rules in `vm.rs`.

use super::*;
use crate::{
    budget::{Budget, Buffer, Memory},
    surface::Input,
};
use base::Instant;
use corosensei::{Coroutine, CoroutineResult};
use std::rc::Rc;

type Main<T, R> = fn(&mut Lua<'_>, T) -> Result<R>;

/// Runs `main` in a state that has Lua's own libraries and no sandbox.
pub(crate) fn in_state<T: 'static, R: 'static>(input: T, main: Main<T, R>) -> R {
    let mut routine = Coroutine::new(move |yielder, _| {
        let memory = Memory::default();
        run(&Host::new(Budget::new(yielder, &memory, Rc::new(Instant::default))), input, main)
    });
    loop {
        if let CoroutineResult::Return(result) = routine.resume(Some(Input::Continue)) {
            return result.expect("no error");
        }
    }
}

pub(crate) fn evaluate<'l>(lua: &Lua<'l>, code: &str) -> Result<Value<'l>> {
    lua.call(lua.load(code.as_bytes(), lua.create_string(b"=test")?)?, &[])
}

fn define(lua: &Lua<'_>, native: Native) -> Result<()> {
    lua.set(lua.globals()?, "native", lua.create_function(native, &[])?)
}

/// Uses each operation that allocates, while a buffer holds a part of the budget.
fn allocate_much<'l>(lua: &mut Lua<'l>) -> Result<Results<'l>> {
    let mut buffer = Buffer::new(lua);
    buffer.push(b"held")?;
    let table = lua.create_table(2, 2)?;
    for number in 1..=40 {
        let text = lua.to_text(Value::Number(f64::from(number) + 0.5))?.expect("a number");
        lua.set(table, text, &*text.repeat(3))?;
    }
    lua.set(table, "function", lua.create_function(allocate_much, &[table.into()])?)?;
    let list = evaluate(lua, "return setmetatable({}, {__index = function(_, k) return {k} end})")?;
    lua.index(list.as_table().expect("a table"), Value::Null)?;
    lua.collect_garbage()?;
    Ok(buffer.into_string(lua)?.into())
}

// A `longjmp` over the destructor of the buffer would leave its bytes counted.
#[test]
fn full_heap_at_each_allocation_runs_destructors() {
    let failures = in_state((), |lua, ()| {
        let function = lua.create_function(allocate_much, &[])?;
        for failures in 0.. {
            let lua = lua.scope();
            lua.collect_garbage()?;
            lua.set_memory_limit(lua.used_memory() + 16 * failures);
            let called = lua.call(function, &[]);
            lua.set_memory_limit(usize::MAX);
            lua.host().budget.check_room(crate::MEMORY_BYTES_MIN)?;
            match called {
                Ok(result) => {
                    assert_eq!(error::describe(&lua, result), "held");
                    return Ok(failures);
                }
                Err(error) => assert_eq!(error::message(&lua, *error), "not enough memory"),
            }
        }
        unreachable!("enough memory lets it succeed")
    });
    assert!(failures > 300, "{failures}");
}

#[test]
#[should_panic = "planted"]
fn panic_passes_pcall_and_coroutines_of_a_script() {
    in_state((), |lua, ()| {
        define(lua, |_| panic!("planted"))?;
        evaluate(lua, "pcall(coroutine.wrap(function() pcall(native) end))").map(drop)
    });
}

#[test]
fn dropped_stack_of_suspended_script_runs_destructors() {
    let clock = Rc::new(Instant::default);
    let held = clock.clone();
    let mut routine = Coroutine::new(move |yielder, _| {
        let memory = Memory::default();
        run(&Host::new(Budget::new(yielder, &memory, held)), (), |lua, ()| {
            lua.host().budget.reset(lua);
            evaluate(lua, "pcall(function() while true do end end)").is_ok()
        })
    });
    assert!(routine.resume(None).as_yield().is_some());
    drop(routine);
    assert_eq!(Rc::strong_count(&clock), 1);
}

#[test]
fn state_has_no_loader_and_no_finalizers() {
    let code = "return dofile or load or loadfile or loadstring or newproxy";
    assert!(in_state(code, |lua, code| Ok(evaluate(lua, code)?.is_nil())));
}

#[test]
fn handles_survive_collection_and_growth_of_the_stack() {
    in_state((), |lua, ()| {
        let create = |number: usize| lua.create_string(number.to_string().as_bytes());
        let texts = (0..10_000).map(create).collect::<Result<Vec<_>>>()?;
        lua.collect_garbage()?;
        for (number, text) in texts.into_iter().enumerate() {
            assert_eq!(*text, *number.to_string().as_bytes());
            assert_eq!(lua.read_number(text.into()), Some(number as f64));
        }
        Ok(())
    });
}

#[test]
fn table_that_loses_the_current_key_ends_iteration() {
    let message = in_state((), |lua, ()| {
        let table = evaluate(lua, "return {a = 1}")?.as_table().expect("a table");
        let ended = lua.for_each(table, |lua, key, _| {
            lua.set(table, key, Value::Nil)?;
            lua.set(table, "b", 2).map(ControlFlow::Continue)
        });
        Ok(error::message(lua, *ended.expect_err("the key is gone")))
    });
    assert_eq!(message, "invalid key to 'next'");
}
