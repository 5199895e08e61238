//! Frees removed values step by step, so that removing a large value does not slow down a command.

use crate::{object::Object, value::Value};

/// Values up to this size are freed at once. Larger values are freed step by step.
const AT_ONCE_BYTES: usize = 64 * 1024;
/// Size of the dummy allocation in `Trash::free`. It is large enough to bypass glibc's caches of
/// small blocks.
const UNCACHED_BYTES: usize = 4096;

/// A part of a removed value.
pub(crate) trait Part: Send {
    /// Frees a limited amount of memory, and adds the rest of this part to `trash`. Memory that a snapshot still uses is
    /// freed later, by the snapshot.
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
        // This dummy allocation makes glibc sort the blocks that were just freed. Otherwise, the freed blocks would pile up,
        // and a later command would have to wait while glibc sorts all of them.
        std::hint::black_box(Vec::<u8>::with_capacity(UNCACHED_BYTES));
    }
}
