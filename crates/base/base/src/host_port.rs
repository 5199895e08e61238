//! Addresses of the form `HOST:PORT`, in which the host is a name or an IP address.
//!
//! These functions do not validate the host. The parsers of URLs cannot replace them: Nacos and
//! Redis also write IPv6 addresses without brackets, and Redis may leave out the host.

use alloc::{format, string::String};

/// Splits an address at its last colon, and removes the brackets of the host. `None` without a
/// valid port.
#[must_use]
pub fn split_host_port(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((bare_host(host), port.parse().ok()?))
}

/// Formats an address, with brackets around an IPv6 address. [`split_host_port`] reverses it.
#[must_use]
pub fn join_host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The host of an address, or the whole text if it has no port.
#[must_use]
pub fn host_of(address: &str) -> &str {
    split_host_port(address).map_or(address, |(host, _)| host)
}

/// Removes one pair of brackets, as in `[::1]`.
#[must_use]
pub fn bare_host(host: &str) -> &str {
    host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    // An instance can be registered with brackets, and is then another one than without them.
    #[test]
    fn address_survives_text_round_trip() {
        for (host, text) in
            [("db", "db:80"), ("", ":80"), ("::1", "[::1]:80"), ("[::1]", "[[::1]]:80")]
        {
            assert_eq!(join_host_port(host, 80), text);
            assert_eq!(split_host_port(text), Some((host, 80)));
        }
    }

    #[test]
    fn ipv6_address_needs_no_brackets() {
        assert_eq!(split_host_port("fd00::1:80"), Some(("fd00::1", 80)));
    }

    #[test]
    fn text_without_a_port_is_only_a_host() {
        for text in ["db", "db:", "db:http", "db:65536", "[::1]"] {
            assert_eq!(split_host_port(text), None, "{text}");
            assert_eq!(host_of(text), text);
        }
    }
}
