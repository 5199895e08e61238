//! Matches the patterns of Lua 5.1 (reference manual, section 5.4.1) by backtracking.
//!
//! A pattern is interpreted while it is matched, as in Lua. So a malformed part is an error only if
//! the match reaches it.

use crate::{
    budget::Budget,
    error::{Result, raise},
    vm::{Item, Lua},
};
use std::ops::Range;

const CAPTURES_MAX: usize = 32;
/// Maximum depth of the recursion. Each capture and each item with `?`, `*`, `+` or `-` adds a
/// level.
const DEPTH_MAX: usize = 5000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Capture {
    /// Begins at this offset, and has not ended yet.
    Open(usize),
    Closed(usize, usize),
    /// `()` at this offset.
    Position(usize),
}

pub(super) struct Matcher<'m> {
    budget: &'m Budget<'m>,
    text: &'m [u8],
    pattern: &'m [u8],
    captures: Vec<Capture>,
    depth: usize,
}

/// Offset of the end of a match, or `None` if there is no match.
type End = Result<Option<usize>>;

impl<'m> Matcher<'m> {
    pub fn new(lua: &Lua<'m>, text: &'m [u8], pattern: &'m [u8]) -> Self {
        Self { budget: &lua.host().budget, text, pattern, captures: Vec::new(), depth: 0 }
    }

    /// Matches the whole pattern at one offset of the text.
    pub fn match_at(&mut self, at: usize) -> End {
        self.captures.clear();
        self.descend(at, self.pattern)
    }

    /// Finds the first match that begins at one of `starts`.
    pub fn find(&mut self, starts: Range<usize>) -> Result<Option<Range<usize>>> {
        for start in starts {
            if let Some(end) = self.match_at(start)? {
                return Ok(Some(start..end));
            }
        }
        Ok(None)
    }

    /// Number of captures in the last match.
    pub fn captures_len(&self) -> usize {
        self.captures.len()
    }

