//! The compiled function libraries of one owner.
//!
//! Unlike a script, a library can keep data in its variables from one call to the next. So each
//! owner has a separate interpreter, whose memory is limited. A runtime is only a cache, which the
//! store can build again from the source code.

use super::{ScriptFlags, ScriptSettings};
use keyspace::{CommandError, Libraries, Library, Owner};
use lua::{Clock, Declaration, Globals, Input, Interpreter, LogLevel, Output, ScriptId};
use std::{collections::BTreeMap, rc::Rc, sync::Arc};

/// Memory from which a runtime is dropped after a call, and loads no further library.
const RUNTIME_BYTES_MAX: usize = 64 << 20;
/// A library counts at least this much, which limits their number.
const LIBRARY_BYTES_MIN: usize = 16 << 10;
/// Error after a crash of the interpreter.
pub(super) const FAILED: &str =
    "ERR the interpreter for functions has failed: the next call loads the libraries again";
const NO_COMMANDS: &[u8] = b"-ERR a library cannot run commands while it is loaded\r\n";

/// A function that clients can call.
#[derive(Debug)]
pub(crate) struct Function {
    pub name: String,
    pub description: Option<Vec<u8>>,
    pub flags: ScriptFlags,
    pub library: ScriptId,
    pub owner: Owner,
}

/// The result of running the code of a library.
pub(super) struct Compiled {
    pub functions: Vec<Rc<Function>>,
    /// Memory of the source code and of the functions.
    pub bytes: usize,
}

/// Limits for loading one library, during which the store serves no client.
pub(super) struct LoadLimits {
    pub clock: Clock,
    pub settings: ScriptSettings,
    /// Number of the interpreter's time slices, each about a millisecond. Unlike a deadline, it
    /// tolerates a stalled machine.
    pub slices: usize,
}

struct Entry {
    source: Library,
    compiled: Result<Compiled, CommandError>,
}

pub(super) struct Runtime {
    pub interpreter: Interpreter,
    entries: BTreeMap<Arc<str>, Entry>,
    /// Memory of the libraries when they were loaded.
    bytes: usize,
    /// The functions by name in lower case, or an error if several libraries define the name.
    index: BTreeMap<Vec<u8>, Result<Rc<Function>, CommandError>>,
    /// The version of the store's libraries that `index` reflects.
    version: Option<u64>,
    /// Whether the interpreter has crashed. The runtime must then be dropped.
    pub has_crashed: bool,
}

impl Runtime {
    pub fn new(interpreter: Interpreter) -> Self {
        Self {
            interpreter,
            entries: BTreeMap::new(),
            bytes: 0,
            index: BTreeMap::new(),
            version: None,
            has_crashed: false,
        }
    }

    pub fn is_full(&self) -> bool {
        self.interpreter.live_bytes() > RUNTIME_BYTES_MAX
    }

    pub fn is_current(&self, libraries: &Libraries) -> bool {
        self.version == Some(libraries.version())
    }

    /// Finds a function by its name in any letter case.
    pub fn find(&self, name: &[u8]) -> Option<&Result<Rc<Function>, CommandError>> {
        self.index.get(&name.to_ascii_lowercase())
    }

    pub fn compiled(&self, library: &Library) -> Option<&Result<Compiled, CommandError>> {
        self.entries.get(library.name()).map(|entry| &entry.compiled)
    }

    /// Forgets the libraries that the store has replaced or deleted.
    pub fn remove_outdated(&mut self, libraries: &Libraries) {
        for (name, entry) in std::mem::take(&mut self.entries) {
            // Compares addresses, because loading the same code again must reset its variables.
            let stored = libraries.get(name.as_bytes());
            if stored.is_some_and(|it| std::ptr::eq(it.text(), entry.source.text())) {
                self.entries.insert(name, entry);
            } else {
                self.bytes -= entry.compiled.map_or(0, |compiled| compiled.bytes);
                self.resume(Input::Forget(ScriptId::of(entry.source.text())));
            }
        }
    }

