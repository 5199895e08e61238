//! `EVAL` and `SCRIPT`, and what functions share with them.

use super::{Context, Handler};
use crate::{
    scripts::{Function, ScriptFlags, continue_script},
    session::Session,
};
use keyspace::{CommandError, OwnedArguments};
use lua::{Input, Invocation, ScriptId};
use std::{rc::Rc, sync::Arc};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("eval", |context| eval(context, false)),
    ("eval_ro", |context| eval(context, true)),
    ("evalsha", |context| eval_by_id(context, false)),
    ("evalsha_ro", |context| eval_by_id(context, true)),
    ("script|load", load),
    ("script|exists", exists),
    ("script|flush", flush),
    ("script|kill", kill),
    ("function|kill", kill),
];

/// `EVAL SCRIPT COUNT KEY... ARGUMENT...`
fn eval(context: &mut Context<'_, '_>, only_reads: bool) -> Result<(), CommandError> {
    let keys = count_keys(context)?;
    let script = define(context, 1, false)?;
    run(context, script, None, keys, only_reads)
}

/// `EVALSHA ID COUNT KEY... ARGUMENT...`
fn eval_by_id(context: &mut Context<'_, '_>, only_reads: bool) -> Result<(), CommandError> {
    admit(context)?;
    let script = ScriptId::parse(&context.args[1]);
    let known = script.filter(|script| context.state.scripts.contains(*script));
    let known = known.ok_or("NOSCRIPT No matching script. Please use EVAL.");
    let keys = count_keys(context)?;
    run(context, known?, None, keys, only_reads)
}

/// Checks whether a script may be compiled or started. Returns its user.
pub(super) fn admit(context: &mut Context<'_, '_>) -> Result<Arc<str>, CommandError> {
    context.state.scripts.admit(context.state.now.instant)?;
    Ok(user(context.session))
}

/// Adds the script in this argument to the share of the client's user.
fn define(
    context: &mut Context<'_, '_>,
    argument: usize,
    is_loaded: bool,
) -> Result<ScriptId, CommandError> {
    let user = admit(context)?;
    let state = &mut *context.state;
    state.scripts.make_room_for(&user, |name| {
        let is_unknown = state.accounts.view().is_some_and(|view| !view.users.contains_key(name));
        is_unknown && !name.is_empty() && state.facts.needs_account(name)
    });
    state.scripts.define(&user, &context.args[argument], is_loaded)
}

pub(super) fn user(session: &Session) -> Arc<str> {
    session.user.clone().unwrap_or_default()
}

pub(super) fn count_keys(context: &Context<'_, '_>) -> Result<usize, CommandError> {
    match context.integer(2)? {
        ..0 => Err("ERR Number of keys can't be negative".into()),
        count if count > context.args.len() as i64 - 3 => {
            Err("ERR Number of keys can't be greater than number of args".into())
        }
        count => Ok(count as usize),
    }
}

/// Starts a script, or a function of the library `script`.
pub(super) fn run(
    context: &mut Context<'_, '_>,
    script: ScriptId,
    function: Option<Rc<Function>>,
    keys: usize,
    only_reads: bool,
) -> Result<(), CommandError> {
    let Context { session, state, args, reply } = context;
    let mut flags = match &function {
        Some(function) => function.flags,
        None => state.scripts.flags(script).unwrap_or_default(),
    };
    check_flags(flags, only_reads)?;
    if flags.refuses_cluster && state.cluster.is_sharded() {
        return Err("ERR Can not run script on cluster, 'no-cluster' flag is set.".into());
    }
    if flags.are_declared && !flags.is_read_only && !state.scripts.has_written() {
        state.check_write()?;
    }
    if !flags.allows_stale {
        state.replication.check_freshness(&state.role)?;
    }
    flags.ignores_memory_limit |= session.caller.ignores_memory_limit;
    if flags.are_declared && !flags.is_read_only && !flags.ignores_memory_limit {
        let refused = "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'";
        state.keyspace.check_memory().map_err(|_| CommandError::from(refused))?;
    }
    flags.is_read_only |= only_reads;
    let invocation = Invocation {
        script,
        keys: args.iter_from(3).take(keys).collect::<OwnedArguments>(),
        arguments: args.iter_from(3 + keys).collect(),
        protocol: reply.protocol(),
    };
    let input = match &function {
        Some(function) => Input::RunFunction(function.name.clone(), invocation),
        None => Input::Run(invocation),
    };
    let (client, now) = (session.caller.client, state.now.instant);
    state.scripts.begin(client, user(session), now, flags, function, &state.keyspace);
    continue_script(session, state, input, reply.output());
    Ok(())
}

/// Refuses `EVAL_RO` and `EVALSHA_RO` for a script that may write. A script may write if it has a
/// `#!` line without the flag `no-writes`.
fn check_flags(flags: ScriptFlags, only_reads: bool) -> Result<(), CommandError> {
    if only_reads && flags.are_declared && !flags.is_read_only {
        return Err("ERR Can not execute a script with write flag using *_ro command.".into());
    }
    Ok(())
}

/// `SCRIPT LOAD SCRIPT`
fn load(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let script = define(context, 2, true)?;
    context.reply.bulk(script.as_bytes());
    Ok(())
}

/// `SCRIPT EXISTS ID...`
fn exists(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.array(context.args.len() - 2);
    for id in context.args.iter_from(2) {
        let known =
            ScriptId::parse(id).is_some_and(|script| context.state.scripts.contains(script));
        context.reply.integer(i64::from(known));
    }
    Ok(())
}

/// `SCRIPT FLUSH [ASYNC|SYNC]`. Only an administrator removes the scripts of other users.
fn flush(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let has_mode = context.is_word(2, "async") || context.is_word(2, "sync");
    if context.args.len() > 3 || context.args.len() == 3 && !has_mode {
        return Err("ERR SCRIPT FLUSH only support SYNC|ASYNC option".into());
    }
    if context.session.caller.rights.is_administrator {
        context.state.scripts.clear();
    } else {
        context.state.scripts.clear_share(&user(context.session));
    }
    context.reply.ok();
    Ok(())
}

/// `SCRIPT KILL` and `FUNCTION KILL` end the running script or function, unless it has changed
/// keys. Only an administrator ends the script of another user.
fn kill(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let means_function = context.is_word(0, "function");
    context.state.scripts.kill(
        &user(context.session),
        &context.session.caller.rights,
        means_function,
    )?;
    context.reply.ok();
    Ok(())
}
