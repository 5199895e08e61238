//! Long strings.

use crate::object::{Object, block_size, reallocate, shared_size};
use std::ops::Range;
use triomphe::Arc;

/// Maximum length of a [`Text::Fixed`]. It bounds the copy that the first change makes.
const FIXED_BYTES_MAX: usize = 8 * 1024;
/// A string keeps its request only if the rest of that request is at most this long.
const WASTED_BYTES_MAX: usize = 4 * 1024;

/// A string with an allocation of its own.
#[derive(Clone, Debug)]
pub(crate) enum Text {
    /// One allocation for the reference count and the bytes.
    Fixed(Arc<[u8]>),
    /// Two allocations, so that the string can grow in place.
    Growable(Arc<Buffer>),
}

/// As large as a `Vec`. A third variant of `Text` would make every value larger.
#[derive(Clone, Debug)]
pub(crate) enum Buffer {
    Own(Vec<u8>),
    /// A part of the request in which the string has arrived.
    Received(std::sync::Arc<Vec<u8>>, Range<u32>),
}

impl Buffer {
    fn bytes(&self) -> &[u8] {
        match self {
            Self::Own(bytes) => bytes,
            Self::Received(request, range) => &request[range.start as usize..range.end as usize],
        }
    }

    fn bytes_mut(&mut self) -> &mut Vec<u8> {
        match self {
            Self::Own(bytes) => bytes,
            Self::Received(..) => {
                *self = Self::Own(self.bytes().to_vec());
                self.bytes_mut()
            }
        }
    }

    fn capacity(&self) -> usize {
        match self {
            Self::Own(bytes) => bytes.capacity(),
            Self::Received(request, _) => request.capacity(),
        }
    }
}

fn fixed_size(len: usize) -> usize {
    block_size(size_of::<usize>() + len)
}

fn growable_size(capacity: usize) -> usize {
    shared_size::<Buffer>() + block_size(capacity)
}

impl Text {
    /// Creates a text without copying the bytes.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self::Growable(Arc::new(Buffer::Own(bytes)))
    }

    /// Shares the buffer of a request, if `value` is nearly all of it.
    pub fn within(request: &std::sync::Arc<Vec<u8>>, value: &[u8]) -> Option<Self> {
        let start = value.as_ptr().addr().checked_sub(request.as_ptr().addr())?;
        let end = start + value.len();
        if end > request.len() || request.capacity() - value.len() > WASTED_BYTES_MAX {
            return None;
        }
        let range = start.try_into().ok()?..end.try_into().ok()?;
        Some(Self::Growable(Arc::new(Buffer::Received(request.clone(), range))))
    }

    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Fixed(bytes) => bytes,
            Self::Growable(buffer) => buffer.bytes(),
        }
    }

    /// Moves to a new allocation of the same size, unless a clone shares the present one.
    pub fn reallocate(&mut self) {
        match self {
            Self::Fixed(bytes) if bytes.is_unique() => *bytes = Arc::from(&bytes[..]),
            Self::Fixed(_) => {}
            Self::Growable(buffer) => {
                if let Some(Buffer::Own(bytes)) = Arc::get_mut(buffer) {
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
            Self::Growable(buffer) => Arc::make_mut(buffer).bytes_mut(),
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
            Self::Growable(buffer) => growable_size(buffer.capacity()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn string_keeps_only_a_request_that_it_fills() {
        let request = std::sync::Arc::new([&b"head"[..], &[b'x'; 2 * WASTED_BYTES_MAX]].concat());
        let text = Text::within(&request, &request[4..]).expect("it fills the request");
        assert_eq!(text.bytes().as_ptr_range(), request[4..].as_ptr_range());
        assert!(Text::within(&request, &request[..4]).is_none());
        assert!(Text::within(&request, &Vec::clone(&request)).is_none());
        assert_eq!(size_of::<Buffer>(), size_of::<Vec<u8>>());
    }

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
