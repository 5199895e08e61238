//! The connections to a running Redis or Valkey: one for its stream, and one for each `INFO`.
//!
//! No message quotes the address as it was given, or the reply to `AUTH`, because both can contain
//! a password.

use super::{
    Import,
    failures::{self, NOT_IMPORTED},
    memory::MemoryLimit,
    target::Offer,
};
use crate::{
    clock::now_ms,
    command::shared::password,
    problem::{Exit, Failure},
};
use base::{Now, Rng};
use keyspace::write_command;
use mirror::{Follower, FollowerInput, FollowerOutput, SourceStatus};
use std::{
    future, io,
    path::{Path, PathBuf},
    str::FromStr,
    time::Duration,
};
use tls::{ClientIdentity, TlsClient};
use tokio::{
    io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader},
    net::TcpStream,
    time::{sleep, timeout},
};

const DEFAULT_PORT: u16 = 6379;
const DEFAULT_USER: &str = "default";
/// Interval at which the replica does its timed work while nothing arrives.
const TICK: Duration = Duration::from_millis(50);
const READ_BYTES: usize = 64 << 10;
/// Maximum size of the replies to `AUTH` and `INFO` together.
const REPLY_BYTES_MAX: u64 = 1 << 20;
/// Maximum length of a reply in a message.
const SHOWN_CHARS_MAX: usize = 200;

/// Options for a running server.
#[derive(clap::Args, Debug, Default, PartialEq, Eq)]
pub(super) struct SourceOptions {
    /// ACL user of the source; default: `default`
    #[arg(long, value_name = "USER")]
    source_user: Option<String>,
    /// File with the password for the source. With only --source-user: prompt, or standard input
    #[arg(long, value_name = "FILE")]
    source_password_file: Option<PathBuf>,
    /// Trust a source whose certificate this CA has signed, in PEM; default: the system's CAs
    #[arg(long, value_name = "FILE")]
    source_ca_file: Option<PathBuf>,
    /// Authenticate to the source with this certificate, in PEM
    #[arg(long, value_name = "FILE", requires = "source_client_key")]
    source_client_cert: Option<PathBuf>,
    /// Read the private key of --source-client-cert from this file, in PEM
    #[arg(long, value_name = "FILE", requires = "source_client_cert")]
    source_client_key: Option<PathBuf>,
}

impl SourceOptions {
    fn login(&self) -> Result<Option<(String, String)>, Failure> {
        if self.source_user.is_none() && self.source_password_file.is_none() {
            return Ok(None);
        }
        let file = self.source_password_file.as_deref();
        let next = if file.is_some() {
            "check the file's path and permissions, and that its first line is the password"
        } else {
            "give one with --source-password-file"
        };
        let password = password::read(file, "password of the source")
            .map_err(|failure| failure.with_next(next))?;
        Ok(Some((self.source_user.as_deref().unwrap_or(DEFAULT_USER).to_owned(), password)))
    }

    fn tls(&self, is_used: bool) -> Result<Option<TlsClient>, Failure> {
        let identity = self.source_client_cert.clone().zip(self.source_client_key.clone());
        let identity = identity.map(|(certificate, key)| ClientIdentity { certificate, key });
        if !is_used && (identity.is_some() || self.source_ca_file.is_some()) {
            return Err(invalid("redis:// uses no certificates", "write rediss:// for TLS"));
        }
        let client = || TlsClient::new(self.source_ca_file.as_deref(), identity.as_ref());
        let next = "correct --source-ca-file, --source-client-cert and --source-client-key";
        is_used.then(client).transpose().map_err(|error| invalid(&error.to_string(), next))
    }
}

fn invalid(why: &str, next: &str) -> Failure {
    Failure::usage(NOT_IMPORTED, why, next)
}

trait Socket: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Socket for T {}

/// The reply to `INFO`.
struct Info(String);

impl Info {
    fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.lines().filter_map(|line| line.split_once(':'))
    }

    fn get<T: FromStr>(&self, name: &str) -> Option<T> {
        self.fields().find(|(field, _)| *field == name)?.1.parse().ok()
    }

    /// `None` unless the server is a primary. The offset of a replica proves nothing, because it
    /// may lag.
    fn status(&self) -> Option<SourceStatus> {
        let database = |(name, value): (&str, &str)| {
            let keys = value.strip_prefix("keys=")?.split(',').next()?.parse().ok()?;
            Some((name.strip_prefix("db")?.parse().ok()?, keys))
        };
        let keys = self.fields().filter_map(database).filter(|(_, keys)| *keys > 0).collect();
        self.get::<String>("role").filter(|role| role == "master")?;
        let stream = self.get("master_replid")?;
        Some(SourceStatus { stream, offset: self.get("master_repl_offset")?, keys })
    }
}

/// A running server.
pub(super) struct Source {
    host: String,
    port: u16,
    login: Option<(String, String)>,
    tls: Option<TlsClient>,
    timeout: Duration,
}

