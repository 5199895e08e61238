//! Runs scripts in a Lua state, inside the coroutine of the interpreter.

use crate::{
    functions::{self, Host},
    random::Random48,
    sandbox::{SCRIPT, Sandbox},
    surface::{Input, Invocation, Output, ScriptId},
    value_to_reply::ResultWriter,
};
use cache::{Arguments, Protocol, Reply};
use corosensei::Yielder;
use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Table, Value, VmState};
use std::cell::Cell;

/// Maximum memory of the Lua state, which all scripts share.
const MEMORY_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Number of Lua instructions that a script runs before it yields to the caller. They take less
/// than a millisecond.
const SLICE: u32 = 100_000;
/// Registry key of the function that the instruction hook calls.
const PAUSE: &str = "pause";

pub(crate) struct Engine<'e> {
    lua: &'e Lua,
    host: &'e Host<'e>,
    sandbox: Sandbox,
    /// Compiled scripts by id. They are in a Lua table, because Rust can hold references to only a few thousand Lua
    /// values.
    scripts: Table,
}

impl Engine<'_> {
    /// Handles inputs until the interpreter is dropped, which sends `None`.
    ///
    /// # Panics
    /// If there is not enough memory for an empty Lua state.
    pub fn run(yielder: &Yielder<Option<Input>, Output>, seed: u64, first: Option<Input>) {
        let lua =
            Lua::new_with(StdLib::TABLE | StdLib::STRING | StdLib::MATH, LuaOptions::default())
                .expect("an empty state");
        let host = Host {
            yielder,
            protocol: Cell::default(),
            is_replicated: Cell::new(true),
            is_killed: Cell::new(false),
            random: Cell::new(Random48::new(seed as u32)),
        };
        let ended = lua.scope(|scope| {
            let native = functions::register(&lua, scope, &host)?;
            lua.set_named_registry_value(PAUSE, native.get::<Function>(PAUSE)?)?;
            // Stores the chunk name in Lua's registry, so that the garbage collector cannot free
            // it. Lua's parser does not protect the name itself.
            lua.set_named_registry_value(SCRIPT, SCRIPT)?;
            let sandbox = Sandbox::new(&lua, native)?;
            lua.set_memory_limit(MEMORY_BYTES_MAX)?;
            lua.set_global_hook(HookTriggers::new().every_nth_instruction(SLICE), |lua, _| {
                lua.named_registry_value::<Function>(PAUSE)?.call::<()>(())?;
                Ok(VmState::Continue)
            })?;
            let mut engine =
                Engine { lua: &lua, host: &host, sandbox, scripts: lua.create_table()? };
            let mut next = first;
            while let Some(input) = next {
                let output = engine.handle(input);
                next = yielder.suspend(output);
            }
            Ok(())
        });
        ended.expect("the sandbox is valid");
    }

    fn handle(&mut self, input: Input) -> Output {
        // Lua 5.1 does not collect garbage when an allocation fails, so garbage is collected before the limit is
        // reached.
        if self.lua.used_memory() > MEMORY_BYTES_MAX / 4 * 3 {
            let _ = self.lua.gc_collect();
        }
        match input {
            Input::Define(id, code) => match self.define(id, Some(&code)) {
                Ok(()) => Output::Done,
                Err(error) => Output::Invalid(message(&error)),
            },
            Input::Forget(id) => match self.define(id, None) {
                Ok(()) => Output::Done,
                Err(error) => Output::Invalid(message(&error)),
            },
            Input::Run(invocation) => Output::Result(self.invoke(&invocation)),
            Input::Reply(_) | Input::Continue | Input::Kill => Output::Done,
        }
    }

    /// Compiles and stores a script. Removes the script if `code` is `None`.
    fn define(&self, id: ScriptId, code: Option<&[u8]>) -> mlua::Result<()> {
        let compile = |code| {
            let chunk = self.lua.load(code).set_name(SCRIPT);
            chunk.set_mode(mlua::chunk::ChunkMode::Text).into_function()
        };
        let script = code.map(compile).transpose()?;
        self.scripts.raw_set(self.lua.create_string(id.as_bytes())?, script)
    }

    fn invoke(&self, invocation: &Invocation) -> Vec<u8> {
        self.host.protocol.set(Protocol::V2);
        self.host.is_replicated.set(true);
        self.host.is_killed.set(false);
        let mut writer = ResultWriter {
            output: Vec::new(),
            protocol: invocation.protocol,
            script_protocol: Protocol::V2,
        };
        if let Err(error) = self.execute(invocation, &mut writer) {
            let script = invocation.script;
            let text = format!("ERR Error running script {script}, {}", message(&error));
            writer.output.clear();
            Reply::new(&mut writer.output, invocation.protocol).error(&text);
        }
        writer.output
    }

    fn execute(&self, invocation: &Invocation, writer: &mut ResultWriter) -> mlua::Result<()> {
        let id = self.lua.create_string(invocation.script.as_bytes())?;
        let script: Function = self.scripts.raw_get(id)?;
        self.sandbox.globals.raw_set("KEYS", self.list(invocation.keys.borrow())?)?;
        self.sandbox.globals.raw_set("ARGV", self.list(invocation.arguments.borrow())?)?;
        let (succeeded, result): (bool, Value) = self.sandbox.run.call(script)?;
        writer.script_protocol = self.host.protocol.get();
        match result {
            result if succeeded => writer.write(&result, 0),
            Value::Table(error) => {
                let text = describe(&error, invocation.script)?;
                Reply::new(&mut writer.output, invocation.protocol).error(&text);
                Ok(())
            }
            other => Err(mlua::Error::runtime(other.to_string()?)),
        }
    }

    fn list(&self, arguments: Arguments<'_>) -> mlua::Result<Table> {
        let list = self.lua.create_table_with_capacity(arguments.len(), 0)?;
        for (number, argument) in arguments.iter_from(0).enumerate() {
            list.raw_set(number + 1, self.lua.create_string(argument)?)?;
        }
        Ok(list)
    }
}

/// Text of the error reply for a script that has failed.
fn describe(error: &Table, script: ScriptId) -> mlua::Result<String> {
    let text = |name: &str| -> mlua::Result<Option<String>> {
        let value: Value = error.raw_get(name)?;
        if value.is_nil() { Ok(None) } else { value.to_string().map(Some) }
    };
    let message = text("err")?.unwrap_or_default();
    Ok(match (text("source")?, text("line")?) {
        (Some(source), Some(line)) => format!("{message} script: {script}, on {source}:{line}."),
        _ => message,
    })
}

/// The first line of an error, without the stack trace.
fn message(error: &mlua::Error) -> String {
    let text = match error {
        mlua::Error::SyntaxError { message, .. }
        | mlua::Error::RuntimeError(message)
        | mlua::Error::MemoryError(message) => message.clone(),
        mlua::Error::CallbackError { cause, .. } => return message(cause),
        other => other.to_string(),
    };
    text.lines().next().unwrap_or_default().to_owned()
}
