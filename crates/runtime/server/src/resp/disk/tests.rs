//! Tests of the files of a replica during a full synchronisation.

use super::super::files::{FileSettings, Files};
use super::*;
use crate::{Limits, Settings, start};
use base::Now;
use keyspace::ClientId;
use store::Facts;

/// A store with its files, without a thread.
struct StoreWithFiles {
    clients: Store,
    user: ClientId,
    files: Files,
    _poll: mio::Poll,
}

impl StoreWithFiles {
    fn open(settings: &FileSettings, host: &Arc<Host>) -> Self {
        let rng = Rng::from_seed([1; 32]);
        let mut clients = Store::new(Now::START, rng.clone(), Facts::default());
        let user = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
        let poll = mio::Poll::new().expect("events");
        let waker = mio::Waker::new(poll.registry(), mio::Token(0)).expect("a waker");
        let (clock, host) = (Clock::start(), host.clone());
        let files = Files::begin(Some(settings), &mut clients, clock, rng, Arc::new(waker), host);
        let mut files = files.expect("a directory");
        while files.disk().is_none() {
            files.load(&mut clients).expect("valid files");
        }
        Self { clients, user, files, _poll: poll }
    }

    fn ask(&mut self, command: &str) -> String {
        self.clients.receive(self.user, format!("{command}\r\n").as_bytes());
        let mut reply = String::new();
        while let Some((_, output)) = self.clients.take_output() {
            reply += std::str::from_utf8(output).expect("text");
        }
        reply
    }

    /// Ends a turn. Returns whether its replies must wait.
    fn end_turn(&mut self) -> bool {
        let disk = self.files.disk().expect("open files");
        disk.end_turn(&mut self.clients);
        disk.begin_files(&mut self.clients, Instant::START);
        disk.holds_replies()
    }
}

/// Data that a primary sends for a full sync: the replies to the replica's handshake, then a file with the key `new`.
fn sync_of_primary() -> Vec<u8> {
    let mut primary = Store::new(Now::START, Rng::from_seed([2; 32]), Facts::default());
    let user = primary.connect("10.0.0.9:1", "10.0.0.1:6379");
    primary.receive(user, b"set new 1\r\n");
    let mut snapshot = primary.snapshot(SaveRequest::Dump);
    let file: Vec<u8> = std::iter::from_fn(|| snapshot.next_part()).flatten().collect();
    let id = "a".repeat(40);
    let greeting = format!("+PONG\r\n+OK\r\n+OK\r\n+OK\r\n+FULLRESYNC {id} 0\r\n");
    [greeting.as_bytes(), format!("${}\r\n", file.len()).as_bytes(), &file].concat()
}

/// The primary's keys arrive while an older base is being written. The files then still contain the
/// old keys, so a later write must wait for the new base.
#[tokio::test(flavor = "multi_thread")]
async fn changes_after_full_sync_wait_for_new_base() {
    let server = start(Settings::in_memory("a password", Limits::default())).await.expect("ports");
    let directory = tempfile::tempdir().expect("a directory");
    let settings =
        FileSettings { directory: directory.path().to_owned(), persist: CachePersist::Always };
    let mut store = StoreWithFiles::open(&settings, server.host());
    store.ask("set old 1");
    store.ask("bgrewriteaof");
    store.end_turn();
    store.clients.follow(Some(("10.0.0.2".to_owned(), 6379)));
    store.end_turn();
    store.clients.open_link();
    store.clients.receive_from_primary(&sync_of_primary());
    assert!(!store.end_turn(), "a replica confirms no changes");
    store.clients.follow(None);
    assert_eq!(store.ask("set late 1"), "+OK\r\n");
    assert!(store.end_turn());
    while store.end_turn() {
        store.files.disk().expect("open files").begin_turn(&mut store.clients);
        std::thread::yield_now();
    }
    drop(store);
    let mut store = StoreWithFiles::open(&settings, server.host());
    assert_eq!(store.ask("exists new late"), ":2\r\n");
    assert_eq!(store.ask("dbsize"), ":2\r\n");
    drop(store);
    server.stop().await;
}
