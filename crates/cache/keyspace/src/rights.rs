//! Rights of a user to commands, keys and channels, modelled on the access control lists (ACL) of
//! Redis 7.0.

mod commands;
mod selector;
#[cfg(test)]
mod tests;

pub use selector::{RuleError, Selector};

use crate::{
    arguments::Arguments,
    client::Use,
    command::{self, Command, Flag},
    error::CommandError,
};
use std::sync::Arc;

/// Commands that only an administrator may run, even if the user's ACL rules allow them. These
/// commands could expose other accounts, and the same accounts give access to the registry and the
/// config center.
///
/// `MONITOR` shows the data of all users. The `ACL` commands read or change accounts. The other
/// commands can make the store connect to a new primary. The store would send that primary the
/// password of the replication account (setting `primary_user`).
const ADMINISTRATOR_COMMANDS: [&str; 13] = [
    "failover",
    "acl|log",
    "monitor",
    "acl|deluser",
    "acl|dryrun",
    "acl|getuser",
    "acl|list",
    "acl|setuser",
    "acl|users",
    "replicaof",
    "slaveof",
    "cluster|meet",
    "cluster|replicate",
];

/// Rights of a user. The default allows only the commands that need no login, such as `AUTH`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    /// Name of the user, for error messages.
    pub user: Box<str>,
    /// Whether the user may run every command on every key.
    pub is_administrator: bool,
    /// Sets of ACL rules. A command may run if a single selector allows the command and every key
    /// or channel that it uses.
    pub selectors: Vec<Selector>,
}

impl From<Selector> for Rights {
    fn from(selector: Selector) -> Self {
        Self { selectors: vec![selector], ..Self::default() }
    }
}

impl Rights {
    /// Returns the rights of an administrator. Clients have them if no login is required.
    #[must_use]
    pub fn all() -> Arc<Self> {
        Arc::new(Self { is_administrator: true, ..Self::default() })
    }

    /// Whether these rights contain every permission of `other`.
    #[must_use]
    pub fn include(&self, other: &Self) -> bool {
        let is_included = |theirs| self.selectors.iter().any(|ours| ours.includes(theirs));
        self.is_administrator || !other.is_administrator && other.selectors.iter().all(is_included)
    }

    /// Checks whether the user may run a command with its keys or channels.
    ///
    /// # Errors
    /// `NOPERM` with the command, key or channel that the user may not use.
    pub fn check(&self, command: &Command, args: Arguments<'_>) -> Result<(), CommandError> {
        if self.is_administrator {
            return Ok(());
        }
        if ADMINISTRATOR_COMMANDS.contains(&command.name) {
            let text =
                format!("NOPERM only a user with the role ROLE_ADMIN may run '{}'", command.name);
            return Err(CommandError::Other(text.into()));
        }
        let selects_events = command.name == "config|set"
            && args.len() == 4
            && args[2].eq_ignore_ascii_case(b"notify-keyspace-events");
        if selects_events && self.selectors.iter().any(|it| it.selects_events) {
            return Ok(());
        }
        let mut denial = None;
        for selector in self.selectors.iter().filter(|it| it.allows_command(command)) {
            match selector.check_arguments(command, args) {
                Ok(()) => return Ok(()),
                Err(error) => denial = Some(error),
            }
        }
        if command.has(Flag::NoAuth) {
            return Ok(());
        }
        Err(denial.unwrap_or_else(|| CommandError::no_command_right(&self.user, command.name)))
    }

    /// Whether the user has the `needed` access to a key. The rules for commands are not checked.
    #[must_use]
    pub fn allow(&self, key: &[u8], needed: Use) -> bool {
        self.is_administrator || self.selectors.iter().any(|it| it.allows_key(key, needed))
    }

    /// Whether the user may run `command` with read access to every key.
    #[must_use]
    pub fn allow_reading_all_keys(&self, command: &[u8]) -> bool {
        let allows = |command| {
            self.selectors.iter().any(|it| it.allows_command(command) && it.reads_all_keys())
        };
        self.is_administrator || command::find(command).is_some_and(allows)
    }
}
