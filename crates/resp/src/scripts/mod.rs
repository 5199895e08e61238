//! Lua scripts of a store: the cache of compiled scripts, and the state of the running script.

mod calls;
mod flags;

pub(crate) use calls::continue_script;
pub(crate) use flags::{ScriptFlags, split_shebang};

use base::{Duration, Instant};
use cache::{Arguments, ClientId, CommandError, OwnedArguments, command::Command};
use lua::{Input, Interpreter, Output, ScriptId};
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of cached scripts that were sent with `EVAL` instead of `SCRIPT LOAD`. The oldest script is removed first.
const UNLOADED_SCRIPTS_MAX: usize = 500;

/// Default of `busy-reply-threshold`. If a script runs for this long, other clients receive `BUSY` errors.
const BUSY_AFTER: Duration = Duration::from_secs(5);

/// Error after a crash of the interpreter.
const FAILED: &str = "ERR the interpreter for scripts has failed, and all scripts are forgotten: send the script again with EVAL or SCRIPT LOAD";

/// A compiled script.
#[derive(Clone, Copy, Debug)]
struct Known {
    flags: ScriptFlags,
    /// Whether a client has loaded the script with `SCRIPT LOAD`.
    is_loaded: bool,
}

/// State of the running script.
#[derive(Debug)]
pub(crate) struct Running {
    pub client: ClientId,
    started: Instant,
    /// Whether the script has run for at least `busy_after`, so that other clients receive `BUSY` errors instead of waiting.
    pub is_overdue: bool,
    /// Whether the script has called a command that writes. Such a script cannot be killed.
    pub has_written: bool,
    pub is_killed: bool,
    pub is_read_only: bool,
    pub ignores_memory_limit: bool,
    /// Slot of the first key that the script has used. Only set in a cluster.
    pub slot: Option<u16>,
    /// Whether the script may use keys of several slots.
    pub allows_slots: bool,
    /// Next input for the interpreter: the reply to the script's last command.
    pub next: Option<Input>,
    /// The command that started the script, such as `EVAL`, with its arguments and start time.
    /// Only set if the script runs for more than one turn.
    pub command: Option<(&'static Command, OwnedArguments, Instant)>,
}

/// The interpreter and its scripts.
pub(crate) struct Scripts {
    /// Seed for `math.random`. It is incremented for each new interpreter.
    seed: u64,
    /// The Lua interpreter. `None` until a script needs it.
    interpreter: Option<Interpreter>,
    known: BTreeMap<ScriptId, Known>,
    /// Scripts that were sent with `EVAL` instead of `SCRIPT LOAD`, oldest first.
    unloaded: VecDeque<ScriptId>,
    pub running: Option<Running>,
    /// Whether the last script has called a command that reads keys.
    pub has_read: bool,
    /// If a script runs for this long, other clients receive `BUSY` errors. Zero means that other clients always wait.
    pub busy_after: Duration,
}

impl Scripts {
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            interpreter: None,
            known: BTreeMap::new(),
            unloaded: VecDeque::new(),
            running: None,
            has_read: false,
            busy_after: BUSY_AFTER,
        }
    }

    pub fn len(&self) -> usize {
        self.known.len()
    }

    pub fn contains(&self, id: ScriptId) -> bool {
        self.known.contains_key(&id)
    }

    /// Whether the script has the flag `no-writes`. `args` are the arguments of its `EVAL` or `EVALSHA`.
    pub fn only_reads(&self, args: Arguments<'_>) -> bool {
        let text = args.get(1).unwrap_or_default();
        let known = ScriptId::parse(text).and_then(|id| self.flags(id));
        let flags = known.or_else(|| split_shebang(text).ok().map(|(flags, _)| flags));
        flags.is_some_and(|flags| flags.is_read_only)
    }

    pub fn flags(&self, id: ScriptId) -> Option<ScriptFlags> {
        self.known.get(&id).map(|known| known.flags)
    }

    /// Passes `input` to the interpreter, and runs it until its next output. Creates the interpreter if there is none.
    pub fn resume(&mut self, input: Input) -> Output {
        let interpreter = self.interpreter.get_or_insert_with(|| {
            self.seed = self.seed.wrapping_add(1);
            Interpreter::new(self.seed)
        });
        interpreter.resume(input)
    }

    /// Returns the id of a script, and compiles the script if it is not cached yet. `is_loaded` is true for `SCRIPT LOAD`.
    pub fn define(&mut self, text: &[u8], is_loaded: bool) -> Result<ScriptId, CommandError> {
        let id = ScriptId::of(text);
        if let Some(known) = self.known.get_mut(&id) {
            known.is_loaded |= is_loaded;
            return Ok(id);
        }
        let (flags, code) = split_shebang(text)?;
        match self.resume(Input::Define(id, code.to_vec())) {
            Output::Invalid(reason) => {
                return Err(CommandError::Other(
                    format!("ERR Error compiling script (new function): {reason}").into(),
                ));
            }
            Output::Failed => {
                self.clear();
                return Err(FAILED.into());
            }
            _ => {}
        }
        self.known.insert(id, Known { flags, is_loaded });
        if !is_loaded {
            self.unloaded.push_back(id);
            self.forget_oldest();
        }
        Ok(id)
    }

    fn forget_oldest(&mut self) {
        while self.unloaded.len() > UNLOADED_SCRIPTS_MAX {
            let Some(id) = self.unloaded.pop_front() else { return };
            if self.known.get(&id).is_some_and(|known| !known.is_loaded) {
                self.known.remove(&id);
                self.resume(Input::Forget(id));
            }
        }
    }

    /// Removes all scripts and the interpreter with its memory.
    pub fn clear(&mut self) {
        self.interpreter = None;
        self.known.clear();
        self.unloaded.clear();
    }

    pub fn begin(&mut self, client: ClientId, started: Instant, flags: ScriptFlags) {
        self.has_read = false;
        self.running = Some(Running {
            client,
            started,
            is_overdue: false,
            has_written: false,
            is_killed: false,
            is_read_only: flags.is_read_only,
            ignores_memory_limit: flags.ignores_memory_limit,
            slot: None,
            allows_slots: flags.allows_slots || !flags.are_declared,
            next: None,
            command: None,
        });
    }

    /// The client whose script runs.
    pub fn client(&self) -> Option<ClientId> {
        self.running.as_ref().map(|running| running.client)
    }

    /// Sets `is_overdue` once the script has run for `busy_after`. Returns true if this call has set the flag.
    pub fn check_time(&mut self, now: Instant) -> bool {
        let Some(running) = self.running.as_mut().filter(|running| !running.is_overdue) else {
            return false;
        };
        let limit = self.busy_after;
        running.is_overdue = limit != Duration::ZERO && now.since(running.started) >= limit;
        running.is_overdue
    }

    /// Whether a script is running and has not reached `busy_after` yet. Other clients then wait and get no `BUSY` error.
    pub fn blocks_silently(&self) -> bool {
        self.running.as_ref().is_some_and(|running| !running.is_overdue)
    }
}
