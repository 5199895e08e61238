//! Transactions: `MULTI`, `EXEC`, `DISCARD`, `WATCH`, `UNWATCH`.

mod admission;

use super::{Context, Handler};
use crate::{
    limits::SCRIPT_TIME,
    session::Session,
    state::StoreState,
    subscriptions::{check_names, name_bytes},
};
use base::Instant;
use keyspace::{CommandError, ReplyWriter, SMALL_REPLY_BYTES_MAX, WRITE_OVERDRAFT_BYTES};

/// A reply of a transaction up to this size is always kept, because an error would not be shorter.
const KEPT_REPLY_BYTES_MAX: usize = 128;
/// Size by which the log of a transaction may exceed twice its commands. `SORT STORE` and `SPOP`
/// log much more than they send.
const LOG_GROWTH_BYTES_MAX: usize = 256 << 20;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("multi", multi),
    ("exec", exec),
    ("discard", discard),
    ("watch", watch),
    ("unwatch", unwatch),
];

fn multi(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.session.transaction.is_some() {
        return Err(CommandError::from("ERR MULTI calls can not be nested"));
    }
    context.session.transaction = Some(Box::default());
    context.reply.ok();
    Ok(())
}

/// Runs the queued commands; no command of another client runs between them. If a watched key has
/// changed, runs nothing.
fn exec(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let transaction =
        context.session.transaction.take().ok_or(CommandError::from("ERR EXEC without MULTI"))?;
    context.state.keyspace.expire_watched(context.session.caller.client);
    let changed = end_watches(context);
    if transaction.is_broken {
        return Err(CommandError::from(
            "EXECABORT Transaction discarded because of previous errors.",
        ));
    }
    if changed {
        context.reply.null_array();
        return Ok(());
    }
    context.reply.array(transaction.commands.len());
    context.session.log_bytes_max = 2 * transaction.bytes + LOG_GROWTH_BYTES_MAX;
    context.session.may_overdraw = transaction.may_overdraw(context.state);
    context.session.executing = transaction.commands.into();
    context.state.scripts.begin_transaction(context.state.now.instant);
    continue_exec(context.session, context.state, context.reply.output());
    Ok(())
}

/// Continues a transaction after one of its scripts has ended. During the script, the store may
/// have lost its primary role, its write lease or the slot of the keys. In that case, the remaining
/// commands are refused, unless the transaction has already written.
pub(crate) fn resume_exec(session: &mut Session, state: &mut StoreState, output: &mut Vec<u8>) {
    if !session.is_waiting()
        && !session.executing.is_empty()
        && let Err(error) = session.check_rest(state)
    {
        for _ in session.executing.drain(..) {
            ReplyWriter::new(output, session.caller.protocol).error(&error);
        }
    }
    continue_exec(session, state, output);
}

/// Runs the rest of a transaction, until one of its commands has to wait. If the replies outgrow
/// the output budget, the remaining commands still run, but an error replaces each reply that does
/// not fit.
fn continue_exec(session: &mut Session, state: &mut StoreState, output: &mut Vec<u8>) {
    session.caller.may_wait = false;
    session.caller.ignores_memory_limit = session.may_overdraw;
    let first = output.len();
    let mut room = state.clients.output_budget().count(0);
    let started = state.timing.time();
    while !session.is_waiting()
        && let Some((command, args)) = session.executing.pop_front()
    {
        let args = args.borrow();
        let at = state.keyspace.locate_first(command, args);
        let start = output.len();
        match check_limits(session, state, started) {
            Ok(()) => session.execute(command, args, at, state, output),
            Err(error) => ReplyWriter::new(output, session.protocol()).error(&error),
        }
        let size = output.len() - first;
        let overdraft = if command.is_write { WRITE_OVERDRAFT_BYTES } else { 0 };
        let is_too_long =
            start - first > state.clients.output_budget().max().saturating_add(overdraft);
        if size > SMALL_REPLY_BYTES_MAX
            && output.len() - start > KEPT_REPLY_BYTES_MAX
            && (is_too_long || !room.try_resize(size, overdraft))
        {
            output.truncate(start);
            ReplyWriter::new(output, session.protocol()).error(&CommandError::ReplyLost);
            state.errors.count_rejection(edge::limits::OUTPUT);
        }
        state.errors.observe(&output[start..]);
        state.observe_denial(session, super::Origin::Transaction, &output[start..]);
    }
    session.caller.may_wait = true;
    session.caller.ignores_memory_limit = false;
    if !state.scripts.is_running() {
        state.scripts.end_transaction();
        // A script outside of a transaction also ends here, if it has taken several turns.
        if state.scripts.take_timeout() {
            state.errors.count_rejection(SCRIPT_TIME);
        }
        state.keyspace.schedule_eviction();
    }
    if !session.is_waiting() && state.role.is_pending() {
        // `serve_waiting` also ends the transaction in the replication stream. It must run first,
        // because a store that has become a replica no longer sends its own changes.
        state.keyspace.serve_waiting();
        state.advance_role();
    }
}

/// Checks whether the next command of a transaction may run. As in a script that fails, earlier
/// writes stay.
fn check_limits(
    session: &Session,
    state: &mut StoreState,
    started: Instant,
) -> Result<(), CommandError> {
    if state.keyspace.transaction_log_len() > session.log_bytes_max {
        return Err(
            "ERR not run: the transaction has written too much for disk and replicas: split it"
                .into(),
        );
    }
    let user = session.user.as_deref().unwrap_or_default();
    if state.scripts.runs_out_of_time(user, started, state.timing.time()) {
        return Err(
            "ERR not run: the transaction has reached cache.script_time_limit: split it".into()
        );
    }
    Ok(())
}

fn discard(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.session.transaction.take().ok_or(CommandError::from("ERR DISCARD without MULTI"))?;
    end_watches(context);
    context.reply.ok();
    Ok(())
}

/// `WATCH KEY...`
fn watch(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.session.transaction.is_some() {
        return Err(CommandError::from("ERR WATCH inside MULTI is not allowed"));
    }
    check_names(context.session.watched_bytes, context.args.iter_from(1), "watched keys")?;
    for key in context.args.iter_from(1) {
        let caller = &context.session.caller;
        if context.state.keyspace.in_database(caller.database, |it| it.watch(caller.client, key)) {
            context.session.watched_bytes += name_bytes(key);
        }
    }
    context.reply.ok();
    Ok(())
}

fn unwatch(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    end_watches(context);
    context.reply.ok();
    Ok(())
}

/// Stops watching all keys. Returns true if one of them has changed.
pub(super) fn end_watches(context: &mut Context<'_, '_>) -> bool {
    let watches = std::mem::take(&mut context.session.watched_bytes) > 0;
    watches && context.state.keyspace.unwatch(context.session.caller.client)
}
