//! The PROXY protocol, in which a load balancer names its client before it passes on any bytes.

use proxy_header::{Error, ParseConfig, ProxyHeader};
use std::{
    io::{self, ErrorKind},
    net::SocketAddr,
    time::Duration,
};
use tokio::{io::AsyncReadExt, net::TcpStream, time::timeout};

/// Leaves room for the extensions that cloud load balancers add.
const HEADER_BYTES_MAX: usize = 4096;
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// Clients should retry, because this also happens while an operator enables the protocol.
pub(super) const NEEDS_HEADER: &[u8] = b"-LOADING This address must send a PROXY header: \
    enable it in the proxy, or change cache.proxy_protocol_from\r\n";

/// Consumes the header, and nothing after it. Returns the client's address, or `None` for a
/// connection of the proxy itself.
///
/// # Errors
/// `InvalidData` unless a valid header arrives in time. Other kinds mean that the proxy has left.
pub(super) async fn read_header(socket: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    timeout(HEADER_TIMEOUT, read(socket)).await.map_err(|_| ErrorKind::InvalidData)?
}

async fn read(socket: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut buffer = vec![0; HEADER_BYTES_MAX];
    let mut consumed = 0;
    loop {
        let seen = consumed + socket.peek(&mut buffer[consumed..]).await?;
        if seen == consumed {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        match ProxyHeader::parse(&buffer[..seen], ParseConfig::default()) {
            Ok((header, length)) => {
                let client = header.proxied_address().map(|it| it.source);
                socket.read_exact(&mut buffer[consumed..length]).await?;
                return Ok(client);
            }
            Err(Error::BufferTooShort) if seen < HEADER_BYTES_MAX => {
                consumed += socket.read_exact(&mut buffer[consumed..seen]).await?;
            }
            Err(_) => return Err(ErrorKind::InvalidData.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::{io::AsyncWriteExt, net::TcpListener};

    const V1: &[u8] = b"PROXY TCP4 10.0.0.9 10.0.0.1 7 8\r\n";
    const V2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\x0a\0\0\x09\x0a\0\0\x01\0\x07\0\x08";
    const LOCAL: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";

    /// Sends the bytes in pieces. Returns the client's address, and the unread rest.
    async fn receive(bytes: &[u8], piece: usize) -> io::Result<(Option<SocketAddr>, String)> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut proxy = TcpStream::connect(listener.local_addr()?).await?;
        proxy.set_nodelay(true)?;
        let (mut socket, _) = listener.accept().await?;
        let send = async {
            for piece in bytes.chunks(piece) {
                proxy.write_all(piece).await?;
                tokio::task::yield_now().await;
            }
            proxy.shutdown().await
        };
        let ((), client) = tokio::try_join!(send, read(&mut socket))?;
        let mut rest = String::new();
        socket.read_to_string(&mut rest).await?;
        Ok((client, rest))
    }

    #[tokio::test]
    async fn header_in_any_pieces_is_consumed_exactly() {
        let client = Some(SocketAddr::from(([10, 0, 0, 9], 7)));
        for (header, client) in [(V1, client), (V2, client), (LOCAL, None)] {
            for piece in [1, 13, 100] {
                let received = receive(&[header, b"ping"].concat(), piece).await.unwrap();
                assert_eq!(received, (client, "ping".to_owned()));
            }
        }
    }

    #[tokio::test]
    async fn missing_oversized_or_cut_header_is_an_error() {
        let oversized = [&V2[..14], &[0xff; HEADER_BYTES_MAX]].concat();
        for (bytes, kind) in [
            (&b"*1\r\n"[..], ErrorKind::InvalidData),
            (&oversized, ErrorKind::InvalidData),
            (&V1[..20], ErrorKind::UnexpectedEof),
        ] {
            assert_eq!(receive(bytes, 1000).await.unwrap_err().kind(), kind);
        }
    }
}
