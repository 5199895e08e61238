//! The commands that a selector allows.

use super::RuleError;
use crate::command::{self, CATEGORIES, Command};
use std::fmt;

/// A set of commands, and the rules that have built it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CommandSet {
    /// One flag per command, true if the command is in the set. The index is `Command::number`.
    members: Vec<bool>,
    /// Rules such as `+get` and `-@write`, in their order. The first rule is `+@all` or `-@all`.
    rules: Vec<String>,
}

impl Default for CommandSet {
    fn default() -> Self {
        Self { members: vec![false; command::all().len()], rules: vec!["-@all".to_owned()] }
    }
}

impl CommandSet {
    /// Adds or removes commands. `target` is `@all`, `@CATEGORY`, `COMMAND` or
    /// `COMMAND|SUBCOMMAND`, in lower case.
    pub fn set(&mut self, target: &str, is_allowed: bool) -> Result<(), RuleError> {
        let is_known = match target.strip_prefix('@') {
            Some(category) => category == "all" || CATEGORIES.contains(&category),
            None => command::all().iter().any(|command| command.name == target),
        };
        if !is_known {
            return Err(unknown_target(target));
        }
        for command in command::all().iter().filter(|command| is_target(command, target)) {
            self.members[command.number] = is_allowed;
        }
        // Drops an earlier rule for the same target, so that repeated changes do not make the list
        // grow. `@all` drops all rules.
        self.rules.retain(|rule| target != "@all" && rule[1..] != *target);
        self.rules.push(format!("{}{target}", if is_allowed { '+' } else { '-' }));
        Ok(())
    }

    pub fn contains(&self, command: &Command) -> bool {
        self.members[command.number]
    }

    pub fn includes(&self, other: &Self) -> bool {
        self.members.iter().zip(&other.members).all(|(ours, theirs)| *ours || !theirs)
    }
}

impl fmt::Display for CommandSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.rules.join(" "))
    }
}

fn is_target(command: &Command, target: &str) -> bool {
    match target.strip_prefix('@') {
        Some(category) => category == "all" || command.categories.contains(&category),
        None => command.name == target || command.name.split('|').next() == Some(target),
    }
}

/// Returns the error for a target that is neither a category nor a command.
fn unknown_target(target: &str) -> RuleError {
    let name = target.split('|').next().unwrap_or(target);
    // Exactly one match means a command without subcommands, so the text after `|` was meant as its
    // first argument. A command with subcommands has several matches.
    match command::all().iter().filter(|command| is_target(command, name)).count() {
        1 if !name.starts_with('@') => RuleError::FirstArgument,
        _ => RuleError::UnknownCommand,
    }
}