    /// Loads a stored library. An error is kept for its callers, and does not affect other
    /// libraries.
    pub fn add(&mut self, library: &Library, limits: &LoadLimits) {
        let compiled = self.compile(library, Globals::All, limits, &mut |_, _| {});
        self.entries.insert(library.name().clone(), Entry { source: library.clone(), compiled });
    }

    /// Makes the functions callable, once all libraries of the owner are added.
    pub fn build_index(&mut self, libraries: &Libraries) {
        self.index.clear();
        let mut defined_by = BTreeMap::new();
        for (library, entry) in &self.entries {
            for function in entry.compiled.iter().flat_map(|compiled| &compiled.functions) {
                let name = function.name.as_bytes().to_ascii_lowercase();
                // A name that is taken is rejected, but not by 0.2.0's restore, nor while scripts
                // are turned off. Code can also register other names at each run.
                let found = match defined_by.insert(name.clone(), library) {
                    None => Ok(function.clone()),
                    Some(other) => Err(format!(
                        "ERR the libraries '{other}' and '{library}' both define this function: remove one with FUNCTION DELETE"
                    )
                    .into()),
                };
                self.index.insert(name, found);
            }
        }
        self.version = Some(libraries.version());
    }

    /// Runs the code of a library. `log` receives the lines of `redis.log`.
    pub fn compile(
        &mut self,
        library: &Library,
        globals: Globals,
        limits: &LoadLimits,
        log: &mut dyn FnMut(LogLevel, String),
    ) -> Result<Compiled, CommandError> {
        if self.is_full() || self.bytes > RUNTIME_BYTES_MAX {
            return Err(
                "ERR the libraries need too much memory: remove some with FUNCTION DELETE".into()
            );
        }
        let id = ScriptId::of(library.text());
        let started = (limits.clock)();
        let mut slices = 0;
        let mut input = Input::Load(id, library.body().to_vec(), globals);
        loop {
            let is_late = slices >= limits.slices
                || limits.settings.is_over(false, started, (limits.clock)());
            input = match self.resume(input) {
                Output::Loaded(declarations, bytes) => {
                    let functions = functions(declarations, id, library.owner())?;
                    let bytes = LIBRARY_BYTES_MIN.max(bytes + library.text().len());
                    self.bytes += bytes;
                    return Ok(Compiled { functions, bytes });
                }
                Output::Invalid(_) if is_late => {
                    return Err("ERR Error registering functions: ERR FUNCTION LOAD timeout".into());
                }
                Output::Invalid(reason) => return Err(format!("ERR {reason}").into()),
                Output::Failed => return Err(FAILED.into()),
                Output::Defined(_) | Output::Done | Output::Result(_) => {
                    panic!("the interpreter has not loaded the library")
                }
                _ if is_late => Input::Kill,
                Output::Pause => {
                    slices += 1;
                    Input::Continue
                }
                Output::Log(level, line) => {
                    log(level, line);
                    Input::Continue
                }
                Output::Call { .. } | Output::CheckRights(_) => Input::Reply(NO_COMMANDS.to_vec()),
            };
        }
    }

    fn resume(&mut self, input: Input) -> Output {
        let output = if self.has_crashed { Output::Failed } else { self.interpreter.resume(input) };
        self.has_crashed = matches!(output, Output::Failed);
        output
    }
}

fn functions(
    declarations: Vec<Declaration>,
    library: ScriptId,
    owner: &Owner,
) -> Result<Vec<Rc<Function>>, CommandError> {
    if declarations.is_empty() {
        return Err("ERR No functions registered".into());
    }
    let function = |Declaration { name, description, flags }| {
        let flags = ScriptFlags::of_function(&flags)
            .ok_or("ERR Error registering functions: ERR unknown flag given")?;
        Ok(Rc::new(Function { name, description, flags, library, owner: owner.clone() }))
    };
    declarations.into_iter().map(function).collect()
}
