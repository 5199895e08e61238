//! Settings of the DNS server.

use crate::{Flags, SettingsError, address, limit_table::parse_time};
use dns::Zone;
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Default port, as in Nacos. Port 53 needs privileges.
pub(super) const DNS_PORT: u16 = 5353;
const TTL_S_MAX: u32 = 86_400;

pub(super) fn listen_address(flags: &Flags) -> Result<Option<SocketAddr>, SettingsError> {
    let text = flags.listen_dns();
    match text.parse::<IpAddr>() {
        Ok(ip) => Ok(Some(SocketAddr::new(ip, DNS_PORT))),
        Err(_) => address("listen-dns", &text),
    }
}

pub(super) fn zone(flags: &Flags) -> Result<Zone, SettingsError> {
    let domain = flags.dns_domain().trim_matches('.').to_owned();
    if !Zone::is_valid_domain(&domain) {
        let problem = format!(
            "`{domain}` is not a domain: use at most {} letters, digits, `-` and dots",
            Zone::DOMAIN_BYTES_MAX
        );
        return Err(SettingsError::Value { name: "dns-domain", problem });
    }
    // An empty name means the default.
    let name = |get: fn(&Flags) -> String| match get(flags) {
        name if name.is_empty() => Arc::from(get(&Flags::default())),
        name => Arc::from(name),
    };
    let ttl_s = ttl_s(&flags.dns_ttl());
    Ok(Zone {
        domain,
        namespace: name(Flags::dns_namespace),
        default_group: name(Flags::dns_group),
        ttl_s: ttl_s.map_err(|problem| SettingsError::Value { name: "dns-ttl", problem })?,
    })
}

fn ttl_s(text: &str) -> Result<u32, String> {
    let time = parse_time(text)?;
    let seconds = u32::try_from(time.as_secs()).ok();
    (seconds.filter(|seconds| *seconds <= TTL_S_MAX && time.subsec_nanos() == 0))
        .ok_or_else(|| format!("`{text}` is out of range: choose whole seconds, up to 24h"))
}

#[cfg(test)]
mod tests {
    use crate::{Flags, Settings};

    #[test]
    fn dns_is_off_until_it_has_an_address() {
        let resolve = |flags| Settings::resolve(flags, None).map_err(|error| error.to_string());
        assert_eq!(resolve(Flags::default()).map(|settings| settings.listen.dns), Ok(None));
        let listen_dns = Some("127.0.0.1".to_owned());
        let dns_domain = Some("svc.example.".to_owned());
        let settings =
            resolve(Flags { listen_dns, dns_domain, ..Flags::default() }).expect("valid");
        assert_eq!(settings.listen.dns, Some(([127, 0, 0, 1], 5353).into()));
        assert_eq!(settings.dns.domain, "svc.example");
        let domain = Flags { dns_domain: Some("a..b".to_owned()), ..Flags::default() };
        assert!(resolve(domain).is_err_and(|error| error.starts_with("--dns-domain: `a..b`")));
        let ttl = Flags { dns_ttl: Some("1500ms".to_owned()), ..Flags::default() };
        assert!(resolve(ttl).is_err_and(|error| error.contains("whole seconds")));
    }
}
