//! Settings for the connection to other nodes: their addresses, the credentials, and the advertised
//! address.

use crate::{Flags, PeerCertificates, SettingsError, zone::Zone};
use base::Engine;
use membership::{Address, ClusterLabel, Founding, InitialData, JoinToken, Secret};
use std::{
    collections::BTreeSet,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Default port for connections between nodes.
pub const PEER_PORT: u16 = 7848;
/// Maximum size of a secret file. A larger one is probably the wrong file.
const SECRET_FILE_BYTES_MAX: usize = 64 * 1024;

/// Settings for the connection to other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterSettings {
    /// Name that the node requests. With `None`, the node is known by its id.
    pub name: Option<Arc<str>>,
    /// Where the node runs.
    pub zone: Zone,
    /// Address that other nodes connect to; detected if `None`.
    pub advertise: Option<Advertise>,
    /// Addresses at which other nodes may be found.
    pub join: Vec<Address>,
    /// Number of nodes that bootstrap the cluster together.
    pub expect: Option<u32>,
    /// Whether the node stays a learner.
    pub never_votes: bool,
    /// What the node may do while it has no cluster.
    pub founding: Founding,
    /// Data for a new cluster. The caller loads it before it starts the server.
    pub import: Option<ImportSettings>,
    /// Number that an operator raises to let a removed node join again.
    pub join_epoch: Option<u64>,
    /// Consensus engine that the operator has chosen. With `None`, a member of a cluster uses the
    /// one on its disk.
    pub engine: Option<Engine>,
    /// Shared secret with which the nodes of the cluster authenticate each other.
    pub secret: Option<Secret>,
    /// Secret that will replace `secret`. Until then, both are valid.
    pub next_secret: Option<Secret>,
    /// Label that keeps this cluster apart from its copies.
    pub label: Option<ClusterLabel>,
    /// Join token for an existing cluster.
    pub token: Option<JoinToken>,
    /// Certificates for mutual TLS.
    pub certificates: Option<PeerCertificates>,
}

/// A dump or an export of Nacos.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportSettings {
    /// Path of the file. It need not exist once the cluster does.
    pub file: PathBuf,
    /// Command-line options that say how to read it.
    pub options: String,
}

/// Address that other nodes connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advertise {
    /// Host name or IP address. An IPv6 address has no brackets.
    pub host: String,
    /// Port for other nodes. The port of the peer listener if `None`.
    pub port: Option<u16>,
}

impl ClusterSettings {
    /// Whether the settings mention a cluster. The peer listener then opens at the start.
    #[must_use]
    pub fn is_configured(&self) -> bool {
        !self.join.is_empty()
            || self.secret.is_some()
            || self.token.is_some()
            || self.certificates.is_some()
    }
}

/// Checks the given values. `restarted` means that the data directory is not empty, so it may
/// contain the secret.
pub(crate) fn resolve(flags: &Flags, restarted: bool) -> Result<ClusterSettings, SettingsError> {
    let certificates = certificates(flags)?;
    let secret = match (&flags.cluster_secret_file, &flags.cluster_secret) {
        (Some(path), _) => Some(read_secret("cluster-secret-file", path)?),
        (None, Some(secret)) => Some(secret.clone()),
        (None, None) => certificates.as_ref().map(|_| Secret::placeholder()),
    };
    let next_secret = flags.next_cluster_secret_file.as_deref();
    let next_secret =
        next_secret.map(|path| read_secret("next-cluster-secret-file", path)).transpose()?;
    let token_setting = if flags.token.is_some() { "token" } else { "token-file" };
    let token = match (&flags.token, &flags.token_file) {
        (Some(token), _) => Some(token.parse::<JoinToken>()),
        // The token file may be missing after a restart, because a node that has joined needs no
        // token.
        (None, Some(path)) if restarted && !path.exists() => None,
        (None, Some(path)) => Some(read_token(path)),
        (None, None) => None,
    };
    let label = flags.cluster_label.as_deref().map(str::parse::<ClusterLabel>).transpose();
    let settings = ClusterSettings {
        name: name(flags.name.as_deref())?,
        zone: Zone::resolve(flags)?,
        advertise: flags.advertise.as_deref().map(advertise).transpose()?,
        join: flags.join.iter().flatten().map(|text| join(text)).collect::<Result<_, _>>()?,
        // So that a node that never votes can share the settings of the founders.
        expect: flags.expect.filter(|_| flags.voter()),
        never_votes: !flags.voter(),
        founding: Founding { data: initial_data(flags), is_survey: false },
        import: import(flags)?,
        join_epoch: flags.join_epoch,
        engine: flags.consensus,
        secret,
        next_secret,
        label: label.map_err(|problem| invalid("cluster-label", problem.to_owned()))?,
        token: token.transpose().map_err(|problem| invalid(token_setting, problem))?,
        certificates,
    };
    check(&settings, token_setting, restarted)?;
    Ok(settings)
}

