//! `FCALL`, and the subcommands of `FUNCTION` that change libraries.
//!
//! A function runs with the permissions of its caller, but is chosen by a name and not by a hash of
//! its code. Two rules keep one user from taking over the calls of another:
//!
//! * A user calls only their own libraries and those of administrators.
//! * Only its owner or an administrator replaces or deletes a library.

mod show;

use super::{Context, Handler, script, shown};
use crate::{auditing::change_libraries, inline};
use keyspace::{CommandError, Library, Owner};
use lua::Globals;
use std::collections::BTreeSet;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("fcall", |context| call(context, false)),
    ("fcall_ro", |context| call(context, true)),
    ("function|load", |context| change_libraries(context, load)),
    ("function|restore", |context| change_libraries(context, restore)),
    ("function|delete", |context| change_libraries(context, delete)),
    ("function|flush", |context| change_libraries(context, flush)),
    ("function|dump", show::dump),
    ("function|list", show::list),
    ("function|stats", show::stats),
];

/// The effect of new libraries on existing ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    /// A library with the same name is an error.
    Append,
    /// A library with the same name is replaced.
    Replace,
    /// All libraries that the client may change are deleted.
    Flush,
}

/// The client as an owner of libraries.
fn identity(context: &Context<'_, '_>) -> Owner {
    if context.session.caller.rights.is_administrator {
        Owner::Administrator
    } else {
        Owner::User(script::user(context.session))
    }
}

fn may_change(client: &Owner, library: &Library) -> bool {
    *client == Owner::Administrator || client == library.owner()
}

fn check_change(client: &Owner, library: &Library) -> Result<(), CommandError> {
    if may_change(client, library) {
        return Ok(());
    }
    let name = library.name();
    Err(format!("NOPERM the library '{name}' belongs to another user: ask an administrator to load or delete it").into())
}

/// `FCALL FUNCTION COUNT KEY... ARGUMENT...`
fn call(context: &mut Context<'_, '_>, only_reads: bool) -> Result<(), CommandError> {
    script::admit(context)?;
    let libraries = context.state.keyspace.libraries();
    let mut trusted = vec![Owner::Administrator];
    if context.state.facts.login {
        trusted.push(Owner::User(script::user(context.session)));
    } else {
        // Without authentication, everybody has all permissions anyway.
        trusted.extend(
            libraries.iter().map(Library::owner).filter(|it| **it != Owner::Administrator).cloned(),
        );
    }
    let function = context.state.scripts.find_function(libraries, &trusted, &context.args[1])?;
    context.integer(2).map_err(|_| "ERR Bad number of keys provided")?;
    let keys = script::count_keys(context)?;
    script::run(context, function.library, Some(function), keys, only_reads)
}

/// `FUNCTION LOAD [REPLACE] CODE`
fn load(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let last = context.args.len() - 1;
    if let Some(number) = (2..last).find(|number| !context.is_word(*number, "replace")) {
        return Err(format!("ERR Unknown option given: {}", shown(&context.args[number])).into());
    }
    let policy = if last > 2 { Policy::Replace } else { Policy::Append };
    let library = Library::parse(&context.args[last])?;
    let name = library.name().clone();
    let existing = context.state.keyspace.libraries().get(name.as_bytes());
    if existing.is_some() && policy == Policy::Append {
        return Err(format!("ERR Library '{name}' already exists").into());
    }
    // Applications load their libraries at each start. That must also work if an administrator has
    // provided the same code.
    let is_provided = identity(context) != Owner::Administrator
        && existing
            .is_some_and(|it| *it.owner() == Owner::Administrator && it.code() == library.code());
    // New code must also load on Redis, or a Redis replica would exit.
    let globals = if existing.is_some_and(|it| it.code() == library.code()) {
        Globals::All
    } else {
        check_quotes(&library)?;
        Globals::Restricted
    };
    if !is_provided {
        install(context, vec![library], policy, globals)?;
    }
    context.reply.bulk(name.as_bytes());
    Ok(())
}

