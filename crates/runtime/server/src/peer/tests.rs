//! Tests of the handshake with attackers between two nodes. They use streams in memory, so nothing
//! waits for a network.

use super::hello::Purpose;
use super::{
    PeerError, Step,
    frames::{FrameReader, FrameWriter},
    hello::{HELLO_BYTES, Hello, NONCE_BYTES, Role},
    introduction::{self, INTRODUCTION_BYTES_MAX, Refusal, Reply},
    proof::{self, Binding},
    tls::Tls,
};
use bytes::Bytes;
use host::KeyName;
use membership::{LinkRefusal, TokenId};
use proptest::prelude::*;
use std::{collections::VecDeque, future::Future, time::Duration};
use testkit::Format;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex},
    join,
};
use tokio_rustls::TlsStream;

mod certificates;

const SECRET: &[u8] = b"sixteen bytes or more";
const FRAME_BYTES_MAX: usize = 1 << 20;
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

type Stream = TlsStream<DuplexStream>;

fn tls(seed: u8) -> Tls {
    Tls::with_new_key([seed; 32]).expect("ring takes any 32 bytes")
}

/// Both ends of a TLS connection: dialer and acceptor.
async fn channel() -> ((Stream, Binding), (Stream, Binding)) {
    let (near, far) = duplex(64 * 1024);
    let (dialing, accepting) = (tls(1), tls(2));
    let (dialer, acceptor) = join!(dialing.connect(near, "peer"), accepting.accept(far));
    (dialer.expect("TLS"), acceptor.expect("TLS"))
}

fn known(secret: &'static [u8]) -> impl FnOnce(KeyName) -> Option<Vec<u8>> {
    move |name| (name == KeyName::Cluster).then(|| secret.to_vec())
}

async fn dial(stream: &mut Stream, binding: Binding, secret: &[u8]) -> Result<(), PeerError> {
    proof::dial(stream, binding, Purpose::Bulk, KeyName::Cluster, secret, [1; NONCE_BYTES]).await
}

/// Runs an acceptor, which closes the connection if the proof is invalid.
async fn accept(
    mut stream: Stream,
    binding: Binding,
    secret: &'static [u8],
) -> Result<(Purpose, KeyName), PeerError> {
    proof::accept(&mut stream, binding, known(secret), [2; NONCE_BYTES]).await
}

/// Fails if the future does not complete soon.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), future).await.expect("timeout")
}

#[tokio::test]
async fn nodes_with_same_secret_authenticate() {
    let ((mut near, near_binding), (far, far_binding)) = channel().await;
    assert_eq!(near_binding.0, far_binding.0);
    let (dialed, accepted) = soon(async {
        join!(dial(&mut near, near_binding, SECRET), accept(far, far_binding, SECRET))
    })
    .await;
    dialed.expect("accepted");
    assert_eq!(accepted.expect("accepted"), (Purpose::Bulk, KeyName::Cluster));
    let ((_, other), _) = channel().await;
    assert_ne!(near_binding.0, other.0);
}

#[tokio::test]
async fn acceptor_with_two_secrets_accepts_only_these() {
    const NEXT: &[u8] = b"the next secret of this cluster";
    for (secret, is_valid) in [(SECRET, true), (NEXT, true), (b"a third one".as_slice(), false)] {
        let ((mut near, near_binding), (mut far, far_binding)) = channel().await;
        let accepting = async move {
            let both = |_| [SECRET.to_vec(), NEXT.to_vec()];
            proof::accept(&mut far, far_binding, both, [2; NONCE_BYTES]).await
        };
        let (dialed, accepted) =
            soon(async { join!(dial(&mut near, near_binding, secret), accepting) }).await;
        assert_eq!((dialed.is_ok(), accepted.is_ok()), (is_valid, is_valid));
    }
}

