//! The limits that reject a transaction as a whole, before its first command runs.

use crate::{session::Transaction, state::StoreState};
use keyspace::{Arguments, CommandError, Database, Forecast, command::Command};

/// Whether a command runs a script that may write.
fn is_writing_script(command: &Command, args: Arguments<'_>, state: &StoreState) -> bool {
    command.runs_script()
        && !command.name.ends_with("_ro")
        && !state.scripts.only_reads(command, args, state.keyspace.libraries())
}

impl Transaction {
    /// Checks that all commands can run, and evicts keys to make room for them.
    pub fn admit(&self, database: Database, state: &mut StoreState) -> Result<(), CommandError> {
        if self.iter().any(|(command, _)| command.runs_script()) {
            state.scripts.admit(state.now.instant)?;
        }
        if state.keyspace.is_out_of_memory() && self.iter().any(|(it, _)| it.name == "fcall") {
            state.scripts.learn_function_flags(state.keyspace.libraries());
        }
        let scripts =
            if self.may_overdraw(state) { self.growing_scripts(state) } else { Vec::new() };
        if !scripts.is_empty() || self.iter().any(|(command, _)| command.denies_oom) {
            state.persistence.check_space()?;
        }
        if self.may_overdraw(state)
            && self.iter().any(|(it, args)| is_writing_script(it, args, state))
        {
            state.persistence.check_overdraft()?;
        }
        let mut forecast = Forecast::new(&mut state.keyspace, database);
        for args in scripts {
            forecast.add_arguments(args);
        }
        for (command, args) in self.iter() {
            forecast.add(command, args)?;
        }
        forecast.make_room()
    }

    /// Whether the commands may exceed the memory limit once they are admitted. A script that is
    /// the only writer does not need that. It is checked at its first write, so it can still read
    /// and delete keys in a full store.
    pub(super) fn may_overdraw(&self, state: &StoreState) -> bool {
        self.iter().any(|(command, _)| command.is_write)
            || self.iter().filter(|(it, args)| is_writing_script(it, *args, state)).count() > 1
    }

    /// The arguments of the scripts that may need memory, and do not have the flag `allow-oom`.
    fn growing_scripts(&self, state: &StoreState) -> Vec<Arguments<'_>> {
        let libraries = state.keyspace.libraries();
        self.iter()
            .filter(|(command, args)| is_writing_script(command, *args, state))
            .filter(|(command, args)| {
                !state.scripts.has_flag(command, *args, libraries, |it| it.ignores_memory_limit)
            })
            .map(|(_, args)| args)
            .collect()
    }

    fn iter(&self) -> impl Iterator<Item = (&'static Command, Arguments<'_>)> {
        self.commands.iter().map(|(command, args)| (*command, args.borrow()))
    }
}
