//! Settings of the DNS server.

use super::{Flags, SettingsError, address, either, file::File, limit_table::parse_time};
use dns::Zone;
use serde::Deserialize;
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Default port, as in Nacos. Port 53 needs privileges.
pub(super) const DNS_PORT: u16 = 5353;
const TTL_S_MAX: u32 = 86_400;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FileDns {
    domain: Option<String>,
    namespace: Option<String>,
    group: Option<String>,
    ttl: Option<String>,
}

pub(super) fn listen_address(
    flags: &Flags,
    file: &File,
) -> Result<Option<SocketAddr>, SettingsError> {
    let text = either(&flags.listen_dns, &file.listen.dns).unwrap_or_default();
    match text.parse::<IpAddr>() {
        Ok(ip) => Ok(Some(SocketAddr::new(ip, DNS_PORT))),
        Err(_) => address("listen-dns", &text),
    }
}

pub(super) fn zone(flags: &Flags, file: &FileDns) -> Result<Zone, SettingsError> {
    let default = Zone::default();
    let domain = either(&flags.dns_domain, &file.domain).unwrap_or(default.domain);
    let domain = domain.trim_matches('.').to_owned();
    if !Zone::is_valid_domain(&domain) {
        let problem = format!(
            "`{domain}` is not a domain: use at most {} letters, digits, `-` and dots",
            Zone::DOMAIN_BYTES_MAX
        );
        return Err(SettingsError::Value { name: "dns-domain", problem });
    }
    let name = |text: Option<String>| text.filter(|text| !text.is_empty()).map(Arc::from);
    let ttl_s = either(&flags.dns_ttl, &file.ttl).map_or(Ok(default.ttl_s), |text| ttl_s(&text));
    Ok(Zone {
        domain,
        namespace: name(either(&flags.dns_namespace, &file.namespace)).unwrap_or(default.namespace),
        default_group: name(either(&flags.dns_group, &file.group)).unwrap_or(default.default_group),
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
