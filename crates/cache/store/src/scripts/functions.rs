//! Compiles the keyspace's function libraries on demand, and checks new ones before they are
//! stored.

use super::{
    ScriptFlags, Scripts,
    runtime::{self, Compiled, Function, LoadLimits, Runtime},
    shares::{self, SHARE_BYTES_MAX},
};
use base::{Duration, Instant};
use edge::KeysRefusal;
use keyspace::{CommandError, Libraries, Library, Owner};
use lua::{Globals, Interpreter};
use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

/// A new library may run for about half a second, as in Redis.
const NEW_SLICES_MAX: usize = 500;
/// A stored library gets more, because a faster machine may have accepted it.
const STORED_SLICES_MAX: usize = 10 * NEW_SLICES_MAX;
/// After this time, a command begins no further stored library. The next command continues.
const PREPARATION_MAX: Duration = Duration::from_secs(1);
const STILL_COMPILING: &str = "TRYAGAIN the store is still compiling its function libraries";

impl Scripts {
    /// Brings the runtimes of these owners up to date.
    fn prepare<'a>(
        &mut self,
        libraries: &Libraries,
        owners: impl IntoIterator<Item = &'a Owner>,
    ) -> Result<(), CommandError> {
        assert!(self.running.is_none(), "libraries are compiled between scripts");
        let mut started = None;
        for owner in owners {
            if !self.runtimes.get(owner).is_some_and(|runtime| runtime.is_current(libraries)) {
                let started = *started.get_or_insert_with(|| (self.clock)());
                self.update_runtime(libraries, owner, started)?;
            }
        }
        Ok(())
    }

    /// Like [`Self::prepare`] for the owners of `wanted`. Only those for whom `is_required` holds
    /// can cause an error, so that a user's slow or crashing library does not fail the commands of
    /// others.
    pub fn prepare_where_possible(
        &mut self,
        libraries: &Libraries,
        wanted: &[Library],
        is_required: impl Fn(&Owner) -> bool,
    ) -> Result<(), CommandError> {
        let owners: BTreeSet<&Owner> = wanted.iter().map(Library::owner).collect();
        let started = (self.clock)();
        self.prepare(libraries, owners.iter().copied().filter(|owner| is_required(owner)))?;
        for owner in owners {
            if !self.runtimes.get(owner).is_some_and(|runtime| runtime.is_current(libraries)) {
                // The owner's next call tries again, and reports the error.
                self.update_runtime(libraries, owner, started).ok();
            }
        }
        Ok(())
    }

    fn update_runtime(
        &mut self,
        libraries: &Libraries,
        owner: &Owner,
        started: Instant,
    ) -> Result<(), CommandError> {
        let former = self.runtimes.remove(owner);
        let mut own = libraries.iter().filter(|library| library.owner() == owner).peekable();
        if own.peek().is_none() {
            return Ok(());
        }
        let mut runtime = former.unwrap_or_else(|| self.new_runtime());
        runtime.remove_outdated(libraries);
        let mut missing: Vec<_> = own.filter(|it| runtime.compiled(it).is_none()).collect();
        let limits = self.load_limits(STORED_SLICES_MAX);
        while (self.clock)().since(started) < PREPARATION_MAX
            && let Some(library) = missing.pop()
        {
            runtime.add(library, &limits);
        }
        if runtime.has_crashed {
            return Err(runtime::FAILED.into());
        }
        let runtime = self.runtimes.entry(owner.clone()).or_insert(runtime);
        if !missing.is_empty() {
            return Err(STILL_COMPILING.into());
        }
        runtime.build_index(libraries);
        Ok(())
    }

    /// Frees the runtimes of owners who have no library left.
    pub fn remove_unused_runtimes(&mut self, libraries: &Libraries) {
        let owners: BTreeSet<_> = libraries.iter().map(Library::owner).collect();
        self.runtimes.retain(|owner, _| owners.contains(owner));
    }

    fn new_runtime(&mut self) -> Runtime {
        self.seed = self.seed.wrapping_add(1);
        Runtime::new(Interpreter::new(self.seed, self.clock.clone()))
    }

    fn load_limits(&self, slices: usize) -> LoadLimits {
        LoadLimits { clock: self.clock.clone(), settings: self.settings, slices }
    }

    fn compiled(&self, library: &Library) -> Option<&Result<Compiled, CommandError>> {
        self.runtimes.get(library.owner())?.compiled(library)
    }

    /// The functions of a library. Empty unless [`Self::prepare`] has compiled it.
    pub fn functions_of(&self, library: &Library) -> &[Rc<Function>] {
        match self.compiled(library) {
            Some(Ok(compiled)) => &compiled.functions,
            Some(Err(_)) | None => &[],
        }
    }

    /// Finds a function in the libraries of the owners whom its caller trusts.
    pub fn find_function(
        &mut self,
        libraries: &Libraries,
        trusted: &[Owner],
        name: &[u8],
    ) -> Result<Rc<Function>, CommandError> {
        for owner in trusted {
            self.prepare(libraries, [owner])?;
            if let Some(function) = self.runtimes.get(owner).and_then(|it| it.find(name)) {
                return function.clone();
            }
        }
        let mut hint = String::new();
        for library in libraries.iter() {
            if !trusted.contains(library.owner()) {
                hint = ": libraries of other users count only if an administrator has loaded them"
                    .to_owned();
            } else if let Some(Err(error)) = self.compiled(library) {
                hint = format!(": the library '{}' has failed to load: {error}", library.name());
                break;
            }
        }
        Err(format!("ERR Function not found{hint}").into())
    }

    /// Whether every function of this name has a flag. False while any library remains to be
    /// compiled.
    pub(super) fn function_has_flag(
        &self,
        libraries: &Libraries,
        name: &[u8],
        flag: fn(ScriptFlags) -> bool,
    ) -> bool {
        libraries.iter().all(|library| {
            let runtime = self.runtimes.get(library.owner()).filter(|it| it.is_current(libraries));
            runtime.is_some_and(|it| {
                it.find(name).into_iter().flatten().all(|found| flag(found.flags))
            })
        })
    }
}

