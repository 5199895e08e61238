//! Wall time as text, in the formats that Nacos uses.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Later times are clamped to this one, because the libraries cannot format them.
const YEAR_9999_END_MS: u64 = 253_402_300_799_999;

fn system_time(unix_ms: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(unix_ms.min(YEAR_9999_END_MS))
}

/// `2026-11-21T03:44:55.824+00:00`, as in the errors of Spring, the web framework of Nacos.
pub(crate) fn iso(unix_ms: u64) -> String {
    humantime::format_rfc3339_millis(system_time(unix_ms)).to_string().replace('Z', "+00:00")
}

/// `20261121034455`, as in file names.
pub(crate) fn digits(unix_ms: u64) -> String {
    let text = humantime::format_rfc3339_seconds(system_time(unix_ms)).to_string();
    text.replace(['-', 'T', ':', 'Z'], "")
}

/// `Sat, 21 Nov 2026 03:44:53 GMT`, as in `Last-Modified` (RFC 9110 §5.6.7).
pub(crate) fn http(unix_ms: u64) -> String {
    httpdate::fmt_http_date(system_time(unix_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_match_nacos_formats() {
        for (unix_ms, iso_text, http_text) in [
            (0, "1970-01-01T00:00:00.000+00:00", "Thu, 01 Jan 1970 00:00:00 GMT"),
            (951_782_400_000, "2000-02-29T00:00:00.000+00:00", "Tue, 29 Feb 2000 00:00:00 GMT"),
            (1_795_232_693_996, "2026-11-21T03:44:53.996+00:00", "Sat, 21 Nov 2026 03:44:53 GMT"),
            (u64::MAX, "9999-12-31T23:59:59.999+00:00", "Fri, 31 Dec 9999 23:59:59 GMT"),
        ] {
            assert_eq!((iso(unix_ms).as_str(), http(unix_ms).as_str()), (iso_text, http_text));
        }
        assert_eq!(digits(1_795_232_693_996), "20261121034453");
    }
}
