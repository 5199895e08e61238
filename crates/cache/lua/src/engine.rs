//! Runs scripts in a Lua state, inside the coroutine of the interpreter.

use crate::{
    budget::{Budget, MEMORY_BYTES_MIN, is_limit_error},
    error::{self, Result, ScriptError},
    functions::Host,
    libraries,
    random::Random48,
    registration::Registration,
    sandbox::{self, Failure, LIBRARY, SCRIPT, Sandbox},
    surface::{Globals, Input, Invocation, Output, ScriptId},
    value_to_reply::{Names, ResultWriter},
    vm::{self, Function, Lua, Table, Value},
};
use keyspace::{Arguments, Protocol, ReplyWriter};
use std::{collections::BTreeMap, fmt::Display};

/// Growth of the Lua state that is tolerated between runs, besides a quarter of its size. Beyond
/// it, garbage is collected.
const GARBAGE_BYTES_MAX: usize = 4 << 20;

struct Engine<'l> {
    sandbox: Sandbox<'l>,
    names: Names<'l>,
    /// Compiled scripts, and the functions of each library, by number.
    stored: Table<'l>,
    numbers: BTreeMap<ScriptId, i64>,
    last_number: i64,
    /// Gives each run its own seed for `math.random`.
    seeds: Random48,
}

/// Handles inputs until the interpreter is dropped, which sends `None`.
///
/// # Panics
/// If there is not enough memory for the work between runs.
pub(crate) fn run(budget: Budget<'_>, seed: u64, first: Option<Input>) {
    let ended = vm::run(&Host::new(budget), (seed, first), |lua, (seed, mut next)| -> Result<()> {
        let mut engine = Engine {
            sandbox: Sandbox::new(lua)?,
            names: Names::new(lua)?,
            stored: lua.create_table(0, 0)?,
            numbers: BTreeMap::new(),
            last_number: 0,
            seeds: Random48::new(seed as u32),
        };
        while let Some(input) = next {
            let output = engine.handle(&mut lua.scope(), input)?;
            engine.clean(lua)?;
            next = lua.host().budget.yielder.suspend(output);
        }
        Ok(())
    });
    ended.expect("the sandbox is valid");
}

