//! The time and memory that one run of a script may use outside of Lua's own heap.
//!
//! Lua counts its instructions, and the functions in Rust count their *steps*, each about as long
//! as an instruction. Both report to [`Budget::spend`], which pauses the script, or ends it. All
//! bytes that a script produces are in a [`Buffer`], or are counted with [`Budget::keep`].

use crate::{
    error::{Result, ScriptError},
    surface::{Clock, Input, Output},
    vm::{Lua, Text},
};
use base::{Duration, Instant};
use corosensei::Yielder;
use std::cell::{Cell, RefCell};

/// Whether a reply says that a script has exceeded a limit of memory, which Redis does not have.
/// The text must decide, because Lua raises a full heap or stack as an ordinary string.
#[must_use]
pub fn is_limit_error(reply: &[u8]) -> bool {
    let texts = [
        "the script has produced more than",
        "not enough memory",
        "stack overflow",
        "pattern too complex",
    ];
    reply.starts_with(b"-")
        && texts.iter().any(|it| memchr::memmem::find(reply, it.as_bytes()).is_some())
}

/// The memory that a run or a compilation may use, unless the caller allows more. The Lua state may
/// grow by this much. So may the *output* outside of it: the reply, strings and encodings under
/// construction, arguments and replies of commands, and log lines.
pub const MEMORY_BYTES_MIN: usize = 64 << 20;
/// Number of steps between two readings of the clock. It is small, because one instruction can
/// compare or copy many megabytes.
pub(crate) const CHECK_STEPS: usize = 64;
/// A script pauses after this many steps, or after [`SLICE_TIME`].
const SLICE_STEPS: usize = 100_000;
const SLICE_TIME: Duration = Duration::from_millis(1);
/// Number of bytes that one step copies or compares.
const STEP_BYTES: usize = 32;
/// Initial capacity of a [`Buffer`], which is enough for most keys and replies.
const BUFFER_BYTES: usize = 64;

/// The part of the budget that the caller of the interpreter sets and reads.
pub(crate) struct Memory {
    /// Memory of the Lua state after the last collection between runs.
    pub live_bytes: Cell<usize>,
    /// Whether the last run has ended with an uncaught error of a memory limit.
    pub is_exceeded: Cell<bool>,
    /// See [`MEMORY_BYTES_MIN`].
    pub allowance: Cell<usize>,
}

impl Default for Memory {
    fn default() -> Self {
        let allowance = Cell::new(MEMORY_BYTES_MIN);
        Self { live_bytes: Cell::default(), is_exceeded: Cell::default(), allowance }
    }
}

pub(crate) struct Budget<'y> {
    pub yielder: &'y Yielder<Option<Input>, Output>,
    pub memory: &'y Memory,
    clock: Clock,
    created: Instant,
    /// The highest allowance of the run. It applies to the Lua state, which cannot give any back.
    heap_allowance: Cell<usize>,
    /// Memory of the Lua state at the start of the run.
    start_bytes: Cell<usize>,
    /// Steps since the last pause.
    steps: Cell<usize>,
    /// Value of `steps` at which the clock is read next.
    next_check: Cell<usize>,
    slice_start: Cell<Instant>,
    output_bytes: Cell<usize>,
    /// Error reply of a script that must end. Every later step raises it again, so the script
    /// cannot catch it.
    abort: RefCell<Option<String>>,
}

impl<'y> Budget<'y> {
    pub fn new(
        yielder: &'y Yielder<Option<Input>, Output>,
        memory: &'y Memory,
        clock: Clock,
    ) -> Self {
        let created = clock();
        Self {
            yielder,
            memory,
            created,
            heap_allowance: Cell::default(),
            start_bytes: Cell::default(),
            slice_start: Cell::new(created),
            clock,
            steps: Cell::default(),
            // The sandbox is built before the first run, and must not pause.
            next_check: Cell::new(usize::MAX),
            output_bytes: Cell::default(),
            abort: RefCell::default(),
        }
    }

    /// Time since the interpreter was created.
    pub fn age(&self) -> Duration {
        (self.clock)().since(self.created)
    }

    /// Begins a run.
    pub fn reset(&self, lua: &Lua<'_>) {
        self.begin_slice();
        self.output_bytes.set(0);
        self.memory.is_exceeded.set(false);
        self.abort.take();
        self.start_bytes.set(lua.used_memory());
        self.heap_allowance.set(0);
        self.raise_heap_limit(lua);
    }

    /// Applies a higher allowance to the Lua state.
    pub fn raise_heap_limit(&self, lua: &Lua<'_>) {
        let allowance = self.memory.allowance.get();
        if allowance > self.heap_allowance.get() {
            self.heap_allowance.set(allowance);
            lua.set_memory_limit(self.start_bytes.get() + allowance);
        }
    }

    fn begin_slice(&self) {
        self.steps.set(0);
        self.next_check.set(CHECK_STEPS);
        self.slice_start.set((self.clock)());
    }

    /// Counts steps, and pauses the script if its slice is over.
    ///
    /// # Errors
    /// If the script must end.
    #[inline]
    pub fn spend(&self, steps: usize) -> Result<()> {
        self.steps.set(self.steps.get() + steps);
        if self.steps.get() < self.next_check.get() {
            return Ok(());
        }
        self.check_slice()
    }