#[tokio::test]
async fn dialer_with_wrong_secret_gets_no_proof() {
    let ((mut near, near_binding), (far, far_binding)) = channel().await;
    let (dialed, accepted) = soon(async {
        join!(
            dial(&mut near, near_binding, b"not the secret at all"),
            accept(far, far_binding, SECRET)
        )
    })
    .await;
    assert!(matches!(accepted, Err(PeerError::InvalidProof)), "{accepted:?}");
    // The dialer received a hello, but no proof.
    assert!(matches!(dialed, Err(PeerError::KeyRefused)), "{dialed:?}");
}

#[tokio::test]
async fn broken_connection_at_the_proof_is_no_rejection() {
    let ((mut near, near_binding), (mut far, _)) = channel().await;
    let acceptor = async {
        let mut hello = [0; HELLO_BYTES];
        far.read_exact(&mut hello).await.expect("a hello");
        let theirs = Hello::decode(&hello, Role::Dialer).expect("a dialer's");
        let ours = Hello { role: Role::Acceptor, nonce: [9; NONCE_BYTES], ..theirs };
        far.write_all(&ours.encode()).await.expect("room");
        far.flush().await.expect("room");
        far.read_exact(&mut [0; 32]).await.expect("a proof");
        far.get_mut().0.write_all(b"not a TLS record").await.expect("room");
    };
    let (dialed, ()) = soon(async { join!(dial(&mut near, near_binding, SECRET), acceptor) }).await;
    assert!(matches!(dialed, Err(PeerError::Io { step: Step::Proof, .. })), "{dialed:?}");
}

#[tokio::test]
async fn acceptor_without_secret_is_refused() {
    let ((mut near, near_binding), (mut far, far_binding)) = channel().await;
    // The impostor does not know the secret. It skips the verification and sends the dialer's proof
    // back.
    let impostor = async {
        let mut hello = [0; HELLO_BYTES];
        far.read_exact(&mut hello).await.expect("a hello");
        let theirs = Hello::decode(&hello, Role::Dialer).expect("a dialer's");
        let ours = Hello { role: Role::Acceptor, nonce: [9; NONCE_BYTES], ..theirs };
        far.write_all(&ours.encode()).await.expect("room");
        far.flush().await.expect("room");
        let mut proof = [0; 32];
        far.read_exact(&mut proof).await.expect("a proof");
        // Reflection: the dialer's own proof is sent back.
        far.write_all(&proof).await.expect("room");
        far.flush().await.expect("room");
        let _ = far_binding;
    };
    let (dialed, ()) = soon(async { join!(dial(&mut near, near_binding, SECRET), impostor) }).await;
    assert!(matches!(dialed, Err(PeerError::InvalidProof)), "{dialed:?}");
}

#[tokio::test]
async fn reflected_hello_is_refused() {
    let ((mut near, near_binding), (mut far, _)) = channel().await;
    let mirror = async {
        let mut hello = [0; HELLO_BYTES];
        far.read_exact(&mut hello).await.expect("a hello");
        far.write_all(&hello).await.expect("room");
        far.flush().await.expect("room");
        // For the second attempt below: the same hello with the acceptor's role, but still with the
        // dialer's nonce.
        hello[5] = Role::Acceptor.byte();
        hello
    };
    let (dialed, changed) =
        soon(async { join!(dial(&mut near, near_binding, SECRET), mirror) }).await;
    assert!(matches!(dialed, Err(PeerError::HelloMismatch)), "{dialed:?}");
    let (mut near, mut far) = duplex(4096);
    far.write_all(&changed).await.expect("room");
    let nonce = [1; NONCE_BYTES];
    let dialed =
        proof::dial(&mut near, near_binding, Purpose::Bulk, KeyName::Cluster, SECRET, nonce).await;
    assert!(matches!(dialed, Err(PeerError::HelloMismatch)), "{dialed:?}");
}

