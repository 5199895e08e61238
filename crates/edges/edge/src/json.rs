//! Limits on the structure of JSON from clients. They are checked before parsing, because a parsed
//! value can take a hundred times the memory of its text.

/// Maximum nesting depth of objects and arrays.
const JSON_DEPTH_MAX: usize = 64;
/// Maximum number of values. A batch of 10 000 instances may have 50 fields for each.
const JSON_VALUES_MAX: usize = 500_000;
/// Maximum number of those values that are objects or arrays.
const JSON_CONTAINERS_MAX: usize = 50_000;

/// The limit that a JSON text exceeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JsonExcess {
    /// Nested too deeply.
    #[error("more than {JSON_DEPTH_MAX} levels deep")]
    Depth,
    /// Too many values, or too many objects and arrays.
    #[error("more than {JSON_VALUES_MAX} values, or {JSON_CONTAINERS_MAX} objects and arrays")]
    Nodes,
}

/// Checks the limits. For invalid JSON the result has no meaning, but the parser rejects such input
/// anyway.
///
/// # Errors
/// The first limit that the text exceeds.
pub fn check_json(bytes: &[u8]) -> Result<(), JsonExcess> {
    // True for nearly every body, and much faster than the loop below.
    if memchr::memchr2_iter(b'{', b'[', bytes).count() <= JSON_DEPTH_MAX
        && (bytes.len() <= JSON_VALUES_MAX
            || memchr::memchr_iter(b',', bytes).count() + JSON_DEPTH_MAX < JSON_VALUES_MAX)
    {
        return Ok(());
    }
    let (mut depth, mut containers, mut commas) = (0_usize, 0, 0);
    let (mut in_string, mut escaped) = (false, false);
    for byte in bytes {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b'{' | b'[' if depth == JSON_DEPTH_MAX => return Err(JsonExcess::Depth),
            b'{' | b'[' => (depth, containers) = (depth + 1, containers + 1),
            b'}' | b']' => depth = depth.saturating_sub(1),
            b',' => commas += 1,
            _ => {}
        }
    }
    // Each value follows a comma or is the first one in its container.
    let is_within = containers <= JSON_CONTAINERS_MAX && commas + containers < JSON_VALUES_MAX;
    if is_within { Ok(()) } else { Err(JsonExcess::Nodes) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_count_only_outside_of_strings() {
        let list = |item: &str, len| format!("[{}]", vec![item; len].join(","));
        for (json, expected) in [
            (list("0", JSON_VALUES_MAX - 1), Ok(())),
            (list("0", JSON_VALUES_MAX), Err(JsonExcess::Nodes)),
            (list("{}", JSON_CONTAINERS_MAX - 1), Ok(())),
            (list("{}", JSON_CONTAINERS_MAX), Err(JsonExcess::Nodes)),
            (format!("\"\\\"{}\"", list("{}", JSON_VALUES_MAX)), Ok(())),
        ] {
            assert_eq!(check_json(json.as_bytes()), expected, "{json:.20}");
        }
    }
}
