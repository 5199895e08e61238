//! Settings that a reload applies while the server runs. `docs/operate/nodes.md` has the
//! same table.

use crate::Settings;
use edge::Reloaded;

/// Consequence of a changed setting for a running server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A reload applies it to new connections, and asks all clients to connect again.
    Reconnect,
    /// A reload applies it to new connections.
    NewConnections,
    /// A reload applies it.
    Immediate,
    /// It needs a restart.
    Restart,
    /// It only has an effect when the node starts for the first time.
    FirstStart,
}

/// One setting, or several settings that are stored in the same field of `Settings`.
pub struct SettingRow {
    /// Keys in the settings file.
    pub name: &'static str,
    /// What a reload does with a change.
    pub effect: Effect,
    is_equal: fn(&Settings, &Settings) -> bool,
    copy: fn(&Settings, &mut Settings),
}

macro_rules! rows {
    ($($name:literal $($field:ident).+: $effect:ident;)*) => {
        &[$(SettingRow {
            name: $name,
            effect: Effect::$effect,
            is_equal: |one, other| one.$($field).+ == other.$($field).+,
            copy: |from, to| to.$($field).+.clone_from(&from.$($field).+),
        }),*]
    };
}

/// All settings. The row of a whole field follows those of its parts, and stands for the rest.
pub const ROWS: &[SettingRow] = rows! {
    "auth" auth: Reconnect;
    "tls.plaintext" tls_plaintext: Reconnect;
    "allowed_origins" allowed_origins: NewConnections;
    "trusted_proxies, forwarded_header" proxies: NewConnections;
    "metrics_token_file" metrics_token: NewConnections;
    "cache.max_memory" cache_memory.bytes_max: Immediate;
    "cache.eviction" cache_memory.eviction: Immediate;
    "cache.max_key_size" cache_memory.key_bytes_max: Immediate;
    "cache.scripts" cache_scripts.are_enabled: Immediate;
    "cache.script_time_limit" cache_scripts.time_limit: Immediate;
    "cache.anonymous_from" cache_anonymous_from: Immediate;
    "cache.proxy_protocol_from" cache_proxy_protocol_from: NewConnections;
    "log.level" log_level: Immediate;
    "data or memory" data: Restart;
    "listen" listen: Restart;
    "nacos_console" nacos_console: Restart;
    "a setting of [cache], or a Redis listener" cache: Restart;
    "tls.cert, tls.key or tls.client_ca" tls: Restart;
    "dns" dns: Restart;
    "ldap or oidc" identity: Restart;
    "webhooks" webhooks: Restart;
    "name" cluster.name: Restart;
    "advertise" cluster.advertise: Restart;
    "join" cluster.join: Restart;
    "expect" cluster.expect: FirstStart;
    "import or import_options" cluster.import: Restart;
    "the database of Nacos" cluster.founding: FirstStart;
    "join_epoch" cluster.join_epoch: Restart;
    "consensus" cluster.engine: Restart;
    "token, token_file" cluster.token: FirstStart;
    "cluster_label" cluster.label: Restart;
    "cluster_secret_file" cluster.secret: Restart;
    "next_cluster_secret_file" cluster.next_secret: Restart;
    "peer_tls_cert, peer_tls_key or peer_tls_ca" cluster.certificates: Restart;
    "admin_password_file" admin_password: FirstStart;
    "min_password_length" limits.password_chars_min: Restart;
    "session_lifetime" limits.session_lifetime: Restart;
    "limits" limits: Restart;
    "election_timeout" election_timeout: Restart;
    "preserve.hold_time" hold_time: Restart;
    "preserve.silence_limit" silence_limit: Restart;
    "shutdown_delay" shutdown_delay: Restart;
    "stop_timeout" stop_timeout: Restart;
    "log.format" log_format: Restart;
};

/// Each pair names a reloadable setting, and settings that it depends on and that need a restart.
/// If those have changed, the reloadable setting waits for the restart too. For example, removing
/// `tls.client_ca` changes the default of `tls.plaintext`. A reload would then allow plaintext
/// connections while the server still requires client certificates.
const DEPENDENT: &[(&str, &str)] =
    &[("tls.plaintext", "tls.cert, tls.key or tls.client_ca"), ("metrics_token_file", "listen")];