/// Compiles ahead of a call.
impl Scripts {
    /// Compiles the stored libraries as far as possible, so that the flags of their functions are
    /// known.
    pub fn learn_function_flags(&mut self, libraries: &Libraries) {
        if self.settings.are_enabled && self.running.is_none() {
            let all: Vec<_> = libraries.iter().cloned().collect();
            self.prepare_where_possible(libraries, &all, |_| false)
                .expect("only a required owner causes an error");
        }
    }

    /// Compiles these stored libraries. One that fails, or crashes its interpreter, has no
    /// functions.
    fn learn_function_names(
        &mut self,
        stored: &Libraries,
        wanted: &[Library],
    ) -> Result<(), CommandError> {
        self.prepare_where_possible(stored, wanted, |_| false)?;
        let is_pending = |library: &Library| {
            self.runtimes.get(library.owner()).is_some_and(|it| it.compiled(library).is_none())
        };
        if wanted.iter().any(is_pending) { Err(STILL_COMPILING.into()) } else { Ok(()) }
    }

    /// Checks that function names stay unique while a backup's libraries are stored in this order.
    /// A server has accepted each before, so nothing else about them is an error.
    pub fn check_restored(
        &mut self,
        stored: &Libraries,
        restored: &[Library],
    ) -> Result<(), KeysRefusal> {
        if restored.is_empty() || !self.settings.are_enabled {
            return Ok(());
        }
        let all: Vec<_> = stored.iter().cloned().collect();
        self.learn_function_names(stored, &all)
            .map_err(|_| KeysRefusal::NotServing("it compiles its libraries".to_owned()))?;
        let mut defined_by = BTreeMap::new();
        for library in &all {
            let functions = self.functions_of(library).iter();
            defined_by.extend(functions.map(|it| (it.name.to_lowercase(), library.name())));
        }
        let limits = self.load_limits(STORED_SLICES_MAX);
        for library in restored {
            let name = library.name();
            defined_by.retain(|_, other| *other != name);
            let compiled =
                self.new_runtime().compile(library, Globals::All, &limits, &mut |_, _| {});
            for function in compiled.iter().flat_map(|it| &it.functions) {
                if let Some(other) = defined_by.insert(function.name.to_lowercase(), name) {
                    return Err(KeysRefusal::Failed(format!(
                        "the backup's library '{name}' defines the function {}, which '{other}' has taken",
                        function.name
                    )));
                }
            }
        }
        Ok(())
    }

    /// Checks that new libraries compile, and fit beside those that are `kept`: function names are
    /// unique, and no owner exceeds the share. They run in a scratch interpreter, so a failure
    /// leaves no trace.
    pub fn check_libraries(
        &mut self,
        stored: &Libraries,
        new: &[Library],
        kept: &[Library],
        globals: Globals,
        now: Instant,
    ) -> Result<(), CommandError> {
        self.admit(now)?;
        self.learn_function_names(stored, kept)?;
        let mut names = BTreeSet::new();
        let mut used_bytes = BTreeMap::<&Owner, usize>::new();
        for library in kept {
            let compiled = self.compiled(library).and_then(|it| it.as_ref().ok());
            *used_bytes.entry(library.owner()).or_default() +=
                compiled.map_or(library.text().len(), |compiled| compiled.bytes);
            names.extend(self.functions_of(library).iter().map(|it| it.name.to_lowercase()));
        }
        let mut scratch = self.new_runtime();
        let limits = self.load_limits(NEW_SLICES_MAX);
        let started = (limits.clock)();
        for library in new {
            if limits.settings.is_over(false, started, (limits.clock)()) {
                return Err(
                    "ERR the libraries exceed cache.script_time_limit: load them one by one".into(),
                );
            }
            shares::check_size(library.text().len())?;
            let compiled = scratch.compile(library, globals, &limits, &mut |level, line| {
                self.log.push(now, level, &line);
            })?;
            for function in &compiled.functions {
                if !names.insert(function.name.to_lowercase()) {
                    return Err(format!("ERR Function {} already exists", function.name).into());
                }
            }
            let used = used_bytes.entry(library.owner()).or_default();
            *used += compiled.bytes;
            if *used > SHARE_BYTES_MAX {
                return Err(shares::full(
                    "the libraries of this user need",
                    "remove some with FUNCTION DELETE",
                ));
            }
        }
        Ok(())
    }
}