#[tokio::test]
async fn relay_between_two_connections_is_refused() {
    // The relay has a TLS connection with each side and forwards all data unchanged.
    let ((mut dialer, dialer_binding), (mut relay_in, _)) = channel().await;
    let ((mut relay_out, _), (acceptor, acceptor_binding)) = channel().await;
    tokio::spawn(async move {
        // The result does not matter; the two ends are checked below.
        let _ = tokio::io::copy_bidirectional(&mut relay_in, &mut relay_out).await;
    });
    let (dialed, accepted) =
        soon(async {
            join!(
                dial(&mut dialer, dialer_binding, SECRET),
                accept(acceptor, acceptor_binding, SECRET),
            )
        })
        .await;
    assert!(matches!(accepted, Err(PeerError::InvalidProof)), "{accepted:?}");
    assert!(matches!(dialed, Err(PeerError::KeyRefused)), "{dialed:?}");
}

#[tokio::test]
async fn replayed_handshake_is_refused() {
    // Records the bytes that a dialer sends, like an attacker who can decrypt TLS.
    let ((mut near, near_binding), (mut far, far_binding)) = channel().await;
    let mut recorded = Vec::new();
    let listening = async {
        let mut recorder = Recorder { stream: &mut far, received: &mut recorded };
        proof::accept(&mut recorder, far_binding, known(SECRET), [2; NONCE_BYTES]).await
    };
    let (dialed, accepted) =
        soon(async { join!(dial(&mut near, near_binding, SECRET), listening) }).await;
    dialed.expect("accepted");
    accepted.expect("accepted");
    assert_eq!(recorded.len(), HELLO_BYTES + 32);
    // Two replays: the first with the binding of another TLS connection, the second with a new
    // nonce of the acceptor.
    for (binding, nonce) in [(Binding([7; 32]), [2; 32]), (far_binding, [3; 32])] {
        let (mut near, mut far) = duplex(4096);
        near.write_all(&recorded).await.expect("room");
        let accepted = soon(proof::accept(&mut far, binding, known(SECRET), nonce)).await;
        assert!(matches!(accepted, Err(PeerError::InvalidProof)), "{accepted:?}");
    }
    // Control: with the original binding and nonce, the recording is accepted. So the changed
    // values caused the refusals above.
    let (mut near, mut far) = duplex(4096);
    near.write_all(&recorded).await.expect("room");
    soon(proof::accept(&mut far, far_binding, known(SECRET), [2; 32])).await.expect("the same");
}

#[tokio::test]
async fn invalid_hello_is_refused() {
    let binding = Binding([7; 32]);
    let hello = Hello {
        role: Role::Dialer,
        purpose: Purpose::Urgent,
        key: KeyName::Token(TokenId(5)),
        nonce: [1; NONCE_BYTES],
    };
    let whole = hello.encode();
    let with = |at: usize, byte: u8| {
        let mut bytes = whole;
        bytes[at] = byte;
        bytes
    };
    for (bytes, label) in [
        (whole, "proof"),
        (with(0, b'G'), "hello"),
        (with(4, 9), "hello"),
        (with(5, b'A'), "hello"),
        (with(6, 4), "hello"),
        (with(7, 2), "hello"),
        (with(20, 1), "hello"),
    ] {
        let (mut near, mut far) = duplex(4096);
        near.write_all(&bytes).await.expect("room");
        near.write_all(&[0; 32]).await.expect("room");
        let accepted = soon(proof::accept(&mut far, binding, known(SECRET), [2; 32])).await;
        assert_eq!(accepted.expect_err("refused").label(), label);
    }
    let (near, mut far) = duplex(4096);
    drop(near);
    let accepted = soon(proof::accept(&mut far, binding, known(SECRET), [2; 32])).await;
    assert_eq!(accepted.expect_err("nobody").label(), "broken_off");
}

#[tokio::test]
async fn connection_without_tls_is_refused() {
    for junk in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[0x16, 3, 1, 0xff, 0xff, 0], &[0; 200]] {
        let (mut near, far) = duplex(64 * 1024);
        near.write_all(junk).await.expect("room");
        near.shutdown().await.expect("open");
        let accepted = soon(tls(2).accept(far)).await;
        assert_eq!(accepted.err().expect("refused").label(), "tls");
    }
}

