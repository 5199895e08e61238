//! Table of all Nacos setting names that Trine recognizes. `docs/reference/settings.md` shows
//! it.

use super::{Auth, METADATA_LIMIT, NacosSettings, PEER_PORT_OFFSET, limit_table, members};

/// Stores a value, or refuses it with a reason and a solution.
type Apply = fn(&mut NacosSettings, &str) -> Result<(), String>;

/// One row of the table: Nacos setting names that mean the same.
pub(super) struct Name {
    /// Environment variables (in upper case) and keys of `application.properties`. A trailing `*`
    /// matches any text.
    pub(super) names: &'static [&'static str],
    /// `None` if the names have no effect.
    pub(super) apply: Option<Apply>,
    /// Description of the effect, as the manual shows it.
    #[cfg_attr(not(test), expect(dead_code, reason = "a test compares it with the manual"))]
    pub(super) effect: &'static str,
}

/// Finds the first row that matches this name.
pub(super) fn find(name: &str) -> Option<&'static Name> {
    NAMES.iter().find(|row| row.matches(name))
}

impl Name {
    fn matches(&self, name: &str) -> bool {
        self.names.iter().any(|known| match known.strip_suffix('*') {
            Some(start) => name.starts_with(start),
            None => name == *known,
        })
    }
}

