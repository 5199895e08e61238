//! A short copy-on-write buffer in one allocation.

use crate::object::block_size;
use std::ops::{Deref, Range};
use triomphe::{Arc, HeaderSlice};

/// Bytes of the allocation that precede the content: the reference count and the length.
const HEAD: usize = size_of::<usize>() + size_of::<u16>();

/// Less than 64 KiB of bytes, which clones share. It fills a size class of the allocator, so most changes happen in place.
#[derive(Clone, Debug)]
pub(crate) struct Block(Arc<HeaderSlice<u16, [u8]>>);

fn capacity_for(len: usize) -> usize {
    block_size(HEAD + len) - HEAD
}

fn encode_len(len: usize) -> u16 {
    u16::try_from(len).expect("collections leave their compact form below 64 KiB")
}

impl Block {
    /// Creates a block with the concatenation of `parts`.
    pub fn new(parts: &[&[u8]]) -> Self {
        let len = parts.iter().map(|part| part.len()).sum();
        let zeros = std::iter::repeat_n(0, capacity_for(len));
        let mut block = Arc::from_header_and_iter(encode_len(len), zeros);
        let own = Arc::get_mut(&mut block).expect("a new block is not shared");
        let mut start = 0;
        for part in parts {
            own.slice[start..start + part.len()].copy_from_slice(part);
            start += part.len();
        }
        Self(block)
    }

    pub fn heap_size(&self) -> usize {
        HEAD + self.0.slice.len()
    }

    /// Replaces a range of bytes. Moves to a new allocation if the block is shared, too small, or a third empty.
    #[inline]
    pub fn splice(&mut self, range: Range<usize>, new: &[u8]) {
        let (old_len, capacity) = (self.len(), self.0.slice.len());
        let len = old_len - range.len() + new.len();
        let fits = len <= capacity && (len >= old_len || capacity_for(len) * 3 > capacity * 2);
        if fits && let Some(own) = Arc::get_mut(&mut self.0) {
            let end = range.start + new.len();
            if end != range.end {
                own.slice.copy_within(range.end..old_len, end);
            }
            own.slice[range.start..end].copy_from_slice(new);
            own.header = encode_len(len);
        } else {
            *self = Self::new(&[&self[..range.start], new, &self[range.end..]]);
        }
    }

    pub fn insert(&mut self, at: usize, new: &[u8]) {
        self.splice(at..at, new);
    }

    pub fn remove(&mut self, range: Range<usize>) {
        self.splice(range, &[]);
    }

    #[inline]
    pub fn overwrite(&mut self, at: usize, new: &[u8]) {
        self.splice(at..at + new.len(), new);
    }
}

impl Deref for Block {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0.slice[..usize::from(self.0.header)]
    }
}