/// 0.2.0 offers only `trine-peer`, and would take the label for an introduction.
#[tokio::test]
async fn alpn_protocol_without_labels_is_refused() {
    for (protocol, is_refused) in [("trine-peer", true), ("trine-peer/2", false)] {
        let provider = rustls::crypto::ring::default_provider().into();
        let mut config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("supported versions")
            .with_root_certificates(rustls::RootCertStore::empty())
            .with_no_client_auth();
        config.alpn_protocols = vec![protocol.into()];
        let connector = tokio_rustls::TlsConnector::from(std::sync::Arc::new(config));
        let name = "peer".try_into().expect("a host name");
        let (near, far) = duplex(64 * 1024);
        let acceptor = tls(2);
        let (_, accepted) = join!(connector.connect(name, near), soon(acceptor.accept(far)));
        // This client accepts no raw public key, so even a known protocol fails at a later step.
        let error = format!("{:?}", accepted.err().expect("refused"));
        assert_eq!(error.contains("NoApplicationProtocol"), is_refused, "{error}");
    }
}

#[tokio::test]
async fn valid_join_token_returns_cluster_secret() {
    let invited = KeyName::Token(TokenId(5));
    let find_key = |name| match name {
        KeyName::Token(TokenId(5)) => Some(b"the key of token five, long".to_vec()),
        KeyName::Token(_) | KeyName::Cluster => None,
    };
    let ((mut near, near_binding), (mut far, far_binding)) = channel().await;
    let dialing = async {
        let key = b"the key of token five, long";
        let nonce = [1; NONCE_BYTES];
        proof::dial(&mut near, near_binding, Purpose::Urgent, invited, key, nonce).await?;
        introduction::send(&mut near, b"newcomer").await?;
        Reply::decode(&introduction::receive(&mut near).await?)
    };
    let accepting = async {
        let accepted = proof::accept(&mut far, far_binding, find_key, [2; NONCE_BYTES]).await?;
        introduction::receive(&mut far).await?;
        let reply = Reply { result: Ok(SECRET.to_vec()), introduction: b"member".to_vec() };
        introduction::send(&mut far, &reply.encode()).await?;
        Ok::<_, PeerError>(accepted)
    };
    let (reply, accepted) = soon(async { join!(dialing, accepting) }).await;
    assert_eq!(accepted.expect("accepted"), (Purpose::Urgent, invited));
    assert_eq!(reply.expect("a reply").result, Ok(SECRET.to_vec()));
    let ((mut near, near_binding), (mut far, far_binding)) = channel().await;
    let other = KeyName::Token(TokenId(6));
    let (dialed, accepted) = soon(async {
        let accepting =
            async move { proof::accept(&mut far, far_binding, find_key, [2; NONCE_BYTES]).await };
        let nonce = [1; NONCE_BYTES];
        join!(proof::dial(&mut near, near_binding, Purpose::Bulk, other, SECRET, nonce), accepting)
    })
    .await;
    assert!(matches!(accepted, Err(PeerError::UnknownKey)), "{accepted:?}");
    assert!(matches!(dialed, Err(PeerError::KeyRefused)), "{dialed:?}");
}

#[tokio::test]
async fn too_long_introduction_is_refused() {
    let (mut near, mut far) = duplex(64 * 1024);
    introduction::send(&mut near, b"this is me").await.expect("room");
    assert_eq!(introduction::receive(&mut far).await.expect("heard"), b"this is me");
    near.write_all(&[0xff; 2]).await.expect("room");
    let long = introduction::receive(&mut far).await.expect_err("too long");
    assert_eq!(long.label(), "introduction");
    let sent = introduction::send(&mut near, &[0; INTRODUCTION_BYTES_MAX + 1]).await;
    assert_eq!(sent.expect_err("too long").label(), "introduction");
}

