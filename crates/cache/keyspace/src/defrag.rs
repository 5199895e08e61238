//! Defragmentation: moves values, so that the allocator gets whole pages back.
//!
//! A page of the allocator holds blocks of one size class. When the sizes of values change, the few
//! that remain in a class keep all its pages in use. A *pass* copies each value of such classes to
//! a new block. The allocator fills some pages with the copies, and the others run empty.
//!
//! Nothing here asks the allocator or looks at an address, so all decisions are deterministic.
//! A pass changes neither the content nor the counted size of anything.

mod holes;
#[cfg(test)]
mod tests;

use crate::{Database, Keyspace, key_map::Cursor, segment::Segment, value::Value};
use base::{Duration, Instant};
use holes::{Classes, Holes};

/// A pass begins when the holes reach one in this many bytes of a database, and `HOLE_BYTES_MIN`.
const HOLE_SHARE: usize = 12;
const HOLE_BYTES_MIN: usize = 4 << 20;
/// Work is counted in copied bytes. A visit to a key or a segment counts as this many.
const VISIT_WORK: usize = 128;
/// Work of a step unless memory is scarce and commands leave new holes.
const STEP_WORK_MIN: usize = 128 * 1024;
/// A step ends with the value that takes it beyond this work.
const STEP_WORK_MAX: usize = 1024 * 1024;
/// Time between two steps of `STEP_WORK_MIN`.
const STEP_INTERVAL: Duration = Duration::from_millis(2);
/// Time after which a pass checks again whether a snapshot has released a segment.
const SNAPSHOT_WAIT: Duration = Duration::from_millis(100);

/// The holes of a database, and the pass that removes them.
#[derive(Default)]
pub(crate) struct Defrag {
    holes: Holes,
    pass: Option<Pass>,
}

/// One walk through a database. Changes between two steps can make it skip or repeat a few keys,
/// which does no harm.
#[derive(Clone, Copy, Debug)]
struct Pass {
    classes: Classes,
    cursor: Cursor,
    /// Number of the next entry in the segment at the cursor.
    entry: usize,
    /// Work that steps have taken from the backlog.
    granted: usize,
    /// Work that the current step has left.
    left: usize,
    next_step: Instant,
}

impl Defrag {
    /// Records a change of [`Value::movable_size`].
    #[inline]
    pub fn replace(&mut self, before: usize, after: usize) {
        if before != after {
            self.holes.free(before);
            self.holes.allocate(after);
        }
    }

    /// Time of the next step in a database of `heap_size` bytes.
    fn deadline(&self, heap_size: usize, is_scarce: bool, now: Instant) -> Option<Instant> {
        match &self.pass {
            Some(pass) if is_scarce && self.backlog(pass) >= STEP_WORK_MIN => Some(now),
            Some(pass) => Some(pass.next_step),
            None => {
                (self.holes.total() >= HOLE_BYTES_MIN.max(heap_size / HOLE_SHARE)).then_some(now)
            }
        }
    }

    /// Work by which a pass is behind. It should end before new holes call for the next one.
    fn backlog(&self, pass: &Pass) -> usize {
        self.holes.total().saturating_mul(HOLE_SHARE).saturating_sub(pass.granted)
    }

    /// Takes the running pass or a new one, with the work for one step.
    fn begin_step(&mut self, is_scarce: bool, now: Instant) -> Pass {
        let pass = self.pass.take().unwrap_or_else(|| Pass {
            classes: self.holes.take_classes(),
            cursor: Cursor::START,
            entry: 0,
            granted: 0,
            left: 0,
            next_step: now,
        });
        let urgent = if is_scarce { self.backlog(&pass).min(STEP_WORK_MAX) } else { 0 };
        let left = urgent.max(STEP_WORK_MIN);
        Pass { granted: pass.granted + urgent, left, next_step: now.after(STEP_INTERVAL), ..pass }
    }
}

impl Pass {
    fn spend(&mut self, work: usize) {
        self.left = self.left.saturating_sub(work);
    }

    /// Moves the values of a segment. Returns false if the step ends first.
    fn move_values(&mut self, segment: &mut Segment<Value>) -> bool {
        while self.entry < segment.len() && self.left > 0 {
            if let Some(value) = segment.object_mut(self.entry)
                && self.classes.contains(value.movable_size())
            {
                value.reallocate();
                self.spend(value.movable_size());
            }
            self.spend(VISIT_WORK);
            self.entry += 1;
        }
        self.entry >= segment.len()
    }
}

impl Keyspace {
    /// Whether a pass of defragmentation is running.
    #[must_use]
    pub fn is_defragmenting(&self) -> bool {
        self.key_maps().any(|(_, keys)| keys.defrag.pass.is_some())
    }

    /// Whether a pass must keep up with the commands, even if that slows them down.
    fn is_memory_scarce(&self) -> bool {
        self.heap_size() > self.max_memory / 4 * 3
    }

    /// Time and database of the next step.
    pub(crate) fn next_defrag(&self) -> Option<(Instant, Database)> {
        let (is_scarce, now) = (self.is_memory_scarce(), self.now.instant);
        let steps = self.key_maps().filter_map(|(database, keys)| {
            Some((keys.defrag.deadline(keys.heap_size(), is_scarce, now)?, database))
        });
        steps.min()
    }

    /// Takes one step, if one is due.
    pub(crate) fn defragment(&mut self) {
        if let Some((_, database)) = self.next_defrag().filter(|it| it.0 <= self.now.instant) {
            self.in_database(database, Self::defrag_step);
        }
    }

    fn defrag_step(&mut self) {
        let (is_scarce, now) = (self.is_memory_scarce(), self.now.instant);
        let mut pass = self.keys.defrag.begin_step(is_scarce, now);
        while pass.left > 0 {
            let Some((slot, _, next)) = self.keys.segment_from(pass.cursor) else { return };
            pass.cursor = pass.cursor.max(Cursor::slot_start(slot.into()));
            // Waits for a snapshot to release the segment, because a copy would free nothing.
            let Some(segment) = self.keys.unshared_segment(pass.cursor) else {
                pass.next_step = now.after(SNAPSHOT_WAIT);
                break;
            };
            if pass.move_values(segment) {
                pass.spend(VISIT_WORK + segment.reallocate());
                pass.cursor = next;
                pass.entry = 0;
            }
        }
        self.keys.defrag.pass = Some(pass);
    }
}
