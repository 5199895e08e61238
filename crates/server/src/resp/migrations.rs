//! Connections of `MIGRATE` to other stores.

use super::{Mail, Mailbox};
use crate::phase::Phase;
use resp::{MigrationRequest, MigrationResult};
use std::{io, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    sync::{mpsc::UnboundedReceiver, watch},
    time::timeout,
};

/// Maximum size of one reply. All expected replies are short lines.
const REPLY_BYTES_MAX: u64 = 64 * 1024;

/// Sends keys to other stores until the server stops. The store sends the next request after it has received the result.
pub(super) async fn run(
    mut requests: UnboundedReceiver<MigrationRequest>,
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
        let sent = send(&request, &mut replies).await;
        let failure = sent.err().map(|error| {
            format!(
                "error or timeout with target instance {}:{}: {error}",
                request.host, request.port
            )
        });
        store.send(Mail::Migrated(MigrationResult { replies, failure }));
    }
}

async fn send(
    request: &MigrationRequest,
    replies: &mut Vec<Result<String, String>>,
) -> io::Result<()> {
    let limit: Duration = request.timeout;
    let address = (request.host.as_str(), request.port);
    let mut socket = timeout(limit, TcpStream::connect(address)).await??;
    socket.set_nodelay(true)?;
    let (read, mut write) = socket.split();
    let mut read = BufReader::new(read);
    let send = async {
        // `limit` applies to each part, so a slow transfer does not time out while it makes progress.
        for part in request.commands.chunks(REPLY_BYTES_MAX as usize) {
            timeout(limit, write.write_all(part)).await??;
        }
        Ok(())
    };
    let receive = async {
        while replies.len() < request.commands_len {
            let mut line = String::new();
            let length =
                timeout(limit, (&mut read).take(REPLY_BYTES_MAX).read_line(&mut line)).await??;
            if length == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            let line = line.trim_end();
            replies.push(match line.strip_prefix('-') {
                Some(error) => Err(error.to_owned()),
                None => Ok(line.to_owned()),
            });
        }
        Ok(())
    };
    tokio::try_join!(send, receive).map(|_: ((), ())| ())
}
