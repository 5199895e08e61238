//! Lua scripts of a store: the cache of compiled scripts, and the state of the running script.

mod calls;
mod flags;
mod functions;
mod log;
mod memory;
mod replay;
mod runtime;
mod shares;
mod time_limit;

use crate::Notice;
use base::{Duration, Instant};
pub(crate) use calls::continue_script;
pub(crate) use flags::{ScriptFlags, split_shebang};
use keyspace::{
    Arguments, ClientId, CommandError, Keyspace, Libraries, OwnedArguments, Owner, Rights,
    command::Command,
};
use log::ScriptLog;
use lua::{Clock, Input, Interpreter, Output, ScriptId};
use memory::{Effects, ScriptMemory};
pub(crate) use runtime::Function;
use runtime::Runtime;
use shares::{Compiled, Shares};
use std::{collections::BTreeMap, mem, rc::Rc, sync::Arc};
use time_limit::RunState;
pub use time_limit::{ScriptSettings, SlowWriter};

/// Default of `busy-reply-threshold`. If a script runs for this long, other clients receive `BUSY`
/// errors.
const BUSY_AFTER: Duration = Duration::from_secs(5);

/// Error after a crash of the interpreter.
const FAILED: &str = "ERR the interpreter for scripts has failed, and all scripts are forgotten: send the script again with EVAL or SCRIPT LOAD";

