//! Address of a Nacos server.

use std::{fmt, str::FromStr};

const PORT: u16 = 8848;
const CONTEXT: &str = "/nacos";

/// Address of a Nacos server: `nacos://USER@HOST:PORT/CONTEXT`. Only the host is required.
/// `nacos://HOST//` addresses a server without a context path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// User to log in with.
    pub user: Option<String>,
    /// Host name, IPv4 address, or IPv6 address without brackets.
    pub(super) host: String,
    pub(super) port: u16,
    /// Context path, the prefix of every request path; `/nacos` by default. Empty if the server has
    /// none.
    pub(super) context: String,
}

impl Address {
    /// Value of the `Host` header.
    pub(super) fn authority(&self) -> String {
        base::join_host_port(&self.host, self.port)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "nacos://{}", self.authority())
    }
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong =
            || "it must be nacos://USER@HOST:PORT, e.g. nacos://nacos@10.0.0.1:8848".to_owned();
        let rest = text.strip_prefix("nacos://").ok_or_else(wrong)?;
        let (authority, context) = match rest.split_once('/') {
            None | Some((_, "")) => (rest.trim_end_matches('/'), CONTEXT.to_owned()),
            Some((authority, "/")) => (authority, String::new()),
            Some((authority, path)) => (authority, format!("/{}", path.trim_end_matches('/'))),
        };
        let (user, location) = match authority.rsplit_once('@') {
            Some((user, _)) if user.contains(':') => {
                return Err(
                    "leave out the password: other users of this machine could see it".to_owned()
                );
            }
            Some((user, location)) => (Some(user.to_owned()), location),
            None => (None, authority),
        };
        let (host, port) = http_client::parse_authority(location, PORT).ok_or_else(wrong)?;
        if user.as_deref() == Some("") || context.contains(['?', '#', ' ']) {
            return Err(wrong());
        }
        Ok(Self { user, host, port, context })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_has_default_port_and_context() {
        let address: Address = "nacos://10.0.0.1".parse().expect("valid");
        assert_eq!((address.port, &*address.context, address.user), (8848, "/nacos", None));
        let address: Address = "nacos://dev@[::1]:80/cfg/".parse().expect("valid");
        assert_eq!((address.port, &*address.context, &*address.host), (80, "/cfg", "::1"));
        assert_eq!(address.user.as_deref(), Some("dev"));
        assert_eq!(address.to_string(), "nacos://[::1]:80");
        assert_eq!("nacos://h//".parse::<Address>().expect("valid").context, "");
    }

    #[test]
    fn address_with_password_or_without_scheme_is_rejected() {
        for wrong in ["10.0.0.1:8848", "nacos://", "nacos://a:b@h", "nacos://h:x", "nacos://@h"] {
            assert!(wrong.parse::<Address>().is_err(), "{wrong}");
        }
    }
}
