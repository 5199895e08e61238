//! Runs scripts in a Lua state, inside the coroutine of the interpreter.

use crate::{
    budget::{Budget, Buffer, CHECK_STEPS},
    error::{ScriptError, message},
    functions::{self, Host},
    libraries,
    random::Random48,
    sandbox::{self, SCRIPT, Sandbox},
    surface::{Input, Invocation, Output, ScriptId},
    value_to_reply::ResultWriter,
};
use corosensei::Yielder;
use keyspace::{Arguments, Protocol, Reply};
use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Table, Value, VmState};
use std::{cell::Cell, rc::Rc};

/// Maximum memory by which one run, or one compilation, may grow the Lua state.
const MEMORY_BYTES_MAX: usize = 64 << 20;
/// Growth of the Lua state that is tolerated between runs, besides a quarter of its size. Beyond it, garbage is collected.
const GARBAGE_BYTES_MAX: usize = 4 << 20;

pub(crate) struct Engine<'e> {
    lua: &'e Lua,
    host: &'e Host<'e>,
    sandbox: Sandbox,
    /// Compiled scripts by id. They are in a Lua table, because Rust can hold references to only a few thousand Lua
    /// values.
    scripts: Table,
    /// Gives each run its own seed for `math.random`.
    seeds: Random48,
    /// Memory of the Lua state after the last collection between runs.
    live_bytes: usize,
}

