//! Applies a log to a store.

use crate::{
    arguments::{Arguments, OwnedArguments, Span},
    client::{Caller, ClientId},
    command,
    databases::Database,
    keyspace::Keyspace,
    libraries::OFFER_LIBRARIES,
    moves::DROP_SLOTS,
    pubsub::Subscription,
    request::{self, Parsed, Progress, RequestLimits},
    rights::Rights,
};
use std::mem;

/// Reason why a log cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LogError {
    /// The bytes are not a valid command.
    #[error("a command was expected")]
    Malformed,
    /// The store refuses a command of the log.
    #[error("'{command}' failed: {error}")]
    Refused {
        /// The command and its first argument, which usually is the key.
        command: String,
        /// Reply of the store.
        error: String,
    },
}

/// Handles `SCRIPT`, `EVAL` and `EVALSHA`, which only the logs of Redis 6 and older contain. The
/// error says why it cannot.
type RunScript<'a> = &'a mut dyn FnMut(&mut Keyspace, &Caller, Arguments<'_>) -> Result<(), String>;

/// Applies a log to a store incrementally, as its bytes arrive.
pub struct LogReader {
    caller: Caller,
    /// Positions of the arguments received so far, while a command is incomplete.
    spans: Vec<Span>,
    /// Progress of the parser in an incomplete command. Parsing resumes there when more bytes
    /// arrive.
    progress: Progress,
    reply: Vec<u8>,
    /// Commands since `MULTI`. They run at `EXEC`.
    transaction: Option<Vec<OwnedArguments>>,
    /// Byte offset in the log after the last applied command or transaction.
    offset: u64,
    /// Number of bytes that were read after `offset`.
    pending: u64,
    /// Whether the log is the replication stream of a primary, which also contains messages such as
    /// `PING`.
    is_stream: bool,
    wants_offset: bool,
    notes: Vec<Box<[u8]>>,
}

impl Default for LogReader {
    fn default() -> Self {
        let caller = Caller {
            // Ignores the memory limit, because these changes have already succeeded on the store
            // that wrote the log.
            ignores_memory_limit: true,
            keeps_access: true,
            ..Caller::new(ClientId::default(), Rights::all())
        };
        Self {
            caller,
            spans: Vec::new(),
            progress: Progress::default(),
            reply: Vec::new(),
            transaction: None,
            offset: 0,
            pending: 0,
            is_stream: false,
            wants_offset: false,
            notes: Vec::new(),
        }
    }
}

impl LogReader {
    /// Creates a reader for the stream that a primary sends to its replicas. Besides effects, it
    /// contains published messages, `PING`, and requests for the offset. The stream continues in
    /// `database`.
    #[must_use]
    pub fn of_primary(database: Database) -> Self {
        let mut reader = Self { is_stream: true, ..Self::default() };
        reader.caller.database = database;
        reader
    }

    /// The database that the log has selected at [`Self::offset`].
    #[must_use]
    pub fn database(&self) -> Database {
        self.caller.database
    }

    /// Whether the primary has requested the offset (`REPLCONF GETACK`) since the last call.
    pub fn take_offset_request(&mut self) -> bool {
        mem::take(&mut self.wants_offset)
    }

    /// Takes the arguments of the `PING`s that had one. A primary uses them for information that
    /// Redis may ignore.
    pub fn take_notes(&mut self) -> Vec<Box<[u8]>> {
        mem::take(&mut self.notes)
    }

    /// Offset in the log after the last applied command or transaction. An unfinished transaction
    /// is not counted.
    #[must_use]
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Advances the offset by `bytes` without running anything, for example to skip a comment in a
    /// file. Inside a transaction, the offset advances only at `EXEC`.
    pub fn skip(&mut self, bytes: u64) {
        self.pending += bytes;
        if self.transaction.is_none() {
            self.offset += mem::take(&mut self.pending);
        }
    }

    /// Whether a `MULTI` was read whose `EXEC` is still missing.
    #[must_use]
    pub fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Runs the complete commands at the beginning of `bytes`, up to the first comment (`#`).
    /// Returns the number of bytes read. The next call must begin with the unread bytes.
    ///
    /// Keys do not expire during this call, because the log has its own commands that remove
    /// expired keys.
    ///
    /// # Errors
    /// If the bytes are not valid commands, or if the store refuses a command. The reader never
    /// skips a command, so it cannot continue after an error.
    pub fn apply(&mut self, keyspace: &mut Keyspace, bytes: &[u8]) -> Result<usize, LogError> {
        self.apply_with_scripts(keyspace, bytes, &mut |_, _, args| {
            let changes_keys = !args[0].eq_ignore_ascii_case(b"script");
            if changes_keys {
                Err("only a replica runs the scripts of a log".to_owned())
            } else {
                Ok(())
            }
        })
    }

    /// Like [`Self::apply`], for a log that can contain scripts instead of their effects.
    ///
    /// # Errors
    /// Also if `scripts` fails.
    pub fn apply_with_scripts(
        &mut self,
        keyspace: &mut Keyspace,
        bytes: &[u8],
        scripts: RunScript<'_>,
    ) -> Result<usize, LogError> {
        let time = mem::replace(&mut keyspace.now.unix_ms, 0);
        let mut done = 0;
        let result = loop {
            if bytes.get(done) == Some(&b'#') {
                break Ok(done);
            }
            match self.apply_next(keyspace, &bytes[done..], scripts) {
                Ok(0) => break Ok(done),
                Ok(length) => done += length,
                Err(error) => break Err(error),
            }
        };
        keyspace.now.unix_ms = time;
        result
    }

    /// Returns the length of the command, or 0 if it is incomplete.
    fn apply_next(
        &mut self,
        keyspace: &mut Keyspace,
        bytes: &[u8],
        scripts: RunScript<'_>,
    ) -> Result<usize, LogError> {
        let length = parse(bytes, &mut self.progress, &mut self.spans)?;
        if length > 0 {
            let mut spans = mem::take(&mut self.spans);
            self.progress = Progress::default();
            self.accept(keyspace, Arguments::new(bytes, &spans), scripts)?;
            self.skip(length as u64);
            spans.clear();
            self.spans = spans;
        }
        Ok(length)
    }

    fn accept(
        &mut self,
        keyspace: &mut Keyspace,
        args: Arguments<'_>,
        scripts: RunScript<'_>,
    ) -> Result<(), LogError> {
        let name = &args[0];
        let is = |word: &[u8]| name.eq_ignore_ascii_case(word);
        if is(b"multi") && self.transaction.is_none() {
            self.transaction = Some(Vec::new());
            return Ok(());
        }
        if is(b"exec")
            && let Some(commands) = self.transaction.take()
        {
            return commands
                .iter()
                .try_for_each(|command| self.run(keyspace, command.borrow(), scripts));
        }
        if let Some(commands) = &mut self.transaction {
            commands.push(args.into());
            return Ok(());
        }
        self.run(keyspace, args, scripts)
    }

    fn run(
        &mut self,
        keyspace: &mut Keyspace,
        args: Arguments<'_>,
        scripts: RunScript<'_>,
    ) -> Result<(), LogError> {
        if self.is_stream && self.accept_message(keyspace, args) {
            return Ok(());
        }
        if args[0] == *DROP_SLOTS {
            return keyspace.drop_logged_slots(args).ok_or(LogError::Malformed);
        }
        let refused = |error: &[u8]| LogError::Refused {
            command: describe(args),
            error: String::from_utf8_lossy(error).trim().to_owned(),
        };
        if args[0].eq_ignore_ascii_case(b"select") {
            let database = args.get(1).and_then(Database::parse);
            self.caller.database =
                database.ok_or_else(|| refused(b"the cache has the databases 0 to 15"))?;
            // The store may later append to this very log.
            if self.caller.database != Database::FIRST {
                keyspace.effects.reselect();
            }
            return Ok(());
        }
        if ["script", "eval", "evalsha"]
            .iter()
            .any(|it| args[0].eq_ignore_ascii_case(it.as_bytes()))
        {
            return scripts(keyspace, &self.caller, args).map_err(|why| refused(why.as_bytes()));
        }
        if args[0] == *OFFER_LIBRARIES {
            return keyspace.accept_libraries(args).map_err(|_| LogError::Malformed);
        }
        if args[0].eq_ignore_ascii_case(b"function") {
            return keyspace
                .replay_function(args)
                .map_err(|why| refused(why.to_string().as_bytes()));
        }
        let command = command::find_for(args).filter(|command| command.is_built());
        let command = command.ok_or_else(|| refused(b"the cache does not support this command"))?;
        let at = keyspace.locate_first(command, args);
        self.reply.clear();
        keyspace.run(command, args, at, &self.caller, &mut self.reply);
        match self.reply.strip_prefix(b"-") {
            Some(error) => Err(refused(error)),
            None => Ok(()),
        }
    }
}

impl LogReader {
    /// Handles a message in the replication stream, such as `PING` or `PUBLISH`. Returns false if
    /// `args` is an ordinary command.
    fn accept_message(&mut self, keyspace: &mut Keyspace, args: Arguments<'_>) -> bool {
        let is = |number: usize, word: &str| {
            args.get(number).is_some_and(|arg| arg.eq_ignore_ascii_case(word.as_bytes()))
        };
        if is(0, "replconf") && is(1, "getack") {
            self.wants_offset = true;
        } else if args.len() == 3 && (is(0, "publish") || is(0, "spublish")) {
            let kind = if is(0, "publish") { Subscription::Channel } else { Subscription::Shard };
            keyspace.pubsub.publish(kind, &args[1], &args[2]);
        } else if args.len() == 2 && is(0, "ping") {
            self.notes.push(args[1].into());
        } else if is(0, "cluster") && (is(1, "setslot") || is(1, "syncslots")) {
            // Valkey sends these commands to its replicas when a slot moves. They can be ignored:
            // this store learns slot owners over the cluster bus, and the keys arrive in separate
            // commands.
        } else {
            return is(0, "ping");
        }
        true
    }
}

fn describe(args: Arguments<'_>) -> String {
    const SHOWN_BYTES: usize = 100;
    let shown = |arg: &[u8]| arg[..arg.len().min(SHOWN_BYTES)].escape_ascii().to_string();
    let words = if args[0].eq_ignore_ascii_case(b"xgroup") { 3 } else { 2 };
    args.iter_from(0).take(words).map(shown).collect::<Vec<_>>().join(" ")
}

/// Returns the length of the command at the beginning of `bytes`, or 0 if it is incomplete.
///
/// # Errors
/// If `bytes` does not begin with a well-formed command.
pub fn command_len(bytes: &[u8]) -> Result<usize, LogError> {
    parse(bytes, &mut Progress::default(), &mut Vec::new())
}

/// Returns the command at the beginning of `bytes` and its length, or `None` if it is incomplete.
/// `spans` is scratch space.
///
/// # Errors
/// If `bytes` does not begin with a well-formed command.
pub fn read_command<'a>(
    bytes: &'a [u8],
    spans: &'a mut Vec<Span>,
) -> Result<Option<(Arguments<'a>, usize)>, LogError> {
    spans.clear();
    let length = parse(bytes, &mut Progress::default(), spans)?;
    Ok((length > 0).then(|| (Arguments::new(bytes, spans), length)))
}

/// Parses the first command in `bytes`, and adds the positions of its arguments to `spans`. Returns
/// the command's length. Returns 0 if the command is incomplete. In that case, pass the same
/// `progress` and `spans` to the next call.
fn parse(bytes: &[u8], progress: &mut Progress, spans: &mut Vec<Span>) -> Result<usize, LogError> {
    if bytes.len() < progress.expected {
        return Ok(0);
    }
    match request::parse(bytes, progress, spans, RequestLimits::LOG) {
        Ok(Parsed::Incomplete) => Ok(0),
        // The request parser does not check the `\r\n` after each argument. Checking it here
        // detects a damaged log.
        Ok(Parsed::Request(length))
            if !spans.is_empty()
                && spans.iter().all(|span| bytes[span.end as usize..].starts_with(b"\r\n")) =>
        {
            Ok(length)
        }
        _ => Err(LogError::Malformed),
    }
}
