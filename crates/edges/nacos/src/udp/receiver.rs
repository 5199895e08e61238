//! Destinations of UDP pushes. A push only goes to a client that requested it over HTTP, and only
//! to that client's address.

use crate::wire::form::Form;
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Clients that support UDP pushes, each with its first version that supports them.
const SUPPORTED_CLIENTS: [(&str, [u32; 3]); 5] = [
    ("Nacos-Java-Client", [0, 1, 0]),
    ("Nacos-Go-Client", [0, 1, 0]),
    ("Nacos-C-Client", [1, 0, 12]),
    ("Nacos-CSharp-Client", [0, 9, 0]),
    ("Nacos-DNS", [0, 4, 3]),
];

/// UDP port and other details of a client that wants pushes, read from its HTTP request for an
/// instance list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Receiver {
    port: u16,
    /// `clientIP`, if it is a valid address. Some SDKs send `undefined`.
    reported: Option<IpAddr>,
    pub(crate) agent: Arc<str>,
    pub(crate) application: Arc<str>,
}

impl Receiver {
    /// Reads the receiver from a list request. `None` if the request has no valid `udpPort`, or the
    /// SDK does not support pushes.
    pub(crate) fn from_form(form: &Form) -> Option<Self> {
        let port = form.non_blank("udpPort")?.parse().ok().filter(|port| *port > 0)?;
        let agent = form.header("user-agent").or_else(|| form.header("client-version"))?;
        if !supports_pushes(agent) {
            return None;
        }
        Some(Self {
            port,
            reported: form.non_blank("clientIP").and_then(|text| text.parse().ok()),
            agent: agent.into(),
            application: form.non_blank("app").unwrap_or_default().into(),
        })
    }

    /// Returns the destination of pushes, or `None` if the client must rely on polling. The
    /// destination is always `client`, the source address of the request, so that nobody can direct
    /// datagrams at other hosts.
    ///
    /// Returns `None` if the reported `clientIP` differs from `client`. Such a client is behind a
    /// proxy, and datagrams cannot reach it. This check is skipped if the request came from a
    /// loopback address and was not forwarded by a proxy.
    pub(crate) fn address(&self, client: IpAddr, is_forwarded: bool) -> Option<SocketAddr> {
        let is_own_address = self.reported.is_none_or(|reported| reported.to_canonical() == client);
        let is_local = client.is_loopback() && !is_forwarded;
        (is_own_address || is_local).then(|| SocketAddr::new(client, self.port))
    }
}

/// Whether a user agent such as `Name:v1.2.3` understands UDP pushes.
fn supports_pushes(agent: &str) -> bool {
    let Some((name, version)) = agent.split_once(':') else { return false };
    let version = version.trim_start_matches(['v', 'V']);
    let mut numbers = version.split(['.', '-']).map(|part| part.parse::<u32>().ok());
    let version = [(); 3].map(|()| numbers.next().flatten().unwrap_or(0));
    SUPPORTED_CLIENTS.iter().any(|(client, since)| *client == name && version >= *since)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_and_foreign_agents_get_no_pushes() {
        for (agent, supported) in [
            ("Nacos-Java-Client:v1.4.8", true),
            ("Nacos-Java-Client:v1.0.0", true),
            ("Nacos-Java-Client:v0.0.9", false),
            ("Nacos-Go-Client:v1.0.1", true),
            ("Nacos-C-Client:v1.0.11", false),
            ("Nacos-C-Client:v1.0.12", true),
            ("Nacos-DNS:v0.4.3-rc1", true),
            ("Nacos-Python-Client:v1.0.0", false),
            ("Nacos-Java-Client", false),
            ("curl/8.0", false),
            ("", false),
        ] {
            assert_eq!(supports_pushes(agent), supported, "{agent}");
        }
    }

    #[test]
    fn push_address_is_always_the_remote_address() {
        for (reported, client, to) in [
            (None, "10.0.0.9", Some("10.0.0.9:700")),
            (Some("10.0.0.9"), "10.0.0.9", Some("10.0.0.9:700")),
            (Some("::ffff:10.0.0.9"), "10.0.0.9", Some("10.0.0.9:700")),
            (Some("8.8.8.8"), "10.0.0.9", None),
            (Some("8.8.8.8"), "127.0.0.1", Some("127.0.0.1:700")),
            (Some("8.8.8.8"), "::1", Some("[::1]:700")),
        ] {
            let reported = reported.map(|text| text.parse().unwrap());
            let receiver =
                Receiver { port: 700, reported, agent: "".into(), application: "".into() };
            let to = to.map(|text| text.parse().unwrap());
            let address = receiver.address(client.parse().unwrap(), false);
            assert_eq!(address, to, "{reported:?} {client}");
        }
        let reported = Some("8.8.8.8".parse().unwrap());
        let receiver = Receiver { port: 700, reported, agent: "".into(), application: "".into() };
        assert_eq!(receiver.address("127.0.0.1".parse().unwrap(), true), None, "a proxy");
    }
}
