//! Lists of strings.

use crate::{error::CommandError, sequence::Sequence};

#[derive(Clone, Debug, Default)]
pub(crate) struct List {
    pub elements: Sequence,
}

/// An end of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Left,
    Right,
}

impl Side {
    pub fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word {
            _ if word.eq_ignore_ascii_case(b"left") => Ok(Self::Left),
            _ if word.eq_ignore_ascii_case(b"right") => Ok(Self::Right),
            _ => Err(CommandError::Syntax),
        }
    }

    pub fn push_event(self) -> &'static str {
        if self == Self::Left { "lpush" } else { "rpush" }
    }

    pub fn pop_event(self) -> &'static str {
        if self == Self::Left { "lpop" } else { "rpop" }
    }

    pub fn pop_command(self) -> &'static [u8] {
        if self == Self::Left { b"LPOP" } else { b"RPOP" }
    }
}

impl List {
    pub fn len(&self) -> usize {
        self.elements.len()
    }

    pub fn heap_size(&self) -> usize {
        self.elements.heap_size()
    }

    /// Returns the element at one end.
    pub fn end(&self, side: Side) -> Option<&[u8]> {
        self.elements.get(match side {
            Side::Left => 0,
            Side::Right => self.len().checked_sub(1)?,
        })
    }

    pub fn push(&mut self, side: Side, element: &[u8]) {
        let index = if side == Side::Left { 0 } else { self.len() };
        self.elements.insert(index, element);
    }

    /// Removes up to `count` elements from one end.
    pub fn pop(&mut self, side: Side, count: usize) {
        let count = count.min(self.len());
        self.elements.remove(match side {
            Side::Left => 0..count,
            Side::Right => self.len() - count..self.len(),
        });
    }
}
