//! `MIGRATE`: moves keys to another store.
//!
//! The store encodes the keys, and a task of the `server` crate sends them to the target store.
//! Meanwhile, the writes of all clients wait, so that no change of these keys is lost. Unlike in
//! Redis, reads continue. The store deletes a key after the target store has confirmed that key.

use crate::{
    Store,
    commands::{Context, run_internally},
    pause::{Pause, PauseSource},
    session::Waits,
};
use base::Duration;
use keyspace::{ClientId, CommandError, Database, Keyspace, ReplyWriter, command};
use std::collections::BTreeSet;

/// Maximum size of the encoded keys of one command.
const BYTES_MAX: usize = 1 << 30;
/// Timeout that applies if the `TIMEOUT` argument of `MIGRATE` is zero or negative.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Error for the client if this store has become a replica while `MIGRATE` was running.
const NOT_DELETED: &str = "READONLY the keys were copied, but not deleted, because this store is a replica now: send MIGRATE with REPLACE to its primary";

/// Request to send keys to another store, in the form of `RESTORE` commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationRequest {
    /// Host of the other store.
    pub host: String,
    /// Client port of the other store.
    pub port: u16,
    /// Maximum time for each step: to connect, to send a part of the commands, and to receive the
    /// next reply.
    pub timeout: Duration,
    /// Commands for the other store.
    pub commands: Vec<u8>,
    /// Number of commands that are encoded in `commands`.
    pub commands_len: usize,
}

/// Replies of the other store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationResult {
    /// The text of each reply, in the order of the commands. An error reply is an `Err`.
    pub replies: Vec<Result<String, String>>,
    /// Reason why some replies are missing, such as a timeout. `None` if all replies have arrived.
    pub failure: Option<String>,
}

/// The running `MIGRATE`. Only one runs at a time, because it pauses all writes, including other
/// `MIGRATE` commands.
#[derive(Debug)]
struct Migration {
    client: ClientId,
    source: Database,
    keys: Vec<Box<[u8]>>,
    keeps_keys: bool,
    /// Number of setup commands (`AUTH`, `SELECT`) that are sent before the first `RESTORE`.
    setup_len: usize,
}

/// The progress of `MIGRATE` in a store.
#[derive(Debug, Default)]
pub(crate) struct Migrations {
    running: Option<Migration>,
    request: Option<MigrationRequest>,
    deferred: Option<MigrationResult>,
}

impl Migrations {
    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// The caller sends these commands, and passes the result to [`Store::end_migration`].
    pub fn take_request(&mut self) -> Option<MigrationRequest> {
        self.request.take()
    }

    /// A result that has arrived during a script, and must be handled after it.
    pub fn take_deferred(&mut self) -> Option<MigrationResult> {
        self.deferred.take()
    }
}

/// Arguments of `MIGRATE`.
struct Arguments<'a> {
    keys: Vec<&'a [u8]>,
    keeps_keys: bool,
    replaces: bool,
    login: Option<Vec<&'a [u8]>>,
}

impl<'a> Arguments<'a> {
    fn parse(context: &Context<'_, 'a>) -> Result<Self, CommandError> {
        let args = context.args;
        // The ACL check also uses `migrate_keys`, so it checks exactly the keys that are migrated.
        let keys = command::migrate_keys(args).filter_map(|number| args.get(number)).collect();
        let mut parsed = Self { keys, keeps_keys: false, replaces: false, login: None };
        let mut number = 6;
        while number < args.len() {
            if context.is_word(number, "copy") {
                parsed.keeps_keys = true;
            } else if context.is_word(number, "replace") {
                parsed.replaces = true;
            } else if context.is_word(number, "auth") && number + 1 < args.len() {
                parsed.login = Some(args.iter_from(number + 1).take(1).collect());
                number += 1;
            } else if context.is_word(number, "auth2") && number + 2 < args.len() {
                parsed.login = Some(args.iter_from(number + 1).take(2).collect());
                number += 2;
            } else if context.is_word(number, "keys") {
                if !args[3].is_empty() {
                    return Err("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string".into());
                }
                break;
            } else {
                return Err(CommandError::Syntax);
            }
            number += 1;
        }
        Ok(parsed)
    }
}

