//! The cache keeps its keys on disk.

use super::process::{PATIENCE, Process};
use std::{
    io::{BufRead, BufReader, Write},
    net::{SocketAddr, TcpStream},
    path::Path,
    sync::mpsc::{Sender, channel},
    time::{Duration, Instant},
};

const KILLS: u64 = 12;

fn start(data: &Path, persist: &str) -> Process {
    let cache = ["--listen-redis", "127.0.0.1:0", "--cache-cluster", "single"];
    Process::start(data, &[&cache[..], &["--cache-persist", persist]].concat())
}

struct Client(BufReader<TcpStream>);

impl Client {
    fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
        Self(BufReader::new(stream))
    }

    /// Returns the first line of the reply. `None` if the connection is closed.
    fn ask(&mut self, command: &str) -> Option<String> {
        write!(self.0.get_mut(), "{command}\r\n").ok()?;
        let mut line = String::new();
        let length = self.0.read_line(&mut line).ok()?;
        (length > 0).then(|| line.trim_end().to_owned())
    }

    /// Waits until the store has loaded its keys, and returns the value of the key `counter`.
    fn counter(&mut self) -> u64 {
        let began = Instant::now();
        loop {
            let reply = self.ask("incrby counter 0").expect("it serves");
            if let Some(value) = reply.strip_prefix(':') {
                return value.parse().expect("a number");
            }
            assert!(reply.starts_with("-LOADING") && began.elapsed() < PATIENCE, "{reply}");
        }
    }
}

/// Times at which increments were acknowledged, with their results.
type History = Vec<(Instant, u64)>;

/// Increments a counter until the connection breaks.
fn increment(address: SocketAddr, replies: &Sender<()>) -> History {
    let mut client = Client::connect(address);
    let mut history = Vec::new();
    while let Some(reply) = client.ask("incr counter") {
        let value = reply.strip_prefix(':').expect("an integer").parse().expect("a number");
        history.push((Instant::now(), value));
        // A send error is ignored, because the test no longer waits for replies after the kill.
        let _ = replies.send(());
    }
    history
}

/// Repeatedly kills the process during writes, and checks which increments survive. `may_be_lost`
/// says whether an increment that was acknowledged this long before the kill may be lost.
fn kill_repeatedly(persist: &str, may_be_lost: impl Fn(Duration) -> bool) {
    let data = tempfile::tempdir().expect("a directory");
    let mut expected = 0;
    for round in 0..KILLS {
        let process = start(data.path(), persist);
        let found = Client::connect(process.address("redis")).counter();
        assert!(found >= expected, "round {round}: {found}, but {expected} was acknowledged");
        let (address, (sender, replies)) = (process.address("redis"), channel());
        let writers = [sender.clone(), sender]
            .map(|sender| std::thread::spawn(move || increment(address, &sender)));
        let until = Instant::now() + Duration::from_millis(100 + round * 317 % 1500);
        while Instant::now() < until {
            replies.recv_timeout(PATIENCE).expect("the process serves");
        }
        let killed_at = Instant::now();
        process.kill();
        let histories = writers.map(|writer| writer.join().expect("a client"));
        let kept = |(time, value): &(Instant, u64)| {
            (!may_be_lost(killed_at.saturating_duration_since(*time))).then_some(*value)
        };
        expected = histories.iter().flatten().filter_map(kept).max().unwrap_or(found);
    }
    let process = start(data.path(), persist);
    assert!(Client::connect(process.address("redis")).counter() >= expected);
    process.kill();
}

#[test]
fn acknowledged_changes_survive_kills_with_always() {
    kill_repeatedly("always", |_| false);
}

#[test]
fn kills_lose_at_most_one_second_with_everysec() {
    kill_repeatedly("everysec", |age| age <= Duration::from_secs(1));
}

/// Repeats a command until its reply begins with `expected`.
fn ask_until(client: &mut Client, command: &str, expected: &str) {
    let began = Instant::now();
    while !client.ask(command).expect("it serves").starts_with(expected) {
        assert!(began.elapsed() < PATIENCE, "`{command}` never returns `{expected}`");
    }
}

#[test]
fn cache_refuses_changes_until_disk_works_again() {
    let data = tempfile::tempdir().expect("a directory");
    let process = start(data.path(), "everysec");
    let mut client = Client::connect(process.address("redis"));
    ask_until(&mut client, "set key before", "+OK");
    let files = data.path().join("cache/appendonlydir");
    let hidden = data.path().join("hidden");
    std::fs::rename(&files, &hidden).expect("it exists");
    // The rewrite fails, because it must create a file in the missing directory.
    ask_until(&mut client, "bgrewriteaof", "+Background");
    ask_until(
        &mut client,
        "set key refused",
        "-MISCONF Errors writing to the AOF file: No such file",
    );
    std::fs::rename(&hidden, &files).expect("it exists");
    ask_until(&mut client, "set key after", "+OK");
    ask_until(&mut client, "save", "+OK");
    process.kill();
    let process = start(data.path(), "everysec");
    let mut client = Client::connect(process.address("redis"));
    ask_until(&mut client, "strlen key", ":5");
    process.kill();
}

/// An `INCR` that is pipelined between `SAVE` and `BGREWRITEAOF` must be restored exactly once. So
/// a new base file must contain all changes before its snapshot, and none after it.
#[test]
fn commands_behind_save_are_restored_once() {
    let data = tempfile::tempdir().expect("a directory");
    let process = start(data.path(), "always");
    let mut client = Client::connect(process.address("redis"));
    ask_until(&mut client, "set counter 0", "+OK");
    assert_eq!(client.ask("save\r\nincr counter\r\nbgrewriteaof"), Some("+OK".to_owned()));
    assert_eq!(client.ask("ping"), Some(":1".to_owned()));
    process.kill();
    let process = start(data.path(), "always");
    assert_eq!(Client::connect(process.address("redis")).counter(), 1);
    process.kill();
}
