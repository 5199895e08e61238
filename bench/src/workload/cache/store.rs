//! One server for Redis clients. Trine and its peers get equivalent settings.

use crate::{
    problem::{Problem, WrongReply},
    process,
    resp::{Pipeline, Resp},
    server::{self, Server, ServerKind, ServerSource},
};
use std::{
    net::SocketAddr,
    ops::Range,
    time::{Duration, Instant},
};

/// Size at which a pipeline is sent while loading. Larger ones would leave large buffers behind.
const LOAD_BYTES: usize = 16 * 1024;
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const WAIT_RETRY: Duration = Duration::from_millis(20);

/// Command-line flags with their values.
pub(super) type Flags<'a> = &'a [(&'a str, &'a str)];

/// When the append-only file is synced.
#[derive(Clone, Copy)]
pub(crate) enum Persistence {
    Never,
    EverySecond,
}

/// A running server. Dropping it kills the process.
pub(crate) struct Store {
    server: Server,
    address: SocketAddr,
}

impl Store {
    /// Starts a server that has all keys, and waits until it serves them.
    pub(crate) async fn start(
        source: &ServerSource,
        persistence: Persistence,
    ) -> Result<Self, Problem> {
        let (persist, append_only) = match persistence {
            Persistence::Never => ("never", "no"),
            Persistence::EverySecond => ("everysec", "yes"),
        };
        let trine = [
            ("--cache-cluster", "single"),
            ("--cache-persist", persist),
            ("--cache-max-memory", "4GiB"),
        ];
        let redis =
            [("--appendonly", append_only), ("--appendfsync", "everysec"), ("--maxmemory", "4gb")];
        let store = Self::start_with(source, &trine, &redis).await?;
        store.wait_for("EXISTS probe", ":0\r\n").await?;
        Ok(store)
    }

    /// Starts a server with the flags for its kind.
    pub(super) async fn start_with(
        source: &ServerSource,
        trine: Flags<'_>,
        redis: Flags<'_>,
    ) -> Result<Self, Problem> {
        let ServerSource::Binary { kind, path, .. } = source else {
            return Err(Problem::NoBinary);
        };
        let address = server::reserve_address();
        let listen = address.to_string();
        let (api, flags) = match kind {
            ServerKind::Redis => (address, redis.to_vec()),
            _ => (server::reserve_address(), [trine, &[("--listen-redis", &listen)]].concat()),
        };
        let flags = Vec::from_iter(flags.into_iter().map(|(flag, value)| (flag, value.to_owned())));
        let mut server =
            server::launch(*kind, &[path.as_path()], server::data_folder()?, api, &flags)?;
        server.wait_open().await?;
        server.wait_ready().await?;
        Ok(Self { server, address })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.server.pid
    }

    pub(super) fn port(&self) -> u16 {
        self.address.port()
    }

    pub(crate) async fn connect(&self) -> Result<Resp, WrongReply> {
        Resp::open(self.address).await
    }

    /// Repeats a command until its reply contains `part`.
    pub(super) async fn wait_for(&self, command: &str, part: &str) -> Result<(), WrongReply> {
        let until = Instant::now() + WAIT_TIMEOUT;
        loop {
            let reply = async { self.connect().await?.query(command).await }.await;
            if reply.as_ref().is_ok_and(|reply| reply.contains(part)) {
                return Ok(());
            }
            if Instant::now() > until {
                let expected = format!("{part:?} from `{command}` within {WAIT_TIMEOUT:?}");
                return Err(WrongReply::expected(&expected, reply?.as_bytes()));
            }
            tokio::time::sleep(WAIT_RETRY).await;
        }
    }

    /// Sends the commands for each key, over a connection that it then closes.
    pub(super) async fn load(
        &self,
        keys: Range<u64>,
        commands: impl Fn(&mut Pipeline, u64),
    ) -> Result<(), WrongReply> {
        let mut client = self.connect().await?;
        let mut pipeline = Pipeline::default();
        for key in keys {
            commands(&mut pipeline, key);
            if pipeline.bytes() >= LOAD_BYTES {
                client.send(&std::mem::take(&mut pipeline)).await?;
            }
        }
        client.send(&pipeline).await
    }

    /// Resident memory in bytes, after the allocator has had time to return unused pages.
    pub(super) async fn memory_after(&self, rest: Duration) -> Result<u64, Problem> {
        tokio::time::sleep(rest).await;
        Ok(process::memory(self.pid())?.rss_bytes)
    }
}