/// Copies the settings that need no restart from `new` to `current`. Returns which changes were
/// applied and which need a restart.
pub fn apply(new: &Settings, current: &mut Settings) -> Reloaded {
    let mut reloaded = Reloaded::default();
    let mut changed = Vec::new();
    let mut compared = current.clone();
    for row in ROWS {
        if !(row.is_equal)(new, &compared) {
            (row.copy)(new, &mut compared);
            changed.push(row);
        }
    }
    let waits = |name| {
        let needed = DEPENDENT.iter().find(|(dependent, _)| *dependent == name);
        needed.is_some_and(|(_, needed)| changed.iter().any(|row| row.name == *needed))
    };
    for row in &changed {
        match row.effect {
            _ if waits(row.name) => reloaded.need_restart.push(row.name),
            Effect::Reconnect | Effect::NewConnections | Effect::Immediate => {
                (row.copy)(new, current);
                reloaded.applied.push(row.name);
            }
            Effect::Restart => reloaded.need_restart.push(row.name),
            Effect::FirstStart => {}
        }
    }
    reloaded
}

/// Whether a setting that the reload has applied reaches existing clients only after they
/// reconnect.
pub fn needs_reconnect(reloaded: &Reloaded) -> bool {
    let needs =
        |row: &SettingRow| row.effect == Effect::Reconnect && reloaded.applied.contains(&row.name);
    ROWS.iter().any(needs)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Auth, CacheCluster, Flags, IdentitySettings, Limits, LogFormat, LogLevel, PeerCertificates,
        Plaintext, TlsSettings, cluster::Advertise, identity::tests::ldap_flags,
    };
    use keyspace::EvictionPolicy;
    use std::{fmt::Write, fs, path::Path, time::Duration};

    /// Settings in which every value differs from `Settings::in_memory`.
    fn other() -> Settings {
        let mut other = Settings::in_memory("another password", Limits::default());
        let file = || "file".into();
        other.data = Some(file());
        other.listen.api = None;
        other.nacos_console = Some(file());
        other.dns.ttl_s += 1;
        other.webhooks = crate::webhooks::tests::chat("").expect("valid");
        *other.identity = IdentitySettings::resolve(&ldap_flags()).expect("valid");
        other.cache.cluster = CacheCluster::Single;
        other.cache_memory.bytes_max += 1;
        other.cache_memory.eviction = EvictionPolicy::AllKeysLru;
        other.cache_memory.key_bytes_max += 1;
        other.cache_scripts.are_enabled = false;
        other.cache_scripts.time_limit = Some(Duration::from_secs(1));
        other.cache_anonymous_from = vec!["10.0.0.0/8".parse().expect("a network")];
        other.cache_proxy_protocol_from = vec!["10.0.0.1".parse().expect("a network")];
        other.cluster.advertise = Some(Advertise { host: "a".to_owned(), port: None });
        other.cluster.join = vec![membership::Address::new("a:1").expect("an address")];
        other.cluster.expect = Some(3);
        other.cluster.founding.data = membership::InitialData::Import;
        other.cluster.import = Some(crate::ImportSettings { file: file(), options: String::new() });
        other.cluster.join_epoch = Some(2);
        other.cluster.label = "prod".parse().ok();
        other.cluster.engine = Some(base::Engine::Zab);
        other.cluster.secret = Some(membership::Secret::placeholder());
        other.cluster.next_secret = Some(membership::Secret::placeholder());
        let token = "trine-0000000000000abc-".to_owned() + &"07".repeat(32);
        other.cluster.token = Some(token.parse().expect("a token"));
        other.cluster.certificates =
            Some(PeerCertificates { certificate: file(), key: file(), authority: file() });
        other.tls = Some(TlsSettings { certificate: file(), key: file(), client_authority: None });
        other.tls_plaintext = Plaintext::Refuse;
        other.auth = Auth::Warn;
        other.allowed_origins = vec!["http://a".parse().expect("an origin")];
        other.metrics_token = Some("token".to_owned());
        other.proxies.reject_forwarded = true;
        other.limits.calls_max += 1;
        other.limits.password_chars_min += 1;
        other.limits.session_lifetime += Duration::from_secs(1);
        other.election_timeout += Duration::from_secs(1);
        other.shutdown_delay += Duration::from_secs(1);
        other.hold_time += Duration::from_secs(1);
        other.silence_limit += Duration::from_secs(1);
        other.stop_timeout += Duration::from_secs(1);
        other.cluster.name = Some("other".into());
        other.log_format = LogFormat::Json;
        other.log_level = Some(LogLevel::Trace);
        other
    }

    #[test]
    fn reload_table_covers_all_settings() {
        let (other, mut settings) = (other(), Settings::in_memory("a", Limits::default()));
        for row in ROWS {
            assert!(!(row.is_equal)(&other, &settings), "{}", row.name);
            (row.copy)(&other, &mut settings);
        }
        assert_eq!(settings, other);
    }

    #[test]
    fn reload_applies_only_settings_without_restart() {
        let (other, mut settings) = (other(), Settings::in_memory("a", Limits::default()));
        let reloaded = apply(&other, &mut settings);
        assert!(reloaded.applied.contains(&"auth") && needs_reconnect(&reloaded));
        assert!(reloaded.need_restart.contains(&"listen"));
        assert_eq!((settings.auth, &settings.data), (Auth::Warn, &None));
        let again = apply(&other, &mut settings);
        assert!(again.applied.is_empty() && !needs_reconnect(&again));
        assert_eq!(again.need_restart, reloaded.need_restart);
    }

    #[test]
    fn reload_names_only_the_changed_settings() {
        let mut settings = Settings::in_memory("a", Limits::default());
        let mut new = settings.clone();
        new.cache_scripts.time_limit = Some(Duration::from_secs(1));
        assert_eq!(apply(&new, &mut settings).applied, ["cache.script_time_limit"]);
        new.limits.session_lifetime += Duration::from_secs(1);
        assert_eq!(apply(&new, &mut settings).need_restart, ["session_lifetime"]);
    }

    /// `tls.plaintext` must wait for the restart, because its default depends on `tls.client_ca`.
    /// The metrics token must wait too, because the metrics port stays open until then.
    #[test]
    fn reload_of_empty_file_opens_nothing() {
        let directory = tempfile::tempdir().expect("a directory");
        let [file, token] = ["trine.toml", "token"].map(|name| directory.path().join(name));
        fs::write(&token, "long-enough-for-a-token").expect("written");
        let resolve = |text: &str| {
            fs::write(&file, text).expect("written");
            Settings::resolve(Flags::default(), Some(&file)).expect("valid")
        };
        let mut settings = resolve(&format!(
            "metrics_token_file = {token:?}\n[listen]\nmetrics = \"0.0.0.0:9100\"\n\
             [tls]\ncert = \"c\"\nkey = \"k\"\nclient_ca = \"a\"\n"
        ));
        let before = settings.clone();
        assert_eq!(before.tls_plaintext, Plaintext::Local);
        let reloaded = apply(&resolve(""), &mut settings);
        assert_eq!((settings, &reloaded.applied), (before, &vec![]));
        assert!(reloaded.need_restart.contains(&"tls.plaintext"));
    }

    /// Start and end of the table in the manual.
    const MARKS: (&str, &str) = ("<!-- reload -->\n", "<!-- /reload -->");

    #[test]
    fn manual_lists_settings_that_reload_applies() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/operate/nodes.md");
        let text = fs::read_to_string(&path).expect("the manual");
        let (before, rest) = text.split_once(MARKS.0).expect("a table begins");
        let (_, after) = rest.split_once(MARKS.1).expect("it ends");
        let mut table = "| setting | after a reload |\n|---|---|\n".to_owned();
        for row in ROWS {
            let effect = match row.effect {
                Effect::Reconnect => {
                    "applies to new connections; the clients are asked to connect again"
                }
                Effect::NewConnections => "applies to new connections",
                Effect::Immediate => "applies at once",
                Effect::Restart | Effect::FirstStart => continue,
            };
            let names = row.name.replace(", ", "`, `");
            writeln!(table, "| `{names}` | {effect} |").expect("a String");
        }
        testkit::golden(&path, &format!("{before}{}{table}{}{after}", MARKS.0, MARKS.1));
    }
}
