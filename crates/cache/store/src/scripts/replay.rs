//! Scripts in the stream of Redis 5 and 6. These servers pass on `SCRIPT LOAD`, and with
//! `lua-replicate-commands no` also `EVAL` and `EVALSHA` instead of their effects. They make
//! scripts deterministic for that, so a replica must do the same.

use super::{Scripts, memory::ScriptMemory};
use crate::commands;
use keyspace::{
    Arguments, Caller, Database, Keyspace, Protocol, ReplyWriter, Subscription, read_command,
    write_command,
};
use lua::{Input, Invocation, Output, ScriptId};
use std::collections::BTreeMap;

/// Maximum size of the kept scripts. Further ones are dropped, which matters only if the primary
/// replicates a call of them.
const BYTES_MAX: usize = 64 << 20;
/// Commands whose replies those servers sort for scripts.
const SORTED: [&str; 7] = ["smembers", "sinter", "sunion", "sdiff", "hkeys", "hvals", "keys"];
/// The name under which the compiled scripts count. No user can have it.
const USER: &str = "";

/// The scripts that the primary has sent. Clients do not see them, as with a newer primary.
#[derive(Debug, Default)]
pub(crate) struct PrimaryScripts {
    texts: BTreeMap<ScriptId, Box<[u8]>>,
    bytes: usize,
}

impl PrimaryScripts {
    pub fn add(&mut self, text: &[u8]) {
        let bytes = self.bytes + size_of::<(ScriptId, Box<[u8]>)>() + text.len();
        if bytes <= BYTES_MAX && self.texts.insert(ScriptId::of(text), text.into()).is_none() {
            self.bytes = bytes;
        }
    }
}

impl Scripts {
    /// Replaces the scripts of the primary by those of its snapshot.
    pub fn load_from_primary<'a>(&mut self, texts: impl Iterator<Item = &'a str>) {
        self.of_primary = PrimaryScripts::default();
        texts.for_each(|text| self.of_primary.add(text.as_bytes()));
    }

    /// Handles `SCRIPT`, `EVAL` or `EVALSHA` of the primary.
    pub fn replay(
        &mut self,
        keyspace: &mut Keyspace,
        caller: &Caller,
        args: Arguments<'_>,
    ) -> Result<(), String> {
        let command = commands::resolve(args).ok().filter(|command| command.accepts(args.len()));
        match command.map(|command| command.name) {
            Some("script|load") => self.of_primary.add(&args[2]),
            Some("script|flush") => self.of_primary = PrimaryScripts::default(),
            Some("eval") => {
                self.of_primary.add(&args[1]);
                self.run_to_end(keyspace, caller, &args[1], args)?;
            }
            Some("evalsha") => {
                let text = ScriptId::parse(&args[1]).and_then(|id| self.of_primary.texts.get(&id));
                let text = text.cloned().ok_or("the primary has not sent this script")?;
                self.run_to_end(keyspace, caller, &text, args)?;
            }
            Some(_) | None => return Err("it is malformed".to_owned()),
        }
        Ok(())
    }

    fn run_to_end(
        &mut self,
        keyspace: &mut Keyspace,
        caller: &Caller,
        text: &[u8],
        args: Arguments<'_>,
    ) -> Result<(), String> {
        let keys = keyspace::parse_integer(&args[2]).and_then(|it| usize::try_from(it).ok());
        let keys = keys.filter(|keys| *keys <= args.len() - 3).ok_or("it is malformed")?;
        let started = (self.clock)();
        let text = [b"math.randomseed(0); ", text].concat();
        let script = self.admit(started).and_then(|()| self.define(&USER.into(), &text, false));
        let mut input = Input::Run(Invocation {
            script: script.map_err(|error| error.to_string())?,
            keys: args.iter_from(3).take(keys).collect(),
            arguments: args.iter_from(3 + keys).collect(),
            protocol: Protocol::V2,
        });
        if let Some(interpreter) = &self.interpreter {
            interpreter.allow_memory(ScriptMemory::new(keyspace).allowance(keyspace));
        }
        let mut caller = Caller { is_script: true, ..caller.clone() };
        loop {
            let next = match self.resume(input) {
                Output::Result(reply) if lua::is_limit_error(&reply) => {
                    Err(String::from_utf8_lossy(&reply[1..]).into_owned())
                }
                // After any other error, the primary has kept the same writes.
                Output::Result(_) => return Ok(()),
                _ if self.settings.is_over(true, started, (self.clock)()) => {
                    Err("it exceeds cache.script_time_limit".to_owned())
                }
                Output::Call { command, protocol } => {
                    caller.protocol = protocol;
                    call(keyspace, &mut caller, command.borrow()).map(Input::Reply)
                }
                Output::Log(..) | Output::Pause => Ok(Input::Continue),
                _ => Err("the interpreter has failed".to_owned()),
            };
            input = next.inspect_err(|_| self.clear())?;
        }
    }
}

/// Runs a command of a script, and returns its reply.
fn call(
    keyspace: &mut Keyspace,
    caller: &mut Caller,
    args: Arguments<'_>,
) -> Result<Vec<u8>, String> {
    let command = commands::resolve(args).map_err(|error| error.to_string())?;
    let mut reply = Vec::new();
    match (command.name, args.len()) {
        ("select", 2) => {
            caller.database = Database::parse(&args[1]).ok_or("it selects a database above 15")?;
            return Ok(b"+OK\r\n".to_vec());
        }
        ("publish", 3) => {
            let count = keyspace.pubsub.publish(Subscription::Channel, &args[1], &args[2]);
            return Ok(format!(":{count}\r\n").into_bytes());
        }
        ("ping", 1) => return Ok(b"+PONG\r\n".to_vec()),
        ("ping" | "echo", 2) => ReplyWriter::new(&mut reply, caller.protocol).bulk(&args[1]),
        // Its value does not matter, because the primary allows no write after it.
        ("time", 1) => write_command(&mut reply, [&b"0"[..]; 2].into_iter()),
        (name, _) if !command.is_built() => return Err(format!("its script calls '{name}'")),
        _ => drop(keyspace.run(
            command,
            args,
            keyspace.locate_first(command, args),
            caller,
            &mut reply,
        )),
    }
    if SORTED.contains(&command.name)
        && reply.starts_with(b"*")
        && let Ok(Some((elements, _))) = read_command(&reply, &mut Vec::new())
    {
        let mut elements = elements.iter_from(0).collect::<Vec<_>>();
        let mut sorted = Vec::new();
        elements.sort_unstable();
        write_command(&mut sorted, elements.into_iter());
        return Ok(sorted);
    }
    Ok(reply)
}
