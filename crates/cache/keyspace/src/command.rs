//! The table of all commands.
//!
//! `commands.tsv` has one line for each command of Redis 7.4, and for some newer commands. The
//! columns are: name, group, number of arguments, flags, key positions, categories, tips and key
//! specifications. The table is the source for `COMMAND`, for the checks before a command runs, and
//! for the manual.

mod flags;

pub use flags::Flag;

use crate::{
    arguments::Arguments,
    call::Call,
    client::Use,
    databases::Database,
    error::CommandError,
    families,
    key_specs::{self, KeySpec},
};
pub use key_specs::migrate_keys;
use std::{collections::BTreeMap, sync::LazyLock};

const TABLE: &str = include_str!("../commands.tsv");

/// Runs a command. If it returns an error, the error replaces the reply written so far.
pub(crate) type Handler = fn(&mut Call<'_, '_>) -> Result<(), CommandError>;

/// A command or subcommand.
#[derive(Debug)]
pub struct Command {
    /// Position in [`all`].
    pub number: usize,
    /// Name in lower case. The name of a subcommand has the form `command|subcommand`.
    pub name: &'static str,
    /// Group in Redis's documentation.
    pub group: &'static str,
    /// Number of arguments including the name. A negative value `-n` means at least `n` arguments.
    pub arity: i32,
    /// Flags, as `COMMAND` shows them.
    pub flags: Vec<Flag>,
    /// The same flags, one bit each. A command in a transaction or script is asked for many.
    flag_bits: u32,
    /// Positions of the keys among the arguments.
    pub keys: KeyRange,
    /// ACL categories of the command, without the leading `@`.
    pub categories: Vec<&'static str>,
    /// Command tips, as `COMMAND` shows them.
    pub tips: Vec<&'static str>,
    key_specs: Vec<KeySpec>,
    /// Whether the command has subcommands.
    pub is_container: bool,
    /// Whether this is a subcommand, such as `config|get`. Clients send the two parts of the name
    /// as two arguments.
    pub is_subcommand: bool,
    /// Whether the command changes keys.
    pub is_write: bool,
    /// Whether the command is fast: with few arguments, it runs in about a microsecond.
    pub is_short: bool,
    /// Whether the command can increase memory use, and is therefore refused when the memory is
    /// full (flag `denyoom`).
    pub denies_oom: bool,
    /// Whether the command always has one key, which is the first argument.
    pub has_one_key: bool,
    handler: Option<Handler>,
}

/// Positions of keys among the arguments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyRange {
    /// Position of the first key, or 0 if no key has a fixed position.
    pub first: usize,
    /// Position of the last key. A negative position counts from the end: -1 is the last argument.
    pub last: i32,
    /// Distance between keys.
    pub step: usize,
}

impl Command {
    fn parse(number: usize, line: &'static str) -> Option<Self> {
        let mut columns = line.split('\t');
        let mut next = || columns.next();
        let list = |text: &'static str| -> Vec<_> {
            text.split(' ').filter(|part| *part != "-").collect()
        };
        let (name, group, arity) = (next()?, next()?, next()?.parse().ok()?);
        let flags: Vec<Flag> = list(next()?).into_iter().map(Flag::parse).collect::<Option<_>>()?;
        let keys: Vec<i32> = next()?.split(' ').filter_map(|number| number.parse().ok()).collect();
        let &[first, last, step] = keys.as_slice() else { return None };
        let categories = list(next()?);
        Some(Self {
            number,
            name,
            group,
            arity,
            keys: KeyRange { first: first as usize, last, step: step as usize },
            categories,
            tips: list(next()?),
            key_specs: list(next()?).into_iter().filter_map(KeySpec::parse).collect(),
            is_container: TABLE.contains(&format!("\n{name}|")),
            is_subcommand: name.contains('|'),
            is_write: flags.contains(&Flag::Write),
            is_short: flags.contains(&Flag::Fast) || group == "string" && name != "lcs",
            denies_oom: flags.contains(&Flag::DenyOom),
            has_one_key: keys == [1, 1, 1] && !flags.contains(&Flag::MovableKeys),
            flag_bits: flags.iter().fold(0, |bits, flag| bits | flag.bit()),
            flags,
            handler: families::handler(name),
        })
    }

    /// Whether the command has a flag.
    #[must_use]
    pub fn has(&self, flag: Flag) -> bool {
        self.flag_bits & flag.bit() != 0
    }

    /// Whether the store implements this command. Other commands, such as `WATCH`, are handled by
    /// the client's connection or are not supported.
    #[must_use]
    pub fn is_built(&self) -> bool {
        self.handler.is_some()
    }

    /// Whether the command runs a Lua script or function.
    #[must_use]
    pub fn runs_script(&self) -> bool {
        self.name.starts_with("eval") || self.name.starts_with("fcall")
    }

    /// The first key, if it has a fixed position.
    #[must_use]
    pub fn first_key<'a>(&self, args: Arguments<'a>) -> Option<&'a [u8]> {
        if self.keys.first > 0 { args.get(self.keys.first) } else { None }
    }

    /// Positions of the keys among the arguments, and how the command uses each key.
    #[must_use]
    pub fn keys_in(&self, args: Arguments<'_>) -> Vec<(usize, Use)> {
        if self.name == "migrate" {
            return migrate_keys(args).map(|number| (number, Use::BOTH)).collect();
        }
        // Unlike in Redis 7, it needs the right to write, because it takes entries from other
        // consumers.
        if self.name == "xreadgroup" {
            return families::group_read_keys(args).map(|number| (number, Use::BOTH)).collect();
        }
        // Unlike in Redis 7, they need the right to read, because they return entries.
        if ["xclaim", "xautoclaim"].contains(&self.name) && args.len() > 1 {
            return vec![(1, Use::BOTH)];
        }
        let mut keys = Vec::new();
        self.key_specs.iter().for_each(|spec| spec.collect(args, &mut keys));
        if let Some(usage) = key_specs::narrower_use(self.name, args) {
            keys.iter_mut().for_each(|key| key.1 = usage);
        }
        if self.name == "sort" {
            keys.extend(families::sort_target(args).map(|number| (number, Use::WRITE)));
        }
        keys
    }

    /// For each key of [`Self::keys_in`], the flags that Redis shows, separated by commas.
    #[must_use]
    pub fn key_flags(&self, args: Arguments<'_>) -> Vec<&'static str> {
        let mut flags = Vec::new();
        for spec in &self.key_specs {
            let mut keys = Vec::new();
            spec.collect(args, &mut keys);
            flags.resize(flags.len() + keys.len(), spec.flags);
        }
        // Only `SORT` has a key without a specification that differs from its others.
        let further = self.key_specs.first().filter(|_| self.name != "sort");
        flags.resize(self.keys_in(args).len(), further.map_or("OW,update", |spec| spec.flags));
        if let Some(usage) = key_specs::narrower_use(self.name, args) {
            flags.fill(if usage.writes { "OW,update" } else { "RO,access" });
        }
        flags
    }

    /// Whether the command accepts this number of arguments, including the name.
    #[must_use]
    pub fn accepts(&self, arguments: usize) -> bool {
        let arity = self.arity.unsigned_abs() as usize;
        if self.arity < 0 { arguments >= arity } else { arguments == arity }
    }
}

