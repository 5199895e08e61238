//! Selectors and their rules, as the documentation of Redis describes them for `ACL SETUSER`.

use super::commands::CommandSet;
use crate::{arguments::Arguments, client::Use, command::Command, error::CommandError, glob};
use std::{fmt, sync::LazyLock};

/// ACL rules for users who have a permission for the resource `cache/PATTERN`. The `-` rules
/// exclude commands that affect all keys or other clients. The final `+` rules allow some of those
/// commands again, because they reveal no keys or check key permissions themselves.
const ORDINARY_COMMANDS: &str = "+@all -@admin -@dangerous -randomkey -script|flush -function|flush -function|restore \
                                 +info +role +psync +replconf +sync +sort +sort_ro";

/// Further rules for users who may read all keys, and for those who may also write them. Frameworks
/// clear their caches with these commands, and queues list their workers.
const READER_COMMANDS: &str = "+keys +randomkey";
const OWNER_COMMANDS: &str = "+flushdb +flushall +swapdb +restore +config|get +client|list";
/// Further rules for users who may write no key. Function libraries are stored data.
const READ_ONLY_COMMANDS: &str = "-function|load -function|delete";

/// Reason why a rule is invalid. The texts are those of Redis, if Redis refuses the rule too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// The rule has no known form.
    #[error("Syntax error")]
    Syntax,
    /// The rule names a command or a category that does not exist.
    #[error("Unknown command or category name in ACL")]
    UnknownCommand,
    /// The rule restricts the first argument of a command, as `+select|0` does. Redis 7.0 has
    /// deprecated such rules.
    #[error("Rules for the first argument of a command are not supported: name only the command")]
    FirstArgument,
}

/// Glob patterns, each with the access that it allows.
type Patterns = Vec<(Box<str>, Use)>;

/// A set of commands, with the keys and channels that these commands may use. The default allows
/// nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selector {
    commands: CommandSet,
    keys: Patterns,
    /// Read access allows subscribing, and write access allows publishing.
    channels: Patterns,
    /// Whether `CONFIG SET notify-keyspace-events` is allowed, which Spring sends at its start.
    pub(super) selects_events: bool,
}

