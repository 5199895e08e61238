//! Function libraries as data. Like keys, they are part of snapshots, logs, backups and slot moves.
//!
//! Nothing here runs Lua. A store compiles a library when a client needs it, so no code can keep a
//! file from loading, or a replica from following its primary.

mod library;

pub use library::{Library, Owner};

use crate::{Arguments, CommandError, Keyspace, command, write_command};
use slots::SlotSet;
use std::{collections::BTreeMap, sync::Arc};

/// `OFFERLIBRARIES TEXT...` carries all libraries of the source of a slot move. It occurs only
/// between the two stores.
pub(crate) const OFFER_LIBRARIES: &[u8] = b"OFFERLIBRARIES";

/// The libraries of a store. They belong to no database, and `FLUSHALL` keeps them.
#[derive(Clone, Debug, Default)]
pub struct Libraries {
    by_name: BTreeMap<Arc<str>, Library>,
    version: u64,
}

impl Libraries {
    /// Finds a library. Names are case-sensitive.
    #[must_use]
    pub fn get(&self, name: &[u8]) -> Option<&Library> {
        self.by_name.get(str::from_utf8(name).ok()?)
    }

    /// Whether a library exists with this name, code and owner.
    #[must_use]
    pub fn contains(&self, library: &Library) -> bool {
        // Clones share their text, which then need not be read.
        let is_equal = |own: &Library| std::ptr::eq(own.text(), library.text()) || own == library;
        self.by_name.get(library.name()).is_some_and(is_equal)
    }

    /// All libraries, ordered by name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Library> + Clone {
        self.by_name.values()
    }

    /// A number that grows with each change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Appends the command that offers all libraries to the target of a slot move.
    pub fn write_offer(&self, log: &mut Vec<u8>) {
        write_command(log, [OFFER_LIBRARIES].into_iter().chain(self.iter().map(Library::text)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    pub(crate) fn insert(&mut self, library: Library) {
        self.by_name.insert(library.name().clone(), library);
        self.version += 1;
    }

    pub(crate) fn clear(&mut self) {
        self.by_name.clear();
        self.version += 1;
    }
}

impl Library {
    /// The command that stands for this library in logs and backups.
    #[must_use]
    pub fn load_command(&self) -> [&[u8]; 4] {
        [b"FUNCTION", b"LOAD", b"REPLACE", self.text()]
    }
}

impl Keyspace {
    /// The function libraries.
    #[must_use]
    pub fn libraries(&self) -> &Libraries {
        &self.libraries
    }

    /// Adds or replaces a library, and logs that.
    pub fn put_library(&mut self, library: Library) {
        self.effects.record_command(library.load_command());
        self.libraries.insert(library);
        self.changes += 1;
    }

    /// Removes the selected libraries, and logs that.
    pub fn remove_libraries(&mut self, is_selected: impl Fn(&Library) -> bool) {
        let selected = self.libraries.iter().filter(|library| is_selected(library));
        let names: Vec<_> = selected.map(|library| library.name().clone()).collect();
        for name in names {
            self.effects.record_command([&b"FUNCTION"[..], b"DELETE", name.as_bytes()]);
            self.libraries.by_name.remove(&name);
            self.libraries.version += 1;
            self.changes += 1;
        }
    }

    /// Applies a `FUNCTION` command of a log. Its writer has already checked permissions and
    /// conflicts.
    pub(crate) fn replay_function(&mut self, args: Arguments<'_>) -> Result<(), CommandError> {
        let command = command::find_for(args).filter(|command| command.accepts(args.len()));
        match command.ok_or(CommandError::Syntax)?.name {
            "function|load" => self.put_library(Library::parse(&args[args.len() - 1])?),
            "function|delete" => self.remove_libraries(|it| it.name().as_bytes() == &args[2]),
            "function|flush" => self.remove_libraries(|_| true),
            "function|restore" => {
                let libraries = Library::parse_dump(&args[2])?;
                if args.get(3).is_some_and(|policy| policy.eq_ignore_ascii_case(b"flush")) {
                    self.remove_libraries(|_| true);
                }
                for library in libraries {
                    self.put_library(library);
                }
            }
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    }

    /// Applies [`OFFER_LIBRARIES`]. A shard without slots replaces its libraries. Any other shard
    /// ignores the offer: clients send it their changes themselves, and may have reached it before
    /// the source.
    pub(crate) fn accept_libraries(&mut self, args: Arguments<'_>) -> Result<(), CommandError> {
        if self.keys.foreign != SlotSet::all() {
            return Ok(());
        }
        let offered = args.iter_from(1).map(Library::parse).collect::<Result<Vec<_>, _>>()?;
        self.remove_libraries(|_| true);
        for library in offered {
            self.put_library(library);
        }
        Ok(())
    }
}
