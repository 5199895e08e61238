//! Runs one case at one size, in a new store.

use crate::{Facts, Store, output::Outgoing};
use base::{Budget, Now, Rng};
use keyspace::{
    ClientId, EvictionPolicy, Keyspace, LogError, LogReader, OwnedArguments, write_command,
};
use slots::SlotSet;
use testkit::scaling::{Case, Dimension, Sizes};

/// The limit that a trial lowers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limit {
    None,
    Output,
    /// The memory is full after the setup.
    Memory,
    KeyLength,
}

/// The result of a trial, in bytes.
#[derive(Clone, Debug)]
pub(super) struct Cost {
    /// Stored data and the commands of all clients. The cost may be proportional to it.
    pub input: usize,
    pub allocated: usize,
    logged: usize,
    /// Size of a backup or slot move afterwards.
    exported: usize,
    /// Growth of the keys and values.
    pub growth: usize,
    /// The first error reply.
    pub error: Option<String>,
}

impl Cost {
    pub fn measures(&self) -> [usize; 3] {
        [self.allocated, self.logged, self.exported]
    }
}

pub(super) struct Trial {
    store: Store,
    client: ClientId,
    requests: Vec<Vec<u8>>,
    input: usize,
    log: Vec<u8>,
    error: Option<String>,
}

pub(super) fn expand(case: &Case, template: &str, sizes: Sizes) -> Vec<OwnedArguments> {
    let commands = case.expand(template, sizes);
    commands.iter().map(|words| words.iter().map(String::as_bytes).collect()).collect()
}

pub(crate) fn encode(command: &OwnedArguments) -> Vec<u8> {
    let mut request = Vec::new();
    write_command(&mut request, command.borrow().iter_from(0));
    request
}

impl Trial {
    pub fn prepare(case: &Case, sizes: Sizes, limit: Limit) -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        store.state.keyspace.record_log(true);
        if limit == Limit::Output {
            store.state.clients.limit_output(Budget::new(128 << 10));
        }
        let empty = store.state.keyspace.heap_size();
        let client = store.connect("10.0.0.9:1", "10.0.0.1:6379");
        let requests =
            |template| expand(case, template, sizes).iter().map(encode).collect::<Vec<_>>();
        let mut trial =
            Self { store, client, requests: Vec::new(), input: 0, log: Vec::new(), error: None };
        trial.send(client, &requests(case.setup));
        // The setup repeats names, and the memory has overhead, so the smaller size is closer to
        // that of the data.
        trial.input = trial.input.min(trial.store.state.keyspace.heap_size() - empty);
        for command in expand(case, case.measured, sizes) {
            let request = encode(&trial.insert_payload(&command));
            trial.requests.push(request);
        }
        let others = requests(case.others);
        for _ in 0..sizes.of(Dimension::Clients) {
            let other = trial.store.connect("10.0.0.9:2", "10.0.0.1:6379");
            trial.send(other, &others);
        }
        match limit {
            Limit::Memory => trial.store.limit_memory(empty, EvictionPolicy::NoEviction),
            Limit::KeyLength => trial.store.state.keyspace.key_bytes_max = 1024,
            Limit::None | Limit::Output => {}
        }
        // A buffer that the setup has left would hide the size of the replies.
        *trial.store.output.buffer() = Vec::new();
        trial
    }

    /// Replaces `PAYLOAD` at the end of a command.
    fn insert_payload(&mut self, command: &OwnedArguments) -> OwnedArguments {
        let mut args = command.borrow().iter_from(0);
        if args.next_back() != Some(b"PAYLOAD") {
            return command.clone();
        }
        self.store.resume(self.client);
        self.store.receive(self.client, b"dump k\r\n");
        let (_, reply) = self.store.take_output().expect("a reply");
        let start = reply.iter().position(|byte| *byte == b'\n').expect("a string") + 1;
        args.chain([&reply[start..reply.len() - 2]]).collect()
    }

    pub fn run(&mut self) -> Cost {
        let requests = std::mem::take(&mut self.requests);
        let setup_log = std::mem::take(&mut self.log);
        let stored = self.store.state.keyspace.heap_size();
        let allocations = allocation_counter::measure(|| self.send(self.client, &requests));
        let logged = self.log.len();
        self.log = [setup_log.as_slice(), &self.log].concat();
        let keyspace = &self.store.state.keyspace;
        Cost {
            input: self.input,
            allocated: allocations.bytes_total as usize,
            logged,
            exported: if logged == 0 {
                0
            } else {
                keyspace.copy_slots(&SlotSet::all()).map(|part| part.len()).sum()
            },
            growth: keyspace.heap_size().saturating_sub(stored),
            error: self.error.take(),
        }
    }

    /// Applies the log to an empty store.
    pub fn replay(&self) -> Result<(), LogError> {
        let mut copy = Keyspace::new(Now::START, Rng::from_seed([2; 32]));
        LogReader::default().apply(&mut copy, &self.log)?;
        assert!(copy.database_sizes().eq(self.store.state.keyspace.database_sizes()));
        Ok(())
    }

    fn send(&mut self, client: ClientId, requests: &[Vec<u8>]) {
        for request in requests {
            self.input += request.len();
            self.store.resume(client);
            self.store.receive(client, request);
            self.end_turn();
            while self.store.is_running_script() {
                self.store.begin_turn(Now::START);
                self.end_turn();
            }
        }
    }

    fn end_turn(&mut self) {
        self.store.take_log(&mut self.log);
        while let Some(sync) = self.store.begin_full_sync() {
            self.store.end_full_sync(sync.client);
        }
        while let Some((_, outgoing)) = self.store.take_outgoing() {
            if let Outgoing::Range(range) = outgoing
                && let Some(error) = self.store.output.bytes()[range].strip_prefix(b"-")
            {
                self.error.get_or_insert_with(|| String::from_utf8_lossy(error).into());
            }
        }
        self.store.output.clear();
    }
}
