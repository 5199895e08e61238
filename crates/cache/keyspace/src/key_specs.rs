//! Finds the keys among the arguments of a command, by the key specifications of Redis.
//!
//! In `commands.tsv`, a specification is `FLAGS:`, then `BEGIN`, then `FIND`. Example:
//! `RO,access:STREAMS@1..-1/1/2`.
//!
//! - `BEGIN` locates the first argument to examine. It is either a position, or `WORD@START` for
//!   the argument after `WORD`. The search for `WORD` begins at position `START`.
//! - `FIND` is `..LAST/STEP/LIMIT` for a range of keys, or `#COUNT/FIRST/STEP` if an argument
//!   contains the number of keys.
//! - `?` means that the positions cannot be derived from the arguments.

use crate::{arguments::Arguments, client::Use};
use std::ops::Range;

/// A key specification: positions of keys, and how the command uses these keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeySpec {
    pub flags: &'static str,
    usage: Use,
    begin: Begin,
    find: Find,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Begin {
    Index(usize),
    /// The keys follow this word, such as `STREAMS`. The search for the word begins at the given
    /// argument position. A negative position counts from the end, and the search then runs
    /// backwards.
    Word(&'static str, i32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Find {
    Range { last: i32, step: usize, limit: usize },
    Count { count: usize, first: usize, step: usize },
}

impl KeySpec {
    /// Returns `None` if the positions of the keys cannot be derived from the arguments.
    pub fn parse(text: &'static str) -> Option<Self> {
        let (flags, rest) = text.split_once(':')?;
        // These two describe the specification, not a key.
        let flags = flags.trim_end_matches(",variable_flags").trim_end_matches(",incomplete");
        let has = |flag: &str| flags.split(',').any(|it| it == flag);
        let usage =
            Use { reads: has("access"), writes: has("update") || has("insert") || has("delete") };
        let at = rest.find("..").or_else(|| rest.find('#'))?;
        let (begin, find) = rest.split_at(at);
        let begin = match begin.split_once('@') {
            Some((word, start)) => Begin::Word(word, start.parse().ok()?),
            None => Begin::Index(begin.parse().ok()?),
        };
        let numbers: Vec<i32> = find
            .trim_start_matches(['.', '#'])
            .split('/')
            .map(|part| part.parse().ok())
            .collect::<Option<_>>()?;
        let &[first, second, third] = numbers.as_slice() else { return None };
        let find = if find.starts_with('#') {
            Find::Count { count: first as usize, first: second as usize, step: third as usize }
        } else {
            Find::Range { last: first, step: second as usize, limit: third as usize }
        };
        Some(Self { flags, usage, begin, find })
    }

    /// Finds the keys in `args`, and appends their positions to `keys`.
    pub fn collect(&self, args: Arguments<'_>, keys: &mut Vec<(usize, Use)>) {
        let Some(begin) = self.begin.find(args) else { return };
        let (first, end, step) = match self.find {
            Find::Range { last, step, limit } => {
                let end = match last {
                    0.. => begin + last as usize + 1,
                    // Only the first `1 / limit` of the remaining arguments are keys. For `XREAD`,
                    // that is the first half.
                    -1 if limit > 1 => begin + (args.len() - begin) / limit,
                    last => (args.len() + 1).saturating_sub(last.unsigned_abs() as usize),
                };
                (begin, end, step)
            }
            Find::Count { count, first, step } => {
                let count = args
                    .get(begin + count)
                    .and_then(crate::parse_integer)
                    .and_then(|count| usize::try_from(count).ok());
                let first = begin + first;
                let count = count.unwrap_or(0).min(args.len());
                (first, first.saturating_add(count.saturating_mul(step.max(1))), step)
            }
        };
        let numbers = (first..end.min(args.len())).step_by(step.max(1));
        keys.extend(numbers.map(|number| (number, self.usage)));
    }
}

impl Begin {
    fn find(&self, args: Arguments<'_>) -> Option<usize> {
        match *self {
            Self::Index(number) => Some(number),
            Self::Word(word, start) => {
                let is_word = |number: &usize| {
                    args.get(*number).is_some_and(|arg| arg.eq_ignore_ascii_case(word.as_bytes()))
                };
                let found = if start >= 0 {
                    (start as usize..args.len()).find(is_word)
                } else {
                    (0..=args.len().checked_sub(start.unsigned_abs() as usize)?).rev().find(is_word)
                };
                found.map(|number| number + 1)
            }
        }
    }
}

/// Returns the positions of the keys of `MIGRATE`. The key specification only searches for the word
/// `KEYS`, so it would mistake a key or a password with that text for the `KEYS` option.
#[must_use]
pub fn migrate_keys(args: Arguments<'_>) -> Range<usize> {
    let mut number = 6;
    while let Some(option) = args.get(number) {
        number += match option.to_ascii_lowercase().as_slice() {
            b"keys" if args[3].is_empty() && number + 1 < args.len() => {
                return number + 1..args.len();
            }
            b"auth" => 2,
            b"auth2" => 3,
            _ => 1,
        };
    }
    3..args.len().min(4)
}

/// Returns the key permissions that this call needs, if it needs fewer than the key specification
/// lists. For example, `SET` without `GET` or `IFEQ` needs only write access.
pub(crate) fn narrower_use(command: &str, args: Arguments<'_>) -> Option<Use> {
    let has_any = |first: usize, words: &[&[u8]]| {
        args.iter_from(first).any(|arg| words.iter().any(|word| arg.eq_ignore_ascii_case(word)))
    };
    match command {
        "set" if !has_any(3, &[b"get", b"ifeq", b"ifne", b"ifdeq", b"ifdne"]) => Some(Use::WRITE),
        "delex" if args.len() == 2 => Some(Use::WRITE),
        "bitfield" if !has_any(2, &[b"set", b"incrby"]) => Some(Use::READ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::{OwnedArguments, command};

    /// Routing takes the first argument of these commands, without reading their specifications.
    #[test]
    fn command_with_one_key_has_it_first() {
        let args: OwnedArguments = [&b"1"[..]; 8].into_iter().collect();
        for command in command::all().iter().filter(|command| command.has_one_key) {
            let keys = command.keys_in(args.borrow());
            assert!(!keys.is_empty() && keys.iter().all(|key| key.0 == 1), "{}", command.name);
        }
    }

    /// The expected keys are the replies of `COMMAND GETKEYS` in Redis.
    #[test]
    fn keys_are_found_as_in_redis() {
        for (line, expected) in [
            ("get a", "a"),
            ("mset a 1 b 2", "a b"),
            ("msetex 2 a 1 b 2 ex 9", "a b"),
            ("bitop and a b c", "a b c"),
            ("blpop a b 0", "a b"),
            ("eval script 2 a b c", "a b"),
            ("eval script -1 a", ""),
            ("eval script 9223372036854775807 a", "a"),
            ("zunionstore a 2 b c weights 1 2", "a b c"),
            ("xread count 1 streams a b 0 0", "a b"),
            ("migrate host 1 a 0 1", "a"),
            ("migrate host 1  0 1 keys a b", "a b"),
            ("migrate host 1  0 1 keys a keys b", "a keys b"),
            ("migrate host 1  0 1 auth keys keys a", "a"),
            ("sort a by b get store desc store c store d", "a d"),
            ("ping", ""),
        ] {
            let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
            let args = args.borrow();
            let command = command::find(&args[0]).expect("a known command");
            let keys: Vec<&str> = command
                .keys_in(args)
                .into_iter()
                .filter_map(|(number, _)| std::str::from_utf8(args.get(number)?).ok())
                .collect();
            assert_eq!(keys.join(" "), expected, "{line}");
        }
    }
}
