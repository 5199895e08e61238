//! Hellos and proofs: the part of the handshake that unauthenticated clients can reach.

use super::{
    PeerError, Step,
    hello::{HELLO_BYTES, Hello, NONCE_BYTES, Purpose, Role},
};
use hmac::{Hmac, KeyInit, Mac};
use host::KeyName;
use sha2::Sha256;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Size of the keying material that TLS exports. Only the two ends of the connection can compute
/// this material.
pub(super) const BINDING_BYTES: usize = 32;
/// Label at the start of the HMAC input. It ensures that an HMAC made for another purpose is never
/// a valid proof.
const PURPOSE: &[u8] = b"trine peer proof 1";
const PROOF_BYTES: usize = 32;

/// Keying material that binds proofs to one TLS connection.
#[derive(Clone, Copy)]
pub(super) struct Binding(pub(super) [u8; BINDING_BYTES]);

/// Both hellos, as they were sent.
struct Transcript {
    dialer: [u8; HELLO_BYTES],
    acceptor: [u8; HELLO_BYTES],
}

/// Proves to the acceptor that this node knows the key, then verifies the acceptor's proof.
pub(super) async fn dial<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    binding: Binding,
    purpose: Purpose,
    key_name: KeyName,
    key: &[u8],
    nonce: [u8; NONCE_BYTES],
) -> Result<(), PeerError> {
    let hello = Hello { role: Role::Dialer, purpose, key: key_name, nonce };
    let dialer = hello.encode();
    send(stream, &dialer, Step::Hello).await?;
    let acceptor = receive(stream, Step::Hello).await?;
    let theirs = Hello::decode(&acceptor, Role::Acceptor)?;
    // A real acceptor uses its own nonce. An equal nonce means that this node's hello was sent back
    // to it.
    if theirs.purpose != purpose || theirs.key != key_name || theirs.nonce == nonce {
        return Err(PeerError::HelloMismatch);
    }
    let transcript = Transcript { dialer, acceptor };
    let proof = transcript.proof(key, binding, Role::Dialer).finalize().into_bytes();
    send(stream, &proof, Step::Proof).await?;
    // An acceptor that rejects the proof closes the connection without a reply. A reset or another
    // error is no rejection.
    let theirs: [u8; PROOF_BYTES] = match receive(stream, Step::Proof).await {
        Err(PeerError::Io { source, .. }) if source.kind() == std::io::ErrorKind::UnexpectedEof => {
            return Err(PeerError::KeyRefused);
        }
        received => received?,
    };
    transcript.verify(key, binding, Role::Acceptor, &theirs)
}

/// Verifies the dialer's proof, then sends this node's proof. Returns the purpose of the connection
/// and the name of the key.
pub(super) async fn accept<
    S: AsyncRead + AsyncWrite + Unpin,
    Keys: IntoIterator<Item = Vec<u8>>,
>(
    stream: &mut S,
    binding: Binding,
    find_keys: impl FnOnce(KeyName) -> Keys,
    nonce: [u8; NONCE_BYTES],
) -> Result<(Purpose, KeyName), PeerError> {
    let dialer = receive(stream, Step::Hello).await?;
    let Hello { purpose, key: key_name, nonce: theirs, .. } = Hello::decode(&dialer, Role::Dialer)?;
    if theirs == nonce {
        return Err(PeerError::HelloMismatch);
    }
    let hello = Hello { role: Role::Acceptor, purpose, key: key_name, nonce };
    let acceptor = hello.encode();
    send(stream, &acceptor, Step::Hello).await?;
    let proof: [u8; PROOF_BYTES] = receive(stream, Step::Proof).await?;
    let keys: Vec<Vec<u8>> = find_keys(key_name).into_iter().collect();
    if keys.is_empty() {
        return Err(match key_name {
            KeyName::Cluster => PeerError::NoSecret,
            KeyName::Token(_) => PeerError::UnknownKey,
        });
    }
    let transcript = Transcript { dialer, acceptor };
    let key = keys.iter().find(|key| transcript.verify(key, binding, Role::Dialer, &proof).is_ok());
    let key = key.ok_or(PeerError::InvalidProof)?;
    let proof = transcript.proof(key, binding, Role::Acceptor).finalize().into_bytes();
    send(stream, &proof, Step::Proof).await?;
    Ok((purpose, key_name))
}

impl Transcript {
    fn proof(&self, key: &[u8], binding: Binding, prover: Role) -> Hmac<Sha256> {
        let mut proof = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
        // All parts have fixed lengths, so the concatenation is unambiguous.
        for part in [PURPOSE, &[prover.byte()], &self.dialer, &self.acceptor, &binding.0] {
            proof.update(part);
        }
        proof
    }

    /// Verifies a proof in constant time.
    fn verify(
        &self,
        key: &[u8],
        binding: Binding,
        prover: Role,
        proof: &[u8],
    ) -> Result<(), PeerError> {
        self.proof(key, binding, prover).verify_slice(proof).map_err(|_| PeerError::InvalidProof)
    }
}

async fn send<S: AsyncWrite + Unpin>(
    stream: &mut S,
    bytes: &[u8],
    step: Step,
) -> Result<(), PeerError> {
    stream.write_all(bytes).await.map_err(PeerError::at(step))?;
    stream.flush().await.map_err(PeerError::at(step))
}

async fn receive<S: AsyncRead + Unpin, const BYTES: usize>(
    stream: &mut S,
    step: Step,
) -> Result<[u8; BYTES], PeerError> {
    let mut bytes = [0; BYTES];
    stream.read_exact(&mut bytes).await.map_err(PeerError::at(step))?;
    Ok(bytes)
}
