//! `CLIENT`: shows and changes the caller's connection and other connections.

use super::{Context, Handler};
use crate::{
    accounts::DEFAULT_USER,
    pause::{Pause, PauseSource},
    session::{Replies, Session, Waits},
};
use base::{Duration, Now};
use keyspace::{ClientId, CommandError, Protocol, Subscription};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("client|id", id),
    ("client|getname", get_name),
    ("client|setname", set_name),
    ("client|setinfo", set_info),
    ("client|info", info),
    ("client|list", list),
    ("client|kill", kill),
    ("client|unblock", unblock),
    ("client|reply", reply),
    // `CLIENT NO-EVICT` has no effect, because Trine never disconnects clients to free memory.
    ("client|no-evict", |context| read_switch(context).map(drop)),
    ("client|no-touch", |context| {
        context.session.caller.keeps_access = read_switch(context)?;
        Ok(())
    }),
    ("client|pause", pause),
    ("client|unpause", |context| {
        context.state.pauses.set(PauseSource::Client, None, &mut context.state.keyspace);
        context.reply.ok();
        Ok(())
    }),
];

fn id(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.integer(context.session.caller.client.0 as i64);
    Ok(())
}

fn get_name(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.session.name.is_empty() {
        context.reply.null()
    } else {
        context.reply.bulk(&context.session.name)
    }
    Ok(())
}

fn set_name(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.session.name = check_name(&context.args[2])?;
    context.reply.ok();
    Ok(())
}

/// Checks that a name contains only printable ASCII and no spaces, because `CLIENT LIST` separates
/// its fields by spaces.
pub(super) fn check_name(name: &[u8]) -> Result<Box<[u8]>, CommandError> {
    check_length(name)?;
    if name.iter().all(|byte| (b'!'..=b'~').contains(byte)) {
        return Ok(name.into());
    }
    Err(CommandError::from(
        "ERR Client names cannot contain spaces, newlines or special characters.",
    ))
}

/// Limits the names of a connection, because `CLIENT LIST` and the slow log repeat them.
fn check_length(name: &[u8]) -> Result<(), CommandError> {
    const NAME_BYTES_MAX: usize = 1024;
    if name.len() > NAME_BYTES_MAX {
        Err("ERR the name is longer than 1024 bytes: shorten it".into())
    } else {
        Ok(())
    }
}

/// `CLIENT SETINFO LIB-NAME|LIB-VER VALUE`
fn set_info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let value = &context.args[3];
    check_length(value)?;
    if !value.iter().all(|byte| (b'!'..=b'~').contains(byte)) {
        let field = context.text(2).to_lowercase();
        return Err(CommandError::Other(
            format!("ERR {field} cannot contain spaces, newlines or special characters.").into(),
        ));
    }
    if context.is_word(2, "lib-name") {
        context.session.library.0 = value.into();
    } else if context.is_word(2, "lib-ver") {
        context.session.library.1 = value.into();
    } else {
        return Err(CommandError::Other(
            format!("ERR Unrecognized option '{}'", context.text(2)).into(),
        ));
    }
    context.reply.ok();
    Ok(())
}

fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let line = describe(context.session, context.state.now);
    context.reply.verbatim(&line);
    Ok(())
}

/// `CLIENT LIST [TYPE normal|master|replica|pubsub] [ID CLIENT...]`
fn list(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let mut wanted: Box<dyn Fn(&Session) -> bool> = Box::new(|_| true);
    if context.is_word(2, "id") && context.args.len() > 3 {
        let ids = (3..context.args.len()).map(|number| context.integer(number));
        let ids: std::collections::BTreeSet<i64> = ids
            .collect::<Result<_, _>>()
            .map_err(|_| CommandError::from("ERR Invalid client ID"))?;
        wanted = Box::new(move |session| ids.contains(&(session.caller.client.0 as i64)));
    } else if context.is_word(2, "type") && context.args.len() == 4 {
        let kind = client_type(&context.text(3))?;
        wanted = Box::new(move |session| kind == type_of(session));
    } else if context.args.len() > 2 {
        return Err(CommandError::Syntax);
    }
    let mut lines: Vec<(ClientId, String)> = Vec::new();
    for session in
        context.state.clients.iter().chain([&*context.session]).filter(|session| wanted(session))
    {
        lines.push((session.caller.client, describe(session, context.state.now)));
    }
    lines.sort_unstable();
    let text: String = lines.into_iter().map(|(_, line)| line).collect();
    context.reply.verbatim(&text);
    Ok(())
}

