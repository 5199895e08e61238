//! The memory allocator, set up so that its housekeeping does not stall the node.

use std::{ffi::c_long, io, thread, time::Duration};

/// The `malloc` of glibc sorts up to 10 000 freed blocks in one call, which takes as long as ten
/// steps of the node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Time between two purges. A purge returns free pages to the operating system.
const PURGE_INTERVAL: Duration = Duration::from_millis(500);
/// Shortest time between two purges, while a store asks for them.
const PURGE_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// Age of free pages at which mimalloc purges by itself. Only reached if the purging thread does
/// not get to run.
const FALLBACK_PURGE_DELAY_MS: c_long = 10_000;
/// Larger blocks get a mapping of their own, which grows without a copy. Otherwise, an `APPEND` to
/// a large string would stall its store.
const ARENA_BLOCK_KIB_MAX: c_long = 16 * 1024;
/// A thread takes back a page that it has once filled only while it owns at most this many of the
/// size class. The purging thread cannot release the pages of another thread, and an idle owner
/// never does, even if other threads have freed all their blocks.
const RECLAIMED_PAGES_MAX: c_long = 8;

/// Sets the options for a server, and starts a thread that purges until the process ends.
///
/// Without that thread, mimalloc would purge within an allocation, perhaps under the node's lock,
/// and an idle server would keep its free pages.
pub fn set_up() -> io::Result<()> {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_max_object_size, ARENA_BLOCK_KIB_MAX);
    mimalloc::option_set(mimalloc::sys::mi_option_remap_threshold, ARENA_BLOCK_KIB_MAX);
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, FALLBACK_PURGE_DELAY_MS);
    mimalloc::option_set(mimalloc::sys::mi_option_page_max_reclaim, RECLAIMED_PAGES_MAX);
    // Nobody reads the statistics, and merging them takes longer than a step of the node.
    mimalloc::option_set(mimalloc::sys::mi_option_stats_merge_on_collect, 0);
    mimalloc::option_set(mimalloc::sys::mi_option_stats_merge_threshold, 0);
    let purger = thread::Builder::new().name("purge".to_owned()).spawn(purge_forever)?;
    server::set_purge_thread(purger.thread().clone());
    Ok(())
}

#[expect(clippy::disallowed_methods, reason = "the sleep limits the rate of purges")]
fn purge_forever() {
    loop {
        thread::park_timeout(PURGE_INTERVAL);
        mimalloc::collect(true);
        thread::sleep(PURGE_INTERVAL_MIN);
    }
}
