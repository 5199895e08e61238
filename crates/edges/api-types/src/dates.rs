//! Formats and parses wall clock times.

use std::time::{Duration, UNIX_EPOCH};

const YEAR_9999_END_MS: u64 = 253_402_300_799_999;

/// Formats a Unix time in milliseconds as RFC 3339: `2026-11-21T03:44:55.824Z`. Later times than
/// the end of the year 9999 are clamped to it.
#[must_use]
pub fn rfc3339(unix_ms: u64) -> String {
    let time = UNIX_EPOCH + Duration::from_millis(unix_ms.min(YEAR_9999_END_MS));
    humantime::format_rfc3339_millis(time).to_string()
}

/// Parses an RFC 3339 time in UTC. Returns Unix milliseconds.
pub fn parse_rfc3339(text: &str) -> Option<u64> {
    let time = humantime::parse_rfc3339(text).ok()?;
    u64::try_from(time.duration_since(UNIX_EPOCH).ok()?.as_millis()).ok()
}

/// Formats an age for people: `now`, `3 s ago`, `5 min ago`, `2 h ago`, `4 days ago`. Future times
/// are shown as `now`, because the clocks of two nodes can differ a little.
#[must_use]
pub fn ago(then_ms: u64, now_ms: u64) -> String {
    let seconds = now_ms.saturating_sub(then_ms) / 1_000;
    match seconds {
        0 => "now".to_owned(),
        1..120 => format!("{seconds} s ago"),
        120..7_200 => format!("{} min ago", seconds / 60),
        7_200..172_800 => format!("{} h ago", seconds / 3_600),
        _ => format!("{} days ago", seconds / 86_400),
    }
}

/// Formats a time and its age: `12:00:01 UTC (3 s ago)`. Includes the date if the time is more than
/// a day ago.
pub fn moment(then_ms: u64, now_ms: u64) -> String {
    let text = rfc3339(then_ms);
    let shown =
        if now_ms.saturating_sub(then_ms) < 86_400_000 { &text[11..19] } else { &text[..19] };
    format!("{} UTC ({})", shown.replace('T', " "), ago(then_ms, now_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_formatted_as_rfc3339_and_as_age() {
        assert_eq!(rfc3339(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(rfc3339(951_782_400_000), "2000-02-29T00:00:00.000Z");
        assert_eq!(rfc3339(1_795_232_695_824), "2026-11-21T03:44:55.824Z");
        assert_eq!(moment(1_795_232_695_824, 1_795_232_698_900), "03:44:55 UTC (3 s ago)");
        assert_eq!(
            moment(951_782_400_000, 951_982_400_000),
            "2000-02-29 00:00:00 UTC (2 days ago)"
        );
        assert_eq!(parse_rfc3339("2026-11-21T03:44:55.824Z"), Some(1_795_232_695_824));
        assert_eq!(parse_rfc3339("1969-11-21T03:44:55Z"), None);
        assert_eq!(rfc3339(u64::MAX), "9999-12-31T23:59:59.999Z");
        assert_eq!(ago(5_000, 4_000), "now");
        assert_eq!(ago(0, 600_000), "10 min ago");
    }
}
