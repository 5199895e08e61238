//! Detection of the client address behind reverse proxies: the rightmost address in the forwarding
//! header that is not a trusted proxy. Addresses to the left of it are not trustworthy, because the
//! client may have sent them.

use base::Network;
use http::{HeaderMap, HeaderName, header};
use serde::Deserialize;
use std::net::IpAddr;

/// Headers that proxies add. A request with any of them was forwarded.
static FORWARDING: [HeaderName; 5] = [
    header::FORWARDED,
    HeaderName::from_static("x-forwarded-for"),
    HeaderName::from_static("x-forwarded-host"),
    HeaderName::from_static("x-forwarded-proto"),
    HeaderName::from_static("x-real-ip"),
];

/// Header in which trusted proxies send the client address. Only the chosen header is read. A proxy
/// may pass the other header on unchanged, so a client could forge it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, clap::ValueEnum)]
pub enum ForwardedHeader {
    /// `X-Forwarded-For: client, proxy`.
    #[default]
    #[serde(rename = "X-Forwarded-For")]
    #[value(name = "X-Forwarded-For")]
    XForwardedFor,
    /// `Forwarded: for=client, for=proxy` (RFC 7239).
    #[value(name = "Forwarded")]
    Forwarded,
}

/// Trusted proxies, and the header with the client address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxies {
    /// Networks of the trusted proxies.
    pub trusted: Vec<Network>,
    /// Header in which they send the client address.
    pub header: ForwardedHeader,
    /// Whether forwarded requests are rejected. Needed if the server trusts local clients without a
    /// login, because a local proxy makes remote clients look local.
    pub reject_forwarded: bool,
}

/// Response to a rejected forwarded request.
pub const REJECTION: &str = "a proxy forwarded this request, and `trine dev` serves this machine alone, without a login: \
                                  nothing was done; `trine server --auth off` serves everybody";

impl Proxies {
    /// Client address of a forwarded request. `None` without forwarding headers, or if `remote` is
    /// neither trusted nor loopback. For an untrusted proxy on loopback, returns the proxy's own
    /// address: the request then counts as forwarded, and not as local.
    pub fn client(&self, remote: IpAddr, headers: &HeaderMap) -> Option<IpAddr> {
        let mut client = remote.to_canonical();
        let may_be_proxy = client.is_loopback() || self.trusts(client);
        if !may_be_proxy || !is_forwarded(headers) {
            return None;
        }
        let (name, parse): (_, fn(&str) -> Option<IpAddr>) = match self.header {
            ForwardedHeader::XForwardedFor => (&FORWARDING[1], address),
            ForwardedHeader::Forwarded => (&header::FORWARDED, forwarded_for),
        };
        let lines = headers.get_all(name).iter().rev();
        let elements = lines.flat_map(|line| line.to_str().unwrap_or_default().rsplit(','));
        for element in elements {
            match parse(element.trim()) {
                Some(address) if self.trusts(client) => client = address,
                _ => break,
            }
        }
        Some(client)
    }

    /// Whether to reject the request because it was forwarded.
    pub fn rejects(&self, headers: &HeaderMap) -> bool {
        self.reject_forwarded && is_forwarded(headers)
    }

    fn trusts(&self, address: IpAddr) -> bool {
        self.trusted.iter().any(|network| network.contains(address))
    }
}

fn is_forwarded(headers: &HeaderMap) -> bool {
    // Comparing the few names of a request is cheaper than five lookups, which hash their names.
    headers.keys().any(|name| FORWARDING.contains(name))
}

/// Parses an address, with or without a port.
fn address(text: &str) -> Option<IpAddr> {
    let ip = base::bare_host(text).parse::<IpAddr>().ok();
    let with_port = || text.parse::<std::net::SocketAddr>().ok().map(|address| address.ip());
    ip.or_else(with_port).map(|ip| ip.to_canonical())
}

/// Parses the address in `for=1.2.3.4;proto=https`.
fn forwarded_for(element: &str) -> Option<IpAddr> {
    let mut pairs = element.split(';').filter_map(|pair| pair.split_once('='));
    let (_, node) = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("for"))?;
    address(node.trim().trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    fn client(header: ForwardedHeader, remote: &str, lines: &[(&str, &str)]) -> Option<String> {
        let trusted = ["10.0.0.0/8", "fd00::/8"].map(|text| text.parse().expect("a network"));
        let proxies = Proxies { trusted: trusted.into(), header, reject_forwarded: false };
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            let name: HeaderName = name.parse().expect("a name");
            headers.append(name, HeaderValue::from_str(value).expect("a value"));
        }
        let remote = remote.parse().expect("an address");
        proxies.client(remote, &headers).map(|client| client.to_string())
    }

    #[test]
    fn client_is_rightmost_address_that_is_no_proxy() {
        let x = "x-forwarded-for";
        for (remote, lines, wanted) in [
            ("10.0.0.1", &[][..], None),
            ("10.0.0.1", &[(x, "8.8.8.8")], Some("8.8.8.8")),
            ("::ffff:10.0.0.1", &[(x, "8.8.8.8")], Some("8.8.8.8")),
            ("10.0.0.1", &[(x, "1.1.1.1, 8.8.8.8, 10.9.9.9")], Some("8.8.8.8")),
            ("10.0.0.1", &[(x, "1.1.1.1"), (x, "8.8.8.8:4000,fd00::7")], Some("8.8.8.8")),
            ("10.0.0.1", &[(x, "8.8.8.8, unknown, 10.9.9.9")], Some("10.9.9.9")),
            ("10.0.0.1", &[(x, "10.0.0.3, 10.0.0.2")], Some("10.0.0.3")),
            ("10.0.0.1", &[("forwarded", "for=1.1.1.1")], Some("10.0.0.1")),
            ("9.9.9.9", &[(x, "8.8.8.8")], None),
            ("127.0.0.1", &[(x, "8.8.8.8")], Some("127.0.0.1")),
            ("127.0.0.1", &[("x-real-ip", "8.8.8.8")], Some("127.0.0.1")),
            ("127.0.0.1", &[], None),
        ] {
            let found = client(ForwardedHeader::XForwardedFor, remote, lines);
            assert_eq!(found.as_deref(), wanted, "{remote} {lines:?}");
        }
    }

    #[test]
    fn forwarded_header_is_read_from_the_right() {
        for (line, wanted) in [
            ("for=1.1.1.1, for=8.8.8.8;proto=https", "8.8.8.8"),
            ("for=\"[2001:db8::1]:4711\"", "2001:db8::1"),
            ("for=\"[2001:db8::1]\"; by=x, proto=http;FOR=10.0.0.9", "2001:db8::1"),
            ("for=\"unfinished, for=8.8.8.8", "8.8.8.8"),
            ("for=_hidden", "10.0.0.1"),
        ] {
            let lines = [("x-forwarded-for", "6.6.6.6"), ("forwarded", line)];
            let found = client(ForwardedHeader::Forwarded, "10.0.0.1", &lines);
            assert_eq!(found.as_deref(), Some(wanted), "{line}");
        }
    }

    #[test]
    fn invalid_network_is_refused() {
        for text in ["", "10.0.0.0/33", "10.0.0/8", "fd00::/129", "proxy.example", "10.0.0.0/-1"] {
            let error = text.parse::<Network>().expect_err("no network");
            assert!(error.contains("write 10.0.0.0/8"), "{error}");
        }
        let all: Network = "0.0.0.0/0".parse().expect("a network");
        assert!(all.contains("8.8.8.8".parse().expect("an address")));
    }
}