fn initial_data(flags: &Flags) -> InitialData {
    match flags.import {
        Some(_) => InitialData::Import,
        None if flags.has_nacos_database => InitialData::Missing,
        None => InitialData::Empty,
    }
}

fn import(flags: &Flags) -> Result<Option<ImportSettings>, SettingsError> {
    if flags.import.is_none() && flags.import_options.is_some() {
        let problem = "there is no file to read: add --import, or remove this setting";
        return Err(invalid("import-options", problem.to_owned()));
    }
    let options = flags.import_options.clone().unwrap_or_default();
    Ok(flags.import.clone().map(|file| ImportSettings { file, options }))
}

/// The given name, or else the first label of the host name, if that is a valid name.
fn name(given: Option<&str>) -> Result<Option<Arc<str>>, SettingsError> {
    if let Some(name) = given {
        membership::check_name(name)
            .map_err(|rule| invalid("name", format!("`{name}`: {rule}")))?;
        return Ok(Some(name.into()));
    }
    let host = crate::platform::host_name();
    let label = host.as_deref().and_then(|host| host.split('.').next());
    Ok(label.filter(|label| membership::check_name(label).is_ok()).map(Arc::from))
}

fn read_token(path: &Path) -> Result<JoinToken, String> {
    let failed = |problem: String| format!("{}: {problem}", path.display());
    let text = files::read_to_string(path).map_err(|error| failed(error.to_string()))?;
    text.parse().map_err(failed)
}

fn check(
    settings: &ClusterSettings,
    token_setting: &'static str,
    restarted: bool,
) -> Result<(), SettingsError> {
    let has_key = settings.secret.is_some() || settings.token.is_some();
    if !settings.join.is_empty() && !has_key && !restarted {
        let problem = "other nodes cannot authenticate this one: add --cluster-secret-file, or --token-file with a \
                       token of `trine cluster join-token`";
        return Err(invalid("join", problem.to_owned()));
    }
    if settings.next_secret.is_some() && !has_key && !restarted {
        let problem = "there is no secret to replace: use --cluster-secret-file";
        return Err(invalid("next-cluster-secret-file", problem.to_owned()));
    }
    if settings.token.is_some() && settings.join.is_empty() {
        let problem = "a join token needs the address of a running node: add --join";
        return Err(invalid(token_setting, problem.to_owned()));
    }
    if settings.join_epoch.is_some() && settings.join.is_empty() {
        let problem = "a removed node would form a cluster of its own: add --join";
        return Err(invalid("join-epoch", problem.to_owned()));
    }
    if settings.never_votes && settings.join.is_empty() {
        let problem = "a node that never votes cannot form a cluster: add --join for the voters";
        return Err(invalid("voter", problem.to_owned()));
    }
    let Some(expect) = settings.expect else { return Ok(()) };
    if expect == 1 && settings.join.is_empty() {
        return Ok(());
    }
    if settings.join.is_empty() {
        let problem = "the nodes cannot find each other: add --join for each of them".to_owned();
        return Err(invalid("expect", problem));
    }
    if settings.token.is_some() {
        let problem =
            "a join token is for an existing cluster, --expect for a new one: remove one of them";
        return Err(invalid("expect", problem.to_owned()));
    }
    if settings.secret.is_none() && !restarted {
        let problem = "the nodes cannot authenticate each other: give all of them the same --cluster-secret-file";
        return Err(invalid("expect", problem.to_owned()));
    }
    let addresses = settings.join.iter().collect::<BTreeSet<_>>().len();
    let expected = expect as usize;
    if expected * 2 <= addresses {
        let problem = format!(
            "{expect} of {addresses} addresses in --join could form two clusters: choose more than half of them"
        );
        return Err(invalid("expect", problem));
    }
    // One more node than addresses is allowed, because `join` may omit the node's own address.
    if expected > addresses + 1 {
        let problem = format!(
            "{expect} nodes need as many --join, but there are only {addresses}: add the missing ones"
        );
        return Err(invalid("expect", problem));
    }
    Ok(())
}

