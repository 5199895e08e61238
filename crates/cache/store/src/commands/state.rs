//! Simple commands: `PING`, `ECHO`, `QUIT`, `RESET`, `SELECT`, `TIME` and others.

use super::{Context, Handler, transaction::end_watches};
use crate::session::{Asking, Replies};
use keyspace::{CommandError, Database, Protocol};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("ping", ping),
    ("echo", echo),
    ("quit", quit),
    ("reset", reset),
    ("select", select),
    ("migrate", crate::migration::migrate),
    ("readonly", |context| set_reads_replica(context, true)),
    ("readwrite", |context| set_reads_replica(context, false)),
    ("asking", asking),
    ("time", time),
    ("monitor", crate::monitor::begin),
    ("module|list", |context| {
        context.reply.array(0);
        Ok(())
    }),
];

/// `PING [MESSAGE]`
fn ping(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let message = context.args.get(1);
    if context.args.len() > 2 {
        return Err(CommandError::Arity("ping"));
    }
    if context.session.protocol() == Protocol::V2 && !context.session.subscriptions.is_empty() {
        // A RESP2 client with subscriptions expects an array instead of `PONG`.
        context.reply.array(2);
        context.reply.bulk(b"pong");
        context.reply.bulk(message.unwrap_or_default());
        return Ok(());
    }
    match message {
        Some(message) => context.reply.bulk(message),
        None => context.reply.status("PONG"),
    }
    Ok(())
}

fn echo(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.bulk(&context.args[1]);
    Ok(())
}

fn quit(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.session.close();
    context.reply.ok();
    Ok(())
}

/// `RESET`: returns the connection to its initial state.
fn reset(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    end_watches(context);
    context.session.end(context.state);
    let session = &mut *context.session;
    session.transaction = None;
    session.subscriptions = Default::default();
    session.replies = Replies::On;
    session.name = Box::default();
    session.asking = Asking::No;
    session.reads_replica = false;
    let state = &mut *context.state;
    session.caller = state.clients.first_caller(session.caller.client);
    state.clients.begin_without_login(session, &state.facts, state.now.instant);
    context.reply.status("RESET");
    Ok(())
}

/// `SELECT NUMBER`
fn select(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let number = context.integer(1)?;
    if number != 0 && context.state.cluster.is_sharded() {
        return Err("ERR SELECT is not allowed in cluster mode".into());
    }
    context.session.caller.database = Database::new(number)?;
    context.reply.ok();
    Ok(())
}

/// `READONLY` lets a replica in a cluster serve this client's reads. After `READWRITE`, the replica
/// redirects them again. Both commands have no effect without a cluster.
fn set_reads_replica(
    context: &mut Context<'_, '_>,
    reads_replica: bool,
) -> Result<(), CommandError> {
    context.session.reads_replica = reads_replica;
    context.reply.ok();
    Ok(())
}

/// `ASKING`: the next command may use a slot that this store imports.
fn asking(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.session.asking = Asking::Next;
    context.reply.ok();
    Ok(())
}

/// `TIME`: Unix time in seconds and microseconds.
fn time(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let ms = context.state.now.unix_ms;
    context.reply.array(2);
    context.reply.bulk((ms / 1000).to_string().as_bytes());
    context.reply.bulk((ms % 1000 * 1000).to_string().as_bytes());
    Ok(())
}
