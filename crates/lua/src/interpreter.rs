//! The public interface of the interpreter, which runs in a coroutine.

use crate::{
    engine::Engine,
    surface::{Input, Output},
};
use corosensei::{Coroutine, CoroutineResult, stack::DefaultStack};
use std::panic::{self, AssertUnwindSafe};

/// Virtual memory for the stack of the coroutine. It is enough for the deepest nesting of calls that Lua allows.
const STACK_BYTES: usize = 32 * 1024 * 1024;

type Routine = Coroutine<Option<Input>, Output, ()>;

/// Runs scripts, one at a time. Belongs to one thread.
pub struct Interpreter {
    routine: Routine,
    /// Whether a script has started and not ended yet.
    is_running: bool,
}

impl Interpreter {
    /// Creates an interpreter without scripts. The seed determines the numbers of `math.random`.
    ///
    /// # Panics
    /// If the operating system provides no memory for the stack.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let stack = DefaultStack::new(STACK_BYTES).expect("memory for the stack of scripts");
        let routine = Coroutine::with_stack(stack, move |yielder, first| {
            Engine::run(yielder, seed, first);
        });
        Self { routine, is_running: false }
    }

    /// Runs the interpreter with an input until it returns the next output.
    ///
    /// # Panics
    /// If the input starts or changes a script while one is running, or continues a script while none is running.
    pub fn resume(&mut self, input: Input) -> Output {
        let begins = matches!(input, Input::Run(_));
        assert!(
            self.is_running
                != matches!(input, Input::Run(_) | Input::Define(..) | Input::Forget(_)),
            "the interpreter runs one script at a time"
        );
        // A panic is caught, so that it ends only the interpreter and not the store.
        let routine = &mut self.routine;
        let resumed = panic::catch_unwind(AssertUnwindSafe(|| routine.resume(Some(input))));
        let Ok(CoroutineResult::Yield(output)) = resumed else {
            self.is_running = false;
            return Output::Failed;
        };
        self.is_running = (self.is_running || begins) && !matches!(output, Output::Result(_));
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
