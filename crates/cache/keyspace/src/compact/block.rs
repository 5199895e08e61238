//! A short copy-on-write buffer in one allocation.

use crate::object::block_size;
use std::ops::{Deref, Range};
use triomphe::{Arc, HeaderSlice};

/// The content is preceded by its length, in this many bytes. As a field of the header, the length
/// would need padding.
const LENGTH: usize = size_of::<u16>();

/// A header and less than 64 KiB of bytes, which clones share. It fills a size class of the
/// allocator, so most changes happen in place.
#[derive(Clone, Debug)]
pub(crate) struct Block<H = ()>(Arc<HeaderSlice<H, [u8]>>);

/// Records the length of the content, and returns the room for it.
fn set_len(bytes: &mut [u8], len: usize) -> &mut [u8] {
    let len = u16::try_from(len).expect("collections leave their compact form below 64 KiB");
    let (length, content) = bytes.split_at_mut(LENGTH);
    length.copy_from_slice(&len.to_le_bytes());
    content
}

impl Block {
    /// Creates a block with the concatenation of `parts`.
    pub fn new(parts: &[&[u8]]) -> Self {
        Self::with_header((), parts)
    }
}

impl<H: Clone> Block<H> {
    /// Bytes of the reference count and the header.
    const HEAD: usize = size_of::<usize>() + size_of::<H>();

    pub fn with_header(header: H, parts: &[&[u8]]) -> Self {
        let len = parts.iter().map(|part| part.len()).sum();
        let zeros = std::iter::repeat_n(0, block_size(Self::HEAD + LENGTH + len) - Self::HEAD);
        let mut block = Arc::from_header_and_iter(header, zeros);
        let own = Arc::get_mut(&mut block).expect("a new block is not shared");
        let (content, mut start) = (set_len(&mut own.slice, len), 0);
        for part in parts {
            content[start..start + part.len()].copy_from_slice(part);
            start += part.len();
        }
        Self(block)
    }

    pub fn header(&self) -> &H {
        &self.0.header
    }

    pub fn heap_size(&self) -> usize {
        Self::HEAD + self.0.slice.len()
    }

    /// The memory that the block would take with `added` more bytes.
    pub fn heap_size_with(&self, added: usize) -> usize {
        block_size(Self::HEAD + LENGTH + self.len() + added).max(self.heap_size())
    }

    /// Replaces a range of bytes. Moves to a new allocation if the block is shared, too small, or a
    /// third empty.
    #[inline]
    pub fn splice(&mut self, range: Range<usize>, new: &[u8]) {
        let old_len = self.len();
        let len = old_len - range.len() + new.len();
        let (needed, size) = (Self::HEAD + LENGTH + len, self.heap_size());
        let fits = needed <= size && (len >= old_len || block_size(needed) * 3 > size * 2);
        if fits && let Some(own) = Arc::get_mut(&mut self.0) {
            let (content, end) = (set_len(&mut own.slice, len), range.start + new.len());
            if end != range.end {
                content.copy_within(range.end..old_len, end);
            }
            content[range.start..end].copy_from_slice(new);
        } else {
            let parts = [&self[..range.start], new, &self[range.end..]];
            *self = Self::with_header(self.header().clone(), &parts);
        }
    }

    /// Moves to a new allocation of the same size, unless a clone shares the present one.
    pub fn reallocate(&mut self) {
        if self.0.is_unique() {
            self.0 = Arc::from_header_and_slice(self.header().clone(), &self.0.slice);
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

impl<H> Deref for Block<H> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        let (length, content) = self.0.slice.split_at(LENGTH);
        &content[..u16::from_le_bytes([length[0], length[1]]).into()]
    }
}