impl Engine<'_> {
    /// Handles inputs until the interpreter is dropped, which sends `None`.
    ///
    /// # Panics
    /// If there is not enough memory for an empty Lua state.
    pub fn run(
        yielder: &Yielder<Option<Input>, Output>,
        budget: Rc<Budget>,
        seed: u64,
        first: Option<Input>,
    ) {
        let lua = new_state(&budget);
        let seeds = Random48::new(seed as u32);
        let host = Host {
            yielder,
            protocol: Cell::default(),
            budget: budget.clone(),
            random: Cell::new(seeds),
        };
        let ended = lua.scope(|scope| {
            let sandbox = Sandbox::new(&lua, functions::register(&lua, scope, &host)?)?;
            let triggers = HookTriggers::new().every_nth_instruction(CHECK_STEPS as u32);
            lua.set_global_hook(triggers, move |lua, _| {
                budget.check(lua).map(|()| VmState::Continue)
            })?;
            let scripts = lua.create_table()?;
            let mut engine =
                Engine { lua: &lua, host: &host, sandbox, scripts, seeds, live_bytes: 0 };
            let mut next = first;
            while let Some(input) = next {
                let output = engine.handle(input)?;
                next = yielder.suspend(output);
            }
            Ok(())
        });
        ended.expect("the sandbox is valid");
    }

    fn handle(&mut self, input: Input) -> mlua::Result<Output> {
        self.host.budget.reset();
        self.lua.set_memory_limit(self.lua.used_memory() + MEMORY_BYTES_MAX)?;
        let output = match input {
            Input::Define(id, code) => {
                self.define(id, &code).unwrap_or_else(|error| Output::Invalid(message(&error)))
            }
            Input::Forget(id) => {
                self.scripts.raw_set(self.lua.create_string(id.as_bytes())?, Value::Nil)?;
                Output::Done
            }
            Input::Run(invocation) => Output::Result(self.invoke(&invocation)),
            Input::Reply(_) | Input::Continue | Input::Kill | Input::TimeOut(_) => Output::Done,
        };
        self.clean()?;
        Ok(output)
    }

    /// Frees what a run has left behind, so that it does not add to the memory of the next one.
    fn clean(&mut self) -> mlua::Result<()> {
        self.lua.set_memory_limit(self.lua.used_memory() + MEMORY_BYTES_MAX)?;
        self.sandbox.globals.raw_set("KEYS", false)?;
        self.sandbox.globals.raw_set("ARGV", false)?;
        if self.lua.used_memory() > self.live_bytes / 4 * 5 + GARBAGE_BYTES_MAX {
            // Each collection halves Lua's buffer for concatenations and its table of strings.
            loop {
                let before = self.lua.used_memory();
                self.lua.gc_collect()?;
                self.live_bytes = self.lua.used_memory();
                if before < self.live_bytes + GARBAGE_BYTES_MAX / 4 {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Compiles and stores a script.
    fn define(&self, id: ScriptId, code: &[u8]) -> mlua::Result<Output> {
        let before = self.lua.used_memory();
        let script = match libraries::compile(self.lua, code, SCRIPT.as_bytes())? {
            Ok(script) => script,
            Err(reason) => {
                return Ok(Output::Invalid(sandbox::text(self.lua, reason)?.unwrap_or_default()));
            }
        };
        // Strings that Lua already has need no memory now, but the script keeps them alive.
        let bytes = self.lua.used_memory().saturating_sub(before).max(code.len());
        self.scripts.raw_set(self.lua.create_string(id.as_bytes())?, script)?;
        Ok(Output::Defined(bytes))
    }

    fn invoke(&mut self, invocation: &Invocation) -> Vec<u8> {
        self.host.protocol.set(Protocol::V2);
        self.host.random.set(self.seeds.fork());
        self.sandbox.json.reset();
        let script = invocation.script;
        let text = match self.execute(invocation) {
            Ok(Ok(reply)) => return reply,
            Ok(Err(text)) => text,
            Err(error) => match error.downcast_ref() {
                Some(ScriptError::Reply(text) | ScriptError::Aborted(text)) => {
                    format!("{text} script: {script}")
                }
                _ => format!("ERR Error running script {script}, {}", message(&error)),
            },
        };
        let mut reply = Vec::new();
        Reply::new(&mut reply, invocation.protocol).error(&text);
        reply
    }

    /// Returns the reply of a script, or the text of its error.
    fn execute(&self, invocation: &Invocation) -> mlua::Result<Result<Vec<u8>, String>> {
        let id = self.lua.create_string(invocation.script.as_bytes())?;
        let script: Function = self.scripts.raw_get(id)?;
        self.sandbox.globals.raw_set("KEYS", self.list(invocation.keys.borrow())?)?;
        self.sandbox.globals.raw_set("ARGV", self.list(invocation.arguments.borrow())?)?;
        match self.sandbox.run.call(script)? {
            (true, result) => {
                let mut writer = ResultWriter {
                    output: Buffer::new(self.lua),
                    protocol: invocation.protocol,
                    script_protocol: self.host.protocol.get(),
                };
                writer.write(&result, 0)?;
                Ok(Ok(writer.output.into_bytes()))
            }
            (false, Value::Table(error)) => describe(&error, invocation.script).map(Err),
            (false, other) => {
                self.host.budget.check_abort()?;
                Err(mlua::Error::runtime(other.to_string()?))
            }
        }
    }

    fn list(&self, arguments: Arguments<'_>) -> mlua::Result<Table> {
        let list = self.lua.create_table_with_capacity(arguments.len(), 0)?;
        for (number, argument) in arguments.iter_from(0).enumerate() {
            // Strings can be chosen to collide in Lua's table of strings, which makes each one slow.
            self.host.budget.spend_bytes(self.lua, argument.len())?;
            list.raw_set(number + 1, self.lua.create_string(argument)?)?;
        }
        Ok(list)
    }
}

/// Creates a Lua state with the libraries from which `sandbox.lua` takes its functions.
fn new_state(budget: &Rc<Budget>) -> Lua {
    let lua = Lua::new_with(StdLib::STRING | StdLib::MATH, LuaOptions::default())
        .expect("an empty state");
    lua.set_app_data(budget.clone());
    lua
}

/// Text of the error reply for a script that has failed.
fn describe(error: &Table, script: ScriptId) -> mlua::Result<String> {
    let message: String = error.raw_get("err")?;
    Ok(match error.raw_get::<Option<String>>("place")? {
        Some(place) => format!("{message} script: {script}, on {place}."),
        None => message,
    })
}

#[cfg(test)]
mod tests;
