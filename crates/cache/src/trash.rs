//! Removed values that are freed step by step, so that no command takes longer because a removed value is large.

use crate::{object::Object, value::Value};

/// Larger values are freed step by step.
const AT_ONCE_BYTES: usize = 64 * 1024;
/// Size of an allocation that glibc cannot serve from its caches of small blocks.
const UNCACHED_BYTES: usize = 4096;

/// A part of a removed value.
pub(crate) trait Part: Send {
    /// Frees a bounded part of the memory, and adds the rest to `trash`. Memory that a snapshot shares is freed with
    /// the snapshot.
    fn free(self: Box<Self>, trash: &mut Trash);
}

#[derive(Default)]
pub(crate) struct Trash {
    parts: Vec<Box<dyn Part>>,
}

impl Trash {
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    pub fn add(&mut self, part: impl Part + 'static) {
        self.parts.push(Box::new(part));
    }

    /// Frees a small value at once, and adds a large one to the trash.
    pub fn add_value(&mut self, value: Value) {
        if value.heap_size() > AT_ONCE_BYTES {
            self.add(value);
        }
    }

    /// Frees up to `count` parts.
    pub fn free(&mut self, count: usize) {
        if self.is_empty() {
            return;
        }
        for _ in 0..count {
            let Some(part) = self.parts.pop() else { break };
            part.free(self);
        }
        // glibc sorts all freed blocks during the next uncached allocation. Without this one, a later command would pay
        // for the blocks of the whole value at once.
        std::hint::black_box(Vec::<u8>::with_capacity(UNCACHED_BYTES));
    }
}
