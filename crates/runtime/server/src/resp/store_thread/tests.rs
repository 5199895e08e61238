//! Tests of a store's thread: a panic, and a hang.

use super::*;
use crate::{Limits, RunningServer, Settings, start};
use std::{
    io::{BufRead, Write},
    net::TcpStream,
    time::Duration,
};

/// Panics after a turn that leaves more than two keys.
fn broken_turn(store: &mut Loop, events: &mut Events) -> TurnResult {
    let end = store.turn(events);
    assert!(store.store.status().cache.keys < 3, "planted bug");
    end
}

fn context(server: &RunningServer) -> StoreContext {
    let mut settings = StoreSettings::of(&Settings::in_memory("a", Limits::default()));
    settings.store.login = false;
    StoreContext {
        resolver: crate::net::resolver::Resolver::default(),
        host: server.host().clone(),
        clock: Clock::start(),
        rng: Rng::from_seed([1; 32]),
        dialer: Arc::new(crate::TcpDialer),
        runtime: tokio::runtime::Handle::current(),
        facts: Facts::default(),
        settings,
        tls: None,
        permits: ConnectionPermits::new(&Limits::default()),
        close_timeout: Limits::default().close_timeout,
        metrics: Arc::default(),
        name: shards::StoreName { node: base::NodeId(1), number: 1 },
        cluster: None,
        config: Vec::new(),
        node: None,
        is_single: false,
        endpoint: PreferredEndpoint::Ip,
        files: None,
        primary_login: None,
        state: tokio::sync::watch::channel(CacheState::Undecided).0,
    }
}

struct Client(io::BufReader<TcpStream>);

impl Client {
    fn connect(address: SocketAddr) -> Self {
        let socket = TcpStream::connect(address).expect("the port is open");
        socket.set_read_timeout(Some(Duration::from_secs(30))).expect("a timeout");
        Self(io::BufReader::new(socket))
    }

    /// Sends a command and returns one line of its reply, like `line`.
    fn ask(&mut self, command: &str) -> String {
        let _ = write!(self.0.get_mut(), "{command}\r\n");
        self.line()
    }

    /// Reads the next line. Returns an empty string if the connection is closed.
    fn line(&mut self) -> String {
        let mut line = String::new();
        let _ = self.0.read_line(&mut line);
        line.trim_end().to_owned()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn panic_restarts_only_the_store() {
    let server = start(Settings::in_memory("a password", Limits::default())).await.expect("ports");
    server.ready().await;
    let context = context(&server);
    let metrics = context.metrics.clone();
    let listener = CacheListener::bind(([127, 0, 0, 1], 0).into()).expect("a free port");
    let address = listener.address;
    let (accounts, _accounts) = tokio::sync::mpsc::unbounded_channel();
    let (migrations, _migrations) = tokio::sync::mpsc::unbounded_channel();
    let requests = Requests { accounts, migrations };
    let store =
        StoreThread::start_with(listener, context, requests, None, broken_turn).expect("a thread");
    let talk = tokio::task::spawn_blocking(move || {
        let (mut one, mut other) = (Client::connect(address), Client::connect(address));
        assert_eq!(other.ask("set a 1"), "+OK");
        assert_eq!(one.ask("mset b 1 c 1"), "+OK");
        assert_eq!((one.ask("ping"), other.ask("ping")), (String::new(), String::new()));
        let mut later = Client::connect(address);
        assert_eq!(later.ask("dbsize"), ":0");
        assert_eq!(later.ask("set a 2"), "+OK");
    });
    talk.await.expect("the store serves again");
    assert_eq!(metrics.restarts(), 1);
    assert!(server.is_ready(), "the node goes on");
    store.stop();
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hung_store_is_replaced_and_writes_no_more() {
    let server = start(Settings::in_memory("a password", Limits::default())).await.expect("ports");
    let directory = tempfile::tempdir().expect("a directory");
    let (directory, persist) = (directory.path().to_owned(), CachePersist::Always);
    let context =
        StoreContext { files: Some(FileSettings { directory, persist }), ..context(&server) };
    let requests = || Requests {
        accounts: tokio::sync::mpsc::unbounded_channel().0,
        migrations: tokio::sync::mpsc::unbounded_channel().0,
    };
    let ((hangs, hung), (wake, woken)) = (mpsc::channel(), mpsc::channel());
    // Hangs in a command after the first key is written.
    let turn = move |store: &mut Loop, events: &mut Events| {
        if store.store.status().cache.keys == 0 {
            return store.turn(events);
        }
        let _ = hangs.send(true).map(|()| woken.recv());
        let _ = hangs.send(store.carry_out().is_continue());
        ControlFlow::Break(Ok(()))
    };
    let talk = tokio::task::spawn_blocking(move || {
        let ask = |address, command| loop {
            match Client::connect(address).ask(command) {
                reply if reply.starts_with("-LOADING") => std::thread::yield_now(),
                reply => return reply,
            }
        };
        let listener = CacheListener::bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let address = listener.address;
        let old = StoreThread::start_with(listener, context.clone(), requests(), None, turn);
        let old = old.expect("a thread");
        assert_eq!(ask(address, "dbsize"), ":0");
        let mut writer = Client::connect(address);
        writer.0.get_mut().write_all(b"set a 1\r\n").expect("sent");
        hung.recv().expect("the store hangs");
        let listener = old.listener().expect("the store runs").expect("a descriptor");
        let new = StoreThread::start(listener, context, requests(), Some(old)).expect("a thread");
        assert_eq!(ask(address, "strlen a"), ":1");
        wake.send(()).expect("the old thread waits");
        assert_eq!(hung.recv(), Ok(false), "the old store has lost its files");
        new.stop();
    });
    talk.await.expect("the new store serves");
    server.stop().await;
}

#[test]
fn connections_of_clients_and_bus_have_keepalive() {
    let listener = CacheListener::bind(([127, 0, 0, 1], 0).into()).expect("a free port");
    let listener = listener.with_bus(0).expect("a free port");
    for socket in [listener.socket, listener.bus.expect("it is open")] {
        socket.set_nonblocking(false).expect("a socket");
        let _client = Client::connect(socket.local_addr().expect("an address"));
        let (accepted, _) = socket.accept().expect("a client");
        let accepted = socket2::SockRef::from(&accepted);
        assert!(accepted.keepalive().expect("an option"));
        #[cfg(target_os = "linux")]
        {
            let idle = accepted.tcp_keepalive_time().expect("an option");
            let interval = accepted.tcp_keepalive_interval().expect("an option");
            assert!((idle + 2 * interval).as_secs() < 60, "a NAT may forget after a minute");
        }
    }
}
