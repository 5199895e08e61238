//! The memory allocator, set up so that its housekeeping does not stall the node.

use std::{io, thread, time::Duration};

/// The `malloc` of glibc sorts up to 10 000 freed blocks in one call, which takes as long as ten steps of the node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Time between two purges. A purge returns free pages to the operating system.
const PURGE_INTERVAL: Duration = Duration::from_millis(500);
/// Age of free pages at which mimalloc purges by itself. Only reached if the purging thread does not get to run.
const FALLBACK_PURGE_DELAY_MS: std::ffi::c_long = 10_000;

/// Starts a thread that purges until the process ends.
///
/// Without it, mimalloc purges within an allocation. That thread may hold the node's lock, and an idle server would keep its free pages.
pub fn purge_in_background() -> io::Result<()> {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, FALLBACK_PURGE_DELAY_MS);
    thread::Builder::new().name("purge".to_owned()).spawn(|| {
        loop {
            thread::park_timeout(PURGE_INTERVAL);
            mimalloc::collect(true);
        }
    })?;
    Ok(())
}
