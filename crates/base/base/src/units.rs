//! Durations and sizes as operators write them in settings and on the command line: a whole number
//! and a unit.

use core::time::Duration;

const TIME_UNITS_MS: &[(&str, u64)] =
    &[("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
const SIZE_UNITS: &[(&str, u64)] =
    &[("B", 1), ("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30)];

/// Parses `500ms`, `10s`, `2m`, `1h`, `30d` or `0`. `None` for other text, and beyond `u64::MAX`
/// milliseconds.
#[must_use]
pub fn parse_duration(text: &str) -> Option<Duration> {
    parse(text, TIME_UNITS_MS).map(Duration::from_millis)
}

/// Parses `10B`, `64KiB`, `512MiB`, `2GiB` or `0` into bytes. `None` for other text, and on
/// overflow.
#[must_use]
pub fn parse_size(text: &str) -> Option<u64> {
    parse(text, SIZE_UNITS)
}

fn parse(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    if text == "0" {
        return Some(0);
    }
    units.iter().find_map(|(unit, factor)| {
        text.strip_suffix(unit)?.parse::<u64>().ok()?.checked_mul(*factor)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_zero_needs_no_unit() {
        let expected = [0, 5, 5_000, 300_000].map(|ms| Some(Duration::from_millis(ms)));
        assert_eq!(["0", "5ms", "5s", "5m"].map(parse_duration), expected);
        assert_eq!(["0", "5B", "5KiB"].map(parse_size), [0, 5, 5120].map(Some));
        for text in
            ["", "5", "s", "-5s", "1.5s", "5 s", "5MB", "99999999999GiB", "999999999999999d"]
        {
            assert_eq!((parse_duration(text), parse_size(text)), (None, None), "{text}");
        }
    }
}
