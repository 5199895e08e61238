//! One connection to a Redis server, for commands whose replies are known in advance.

mod pipeline;

pub(crate) use pipeline::{Expected, Pipeline, array};

use crate::{http::REPLY_TIMEOUT, problem::WrongReply, tcp};
use bytes::BytesMut;
use std::{
    io,
    net::SocketAddr,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWriteExt},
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
        Ok(String::from_utf8_lossy(&self.query_bytes(command).await?).into_owned())
    }

    pub(crate) async fn query_bytes(&mut self, command: &str) -> Result<Vec<u8>, WrongReply> {
        Ok(self.exchange(&array(command.split(' ')), 1).await?.concat())
    }

    /// Sends encoded commands, and does not read their replies.
    pub(crate) async fn write(&mut self, request: &[u8]) -> Result<(), WrongReply> {
        within_timeout(self.stream.write_all(request)).await
    }

    /// Sends encoded commands, and returns the time until all their replies have arrived, of which
    /// there can be any number. None may be an error.
    pub(crate) async fn time(&mut self, request: &[u8]) -> Result<Duration, WrongReply> {
        const END: &str = "the end of the replies";
        let request = [request, array(["PING", END]).as_bytes()].concat();
        let (end, input) = (bulk_string(END), &mut self.input);
        let (mut reader, mut writer) = self.stream.split();
        let read = async {
            while !input.ends_with(end.as_bytes()) {
                read_more(&mut reader, input).await?;
            }
            Ok(())
        };
        let began = Instant::now();
        within_timeout(async { tokio::try_join!(writer.write_all(&request), read) }).await?;
        let took = began.elapsed();
        while let Some(length) = pipeline::reply_length(&self.input) {
            let reply = self.input.split_to(length);
            if reply.starts_with(b"-") {
                return Err(WrongReply::expected("no error", &reply));
            }
        }
        Ok(took)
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
        within_timeout(exchange).await
    }

    async fn read_replies(&mut self, count: usize) -> io::Result<Vec<BytesMut>> {
        let mut replies = Vec::with_capacity(count);
        while replies.len() < count {
            if let Some(length) = pipeline::reply_length(&self.input) {
                replies.push(self.input.split_to(length));
                continue;
            }
            read_more(&mut self.stream, &mut self.input).await?;
        }
        Ok(replies)
    }
}

async fn read_more(stream: &mut (impl AsyncRead + Unpin), input: &mut BytesMut) -> io::Result<()> {
    input.reserve(READ_BYTES);
    if stream.read_buf(input).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(())
}

async fn within_timeout<T>(exchange: impl Future<Output = io::Result<T>>) -> Result<T, WrongReply> {
    match tokio::time::timeout(REPLY_TIMEOUT, exchange).await {
        Ok(Ok(replies)) => Ok(replies),
        Ok(Err(error)) => Err(WrongReply(format!("a Redis command failed: {error}"))),
        Err(_) => Err(WrongReply::new("a Redis command timed out")),
    }
}
