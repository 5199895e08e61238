//! Runs the commands that a script calls.

use crate::{
    cluster::Redirect,
    commands,
    limits::SCRIPT_MEMORY,
    pause::REPLICATED,
    session::{Session, Waits},
    state::{AWAITS_REPLICA, NO_COMMIT, NO_REPLICAS, READ_ONLY, StoreState},
};
use keyspace::{
    Arguments, CommandError, OwnedArguments, Protocol, ReplyWriter,
    command::{Command, Flag},
};
use lua::{Input, Interpreter, Output};

/// Maximum number of commands that a script runs in one turn. The limit lets the store read the
/// requests of other clients, such as `SCRIPT KILL`, while the script runs.
const CALLS_PER_TURN: usize = 200;

/// Continues the running script of this session until it ends or pauses.
pub(crate) fn continue_script(
    session: &mut Session,
    state: &mut StoreState,
    mut input: Input,
    output: &mut Vec<u8>,
) {
    let mut calls = 0;
    loop {
        input = match state.scripts.resume(input) {
            Output::Call { command, protocol } => {
                let reply = call(session, state, &command, protocol);
                calls += 1;
                if calls == CALLS_PER_TURN
                    && let Some(running) = &mut state.scripts.running
                {
                    running.next = Some(Input::Reply(reply));
                    return session.waits = Some(Waits::Script);
                }
                Input::Reply(reply)
            }
            Output::CheckRights(command) => Input::Reply(check_rights(session, command.borrow())),
            Output::Log(level, line) => {
                state.scripts.log.push(state.now.instant, level, &line);
                Input::Continue
            }
            Output::Pause => return session.waits = Some(Waits::Script),
            Output::Result(reply) => {
                output.extend_from_slice(&reply);
                state.errors.end_script(&reply);
                if state.scripts.running_interpreter().is_some_and(Interpreter::has_exceeded_memory)
                {
                    state.errors.count_rejection(SCRIPT_MEMORY);
                }
                state.keyspace.schedule_eviction();
                return state.scripts.end();
            }
            Output::Failed => {
                state.errors.end_script(&[]);
                let error = state.scripts.end_after_crash();
                return ReplyWriter::new(output, session.protocol()).error(&error);
            }
            Output::Defined(_) | Output::Loaded(..) | Output::Done | Output::Invalid(_) => {
                panic!("the interpreter has not run the script")
            }
        }
    }
}

/// Runs a command with the rights of the client, and returns its reply.
fn call(
    session: &mut Session,
    state: &mut StoreState,
    command: &OwnedArguments,
    protocol: Protocol,
) -> Vec<u8> {
    let mut output = Vec::new();
    let args = command.borrow();
    let caller = session.caller.clone();
    let selected = state.scripts.running.as_ref().and_then(|running| running.database);
    session.caller.protocol = protocol;
    session.caller.database = selected.unwrap_or(caller.database);
    session.caller.may_wait = false;
    session.caller.is_script = true;
    match admit(session, state, args) {
        Ok(command) => {
            let at = state.keyspace.locate_first(command, args);
            let log_len = state.keyspace.log_len();
            session.execute(command, args, at, state, &mut output);
            count_effects(state, command, args, log_len);
            state.scripts.allow_memory(&state.keyspace);
            if let Some(running) = &mut state.scripts.running {
                // A script that catches these errors stays killable, and gets no overdraft.
                let is_refused = output.starts_with(b"-OOM") || output.starts_with(b"-NOPERM");
                running.has_written |= command.is_write && !is_refused;
            }
        }
        Err(error) => {
            if let Ok(command) = commands::resolve(args) {
                state.timing.count_rejection(command);
            }
            ReplyWriter::new(&mut output, protocol).error(&error);
        }
    }
    if let Some(running) = &mut state.scripts.running {
        running.database = Some(session.caller.database);
    }
    session.caller = caller;
    state.errors.observe_script_call(&output);
    state.observe_denial(session, commands::Origin::Script, &output);
    output
}