/// A command such as `EVAL`, with its arguments and start time.
type StartingCommand = (&'static Command, OwnedArguments, Instant);

/// State of the running script.
#[derive(Debug)]
pub(crate) struct Running {
    client: ClientId,
    pub user: Arc<str>,
    /// The function that runs. `None` for a script of `EVAL`.
    pub function: Option<Rc<Function>>,
    /// Start of the script, or of the transaction that contains it.
    started: Instant,
    /// Whether the script has run for at least `busy_after`, so that other clients receive `BUSY`
    /// errors instead of waiting.
    is_overdue: bool,
    /// Whether the script has called a command that writes. Such a script cannot be killed.
    has_written: bool,
    is_killed: bool,
    is_read_only: bool,
    ignores_memory_limit: bool,
    memory: ScriptMemory,
    /// Slot of the first key that the script has used. Only set in a cluster.
    slot: Option<u16>,
    /// The database of its last command. A `SELECT` in a script does not affect its client.
    database: Option<keyspace::Database>,
    /// Whether the script may use keys of several slots.
    allows_slots: bool,
    /// Next input for the interpreter: the reply to the script's last command.
    next: Option<Input>,
    /// Only set if the script runs for more than one turn.
    pub command: Option<StartingCommand>,
}

/// The interpreter and its scripts.
pub(crate) struct Scripts {
    /// Seed for `math.random`. It is incremented for each new interpreter.
    seed: u64,
    /// The Lua interpreter. `None` until a script needs it.
    interpreter: Option<Interpreter>,
    /// The compiled function libraries.
    runtimes: BTreeMap<Owner, Runtime>,
    of_primary: replay::PrimaryScripts,
    clock: Clock,
    pub settings: ScriptSettings,
    shares: Shares,
    log: ScriptLog,
    /// Start of the running transaction. Its scripts share one time limit.
    transaction_start: Option<Instant>,
    /// Whether the time limit has stopped the present script, or a part of the present transaction.
    has_timed_out: bool,
    run_state: RunState,
    effects: Effects,
    pub slow_writer: SlowWriter,
    /// Client of the last script that has taken several turns.
    last_slow_client: ClientId,
    /// Whether such a script has ended in this turn. New scripts then wait for the next turn, so
    /// that a series of scripts cannot keep the store from other commands.
    gives_way: bool,
    /// Whether a script of the present command or transaction has become overdue.
    is_busy: bool,
    running: Option<Running>,
    /// If a script runs for this long, other clients receive `BUSY` errors. Zero means that other
    /// clients always wait.
    pub busy_after: Duration,
}

impl Scripts {
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            interpreter: None,
            runtimes: BTreeMap::new(),
            clock: Rc::new(Instant::default),
            settings: ScriptSettings::default(),
            shares: Shares::default(),
            log: ScriptLog::new(),
            of_primary: replay::PrimaryScripts::default(),
            transaction_start: None,
            has_timed_out: false,
            run_state: RunState::Reading,
            effects: Effects::default(),
            slow_writer: SlowWriter::default(),
            last_slow_client: ClientId::default(),
            gives_way: false,
            is_busy: false,
            running: None,
            busy_after: BUSY_AFTER,
        }
    }

    pub fn len(&self) -> usize {
        self.shares.len()
    }

    pub fn contains(&self, id: ScriptId) -> bool {
        self.shares.get(id).is_some()
    }

    /// Whether the script or function that a command runs is known to have the flag `no-writes`.
    pub fn only_reads(
        &self,
        command: &Command,
        args: Arguments<'_>,
        libraries: &Libraries,
    ) -> bool {
        self.has_flag(command, args, libraries, |flags| flags.is_read_only)
    }

    /// Whether the script or function that a command runs is known to have a flag.
    pub fn has_flag(
        &self,
        command: &Command,
        args: Arguments<'_>,
        libraries: &Libraries,
        flag: fn(ScriptFlags) -> bool,
    ) -> bool {
        let text = args.get(1).unwrap_or_default();
        if command.name == "fcall" {
            return self.function_has_flag(libraries, text, flag);
        }
        let known = ScriptId::parse(text).and_then(|id| self.flags(id));
        let flags = known.or_else(|| split_shebang(text).ok().map(|(flags, _)| flags));
        flags.is_some_and(flag)
    }

    pub fn flags(&self, id: ScriptId) -> Option<ScriptFlags> {
        self.shares.get(id).map(|script| script.flags)
    }

    /// Passes `input` to the interpreter of the running function, or else to that for scripts,
    /// which it creates if necessary. Returns the next output.
    pub fn resume(&mut self, input: Input) -> Output {
        if let Some(function) = self.running.as_ref().and_then(|it| it.function.as_ref()) {
            let runtime = self.runtimes.get_mut(&function.owner);
            return runtime.expect("a runtime outlives its calls").interpreter.resume(input);
        }
        let interpreter = self.interpreter.get_or_insert_with(|| {
            self.seed = self.seed.wrapping_add(1);
            Interpreter::new(self.seed, self.clock.clone())
        });
        interpreter.resume(input)
    }

    fn running_interpreter(&self) -> Option<&Interpreter> {
        match self.running_function() {
            Some(function) => Some(&self.runtimes[&function.owner].interpreter),
            None => self.interpreter.as_ref(),
        }
    }

    /// Counts memory that a command of the running script has left behind.
    pub fn count_effects(&mut self, bytes: usize) {
        self.effects.count(bytes);
    }

    /// Tells the interpreter how much memory the running script may use.
    pub fn allow_memory(&self, keyspace: &Keyspace) {
        if let Some((running, interpreter)) = self.running.as_ref().zip(self.running_interpreter())
        {
            interpreter.allow_memory(running.memory.allowance(keyspace));
        }
    }

    /// # Errors
    /// If scripts are off, or the running transaction has used up their time.
    pub fn admit(&mut self, now: Instant) -> Result<(), CommandError> {
        if !self.settings.are_enabled {
            return Err("ERR scripts are turned off by the setting cache.scripts".into());
        }
        let is_late =
            |start| self.settings.is_over(self.has_written(), start, now.max((self.clock)()));
        if self.transaction_start.is_some_and(is_late) {
            self.has_timed_out = true;
            return Err("ERR the transaction has reached the time limit for scripts (cache.script_time_limit)".into());
        }
        Ok(())
    }

    /// Returns the id of a script, and compiles the script if it is not cached yet. `is_loaded` is
    /// true for `SCRIPT LOAD`.
    pub fn define(
        &mut self,
        user: &Arc<str>,
        text: &[u8],
        is_loaded: bool,
    ) -> Result<ScriptId, CommandError> {
        shares::check_size(text.len())?;
        let id = ScriptId::of(text);
        let script = match self.shares.get(id) {
            Some(script) => script,
            None => self.compile(id, text)?,
        };
        match self.shares.add(user, (id, script), is_loaded) {
            Ok(unused) => self.forget(unused),
            Err(error) => {
                self.forget(Vec::from_iter((!self.contains(id)).then_some(id)));
                return Err(error);
            }
        }
        if self.contains(id) { Ok(id) } else { Err(FAILED.into()) }
    }

    fn compile(&mut self, id: ScriptId, text: &[u8]) -> Result<Compiled, CommandError> {
        let (flags, code) = split_shebang(text)?;
        let started = (self.clock)();
        let mut input = Input::Define(id, code.to_vec());
        loop {
            input = match self.resume(input) {
                Output::Defined(bytes) => return Ok(Compiled { flags, bytes }),
                Output::Pause if self.settings.is_over(false, started, (self.clock)()) => {
                    Input::TimeOut(self.settings.limit(false))
                }
                Output::Pause => Input::Continue,
                Output::Invalid(reason) => {
                    return Err(CommandError::Other(
                        format!("ERR Error compiling script (new function): {reason}").into(),
                    ));
                }
                _ => {
                    self.clear();
                    return Err(FAILED.into());
                }
            };
        }
    }

    fn forget(&mut self, ids: Vec<ScriptId>) {
        if ids.into_iter().any(|id| matches!(self.resume(Input::Forget(id)), Output::Failed)) {
            self.clear();
        }
    }

    /// Dissolves the shares of deleted users, if `user` is about to get a new one.
    pub fn make_room_for(&mut self, user: &str, is_deleted: impl Fn(&str) -> bool) {
        if !self.shares.has_user(user) {
            let unused = self.shares.merge_deleted(is_deleted);
            self.forget(unused);
        }
    }

    /// Removes the scripts that only this user has sent.
    pub fn clear_share(&mut self, user: &str) {
        let unused = self.shares.remove(user);
        self.forget(unused);
    }

    /// Removes all scripts and the interpreter with its memory.
    pub fn clear(&mut self) {
        self.interpreter = None;
        self.shares = Shares::default();
    }

    /// Input with which the running script continues in a new turn.
    pub fn next_input(&mut self, now: Instant) -> Option<Input> {
        let running = self.running.as_mut()?;
        if running.is_killed {
            return Some(Input::Kill);
        }
        let next = running.next.take().unwrap_or(Input::Continue);
        let (user, started) = (running.user.clone(), running.started);
        if self.runs_out_of_time(&user, started, now) {
            return Some(Input::TimeOut(self.settings.limit(self.has_written())));
        }
        Some(next)
    }

    /// Decides whether the time limit stops the present script or transaction.
    pub fn runs_out_of_time(&mut self, user: &str, started: Instant, now: Instant) -> bool {
        if self.run_state == RunState::Writing && now.since(started) >= SlowWriter::AFTER {
            self.run_state = RunState::WritingSlowly;
            self.slow_writer.set(Some(user.into()));
        }
        let is_over = self.settings.is_over(self.has_written(), started, now);
        self.has_timed_out |= is_over;
        is_over
    }

    /// Must be called for each write command that has changed something.
    pub fn note_write(&mut self) {
        if self.run_state == RunState::Reading && self.is_in_atomic_run() {
            self.run_state = RunState::Writing;
        }
    }

    /// Whether the present script, or the transaction around it, has changed something.
    pub fn has_written(&self) -> bool {
        self.run_state != RunState::Reading
    }

    /// Called at the end of each script and transaction.
    fn end_run(&mut self) {
        if self.is_in_atomic_run() {
            return;
        }
        self.effects = Effects::default();
        if mem::take(&mut self.run_state) == RunState::WritingSlowly {
            self.slow_writer.set(None);
        }
    }

    pub fn begin(
        &mut self,
        client: ClientId,
        user: Arc<str>,
        now: Instant,
        flags: ScriptFlags,
        function: Option<Rc<Function>>,
        keyspace: &Keyspace,
    ) {
        let started = self.transaction_start.unwrap_or(now);
        self.running = Some(Running {
            client,
            user,
            function,
            started,
            is_overdue: false,
            has_written: false,
            is_killed: false,
            is_read_only: flags.is_read_only,
            ignores_memory_limit: flags.ignores_memory_limit,
            memory: ScriptMemory::new(keyspace),
            slot: None,
            database: None,
            allows_slots: flags.allows_slots || !flags.are_declared,
            next: None,
            command: None,
        });
        self.allow_memory(keyspace);
    }

    /// Ends the running script or function.
    fn end(&mut self) {
        if let Some(function) = self.take_running()
            && self.runtimes[&function.owner].is_full()
        {
            self.runtimes.remove(&function.owner);
        }
    }

    /// Ends the running script or function, and drops its interpreter. Returns the error for the
    /// client.
    fn end_after_crash(&mut self) -> &'static str {
        if let Some(function) = self.take_running() {
            self.runtimes.remove(&function.owner);
            return runtime::FAILED;
        }
        self.clear();
        FAILED
    }

    /// Forgets the running script, and returns its function.
    fn take_running(&mut self) -> Option<Rc<Function>> {
        let running = self.running.take()?;
        self.end_run();
        running.function
    }

    pub fn running_function(&self) -> Option<&Function> {
        self.running.as_ref()?.function.as_deref()
    }

    /// The reply to other clients while a script is overdue.
    pub fn busy_error(&self) -> CommandError {
        let kind = if self.running_function().is_some() { "FUNCTION" } else { "SCRIPT" };
        format!(
            "BUSY Redis is busy running a script. You can only call {kind} KILL or SHUTDOWN NOSAVE."
        )
        .into()
    }

    /// Whether a script or transaction has begun and not ended.
    pub fn is_in_atomic_run(&self) -> bool {
        self.running.is_some() || self.transaction_start.is_some()
    }

    /// Time since the start of the running script or its transaction. Zero if none runs.
    pub fn running_time(&self, now: Instant) -> Duration {
        self.running.as_ref().map_or(Duration::ZERO, |running| now.since(running.started))
    }

    /// The client whose script runs.
    pub fn client(&self) -> Option<ClientId> {
        self.running.as_ref().map(|running| running.client)
    }

    /// Sets `is_overdue` once the script has run for `busy_after`. Returns true if this call has
    /// set the flag.
    pub fn check_time(&mut self, now: Instant) -> bool {
        let Some(running) = self.running.as_mut().filter(|running| !running.is_overdue) else {
            return false;
        };
        let limit = self.busy_after;
        running.is_overdue = limit != Duration::ZERO && now.since(running.started) >= limit;
        self.is_busy |= running.is_overdue;
        running.is_overdue
    }

    /// Whether a script is running and has not reached `busy_after` yet. Other clients then wait
    /// and get no `BUSY` error.
    pub fn blocks_silently(&self) -> bool {
        self.running.as_ref().is_some_and(|running| !running.is_overdue)
    }

    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub fn running(&self) -> Option<&Running> {
        self.running.as_ref()
    }

    /// Whether a script has been running for so long that other clients receive errors.
    pub fn is_busy(&self) -> bool {
        self.is_busy
    }

    /// Sets the clock for the time limits.
    pub fn use_clock(&mut self, clock: Clock) {
        self.clock = clock;
    }

    #[cfg(test)]
    pub fn time(&self) -> Instant {
        (self.clock)()
    }

    /// Starts the time limit that the scripts of a transaction share.
    pub fn begin_transaction(&mut self, now: Instant) {
        self.transaction_start.get_or_insert(now);
    }

    /// Returns whether the time limit has stopped the script or transaction that has just ended.
    pub fn take_timeout(&mut self) -> bool {
        mem::take(&mut self.has_timed_out)
    }

    pub fn end_transaction(&mut self) {
        self.transaction_start = None;
        self.end_run();
    }

    /// Notes the end of a script that has taken several turns. No other one starts in this turn.
    pub fn give_way(&mut self, client: ClientId) {
        self.is_busy = false;
        self.gives_way = true;
        self.last_slow_client = client;
    }

    pub fn gives_way(&self) -> bool {
        self.gives_way
    }

    /// Called at the beginning of a turn. Returns whether scripts may have waited for it.
    pub fn stop_giving_way(&mut self) -> bool {
        mem::take(&mut self.gives_way)
    }

    /// Rotates a sorted list of waiting clients, so that the client of the last slow script comes
    /// last.
    pub fn order_fairly(&self, clients: &mut [ClientId]) {
        let first = clients.partition_point(|client| *client <= self.last_slow_client);
        clients.rotate_left(first);
    }

    /// Ends the running script at the start of its next turn, if this user may do so and it has not
    /// written.
    pub fn kill(
        &mut self,
        user: &str,
        rights: &Rights,
        means_function: bool,
    ) -> Result<(), CommandError> {
        let running = self.running.as_mut();
        let running = running.ok_or("NOTBUSY No scripts in execution right now.")?;
        if &*running.user != user && !rights.is_administrator {
            return Err(
                "NOPERM only a user with the role ROLE_ADMIN may kill the script of another user"
                    .into(),
            );
        }
        if running.has_written {
            return Err("UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.".into());
        }
        if running.function.is_some() != means_function {
            return Err(self.busy_error());
        }
        running.is_killed = true;
        Ok(())
    }

    /// The place for the command that has started the running script, which is measured when the
    /// script ends.
    pub fn starting_command(&mut self) -> Option<&mut Option<StartingCommand>> {
        self.running.as_mut().map(|running| &mut running.command)
    }

    /// The next line of `redis.log`.
    pub fn take_log_line(&mut self) -> Option<Notice> {
        self.log.pop()
    }
}
