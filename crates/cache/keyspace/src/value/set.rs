//! Sets of strings.

use super::Dictionary;
use crate::object::Object;

/// Placeholder for the value of an element, because members of sets have no values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Nothing;

impl Object for Nothing {
    fn from_bytes(_: &[u8]) -> Self {
        Self
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        Some(&[])
    }

    fn heap_size(&self) -> usize {
        0
    }
}

/// The members of a set.
pub(crate) type Set = Dictionary<Nothing>;
