//! Connections from a primary endpoint to the gate of the primary's node.
//!
//! ```text
//!  after the proofs
//!    ── introduction ───────────────────────────►
//!    ── store ──────────────────────────────────►   a probe, any number of times
//!    ◄───────────────────────────────── answer ──
//!    ── store, addresses of a client ───────────►   an offer
//!    ◄───────────────────────────────── answer ──
//!    ◄═ the client's bytes, if it is accepted ══►
//! ```
//!
//! Once a client is accepted, only the store parses the connection. So the client cannot act as a
//! peer.

use super::{
    PeerContext, PeerError, Step,
    hello::Purpose,
    introduction::{receive, send},
    stores,
};
use crate::{
    endpoint::{Addresses, Declined, Duplex, Upstream},
    net::accept::ConnectionPermit,
};
use base::NodeId;
use membership::Introduction;
use shards::StoreName;
use std::{net::IpAddr, time::Duration};
use store::endpoint::client_address;
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsStream;

const SERVING: u8 = 0;
const NOT_SERVING: u8 = 1;
const FULL: u8 = 2;

#[derive(Debug, PartialEq, Eq)]
struct Request {
    store: StoreName,
    /// `None` for a probe.
    client: Option<Addresses>,
}

impl Request {
    fn encode(&self) -> Vec<u8> {
        let client =
            self.client.map_or_else(String::new, |it| format!("{} {}", it.remote, it.local));
        [&[self.store.number][..], &self.store.node.0.to_be_bytes(), client.as_bytes()].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let ([number, node @ ..], client) = bytes.split_first_chunk::<9>()?;
        let store = StoreName { node: NodeId(u64::from_be_bytes(*node)), number: *number };
        if client.is_empty() {
            return Some(Self { store, client: None });
        }
        let (remote, local) = str::from_utf8(client).ok()?.split_once(' ')?;
        let client = Addresses { remote: remote.parse().ok()?, local: local.parse().ok()? };
        Some(Self { store, client: Some(client) })
    }
}

/// The dialer's end.
pub(crate) struct RemoteGate {
    stream: Box<TlsStream<TcpStream>>,
    store: StoreName,
    answer_timeout: Duration,
}

impl RemoteGate {
    /// Connects to the node of a store.
    pub(crate) async fn dial(peers: &PeerContext, store: StoreName) -> Result<Self, Declined> {
        let view = peers.host.views.cluster().ok_or(PeerError::ClosedHere)?;
        let mut step = Step::Connect;
        let handshake = Box::pin(async {
            let mut stream =
                stores::reach(peers, &view, store.node, Purpose::Relay, &mut step).await?;
            send(&mut stream, &view.me.encode()).await?;
            Ok(Box::new(stream))
        });
        let result = timeout(peers.handshake_timeout, handshake).await;
        let stream = result.unwrap_or(Err(PeerError::Timeout(step)))?;
        Ok(Self { stream, store, answer_timeout: peers.handshake_timeout })
    }

    /// Asks whether the store serves as the primary.
    pub(crate) async fn probe(&mut self) -> Result<(), Declined> {
        self.ask(None).await
    }

    /// Offers a client to the store.
    pub(crate) async fn open(mut self, client: Addresses) -> Result<Upstream, Declined> {
        self.ask(Some(client)).await?;
        Ok(Upstream::Peer(self.stream))
    }

    async fn ask(&mut self, client: Option<Addresses>) -> Result<(), Declined> {
        let request = Request { store: self.store, client }.encode();
        let exchange = async {
            send(&mut self.stream, &request).await?;
            receive(&mut self.stream).await
        };
        let answer = timeout(self.answer_timeout, exchange).await;
        match answer.unwrap_or(Err(PeerError::Timeout(Step::Introduction)))?[..] {
            [SERVING] => Ok(()),
            [NOT_SERVING] => Err(Declined::NotServing),
            [FULL] => Err(Declined::Full),
            _ => Err(PeerError::InvalidIntroduction("unknown answer".to_owned()).into()),
        }
    }
}

/// A client that a store of this node has accepted.
struct Accepted {
    store: Upstream,
    permit: ConnectionPermit,
}

/// Serves a connection whose dialer has proved the cluster secret.
pub(super) async fn serve(peers: &PeerContext, mut stream: Box<dyn Duplex>, from: IpAddr) {
    let Ok(Ok(peer)) = timeout(peers.handshake_timeout, receive(&mut stream)).await else { return };
    let Ok(peer) = Introduction::decode(&peer) else { return };
    // A node that is removed meanwhile gets no more answers, and so closes its clients.
    while peers.host.links.admit(peers.clock.now(), &peer).is_ok() {
        let answered = timeout(peers.handshake_timeout, answer(peers, &mut stream, from)).await;
        let Ok(Ok(accepted)) = answered else { return };
        let contact = peers.gate.hear(&peer);
        if let Some(Accepted { store, permit }) = accepted {
            peers.gate.relay_for_peer(stream, store, contact).await;
            return drop(permit);
        }
    }
}

/// Answers the next request.
async fn answer(
    peers: &PeerContext,
    stream: &mut Box<dyn Duplex>,
    from: IpAddr,
) -> Result<Option<Accepted>, PeerError> {
    let request = Request::decode(&receive(stream).await?)
        .ok_or_else(|| PeerError::InvalidIntroduction("unknown request".to_owned()))?;
    let (answer, accepted) = match pass_to_gate(peers, request, from).await {
        Ok(accepted) => (SERVING, accepted),
        Err(Declined::Full) => (FULL, None),
        Err(_) => (NOT_SERVING, None),
    };
    send(stream, &[answer]).await?;
    Ok(accepted)
}

async fn pass_to_gate(
    peers: &PeerContext,
    request: Request,
    from: IpAddr,
) -> Result<Option<Accepted>, Declined> {
    let Some(mut client) = request.client else {
        return peers.gate.probe(request.store).map(|()| None);
    };
    client.remote = client_address(client.remote, from);
    let permit = peers.gate.permit(client.remote.ip())?;
    let store = peers.gate.open(request.store, client).await?;
    Ok(Some(Accepted { store, permit }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_encoding_is_stable() {
        let store = StoreName { node: NodeId(7), number: 1 };
        let client = Addresses {
            remote: "[::2]:9".parse().unwrap(),
            local: "10.0.0.1:6380".parse().unwrap(),
        };
        let offer = b"\x01\0\0\0\0\0\0\0\x07[::2]:9 10.0.0.1:6380";
        for (client, bytes) in [(None, &offer[..9]), (Some(client), &offer[..])] {
            let request = Request { store, client };
            assert_eq!(request.encode(), bytes);
            assert_eq!(Request::decode(bytes), Some(request));
        }
        assert_eq!(Request::decode(&offer[..8]), None);
        assert_eq!(Request::decode(&offer[..20]), None);
    }
}
