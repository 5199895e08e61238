//! The wall clock of the machine that runs the command.

use std::time::{SystemTime, UNIX_EPOCH};

/// Time in milliseconds since 1970.
#[allow(clippy::disallowed_methods)] // no simulation replays this command
pub(crate) fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX)
}