pub(super) const NAMES: &[Name] = &[
    Name {
        names: &["MODE", "nacos.standalone"],
        apply: Some(|settings, value| {
            settings.is_standalone = match value {
                "standalone" => true,
                "cluster" => false,
                // Other programs use the variable `MODE`, too, so its other values are not errors.
                other => is_true(other).unwrap_or(false),
            };
            Ok(())
        }),
        effect: "`standalone`: a cluster of one, whatever `NACOS_SERVERS` or `cluster.conf` says",
    },
    Name {
        names: &["NACOS_SERVERS", "MEMBER_LIST", "nacos.member.list"],
        apply: Some(|settings, value| {
            settings.members = members::parse(value)?;
            Ok(())
        }),
        effect: "`--join` and `--expect`. Nodes connect to the port − 1000, as in Nacos",
    },
    Name {
        names: &["nacos.core.member.lookup.type"],
        apply: Some(|settings, value| {
            settings.has_address_server |= value == "address-server";
            Ok(())
        }),
        effect: "`address-server` is refused, unless the members are listed, too",
    },
    Name {
        names: &["address.server.domain"],
        apply: Some(|settings, _| {
            settings.has_address_server = true;
            Ok(())
        }),
        effect: "Refused, unless the members are listed, too",
    },
    Name {
        names: &["NACOS_APPLICATION_PORT", "server.port", "nacos.server.main.port"],
        apply: Some(|settings, value| {
            settings.api_port = Some(port(value)?);
            Ok(())
        }),
        effect: "`--listen-api` on this port, `--listen-grpc` on it + 1000, `--listen-peer` on it − 1000",
    },
    Name {
        names: &["NACOS_SERVER_IP", "nacos.server.ip", "nacos.inetutils.ip-address"],
        apply: Some(|settings, value| {
            settings.address = Some(value.to_owned());
            Ok(())
        }),
        effect: "`--advertise`",
    },
    Name {
        names: &["NACOS_NAMING_SERVICE_METADATA_LENGTH", "nacos.naming.service.metadata.length"],
        apply: Some(|settings, value| {
            limit_table::check_value(METADATA_LIMIT, value)?;
            settings.metadata_length = Some(value.to_owned());
            Ok(())
        }),
        effect: "`--limits-instance-metadata`",
    },
    Name {
        names: &["nacos.naming.dns.enabled"],
        apply: Some(|settings, value| {
            settings.dns.is_enabled = is_true(value)?;
            Ok(())
        }),
        effect: "`true`: `--listen-dns`, by default on 127.0.0.1:5353",
    },
    Name {
        names: &["nacos.naming.dns.bind-address"],
        apply: Some(|settings, value| {
            settings.dns.ip =
                Some(value.parse().map_err(|_| format!("`{value}` is not an IP address"))?);
            Ok(())
        }),
        effect: "address of `--listen-dns`",
    },
    Name {
        names: &["nacos.naming.dns.port"],
        apply: Some(|settings, value| {
            settings.dns.port =
                Some(value.parse().map_err(|_| format!("`{value}` is not a port"))?);
            Ok(())
        }),
        effect: "port of `--listen-dns`",
    },
    Name {
        names: &["nacos.naming.dns.domain-suffix"],
        apply: Some(|settings, value| {
            settings.dns.domain = Some(value.to_owned());
            Ok(())
        }),
        effect: "`--dns-domain`",
    },
    Name {
        names: &["nacos.naming.dns.namespace"],
        apply: Some(|settings, value| {
            settings.dns.namespace = Some(value.to_owned());
            Ok(())
        }),
        effect: "`--dns-namespace`",
    },
    Name {
        names: &["nacos.naming.dns.default-group"],
        apply: Some(|settings, value| {
            settings.dns.group = Some(value.to_owned());
            Ok(())
        }),
        effect: "`--dns-group`",
    },
    Name {
        names: &["nacos.naming.dns.ttl"],
        apply: Some(|settings, value| {
            settings.dns.ttl = Some(format!("{value}s"));
            Ok(())
        }),
        effect: "`--dns-ttl`",
    },
    Name {
        names: &["NACOS_AUTH_ENABLE", "nacos.core.auth.enabled"],
        apply: Some(|settings, value| {
            settings.auth = Some(if is_true(value)? { Auth::On } else { Auth::Warn });
            Ok(())
        }),
        effect: "`true`: `--auth on`. `false`: `--auth warn`, with which SDKs need no login",
    },
    Name {
        names: &[
            "NACOS_AUTH_TOKEN",
            "nacos.core.auth.plugin.nacos.token.secret.key",
            "nacos.core.auth.default.token.secret.key",
            "nacos.plugin.auth.nacos.token.secret.key",
        ],
        apply: Some(|settings, value| {
            settings.token_key = Some(value.to_owned());
            Ok(())
        }),
        effect: "In a cluster: the cluster secret, unless there is a `--cluster-secret-file`. Keys from manuals are refused",
    },
    Name {
        names: &[
            "NACOS_AUTH_ADMIN_ENABLE",
            "NACOS_AUTH_CONSOLE_ENABLE",
            "nacos.core.auth.admin.enabled",
            "nacos.core.auth.console.enabled",
        ],
        apply: Some(|_, value| {
            let problem = "users and cluster always need a login: remove the setting";
            if is_true(value)? { Ok(()) } else { Err(problem.to_owned()) }
        }),
        effect: "`false` is refused",
    },
    Name {
        names: &[
            "NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE",
            "nacos.core.auth.enable.userAgentAuthWhite",
        ],
        apply: Some(|_, value| {
            let problem =
                "it admits every client that calls itself Nacos-Server: remove the setting";
            if is_true(value)? { Err(problem.to_owned()) } else { Ok(()) }
        }),
        effect: "`true` is refused",
    },
    Name {
        names: &["NACOS_AUTH_SYSTEM_TYPE", "nacos.core.auth.system.type", "nacos.plugin.auth.type"],
        apply: Some(|_, value| {
            let problem = "remove the setting, and use Trine's own: --ldap-url or --oidc-issuer";
            if value == "nacos" { Ok(()) } else { Err(problem.to_owned()) }
        }),
        effect: "Everything but `nacos` is refused",
    },
    Name {
        names: &[
            "SERVER_SERVLET_CONTEXTPATH",
            "server.servlet.contextPath",
            "server.contextPath",
            "nacos.server.contextPath",
        ],
        apply: Some(|_, value| {
            let problem = "the API is at /nacos only: remove the setting, and the context path of the clients";
            if value.trim_matches('/') == "nacos" { Ok(()) } else { Err(problem.to_owned()) }
        }),
        effect: "Everything but `/nacos` is refused",
    },
    Name {
        names: &["nacos.remote.server.rpc.tls.enableTls"],
        apply: Some(|_, value| {
            let problem = "Trine does not read the TLS settings of Nacos: remove them, and see docs/deploy/tls.md";
            if is_true(value)? { Err(problem.to_owned()) } else { Ok(()) }
        }),
        effect: "`true` is refused, so that no client is without TLS by mistake",
    },
    Name {
        names: &[
            "SPRING_DATASOURCE_PLATFORM",
            "SPRING_SQL_INIT_PLATFORM",
            "spring.datasource.platform",
            "spring.sql.init.platform",
        ],
        apply: Some(|settings, value| {
            // The properties of the Nacos image have a pair of quotes as the default.
            settings.has_database |= !matches!(value, "derby" | "\"\"");
            Ok(())
        }),
        effect: "Unless it is `derby`: the node refuses to found an empty cluster",
    },
    Name {
        names: &["MYSQL_SERVICE_HOST", "MYSQL_SERVICE_DB_NAME", "db.url*"],
        apply: Some(|settings, _| {
            settings.has_database = true;
            Ok(())
        }),
        effect: "The node refuses to found an empty cluster",
    },
    Name {
        names: &["EMBEDDED_STORAGE", "MYSQL_*", "DB_POOL_*", "db.*"],
        apply: None,
        effect: "None: Trine needs no database",
    },
    Name { names: &["JVM_*", "JAVA_OPT*"], apply: None, effect: "None: there is no JVM" },
    Name {
        names: &["PREFER_HOST_MODE", "FUNCTION_MODE", "TOMCAT_*", "NACOS_*"],
        apply: None,
        effect: "None",
    },
];

/// Parses a boolean by the rules of Spring, because Nacos reads most of its settings through
/// Spring.
fn is_true(value: &str) -> Result<bool, String> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "1" => Ok(true),
        "false" | "off" | "no" | "0" => Ok(false),
        _ => Err(format!("`{value}` is unknown: write `true` or `false`")),
    }
}

pub(super) fn port(text: &str) -> Result<u16, String> {
    let port = text.parse().ok().filter(|port| *port > PEER_PORT_OFFSET);
    port.ok_or_else(|| format!("`{text}` is not a port over {PEER_PORT_OFFSET}"))
}
