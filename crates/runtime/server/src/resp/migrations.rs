//! Connections that the `MIGRATE` command opens to other stores.

use super::Mailbox;
use crate::{Dialer, net::dialer::connect_to_any, tasks::phase::Phase};
use std::{io, sync::Arc};
use store::{Input, MigrationRequest, MigrationResult};
use tokio::{
    io::{
        AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt,
        BufReader,
    },
    net::lookup_host,
    sync::{mpsc::UnboundedReceiver, watch},
    time::{sleep, timeout},
};

/// Maximum size of one reply. All expected replies are short lines.
const REPLY_BYTES_MAX: u64 = 64 * 1024;

/// Sends keys to other stores until the server stops. Requests run one at a time: the store sends
/// the next one only after it has received the previous result.
pub(super) async fn run(
    mut requests: UnboundedReceiver<MigrationRequest>,
    dialer: Arc<dyn Dialer>,
    store: Mailbox,
    mut phase: watch::Receiver<Phase>,
) {
    loop {
        let request = tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            Some(request) = requests.recv() => request,
        };
        let mut replies = Vec::new();
        let sent = send(&*dialer, &request, &mut replies).await;
        let failure = sent.err().map(|error| {
            format!(
                "error or timeout with target instance {}:{}: {error}",
                request.host, request.port
            )
        });
        store.input(Input::Migrated(MigrationResult { replies, failure }));
    }
}

async fn send(
    dialer: &dyn Dialer,
    request: &MigrationRequest,
    replies: &mut Vec<Result<String, String>>,
) -> io::Result<()> {
    let connect = async {
        let addresses = lookup_host((request.host.as_str(), request.port)).await?;
        connect_to_any(dialer, addresses, request.timeout).await
    };
    let socket = timeout(request.timeout, connect).await??;
    socket.set_nodelay(true)?;
    exchange(socket, request, replies).await
}

/// Sends the commands and reads their replies. Fails if there is no progress for `request.timeout`.
async fn exchange(
    socket: impl AsyncRead + AsyncWrite,
    request: &MigrationRequest,
    replies: &mut Vec<Result<String, String>>,
) -> io::Result<()> {
    let (read, mut write) = tokio::io::split(socket);
    let mut read = BufReader::new(read);
    let (sent, mut is_sent) = watch::channel(false);
    let send = async {
        for part in request.commands.chunks(REPLY_BYTES_MAX as usize) {
            timeout(request.timeout, write.write_all(part)).await??;
        }
        sent.send_replace(true);
        Ok(())
    };
    let receive = async {
        while replies.len() < request.commands_len {
            // The reply timeout starts only after everything is sent, because the target cannot
            // reply to a command before it has received all of it.
            let overdue = async {
                drop(is_sent.wait_for(|is_sent| *is_sent).await);
                sleep(request.timeout).await;
            };
            replies.push(tokio::select! {
                biased;
                reply = read_reply(&mut read) => reply?,
                () = overdue => return Err(io::ErrorKind::TimedOut.into()),
            });
        }
        Ok(())
    };
    tokio::try_join!(send, receive).map(|_: ((), ())| ())
}

/// Reads a reply of one line. The inner error is an error reply of the target.
async fn read_reply(read: impl AsyncBufRead + Unpin) -> io::Result<Result<String, String>> {
    let mut line = String::new();
    if read.take(REPLY_BYTES_MAX).read_line(&mut line).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let line = line.trim_end();
    Ok(line.strip_prefix('-').map_or_else(|| Ok(line.to_owned()), |error| Err(error.to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const PART_BYTES: usize = REPLY_BYTES_MAX as usize;

    /// The transfer takes four times the timeout.
    #[tokio::test(start_paused = true)]
    async fn slow_transfer_times_out_only_without_progress() {
        let request = MigrationRequest {
            host: String::new(),
            port: 0,
            timeout: Duration::from_secs(1),
            commands: vec![b'x'; 10 * PART_BYTES],
            commands_len: 1,
        };
        for (reply, expected) in [("+OK\r\n", Ok(())), ("", Err(io::ErrorKind::TimedOut))] {
            let (ours, mut theirs) = tokio::io::duplex(PART_BYTES);
            let target = async {
                for _ in 0..10 {
                    tokio::time::advance(Duration::from_millis(400)).await;
                    theirs.read_exact(&mut vec![0; PART_BYTES]).await.expect("a part");
                }
                theirs.write_all(reply.as_bytes()).await.expect("it is open");
            };
            let mut replies = Vec::new();
            let (result, ()) = tokio::join!(exchange(ours, &request, &mut replies), target);
            assert_eq!(result.map_err(|error| error.kind()), expected);
        }
    }
}