    /// A capture of the last match, from 0. In a pattern without captures, the first one is the
    /// whole match.
    pub fn capture(&self, index: usize, whole: &Range<usize>) -> Result<Item<'m>> {
        let bytes = match self.captures.get(index) {
            None if index == 0 => &self.text[whole.clone()],
            None => return raise("invalid capture index"),
            Some(Capture::Open(_)) => return raise("unfinished capture"),
            Some(Capture::Position(at)) => return Ok((at + 1).into()),
            Some(Capture::Closed(start, end)) => &self.text[*start..*end],
        };
        self.budget.spend_bytes(bytes.len())?;
        Ok(Item::Bytes(bytes))
    }

    fn descend(&mut self, at: usize, pattern: &[u8]) -> End {
        if self.depth == DEPTH_MAX {
            return raise("pattern too complex");
        }
        self.depth += 1;
        let end = self.match_rest(at, pattern);
        self.depth -= 1;
        end
    }

    fn match_rest(&mut self, mut at: usize, mut pattern: &[u8]) -> End {
        loop {
            self.budget.spend(1)?;
            let (end, rest) = match pattern {
                [] => return Ok(Some(at)),
                [b'$'] => return Ok((at == self.text.len()).then_some(at)),
                [b'(', b')', rest @ ..] => return self.open(Capture::Position(at), at, rest),
                [b'(', rest @ ..] => return self.open(Capture::Open(at), at, rest),
                [b')', rest @ ..] => return self.close(at, rest),
                [b'%', b'b', open, close, rest @ ..] => (self.balanced(at, *open, *close)?, rest),
                [b'%', b'b', ..] => return raise("unbalanced pattern"),
                [b'%', b'f', rest @ ..] => self.frontier(at, rest)?,
                [b'%', digit @ b'0'..=b'9', rest @ ..] => (self.repetition(at, *digit)?, rest),
                _ => match self.split_class(pattern)? {
                    (class, [b'*', rest @ ..]) => return self.longest(at, class, 0, rest),
                    (class, [b'+', rest @ ..]) => return self.longest(at, class, 1, rest),
                    (class, [b'-', rest @ ..]) => return self.shortest(at, class, rest),
                    (class, [b'?', rest @ ..]) => {
                        if self.has(at, class)?
                            && let Some(end) = self.descend(at + 1, rest)?
                        {
                            return Ok(Some(end));
                        }
                        (Some(at), rest)
                    }
                    (class, rest) => (self.has(at, class)?.then_some(at + 1), rest),
                },
            };
            let Some(end) = end else { return Ok(None) };
            (at, pattern) = (end, rest);
        }
    }

    /// Splits off the first class, such as `a`, `%d` or `[a-z]`.
    fn split_class<'p>(&self, pattern: &'p [u8]) -> Result<(&'p [u8], &'p [u8])> {
        let mut len = match pattern {
            [b'%'] => return raise("malformed pattern (ends with '%')"),
            [b'%', ..] => return Ok(pattern.split_at(2)),
            [b'[', b'^', ..] => 2,
            [b'[', ..] => 1,
            _ => return Ok(pattern.split_at(1)),
        };
        // The first member of a set can be `]`.
        while let Some(byte) = pattern.get(len) {
            len += if *byte == b'%' { 2 } else { 1 };
            if pattern.get(len) == Some(&b']') {
                self.budget.spend(len)?;
                return Ok(pattern.split_at(len + 1));
            }
        }
        raise("malformed pattern (missing ']')")
    }

    /// Whether the text has a byte of `class` at an offset.
    fn has(&self, at: usize, class: &[u8]) -> Result<bool> {
        self.budget.spend(class.len())?;
        Ok(self.text.get(at).is_some_and(|byte| is_in_class(*byte, class)))
    }

    /// `*` and `+`
    fn longest(&mut self, at: usize, class: &[u8], len_min: usize, rest: &[u8]) -> End {
        let mut len = 0;
        while self.has(at + len, class)? {
            len += 1;
        }
        for len in (len_min..=len).rev() {
            if let Some(end) = self.descend(at + len, rest)? {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    /// `-`
    fn shortest(&mut self, mut at: usize, class: &[u8], rest: &[u8]) -> End {
        loop {
            let end = self.descend(at, rest)?;
            if end.is_some() || !self.has(at, class)? {
                return Ok(end);
            }
            at += 1;
        }
    }

    fn open(&mut self, capture: Capture, at: usize, rest: &[u8]) -> End {
        if self.captures.len() == CAPTURES_MAX {
            return raise("too many captures");
        }
        self.captures.push(capture);
        let end = self.descend(at, rest)?;
        if end.is_none() {
            self.captures.pop();
        }
        Ok(end)
    }

    fn close(&mut self, at: usize, rest: &[u8]) -> End {
        let open = self.captures.iter().enumerate().rev().find_map(|(index, it)| match it {
            Capture::Open(start) => Some((index, *start)),
            _ => None,
        });
        let Some((index, start)) = open else { return raise("invalid pattern capture") };
        self.captures[index] = Capture::Closed(start, at);
        let end = self.descend(at, rest)?;
        if end.is_none() {
            self.captures[index] = Capture::Open(start);
        }
        Ok(end)
    }

    /// `%b()`
    fn balanced(&self, at: usize, open: u8, close: u8) -> End {
        if self.text.get(at) != Some(&open) {
            return Ok(None);
        }
        let mut depth = 1_usize;
        for (offset, byte) in self.text.iter().enumerate().skip(at + 1) {
            self.budget.spend(1)?;
            if *byte == close {
                depth -= 1;
            } else if *byte == open {
                depth += 1;
            }
            if depth == 0 {
                return Ok(Some(offset + 1));
            }
        }
        Ok(None)
    }

    /// `%f[set]`. Also returns the pattern behind the set.
    fn frontier<'p>(&self, at: usize, rest: &'p [u8]) -> Result<(Option<usize>, &'p [u8])> {
        if !rest.starts_with(b"[") {
            return raise("missing '[' after '%f' in pattern");
        }
        let (set, rest) = self.split_class(rest)?;
        let previous = at.checked_sub(1).map_or(0, |at| self.text[at]);
        let next = self.text.get(at).copied().unwrap_or(0);
        Ok(((!is_in_class(previous, set) && is_in_class(next, set)).then_some(at), rest))
    }

    /// `%1` to `%9`
    fn repetition(&self, at: usize, digit: u8) -> End {
        match digit.checked_sub(b'1').and_then(|index| self.captures.get(usize::from(index))) {
            None | Some(Capture::Open(_)) => raise("invalid capture index"),
            Some(Capture::Position(_)) => Ok(None),
            Some(Capture::Closed(start, end)) => {
                let capture = &self.text[*start..*end];
                self.budget.spend_bytes(capture.len())?;
                Ok(self.text[at..].starts_with(capture).then_some(at + capture.len()))
            }
        }
    }
}

fn is_in_class(byte: u8, class: &[u8]) -> bool {
    match class {
        [b'.'] => true,
        [b'%', letter] => is_in_named_class(byte, *letter),
        [b'[', b'^', set @ .., b']'] => !is_in_set(byte, set),
        [b'[', set @ .., b']'] => is_in_set(byte, set),
        _ => class == [byte],
    }
}

fn is_in_set(byte: u8, mut set: &[u8]) -> bool {
    loop {
        let (is_member, rest) = match set {
            [] => return false,
            // A range has taken the `%` that escaped this one. Lua then reads the closing bracket.
            [b'%'] => return byte == b']',
            [b'%', letter, rest @ ..] => (is_in_named_class(byte, *letter), rest),
            [low, b'-', high, rest @ ..] => ((*low..=*high).contains(&byte), rest),
            [member, rest @ ..] => (*member == byte, rest),
        };
        if is_member {
            return true;
        }
        set = rest;
    }
}

/// `%a`, `%d` and so on. A capital letter names the complement; any other byte stands for itself.
fn is_in_named_class(byte: u8, letter: u8) -> bool {
    let is_member = match letter.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => matches!(byte, b' ' | b'\t'..=b'\r'),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return byte == letter,
    };
    is_member == letter.is_ascii_lowercase()
}