/// Checks the quotes in the first line, which [`Library::parse`] ignores. Redis reads that line
/// like an inline command.
fn check_quotes(library: &Library) -> Result<(), CommandError> {
    let is_plain =
        |word: &[u8]| !word.iter().any(|it| b"\"'".contains(it) || it.is_ascii_whitespace());
    match inline::split(library.header()) {
        Ok(words) if words.borrow().len() == 2 && words.borrow().iter_from(0).all(is_plain) => {
            Ok(())
        }
        Ok(_) | Err(_) => Err("ERR Invalid library metadata".into()),
    }
}

fn too_many_arguments(context: &Context<'_, '_>) -> CommandError {
    let name = context.text(1);
    format!("ERR unknown subcommand or wrong number of arguments for '{name}'. Try FUNCTION HELP.")
        .into()
}

/// `FUNCTION RESTORE DUMP [FLUSH|APPEND|REPLACE]`
fn restore(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let policy =
        match context.args.len() {
            3 => Policy::Append,
            4 if context.is_word(3, "append") => Policy::Append,
            4 if context.is_word(3, "replace") => Policy::Replace,
            4 if context.is_word(3, "flush") => Policy::Flush,
            5.. => return Err(too_many_arguments(context)),
            _ => return Err(
                "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."
                    .into(),
            ),
        };
    let libraries = Library::parse_dump(&context.args[2])?;
    // Like a file, a dump contains libraries that a server has already accepted.
    install(context, libraries, policy, Globals::All)?;
    context.reply.ok();
    Ok(())
}

/// Stores all libraries or none. They keep the owners that their texts name only if the client is
/// an administrator.
fn install(
    context: &mut Context<'_, '_>,
    mut new: Vec<Library>,
    policy: Policy,
    globals: Globals,
) -> Result<(), CommandError> {
    let client = identity(context);
    let state = &mut *context.state;
    if !context.session.caller.ignores_memory_limit {
        state.keyspace.check_memory()?;
    }
    let mut names = BTreeSet::new();
    for library in &mut new {
        let existing = state.keyspace.libraries().get(library.name().as_bytes());
        if !names.insert(library.name().clone()) || existing.is_some() && policy == Policy::Append {
            return Err(format!("ERR Library {} already exists", library.name()).into());
        }
        if let Some(existing) = existing {
            check_change(&client, existing)?;
        }
        if let Owner::User(user) = &client {
            library.assign_to(user);
        }
    }
    let is_removed = |it: &Library| {
        names.contains(it.name()) || policy == Policy::Flush && may_change(&client, it)
    };
    // `redis-cli --cluster add-node` restores an empty dump, even if scripts are turned off.
    if !new.is_empty() {
        let kept: Vec<_> =
            state.keyspace.libraries().iter().filter(|it| !is_removed(it)).cloned().collect();
        state.scripts.check_libraries(
            state.keyspace.libraries(),
            &new,
            &kept,
            globals,
            state.now.instant,
        )?;
    }
    // The old versions go first, or a Redis replica would reject a function that moves to another
    // library.
    state.keyspace.remove_libraries(is_removed);
    for library in new {
        state.keyspace.put_library(library);
    }
    state.scripts.remove_unused_runtimes(state.keyspace.libraries());
    Ok(())
}

/// `FUNCTION DELETE LIBRARY`
fn delete(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let library = context.state.keyspace.libraries().get(&context.args[2]);
    let library = library.ok_or("ERR Library not found")?.clone();
    check_change(&identity(context), &library)?;
    remove(context, |it| it.name() == library.name());
    Ok(())
}

/// `FUNCTION FLUSH [ASYNC|SYNC]`. Only an administrator deletes the libraries of other users.
fn flush(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.args.len() > 3 {
        return Err(too_many_arguments(context));
    }
    let has_mode = context.is_word(2, "async") || context.is_word(2, "sync");
    if context.args.len() != 2 + usize::from(has_mode) {
        return Err("ERR FUNCTION FLUSH only supports SYNC|ASYNC option".into());
    }
    let client = identity(context);
    remove(context, |library| may_change(&client, library));
    Ok(())
}

fn remove(context: &mut Context<'_, '_>, is_selected: impl Fn(&Library) -> bool) {
    context.state.keyspace.remove_libraries(is_selected);
    context.state.scripts.remove_unused_runtimes(context.state.keyspace.libraries());
    context.reply.ok();
}
