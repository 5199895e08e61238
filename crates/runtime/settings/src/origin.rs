//! The origin of a web page, as the settings and the header `Origin` name it.

use http::{Uri, uri::Authority};
use std::{fmt, net::IpAddr, str::FromStr};

/// Origin of a web page: scheme, host, and the port unless it is the default one (RFC 6454).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    scheme: String,
    host: String,
    port: Option<u16>,
}

impl Origin {
    /// Origin of the pages that a host serves with this scheme.
    pub fn new(scheme: &str, authority: &Authority) -> Self {
        let default_port = match scheme {
            "http" => Some(80),
            "https" => Some(443),
            _ => None,
        };
        Self {
            scheme: scheme.to_owned(),
            host: authority.host().to_ascii_lowercase(),
            port: authority.port_u16().filter(|port| Some(*port) != default_port),
        }
    }

    /// Such as `https`.
    pub fn scheme(&self) -> &str {
        &self.scheme
    }

    /// Whether the host is an IP address or `localhost`. DNS rebinding cannot affect such a host.
    pub fn is_literal(&self) -> bool {
        let bare = base::bare_host(&self.host);
        bare == "localhost" || bare.parse::<IpAddr>().is_ok()
    }
}

impl FromStr for Origin {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let uri = text.parse::<Uri>().ok();
        let bare = uri.filter(|uri| uri.path() == "/" && uri.query().is_none());
        let parts = bare.map(Uri::into_parts).and_then(|parts| parts.scheme.zip(parts.authority));
        match parts {
            Some((scheme, authority)) if !authority.as_str().contains(['@', '*']) => {
                Ok(Self::new(scheme.as_str(), &authority))
            }
            _ if text.contains('*') => Err(format!(
                "`{text}` has a wildcard, which is not supported: name every origin, as SCHEME://HOST or \
                 SCHEME://HOST:PORT"
            )),
            _ => Err(format!(
                "`{text}` is not an origin: write SCHEME://HOST or SCHEME://HOST:PORT, one for each"
            )),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme, self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_with_the_default_port_equals_one_without() {
        for (text, shown) in [
            ("https://Console.example.com", "https://console.example.com"),
            ("https://a:443/", "https://a"),
            ("http://a:443", "http://a:443"),
            ("http://[::1]:8848", "http://[::1]:8848"),
            ("chrome-extension://abc", "chrome-extension://abc"),
        ] {
            assert_eq!(text.parse::<Origin>().expect(text).to_string(), shown);
        }
        for text in ["*", "https://*", "https://*.example.com", "https://a.*.example:80"] {
            let error = text.parse::<Origin>().expect_err(text);
            assert!(error.contains("has a wildcard, which is not supported"), "{error}");
        }
        for text in ["", "null", "a.example", "a:80", "https://a/b", "https://a?b", "http://b@a"] {
            let error = text.parse::<Origin>().expect_err(text);
            assert!(error.contains("write SCHEME://HOST"), "{error}");
        }
    }
}
