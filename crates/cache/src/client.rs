//! The client that sends a command, and its rights.

use crate::{arguments::Arguments, command::Command, error::CommandError, glob, reply::Protocol};
use std::sync::Arc;

/// Number of a connection of the store. A number is never used for another connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

/// Access of a command to its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Use {
    /// Values are returned or influence the reply.
    pub reads: bool,
    /// Keys or values change.
    pub writes: bool,
}

impl Use {
    /// Only reads the value.
    pub const READ: Self = Self { reads: true, writes: false };
    /// Replaces the value without reading the former one.
    pub(crate) const WRITE: Self = Self { reads: false, writes: true };
}

/// Rights of a user to keys and channels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    /// Whether the user may run every command on every key.
    pub is_administrator: bool,
    /// Patterns of keys and channels, and the allowed access to each.
    pub patterns: Vec<(Box<[u8]>, Use)>,
}

impl Rights {
    /// Returns the rights of an administrator. All users have them if no login is required.
    #[must_use]
    pub fn all() -> Arc<Self> {
        Arc::new(Self { is_administrator: true, patterns: Vec::new() })
    }

    /// Whether these rights contain every permission of `other`.
    #[must_use]
    pub fn include(&self, other: &Self) -> bool {
        self.is_administrator
            || !other.is_administrator && other.patterns.iter().all(|it| self.patterns.contains(it))
    }

    /// Checks whether the user may run a command at all.
    ///
    /// # Errors
    /// If only administrators may run it.
    pub fn check_command(&self, command: &Command) -> Result<(), CommandError> {
        if self.is_administrator || !command.needs_administrator {
            return Ok(());
        }
        let name = command.name;
        Err(CommandError::Other(format!("NOPERM only an administrator may run '{name}'").into()))
    }

    /// Checks whether the user may run a command with its keys.
    ///
    /// # Errors
    /// If only administrators may run the command, or if the rights do not cover one of its keys.
    pub fn check(&self, command: &Command, args: Arguments<'_>) -> Result<(), CommandError> {
        if self.is_administrator {
            return Ok(());
        }
        self.check_command(command)?;
        let denied = |(number, usage): &(usize, Use)| !self.allow(&args[*number], *usage);
        match command.keys_in(args).iter().find(|key| denied(key)) {
            Some((number, _)) => Err(CommandError::no_key_right(&args[*number])),
            None => Ok(()),
        }
    }

    /// Whether the user has this access to a key or channel.
    #[must_use]
    pub fn allow(&self, name: &[u8], needed: Use) -> bool {
        let covers =
            |allowed: Use| (allowed.reads || !needed.reads) && (allowed.writes || !needed.writes);
        self.is_administrator
            || self
                .patterns
                .iter()
                .any(|(pattern, allowed)| covers(*allowed) && glob::matches(pattern, name))
    }
}

/// The client that sends a command, and the conditions under which the command runs.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Connection that sent the command.
    pub client: ClientId,
    /// Protocol version for the reply.
    pub protocol: Protocol,
    /// Rights of the user. They are checked for each key when the command runs, also in transactions and scripts.
    pub rights: Arc<Rights>,
    /// Whether the command may block until a key has elements. False in transactions and scripts.
    pub may_wait: bool,
    /// Whether a script calls the command.
    pub is_script: bool,
    /// Whether the command runs even if the memory is full. True in scripts that must not stop halfway.
    pub ignores_memory_limit: bool,
    /// Whether commands leave the last access of keys as it is, see `CLIENT NO-TOUCH`.
    pub keeps_access: bool,
}

impl Caller {
    /// Creates a caller that uses RESP2 and does not block.
    #[must_use]
    pub fn new(client: ClientId, rights: Arc<Rights>) -> Self {
        Self {
            client,
            protocol: Protocol::V2,
            rights,
            may_wait: false,
            is_script: false,
            ignores_memory_limit: false,
            keeps_access: false,
        }
    }
}