/// Counts what a command has left in memory: its effects in the log, or a published message.
/// `log_len` is the length of the log before the command.
fn count_effects(state: &mut StoreState, command: &Command, args: Arguments<'_>, log_len: usize) {
    let logged = state.keyspace.log_len().saturating_sub(log_len);
    let published = if publishes(command) { args.size() } else { 0 };
    state.scripts.count_effects(logged.max(published));
}

fn publishes(command: &Command) -> bool {
    command.name.ends_with("publish")
}

/// Checks whether the running script may call a command.
fn admit(
    session: &mut Session,
    state: &mut StoreState,
    args: Arguments<'_>,
) -> Result<&'static Command, CommandError> {
    let command = commands::resolve(args)
        .map_err(|_| CommandError::from("ERR Unknown Redis command called from script"))?;
    if !command.accepts(args.len()) {
        return Err("ERR Wrong number of args calling Redis command from script".into());
    }
    if command.has(Flag::NoScript) {
        return Err("ERR This Redis command is not allowed from script".into());
    }
    commands::check_built(command)?;
    check_slot(session, state, command, args)?;
    if command.is_write && state.role.is_replica() {
        return Err(READ_ONLY.into());
    }
    if !command.has(Flag::Stale) && state.replication.check_freshness(&state.role).is_err() {
        return Err("ERR Can not execute the command on a stale replica".into());
    }
    let Some(running) = &state.scripts.running else { return Ok(command) };
    let has_effects = command.is_write || publishes(command);
    state.scripts.effects.check_room(if has_effects { args.size() } else { 0 })?;
    if running.is_read_only && (command.is_write || REPLICATED.contains(&command.name)) {
        return Err("ERR Write commands are not allowed from read-only scripts.".into());
    }
    // These checks apply only up to the first write. After that, the script or its transaction must
    // be able to finish, or its changes would be half done.
    if command.is_write && !state.scripts.has_written() {
        state.replication.check_write(state.keyspace.now().instant)?;
    }
    if command.is_write && !running.has_written {
        state.persistence.check_overdraft()?;
        if command.denies_oom && !running.ignores_memory_limit {
            state.persistence.check_space()?;
        }
    }
    session.caller.ignores_memory_limit = running.has_written || running.ignores_memory_limit;
    Ok(command)
}

/// Checks that this store serves the keys of one command of the running script. All commands of the
/// script must use the same slot, unless `allows_slots` is set.
fn check_slot(
    session: &Session,
    state: &mut StoreState,
    command: &Command,
    args: Arguments<'_>,
) -> Result<(), CommandError> {
    let has_written = session.first_write_view.is_some();
    let slot = session.check_slot(command, args, state).map_err(|redirect| match redirect {
        Redirect::ClusterDown => {
            "ERR Script attempted to execute a command while the cluster is down"
        }
        Redirect::ReadOnly => READ_ONLY,
        Redirect::Stale | Redirect::ReplicaRead => "ERR Script ran on a store that is no master",
        Redirect::NoReplica => NO_REPLICAS,
        Redirect::NoCommit => NO_COMMIT,
        Redirect::AwaitsReplica => AWAITS_REPLICA,
        // A client that repeats the script would repeat its writes.
        Redirect::Moving if has_written => "ERR Script attempted to access a slot that is moving",
        Redirect::Moving => "TRYAGAIN Script attempted to access a slot that is moving",
        _ => "ERR Script attempted to access a non local key in a cluster node",
    })?;
    let Some(running) = &mut state.scripts.running else { return Ok(()) };
    let first = slot.map(|slot| *running.slot.get_or_insert(slot));
    if slot != first && !running.allows_slots {
        return Err("ERR Script attempted to access keys that do not hash to the same slot".into());
    }
    Ok(())
}

/// Answers `redis.acl_check_cmd`: 1 if the user may run the command with these keys.
fn check_rights(session: &Session, args: Arguments<'_>) -> Vec<u8> {
    match commands::resolve(args) {
        Err(_) => b"-ERR unknown command\r\n".to_vec(),
        Ok(command) if session.caller.rights.check(command, args).is_ok() => b":1\r\n".to_vec(),
        Ok(_) => b":0\r\n".to_vec(),
    }
}
