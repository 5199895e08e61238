//! TLS for clients: a real server, and the command line over https.

use crate::harness::{Home, Server, http, redis::Connection, wait_until};
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use std::{
    fs,
    os::unix::fs::symlink,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

/// A certificate authority.
struct Authority(Issuer<'static, KeyPair>);

impl Authority {
    /// Creates an authority, and writes its certificate to this file.
    fn new(file: &Path) -> Self {
        let key = KeyPair::generate().expect("randomness");
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let own = params.self_signed(&key).expect("a certificate");
        fs::write(file, own.pem()).expect("a file");
        Self(Issuer::new(params, key))
    }

    /// Writes a certificate and its key to `tls.crt` and `tls.key` in a new directory, as
    /// Kubernetes names them.
    fn sign(&self, name: &str, directory: &Path) {
        self.sign_until(4000, name, directory);
    }

    fn sign_until(&self, year: i32, name: &str, directory: &Path) {
        let key = KeyPair::generate().expect("randomness");
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        let signed = params.signed_by(&key, &self.0).expect("a certificate");
        fs::create_dir(directory).expect("a new directory");
        fs::write(directory.join("tls.crt"), signed.pem()).expect("a file");
        fs::write(directory.join("tls.key"), key.serialize_pem()).expect("a file");
    }
}

/// Starts a server that reads its certificate through `current`, a symlink to a directory.
/// Tests replace the certificate by switching this link, as happens with cert-manager.
fn start(options: &str) -> (Server, Authority) {
    let home = Home::new();
    let authority = Authority::new(&home.path("ca.pem"));
    authority.sign("127.0.0.1", &home.path("first"));
    link(&home, "first");
    home.write("password", "Pa55-of-this-test-only");
    let line = format!(
        "server --memory --listen-api 127.0.0.1:0 --listen-grpc= --admin-password-file password \
         --tls-cert current/tls.crt --tls-key current/tls.key {options}"
    );
    (Server::start(&home, &line), authority)
}

/// Replaces the link `current` in one step.
fn link(home: &Home, target: &str) {
    symlink(target, home.path("next")).expect("a link");
    fs::rename(home.path("next"), home.path("current")).expect("replaced");
}

#[test]
fn command_line_remembers_authority_of_login() {
    let (server, _) = start("");
    assert!(server.url().starts_with("https://"), "{}", server.url());
    let errors = server.fails(6, "login --password-file password");
    assert!(errors.contains("UnknownIssuer") && errors.contains("--ca-file"), "{errors}");
    server.run("login --password-file password --ca-file ca.pem");
    assert!(server.run("whoami").contains("nacos"));
    // Plaintext is allowed by default.
    let plain = server.url().replace("https", "http");
    server.run(&format!("--server {plain} health"));
}

#[test]
fn primary_endpoint_requires_tls_even_on_loopback() {
    assert_endpoint_requires_tls("refuse");
    assert_endpoint_requires_tls("local");
}

fn assert_endpoint_requires_tls(plaintext: &str) {
    let (server, _) = start(&format!(
        "--tls-plaintext {plaintext} --cache-cluster single --cache-replicas 1 \
         --listen-redis 127.0.0.1:0 --listen-redis-primary 127.0.0.1:0",
    ));
    wait_until("the endpoint is up", || server.request("GET", "/primaryz", "").status == 200);
    let endpoint = server.addresses("primary")[0];
    assert!(Connection::open(endpoint).ask("ping").is_some_and(|it| it.contains("only TLS")));
    let output = Command::new("redis-cli")
        .args(["-p", &endpoint.port().to_string(), "--tls", "--insecure"])
        .args(["--user", "nacos", "--pass", "Pa55-of-this-test-only", "incr", "a"])
        .output()
        .expect("this test needs redis-cli");
    assert_eq!(output.stdout, b"1\n", "{output:?}");
}

#[test]
fn primary_endpoint_keeps_a_silent_anonymous_client() {
    let (server, _) = start(
        "--cache-anonymous-from 127.0.0.1 --cache-cluster single --cache-replicas 1 \
         --listen-redis 127.0.0.1:0 --listen-redis-primary 127.0.0.1:0",
    );
    wait_until("the endpoint is up", || server.request("GET", "/primaryz", "").status == 200);
    let mut pooled = Connection::open(server.addresses("primary")[0]);
    let opened = Instant::now();
    wait_until("the time for a login is over", || opened.elapsed() > Duration::from_secs(6));
    assert_eq!(pooled.ask("incr a").as_deref(), Some(":1"));
}

#[test]
fn replaced_certificate_is_used_without_restart() {
    let (server, _) = start("");
    server.run("login --password-file password --ca-file ca.pem");
    let other = Authority::new(&server.home.path("other-ca.pem"));
    other.sign("127.0.0.1", &server.home.path("second"));
    link(&server.home, "second");
    server.wait_logged("TLS certificate replaced");
    assert_eq!(server.run_with("whoami", "").0, 6, "the first authority has not signed it");
    server.run("whoami --ca-file other-ca.pem");
    // A certificate with the wrong key is refused, and the previous certificate stays in use.
    fs::create_dir(server.home.path("third")).expect("a directory");
    fs::copy(server.home.path("first/tls.crt"), server.home.path("third/tls.crt")).expect("a copy");
    fs::copy(server.home.path("second/tls.key"), server.home.path("third/tls.key"))
        .expect("a copy");
    link(&server.home, "third");
    server.process.signal("HUP");
    server.wait_logged("the previous ones remain in use");
    server.run("whoami --ca-file other-ca.pem");
    link(&server.home, "first");
    server.process.signal("HUP");
    wait_until("the first certificate is back", || server.run_with("whoami", "").0 == 0);
}

#[test]
fn continuous_backup_follows_a_new_authority() {
    let (server, _) = start("");
    server.run("login --password-file password --ca-file ca.pem");
    let _follower = server.spawn_command("backup create saved --follow --interval 200ms");
    let files = || fs::read_dir(server.home.path("saved")).map_or(0, Iterator::count);
    wait_until("the first backup", || files() > 0);
    Authority::new(&server.home.path("ca.pem")).sign("127.0.0.1", &server.home.path("second"));
    link(&server.home, "second");
    server.wait_logged("TLS certificate replaced");
    let before = files();
    server.run("config put a --content b");
    wait_until("the next backup", || files() > before);
}

/// The client refuses a server certificate with `CA:TRUE`, and explains how to create a valid one.
/// By default, `openssl req -x509` creates certificates with `CA:TRUE`, and curl accepts them.
#[test]
fn authority_as_server_certificate_is_explained() {
    let (server, _) = start("");
    let key = KeyPair::generate().expect("randomness");
    let mut params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).expect("an address");
    let mut use_own = |name: &str, is_ca| {
        params.is_ca = is_ca;
        fs::create_dir(server.home.path(name)).expect("a directory");
        let own = params.self_signed(&key).expect("a certificate");
        fs::write(server.home.path(name).join("tls.crt"), own.pem()).expect("a file");
        fs::write(server.home.path(name).join("tls.key"), key.serialize_pem()).expect("a file");
        link(&server.home, name);
        server.process.signal("HUP");
    };
    let login = |name| {
        server.run_with(&format!("login --password-file password --ca-file {name}/tls.crt"), "")
    };
    use_own("authority", IsCa::Ca(BasicConstraints::Unconstrained));
    server.wait_logged("settings reloaded");
    let (code, _, errors) = login("authority");
    assert_eq!(code, 6, "{errors}");
    assert!(errors.contains("CA:FALSE") && !errors.contains("--ca-file"), "{errors}");
    // A self-signed certificate with `CA:FALSE`, as the error message advises, is accepted.
    use_own("server", IsCa::ExplicitNoCa);
    wait_until("the login succeeds", || login("server").0 == 0);
}

#[test]
fn fifo_as_certificate_does_not_block_server() {
    let (server, _) = start("");
    fs::create_dir(server.home.path("fifo")).expect("a directory");
    let status = Command::new("mkfifo").arg(server.home.path("fifo/tls.crt")).status();
    assert!(status.expect("mkfifo").success());
    link(&server.home, "fifo");
    server.process.signal("HUP");
    server.wait_logged("it is a FIFO, but must be a regular file");
    server.run("login --password-file password --ca-file ca.pem");
}

#[test]
fn client_certificate_is_required_and_remembered() {
    let (server, authority) = start("--tls-client-ca ca.pem");
    authority.sign("alice", &server.home.path("alice"));
    Authority::new(&server.home.path("other.pem")).sign("eve", &server.home.path("eve"));
    for options in ["", " --client-cert eve/tls.crt --client-key eve/tls.key"] {
        let line = format!("login --password-file password --ca-file ca.pem{options}");
        let errors = server.fails(6, &line);
        assert!(errors.contains("--client-cert"), "{errors}");
    }
    server.run("login --password-file password --ca-file ca.pem --client-cert alice/tls.crt --client-key alice/tls.key");
    server.run("whoami");
    // Clients on this machine need no TLS.
    let plain = server.url().replace("https", "http");
    server.run(&format!("--server {plain} health"));
}

#[test]
fn expired_peer_certificate_is_named_on_both_sides() {
    let home = Home::new();
    let authority = Authority::new(&home.path("ca.pem"));
    authority.sign("127.0.0.1", &home.path("valid"));
    authority.sign_until(2020, "127.0.0.1", &home.path("expired"));
    home.write("secret", "a-cluster-secret-of-this-test-only-0123456789");
    let address = |_| format!("127.0.0.1:{}", testkit::reserve_port());
    let peers = [0, 1].map(address);
    let apis = [0, 1].map(address);
    let spawn = |node: usize, files: &str| {
        let line = format!(
            "server --data data{node} --auth off --listen-api {} --listen-grpc= --listen-peer {peer} --advertise {peer} \
             --join {} --expect 2 --cluster-secret-file secret \
             --peer-tls-ca ca.pem --peer-tls-cert {files}/tls.crt --peer-tls-key {files}/tls.key",
            apis[node],
            peers.join(","),
            peer = peers[node]
        );
        Server::spawn(&home, &format!("n{node}"), home.command(&line))
    };
    let get = |node: usize, path| {
        http::exchange(apis[node].parse().expect("an address"), "GET", path, "")
    };
    let says = |node, path, text| get(node, path).is_some_and(|it| it.body.contains(text));
    let is_ready = |node| get(node, "/readyz").is_some_and(|it| it.status == 200);
    let [_first, second] = [0, 1].map(|node| spawn(node, "valid"));
    wait_until("the cluster is ready", || is_ready(0) && is_ready(1));
    second.stop();

    link(&home, "expired");
    let second = spawn(1, "current");
    wait_until("the node names the cause", || says(1, "/readyz", "peer certificate has expired"));
    wait_until("its peer names the cause", || says(0, "/v1/warnings", "peer-certificate-expired"));
    link(&home, "valid");
    second.wait_logged("TLS certificate replaced");
    wait_until("the node is ready", || is_ready(1));
    assert!(!says(0, "/v1/warnings", "certificate"));
}