impl Call<'_, '_> {
    /// Checks whether the client may run the command, and runs it.
    pub fn run(&mut self, command: &Command) -> Result<(), CommandError> {
        let Some(handler) = command.handler else {
            return Err(CommandError::Other(
                format!("ERR unknown command '{}'", command.name).into(),
            ));
        };
        if !command.accepts(self.args.len()) {
            return Err(CommandError::Arity(command.name));
        }
        if !self.caller.rights.is_administrator {
            self.caller.rights.check(command, self.args)?;
        }
        if command.denies_oom {
            if self.caller.database != Database::FIRST {
                self.keyspace.check_other_databases()?;
            }
            self.check_growth(command)?;
        }
        self.check_repeats(command)?;
        handler(self)
    }
}

/// All commands, each followed by its subcommands.
pub fn all() -> &'static [Command] {
    static COMMANDS: LazyLock<Vec<Command>> = LazyLock::new(|| {
        let parse = |(number, line)| {
            Command::parse(number, line).expect("the table of commands is well-formed")
        };
        TABLE.lines().enumerate().map(parse).collect()
    });
    &COMMANDS
}

/// Lookup table for commands whose names have at most 16 bytes. Each name is packed into an integer
/// for fast comparison.
type ShortNames = Vec<(u128, &'static Command)>;

/// Finds a command by its name in any letter case.
pub fn find(name: &[u8]) -> Option<&'static Command> {
    static SHORT: LazyLock<ShortNames> = LazyLock::new(|| {
        let short =
            |command: &'static Command| Some((short_name(command.name.as_bytes())?, command));
        let mut names: ShortNames = all().iter().filter_map(short).collect();
        names.sort_unstable_by_key(|(name, _)| *name);
        names
    });
    static LONG: LazyLock<BTreeMap<&str, &Command>> = LazyLock::new(|| {
        all()
            .iter()
            .filter(|command| short_name(command.name.as_bytes()).is_none())
            .map(|command| (command.name, command))
            .collect()
    });
    if let Some(packed) = short_name(name) {
        let found = SHORT.binary_search_by_key(&packed, |(name, _)| *name).ok()?;
        // The packed form is padded with zeros, so it cannot tell `set` from `set\0`.
        return Some(SHORT[found].1).filter(|command| command.name.len() == name.len());
    }
    let name = std::str::from_utf8(name.get(..32.min(name.len()))?).ok()?.to_ascii_lowercase();
    LONG.get(name.as_str()).copied()
}

/// Finds the command of a request, or its subcommand if it has some.
#[must_use]
pub fn find_for(args: Arguments<'_>) -> Option<&'static Command> {
    let command = find(args.get(0)?)?;
    if command.is_container { find(&[&args[0], args.get(1)?].join(&b'|')) } else { Some(command) }
}

/// Names of all ACL categories, in the order of `ACL CAT` in Redis.
pub const CATEGORIES: [&str; 21] = [
    "keyspace",
    "read",
    "write",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "geo",
    "stream",
    "pubsub",
    "admin",
    "fast",
    "slow",
    "blocking",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
];

/// Converts a name to lower case and packs it into one integer. Returns `None` if the name has more
/// than 16 bytes.
fn short_name(name: &[u8]) -> Option<u128> {
    let mut bytes = [0; 16];
    bytes.get_mut(..name.len())?.copy_from_slice(name);
    bytes.make_ascii_lowercase();
    Some(u128::from_be_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_found_in_any_case() {
        for command in all() {
            let found = find(command.name.to_uppercase().as_bytes());
            assert_eq!(found.map(|found| found.number), Some(command.number), "{}", command.name);
        }
        assert!(find(b"nonsense").is_none());
        assert!(find(b"set\0").is_none());
        assert!(find(&[b'g'; 100]).is_none());
    }
}