#[test]
fn handshake_keeps_its_encoding() {
    let directory = env!("CARGO_MANIFEST_DIR");
    let hellos: Format<Hello> = Format {
        name: "hello",
        version_at: 4,
        encode: |hello| hello.encode().to_vec(),
        decode: |bytes| {
            let role = if bytes[5] == b'D' { Role::Dialer } else { Role::Acceptor };
            let bytes = bytes.try_into().map_err(|_| "wrong length".to_owned())?;
            Hello::decode(bytes, role).map_err(|error| error.to_string())
        },
    };
    let nonce = [7; NONCE_BYTES];
    let (purpose, key) = (Purpose::Urgent, KeyName::Cluster);
    let dialer = Hello { role: Role::Dialer, purpose, key, nonce };
    let key = KeyName::Token(TokenId(9));
    hellos.check(
        directory,
        &[dialer, Hello { role: Role::Acceptor, purpose: Purpose::Bulk, key, nonce }],
    );
    let replies: Format<Reply> = Format {
        name: "introduction-reply",
        version_at: 0,
        encode: Reply::encode,
        decode: |bytes| Reply::decode(bytes).map_err(|error| error.to_string()),
    };
    let refusal = |kind| Err(Refusal { kind, reason: "the reason".to_owned() });
    let refusals = REFUSALS.iter().map(|kind| refusal(Some(*kind))).chain([refusal(None)]);
    let results = refusals.chain([Ok(b"the secret".to_vec())]);
    let reply = |result| Reply { result, introduction: b"introduction".to_vec() };
    replies.check(directory, &results.map(reply).collect::<Vec<_>>());
}

const REFUSALS: &[LinkRefusal] = &[
    LinkRefusal::Itself,
    LinkRefusal::OtherCluster,
    LinkRefusal::Removed,
    LinkRefusal::DuplicateIdentity,
    LinkRefusal::UnknownKey,
    LinkRefusal::OtherEngine(base::Engine::Raft, base::Engine::Zab),
];

proptest! {
    #[test]
    fn introduction_reply_round_trips(
        secret in proptest::collection::vec(any::<u8>(), 0..100),
        reason in "[a-z ]{0,40}",
        is_accepted: bool,
        kind in proptest::option::of(proptest::sample::select(REFUSALS)),
        introduction in proptest::collection::vec(any::<u8>(), 0..100),
        junk in proptest::collection::vec(any::<u8>(), 0..200),
    ) {
        let result = if is_accepted { Ok(secret) } else { Err(Refusal { kind, reason }) };
        let reply = Reply { result, introduction };
        prop_assert_eq!(Reply::decode(&reply.encode()).expect("whole"), reply);
        let _ = Reply::decode(&junk);
    }

    #[test]
    fn random_bytes_never_authenticate(
        bytes in proptest::collection::vec(any::<u8>(), 0..200),
        starts_with_hello: bool,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        runtime.block_on(async {
            for role in [Role::Dialer, Role::Acceptor] {
                let hello = Hello { role, purpose: Purpose::Bulk, key: KeyName::Cluster, nonce: [9; 32] };
                let head = if starts_with_hello { hello.encode().to_vec() } else { Vec::new() };
                let (mut near, mut far) = duplex(4096);
                near.write_all(&[head, bytes.clone()].concat()).await.expect("room");
                near.shutdown().await.expect("open");
                let (binding, nonce) = (Binding([7; 32]), [2; NONCE_BYTES]);
                let received = match role {
                    Role::Dialer => {
                        proof::accept(&mut far, binding, known(SECRET), nonce).await.map(|_| ())
                    }
                    Role::Acceptor => {
                        let key = KeyName::Cluster;
                        proof::dial(&mut far, binding, Purpose::Bulk, key, SECRET, nonce).await
                    }
                };
                assert!(received.is_err());
            }
        });
    }

    #[test]
    fn hello_round_trips(id: u64, token: bool, urgent: bool, nonce: [u8; 32]) {
        let key = if token { KeyName::Token(TokenId(id)) } else { KeyName::Cluster };
        let purpose = if urgent { Purpose::Urgent } else { Purpose::Bulk };
        for role in [Role::Dialer, Role::Acceptor] {
            let hello = Hello { role, purpose, key, nonce };
            prop_assert_eq!(Hello::decode(&hello.encode(), role).expect("whole"), hello);
        }
    }

    #[test]
    fn frames_round_trip_with_any_buffer_size(
        lens in proptest::collection::vec(1_usize..70_000, 0..12),
        room in 1_usize..100_000,
    ) {
        let frames: Vec<Bytes> = lens.iter().zip(0_u8..)
            .map(|(len, fill)| Bytes::from(vec![fill; *len])).collect();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        runtime.expect("a runtime").block_on(async {
            let (near, far) = duplex(room);
            let mut queue: VecDeque<Bytes> = frames.iter().cloned().collect();
            let writing = async move {
                let mut writer = FrameWriter::new(near, STALL_TIMEOUT);
                writer.write(|| queue.pop_front()).await.expect("room");
            };
            let reading = async {
                let mut reader = FrameReader::new(far, FRAME_BYTES_MAX);
                let mut read = Vec::new();
                while let Some(frame) = reader.next().await.expect("frames") {
                    read.push(frame);
                }
                read
            };
            let ((), read) = join!(writing, reading);
            assert_eq!(read, frames);
        });
    }
}

