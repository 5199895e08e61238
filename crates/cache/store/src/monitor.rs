//! `MONITOR`: shows administrators the commands that the store runs for its clients.

use crate::{
    commands::Context, session::Session, state::StoreState, timing::count_public_arguments,
};
use keyspace::{
    Arguments, ClientId, CommandError,
    command::{Command, Flag},
};
use std::{collections::BTreeSet, io::Write as _};

/// Maximum size of the lines that are not in the output yet. Beyond it, the monitors are disconnected.
const LINES_BYTES_MAX: usize = 64 << 20;
/// A byte takes up to this many in a line, and an argument as many more.
const ESCAPED_BYTES_MAX: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct Monitors {
    pub clients: BTreeSet<ClientId>,
    pub lines: Vec<u8>,
    /// Whether a line is missing.
    pub has_gap: bool,
}

/// `MONITOR`
pub(crate) fn begin(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if !context.session.caller.may_wait {
        return Err("ERR MONITOR isn't allowed for DENY BLOCKING client".into());
    }
    context.session.is_monitor = true;
    context.state.monitors.clients.insert(context.session.caller.client);
    context.reply.ok();
    Ok(())
}

impl StoreState {
    /// Adds the line for a command. As in Redis, passwords and administrative commands are left out.
    pub fn show_monitors(&mut self, session: &Session, command: &Command, args: Arguments<'_>) {
        let Monitors { clients, lines, has_gap } = &mut self.monitors;
        if clients.is_empty() || command.has(Flag::Admin) {
            return;
        }
        *has_gap |= lines.len() + (args.size() + args.len()) * ESCAPED_BYTES_MAX > LINES_BYTES_MAX;
        if *has_gap {
            return;
        }
        let ms = self.now.unix_ms;
        let database = session.caller.database;
        let client = if session.caller.is_script { "lua" } else { &session.address };
        let _ = write!(lines, "+{}.{:03}000 [{database} {client}]", ms / 1000, ms % 1000);
        let public = count_public_arguments(args);
        for (number, argument) in args.iter_from(0).enumerate() {
            quote(if number < public { argument } else { b"(redacted)" }, lines);
        }
        lines.extend_from_slice(b"\r\n");
    }
}

fn quote(argument: &[u8], line: &mut Vec<u8>) {
    line.extend_from_slice(b" \"");
    for byte in argument {
        match byte {
            b'\'' => line.push(*byte),
            7 => line.extend_from_slice(b"\\a"),
            8 => line.extend_from_slice(b"\\b"),
            _ => line.extend(byte.escape_ascii()),
        }
    }
    line.push(b'"');
}
