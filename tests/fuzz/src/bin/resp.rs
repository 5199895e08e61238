//! Bytes from a Redis client. The replies are well-formed, and do not depend on how the bytes are
//! split.
#![no_main]
#![forbid(unsafe_code)]

use base::{Duration, Instant, Now, Rng};
use fuzz::replies;
use keyspace::ClientId;
use store::{AccountOperation, AccountReply, AccountRequest, Input, Output, Setup, StoreHost};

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
    store: StoreHost,
    client: ClientId,
    now: Now,
    output: Vec<u8>,
    is_open: bool,
}

impl Connection {
    fn new(login: bool) -> Self {
        let now = Now::START.after(Duration::from_secs(1_700_000_000));
        let mut setup = Setup::default();
        (setup.settings.login, setup.settings.memory_bytes_max) = (login, MEMORY_BYTES);
        let mut store = StoreHost::new(now, Rng::from_seed([1; 32]), setup);
        let client = store.connect(now, "10.0.0.1:50000", "10.0.0.2:6379");
        Self { store, client, now, output: Vec::new(), is_open: true }
    }

    /// Sends the input in pieces whose length depends on their first byte. Returns the replies, and
    /// the messages of channels. Those can arrive between any two replies, also after a change of
    /// the protocol, and are lost with the connection.
    fn send_all(
        mut self,
        mut input: &[u8],
        piece_len: impl Fn(u8) -> usize,
    ) -> (Vec<String>, Vec<String>) {
        while let Some(&next) = input.first()
            && self.is_open
        {
            let (piece, rest) = input.split_at(piece_len(next).min(input.len()));
            self.run(Input::Received(self.client, piece));
            input = rest;
        }
        // Commands that wait reach their timeouts.
        self.now = self.now.after(Duration::from_secs(3600));
        self.run(Input::Wake);
        let (messages, replies): (Vec<_>, Vec<_>) =
            replies(&self.output).into_iter().partition(|reply| is_message(reply));
        let messages = messages.into_iter().filter(|_| self.is_open).map(|message| &message[1..]);
        let show = |reply: &[u8]| reply.escape_ascii().to_string();
        (replies.into_iter().map(show).collect(), messages.map(show).collect())
    }

    /// Handles an input, and the work that follows at once, such as commands that have waited for
    /// many replies.
    fn run(&mut self, input: Input<'_>) {
        self.turn(input);
        while self.is_open
            && !self.store.status().is_busy
            && self.store.deadline() == Some(Instant::START)
        {
            self.turn(Input::Wake);
        }
    }

    fn turn(&mut self, input: Input<'_>) {
        self.store.step(self.now, input);
        while let Some(output) = self.store.poll(self.now.instant) {
            match output {
                Output::Send(_, reply) if self.is_open => {
                    self.output.extend_from_slice(reply.bytes())
                }
                Output::Close(_) | Output::Abort(_) => self.is_open = false,
                Output::Account(AccountRequest { client, operation, .. }) => {
                    self.store.step(self.now, Input::Account(client, check_password(operation)));
                }
                _ => {}
            }
        }
    }
}

fn check_password(operation: AccountOperation) -> AccountReply {
    match operation {
        AccountOperation::Login { user, password } if password.0 == "right" => {
            AccountReply::Right { user: user.into(), revision: base::Revision(0) }
        }
        AccountOperation::Login { .. } => AccountReply::Wrong,
        _ => AccountReply::Failed("this target has no node".to_owned()),
    }
}

/// Whether this is a message of a channel. Other arrays that look like one do so however the input
/// is split.
fn is_message(reply: &[u8]) -> bool {
    let name = reply.splitn(4, |byte| *byte == b'\n').nth(2).unwrap_or_default();
    matches!(reply[0], b'*' | b'>')
        && [&b"message\r"[..], b"pmessage\r", b"smessage\r"].contains(&name)
}