impl Source {
    /// Returns `None` if `location` names files.
    pub(super) fn of(
        location: &Path,
        options: &SourceOptions,
        timeout: Duration,
    ) -> Result<Option<Self>, Failure> {
        let text = location.to_string_lossy();
        if text.contains('@') && !location.exists() {
            let why =
                "the address has a user or a password, and others can see a command's arguments";
            return Err(invalid(why, "use --source-user and --source-password-file"));
        }
        let Some((scheme, rest)) = text.split_once("://") else {
            if *options != SourceOptions::default() {
                return Err(invalid(
                    "files need no --source options",
                    "write redis:// before a host",
                ));
            }
            return Ok(None);
        };
        let address = http_client::parse_authority(rest.trim_end_matches('/'), DEFAULT_PORT);
        let Some((host, port)) = address.filter(|_| ["redis", "rediss"].contains(&scheme)) else {
            let next = "write redis://HOST:PORT or rediss://HOST:PORT; all databases are imported";
            return Err(invalid("the address of the source is invalid", next));
        };
        let tls = options.tls(scheme == "rediss")?;
        Ok(Some(Self { host, port, login: options.login()?, tls, timeout }))
    }

    pub(super) fn follower(&self, rng: Rng) -> Follower {
        let now = Now { unix_ms: now_ms(), ..Now::START };
        Follower::new(now, rng, (self.host.clone(), self.port), self.login.clone())
    }

    /// Checks that the server can be followed. Also returns its clock's lead in milliseconds.
    pub(super) async fn admit(&self, memory: MemoryLimit) -> Result<(Offer, i64), Failure> {
        let asked_ms = now_ms();
        let info = self.info().await?;
        let refuse = |why, next| self.failure(Exit::Conflict, "conflict", why, next);
        if info.get("cluster_enabled") == Some(1) {
            let next = "let stores in `manual` mode join it: see \"Migrate from Redis or Valkey\" in the manual";
            return Err(refuse("the source is a part of a Redis Cluster", next));
        }
        let Some(SourceStatus { keys, .. }) = info.status() else {
            return Err(refuse("the source is a replica or a sentinel", "name the primary"));
        };
        let offer = Offer { run_id: info.get("run_id"), keys: Some(keys), needs: None };
        memory.check(info.get("used_memory_dataset").unwrap_or(0))?;
        // Servers before Redis 6.2 do not show their time.
        let time_us = info.get::<i64>("server_time_usec");
        Ok((offer, time_us.map_or(0, |time_us| time_us / 1000 - asked_ms as i64)))
    }

    /// Identifies the process that the address leads to now.
    pub(super) async fn run_id(&self) -> Result<Option<String>, Failure> {
        Ok(self.info().await?.get("run_id"))
    }

    pub(super) async fn status(&self) -> Result<SourceStatus, String> {
        let info = self.info().await.map_err(|failure| failure.why().to_owned())?;
        info.status().ok_or_else(|| "it is no longer a primary".to_owned())
    }

    fn failure(&self, exit: Exit, code: &str, why: &str, next: &str) -> Failure {
        Failure::new(exit, code, NOT_IMPORTED, why, next)
            .at(base::join_host_port(&self.host, self.port))
    }

    async fn info(&self) -> Result<Info, Failure> {
        let next = "check --source-user and --source-password-file; the user needs INFO, PSYNC and REPLCONF";
        self.in_time(self.ask_for_info()).await.map(Info).map_err(|error| {
            let why = error.to_string();
            if error.kind() == io::ErrorKind::PermissionDenied {
                self.failure(Exit::Denied, "source-denied", &why, next)
            } else {
                let next = if self.tls.is_some() {
                    "check the address and the certificates; a port without TLS needs redis://"
                } else {
                    "check the address, and whether it needs rediss:// for TLS"
                };
                self.failure(Exit::Unavailable, "source-unreachable", &why, next)
            }
        })
    }

    async fn ask_for_info(&self) -> io::Result<String> {
        let mut request = Vec::new();
        if let Some((user, password)) = &self.login {
            // Redis 5 knows no users.
            let user = Some(user.as_str()).filter(|user| *user != DEFAULT_USER);
            let args = ["AUTH"].into_iter().chain(user).chain([password.as_str()]);
            write_command(&mut request, args.map(str::as_bytes));
        }
        write_command(&mut request, [&b"INFO"[..]].into_iter());
        let mut socket = self.connect().await?;
        send(&mut socket, &request).await?;
        let mut replies = BufReader::new(socket.take(REPLY_BYTES_MAX));
        let denied = |why: String| io::Error::new(io::ErrorKind::PermissionDenied, why);
        if self.login.is_some() && read_line(&mut replies).await?.starts_with('-') {
            return Err(denied("the source rejects the login".to_owned()));
        }
        let line = read_line(&mut replies).await?;
        let shown: String = line.chars().take(SHOWN_CHARS_MAX).collect();
        let why = format!("the source answers INFO with: {shown}");
        let length = line.strip_prefix('$').and_then(|length| length.parse::<u64>().ok());
        let Some(length) = length.filter(|length| *length < REPLY_BYTES_MAX) else {
            return Err(if line.starts_with('-') { denied(why) } else { io::Error::other(why) });
        };
        let mut text = vec![0; length as usize];
        replies.read_exact(&mut text).await?;
        Ok(String::from_utf8_lossy(&text).into_owned())
    }

