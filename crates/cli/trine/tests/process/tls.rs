//! TLS for clients: a real server, and the command line over https.

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use std::{
    fs,
    io::{BufRead, BufReader},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};
use tempfile::TempDir;

const TRINE: &str = env!("CARGO_BIN_EXE_trine");
const PASSWORD: &str = "Pa55-of-this-test-only";
/// Maximum time for any expected event. A working server needs much less.
const PATIENCE: Duration = Duration::from_secs(60);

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

    /// Writes a certificate and its key to `tls.crt` and `tls.key` in a new directory, as Kubernetes names them.
    fn sign(&self, name: &str, directory: &Path) {
        let key = KeyPair::generate().expect("randomness");
        let params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
        let signed = params.signed_by(&key, &self.0).expect("a certificate");
        fs::create_dir(directory).expect("a new directory");
        fs::write(directory.join("tls.crt"), signed.pem()).expect("a file");
        fs::write(directory.join("tls.key"), key.serialize_pem()).expect("a file");
    }
}

/// A server with TLS, and the directory of all files of a test.
struct Server {
    process: Child,
    url: String,
    directory: TempDir,
}

impl Server {
    /// Starts a server that reads its certificate through `current`, a symlink to a directory.
    /// Tests replace the certificate by switching this link, as happens with cert-manager.
    fn start(arguments: &[&str]) -> (Self, Authority) {
        let directory = tempfile::tempdir().expect("a directory");
        let authority = Authority::new(&directory.path().join("ca.pem"));
        authority.sign("127.0.0.1", &directory.path().join("first"));
        symlink("first", directory.path().join("current")).expect("a link");
        fs::write(directory.path().join("password"), PASSWORD).expect("a file");
        let log = fs::File::create(directory.path().join("log")).expect("a file");
        let mut process = Command::new(TRINE)
            .args(["server", "--memory", "--listen-api", "127.0.0.1:0", "--listen-grpc", ""])
            .args(["--tls-cert", "current/tls.crt", "--tls-key", "current/tls.key"])
            .args(["--admin-password-file", "password"])
            .args(arguments)
            .current_dir(directory.path())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .expect("the binary was built");
        let lines = BufReader::new(process.stdout.take().expect("piped")).lines();
        let lines = lines.map_while(Result::ok).take_while(|line| !line.contains("ready in"));
        let urls = lines.filter_map(|line| {
            line.trim().strip_prefix("api ")?.split_whitespace().next().map(str::to_owned)
        });
        let url = urls.last().expect("the banner shows the address");
        let url = url.trim_end_matches("/v1").to_owned();
        (Self { process, url, directory }, authority)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Runs a command. Returns its exit code, standard output and standard error.
    fn run(&self, line: &str) -> (i32, String, String) {
        let output = Command::new(TRINE)
            .args(line.split(' '))
            .env("TRINE_SERVER", &self.url)
            .env("XDG_CONFIG_HOME", self.path("config"))
            .env_remove("TRINE_TOKEN_FILE")
            .current_dir(self.directory.path())
            .stdin(Stdio::null())
            .output()
            .expect("the binary was built");
        let text = |bytes| String::from_utf8(bytes).expect("plain text");
        (output.status.code().expect("not killed"), text(output.stdout), text(output.stderr))
    }

    fn log_in(&self, options: &str) {
        let (code, _, errors) = self.run(&format!("login --password-file password {options}"));
        assert_eq!(code, 0, "{errors}");
    }

    fn log(&self) -> String {
        fs::read_to_string(self.path("log")).expect("a log")
    }

    fn until_logged(&self, text: &str) {
        let until = Instant::now() + PATIENCE;
        while !self.log().contains(text) {
            assert!(Instant::now() < until, "not logged: {text}\n{}", self.log());
            std::thread::yield_now();
        }
    }

    fn hang_up(&self) {
        let status = Command::new("kill").args(["-HUP", &self.process.id().to_string()]).status();
        assert!(status.expect("kill").success());
    }

    /// Replaces the link `current` in one step.
    fn link(&self, target: &str) {
        symlink(target, self.path("next")).expect("a link");
        fs::rename(self.path("next"), self.path("current")).expect("replaced");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn command_line_remembers_authority_of_login() {
    let (server, _) = Server::start(&[]);
    assert!(server.url.starts_with("https://"), "{}", server.url);
    let (code, _, errors) = server.run("login --password-file password");
    assert_eq!(code, 6, "{errors}");
    assert!(errors.contains("UnknownIssuer") && errors.contains("--ca-file"), "{errors}");
    server.log_in("--ca-file ca.pem");
    let (code, output, errors) = server.run("whoami");
    assert_eq!((code, output.contains("nacos")), (0, true), "{errors}");
    // Plaintext is allowed by default.
    let plain = server.url.replace("https", "http");
    assert_eq!(server.run(&format!("--server {plain} health")).0, 0);
}

#[test]
fn replaced_certificate_is_used_without_restart() {
    let (server, _) = Server::start(&[]);
    server.log_in("--ca-file ca.pem");
    let other = Authority::new(&server.path("other-ca.pem"));
    other.sign("127.0.0.1", &server.path("second"));
    server.link("second");
    server.until_logged("TLS certificate replaced");
    assert_eq!(server.run("whoami").0, 6, "the first authority has not signed it");
    assert_eq!(server.run("whoami --ca-file other-ca.pem").0, 0);
    // A certificate with the wrong key is refused, and the previous certificate stays in use.
    fs::create_dir(server.path("third")).expect("a directory");
    fs::copy(server.path("first/tls.crt"), server.path("third/tls.crt")).expect("a copy");
    fs::copy(server.path("second/tls.key"), server.path("third/tls.key")).expect("a copy");
    server.link("third");
    server.hang_up();
    server.until_logged("the previous ones remain in use");
    assert_eq!(server.run("whoami --ca-file other-ca.pem").0, 0);
    server.link("first");
    server.hang_up();
    while server.run("whoami").0 != 0 {}
}

/// The client refuses a server certificate with `CA:TRUE`, and explains how to create a valid one. By default,
/// `openssl req -x509` creates certificates with `CA:TRUE`, and curl accepts them.
#[test]
fn authority_as_server_certificate_is_explained() {
    let (server, _) = Server::start(&[]);
    let key = KeyPair::generate().expect("randomness");
    let mut params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).expect("an address");
    let mut use_own = |name: &str, is_ca| {
        params.is_ca = is_ca;
        fs::create_dir(server.path(name)).expect("a directory");
        let own = params.self_signed(&key).expect("a certificate");
        fs::write(server.path(name).join("tls.crt"), own.pem()).expect("a file");
        fs::write(server.path(name).join("tls.key"), key.serialize_pem()).expect("a file");
        server.link(name);
        server.hang_up();
    };
    let login =
        |name| server.run(&format!("login --password-file password --ca-file {name}/tls.crt"));
    use_own("authority", IsCa::Ca(BasicConstraints::Unconstrained));
    server.until_logged("settings reloaded");
    let (code, _, errors) = login("authority");
    assert_eq!(code, 6, "{errors}");
    assert!(errors.contains("CA:FALSE") && !errors.contains("--ca-file"), "{errors}");
    // A self-signed certificate with `CA:FALSE`, as the error message advises, is accepted.
    use_own("server", IsCa::ExplicitNoCa);
    while login("server").0 != 0 {}
}

#[test]
fn fifo_as_certificate_does_not_block_server() {
    let (server, _) = Server::start(&[]);
    fs::create_dir(server.path("fifo")).expect("a directory");
    let status = Command::new("mkfifo").arg(server.path("fifo/tls.crt")).status();
    assert!(status.expect("mkfifo").success());
    server.link("fifo");
    server.hang_up();
    server.until_logged("it is a FIFO, but must be a regular file");
    server.log_in("--ca-file ca.pem");
}

#[test]
fn client_certificate_is_required_and_remembered() {
    let (server, authority) = Server::start(&["--tls-client-ca", "ca.pem"]);
    authority.sign("alice", &server.path("alice"));
    Authority::new(&server.path("other.pem")).sign("eve", &server.path("eve"));
    for options in ["", " --client-cert eve/tls.crt --client-key eve/tls.key"] {
        let line = format!("login --password-file password --ca-file ca.pem{options}");
        let (code, _, errors) = server.run(&line);
        assert_eq!(code, 6, "{errors}");
        assert!(errors.contains("--client-cert"), "{errors}");
    }
    server.log_in("--ca-file ca.pem --client-cert alice/tls.crt --client-key alice/tls.key");
    assert_eq!(server.run("whoami").0, 0);
    // Clients on this machine need no TLS.
    let plain = server.url.replace("https", "http");
    assert_eq!(server.run(&format!("--server {plain} health")).0, 0);
}
