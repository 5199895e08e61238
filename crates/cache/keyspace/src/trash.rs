//! Frees removed values step by step, so that removing a large value does not slow down a command.

use crate::{object::Object, value::Value};

/// Values up to this size are freed at once. Larger values are freed step by step.
const AT_ONCE_BYTES: usize = 64 * 1024;
/// Size by which keys and trash together may exceed the memory limit.
pub(crate) const OVERDRAFT_BYTES: usize = 64 << 20;

/// A part of a removed value.
pub(crate) trait Part: Send {
    /// Frees a limited amount of memory, and adds the rest of this part to `trash`. Memory that a
    /// snapshot still uses is freed later, by the snapshot.
    fn free(self: Box<Self>, trash: &mut Trash);
}

#[derive(Default)]
pub(crate) struct Trash {
    parts: Vec<Box<dyn Part>>,
    /// Size of all that was added since the trash was empty. Parts do not know their size, so it
    /// does not fall before then.
    pub bytes: usize,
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
            self.bytes += value.heap_size();
            self.add(value);
        }
    }

    /// Frees up to `count` parts.
    pub fn free(&mut self, count: usize) {
        if self.is_empty() {
            return;
        }
        // The values of a table are counted already when they are added again.
        let bytes = self.bytes;
        for _ in 0..count {
            let Some(part) = self.parts.pop() else { break };
            part.free(self);
        }
        self.bytes = if self.is_empty() { 0 } else { bytes };
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        Caller, ClientId, Keyspace, OwnedArguments, Rights, command, eviction::EvictionPolicy,
    };
    use base::{Now, Rng};

    #[test]
    fn removed_values_do_not_pile_up_within_a_turn() {
        for removal in ["del k", "flushall"] {
            let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
            keyspace.limit_memory(Some(32 << 20), EvictionPolicy::NoEviction);
            let (caller, mut most) = (Caller::new(ClientId(1), Rights::all()), 0);
            for line in ["setrange k 20000000 x", removal].repeat(8) {
                let args: OwnedArguments = line.split(' ').map(str::as_bytes).collect();
                let command = command::find(&args.borrow()[0]).expect("a command");
                let at = keyspace.locate_first(command, args.borrow());
                keyspace.run(command, args.borrow(), at, &caller, &mut Vec::new());
                most = most.max(keyspace.trash.bytes);
            }
            assert!((40 << 20..=96 << 20).contains(&most), "{removal}: {most}");
        }
    }
}
