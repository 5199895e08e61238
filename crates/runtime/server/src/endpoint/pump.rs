//! Copies the bytes of one client across one hop, and closes without losing a reply.
//!
//! Only the store knows which commands have run. So a relay that wants to end closes just the
//! direction of the commands. The store then answers what it has executed, and closes the other
//! direction.

use std::{convert::Infallible, future::pending, time::Duration};
use tokio::{
    io::{self, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    time::{error::Elapsed, timeout},
};

/// Buffer for each direction. It holds one TLS record.
const BUFFER_BYTES: usize = 16 * 1024;
/// Time for a client to read its last replies and close its side.
const LINGER: Duration = Duration::from_secs(2);

/// A connection of any kind.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// Relays until the store closes the connection. No more commands are passed on after `must_leave`.
///
/// # Errors
/// If the client has accepted no replies for `stall_timeout`. The store's own limits cannot end
/// such a connection, because its close waits behind those replies.
pub(super) async fn run(
    client: impl Duplex,
    store: impl Duplex,
    must_leave: impl Future<Output = ()>,
    stall_timeout: Duration,
) -> Result<(), Elapsed> {
    let (from_client, to_client) = io::split(client);
    let (from_store, to_store) = io::split(store);
    tokio::select! {
        biased;
        ended = pass_replies(from_store, to_client, stall_timeout) => ended,
        never = pass_commands(from_client, to_store, must_leave) => match never {},
    }
}

async fn pass_commands(
    mut client: impl AsyncRead + Unpin,
    mut store: impl AsyncWrite + Unpin,
    must_leave: impl Future<Output = ()>,
) -> Infallible {
    let copy = async {
        let mut buffer = vec![0; BUFFER_BYTES];
        while let Ok(length @ 1..) = client.read(&mut buffer).await {
            if send(&mut store, &buffer[..length]).await.is_err() {
                break;
            }
        }
    };
    tokio::select! {
        biased;
        () = must_leave => {}
        () = copy => {}
    }
    let _ = store.shutdown().await;
    // Some clients read no reply before they have written their whole pipeline.
    let _ = io::copy(&mut client, &mut io::sink()).await;
    pending().await
}

async fn pass_replies(
    mut store: impl AsyncRead + Unpin,
    mut client: impl AsyncWrite + Unpin,
    stall_timeout: Duration,
) -> Result<(), Elapsed> {
    let mut buffer = vec![0; BUFFER_BYTES];
    while let Ok(length @ 1..) = store.read(&mut buffer).await {
        if timeout(stall_timeout, send(&mut client, &buffer[..length])).await?.is_err() {
            break;
        }
        if length == BUFFER_BYTES {
            // A flood of messages must not starve the commands, which share this task.
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}

/// Also flushes, because TLS keeps what a full socket has not accepted.
async fn send(sink: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    sink.write_all(bytes).await?;
    sink.flush().await
}

/// Closes a connection after `last_reply`. Unread commands would turn the close into a reset, which
/// destroys replies in transit.
pub(super) async fn close(mut client: impl Duplex, last_reply: &[u8]) {
    let linger = async {
        client.write_all(last_reply).await?;
        client.shutdown().await?;
        io::copy(&mut client, &mut io::sink()).await
    };
    let _ = timeout(LINGER, linger).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::{io::DuplexStream, task::JoinHandle};

    /// Returns the client's end, which buffers 4 bytes, the store's end, and the relay.
    fn start(
        must_leave: impl Future<Output = ()> + Send + 'static,
    ) -> (DuplexStream, DuplexStream, JoinHandle<Result<(), Elapsed>>) {
        let (client, front) = io::duplex(4);
        let (back, store) = io::duplex(64);
        let relay = run(front, back, must_leave, Duration::from_secs(10));
        (client, store, tokio::spawn(relay))
    }

    async fn rest(stream: &mut DuplexStream) -> String {
        let mut text = String::new();
        stream.read_to_string(&mut text).await.unwrap();
        text
    }

    #[tokio::test(start_paused = true)]
    async fn leaving_relay_drops_commands_and_delivers_replies() {
        let (mut client, mut store, relay) = start(async {});
        client.write_all(b"incr a\r\n").await.unwrap();
        assert_eq!(rest(&mut store).await, "");
        store.write_all(b":1\r\n:2\r\n").await.unwrap();
        drop(store);
        assert_eq!(rest(&mut client).await, ":1\r\n:2\r\n");
        assert!(relay.await.unwrap().is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn command_for_a_closed_store_loses_no_reply() {
        let (mut client, mut store, _relay) = start(pending());
        store.write_all(b":1\r\n:2\r\n").await.unwrap();
        drop(store);
        client.write_all(b"incr a\r\nincr a\r\n").await.unwrap();
        assert_eq!(rest(&mut client).await, ":1\r\n:2\r\n");
    }

    #[tokio::test(start_paused = true)]
    async fn client_that_never_reads_is_dropped() {
        let (_client, mut store, relay) = start(pending());
        store.write_all(b":1\r\n:2\r\n").await.unwrap();
        assert!(relay.await.unwrap().is_err());
    }
}
