//! Long strings.

use crate::object::{Object, block_size};
use triomphe::Arc;

/// A string with an allocation of its own.
#[derive(Clone, Debug)]
pub(crate) struct Text(Arc<Vec<u8>>);

impl Text {
    /// Creates a text without copying the bytes.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(Arc::new(bytes))
    }

    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the bytes, to change them in place. Copies them first if a snapshot still refers to them.
    pub fn bytes_mut(&mut self) -> &mut Vec<u8> {
        Arc::make_mut(&mut self.0)
    }
}

impl Object for Text {
    fn from_bytes(bytes: &[u8]) -> Self {
        Self(Arc::new(bytes.to_vec()))
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        Some(&self.0)
    }

    fn heap_size(&self) -> usize {
        /// Bytes in addition to the buffer: 8 for the reference count, 24 for the `Vec` struct, and 8 of allocator overhead
        /// for each of the two allocations.
        const HEAD: usize = 8 + 24 + 16;
        HEAD + block_size(self.0.capacity())
    }
}