fn client_type(name: &str) -> Result<&'static str, CommandError> {
    match name.to_lowercase().as_str() {
        "normal" => Ok("normal"),
        "pubsub" => Ok("pubsub"),
        "master" => Ok("master"),
        "replica" | "slave" => Ok("replica"),
        _ => Err(CommandError::Other(format!("ERR Unknown client type '{name}'").into())),
    }
}

fn type_of(session: &Session) -> &'static str {
    match session.subscriptions.is_empty() {
        _ if session.is_replica => "replica",
        true => "normal",
        false => "pubsub",
    }
}

/// Formats the line of `CLIENT LIST` for a connection. Redis fields that have no meaning in Trine
/// are left out.
pub(super) fn describe(session: &Session, now: Now) -> String {
    let seconds = |since: Now| now.instant.since(since.instant).as_secs();
    let count = |of| session.subscriptions.of(of).len();
    let queued =
        session.transaction.as_ref().map_or(-1, |transaction| transaction.commands.len() as i64);
    let mut flags = String::new();
    flags.extend(session.transaction.is_some().then_some('x'));
    flags.extend((session.waits == Some(Waits::Key)).then_some('b'));
    flags.extend((!session.subscriptions.is_empty()).then_some('P'));
    flags.extend(session.tracking.is_some().then_some('t'));
    flags.extend(session.is_replica.then_some('S'));
    flags.extend(session.is_monitor.then_some('O'));
    if flags.is_empty() {
        flags.push('N');
    }
    let redirect =
        session.tracking.as_ref().map_or(-1, |it| it.redirect.map_or(0, |client| client.0 as i64));
    let protocol = if session.protocol() == Protocol::V3 { 3 } else { 2 };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    format!(
        "id={} addr={} laddr={} name={} age={} idle={} flags={flags} db={} sub={} psub={} ssub={} multi={queued} cmd={} user={} redir={redirect} resp={protocol} lib-name={} lib-ver={}\n",
        session.caller.client.0,
        session.address,
        session.local_address,
        text(&session.name),
        seconds(session.connected),
        seconds(session.last_active),
        session.caller.database,
        count(Subscription::Channel),
        count(Subscription::Pattern),
        count(Subscription::Shard),
        session.last_command,
        session.user.as_deref().unwrap_or("(none)"),
        text(&session.library.0),
        text(&session.library.1),
    )
}

/// Conditions of `CLIENT KILL`. A connection must meet all of them.
#[derive(Default)]
struct Victims {
    id: Option<i64>,
    address: Option<String>,
    local_address: Option<String>,
    user: Option<String>,
    kind: Option<&'static str>,
    /// `MAXAGE`: the connection was opened at this Unix time in milliseconds, or earlier.
    connected_by: Option<i64>,
    /// Whether the caller's own connection stays open even if it meets the conditions (`SKIPME`).
    skips_own: bool,
}

impl Victims {
    fn contains(&self, session: &Session) -> bool {
        self.id.is_none_or(|id| id == session.caller.client.0 as i64)
            && self.address.as_deref().is_none_or(|address| address == &*session.address)
            && self
                .local_address
                .as_deref()
                .is_none_or(|address| address == &*session.local_address)
            && self.user.as_deref().is_none_or(|user| Some(user) == session.user.as_deref())
            && self.kind.is_none_or(|kind| kind == type_of(session))
            && self.connected_by.is_none_or(|time| session.connected.unix_ms as i64 <= time)
    }
}

