//! The time and memory that one run of a script may use outside of Lua's own heap.
//!
//! Lua counts its instructions, and the functions in Rust count their *steps*, each about as long
//! as an instruction. Both report to [`Budget::spend`], which pauses the script, or ends it. All
//! bytes that a script produces are in a [`Buffer`], or are counted with [`Budget::keep`].

use crate::{error::ScriptError, registry::Registered, surface::Clock};
use base::{Duration, Instant};
use mlua::{Lua, LuaString};
use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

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
/// A pause is a call, so it fails while the call stack is full. After this many failures in a row,
/// the script ends.
const FAILED_PAUSES_MAX: usize = 100;
/// Initial capacity of a [`Buffer`], which is enough for most keys and replies.
const BUFFER_BYTES: usize = 64;
/// Size of caught errors at which the garbage is collected.
const GARBAGE_BYTES_MAX: usize = 8 << 20;

pub(crate) struct Budget {
    clock: Clock,
    created: Instant,
    /// Memory of the Lua state after the last collection between runs.
    pub live_bytes: Cell<usize>,
    /// Whether the last run has ended with an uncaught error of a memory limit.
    pub is_exceeded: Cell<bool>,
    /// See [`MEMORY_BYTES_MIN`].
    pub allowance: Cell<usize>,
    /// The highest allowance of the run. It applies to the Lua state, which cannot give any back.
    heap_allowance: Cell<usize>,
    /// Memory of the Lua state at the start of the run.
    start_bytes: Cell<usize>,
    /// Steps since the last pause.
    steps: Cell<usize>,
    /// Value of `steps` at which the clock is read next.
    next_check: Cell<usize>,
    slice_start: Cell<Instant>,
    failed_pauses: Cell<usize>,
    output_bytes: Cell<usize>,
    garbage_bytes: Cell<usize>,
    /// Error reply of a script that must end. Every later step raises it again, so the script
    /// cannot catch it.
    abort: RefCell<Option<String>>,
}

impl Budget {
    pub fn new(clock: Clock) -> Self {
        let created = clock();
        Self {
            created,
            live_bytes: Cell::default(),
            is_exceeded: Cell::default(),
            allowance: Cell::new(MEMORY_BYTES_MIN),
            heap_allowance: Cell::default(),
            start_bytes: Cell::default(),
            slice_start: Cell::new(created),
            clock,
            steps: Cell::default(),
            next_check: Cell::default(),
            failed_pauses: Cell::default(),
            output_bytes: Cell::default(),
            garbage_bytes: Cell::default(),
            abort: RefCell::default(),
        }
    }

    /// The budget of the script that runs in `lua`.
    pub fn of(lua: &Lua) -> Rc<Self> {
        lua.app_data_ref::<Rc<Self>>().expect("the engine has stored its budget").clone()
    }

    /// Time since the interpreter was created.
    pub fn age(&self) -> Duration {
        (self.clock)().since(self.created)
    }

    /// Begins a run.
    pub fn reset(&self, lua: &Lua) -> mlua::Result<()> {
        self.begin_slice();
        self.failed_pauses.set(0);
        self.output_bytes.set(0);
        self.is_exceeded.set(false);
        self.abort.take();
        self.start_bytes.set(lua.used_memory());
        self.heap_allowance.set(0);
        self.raise_heap_limit(lua)
    }

