//! TLS on the ports of clients: incomplete and invalid handshakes, and clients without TLS.

use super::{
    raw_client::{ask, connect, read_to_end, request},
    setup::{PASSWORD, SHORT, Target, soon},
};
use rcgen::{CertificateParams, KeyPair};
use server::{Limits, Plaintext, Settings, TlsSettings};
use std::{fs, net::SocketAddr, path::PathBuf, time::Duration};
use tempfile::TempDir;
use tls::TlsClient;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// First bytes of a TLS hello: a handshake record of 512 bytes with a hello of 508 bytes for TLS
/// 1.2.
const HELLO: [u8; 11] = [0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3];

/// Files of a self-signed certificate for 127.0.0.1.
struct Certificate {
    directory: TempDir,
}

impl Certificate {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let certificate = Self { directory };
        certificate.replace();
        certificate
    }

    /// Writes a new certificate to the files.
    fn replace(&self) {
        let key = KeyPair::generate().expect("randomness");
        let params = CertificateParams::new(vec!["127.0.0.1".to_owned()]).expect("an address");
        let signed = params.self_signed(&key).expect("a certificate");
        fs::write(self.path("cert.pem"), signed.pem()).expect("a file");
        fs::write(self.path("key.pem"), key.serialize_pem()).expect("a file");
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn settings(&self, plaintext: Plaintext, limits: Limits) -> Settings {
        let (certificate, key) = (self.path("cert.pem"), self.path("key.pem"));
        let tls = Some(TlsSettings { certificate, key, client_authority: None });
        Settings { tls, tls_plaintext: plaintext, ..Settings::in_memory(PASSWORD, limits) }
    }

    /// Sends a request over TLS. Returns the whole response.
    async fn ask(&self, address: SocketAddr, target: &str) -> std::io::Result<String> {
        let client = TlsClient::new(Some(&self.path("cert.pem")), None).expect("valid files");
        let mut stream = client.connect(connect(address).await, "127.0.0.1").await?;
        let request = request("GET", target, "connection: close\r\n", "");
        stream.write_all(request.as_bytes()).await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        Ok(response)
    }
}

#[tokio::test]
async fn invalid_tls_handshakes_are_closed() {
    let certificate = Certificate::new();
    let limits =
        Limits { head_timeout: Duration::from_secs(2), close_timeout: SHORT, ..Limits::default() };
    let target = Target::with_settings(certificate.settings(Plaintext::Allow, limits)).await;
    let junk = [&[0x16][..], &[0xff; 4096]].concat();
    let mut silent = Vec::new();
    for address in target.addresses() {
        // The rest of the hello never arrives.
        for begin in [&HELLO[..1], &HELLO[..5], &HELLO[..]] {
            let mut socket = connect(address).await;
            socket.write_all(begin).await.expect("sent");
            silent.push(socket);
        }
        let mut socket = connect(address).await;
        socket.write_all(&junk).await.expect("sent");
        let answer = read_to_end(&mut socket).await;
        assert!(answer.is_empty() || answer[0] == 0x15, "no alert: {answer:?}");
        let response = soon("a response", certificate.ask(address, "/livez")).await;
        assert!(response.expect("served").starts_with("HTTP/1.1 200 "));
    }
    for socket in &mut silent {
        assert_eq!(read_to_end(socket).await, b"");
    }
    assert_eq!(target.rejected(settings::limits::HEAD_TIMEOUT).await, 6);
    target.check_and_stop().await;
}

#[tokio::test]
async fn plaintext_is_refused_with_explanation() {
    let certificate = Certificate::new();
    let settings = certificate.settings(Plaintext::Refuse, Limits::default());
    let running = server::start(settings).await.expect("free ports");
    soon("ready", running.ready()).await;
    let address = running.api.expect("open");
    for (path, status, said) in [
        ("/livez", 200, ""),
        ("/readyz", 200, ""),
        ("/nacos/v1/cs/configs?dataId=a&group=g", 400, "use https"),
        ("/metrics", 400, "use https"),
        ("/v1/me", 400, "\"code\":\"tls-required\""),
        ("/", 400, "use https"),
    ] {
        let reply = ask(address, "GET", path, "").await;
        assert_eq!(reply.status, status, "{path}: {}", reply.text());
        assert!(reply.text().contains(said), "{path}: {}", reply.text());
    }
    let response = certificate.ask(address, "/v1/me").await.expect("served");
    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
    running.stop().await;
}