    async fn connect(&self) -> io::Result<Box<dyn Socket>> {
        let socket = TcpStream::connect((self.host.as_str(), self.port)).await?;
        socket.set_nodelay(true)?;
        Ok(match &self.tls {
            Some(tls) => Box::new(tls.connect(socket, &self.host).await?),
            None => Box::new(socket),
        })
    }

    async fn in_time<T>(&self, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        let late = |_| Err(io::Error::other(format!("no answer within {:?}", self.timeout)));
        timeout(self.timeout, work).await.unwrap_or_else(late)
    }
}

async fn send(socket: &mut Box<dyn Socket>, bytes: &[u8]) -> io::Result<()> {
    socket.write_all(bytes).await?;
    socket.flush().await
}

fn closed() -> io::Error {
    io::Error::other("the source has closed the connection")
}

async fn read_line(replies: &mut (impl AsyncBufReadExt + Unpin)) -> io::Result<String> {
    let mut line = Vec::new();
    if replies.read_until(b'\n', &mut line).await? == 0 {
        return Err(closed());
    }
    Ok(String::from_utf8_lossy(&line).trim_end().to_owned())
}

/// The socket of the replica.
struct Link<'a> {
    source: &'a Source,
    socket: Option<Box<dyn Socket>>,
    buffer: Vec<u8>,
}

impl Link<'_> {
    /// Carries out an instruction. Without one, waits for bytes.
    async fn advance(&mut self, output: Option<FollowerOutput>) -> io::Result<FollowerInput<'_>> {
        match (output, &mut self.socket) {
            (Some(FollowerOutput::Connect), _) => {
                self.socket = Some(self.source.in_time(self.source.connect()).await?);
                return Ok(FollowerInput::Opened);
            }
            (Some(FollowerOutput::Close), _) => self.socket = None,
            (Some(FollowerOutput::Send(bytes)), Some(socket)) => {
                self.source.in_time(send(socket, &bytes)).await?;
            }
            (Some(FollowerOutput::Send(_)), None) => {}
            (None, None) => sleep(TICK).await,
            (None, Some(socket)) => {
                if let Ok(read) = timeout(TICK, socket.read(&mut self.buffer)).await {
                    return match read? {
                        0 => Err(closed()),
                        length => Ok(FollowerInput::Received(&self.buffer[..length])),
                    };
                }
            }
        }
        Ok(FollowerInput::Wake)
    }
}

impl Import<'_> {
    /// Keeps the replica connected. Ends only with a failure.
    pub(super) async fn replicate(&self, memory: MemoryLimit) -> Failure {
        let Some(source) = &self.source else { return future::pending().await };
        let mut link = Link { source, socket: None, buffer: vec![0; READ_BYTES] };
        loop {
            let output = self.mirror.borrow_mut().poll_link();
            let stepped = match link.advance(output).await {
                Ok(input) => self.step_link(&input, memory),
                Err(error) => self.step_link(&FollowerInput::Closed(&error.to_string()), memory),
            };
            if let Err(failure) = stepped {
                return failure.at(base::join_host_port(&source.host, source.port));
            }
        }
    }

    fn step_link(&self, input: &FollowerInput<'_>, memory: MemoryLimit) -> Result<(), Failure> {
        let mut mirror = self.mirror.borrow_mut();
        mirror.step_link(self.now(), input).map_err(failures::of_mirror)?;
        memory.check(mirror.keyspace().heap_size() as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(location: &str) -> Result<Option<(String, u16)>, Failure> {
        let source = Source::of(Path::new(location), &SourceOptions::default(), TICK)?;
        Ok(source.map(|source| (source.host, source.port)))
    }

    #[test]
    fn address_with_a_password_is_refused_unquoted() {
        assert_eq!(parse("redis://old/").unwrap(), Some(("old".into(), 6379)));
        assert_eq!(parse("redis://[::1]:7").unwrap(), Some(("::1".into(), 7)));
        assert_eq!(parse("dump.rdb").unwrap(), None);
        let refused = "redis://:secret@old redis://secret@old a:secret@old redis://old?password=secret \
                       redis://old/3 http://secret";
        for location in refused.split(' ') {
            assert!(!parse(location).unwrap_err().to_string().contains("secret"), "{location}");
        }
    }

    #[test]
    fn status_is_that_of_a_primary() {
        let rest = "master_replid:ab\r\nmaster_repl_offset:7\r\ndb0:keys=0,expires=0\r\ndb3:keys=2,expires=1\r\n";
        let status = SourceStatus { stream: "ab".into(), offset: 7, keys: [(3, 2)].into() };
        assert_eq!(Info(format!("role:master\r\n{rest}")).status(), Some(status));
        assert_eq!(Info(format!("role:slave\r\n{rest}")).status(), None);
    }
}
