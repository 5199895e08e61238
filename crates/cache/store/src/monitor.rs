//! `MONITOR`: shows administrators the commands that the store runs for its clients.

use crate::{commands::Context, session::Session, timing::count_public_arguments};
use base::Now;
use keyspace::{
    Arguments, ClientId, CommandError,
    command::{Command, Flag},
};
use std::{collections::BTreeSet, io::Write as _, mem};

/// Maximum size of the lines that are not in the output yet. Beyond it, the monitors are
/// disconnected.
const LINES_BYTES_MAX: usize = 64 << 20;
/// A byte takes up to this many in a line, and an argument as many more.
const ESCAPED_BYTES_MAX: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct Monitors {
    clients: BTreeSet<ClientId>,
    lines: Vec<u8>,
    /// Whether a line is missing.
    has_gap: bool,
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

/// The lines of one turn, and who receives them.
pub(crate) struct MonitorOutput {
    pub clients: BTreeSet<ClientId>,
    pub lines: Vec<u8>,
    /// Whether a line is missing, so that the clients must be disconnected instead.
    pub has_gap: bool,
}

impl Monitors {
    pub fn is_empty(&self) -> bool {
        self.clients.is_empty()
    }

    pub fn remove(&mut self, client: ClientId) {
        self.clients.remove(&client);
    }

    pub fn take_output(&mut self) -> Option<MonitorOutput> {
        (!self.lines.is_empty() || self.has_gap).then(|| MonitorOutput {
            clients: self.clients.clone(),
            lines: mem::take(&mut self.lines),
            has_gap: mem::take(&mut self.has_gap),
        })
    }

    /// Adds the line for a command. As in Redis, passwords and administrative commands are left
    /// out.
    pub fn show(&mut self, session: &Session, command: &Command, args: Arguments<'_>, now: Now) {
        let Self { clients, lines, has_gap } = self;
        if clients.is_empty() || command.has(Flag::Admin) {
            return;
        }
        *has_gap |= lines.len() + (args.size() + args.len()) * ESCAPED_BYTES_MAX > LINES_BYTES_MAX;
        if *has_gap {
            return;
        }
        let ms = now.unix_ms;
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
