//! `COMMAND`: the table of commands. It tells clients which arguments of a command are keys.

use super::{Context, Handler, handler};
use keyspace::{
    Arguments, CommandError, ReplyWriter,
    command::{self as table, Command, Flag},
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("command", all),
    ("command|count", count),
    ("command|info", info),
    ("command|list", list),
    ("command|docs", docs),
    ("command|getkeys", get_keys),
    ("command|getkeysandflags", get_keys),
    ("lolwut", |context| {
        context.reply.verbatim(&format!("Redis ver. {}\n", context.state.facts.redis_version));
        Ok(())
    }),
];

/// All supported commands and subcommands.
fn supported() -> impl Iterator<Item = &'static Command> {
    table::all().iter().filter(|command| is_supported(command))
}

/// All supported commands, without their subcommands.
fn top_level() -> impl Iterator<Item = &'static Command> {
    supported().filter(|command| !command.is_subcommand)
}

fn is_supported(command: &Command) -> bool {
    let any = |command: &Command| command.is_built() || handler(command).is_some();
    any(command) || subcommands(command).any(any)
}

fn subcommands(command: &Command) -> impl Iterator<Item = &'static Command> {
    let parent = command.name;
    let is_sub =
        move |other: &&Command| other.name.split_once('|').is_some_and(|(of, _)| of == parent);
    table::all()[command.number + 1..].iter().take_while(is_sub)
}

fn all(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.array(top_level().count());
    top_level().for_each(|command| describe(command, &mut context.reply));
    Ok(())
}

fn count(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.integer(top_level().count() as i64);
    Ok(())
}

fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.args.len() == 2 {
        return all(context);
    }
    context.reply.array(context.args.len() - 2);
    for name in context.args.iter_from(2) {
        match table::find(name) {
            Some(command) => describe(command, &mut context.reply),
            None => context.reply.null(),
        }
        context.reply.check_size()?;
    }
    Ok(())
}

fn words(reply: &mut ReplyWriter<'_>, words: &[&str], prefix: &str) {
    reply.set(words.len());
    words.iter().for_each(|word| reply.status(&format!("{prefix}{word}")));
}

/// Writes the ten elements that describe a command.
fn describe(command: &Command, reply: &mut ReplyWriter<'_>) {
    reply.array(10);
    reply.bulk(command.name.as_bytes());
    reply.integer(command.arity.into());
    let flags: Vec<&str> = command.flags.iter().map(|flag| flag.name()).collect();
    words(reply, &flags, "");
    reply.integer(command.keys.first as i64);
    reply.integer(command.keys.last.into());
    reply.integer(command.keys.step as i64);
    words(reply, &command.categories, "@");
    words(reply, &command.tips, "");
    reply.array(0);
    reply.array(subcommands(command).count());
    subcommands(command).for_each(|sub| describe(sub, reply));
}

/// `COMMAND LIST [FILTERBY ACLCAT CATEGORY | PATTERN PATTERN | MODULE NAME]`
fn list(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let value = context.text(4).to_lowercase();
    keyspace::check_pattern(value.as_bytes())?;
    let names: Vec<&str> = match context.args.len() {
        2 => supported().map(|command| command.name).collect(),
        5 if context.is_word(2, "filterby") && context.is_word(3, "aclcat") => supported()
            .filter(|command| command.categories.contains(&value.as_str()))
            .map(|command| command.name)
            .collect(),
        5 if context.is_word(2, "filterby") && context.is_word(3, "pattern") => supported()
            .filter(|command| keyspace::matches_glob(value.as_bytes(), command.name.as_bytes()))
            .map(|command| command.name)
            .collect(),
        5 if context.is_word(2, "filterby") && context.is_word(3, "module") => Vec::new(),
        _ => return Err(CommandError::Syntax),
    };
    context.reply.array(names.len());
    names.iter().for_each(|name| context.reply.bulk(name.as_bytes()));
    Ok(())
}

/// `COMMAND DOCS [NAME...]`. Returns only the group of each command, without summary and arguments.
fn docs(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let named = context.args.iter_from(2).filter_map(table::find);
    let commands: Vec<&Command> =
        if context.args.len() == 2 { top_level().collect() } else { named.collect() };
    context.reply.map(commands.len());
    for command in commands {
        context.reply.bulk(command.name.as_bytes());
        context.reply.map(1);
        context.reply.bulk(b"group");
        context.reply.bulk(command.group.as_bytes());
    }
    Ok(())
}

/// `COMMAND GETKEYS|GETKEYSANDFLAGS NAME ARGUMENT...`
fn get_keys(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let args: Vec<&[u8]> = context.args.iter_from(2).collect();
    let owned: keyspace::OwnedArguments = args.into_iter().collect();
    let args: Arguments<'_> = owned.borrow();
    let command =
        super::resolve(args).map_err(|_| CommandError::from("ERR Invalid command specified"))?;
    if !command.accepts(args.len()) {
        return Err(CommandError::from("ERR Invalid number of arguments specified for command"));
    }
    let keys = command.keys_in(args);
    if keys.is_empty() && !command.has(Flag::NoMandatoryKeys) {
        return Err(CommandError::from("ERR The command has no key arguments"));
    }
    context.reply.array(keys.len());
    let flags = context.is_word(1, "getkeysandflags").then(|| command.key_flags(args));
    for (at, (number, _)) in keys.iter().enumerate() {
        if let Some(flags) = &flags {
            context.reply.array(2);
            context.reply.bulk(&args[*number]);
            words(&mut context.reply, &flags[at].split(',').collect::<Vec<_>>(), "");
        } else {
            context.reply.bulk(&args[*number]);
        }
    }
    Ok(())
}