fn certificates(flags: &Flags) -> Result<Option<PeerCertificates>, SettingsError> {
    match (&flags.peer_tls_cert, &flags.peer_tls_key, &flags.peer_tls_ca) {
        (None, None, None) => Ok(None),
        (Some(certificate), Some(key), Some(authority)) => Ok(Some(PeerCertificates {
            certificate: certificate.clone(),
            key: key.clone(),
            authority: authority.clone(),
        })),
        _ => {
            let problem = "--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be set together";
            Err(invalid("peer-tls-cert", problem.to_owned()))
        }
    }
}

fn read_secret(setting: &'static str, path: &Path) -> Result<Secret, SettingsError> {
    let failed = |problem: String| invalid(setting, format!("{}: {problem}", path.display()));
    let bytes = files::read(path).map_err(|error| failed(error.to_string()))?;
    let size = bytes.len();
    if size > SECRET_FILE_BYTES_MAX {
        return Err(failed(format!(
            "the file has {size} bytes, a secret has at most {SECRET_FILE_BYTES_MAX}: is it the right file?"
        )));
    }
    Secret::from_file_content(&bytes).map_err(failed)
}

fn join(text: &str) -> Result<Address, SettingsError> {
    let (host, port) = host_and_port(text).map_err(|problem| invalid("join", problem))?;
    let address = base::join_host_port(&host, port.unwrap_or(PEER_PORT));
    Address::new(&address).map_err(|error| invalid("join", format!("`{text}`: {error}")))
}

fn advertise(text: &str) -> Result<Advertise, SettingsError> {
    let invalid = |problem| invalid("advertise", problem);
    let (host, port) = host_and_port(text).map_err(invalid)?;
    let unspecified = host.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_unspecified());
    if unspecified {
        let problem = format!(
            "other nodes cannot connect to `{text}`: use a host name or an IP address of this machine"
        );
        return Err(invalid(problem));
    }
    // The address is sent to every peer, so it must be a valid `Address`. If the port is not known
    // yet, the check uses 65535, which gives the longest text.
    Address::new(&base::join_host_port(&host, port.unwrap_or(u16::MAX)))
        .map_err(|error| invalid(format!("`{text}`: {error}")))?;
    Ok(Advertise { host, port })
}

/// Parses `HOST`, `HOST:PORT`, `::1` or `[::1]:PORT`.
pub(super) fn host_and_port(text: &str) -> Result<(String, Option<u16>), String> {
    let problem = || format!("`{text}` is not an address: write HOST or HOST:PORT");
    if let Ok(address) = text.parse::<SocketAddr>() {
        let port = Some(address.port()).filter(|port| *port != 0).ok_or_else(problem)?;
        return Ok((address.ip().to_string(), Some(port)));
    }
    let bare = base::bare_host(text);
    if bare.parse::<std::net::Ipv6Addr>().is_ok() {
        return Ok((bare.to_owned(), None));
    }
    let (host, port) = match text.split_once(':') {
        None => (text, None),
        Some((host, port)) => (host, Some(port)),
    };
    let port: Option<u16> = port.map(str::parse).transpose().map_err(|_| problem())?;
    let plain = host.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_'));
    if host.is_empty() || !plain || port == Some(0) {
        return Err(problem());
    }
    Ok((host.to_owned(), port))
}

