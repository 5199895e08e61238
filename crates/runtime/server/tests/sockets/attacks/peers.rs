//! Unauthenticated connections to the peer listener. TLS itself is tested by rustls. These tests
//! check authentication and the cost of attempts.

use super::setup::{PASSWORD, PATIENCE, SHORT, Target};
use membership::Secret;
use server::{ClusterSettings, Limits, Settings};
use std::net::SocketAddr;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

async fn target(limits: Limits) -> (Target, SocketAddr) {
    let mut settings = Settings::in_memory(PASSWORD, limits);
    settings.listen.peer = Some(SocketAddr::from(([127, 0, 0, 1], 0)));
    let secret = Secret::new(&[7; 32]).expect("long enough");
    settings.cluster = ClusterSettings { secret: Some(secret), ..ClusterSettings::default() };
    let target = Target::with_settings(settings).await;
    let peer = target.running.peer.expect("open: there is a secret");
    (target, peer)
}

/// Waits until the other side has closed the connection, and ignores the remaining data.
async fn closed(mut stream: TcpStream) {
    let mut rest = Vec::new();
    let ended = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut rest)).await;
    // A reset also counts as closed.
    let _ = ended.expect("it is closed");
}

#[tokio::test]
async fn junk_on_peer_port_ends_only_its_connection() {
    let (target, peer) = Box::pin(target(Limits::default())).await;
    let hello = [0x16, 3, 1, 0xff, 0xff, 1, 0, 0xff, 0xfb];
    for junk in [&b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n"[..], b"TRNP\x02D", &hello, &[0; 4096]]
    {
        let mut stream = TcpStream::connect(peer).await.expect("it listens");
        stream.write_all(junk).await.expect("room");
        stream.shutdown().await.expect("open");
        closed(stream).await;
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn silent_peer_connection_times_out() {
    let limits = Limits { peer_handshake_timeout: SHORT, ..Limits::default() };
    let (target, peer) = Box::pin(target(limits)).await;
    let stream = TcpStream::connect(peer).await.expect("it listens");
    closed(stream).await;
    assert_eq!(target.rejected(settings::limits::PEER_HANDSHAKE_TIMEOUT).await, 1);
    target.check_and_stop().await;
}

#[tokio::test]
async fn surplus_peer_handshakes_close_oldest() {
    let limits = Limits { peer_handshakes_max: 3, ..Limits::default() };
    let (target, peer) = Box::pin(target(limits)).await;
    let mut waiting = Vec::new();
    for _ in 0..5 {
        waiting.push(TcpStream::connect(peer).await.expect("it listens"));
    }
    // The two oldest connections are closed, the others stay open.
    let young = waiting.split_off(2);
    for old in waiting {
        closed(old).await;
    }
    assert_eq!(target.rejected(settings::limits::PEER_HANDSHAKES).await, 2);
    drop(young);
    target.check_and_stop().await;
}
