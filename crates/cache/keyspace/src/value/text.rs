//! Long strings.

use crate::object::{Object, block_size, reallocate, shared_size};
use triomphe::Arc;

/// Maximum length of a [`Text::Fixed`]. It bounds the copy that the first change makes.
const FIXED_BYTES_MAX: usize = 8 * 1024;

/// A string with an allocation of its own.
#[derive(Clone, Debug)]
pub(crate) enum Text {
    /// One allocation for the reference count and the bytes.
    Fixed(Arc<[u8]>),
    /// Two allocations, so that the string can grow in place.
    Growable(Arc<Vec<u8>>),
}

fn fixed_size(len: usize) -> usize {
    block_size(size_of::<usize>() + len)
}

fn growable_size(capacity: usize) -> usize {
    shared_size::<Vec<u8>>() + block_size(capacity)
}

impl Text {
    /// Creates a text without copying the bytes.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self::Growable(Arc::new(bytes))
    }

    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Fixed(bytes) => bytes,
            Self::Growable(bytes) => bytes,
        }
    }

    /// Moves to a new allocation of the same size, unless a clone shares the present one.
    pub fn reallocate(&mut self) {
        match self {
            Self::Fixed(bytes) if bytes.is_unique() => *bytes = Arc::from(&bytes[..]),
            Self::Fixed(_) => {}
            Self::Growable(bytes) => {
                if let Some(bytes) = Arc::get_mut(bytes) {
                    reallocate(bytes);
                }
            }
        }
    }

    /// Returns the bytes, to change them in place. Copies them first if they are fixed, or if a
    /// snapshot still refers to them.
    pub fn bytes_mut(&mut self) -> &mut Vec<u8> {
        match self {
            Self::Fixed(bytes) => {
                *self = Self::new(bytes.to_vec());
                self.bytes_mut()
            }
            Self::Growable(bytes) => Arc::make_mut(bytes),
        }
    }
}

impl Object for Text {
    fn from_bytes(bytes: &[u8]) -> Self {
        // The reference count would push a string of, say, exactly 1 KiB into the next size class.
        if bytes.len() <= FIXED_BYTES_MAX && fixed_size(bytes.len()) <= growable_size(bytes.len()) {
            Self::Fixed(bytes.into())
        } else {
            Self::new(bytes.to_vec())
        }
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        Some(self.bytes())
    }

    fn heap_size(&self) -> usize {
        match self {
            Self::Fixed(bytes) => fixed_size(bytes.len()),
            Self::Growable(bytes) => growable_size(bytes.capacity()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn change_keeps_the_bytes_and_spares_snapshots(len in 0..2 * FIXED_BYTES_MAX, added: Vec<u8>) {
            let model = vec![b'x'; len];
            let mut text = Text::from_bytes(&model);
            let snapshot = text.clone();
            text.bytes_mut().extend(&added);
            prop_assert_eq!(snapshot.bytes(), &model);
            prop_assert_eq!(text.bytes(), [model, added].concat());
        }
    }
}