/// `MIGRATE HOST PORT (KEY | "") DATABASE TIMEOUT [COPY] [REPLACE] [AUTH PASSWORD | AUTH2 USER PASSWORD] [KEYS KEY...]`
pub(crate) fn migrate(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Arguments { mut keys, keeps_keys, replaces, login } = Arguments::parse(context)?;
    let port = u16::try_from(context.integer(2)?).map_err(|_| "ERR Invalid TCP port specified")?;
    let database = context.integer(4)?;
    let timeout = context.integer(5)?;
    if !context.session.caller.may_wait {
        return Err("ERR MIGRATE is not available in transactions and scripts".into());
    }
    let mut seen = BTreeSet::new();
    keys.retain(|key| seen.insert(*key));
    let source = context.session.caller.database;
    context.state.keyspace.in_database(source, |it| keys.retain(|key| it.contains(key)));
    if keys.is_empty() {
        context.reply.status("NOKEY");
        return Ok(());
    }
    let mut commands = Commands::default();
    if let Some(login) = login {
        commands.add(&[&[&b"AUTH"[..]], login.as_slice()].concat());
    }
    commands.add(&[b"SELECT", database.to_string().as_bytes()]);
    let setup_len = commands.len;
    let restore: &[u8] =
        if context.state.cluster.is_sharded() { b"RESTORE-ASKING" } else { b"RESTORE" };
    for key in &keys {
        encode_key(&mut context.state.keyspace, restore, (source, key), replaces, &mut commands)?;
    }
    let timeout = u64::try_from(timeout).ok().filter(|timeout| *timeout > 0);
    let timeout = timeout.map_or(TIMEOUT, Duration::from_millis);
    // The pause needs no deadline: `end_migration` ends it, and the task that sends the keys always
    // reports a result.
    context.state.pauses.set(
        PauseSource::Migration,
        Some(Pause::WRITES),
        &mut context.state.keyspace,
    );
    context.state.migrations.running = Some(Migration {
        client: context.session.caller.client,
        source,
        keys: keys.into_iter().map(Box::from).collect(),
        keeps_keys,
        setup_len,
    });
    context.state.migrations.request = Some(MigrationRequest {
        host: context.text(1),
        port,
        timeout,
        commands: commands.bytes,
        commands_len: commands.len,
    });
    context.session.waits = Some(Waits::Migration);
    Ok(())
}

/// Commands for another store.
#[derive(Default)]
struct Commands {
    bytes: Vec<u8>,
    len: usize,
}

impl Commands {
    fn add(&mut self, words: &[&[u8]]) {
        let mut request = ReplyWriter::new(&mut self.bytes, keyspace::Protocol::V2);
        request.array(words.len());
        words.iter().for_each(|word| request.bulk(word));
        self.len += 1;
    }
}

/// Adds the command that creates a key in another store.
fn encode_key(
    keyspace: &mut Keyspace,
    restore: &[u8],
    (source, key): (Database, &[u8]),
    replaces: bool,
    commands: &mut Commands,
) -> Result<(), CommandError> {
    let dump = run_internally(keyspace, source, &[b"dump", key]);
    // Extracts the payload from the RESP bulk string `$LENGTH\r\nPAYLOAD\r\n`.
    let payload = memchr::memchr(b'\n', &dump).and_then(|end| dump.get(end + 1..dump.len() - 2));
    let payload = payload.filter(|_| dump.starts_with(b"$")).ok_or(CommandError::TooLong)?;
    let lifetime = run_internally(keyspace, source, &[b"pttl", key]);
    let lifetime = lifetime.strip_prefix(b":").unwrap_or_default().trim_ascii_end();
    let lifetime = if lifetime.starts_with(b"-") { b"0" } else { lifetime };
    let mut words = vec![restore, key, lifetime, payload];
    words.extend(replaces.then_some(&b"REPLACE"[..]));
    commands.add(&words);
    if commands.bytes.len() > BYTES_MAX {
        return Err("ERR the values are longer than 1 GiB: migrate fewer keys at once".into());
    }
    Ok(())
}

impl Store {
    /// Ends `MIGRATE`: deletes the keys that the other store has confirmed, and answers the client.
    pub fn end_migration(&mut self, result: MigrationResult) {
        if self.is_running_script() {
            // Defers the deletion until the running script has ended. A read-only script can run
            // during `MIGRATE`, and it must see the same keys from start to end.
            self.state.migrations.deferred = Some(result);
            return;
        }
        let Some(migration) = self.state.migrations.running.take() else { return };
        let Migration { client, source, keys, keeps_keys, setup_len } = migration;
        let (setup, confirmed) = result.replies.split_at(setup_len.min(result.replies.len()));
        // This store may have become a replica since the request. Only a primary deletes keys.
        let is_replica = self.state.role.is_replica();
        if !keeps_keys && !is_replica && setup.iter().all(Result::is_ok) {
            for (key, _) in keys.iter().zip(confirmed).filter(|(_, reply)| reply.is_ok()) {
                run_internally(&mut self.state.keyspace, source, &[b"unlink", key]);
            }
            // `serve_waiting` also releases the deletions to the append-only file and the replicas.
            // Without this call, they would be sent only in a later turn.
            self.state.keyspace.serve_waiting();
        }
        self.state.pauses.set(PauseSource::Migration, None, &mut self.state.keyspace);
        let refused = result.replies.iter().find_map(|reply| reply.as_ref().err());
        let refused = refused.map(|text| format!("ERR Target instance replied with error: {text}"));
        let failed = result.failure.as_ref();
        let error = refused.or_else(|| failed.map(|reason| format!("IOERR {reason}")));
        let error = error.or_else(|| (is_replica && !keeps_keys).then(|| NOT_DELETED.to_owned()));
        if !is_replica {
            self.state.cluster.note_migrated(client);
        }
        self.step(client, |session, state, scratch, output| {
            let protocol = session.protocol();
            session.end_wait(output, |output| match error {
                Some(error) => ReplyWriter::new(output, protocol).error(&error),
                None => ReplyWriter::new(output, protocol).ok(),
            });
            session.receive(&[], state, scratch, output);
        });
        self.deliver();
    }
}