#[tokio::test]
async fn frame_with_invalid_length_ends_connection() {
    for (len, wrong) in
        [(0_u32, true), (FRAME_BYTES_MAX as u32 + 1, true), (u32::MAX, true), (9, false)]
    {
        let (mut near, far) = duplex(4096);
        near.write_all(&len.to_be_bytes()).await.expect("room");
        drop(near);
        let label = if wrong { "frame" } else { "broken_off" };
        let ended = FrameReader::new(far, FRAME_BYTES_MAX).next().await;
        assert_eq!(ended.expect_err("no frame").label(), label);
    }
}

#[tokio::test(start_paused = true)]
async fn peer_that_reads_nothing_is_disconnected() {
    let (near, far) = duplex(1000);
    let mut writer = FrameWriter::new(near, STALL_TIMEOUT);
    let mut frames = vec![Bytes::from(vec![7; 2000])];
    let written = writer.write(|| frames.pop()).await;
    assert!(matches!(written, Err(PeerError::Stalled(STALL_TIMEOUT))), "{written:?}");
    drop(far);
}

#[test]
fn peer_errors_contain_no_secret() {
    for error in [
        PeerError::InvalidProof,
        PeerError::UnknownKey,
        PeerError::KeyRefused,
        PeerError::Timeout(Step::Proof),
    ] {
        let shown = format!("{error} {error:?}");
        assert!(!shown.contains("sixteen"), "{shown}");
    }
}

/// Records the data that is read.
struct Recorder<'a, S> {
    stream: &'a mut S,
    received: &'a mut Vec<u8>,
}

impl<S: AsyncRead + Unpin> AsyncRead for Recorder<'_, S> {
    fn poll_read(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        buffer: &mut tokio::io::ReadBuf<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        let before = buffer.filled().len();
        let polled = std::pin::Pin::new(&mut *self.stream).poll_read(context, buffer);
        self.received.extend_from_slice(&buffer.filled()[before..]);
        polled
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Recorder<'_, S> {
    fn poll_write(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
        bytes: &[u8],
    ) -> std::task::Poll<std::io::Result<usize>> {
        std::pin::Pin::new(&mut *self.stream).poll_write(context, bytes)
    }

    fn poll_flush(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        std::pin::Pin::new(&mut *self.stream).poll_flush(context)
    }

    fn poll_shutdown(
        mut self: std::pin::Pin<&mut Self>,
        context: &mut std::task::Context<'_>,
    ) -> std::task::Poll<std::io::Result<()>> {
        std::pin::Pin::new(&mut *self.stream).poll_shutdown(context)
    }
}
