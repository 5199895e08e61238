//! Commands of Redis 7.4 that the cache refuses, with the reason and what to use instead.

use keyspace::{CommandError, command::Command};

/// Reason for refusing a `CLUSTER` command when the store is not in a cluster.
pub(super) const SINGLE_NODE: &str = "the cache has one node, which owns all slots";

/// Each entry lists commands or command groups, and the reason why they are refused. An entry for a
/// command also covers its subcommands.
const REASONS: &[(&[&str], &str)] = &[
    (&["scripting"], "scripts cannot be debugged"),
    (&["module"], "modules are not supported"),
    (&["acl|load"], "users are replicated, and have no file"),
    (&["shutdown"], "a store ends with its node"),
    (&["debug", "pfdebug", "pfselftest"], "it is not supported"),
];

/// Returns the reason for refusing a command. `REASONS` has an entry for every command that is not
/// implemented.
pub(super) fn reason(command: &Command) -> Option<&'static str> {
    let name = command.name.split('|').next().unwrap_or_default();
    let find = |wanted: &str| REASONS.iter().find(|(names, _)| names.contains(&wanted));
    find(command.name)
        .or_else(|| find(name))
        .or_else(|| find(command.group))
        .map(|(_, reason)| *reason)
}

/// Creates the error for a refused command. It begins with `ERR unknown command`, because clients
/// detect an unsupported command by these words.
pub(super) fn refuse(command: &Command) -> CommandError {
    let reason = reason(command).unwrap_or("it is not supported");
    CommandError::Other(format!("ERR unknown command '{}': {reason}", command.name).into())
}
