//! Connections between the nodes of a cluster: authentication, and transport of frames.
//!
//! # Problem
//! A peer can write every config and remove every instance. Therefore a node must authenticate
//! before its frames are read. Unauthenticated data has a fixed size and is parsed only by TLS and
//! `hello`. The number of unauthenticated connections is limited, and each must finish its
//! handshake within seconds.
//!
//! # Handshake, within one timeout
//! ```text
//!  dialer                                   acceptor
//!    ── TLS 1.3 with temporary keys ────────►   (or certificates of both sides, checked)
//!    ── hello: role, lane, key name, nonce ─►
//!    ◄── hello: the same, its own nonce ─────
//!    ── proof ──────────────────────────────►   the dialer proves the key first
//!    ◄────────────────────────────── proof ──
//!    ◄─ cluster labels ─────────────────────►
//!    ── introduction ───────────────────────►
//!    ◄── reply: accepted or refused, cluster secret after a join token, introduction
//!    ══ frames ═════════════════════════════►
//!    ◄─ status frames, on the urgent lane ───
//! ```
//!
//! A *proof* is an HMAC-SHA256 with the named key. It covers the role of the sender, both hellos,
//! and keying material that TLS exports for this connection. So a proof is useless
//! - for a relay between two connections, because their exported keying material differs;
//! - in a later connection, because nonces and keying material differ;
//! - when it is sent back to its sender, because the role differs.
//!
//! The acceptor sends its proof only to an authenticated dialer. So a stranger that connects
//! receives no data for an offline attack on the secret. An attacker that impersonates a dialed
//! node does get a proof, which is why secrets have a minimum length. If certificates are
//! configured, TLS verifies them, and the proofs are exchanged nevertheless. They use the cluster
//! secret, or a public placeholder if no secret is configured.
//!
//! During a rotation, a node has two cluster secrets. As an acceptor, it answers with the one that
//! the dialer has proved. As a dialer, it connects again with the next secret if the current one is
//! refused.
//!
//! A replica of the cache reaches its primary through the same handshake, up to the labels
//! (`stores.rs`). So does a client of the primary endpoint (`relay.rs`).
//!
//! # Not included
//! Separate keys for parts of the protocol: an authenticated node can send every message.

mod frames;
mod hello;
mod introduction;
mod label;
pub(crate) mod links;
pub(crate) mod listener;
mod log;
mod proof;
pub(crate) mod relay;
mod socket;
pub(crate) mod stores;
mod tls;

use crate::{
    Dialer, Limits,
    endpoint::Gate,
    machine::clock::Clock,
    net::{accept::ConnectionPermits, resolver::Resolver},
};
use hello::NONCE_BYTES;
use host::{Host, KeyName};
use introduction::Refusal;
pub(crate) use log::PeerLog;
use membership::{LinkRefusal, Secret};
use settings::limits;
use std::{fmt, io, net::IpAddr, sync::Arc, time::Duration};
pub(crate) use tls::Tls;
use tokio::sync::watch;

/// State shared by all connections between nodes.
#[derive(Clone)]
pub(crate) struct PeerContext {
    host: Arc<Host>,
    clock: Clock,
    pub(crate) dialer: Arc<dyn Dialer>,
    pub(crate) resolver: Resolver,
    /// Local address at which another node has last opened a link.
    pub(crate) reached_at: watch::Sender<Option<IpAddr>>,
    tls: Tls,
    pub(crate) peer_log: Arc<PeerLog>,
    handshakes_max: usize,
    handshake_timeout: Duration,
    stall_timeout: Duration,
    pub(crate) stores: Arc<stores::LocalStores>,
    pub(crate) gate: Arc<Gate>,
}

impl PeerContext {
    pub(crate) fn new(
        host: Arc<Host>,
        clock: Clock,
        dialer: Arc<dyn Dialer>,
        resolver: Resolver,
        tls: Tls,
        permits: Arc<ConnectionPermits>,
        limits: &Limits,
    ) -> Self {
        let stores = Arc::new(stores::LocalStores::default());
        let gate = Gate::new(host.clone(), clock, stores.clone(), permits);
        Self {
            host,
            clock,
            dialer,
            resolver,
            reached_at: watch::Sender::default(),
            tls,
            peer_log: Arc::default(),
            handshakes_max: limits.peer_handshakes_max,
            handshake_timeout: limits.peer_handshake_timeout,
            stall_timeout: limits.peer_stall_timeout,
            stores,
            gate: Arc::new(gate),
        }
    }

    /// The key with this name, if this node knows it.
    pub(crate) fn key(&self, name: KeyName) -> Option<Secret> {
        self.host.links.peer_key(self.clock.now(), name).filter(|key| self.is_usable(key))
    }

    /// All valid keys with this name: see [`host::Links::peer_keys`].
    fn keys(&self, name: KeyName) -> Vec<Secret> {
        let mut keys = self.host.links.peer_keys(self.clock.now(), name);
        keys.retain(|key| self.is_usable(key));
        keys
    }

    fn is_usable(&self, key: &Secret) -> bool {
        // Nodes that have certificates but no secret use a placeholder secret. It is public, so it
        // is only valid if TLS verifies certificates.
        self.tls.is_certified() || *key != Secret::placeholder()
    }

