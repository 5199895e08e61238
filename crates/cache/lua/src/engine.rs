//! Runs scripts in a Lua state, inside the coroutine of the interpreter.

use crate::{
    budget::{Budget, Buffer, CHECK_STEPS, MEMORY_BYTES_MIN, is_limit_error},
    error::{ScriptError, message},
    functions::{self, Host},
    libraries,
    random::Random48,
    registration::Registration,
    sandbox::{self, LIBRARY, SCRIPT, Sandbox},
    surface::{Globals, Input, Invocation, Output, ScriptId},
    tables::create_list,
    value_to_reply::ResultWriter,
};
use corosensei::Yielder;
use keyspace::{Arguments, Protocol, ReplyWriter};
use mlua::{
    Function, HookTriggers, IntoLua, Lua, LuaOptions, RegistryKey, StdLib, Table, Value, VmState,
};
use std::{cell::Cell, collections::BTreeMap, fmt::Display, rc::Rc};

/// Growth of the Lua state that is tolerated between runs, besides a quarter of its size. Beyond
/// it, garbage is collected.
const GARBAGE_BYTES_MAX: usize = 4 << 20;

pub(crate) struct Engine<'e> {
    lua: &'e Lua,
    host: &'e Host<'e>,
    sandbox: Sandbox,
    /// Compiled scripts, and the functions of each library, by id. They are in Lua's registry,
    /// because Rust can hold references to only a few thousand Lua values.
    scripts: BTreeMap<ScriptId, RegistryKey>,
    /// Gives each run its own seed for `math.random`.
    seeds: Random48,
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
            let scripts = BTreeMap::new();
            let mut engine = Engine { lua: &lua, host: &host, sandbox, scripts, seeds };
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
        self.host.budget.reset(self.lua)?;
        let output = match input {
            Input::Define(id, code) => {
                self.define(id, &code).unwrap_or_else(|error| Output::Invalid(message(&error)))
            }
            Input::Load(id, code, globals) => self
                .load(id, &code, globals)
                .unwrap_or_else(|error| Output::Invalid(message(&error))),
            Input::Forget(id) => {
                self.forget(id)?;
                Output::Done
            }
            Input::Run(invocation) => Output::Result(self.invoke(&invocation, None)),
            Input::RunFunction(name, invocation) => {
                Output::Result(self.invoke(&invocation, Some(&name)))
            }
            Input::Reply(_) | Input::Continue | Input::Kill | Input::TimeOut(_) => Output::Done,
        };
        self.host.budget.allowance.set(MEMORY_BYTES_MIN);
        self.clean()?;
        Ok(output)
    }

    /// Frees what runs have left behind, once that exceeds the tolerated growth.
    fn clean(&mut self) -> mlua::Result<()> {
        let live_bytes = &self.host.budget.live_bytes;
        if self.lua.used_memory() > live_bytes.get() / 4 * 5 + GARBAGE_BYTES_MAX {
            self.lua.set_memory_limit(self.lua.used_memory() + MEMORY_BYTES_MIN)?;
            // Every run replaces these first, so only the collector needs them cleared.
            self.sandbox.globals.raw_set("KEYS", false)?;
            self.sandbox.globals.raw_set("ARGV", false)?;
            // Each collection halves Lua's buffer for concatenations and its table of strings.
            loop {
                let before = self.lua.used_memory();
                self.lua.gc_collect()?;
                live_bytes.set(self.lua.used_memory());
                if before < live_bytes.get() + GARBAGE_BYTES_MAX / 4 {
                    break;
                }
            }
        }
        Ok(())
    }

    fn store(&mut self, id: ScriptId, value: impl IntoLua) -> mlua::Result<()> {
        let key = self.lua.create_registry_value(value)?;
        self.scripts.insert(id, key).map_or(Ok(()), |old| self.lua.remove_registry_value(old))
    }

    fn forget(&mut self, id: ScriptId) -> mlua::Result<()> {
        self.scripts.remove(&id).map_or(Ok(()), |key| self.lua.remove_registry_value(key))
    }

    /// Compiles and stores a script.
    fn define(&mut self, id: ScriptId, code: &[u8]) -> mlua::Result<Output> {
        let before = self.lua.used_memory();
        let script = match libraries::compile(self.lua, code, SCRIPT.as_bytes())? {
            Ok(script) => script,
            Err(reason) => {
                return Ok(Output::Invalid(sandbox::text(self.lua, reason)?.unwrap_or_default()));
            }
        };
        // Strings that Lua already has need no memory now, but the script keeps them alive.
        let bytes = self.lua.used_memory().saturating_sub(before).max(code.len());
        self.store(id, script)?;
        Ok(Output::Defined(bytes))
    }

    /// Compiles and runs a library, and stores the functions that it registers.
    fn load(&mut self, id: ScriptId, code: &[u8], globals: Globals) -> mlua::Result<Output> {
        let invalid = |step: &str, reason: Value| {
            let reason = sandbox::text(self.lua, reason)?.unwrap_or_default();
            Ok(Output::Invalid(format!("Error {step}: {reason}")))
        };
        // Every store must get the same functions from this code.
        self.host.random.set(Random48::new(0));
        self.sandbox.json.reset();
        self.lua.gc_collect()?;
        let before = self.lua.used_memory();
        let library = match libraries::compile(self.lua, code, LIBRARY.as_bytes())? {
            Ok(library) => library,
            Err(reason) => return invalid("compiling function", reason),
        };
        if globals == Globals::Restricted {
            library.set_environment(self.sandbox.loading_globals.clone())?;
        }
        let callbacks = self.lua.create_table()?;
        self.lua.set_app_data(Registration { callbacks, declarations: Vec::new(), bytes: 0 });
        let outcome = self.sandbox.run_library.call(library);
        let registration: Registration = self.lua.remove_app_data().expect("it was just stored");
        match outcome? {
            (true, _) => {}
            (false, Value::Table(error)) => {
                return invalid("registering functions", error.raw_get("err")?);
            }
            (false, reason) => return invalid("registering functions", reason),
        }
        self.store(id, registration.callbacks)?;
        self.lua.gc_collect()?;
        let bytes = self.lua.used_memory().saturating_sub(before) + registration.bytes;
        Ok(Output::Loaded(registration.declarations, bytes))
    }

    /// Runs a script, or this function of a library.
    fn invoke(&mut self, invocation: &Invocation, function: Option<&str>) -> Vec<u8> {
        self.host.protocol.set(Protocol::V2);
        self.host.random.set(self.seeds.fork());
        self.sandbox.json.reset();
        let script: &dyn Display = match &function {
            Some(name) => name,
            None => &invocation.script,
        };
        let text = match self.execute(invocation, function, script) {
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
        ReplyWriter::new(&mut reply, invocation.protocol).error(&text);
        self.host.budget.is_exceeded.set(is_limit_error(&reply));
        reply
    }

    /// Returns the reply of a script, or the text of its error, which names the script by `label`.
    fn execute(
        &self,
        invocation: &Invocation,
        function: Option<&str>,
        label: &dyn Display,
    ) -> mlua::Result<Result<Vec<u8>, String>> {
        let script = self.scripts.get(&invocation.script);
        let script = script.ok_or_else(|| mlua::Error::runtime("the script is not defined"))?;
        let keys = self.list(invocation.keys.borrow())?;
        let arguments = self.list(invocation.arguments.borrow())?;
        let outcome = if let Some(name) = function {
            let function: Function = self.lua.registry_value::<Table>(script)?.raw_get(name)?;
            self.sandbox.run_function.call((function, keys, arguments))?
        } else {
            self.sandbox.run_script.call((script, keys, arguments))?
        };
        match outcome {
            (true, result) => {
                let mut writer = ResultWriter {
                    output: Buffer::new(self.lua),
                    protocol: invocation.protocol,
                    script_protocol: self.host.protocol.get(),
                };
                writer.write(&result, 0)?;
                Ok(Ok(writer.output.into_bytes()))
            }
            (false, Value::Table(error)) => describe(&error, label).map(Err),
            (false, other) => {
                self.host.budget.check_abort()?;
                Err(mlua::Error::runtime(other.to_string()?))
            }
        }
    }

    /// Returns `None` for an empty list, which the sandbox creates without a further call into Lua.
    fn list(&self, arguments: Arguments<'_>) -> mlua::Result<Option<Table>> {
        if arguments.is_empty() {
            return Ok(None);
        }
        let list = create_list(self.lua, arguments.len(), |offset| {
            let argument = &arguments[offset];
            // Strings can be chosen to collide in Lua's table of strings, which makes each one
            // slow.
            self.host.budget.spend_bytes(self.lua, argument.len())?;
            self.lua.create_string(argument).map(Value::String)
        })?;
        Ok(Some(list))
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
fn describe(error: &Table, script: &dyn Display) -> mlua::Result<String> {
    let message: String = error.raw_get("err")?;
    Ok(match error.raw_get::<Option<String>>("place")? {
        Some(place) => format!("{message} script: {script}, on {place}."),
        None => message,
    })
}

#[cfg(test)]
mod tests;
