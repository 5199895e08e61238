//! The previous release can replay what every write command logs.
//!
//! It reads the append-only file after a rollback, and the replication stream during an upgrade.
//! One unknown command in either stops it.

use super::scaling::encode;
use crate::{Facts, Store, commands};
use base::{Now, Rng};
use keyspace::{ClientId, OwnedArguments, command, read_command};
use std::collections::BTreeSet;

const CASES: &str = include_str!("../../tests/writes.txt");
const REPLAYABLE: &str = include_str!("../../../../../tests/upgrade/replayable.txt");
const SETUP_PREFIX: &str = "given: ";
const LIBRARY: &str = "#!lua name=library\nredis.register_function('one', function() return 1 end)";
/// The log's reader handles these itself.
const FRAMING: [&str; 3] = ["multi", "exec", "select"];
/// It needs a second server, and then logs only the deletion of the keys.
const WITHOUT_CASE: &str = "migrate";

/// A store with the data that the cases change.
struct Fixture {
    store: Store,
    client: ClientId,
}

impl Fixture {
    fn new() -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        store.state.keyspace.record_log(true);
        let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        let mut fixture = Self { store, client };
        for line in CASES.lines().filter_map(|line| line.strip_prefix(SETUP_PREFIX)) {
            fixture.run(line);
        }
        fixture.take_log();
        fixture
    }

    /// Runs a command, which must succeed. Returns its name and its reply.
    fn run(&mut self, line: &str) -> (&'static str, Vec<u8>) {
        let words: Vec<_> = line.split(' ').map(|word| self.expand(word)).collect();
        let request: OwnedArguments = words.iter().map(Vec::as_slice).collect();
        self.store.resume(self.client);
        self.store.receive(self.client, &encode(&request));
        let (_, reply) = self.store.take_output().expect("a reply");
        assert!(!reply.starts_with(b"-"), "`{line}` fails: {}", reply.escape_ascii());
        (commands::resolve(request.borrow()).expect("a command").name, reply.to_vec())
    }

    fn expand(&mut self, word: &str) -> Vec<u8> {
        match word {
            "PAYLOAD" => self.read_string("dump string"),
            "LIBRARIES" => self.read_string("function dump"),
            "LIBRARY" => LIBRARY.into(),
            _ => word.into(),
        }
    }

    fn read_string(&mut self, line: &str) -> Vec<u8> {
        let (_, reply) = self.run(line);
        let start = reply.iter().position(|byte| *byte == b'\n').expect("a string") + 1;
        reply[start..reply.len() - 2].to_vec()
    }

    /// The names of the commands that were logged since the last call, without the framing.
    fn take_log(&mut self) -> Vec<&'static str> {
        let mut log = Vec::new();
        self.store.take_log(&mut log);
        let mut rest = log.as_slice();
        let mut spans = Vec::new();
        let mut names = Vec::new();
        while let Some((args, length)) = read_command(rest, &mut spans).expect("a valid log") {
            names.push(commands::resolve(args).expect("a command").name);
            rest = &rest[length..];
        }
        names.retain(|name| !FRAMING.contains(name));
        names
    }
}

fn cases() -> impl Iterator<Item = &'static str> {
    let is_case = |line: &&str| !line.starts_with('#') && !line.starts_with(SETUP_PREFIX);
    CASES.lines().filter(|line| !line.is_empty()).filter(is_case)
}

#[test]
fn previous_release_replays_every_write() {
    let writes =
        command::all().iter().filter(|it| it.is_write && commands::check_built(it).is_ok());
    let mut unchecked: BTreeSet<_> = writes.map(|it| it.name).collect();
    unchecked.remove(WITHOUT_CASE);
    for case in cases() {
        let mut fixture = Fixture::new();
        let (name, _) = fixture.run(case);
        unchecked.remove(name);
        let logged = fixture.take_log();
        assert!(!logged.is_empty(), "`{case}` changes nothing, so it checks nothing");
        for effect in logged {
            assert!(
                REPLAYABLE.lines().any(|known| known == effect),
                "`{case}` logs `{effect}`, which the previous release cannot replay: log older commands with `effects.name`, as DELEX does"
            );
        }
    }
    assert!(unchecked.is_empty(), "add cases to tests/writes.txt for {unchecked:?}");
}
