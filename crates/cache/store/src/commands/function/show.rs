//! The subcommands of `FUNCTION` that describe libraries. Users see those that they can call, and
//! administrators see all.

use super::{identity, may_change};
use crate::{
    commands::{Context, script, shown},
    scripts::Function,
};
use keyspace::{CommandError, Library, Owner, ReplyWriter};

const ENGINE: &[u8] = b"LUA";

fn visible(context: &Context<'_, '_>) -> Vec<Library> {
    let client = identity(context);
    let is_visible = |it: &&Library| *it.owner() == Owner::Administrator || may_change(&client, it);
    context.state.keyspace.libraries().iter().filter(is_visible).cloned().collect()
}

/// Finds the functions of the libraries, unless no Lua code may run now.
fn compile(context: &mut Context<'_, '_>, libraries: &[Library]) -> Result<(), CommandError> {
    let client = identity(context);
    let state = &mut *context.state;
    if !state.scripts.settings.are_enabled || state.scripts.is_running() {
        return Ok(());
    }
    state.scripts.admit(state.now.instant)?;
    // An administrator must be able to list a user's faulty library in order to delete it.
    state.scripts.prepare_where_possible(state.keyspace.libraries(), libraries, |owner| {
        *owner == Owner::Administrator || *owner == client
    })
}

/// `FUNCTION DUMP`
pub(super) fn dump(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let payload = Library::dump(visible(context).iter());
    context.reply.bulk(&payload);
    Ok(())
}

/// `FUNCTION LIST [LIBRARYNAME PATTERN] [WITHCODE]`
pub(super) fn list(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let mut with_code = false;
    let mut pattern = None;
    let mut words = context.args.iter_from(2);
    while let Some(word) = words.next() {
        if !with_code && word.eq_ignore_ascii_case(b"withcode") {
            with_code = true;
        } else if pattern.is_none() && word.eq_ignore_ascii_case(b"libraryname") {
            pattern = Some(words.next().ok_or("ERR library name argument was not given")?);
        } else {
            return Err(format!("ERR Unknown argument {}", shown(word)).into());
        }
    }
    let mut libraries = visible(context);
    if let Some(pattern) = pattern {
        keyspace::check_pattern(pattern)?;
        let pattern = pattern.to_ascii_lowercase();
        libraries
            .retain(|it| keyspace::matches_glob(&pattern, it.name().to_lowercase().as_bytes()));
    }
    compile(context, &libraries)?;
    let reply = &mut context.reply;
    reply.array(libraries.len());
    for library in &libraries {
        reply.map(3 + usize::from(with_code));
        reply.bulk(b"library_name");
        reply.bulk(library.name().as_bytes());
        reply.bulk(b"engine");
        reply.bulk(ENGINE);
        reply.bulk(b"functions");
        let functions = context.state.scripts.functions_of(library);
        reply.array(functions.len());
        for function in functions {
            write_function(reply, function);
        }
        if with_code {
            reply.bulk(b"library_code");
            reply.bulk(library.code());
        }
    }
    Ok(())
}

fn write_function(reply: &mut ReplyWriter<'_>, function: &Function) {
    reply.map(3);
    reply.bulk(b"name");
    reply.bulk(function.name.as_bytes());
    reply.bulk(b"description");
    reply.optional(function.description.as_deref());
    reply.bulk(b"flags");
    let flags = function.flags.names();
    reply.set(flags.len());
    for flag in flags {
        reply.status(flag);
    }
}

/// `FUNCTION STATS`
pub(super) fn stats(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let libraries = visible(context);
    compile(context, &libraries)?;
    context.reply.map(2);
    context.reply.bulk(b"running_script");
    write_running(context)?;
    let functions = libraries.iter().flat_map(|it| context.state.scripts.functions_of(it)).count();
    let reply = &mut context.reply;
    reply.bulk(b"engines");
    reply.map(1);
    reply.bulk(ENGINE);
    reply.map(2);
    reply.bulk(b"libraries_count");
    reply.integer(libraries.len() as i64);
    reply.bulk(b"functions_count");
    reply.integer(functions as i64);
    Ok(())
}

/// Describes the running function. Only its caller and administrators see its arguments.
fn write_running(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Context { session, state, reply, .. } = context;
    let Some(running) = state.scripts.running() else {
        reply.null();
        return Ok(());
    };
    let function = running.function.as_ref().ok_or_else(|| state.scripts.busy_error())?;
    let may_see = session.caller.rights.is_administrator || running.user == script::user(session);
    reply.map(3);
    reply.bulk(b"name");
    reply.bulk(function.name.as_bytes());
    reply.bulk(b"command");
    match &running.command {
        Some((_, args, _)) if may_see => {
            reply.array(args.borrow().len());
            for arg in args.borrow().iter_from(0) {
                reply.bulk(arg);
            }
        }
        Some(_) | None => reply.array(0),
    }
    reply.bulk(b"duration_ms");
    reply.integer(state.scripts.running_time(state.now.instant).as_millis() as i64);
    Ok(())
}