/// `CLIENT KILL ADDRESS`, or with conditions:
/// `CLIENT KILL [ID id] [ADDR address] [LADDR address] [USER name] [TYPE type] [MAXAGE seconds] [SKIPME yes|no]`
fn kill(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let by_address = context.args.len() == 3;
    let mut victims = Victims { skips_own: !by_address, ..Victims::default() };
    if by_address {
        victims.address = Some(context.text(2));
    } else {
        for number in (2..context.args.len()).step_by(2) {
            let value = context
                .args
                .get(number + 1)
                .map(|_| context.text(number + 1))
                .ok_or(CommandError::Syntax)?;
            match context.text(number).to_lowercase().as_str() {
                "id" => {
                    let id = context.integer(number + 1).ok().filter(|id| *id > 0);
                    victims.id = Some(
                        id.ok_or(CommandError::from("ERR client-id should be greater than 0"))?,
                    );
                }
                "maxage" => {
                    let seconds = context
                        .integer(number + 1)
                        .map_err(|_| "ERR maxage is not an integer or out of range")?;
                    if seconds <= 0 {
                        return Err("ERR maxage should be greater than 0".into());
                    }
                    victims.connected_by =
                        Some(context.state.now.unix_ms as i64 - seconds.saturating_mul(1000));
                }
                "addr" => victims.address = Some(value),
                "laddr" => victims.local_address = Some(value),
                "user" => victims.user = Some(known_user(context, &value)?),
                "type" => victims.kind = Some(client_type(&value)?),
                "skipme" if value.eq_ignore_ascii_case("yes") => victims.skips_own = true,
                "skipme" if value.eq_ignore_ascii_case("no") => victims.skips_own = false,
                _ => return Err(CommandError::Syntax),
            }
        }
    }
    let mut killed = context.state.clients.close_where(|session| victims.contains(session));
    if !victims.skips_own && victims.contains(context.session) {
        context.session.close();
        killed += 1;
    }
    match (by_address, killed) {
        (true, 0) => return Err(CommandError::from("ERR No such client")),
        (true, _) => context.reply.ok(),
        (false, killed) => context.reply.integer(killed as i64),
    }
    Ok(())
}

/// Checks that a user has an account or a connection.
fn known_user(context: &Context<'_, '_>, name: &str) -> Result<String, CommandError> {
    let name = context.state.facts.account_of(name).to_owned();
    let accounts = context.state.accounts.view();
    let is_known = name == DEFAULT_USER
        || accounts.is_some_and(|view| view.users.contains_key(name.as_str()))
        || context
            .state
            .clients
            .iter()
            .chain([&*context.session])
            .any(|it| it.user.as_deref() == Some(&name));
    if is_known {
        Ok(name)
    } else {
        Err(format!("ERR No such user '{}'", super::shown(name.as_bytes())).into())
    }
}

/// `CLIENT UNBLOCK ID [TIMEOUT|ERROR]`
fn unblock(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let with_error = match context.args.len() {
        3 => false,
        4 if context.is_word(3, "timeout") => false,
        4 if context.is_word(3, "error") => true,
        _ => {
            return Err(CommandError::from("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"));
        }
    };
    let client = ClientId(context.integer(2)? as u64);
    let ended = context.state.keyspace.end_waiting(client, with_error);
    context.reply.integer(i64::from(ended));
    Ok(())
}

/// `CLIENT PAUSE MILLISECONDS [WRITE|ALL]`
fn pause(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let only_writes = match context.args.len() {
        3 => false,
        4 if context.is_word(3, "write") => true,
        4 if context.is_word(3, "all") => false,
        _ => return Err("ERR CLIENT PAUSE mode must be WRITE or ALL".into()),
    };
    let millis = context.integer(2).map_err(|_| "ERR timeout is not an integer or out of range")?;
    let millis = u64::try_from(millis).map_err(|_| "ERR timeout is negative")?;
    let until = context.state.now.instant.after(Duration::from_millis(millis));
    let pause = Pause { until, only_writes };
    let before = context.state.pauses.of(PauseSource::Client);
    let pause = before.map_or(pause, |before| before.merge(pause));
    if pause.only_writes {
        context.state.scripts.learn_function_flags(context.state.keyspace.libraries());
    }
    context.state.pauses.set(PauseSource::Client, Some(pause), &mut context.state.keyspace);
    context.reply.ok();
    Ok(())
}

/// `CLIENT REPLY ON|OFF|SKIP`
fn reply(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.is_word(2, "on") {
        context.session.replies = Replies::On;
        context.reply.ok();
    } else if context.is_word(2, "off") {
        context.session.replies = Replies::Off;
    } else if context.is_word(2, "skip") {
        if context.session.replies == Replies::On {
            context.session.replies = Replies::SkipNext;
        }
    } else {
        return Err(CommandError::Syntax);
    }
    Ok(())
}

/// Reads `ON` or `OFF`, and replies `OK`.
fn read_switch(context: &mut Context<'_, '_>) -> Result<bool, CommandError> {
    let is_on = context.is_word(2, "on");
    if !is_on && !context.is_word(2, "off") {
        return Err(CommandError::Syntax);
    }
    context.reply.ok();
    Ok(is_on)
}