    /// Counts the error in the metrics if a limit or a timeout has ended the connection.
    fn count_rejection(&self, error: &PeerError) {
        let limit = match error {
            PeerError::Displaced => limits::PEER_HANDSHAKES,
            PeerError::Timeout(_) => limits::PEER_HANDSHAKE_TIMEOUT,
            PeerError::FrameSize { .. } => limits::PEER_FRAME,
            PeerError::Stalled(_) => limits::PEER_STALL,
            _ => return,
        };
        self.host.counters.reject(limit);
    }

    fn nonce(&self) -> Result<[u8; NONCE_BYTES], PeerError> {
        let mut nonce = [0; NONCE_BYTES];
        getrandom::fill(&mut nonce)
            .map_err(|error| PeerError::at(Step::Hello)(io::Error::other(error.to_string())))?;
        Ok(nonce)
    }
}

/// Steps of a connection between nodes, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Lookup,
    Connect,
    Tls,
    Hello,
    Proof,
    Introduction,
    Frames,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Lookup => "the lookup of the name",
            Self::Connect => "connecting",
            Self::Tls => "the TLS handshake",
            Self::Hello => "the exchange of hellos",
            Self::Proof => "the exchange of proofs",
            Self::Introduction => "the exchange of introductions",
            Self::Frames => "the transport of messages",
        })
    }
}

/// Reason for the end of a connection between nodes.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PeerError {
    #[error("the address cannot be resolved: {0}")]
    Unresolved(io::Error),
    #[error("the TLS handshake failed: {0}")]
    Tls(io::Error),
    /// The connection was lost, or the network reported an error.
    #[error("connection lost during {step}: {source}")]
    Io { step: Step, source: io::Error },
    /// The acceptor closed the connection instead of sending its proof.
    #[error(
        "the other node refused the secret or the join token: compare the secrets (spaces and a byte order mark count), or create a new token"
    )]
    KeyRefused,
    #[error("too many unauthenticated connections: the oldest was closed")]
    Displaced,
    #[error("timeout during {0}")]
    Timeout(Step),
    #[error("the other side is not a Trine node: it sent no hello")]
    InvalidHello,
    #[error(
        "the other node uses version {theirs} of the handshake, this node version {}: upgrade the older node",
        hello::VERSION
    )]
    VersionMismatch { theirs: u8 },
    #[error("the hello of the other node does not match: it was reflected or changed on the way")]
    HelloMismatch,
    /// The hello names a key that this node does not know.
    #[error(
        "unknown join token: it was used or revoked, has expired, or belongs to another cluster; \
         `trine cluster join-token` creates a new one"
    )]
    UnknownKey,
    /// The other node is a member of a cluster, but this node has no cluster secret.
    #[error("this node has no cluster secret, and the other node expects a member of its cluster")]
    NoSecret,
    #[error(
        "the other node has another secret (spaces and a byte order mark count), or the connection is intercepted"
    )]
    InvalidProof,
    #[error("{}", LinkRefusal::OtherLabel)]
    OtherLabel,
    #[error("invalid introduction: {0}")]
    InvalidIntroduction(String),
    /// One of the nodes was refused after its introduction.
    #[error("{}", .0.reason)]
    Refused(Refusal),
    #[error("this node is starting or has halted")]
    NotRunning,
    #[error("invalid frame size: {bytes} bytes, allowed are 1 to {bytes_max}")]
    FrameSize { bytes: u64, bytes_max: usize },
    #[error("invalid frame: {0}")]
    InvalidFrame(String),
    #[error("the other node has read nothing for {} s", .0.as_secs())]
    Stalled(Duration),
    #[error("closed by the other node")]
    ClosedByPeer,
    #[error("closed by this node")]
    ClosedHere,
}

impl PeerError {
    /// Whether the other machine has closed or reset the connection, as it does when the node's
    /// process ends.
    fn is_close_by_peer(&self) -> bool {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        match self {
            Self::ClosedByPeer => true,
            Self::Io { source, .. } => {
                matches!(source.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
            }
            _ => false,
        }
    }

    /// Whether the certificate of the other node has expired, by the clock of this one.
    fn is_expired_certificate(&self) -> bool {
        use rustls::{CertificateError::ExpiredContext, Error::InvalidCertificate};
        let Self::Tls(error) = self else { return false };
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
        matches!(cause, Some(InvalidCertificate(ExpiredContext { .. })))
    }

    /// Whether this node dialed itself, because its own address is among the seeds.
    fn is_own_address(&self) -> bool {
        matches!(self, Self::Refused(Refusal { kind: Some(LinkRefusal::Itself), .. }))
    }

    /// Label in the metrics.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Unresolved(_) => "unresolved",
            Self::Tls(_) => "tls",
            Self::Io { .. } | Self::ClosedByPeer => "broken_off",
            Self::KeyRefused | Self::UnknownKey | Self::NoSecret | Self::InvalidProof => "proof",
            Self::OtherLabel => "label",
            Self::Displaced => "crowded",
            Self::Timeout(_) => "timeout",
            Self::InvalidHello | Self::VersionMismatch { .. } | Self::HelloMismatch => "hello",
            Self::InvalidIntroduction(_) | Self::Refused(_) | Self::NotRunning => "introduction",
            Self::FrameSize { .. } | Self::InvalidFrame(_) => "frame",
            Self::Stalled(_) => "stalled",
            Self::ClosedHere => "hung_up",
        }
    }

    /// Returns a function that wraps an I/O error that occurred during `step`.
    fn at(step: Step) -> impl Fn(io::Error) -> Self {
        move |source| Self::Io { step, source }
    }
}

#[cfg(test)]
mod tests;
