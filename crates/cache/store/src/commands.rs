//! Commands that concern the connection or the server. The crate `keyspace` implements the commands
//! that use keys.

mod acl;
mod client;
mod cluster;
mod command;
mod config;
mod failover;
mod function;
pub(crate) mod hello;
mod info;
mod login;
mod memory;
mod pubsub;
mod refused;
mod replication;
mod save;
mod script;
mod sentinel;
mod slowlog;
mod state;
mod tracking;
pub(crate) mod transaction;

pub(crate) use acl::{Denials, Origin};
#[cfg(test)]
pub(crate) use config::values as config_values;
pub(crate) use config::{Overrides, configure};
pub(crate) use sentinel::opens_sentinel_dialog;

use crate::{session::Session, state::StoreState};
use keyspace::{
    Arguments, Caller, ClientId, CommandError, Database, Keyspace, OwnedArguments, ReplyWriter,
    Rights,
    command::{self as table, Command},
};
use std::{collections::BTreeMap, sync::LazyLock};

/// Data that the handler of a command can use.
pub(crate) struct Context<'c, 'a> {
    pub session: &'c mut Session,
    pub state: &'c mut StoreState,
    pub args: Arguments<'a>,
    pub reply: ReplyWriter<'c>,
}

pub(crate) type Handler = fn(&mut Context<'_, '_>) -> Result<(), CommandError>;