    #[cold]
    fn check_slice(&self) -> Result<()> {
        self.check_abort()?;
        self.next_check.set(self.steps.get() + CHECK_STEPS);
        let elapsed = (self.clock)().since(self.slice_start.get());
        if self.steps.get() >= SLICE_STEPS || elapsed >= SLICE_TIME {
            self.request(Output::Pause)?;
            self.begin_slice();
        }
        Ok(())
    }

    /// Counts the steps for copying or comparing `len` bytes.
    #[inline]
    pub fn spend_bytes(&self, len: usize) -> Result<()> {
        self.spend(1 + len / STEP_BYTES)
    }

    /// Reads the clock. Follows work whose duration is unknown.
    pub fn check(&self) -> Result<()> {
        self.spend(CHECK_STEPS)
    }

    /// Suspends the script, and passes `output` to the caller of the interpreter. Returns the reply
    /// with which the caller resumes the script.
    ///
    /// # Errors
    /// If the script must end.
    pub fn request(&self, output: Output) -> Result<Vec<u8>> {
        self.check_abort()?;
        let error = match self.yielder.suspend(output) {
            Some(Input::Reply(reply)) => return Ok(reply),
            Some(Input::Continue) => return Ok(Vec::new()),
            Some(Input::TimeOut(limit)) => format!(
                "ERR Script stopped at the time limit of {limit:?} (cache.script_time_limit). Its earlier writes stay."
            ),
            _ => "ERR Script killed by user with SCRIPT KILL...".to_owned(),
        };
        self.abort(error.clone());
        Err(ScriptError::Aborted(error).into())
    }

    /// Ends the script at its next step, with this error reply.
    pub fn abort(&self, error: String) {
        self.abort.borrow_mut().get_or_insert(error);
        self.next_check.set(0);
    }

    /// # Errors
    /// If the script must end.
    pub fn check_abort(&self) -> Result<()> {
        match &*self.abort.borrow() {
            Some(error) => Err(ScriptError::Aborted(error.clone()).into()),
            None => Ok(()),
        }
    }

    /// # Errors
    /// If `len` more bytes would exceed the budget.
    #[inline]
    pub fn check_room(&self, len: usize) -> Result<()> {
        if len <= self.memory.allowance.get().saturating_sub(self.output_bytes.get()) {
            return Ok(());
        }
        Err(output_limit_error(self.memory.allowance.get()))
    }

    /// Counts bytes that stay in memory until the run ends.
    pub fn keep(&self, len: usize) {
        self.output_bytes.set(self.output_bytes.get().saturating_add(len));
    }
}

/// Shortcuts to the budget of the running script.
impl Lua<'_> {
    #[inline]
    pub fn spend(&self, steps: usize) -> Result<()> {
        self.host().budget.spend(steps)
    }

    #[inline]
    pub fn spend_bytes(&self, len: usize) -> Result<()> {
        self.host().budget.spend_bytes(len)
    }

    pub fn check(&self) -> Result<()> {
        self.host().budget.check()
    }
}

#[cold]
fn output_limit_error(allowance: usize) -> Box<ScriptError> {
    let mebibytes = allowance >> 20;
    ScriptError::Reply(format!(
        "ERR the script has produced more than {mebibytes} MiB of replies, strings, arguments and log lines: \
         split its work into several scripts"
        ))
        .into()
}

/// Bytes that count against the budget until the buffer is dropped.
pub(crate) struct Buffer<'l> {
    budget: &'l Budget<'l>,
    bytes: Vec<u8>,
    reserved: usize,
}

impl<'l> Buffer<'l> {
    #[inline]
    pub fn new(lua: &Lua<'l>) -> Self {
        Self { budget: &lua.host().budget, bytes: Vec::with_capacity(BUFFER_BYTES), reserved: 0 }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    #[inline]
    pub fn push(&mut self, bytes: &[u8]) -> Result<()> {
        self.write(bytes.len(), |output| output.extend_from_slice(bytes))
    }

    /// Appends a text in which invalid UTF-8 is replaced.
    pub fn push_lossy(&mut self, bytes: &[u8]) -> Result<()> {
        for chunk in bytes.utf8_chunks() {
            self.push(chunk.valid().as_bytes())?;
            if !chunk.invalid().is_empty() {
                self.push("\u{fffd}".as_bytes())?;
            }
        }
        Ok(())
    }

    /// Calls `write`, which appends at most `len_max` bytes.
    #[inline]
    pub fn write(&mut self, len_max: usize, write: impl FnOnce(&mut Vec<u8>)) -> Result<()> {
        self.budget.check_room(len_max)?;
        let start = self.bytes.len();
        write(&mut self.bytes);
        let len = self.bytes.len() - start;
        debug_assert!(len <= len_max, "{len} bytes were written, but only {len_max} reserved");
        self.budget.keep(len);
        self.reserved += len;
        self.budget.spend_bytes(len)
    }

    pub fn into_string<'s>(self, lua: &Lua<'s>) -> Result<Text<'s>> {
        lua.create_string(&self.bytes)
    }

    pub fn into_bytes(mut self) -> Vec<u8> {
        std::mem::take(&mut self.bytes)
    }
}

impl Drop for Buffer<'_> {
    fn drop(&mut self) {
        let bytes = &self.budget.output_bytes;
        bytes.set(bytes.get() - self.reserved);
    }
}
