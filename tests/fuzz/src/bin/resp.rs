//! Bytes from a Redis client. The replies are well-formed, and do not depend on how the bytes are split.
#![no_main]
#![forbid(unsafe_code)]

use base::{Duration, Now, Rng};
use keyspace::{ClientId, EvictionPolicy};
use fuzz::replies;
use store::{AccountOperation, AccountReply, Store, Facts};

/// Memory of keys and values. A reply can repeat a value for each argument.
const MEMORY_BYTES: usize = 256 * 1024;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((first, input)) = data.split_first() else { return };
    let needs_login = *first == b'!';
    let whole = Connection::new(needs_login).send_all(input, |_| usize::MAX);
    let split = Connection::new(needs_login).send_all(input, |next| 1 + usize::from(next % 16));
    assert_eq!(whole, split);
});

struct Connection {
    clients: Store,
    client: ClientId,
    now: Now,
    output: Vec<u8>,
    is_open: bool,
}

impl Connection {
    fn new(login: bool) -> Self {
        let now = Now::START.after(Duration::from_secs(1_700_000_000));
        let facts = Facts { login, ..Facts::default() };
        let mut clients = Store::new(now, Rng::from_seed([1; 32]), facts);
        clients.limit_memory(MEMORY_BYTES, EvictionPolicy::default());
        let client = clients.connect("10.0.0.1:50000", "10.0.0.2:6379");
        Self { clients, client, now, output: Vec::new(), is_open: true }
    }

    /// Sends the input in pieces whose length depends on their first byte. Returns the replies, and the messages of
    /// channels. Those can arrive between any two replies, also after a change of the protocol, and are lost with the
    /// connection.
    fn send_all(
        mut self,
        mut input: &[u8],
        piece_len: impl Fn(u8) -> usize,
    ) -> (Vec<String>, Vec<String>) {
        while let Some(&next) = input.first()
            && self.is_open
        {
            let (piece, rest) = input.split_at(piece_len(next).min(input.len()));
            self.clients.begin_turn(self.now);
            self.clients.receive(self.client, piece);
            self.check_passwords();
            self.take_output();
            self.resume();
            input = rest;
        }
        // Commands that wait reach their timeouts.
        self.now = self.now.after(Duration::from_secs(3600));
        self.clients.begin_turn(self.now);
        self.take_output();
        self.resume();
        let (messages, replies): (Vec<_>, Vec<_>) =
            replies(&self.output).into_iter().partition(|reply| is_message(reply));
        let messages = messages.into_iter().filter(|_| self.is_open).map(|message| &message[1..]);
        let show = |reply: &[u8]| reply.escape_ascii().to_string();
        (replies.into_iter().map(show).collect(), messages.map(show).collect())
    }

    /// Continues after many replies, which have all been received.
    fn resume(&mut self) {
        while self.is_open && self.clients.paused().next().is_some() {
            self.clients.begin_turn(self.now);
            self.clients.resume(self.client);
            self.check_passwords();
            self.take_output();
        }
    }

    fn check_passwords(&mut self) {
        while let Some(request) = self.clients.take_account_request() {
            let reply = match request.operation {
                AccountOperation::Login { user, password } if password.0 == "right" => {
                    AccountReply::Right { user: user.into(), revision: base::Revision(0) }
                }
                AccountOperation::Login { .. } => AccountReply::Wrong,
                _ => AccountReply::Failed("this target has no node".to_owned()),
            };
            self.clients.end_account_request(request.client, reply);
        }
    }

    fn take_output(&mut self) {
        while let Some((client, output)) = self.clients.take_output() {
            assert_eq!(client, self.client);
            self.output.extend_from_slice(output);
            self.is_open &= !output.is_empty();
        }
    }
}

/// Whether this is a message of a channel. Other arrays that look like one do so however the input is split.
fn is_message(reply: &[u8]) -> bool {
    let name = reply.splitn(4, |byte| *byte == b'\n').nth(2).unwrap_or_default();
    matches!(reply[0], b'*' | b'>')
        && [&b"message\r"[..], b"pmessage\r", b"smessage\r"].contains(&name)
}