    /// Applies a higher allowance to the Lua state.
    pub fn raise_heap_limit(&self, lua: &Lua) -> mlua::Result<()> {
        let allowance = self.allowance.get();
        if allowance > self.heap_allowance.get() {
            self.heap_allowance.set(allowance);
            lua.set_memory_limit(self.start_bytes.get() + allowance)?;
        }
        Ok(())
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
    pub fn spend(&self, lua: &Lua, steps: usize) -> mlua::Result<()> {
        self.steps.set(self.steps.get() + steps);
        if self.steps.get() < self.next_check.get() {
            return Ok(());
        }
        self.check_slice(lua)
    }

    #[cold]
    fn check_slice(&self, lua: &Lua) -> mlua::Result<()> {
        self.check_abort()?;
        self.next_check.set(self.steps.get() + CHECK_STEPS);
        let elapsed = (self.clock)().since(self.slice_start.get());
        if self.steps.get() >= SLICE_STEPS || elapsed >= SLICE_TIME {
            self.pause(lua);
        }
        self.check_abort()
    }

    /// Counts the steps for copying or comparing `len` bytes.
    pub fn spend_bytes(&self, lua: &Lua, len: usize) -> mlua::Result<()> {
        self.spend(lua, 1 + len / STEP_BYTES)
    }

    /// Reads the clock. Follows work whose duration is unknown.
    pub fn check(&self, lua: &Lua) -> mlua::Result<()> {
        self.spend(lua, CHECK_STEPS)
    }

    fn pause(&self, lua: &Lua) {
        if Registered::Pause.get(lua).and_then(|pause| pause.call::<()>(())).is_ok() {
            self.failed_pauses.set(0);
            return self.begin_slice();
        }
        self.failed_pauses.set(self.failed_pauses.get() + 1);
        if self.failed_pauses.get() >= FAILED_PAUSES_MAX {
            self.abort("ERR stack overflow".to_owned());
        }
    }

    /// Ends the script at its next step, with this error reply.
    pub fn abort(&self, error: String) {
        self.abort.borrow_mut().get_or_insert(error);
        self.next_check.set(0);
    }

    /// # Errors
    /// If the script must end.
    pub fn check_abort(&self) -> mlua::Result<()> {
        match &*self.abort.borrow() {
            Some(error) => Err(ScriptError::Aborted(error.clone()).into()),
            None => Ok(()),
        }
    }

    /// # Errors
    /// If `len` more bytes would exceed the budget.
    #[inline]
    pub fn check_room(&self, len: usize) -> mlua::Result<()> {
        if len <= self.allowance.get().saturating_sub(self.output_bytes.get()) {
            return Ok(());
        }
        Err(output_limit_error(self.allowance.get()))
    }

    /// Counts bytes that stay in memory until the run ends.
    pub fn keep(&self, len: usize) {
        self.output_bytes.set(self.output_bytes.get().saturating_add(len));
    }

    /// Counts the size of an error that was caught. Lua frees it with its garbage, but does not
    /// know its size.
    pub fn add_garbage(&self, lua: &Lua, len: usize) {
        self.garbage_bytes.set(self.garbage_bytes.get() + len);
        if self.garbage_bytes.get() > GARBAGE_BYTES_MAX && lua.gc_collect().is_ok() {
            self.garbage_bytes.set(0);
        }
    }
}

#[cold]
fn output_limit_error(allowance: usize) -> mlua::Error {
    let mebibytes = allowance >> 20;
    ScriptError::Reply(format!(
        "ERR the script has produced more than {mebibytes} MiB of replies, strings, arguments and log lines: \
         split its work into several scripts"
        ))
        .into()
}

/// Bytes that count against the budget until the buffer is dropped.
pub(crate) struct Buffer<'l> {
    pub lua: &'l Lua,
    budget: Rc<Budget>,
    bytes: Vec<u8>,
    reserved: usize,
}

impl<'l> Buffer<'l> {
    pub fn new(lua: &'l Lua) -> Self {
        Self::with_budget(lua, Budget::of(lua))
    }

    /// Like `new`, for a caller that already has the budget of `lua`.
    pub fn with_budget(lua: &'l Lua, budget: Rc<Budget>) -> Self {
        Self { lua, budget, bytes: Vec::with_capacity(BUFFER_BYTES), reserved: 0 }
    }

    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Counts a step that writes nothing.
    pub fn spend(&self) -> mlua::Result<()> {
        self.budget.spend(self.lua, 1)
    }

    #[inline]
    pub fn push(&mut self, bytes: &[u8]) -> mlua::Result<()> {
        self.write(bytes.len(), |output| output.extend_from_slice(bytes))
    }

    /// Appends a text in which invalid UTF-8 is replaced.
    pub fn push_lossy(&mut self, bytes: &[u8]) -> mlua::Result<()> {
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
    pub fn write(&mut self, len_max: usize, write: impl FnOnce(&mut Vec<u8>)) -> mlua::Result<()> {
        self.budget.check_room(len_max)?;
        let start = self.bytes.len();
        write(&mut self.bytes);
        let len = self.bytes.len() - start;
        debug_assert!(len <= len_max, "{len} bytes were written, but only {len_max} reserved");
        self.budget.keep(len);
        self.reserved += len;
        self.budget.spend_bytes(self.lua, len)
    }

    pub fn into_string(self) -> mlua::Result<LuaString> {
        self.lua.create_string(&self.bytes)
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
