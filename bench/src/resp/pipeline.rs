//! Commands that are sent together, and the replies that they must get.

use super::bulk_string;
use std::{fmt::Display, ops::RangeInclusive};

/// What a correct reply looks like.
#[derive(Debug)]
pub(crate) enum Expected {
    Exactly(String),
    /// The lines of this reply in any order, for the members of sets and hashes.
    Unordered(String),
    /// A reply whose rest depends on other clients, or on the server's clock.
    StartsWith(String),
    Between(RangeInclusive<u64>),
}

/// An array of bulk strings.
pub(crate) fn array(items: impl IntoIterator<Item = impl Display>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| bulk_string(&item.to_string())).collect();
    format!("*{}\r\n{}", items.len(), items.concat())
}

impl Expected {
    pub(crate) fn ok() -> Self {
        Self::Exactly("+OK\r\n".to_owned())
    }

    pub(crate) fn integer(value: u64) -> Self {
        Self::Exactly(format!(":{value}\r\n"))
    }

    pub(crate) fn positive() -> Self {
        Self::Between(1..=u64::MAX)
    }

    pub(crate) fn string(value: impl Display) -> Self {
        Self::Exactly(bulk_string(&value.to_string()))
    }

    pub(crate) fn list(items: impl IntoIterator<Item = impl Display>) -> Self {
        Self::Exactly(array(items))
    }

    pub(crate) fn set(items: impl IntoIterator<Item = impl Display>) -> Self {
        Self::Unordered(array(items))
    }

    pub(super) fn matches(&self, reply: &[u8]) -> bool {
        match self {
            Self::Exactly(text) => reply == text.as_bytes(),
            Self::Unordered(text) => sorted_lines(reply) == sorted_lines(text.as_bytes()),
            Self::StartsWith(text) => reply.starts_with(text.as_bytes()),
            Self::Between(range) => {
                reply.strip_prefix(b":").and_then(number).is_some_and(|it| range.contains(&it))
            }
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Exactly(text) | Self::Unordered(text) | Self::StartsWith(text) => text.len(),
            Self::Between(_) => 0,
        }
    }
}

fn sorted_lines(reply: &[u8]) -> Vec<&[u8]> {
    let mut lines: Vec<_> = reply.split(|byte| *byte == b'\n').collect();
    lines.sort_unstable();
    lines
}

fn number(line: &[u8]) -> Option<u64> {
    str::from_utf8(line).ok()?.trim_end().parse().ok()
}

/// Length of the first RESP2 reply in `input`, or `None` if it is incomplete.
pub(super) fn reply_length(input: &[u8]) -> Option<usize> {
    let mut length = 0;
    let mut missing_values = 1;
    while missing_values > 0 {
        let rest = input.get(length..)?;
        let line = &rest[..=rest.iter().position(|byte| *byte == b'\n')?];
        length += line.len();
        missing_values -= 1;
        match (line[0], number(&line[1..])) {
            (b'$', Some(bytes)) => length += bytes as usize + 2,
            (b'*', Some(items)) => missing_values += items,
            _ => {}
        }
    }
    (length <= input.len()).then_some(length)
}

/// Encoded commands, each with its expected reply.
#[derive(Default)]
pub(crate) struct Pipeline {
    pub(super) request: String,
    pub(super) replies: Vec<Expected>,
    bytes: usize,
}

impl Pipeline {
    /// Adds a command whose arguments are separated by spaces.
    pub(crate) fn push(&mut self, command: &str, reply: Expected) {
        self.push_words(command.split(' '), reply);
    }

    pub(crate) fn push_words<'a>(
        &mut self,
        words: impl IntoIterator<Item = &'a str>,
        reply: Expected,
    ) {
        let command = array(words);
        self.bytes += command.len() + reply.bytes();
        self.request += &command;
        self.replies.push(reply);
    }

    /// Size of the commands and their expected replies.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reply_is_complete_only_with_its_last_byte() {
        for reply in ["+OK\r\n", "$-1\r\n", "*0\r\n", "*2\r\n*1\r\n:7\r\n$4\r\n*1\r\n\r\n"] {
            let input = format!("{reply}:1\r\n");
            for end in 0..=input.len() {
                let expected = (end >= reply.len()).then_some(reply.len());
                assert_eq!(reply_length(&input.as_bytes()[..end]), expected, "{reply:?}, {end}");
            }
        }
    }

    #[test]
    fn wrong_reply_does_not_match() {
        for (expected, right, wrong) in [
            (Expected::list([1, 2]), array([1, 2]), array([2, 1])),
            (Expected::set([1, 2]), array([2, 1]), array([1, 1])),
            (Expected::positive(), ":3\r\n".into(), ":0\r\n".into()),
            (Expected::StartsWith("*1\r\n".into()), array([1]), array([1, 2])),
        ] {
            assert!(expected.matches(right.as_bytes()), "{expected:?}");
            assert!(!expected.matches(wrong.as_bytes()), "{expected:?}");
            assert!(!expected.matches(b"-ERR 1\r\n"), "{expected:?}");
        }
    }
}
