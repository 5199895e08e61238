//! Address of a server.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    str::FromStr,
};

const PORT: u16 = 8848;

/// Address of a server, for example `http://127.0.0.1:8848`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Server {
    /// Whether the scheme is `https`.
    pub(super) uses_tls: bool,
    /// Host name, IPv4 address, or IPv6 address without brackets.
    host: String,
    port: u16,
}

impl Server {
    /// Returns the address at which to reach a server on this machine, given its listen address. An
    /// unspecified address becomes 127.0.0.1, where `[::]` listens even without IPv6.
    pub(crate) fn of_listener(text: &str) -> Result<Self, String> {
        let server: Self = text.parse()?;
        let host = match server.host.parse() {
            Ok(ip) if IpAddr::is_unspecified(&ip) => Ipv4Addr::LOCALHOST.to_string(),
            _ => server.host,
        };
        Ok(Self { host, ..server })
    }

    /// Server on this machine.
    pub(crate) fn local(port: u16) -> Self {
        Self { port, ..Self::default() }
    }

    /// Host and port to connect to.
    pub(crate) fn address(&self) -> (&str, u16) {
        (&self.host, self.port)
    }

    /// Address of the server, if it is on the loopback interface.
    pub(crate) fn loopback_address(&self) -> Option<SocketAddr> {
        let is_localhost = self.host == "localhost";
        let ip = if is_localhost { Ipv4Addr::LOCALHOST.into() } else { self.host.parse().ok()? };
        IpAddr::is_loopback(&ip).then(|| SocketAddr::new(ip, self.port))
    }

    /// Value of the `Host` header.
    pub(crate) fn authority(&self) -> String {
        base::join_host_port(&self.host, self.port)
    }
}

impl Default for Server {
    fn default() -> Self {
        Self { uses_tls: false, host: "127.0.0.1".to_owned(), port: PORT }
    }
}

impl From<SocketAddr> for Server {
    fn from(address: SocketAddr) -> Self {
        Self { uses_tls: false, host: address.ip().to_string(), port: address.port() }
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.uses_tls { "https" } else { "http" };
        write!(f, "{scheme}://{}", self.authority())
    }
}

impl FromStr for Server {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (uses_tls, rest) = match text.split_once("://") {
            None => (false, text),
            Some(("http", rest)) => (false, rest),
            Some(("https", rest)) => (true, rest),
            Some(_) => return Err("the scheme must be http or https".to_owned()),
        };
        let rest = rest.strip_suffix('/').unwrap_or(rest);
        let wrong = || {
            "it must be http://HOST:PORT or https://HOST:PORT, e.g. http://127.0.0.1:8848"
                .to_owned()
        };
        let (host, port) = http_client::parse_authority(rest, PORT).ok_or_else(wrong)?;
        Ok(Self { uses_tls, host, port })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_address_has_default_scheme_and_port() {
        for (given, expected) in [
            ("http://127.0.0.1:8848", "http://127.0.0.1:8848"),
            ("127.0.0.1", "http://127.0.0.1:8848"),
            ("host:80/", "http://host:80"),
            ("http://[::1]:9", "http://[::1]:9"),
            ("https://host", "https://host:8848"),
        ] {
            assert_eq!(
                given.parse::<Server>().map(|server| server.to_string()),
                Ok(expected.into())
            );
        }
        for wrong in [
            "",
            "https://",
            "http://http://h",
            "http://h/path",
            "http://u@h",
            "h:x",
            "h:99999",
            "ftp://h",
        ] {
            assert!(wrong.parse::<Server>().is_err(), "{wrong}");
        }
    }
    #[test]
    fn listener_on_all_addresses_is_reached_by_loopback() {
        for (listen, expected) in [
            ("0.0.0.0:9000", "http://127.0.0.1:9000"),
            ("[::]:9000", "http://127.0.0.1:9000"),
            ("10.0.0.1:8848", "http://10.0.0.1:8848"),
            ("localhost:8848", "http://localhost:8848"),
        ] {
            let server = Server::of_listener(listen).map(|server| server.to_string());
            assert_eq!(server, Ok(expected.to_owned()));
        }
        assert!(Server::of_listener("").is_err(), "a disabled listener has no address");
    }
}