impl Selector {
    /// Creates the selector for a user's permissions on resources of the form `cache/PATTERN`. Each
    /// pattern applies to both keys and channels.
    #[must_use]
    pub fn for_patterns<'a>(patterns: impl IntoIterator<Item = (&'a str, Use)>) -> Self {
        static ORDINARY: LazyLock<Selector> =
            LazyLock::new(|| Selector::parse(ORDINARY_COMMANDS).expect("the rules are valid"));
        let keys: Patterns = patterns.into_iter().map(|(it, usage)| (it.into(), usage)).collect();
        let has = |needed| keys.iter().any(|(it, usage)| &**it == "*" && usage.covers(needed));
        let (reads_all, owns_all) = (has(Use::READ), has(Use::READ) && has(Use::WRITE));
        let only_reads = keys.iter().all(|(_, usage)| !usage.writes);
        let commands = ORDINARY.commands.clone();
        let mut selector =
            Self { commands, channels: keys.clone(), keys, selects_events: owns_all };
        let further = [
            reads_all.then_some(READER_COMMANDS),
            owns_all.then_some(OWNER_COMMANDS),
            only_reads.then_some(READ_ONLY_COMMANDS),
        ];
        for rule in further.into_iter().flatten().flat_map(str::split_whitespace) {
            selector.apply(rule).expect("the rules are valid");
        }
        selector
    }

    /// Parses rules that are separated by spaces. `Display` writes the same format.
    ///
    /// # Errors
    /// If a rule is invalid.
    pub fn parse(rules: &str) -> Result<Self, RuleError> {
        let mut selector = Self::default();
        rules.split_whitespace().try_for_each(|rule| selector.apply(rule))?;
        Ok(selector)
    }

    /// Applies one rule, such as `~app:*`, `%R~shared:*`, `&news`, `+get` or `-@write`.
    ///
    /// # Errors
    /// If the rule is invalid. The selector is then unchanged.
    pub fn apply(&mut self, rule: &str) -> Result<(), RuleError> {
        if rule.contains(|c: char| c.is_whitespace() || c.is_control()) {
            return Err(RuleError::Syntax);
        }
        let lower = rule.to_ascii_lowercase();
        match (lower.as_str(), rule.split_at_checked(1)) {
            ("allkeys", _) => return self.apply("~*"),
            ("allchannels", _) => return self.apply("&*"),
            ("allcommands", _) => return self.apply("+@all"),
            ("nocommands", _) => return self.apply("-@all"),
            ("resetkeys", _) => self.keys.clear(),
            ("resetchannels", _) => self.channels.clear(),
            (_, Some(("~", pattern))) => add(&mut self.keys, pattern, Use::BOTH),
            (_, Some(("&", pattern))) => add(&mut self.channels, pattern, Use::BOTH),
            (_, Some(("%", rest))) => {
                let (letters, pattern) = rest.split_once('~').ok_or(RuleError::Syntax)?;
                add(&mut self.keys, pattern, parse_access(letters)?);
            }
            (_, Some((sign @ ("+" | "-"), _))) => self.commands.set(&lower[1..], sign == "+")?,
            _ => return Err(RuleError::Syntax),
        }
        Ok(())
    }

    /// Returns the rules for commands, for keys and for channels, as `ACL GETUSER` shows them.
    #[must_use]
    pub fn rules(&self) -> [String; 3] {
        let key = |(pattern, usage): &(Box<str>, Use)| match *usage {
            Use::READ => format!("%R~{pattern}"),
            Use::WRITE => format!("%W~{pattern}"),
            _ => format!("~{pattern}"),
        };
        let keys: Vec<String> = self.keys.iter().map(key).collect();
        let channels: Vec<String> = self.channels.iter().map(|(it, _)| format!("&{it}")).collect();
        [self.commands.to_string(), keys.join(" "), channels.join(" ")]
    }

    pub(super) fn allows_command(&self, command: &Command) -> bool {
        self.commands.contains(command)
    }

    pub(super) fn allows_key(&self, key: &[u8], needed: Use) -> bool {
        allows(&self.keys, needed, |pattern| glob::matches(pattern.as_bytes(), key))
    }

    pub(super) fn reads_all_keys(&self) -> bool {
        allows(&self.keys, Use::READ, |pattern| pattern == "*")
    }

    /// Checks whether this selector allows the keys or channels in `args`.
    pub(super) fn check_arguments(
        &self,
        command: &Command,
        args: Arguments<'_>,
    ) -> Result<(), CommandError> {
        if command.group == "pubsub" {
            let denied = self.denied_channel(command, args);
            return denied.map_or(Ok(()), |channel| Err(CommandError::no_channel_right(channel)));
        }
        let mut keys = command.keys_in(args).into_iter();
        let denied = keys.find(|(number, needed)| !self.allows_key(&args[*number], *needed));
        denied.map_or(Ok(()), |(number, _)| Err(CommandError::no_key_right(&args[number])))
    }

    fn denied_channel<'a>(&self, command: &Command, args: Arguments<'a>) -> Option<&'a [u8]> {
        let is_denied = |channel: &[u8], needed| {
            !allows(&self.channels, needed, |pattern| glob::matches(pattern.as_bytes(), channel))
        };
        match command.name {
            "publish" | "spublish" => args.get(1).filter(|it| is_denied(it, Use::WRITE)),
            "subscribe" | "ssubscribe" => args.iter_from(1).find(|it| is_denied(it, Use::READ)),
            "psubscribe" => args.iter_from(1).find(|wanted| {
                !allows(&self.channels, Use::READ, |pattern| includes_pattern(pattern, wanted))
            }),
            _ => None,
        }
    }

    /// Whether this selector allows everything that `other` allows. If in doubt, the result is
    /// false.
    pub(super) fn includes(&self, other: &Self) -> bool {
        let includes = |ours: &Patterns, theirs: &Patterns| {
            theirs.iter().all(|(wanted, needed)| {
                allows(ours, *needed, |pattern| includes_pattern(pattern, wanted.as_bytes()))
            })
        };
        self.commands.includes(&other.commands)
            && includes(&self.keys, &other.keys)
            && includes(&self.channels, &other.channels)
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [commands, keys, channels] = self.rules();
        for patterns in [keys, channels].iter().filter(|it| !it.is_empty()) {
            write!(f, "{patterns} ")?;
        }
        f.write_str(&commands)
    }
}

/// Adds a pattern, or extends the access of a pattern that is already in the list.
fn add(patterns: &mut Patterns, pattern: &str, usage: Use) {
    match patterns.iter_mut().find(|(known, _)| **known == *pattern) {
        Some((_, known)) if *known != usage => *known = Use::BOTH,
        Some(_) => {}
        None => patterns.push((pattern.into(), usage)),
    }
}

/// Parses the letters between `%` and `~` in a rule for keys.
fn parse_access(letters: &str) -> Result<Use, RuleError> {
    match letters.to_ascii_uppercase().as_str() {
        "R" => Ok(Use::READ),
        "W" => Ok(Use::WRITE),
        "RW" | "WR" => Ok(Use::BOTH),
        _ => Err(RuleError::Syntax),
    }
}

fn allows(patterns: &Patterns, needed: Use, is_match: impl Fn(&str) -> bool) -> bool {
    patterns.iter().any(|(pattern, allowed)| allowed.covers(needed) && is_match(pattern))
}

/// Whether `pattern` matches every text that `wanted` matches. If in doubt, the result is false.
///
/// The check matches `pattern` against `wanted` as plain text. This is safe only if `pattern` has
/// no wildcards except `*`: `a?` matches the text `a*`, but allows fewer channels than the pattern
/// `a*`.
fn includes_pattern(pattern: &str, wanted: &[u8]) -> bool {
    // Sets (`[a-z]`) and escapes are not analysed. Everything in `wanted` from the first `[` or `\`
    // on is replaced by `*`.
    let end = wanted.iter().position(|byte| b"[\\".contains(byte));
    let widened = end.map_or(wanted.to_vec(), |end| [&wanted[..end], b"*"].concat());
    pattern.as_bytes() == wanted
        || !pattern.contains(['?', '[', '\\']) && glob::matches(pattern.as_bytes(), &widened)
}