impl Engine<'_> {
    fn handle(&mut self, lua: &mut Lua<'_>, input: Input) -> Result<Output> {
        let budget = &lua.host().budget;
        budget.reset(lua);
        let output = match input {
            Input::Define(id, code) => self.define(lua, id, &code),
            Input::Load(id, code, globals) => self.load(lua, id, &code, globals),
            Input::Forget(id) => {
                self.forget(lua, id)?;
                Ok(Output::Done)
            }
            Input::Run(invocation) => Ok(self.invoke(lua, &invocation, None)),
            Input::RunFunction(name, invocation) => Ok(self.invoke(lua, &invocation, Some(&name))),
            Input::Reply(_) | Input::Continue | Input::Kill | Input::TimeOut(_) => Ok(Output::Done),
        };
        budget.memory.allowance.set(MEMORY_BYTES_MIN);
        Ok(output.unwrap_or_else(|error| Output::Invalid(error::message(lua, *error))))
    }

    /// Frees what runs have left behind, once that exceeds the tolerated growth.
    fn clean(&self, lua: &Lua<'_>) -> Result<()> {
        let live_bytes = &lua.host().budget.memory.live_bytes;
        if lua.used_memory() > live_bytes.get() / 4 * 5 + GARBAGE_BYTES_MAX {
            lua.set_memory_limit(lua.used_memory() + MEMORY_BYTES_MIN);
            // Every run replaces these first, so only the collector needs them cleared.
            lua.set(self.sandbox.globals, "KEYS", false)?;
            lua.set(self.sandbox.globals, "ARGV", false)?;
            lua.set_thrown(Value::Nil);
            // Each collection halves Lua's buffer for concatenations and its table of strings.
            loop {
                let before = lua.used_memory();
                lua.collect_garbage()?;
                live_bytes.set(lua.used_memory());
                if before < live_bytes.get() + GARBAGE_BYTES_MAX / 4 {
                    break;
                }
            }
        }
        Ok(())
    }

    fn store(&mut self, lua: &Lua<'_>, id: ScriptId, value: Value<'_>) -> Result<()> {
        self.last_number += 1;
        lua.set(self.stored, self.last_number, value)?;
        self.forget(lua, id)?;
        self.numbers.insert(id, self.last_number);
        Ok(())
    }

    fn forget(&mut self, lua: &Lua<'_>, id: ScriptId) -> Result<()> {
        self.numbers.remove(&id).map_or(Ok(()), |number| lua.set(self.stored, number, Value::Nil))
    }

    /// Compiles and stores a script.
    fn define(&mut self, lua: &Lua<'_>, id: ScriptId, code: &[u8]) -> Result<Output> {
        let before = lua.used_memory();
        let script = match libraries::compile(lua, code, SCRIPT.as_bytes())? {
            Ok(script) => script,
            Err(reason) => {
                return Ok(Output::Invalid(sandbox::text(lua, reason)?.unwrap_or_default()));
            }
        };
        // Strings that Lua already has need no memory now, but the script keeps them alive.
        let bytes = lua.used_memory().saturating_sub(before).max(code.len());
        self.store(lua, id, script.into())?;
        Ok(Output::Defined(bytes))
    }

    /// Compiles and runs a library, and stores the functions that it registers.
    fn load(
        &mut self,
        lua: &mut Lua<'_>,
        id: ScriptId,
        code: &[u8],
        globals: Globals,
    ) -> Result<Output> {
        // Every store must get the same functions from this code.
        lua.host().random.set(Random48::new(0));
        self.sandbox.json.reset(lua)?;
        lua.collect_garbage()?;
        let before = lua.used_memory();
        let callbacks = lua.create_table(0, 0)?;
        lua.set(self.sandbox.loading, 1, callbacks)?;
        let problem = self.run_library(&lua.scope(), code, globals);
        let Registration { declarations, bytes } = lua.host().registration.take();
        lua.set(self.sandbox.loading, 1, Value::Nil)?;
        if let Some(problem) = problem? {
            return Ok(Output::Invalid(problem));
        }
        self.store(lua, id, callbacks.into())?;
        lua.collect_garbage()?;
        Ok(Output::Loaded(declarations, lua.used_memory().saturating_sub(before) + bytes))
    }

    /// Returns why the library is invalid, if it is.
    fn run_library(&self, lua: &Lua<'_>, code: &[u8], globals: Globals) -> Result<Option<String>> {
        let library = match libraries::compile(lua, code, LIBRARY.as_bytes())? {
            Ok(library) => library,
            Err(reason) => {
                let reason = sandbox::text(lua, reason)?.unwrap_or_default();
                return Ok(Some(format!("Error compiling function: {reason}")));
            }
        };
        if globals == Globals::Restricted {
            lua.set_environment(library, self.sandbox.loading_globals)?;
        }
        let arguments = [library.into(), false.into(), false.into()];
        let reason = match run_script(lua, self.sandbox.run_script, arguments) {
            Ok(Ok(_)) => return Ok(None),
            Ok(Err(failure)) => error::text(failure.message.as_bytes()),
            Err(error) => error::message(lua, *error),
        };
        Ok(Some(format!("Error registering functions: {reason}")))
    }

    /// Runs a script, or this function of a library.
    fn invoke(
        &mut self,
        lua: &mut Lua<'_>,
        invocation: &Invocation,
        function: Option<&str>,
    ) -> Output {
        let host = lua.host();
        host.protocol.set(Protocol::V2);
        host.random.set(self.seeds.fork());
        let script: &dyn Display = match &function {
            Some(name) => name,
            None => &invocation.script,
        };
        let text = match self.execute(lua, invocation, function) {
            Ok(Ok(reply)) => return Output::Result(reply),
            Ok(Err(Failure { message, place: None })) => message,
            Ok(Err(Failure { message, place: Some(place) })) => {
                format!("{message} script: {script}, on {place}.")
            }
            Err(error) => match *error {
                ScriptError::Reply(text) | ScriptError::Aborted(text) => {
                    format!("{text} script: {script}")
                }
                error => {
                    format!("ERR Error running script {script}, {}", error::message(lua, error))
                }
            },
        };
        let mut reply = Vec::new();
        ReplyWriter::new(&mut reply, invocation.protocol).error(&text);
        host.budget.memory.is_exceeded.set(is_limit_error(&reply));
        Output::Result(reply)
    }

    /// Returns the reply of a script, or the error that it has not caught.
    fn execute(
        &self,
        lua: &mut Lua<'_>,
        invocation: &Invocation,
        function: Option<&str>,
    ) -> Result<Outcome<Vec<u8>>> {
        self.sandbox.json.reset(lua)?;
        let Some(number) = self.numbers.get(&invocation.script) else {
            return error::raise("the script is not defined");
        };
        let (runner, script) = match (function, lua.get(self.stored, *number)?) {
            (Some(name), Value::Table(library)) => {
                (self.sandbox.run_function, lua.field(library, name)?)
            }
            (_, script) => (self.sandbox.run_script, script),
        };
        let keys = list(lua, invocation.keys.borrow())?;
        let arguments = list(lua, invocation.arguments.borrow())?;
        let result = match run_script(lua, runner, [script, keys.into(), arguments.into()])? {
            Ok(result) => result,
            Err(failure) => return Ok(Err(failure)),
        };
        let mut writer = ResultWriter::new(lua, &self.names, invocation.protocol);
        writer.write(lua, result, 0)?;
        Ok(Ok(writer.output.into_bytes()))
    }
}

type Outcome<T> = std::result::Result<T, Failure>;

/// Calls one of the sandbox's runners with a function, its keys and its arguments.
///
/// # Errors
/// If Lua has not called the error handler, as for a full heap.
fn run_script<'l>(
    lua: &Lua<'l>,
    runner: Function<'_>,
    arguments: [Value<'_>; 3],
) -> Result<Outcome<Value<'l>>> {
    let error = match lua.call(runner, &arguments) {
        Ok(result) => return Ok(Ok(result)),
        Err(error) => error,
    };
    if let Some(failure) = lua.host().failure.take() {
        return Ok(Err(failure));
    }
    lua.host().budget.check_abort()?;
    Err(error)
}

fn list<'l>(lua: &Lua<'l>, arguments: Arguments<'_>) -> Result<Table<'l>> {
    let list = lua.create_table(arguments.len(), 0)?;
    for (offset, argument) in arguments.iter_from(0).enumerate() {
        // Strings can be chosen to collide in Lua's table of strings, which makes each one slow.
        lua.spend_bytes(argument.len())?;
        lua.set(list, offset + 1, argument)?;
    }
    Ok(list)
}

#[cfg(test)]
mod tests;