impl Context<'_, '_> {
    /// Whether the argument at index `number` equals `word`, ignoring ASCII case.
    pub fn is_word(&self, number: usize, word: &str) -> bool {
        self.args.get(number).is_some_and(|arg| arg.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// Reads an argument as integer.
    pub fn integer(&self, number: usize) -> Result<i64, CommandError> {
        let text = self.args.get(number).ok_or(CommandError::Syntax)?;
        keyspace::parse_integer(text).ok_or(CommandError::NotInteger)
    }

    /// Reads an argument as text. Malformed UTF-8 is replaced.
    pub fn text(&self, number: usize) -> String {
        String::from_utf8_lossy(self.args.get(number).unwrap_or_default()).into_owned()
    }
}

const FAMILIES: [&[(&str, Handler)]; 20] = [
    acl::COMMANDS,
    client::COMMANDS,
    cluster::COMMANDS,
    command::COMMANDS,
    config::COMMANDS,
    failover::COMMANDS,
    function::COMMANDS,
    hello::COMMANDS,
    info::COMMANDS,
    login::COMMANDS,
    memory::COMMANDS,
    pubsub::COMMANDS,
    replication::COMMANDS,
    save::COMMANDS,
    script::COMMANDS,
    sentinel::COMMANDS,
    slowlog::COMMANDS,
    state::COMMANDS,
    tracking::COMMANDS,
    transaction::COMMANDS,
];

/// Returns this crate's handler for a command. `None` if there is none, for example because the
/// crate `keyspace` runs the command.
pub(crate) fn handler(command: &Command) -> Option<Handler> {
    static HANDLERS: LazyLock<Vec<Option<Handler>>> = LazyLock::new(|| {
        let find = |command: &Command| {
            let mut built = FAMILIES.into_iter().flatten();
            if command.name.ends_with("|help") {
                return Some(help as Handler);
            }
            built.find(|(name, _)| *name == command.name).map(|(_, handler)| *handler)
        };
        table::all().iter().map(find).collect()
    });
    HANDLERS[command.number]
}

/// Finds the command or subcommand of a request.
pub(crate) fn resolve(args: Arguments<'_>) -> Result<&'static Command, CommandError> {
    let name = args.get(0).unwrap_or_default();
    let Some(command) = table::find(name).filter(|command| !command.is_subcommand) else {
        return Err(unknown(name, args));
    };
    let Some(sub) = args.get(1).filter(|_| command.is_container) else { return Ok(command) };
    let full = [command.name.as_bytes(), sub].join(&b'|');
    table::find(&full).ok_or_else(|| {
        let sub = shown(sub);
        let name = command.name.to_uppercase();
        CommandError::Other(format!("ERR unknown subcommand '{sub}'. Try {name} HELP.").into())
    })
}

/// Runs a command of the store with all rights, and returns its reply.
pub(crate) fn run_internally(
    keyspace: &mut Keyspace,
    database: Database,
    words: &[&[u8]],
) -> Vec<u8> {
    let command = table::find(words[0]).expect("the table contains all commands");
    let args: OwnedArguments = words.iter().copied().collect();
    let at = keyspace.locate_first(command, args.borrow());
    let caller = Caller { database, ..Caller::new(ClientId::default(), Rights::all()) };
    let mut output = Vec::new();
    keyspace.run(command, args.borrow(), at, &caller, &mut output);
    output
}

/// Whether this crate or the store implements a command.
fn is_built(command: &Command) -> bool {
    command.is_built() || handler(command).is_some()
}

/// Refuses a command that is not implemented.
pub(crate) fn check_built(command: &Command) -> Result<(), CommandError> {
    if is_built(command) { Ok(()) } else { Err(refused::refuse(command)) }
}

/// One command group in the manual: the names of the implemented commands, and the names of the
/// refused commands by reason.
type Group = (Vec<&'static str>, BTreeMap<&'static str, Vec<&'static str>>);

/// Returns a Markdown table for the manual: the supported commands of each group, and the
/// unsupported ones by reason.
#[must_use]
pub fn command_table() -> String {
    let mut groups: BTreeMap<&str, Group> = BTreeMap::new();
    for command in table::all().iter().filter(|command| !command.name.ends_with("|help")) {
        let (built, refused) = groups.entry(command.group).or_default();
        if is_built(command) {
            built.push(command.name);
        } else if !command.is_container {
            let reason = refused::reason(command);
            let reason = reason.unwrap_or_else(|| panic!("{} has no reason", command.name));
            refused.entry(reason).or_default().push(command.name);
        }
    }
    let shown = |names: &[&str]| names.join(" ").to_uppercase().replace('|', "\u{a0}");
    let mut text = String::from("| group | commands |\n|---|---|\n");
    for (group, (built, refused)) in groups {
        if !built.is_empty() {
            text += &format!("| {group} | {} |\n", shown(&built));
        }
        for (reason, names) in refused {
            text += &format!("| {group}, refused: {reason} | {} |\n", shown(&names));
        }
    }
    text
}

/// Maximum size of a command that carries no data. Such commands copy, convert and quote their
/// arguments freely.
const CONTROL_BYTES_MAX: usize = 1 << 20;

/// Refuses a long command about the connection, the server or the cluster, unless it carries keys
/// or values.
pub(crate) fn check_size(command: &Command, args: Arguments<'_>) -> Result<(), CommandError> {
    const WITH_DATA: [&str; 6] = [
        "ping",
        "echo",
        "memory|usage",
        "cluster|keyslot",
        "command|getkeys",
        "command|getkeysandflags",
    ];
    if args.size() <= CONTROL_BYTES_MAX
        || !["connection", "server", "cluster"].contains(&command.group)
        || WITH_DATA.contains(&command.name)
    {
        return Ok(());
    }
    let text = format!("ERR '{}' is longer than 1 MiB: send shorter arguments", command.name);
    Err(CommandError::Other(text.into()))
}

/// Maximum number of bytes of client input that an error message quotes.
const SHOWN_BYTES_MAX: usize = 128;

pub(crate) fn shown(text: &[u8]) -> String {
    String::from_utf8_lossy(&text[..text.len().min(SHOWN_BYTES_MAX)]).into_owned()
}

fn unknown(name: &[u8], args: Arguments<'_>) -> CommandError {
    let mut beginning = String::new();
    for arg in args.iter_from(1) {
        if beginning.len() >= SHOWN_BYTES_MAX {
            break;
        }
        beginning +=
            &format!("'{}' ", shown(&arg[..arg.len().min(SHOWN_BYTES_MAX - beginning.len())]));
    }
    CommandError::Other(
        format!("ERR unknown command '{}', with args beginning with: {beginning}", shown(name))
            .into(),
    )
}

/// Whether a command runs immediately between `MULTI` and `EXEC`. All other commands are queued.
pub(crate) fn runs_in_transaction(name: &str) -> bool {
    ["exec", "discard", "multi", "watch", "quit", "reset"].contains(&name)
}

/// Whether a RESP2 client that has subscribed to a channel may send this command.
pub(crate) fn allowed_with_subscriptions(name: &str) -> bool {
    [
        "subscribe",
        "unsubscribe",
        "psubscribe",
        "punsubscribe",
        "ssubscribe",
        "sunsubscribe",
        "ping",
        "quit",
        "reset",
    ]
    .contains(&name)
}

/// Answers `HELP` for any command that has subcommands, such as `CLIENT HELP`.
fn help(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let name = context.text(0).to_lowercase();
    let is_sub =
        |command: &&Command| command.name.split_once('|').is_some_and(|(parent, _)| parent == name);
    let subs: Vec<&Command> = table::all().iter().filter(is_sub).collect();
    context.reply.array(subs.len() + 1);
    context
        .reply
        .status(&format!("{} <subcommand> [<arg> ...]. Subcommands are:", name.to_uppercase()));
    for command in subs {
        let (_, sub) = command.name.split_once('|').unwrap_or_default();
        let built =
            if command.is_built() || handler(command).is_some() { "" } else { " (not supported)" };
        context.reply.status(&format!("{}{built}", sub.to_uppercase()));
    }
    Ok(())
}
