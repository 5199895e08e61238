//! One connection to a Redis server, for commands whose replies are known in advance.

use crate::{http::REPLY_TIMEOUT, problem::WrongReply};
use std::{io, net::SocketAddr};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

pub(crate) struct Resp {
    stream: TcpStream,
    reply: Vec<u8>,
}

pub(crate) fn bulk_string(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

impl Resp {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self, WrongReply> {
        let failed = |error: io::Error| WrongReply(format!("connecting to {address}: {error}"));
        let stream = TcpStream::connect(address).await.map_err(failed)?;
        stream.set_nodelay(true).map_err(failed)?;
        Ok(Self { stream, reply: Vec::new() })
    }

    /// Sends the commands as one pipeline, and checks that their replies are exactly `expected`.
    pub(crate) async fn call(
        &mut self,
        commands: &[&[&str]],
        expected: &str,
    ) -> Result<(), WrongReply> {
        let mut request = String::new();
        for words in commands {
            request += &format!("*{}\r\n", words.len());
            request.extend(words.iter().copied().map(bulk_string));
        }
        let exchange = self.exchange(request.as_bytes(), expected.as_bytes());
        let outcome = tokio::time::timeout(REPLY_TIMEOUT, exchange).await;
        match outcome {
            Ok(Ok(())) if self.reply == expected.as_bytes() => Ok(()),
            Ok(Ok(())) => Err(WrongReply::expected(&format!("{expected:?}"), &self.reply)),
            Ok(Err(error)) => Err(WrongReply(format!("a Redis command failed: {error}"))),
            Err(_) => Err(WrongReply::new("a Redis command timed out")),
        }
    }

    /// Reads until the reply is complete, or differs from the expected one.
    async fn exchange(&mut self, request: &[u8], expected: &[u8]) -> io::Result<()> {
        self.stream.write_all(request).await?;
        self.reply.clear();
        while self.reply.len() < expected.len() && expected.starts_with(&self.reply) {
            if self.stream.read_buf(&mut self.reply).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(())
    }
}