fn invalid(name: &'static str, problem: String) -> SettingsError {
    SettingsError::Value { name, problem }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "a secret of more than 32 bytes, all of it printable";

    fn input(join: &[&str], secret: Option<&Path>) -> Flags {
        Flags {
            join: Some(join.iter().map(|text| (*text).to_owned()).collect()),
            cluster_secret_file: secret.map(Path::to_owned),
            ..Flags::default()
        }
    }

    fn secret_file(text: &str) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), text).expect("written");
        file
    }

    #[test]
    fn peer_address_gets_default_port() {
        for (text, address) in [
            ("a", "a:7848"),
            ("a.b-c:1", "a.b-c:1"),
            ("10.0.0.1", "10.0.0.1:7848"),
            ("::1", "[::1]:7848"),
            ("[::1]", "[::1]:7848"),
            ("[::1]:9", "[::1]:9"),
        ] {
            assert_eq!(join(text).expect(text).as_str(), address);
        }
        for text in ["", ":1", "a:", "a:b", "a:0", "a:70000", "a b", "http://a:1", "[::1]:0", "a/b"]
        {
            let error = join(text).expect_err(text).to_string();
            assert!(error.contains("write HOST or HOST:PORT"), "{error}");
        }
        assert!(advertise("0.0.0.0:7848").is_err() && advertise("::").is_err());
        let named = advertise("node-1.trine:7000").expect("valid");
        assert_eq!(named, Advertise { host: "node-1.trine".to_owned(), port: Some(7000) });
        assert!(advertise(&"a".repeat(200)).is_err());
    }

    #[test]
    fn secret_file_is_read_without_newline() {
        let read_secret = |path: &Path| read_secret("cluster-secret-file", path);
        let bare = read_secret(secret_file(SECRET).path()).expect("valid");
        for end in ["\n", "\r\n"] {
            let file = secret_file(&format!("{SECRET}{end}"));
            assert_eq!(read_secret(file.path()).expect("valid"), bare);
        }
        let error = read_secret(secret_file("short\n").path()).expect_err("short").to_string();
        assert!(error.contains("this one has 5") && !error.contains("short"), "{error}");
        assert!(
            read_secret(Path::new("/nowhere")).expect_err("none").to_string().contains("/nowhere")
        );
        assert!(!format!("{bare:?}").contains("printable"));
    }

    #[test]
    fn contradicting_cluster_settings_are_explained() {
        let file = secret_file(SECRET);
        let secret = Some(file.path());
        let five = ["a", "b", "c", "d", "e"];
        let token = "trine-0000000000000abc-".to_owned() + &"07".repeat(32);
        for (input, expected) in [
            (Flags { name: Some("a/b".into()), ..input(&[], None) }, "--name: `a/b`: a name"),
            (
                Flags { next_cluster_secret_file: Some(file.path().into()), ..input(&[], None) },
                "no secret to replace",
            ),
            (input(&["a"], None), "--join: other nodes cannot authenticate"),
            (Flags { expect: Some(3), ..input(&[], secret) }, "--expect: the nodes cannot find"),
            (Flags { expect: Some(2), ..input(&five, secret) }, "2 of 5 addresses"),
            (Flags { expect: Some(7), ..input(&five, secret) }, "7 nodes need"),
            (Flags { expect: Some(0), ..input(&["a"], secret) }, "--expect: 0 of 1"),
            (Flags { expect: Some(2), ..input(&["a", "a"], secret) }, ""),
            (
                Flags { token: Some(token.clone()), ..input(&[], None) },
                "--token: a join token needs",
            ),
            (Flags { token: Some("x".to_owned()), ..input(&["a"], None) }, "--token: this is no"),
            (
                Flags { token_file: Some(file.path().into()), ..input(&["a"], None) },
                "--token-file: /",
            ),
            (
                Flags { token: Some(token.clone()), expect: Some(1), ..input(&["a"], None) },
                "--expect: a join token is for",
            ),
            (Flags { token: Some(token.clone()), ..input(&["a"], None) }, ""),
            (Flags { expect: Some(3), ..input(&["a", "b", "c"], secret) }, ""),
            (Flags { expect: Some(3), ..input(&["a", "b"], secret) }, ""),
            (Flags { expect: Some(1), ..input(&[], None) }, ""),
            (Flags { voter: Some(false), ..input(&[], secret) }, "--voter: a node that never"),
            (Flags { voter: Some(false), expect: Some(2), ..input(&five, secret) }, ""),
            (Flags { peer_tls_key: Some("k".into()), ..input(&[], None) }, "set together"),
        ] {
            let shown = format!("{input:?}");
            match resolve(&input, false) {
                Ok(_) => assert_eq!(expected, "", "{shown}"),
                Err(error) => {
                    let error = error.to_string();
                    assert!(!expected.is_empty() && error.contains(expected), "{shown}: {error}");
                }
            }
        }
        // After a restart, no secret is required, because the data directory may contain it.
        resolve(&input(&["a"], None), true).expect("taken");
        resolve(&Flags { expect: Some(3), ..input(&["a", "b", "c"], None) }, true).expect("taken");
    }

    #[test]
    fn cluster_settings_open_peer_listener() {
        let file = secret_file(SECRET);
        let is_configured = |input| resolve(&input, true).expect("valid").is_configured();
        assert!(!is_configured(input(&[], None)));
        assert!(is_configured(input(&[], Some(file.path()))));
        assert!(is_configured(input(&["a"], None)));
    }
}
