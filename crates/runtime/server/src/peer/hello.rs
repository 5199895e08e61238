//! The hello: the first message that each side of a peer connection sends. Its size is fixed, so an
//! unauthenticated client cannot cause allocations.

use super::PeerError;
use host::KeyName;
use membership::TokenId;

/// Version of the handshake. Later versions can change everything except the first five bytes.
pub(super) const VERSION: u8 = 2;
/// First bytes of every hello.
const MAGIC: [u8; 4] = *b"TRNP";
pub(super) const HELLO_BYTES: usize = 56;
pub(super) const NONCE_BYTES: usize = 32;

const CLUSTER: u8 = 0;
const TOKEN: u8 = 1;

/// Side of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// The node that connected. It sends frames.
    Dialer,
    /// The node that accepted the connection. It receives frames.
    Acceptor,
}

impl Role {
    pub(super) fn byte(self) -> u8 {
        match self {
            Self::Dialer => b'D',
            Self::Acceptor => b'A',
        }
    }
}

/// What a connection carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The frames of the urgent lane.
    Urgent,
    /// The frames of the bulk lane.
    Bulk,
    /// The replication between two stores of the cache.
    Stores,
    /// The probes or one client of a primary endpoint.
    Relay,
}

/// First message of a side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Hello {
    pub(super) role: Role,
    pub(super) purpose: Purpose,
    /// Name of the key that both sides must prove they know.
    pub(super) key: KeyName,
    /// Random bytes, new for each hello.
    pub(super) nonce: [u8; NONCE_BYTES],
}

impl Hello {
    pub(super) fn encode(&self) -> [u8; HELLO_BYTES] {
        let mut bytes = [0; HELLO_BYTES];
        bytes[..4].copy_from_slice(&MAGIC);
        bytes[4] = VERSION;
        bytes[5] = self.role.byte();
        bytes[6] = match self.purpose {
            Purpose::Urgent => 0,
            Purpose::Bulk => 1,
            Purpose::Stores => 2,
            Purpose::Relay => 3,
        };
        match self.key {
            KeyName::Cluster => bytes[7] = CLUSTER,
            KeyName::Token(id) => {
                bytes[7] = TOKEN;
                bytes[8..16].copy_from_slice(&id.0.to_be_bytes());
            }
        }
        bytes[24..].copy_from_slice(&self.nonce);
        bytes
    }

    /// Decodes a hello.
    ///
    /// # Errors
    /// If the bytes are not a valid hello, or have another handshake version, or the sender's role
    /// is not `role`.
    pub(super) fn decode(bytes: &[u8; HELLO_BYTES], role: Role) -> Result<Self, PeerError> {
        if bytes[..4] != MAGIC {
            return Err(PeerError::InvalidHello);
        }
        if bytes[4] != VERSION {
            return Err(PeerError::VersionMismatch { theirs: bytes[4] });
        }
        if bytes[5] != role.byte() {
            return Err(PeerError::HelloMismatch);
        }
        let purpose = match bytes[6] {
            0 => Purpose::Urgent,
            1 => Purpose::Bulk,
            2 => Purpose::Stores,
            3 => Purpose::Relay,
            _ => return Err(PeerError::InvalidHello),
        };
        let id = u64::from_be_bytes(bytes[8..16].try_into().expect("eight bytes"));
        let key = match bytes[7] {
            CLUSTER if id == 0 => KeyName::Cluster,
            TOKEN => KeyName::Token(TokenId(id)),
            _ => return Err(PeerError::InvalidHello),
        };
        if bytes[16..24] != [0; 8] {
            return Err(PeerError::InvalidHello);
        }
        let nonce = bytes[24..].try_into().expect("32 bytes");
        Ok(Self { role, purpose, key, nonce })
    }
}
