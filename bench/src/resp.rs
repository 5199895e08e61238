//! One connection to a Redis server, for commands whose replies are known in advance.

mod pipeline;

pub(crate) use pipeline::{Expected, Pipeline, array};

use crate::{http::REPLY_TIMEOUT, problem::WrongReply, tcp};
use bytes::BytesMut;
use std::{io, net::SocketAddr};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

const READ_BYTES: usize = 16 * 1024;

pub(crate) struct Resp {
    stream: TcpStream,
    input: BytesMut,
}

pub(crate) fn bulk_string(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

impl Resp {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self, WrongReply> {
        tcp::connect(address).await.map(Self::new)
    }

    pub(crate) fn new(stream: TcpStream) -> Self {
        Self { stream, input: BytesMut::new() }
    }

    /// Sends the commands as one pipeline, and checks that their replies are exactly `expected`.
    pub(crate) async fn call(
        &mut self,
        commands: &[&[&str]],
        expected: &str,
    ) -> Result<(), WrongReply> {
        let request: String = commands.iter().copied().map(array).collect();
        let replies = self.exchange(&request, commands.len()).await?.concat();
        if replies == expected.as_bytes() {
            Ok(())
        } else {
            Err(WrongReply::expected(&format!("{expected:?}"), &replies))
        }
    }

    /// Sends a pipeline, and checks each reply.
    pub(crate) async fn send(&mut self, pipeline: &Pipeline) -> Result<(), WrongReply> {
        let replies = self.exchange(&pipeline.request, pipeline.replies.len()).await?;
        for (expected, reply) in pipeline.replies.iter().zip(replies) {
            if !expected.matches(&reply) {
                let description = format!("{expected:?}");
                return Err(WrongReply::expected(&format!("{description:.200}"), &reply));
            }
        }
        Ok(())
    }

    /// Sends a command whose arguments are separated by spaces, and checks that it returns `OK`.
    pub(crate) async fn execute(&mut self, command: &str) -> Result<(), WrongReply> {
        self.call(&[&Vec::from_iter(command.split(' '))], "+OK\r\n").await
    }

    /// Sends a command whose arguments are separated by spaces, and returns its encoded reply.
    pub(crate) async fn query(&mut self, command: &str) -> Result<String, WrongReply> {
        let reply = self.exchange(&array(command.split(' ')), 1).await?.concat();
        Ok(String::from_utf8_lossy(&reply).into_owned())
    }

    /// Reads a numeric field of `INFO`.
    pub(crate) async fn info(&mut self, field: &str) -> Result<u64, WrongReply> {
        let info = self.query("INFO").await?;
        let value = |line: &str| line.strip_prefix(field)?.strip_prefix(':')?.parse().ok();
        info.lines().find_map(value).ok_or_else(|| WrongReply::expected(field, info.as_bytes()))
    }

    async fn exchange(&mut self, request: &str, count: usize) -> Result<Vec<BytesMut>, WrongReply> {
        let exchange = async {
            self.stream.write_all(request.as_bytes()).await?;
            self.read_replies(count).await
        };
        match tokio::time::timeout(REPLY_TIMEOUT, exchange).await {
            Ok(Ok(replies)) => Ok(replies),
            Ok(Err(error)) => Err(WrongReply(format!("a Redis command failed: {error}"))),
            Err(_) => Err(WrongReply::new("a Redis command timed out")),
        }
    }

    async fn read_replies(&mut self, count: usize) -> io::Result<Vec<BytesMut>> {
        let mut replies = Vec::with_capacity(count);
        while replies.len() < count {
            if let Some(length) = pipeline::reply_length(&self.input) {
                replies.push(self.input.split_to(length));
                continue;
            }
            self.input.reserve(READ_BYTES);
            if self.stream.read_buf(&mut self.input).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(replies)
    }
}
