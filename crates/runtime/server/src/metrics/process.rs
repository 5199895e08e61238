//! Metrics of this process, as reported by Linux. They are missing on other systems.

use super::page::Page;
use std::{
    fs,
    path::Path,
    sync::LazyLock,
    time::{Duration, SystemTime},
};

/// Length of a clock tick in `/proc` on all supported Linux systems.
const TICK_MS: u64 = 10;

/// Start of the process, as Unix time in seconds. The first access sets it.
static START_TIME: LazyLock<f64> = LazyLock::new(|| {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    since.map_or(0.0, |since| since.as_secs_f64())
});

/// Sets `START_TIME`. Called when a server starts.
pub(crate) fn record_start() {
    LazyLock::force(&START_TIME);
}

pub(crate) fn write(page: &mut Page) {
    let start = page.gauge("process_start_time_seconds", "Unix time of the start of the process");
    start.set(*START_TIME);
    if let Some((user_time, system_time, threads)) = stat("/proc/self/stat") {
        let cpu_seconds = (user_time + system_time).as_secs_f64();
        page.counter("process_cpu_seconds", "CPU time, user and system").set(cpu_seconds);
        page.gauge("process_threads", "Threads").set(threads);
    }
    if let Some((virtual_bytes, resident_bytes)) = memory() {
        page.gauge("process_virtual_memory_bytes", "Size of the address space").set(virtual_bytes);
        page.gauge("process_resident_memory_bytes", "Size of the resident memory")
            .set(resident_bytes);
    }
    if let Ok(entries) = fs::read_dir("/proc/self/fd") {
        page.gauge("process_open_fds", "Open files and sockets").set(entries.count());
    }
    if let Some(files) = settings::open_files_limit() {
        page.gauge("process_max_fds", "Maximum number of open files and sockets").set(files);
    }
}

/// User and system CPU time of the calling thread.
pub(crate) fn thread_cpu_times() -> Option<(Duration, Duration)> {
    stat("/proc/thread-self/stat").map(|(user_time, system_time, _)| (user_time, system_time))
}

/// User CPU time, system CPU time and number of threads, from a `stat` file.
fn stat(path: &str) -> Option<(Duration, Duration, u64)> {
    let text = fs::read_to_string(Path::new(path)).ok()?;
    // Skips the process name, which is in parentheses and may contain spaces.
    let fields: Vec<&str> = text.rsplit_once(')')?.1.split_whitespace().collect();
    let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
    let time = |at| Some(Duration::from_millis(number(at)? * TICK_MS));
    // These are fields 14, 15 and 20 of proc(5), because `fields` starts at field 3.
    Some((time(11)?, time(12)?, number(17)?))
}

/// Size of the resident memory, in bytes.
pub(crate) fn resident_bytes() -> Option<u64> {
    memory().map(|(_, resident_bytes)| resident_bytes)
}

/// Sizes of the address space and of the resident memory, in bytes.
fn memory() -> Option<(u64, u64)> {
    // Reads `status`, which has the sizes in KiB. `statm` counts pages, and the page size differs
    // between ARM kernels.
    let text = fs::read_to_string(Path::new("/proc/self/status")).ok()?;
    let bytes = |field: &str| {
        let line = text.lines().find_map(|line| line.strip_prefix(field))?;
        Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
    };
    Some((bytes("VmSize:")?, bytes("VmRSS:")?))
}
