//! The settings file, and suggestions for unknown keys.

use super::{
    Auth, LogFormat, LogLevel, SettingsError,
    bus::FileEndpoint,
    cache::{CacheCluster, CachePersist},
    limit_table::{self, FileLimits},
};
use crate::{ForwardedHeader, Plaintext};
use serde::{Deserialize, Deserializer, de::IntoDeserializer};
use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

/// The settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct File {
    pub(super) data: Option<PathBuf>,
    pub(super) memory: Option<bool>,
    pub(super) name: Option<String>,
    pub(super) advertise: Option<String>,
    pub(super) listen: FileListen,
    pub(super) join: Option<Vec<String>>,
    pub(super) token: Option<String>,
    pub(super) token_file: Option<PathBuf>,
    pub(super) expect: Option<u32>,
    pub(super) cluster_secret_file: Option<PathBuf>,
    pub(super) peer_tls_cert: Option<PathBuf>,
    pub(super) peer_tls_key: Option<PathBuf>,
    pub(super) peer_tls_ca: Option<PathBuf>,
    pub(super) cache: FileCache,
    pub(super) dns: super::dns::FileDns,
    pub(super) tls: FileTls,
    #[serde(deserialize_with = "word")]
    pub(super) auth: Option<Auth>,
    pub(super) allowed_origins: Vec<String>,
    pub(super) nacos_console: Option<PathBuf>,
    pub(super) admin_password_file: Option<PathBuf>,
    pub(super) metrics_token_file: Option<PathBuf>,
    pub(super) trusted_proxies: Option<Vec<String>>,
    #[serde(deserialize_with = "word")]
    pub(super) forwarded_header: Option<ForwardedHeader>,
    pub(super) min_password_length: Option<usize>,
    pub(super) stop_timeout: Option<String>,
    pub(super) log: FileLog,
    pub(super) limits: FileLimits,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FileLog {
    #[serde(deserialize_with = "word")]
    pub(super) format: Option<LogFormat>,
    #[serde(deserialize_with = "word")]
    pub(super) level: Option<LogLevel>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FileListen {
    pub(super) api: Option<String>,
    pub(super) grpc: Option<String>,
    pub(super) peer: Option<String>,
    pub(super) metrics: Option<String>,
    pub(super) console: Option<String>,
    pub(super) redis: Option<String>,
    pub(super) dns: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FileCache {
    #[serde(deserialize_with = "word")]
    pub(super) cluster: Option<CacheCluster>,
    #[serde(deserialize_with = "word")]
    pub(super) persist: Option<CachePersist>,
    pub(super) stores: Option<u16>,
    pub(super) max_memory: Option<String>,
    pub(super) eviction: Option<String>,
    pub(super) scripts: Option<bool>,
    pub(super) script_time_limit: Option<String>,
    pub(super) node_timeout: Option<String>,
    pub(super) bus_port: Option<u16>,
    pub(super) bus_allow: Option<Vec<String>>,
    pub(super) announce_ip: Option<IpAddr>,
    pub(super) announce_hostname: Option<String>,
    pub(super) announce_port: Option<u16>,
    pub(super) announce_bus_port: Option<u16>,
    #[serde(deserialize_with = "word")]
    pub(super) endpoint: Option<FileEndpoint>,
    pub(super) primary_user: Option<String>,
    pub(super) primary_password_file: Option<PathBuf>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct FileTls {
    pub(super) cert: Option<PathBuf>,
    pub(super) key: Option<PathBuf>,
    pub(super) client_ca: Option<PathBuf>,
    #[serde(deserialize_with = "word")]
    pub(super) plaintext: Option<Plaintext>,
}

/// Valid keys of the file by section, used to suggest corrections. The keys of `[limits]` are in
/// `limit_table`.
const KEYS: &[(&str, &[&str])] = &[
    (
        "",
        &[
            "data",
            "memory",
            "name",
            "advertise",
            "listen",
            "join",
            "token",
            "token_file",
            "expect",
            "cluster_secret_file",
            "peer_tls_cert",
            "peer_tls_key",
            "peer_tls_ca",
            "cache",
            "dns",
            "tls",
            "auth",
            "allowed_origins",
            "nacos_console",
            "admin_password_file",
            "metrics_token_file",
            "trusted_proxies",
            "forwarded_header",
            "min_password_length",
            "stop_timeout",
            "log",
            "limits",
        ],
    ),
    ("listen", &["api", "grpc", "peer", "metrics", "console", "redis", "dns"]),
    (
        "cache",
        &[
            "cluster",
            "stores",
            "persist",
            "max_memory",
            "eviction",
            "scripts",
            "script_time_limit",
            "primary_user",
            "primary_password_file",
            "node_timeout",
            "bus_port",
            "bus_allow",
            "announce_ip",
            "announce_hostname",
            "announce_port",
            "announce_bus_port",
            "endpoint",
        ],
    ),
    ("dns", &["domain", "namespace", "group", "ttl"]),
    ("tls", &["cert", "key", "client_ca", "plaintext"]),
    ("log", &["format", "level"]),
];

/// Reads a settings file.
///
/// # Errors
/// If it cannot be read, or contains an invalid value or an unknown key.
pub(super) fn read_file(path: &Path) -> Result<File, SettingsError> {
    let failed = |problem: String, suggestion: String| SettingsError::File {
        path: path.to_owned(),
        problem,
        suggestion,
    };
    let text = files::read_to_string(path).map_err(|e| failed(e.to_string(), String::new()))?;
    if let Some(line) = text.lines().find(|line| is_of_nacos(line)) {
        // The error names only the key, because the value can be a secret.
        let key = line.split(['=', ':', ' ']).find(|part| !part.is_empty()).unwrap_or_default();
        let problem = format!("`{key}` is a setting of Nacos\n");
        return Err(failed(
            problem,
            "rename the file: its name must end with `.properties`".into(),
        ));
    }
    toml::from_str(&text).map_err(|error: toml::de::Error| {
        let suggestion = unknown_key(error.message()).and_then(suggest).unwrap_or_default();
        failed(error.to_string(), suggestion)
    })
}

/// Whether the line looks like a setting from a Nacos `application.properties` file.
fn is_of_nacos(line: &str) -> bool {
    let prefixes = ["nacos.", "spring.", "server.", "management.", "db.", "naming."];
    prefixes.iter().any(|prefix| line.trim_start().starts_with(prefix))
}

/// Deserializes an enum from its name. Other types, as in `auth = true`, are read as text, so the error lists the valid names.
fn word<'de, D: Deserializer<'de>, T: Deserialize<'de>>(value: D) -> Result<Option<T>, D::Error> {
    let text = match toml::Value::deserialize(value)? {
        toml::Value::String(text) => text,
        other => other.to_string(),
    };
    T::deserialize(text.into_deserializer()).map(Some)
}

/// Extracts the unknown key from an error message of serde.
fn unknown_key(message: &str) -> Option<&str> {
    message.strip_prefix("unknown field `")?.split('`').next()
}

/// Advice for an unknown or misplaced key: names the right section, or the most similar key.
fn suggest(key: &str) -> Option<String> {
    let keys = KEYS.iter().flat_map(|(section, keys)| keys.iter().map(move |key| (*section, *key)));
    let keys = keys.chain(limit_table::keys().map(|key| ("limits", key)));
    let score = |known: &str| strsim::jaro_winkler(key, known);
    let (section, best) = keys.max_by(|(_, a), (_, b)| score(a).total_cmp(&score(b)))?;
    match (section, best) {
        ("", best) if best == key => {
            Some(format!("`{key}` belongs to no section: move it above the first line with `[`"))
        }
        (section, best) if best == key => {
            Some(format!("`{key}` belongs to another section: move it below `[{section}]`"))
        }
        (_, best) if score(best) > 0.7 => Some(format!("did you mean `{best}`?")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> Result<File, String> {
        toml::from_str(text).map_err(|error: toml::de::Error| {
            let suggestion = unknown_key(error.message()).and_then(suggest);
            format!("{error}{}", suggestion.unwrap_or_default())
        })
    }

    #[test]
    fn unknown_key_is_reported_with_line_and_suggestion() {
        let error = file("data = \"d\"\n[listen]\napo = \"x\"\n").expect_err("unknown key");
        assert!(error.contains("line 3"), "{error}");
        assert!(error.ends_with("did you mean `api`?"), "{error}");
    }

    #[test]
    fn unknown_limit_is_reported_with_line_and_suggestion() {
        let error = file("[limits]\ncalls = 7\nconfig_contents = \"1MiB\"\n").expect_err("unknown");
        assert!(error.contains("line 3"), "{error}");
        assert!(error.contains("`config_contents`: docs/limits.md lists all limits"), "{error}");
        assert!(error.ends_with("did you mean `config_content`?"), "{error}");
    }

    #[test]
    fn boolean_instead_of_word_is_answered_with_the_words() {
        for (line, word) in [("auth = true", "`on`"), ("[log]\nlevel = 3", "`info`")] {
            let error = file(line).expect_err("no word");
            assert!(error.contains("expected one of") && error.contains(word), "{error}");
        }
    }

    #[test]
    fn properties_of_nacos_in_other_file_are_recognized() {
        let named = tempfile::Builder::new().suffix(".props").tempfile().expect("a file");
        std::fs::write(named.path(), "# a\nnacos.core.auth.enabled=true\n").expect("written");
        let error = read_file(named.path()).expect_err("no TOML").to_string();
        assert!(error.contains("must end with `.properties`"), "{error}");
    }

    /// In TOML, a key that is appended to the file lands in the last section, so this mistake is easy to make.
    #[test]
    fn key_in_wrong_section_is_reported_with_right_one() {
        let error = file("[tls]\ncert = \"c\"\nauth = \"warn\"\n").expect_err("unknown key");
        assert!(error.ends_with("move it above the first line with `[`"), "{error}");
        let error = file("plaintext = \"refuse\"\n").expect_err("unknown key");
        assert!(error.ends_with("move it below `[tls]`"), "{error}");
    }

    /// The parser accepts every key in `KEYS`, so no suggestion leads to another error.
    #[test]
    fn suggested_keys_exist() {
        for (section, keys) in KEYS {
            for key in *keys {
                let line = format!("{key} = 0\n");
                let text = if section.is_empty() { line } else { format!("[{section}]\n{line}") };
                let error = file(&text).err().unwrap_or_default();
                assert!(!error.contains("unknown field"), "{error}");
            }
        }
    }
}
