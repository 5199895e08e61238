//! Tells the program when to return free pages to the operating system. The program owns the
//! allocator, which all nodes of a process share.

use std::{sync::OnceLock, thread::Thread};

static THREAD: OnceLock<Thread> = OnceLock::new();

/// Names the thread to unpark while a store defragments. Only the first call has an effect.
///
/// The allocator does not reuse the pages of small blocks for large ones right away, so the process
/// grows until those pages are purged.
pub fn set_purge_thread(thread: Thread) {
    THREAD.get_or_init(|| thread);
}

/// Asks for a purge, without waiting for it.
pub(crate) fn request() {
    if let Some(thread) = THREAD.get() {
        thread.unpark();
    }
}
