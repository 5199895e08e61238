//! The public interface of the interpreter, which runs in a coroutine.

use crate::{
    budget::{Budget, Memory},
    engine,
    surface::{Clock, Input, Output},
};
use corosensei::{Coroutine, CoroutineResult, stack::DefaultStack};
use std::{
    panic::{self, AssertUnwindSafe},
    rc::Rc,
};

/// Virtual memory for the stack of the coroutine. It is enough for the deepest nesting of calls
/// that Lua allows.
const STACK_BYTES: usize = 32 * 1024 * 1024;

type Routine = Coroutine<Option<Input>, Output, ()>;

/// Runs scripts, one at a time. Belongs to one thread.
pub struct Interpreter {
    routine: Routine,
    memory: Rc<Memory>,
    /// Whether a script or its compilation has started and not ended yet.
    is_running: bool,
}

impl Interpreter {
    /// Creates an interpreter without scripts. The seed determines the numbers of `math.random`.
    ///
    /// # Panics
    /// If the operating system provides no memory for the stack.
    #[must_use]
    pub fn new(seed: u64, clock: Clock) -> Self {
        let stack = DefaultStack::new(STACK_BYTES).expect("memory for the stack of scripts");
        let memory = Rc::new(Memory::default());
        let shared = memory.clone();
        let routine = Coroutine::with_stack(stack, move |yielder, first| {
            engine::run(Budget::new(yielder, &shared, clock), seed, first);
        });
        Self { routine, memory, is_running: false }
    }

    /// Lets the next run use this much memory instead of [`crate::MEMORY_BYTES_MIN`]. Between an
    /// [`Output::Call`] and its reply, changes the allowance of the running script.
    pub fn allow_memory(&self, bytes: usize) {
        self.memory.allowance.set(bytes);
    }

    /// Memory that has survived the last garbage collection between runs. Functions can keep data
    /// in local variables.
    #[must_use]
    pub fn live_bytes(&self) -> usize {
        self.memory.live_bytes.get()
    }

    /// Whether a limit of memory has stopped the last script. An error that the script has returned
    /// as its result does not count.
    #[must_use]
    pub fn has_exceeded_memory(&self) -> bool {
        self.memory.is_exceeded.get()
    }

    /// Runs the interpreter with an input until it returns the next output.
    ///
    /// # Panics
    /// If the input starts or changes a script while one is running, or continues a script while
    /// none is running.
    pub fn resume(&mut self, input: Input) -> Output {
        assert!(
            self.is_running
                != matches!(
                    input,
                    Input::Run(_)
                        | Input::RunFunction(..)
                        | Input::Load(..)
                        | Input::Define(..)
                        | Input::Forget(_)
                ),
            "the interpreter runs one script at a time"
        );
        // A panic is caught, so that it ends only the interpreter and not the store.
        let routine = &mut self.routine;
        let resumed = panic::catch_unwind(AssertUnwindSafe(|| routine.resume(Some(input))));
        let Ok(CoroutineResult::Yield(output)) = resumed else {
            self.is_running = false;
            return Output::Failed;
        };
        self.is_running = matches!(
            output,
            Output::Call { .. } | Output::CheckRights(_) | Output::Log(..) | Output::Pause
        );
        output
    }
}

impl Drop for Interpreter {
    fn drop(&mut self) {
        if self.routine.done() || std::thread::panicking() {
            return;
        }
        while self.is_running {
            self.resume(Input::Kill);
        }
        if !self.routine.done() {
            self.routine.resume(None);
        }
    }
}
