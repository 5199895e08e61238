//! Long strings.

use super::Value;
use crate::{object::Object, trash::Trash};
use triomphe::Arc;

/// Maximum number of bytes that are freed in one step.
const FREED_BYTES: usize = 16 * 1024 * 1024;

/// A string with an allocation of its own.
#[derive(Clone, Debug)]
pub(crate) struct Text(Arc<Vec<u8>>);

impl Text {
    /// Creates a text without copying the bytes.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(Arc::new(bytes))
    }

    /// Frees up to `FREED_BYTES` from the end of the string, and puts the rest back into the trash. This is cheap, because
    /// shrinking a large allocation does not copy it.
    pub fn free(self, trash: &mut Trash) {
        let Ok(mut bytes) = Arc::try_unwrap(self.0) else { return };
        if bytes.capacity() > FREED_BYTES {
            bytes.truncate(bytes.capacity() - FREED_BYTES);
            bytes.shrink_to_fit();
            trash.add(Value::Text(Self::new(bytes)));
        }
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
        HEAD + self.0.capacity()
    }
}
