//! Log lines that tell a long start from one that hangs.

use std::{pin::pin, time::Duration};

const INTERVAL: Duration = Duration::from_secs(5);

/// Waits for a step of the start, and logs regularly how much the process has read.
pub(super) async fn log_during<T>(step: &'static str, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    loop {
        if let Ok(result) = tokio::time::timeout(INTERVAL, &mut work).await {
            return result;
        }
        tracing::info!(step, read_mib = read_bytes().map(|bytes| bytes >> 20), "still starting");
    }
}

/// Only Linux reports this.
fn read_bytes() -> Option<u64> {
    let counters = std::fs::read_to_string("/proc/self/io").ok()?;
    counters.lines().find_map(|line| line.strip_prefix("rchar: ")?.parse().ok())
}
