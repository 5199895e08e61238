//! `HELLO`, with its options `AUTH` and `SETNAME`.

use super::{Context, Handler, login};
use crate::{
    session::{Session, Waits},
    state::StoreState,
};
use keyspace::{ClientId, CommandError, Protocol, ReplyWriter};

pub(super) const COMMANDS: &[(&str, Handler)] = &[("hello", hello)];

/// `HELLO [VERSION [AUTH USER PASSWORD] [SETNAME NAME]]`
fn hello(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let protocol = match context.args.get(1) {
        None => context.session.protocol(),
        Some(b"2") => Protocol::V2,
        Some(b"3") => Protocol::V3,
        Some(other) if keyspace::parse_integer(other).is_none() => {
            return Err(CommandError::from(
                "ERR Protocol version is not an integer or out of range",
            ));
        }
        Some(_) => return Err(CommandError::from("NOPROTO unsupported protocol version")),
    };
    let mut login = None;
    let mut name = None;
    let mut next = 2;
    while next < context.args.len() {
        if context.is_word(next, "auth") && next + 2 < context.args.len() {
            login = Some((context.text(next + 1), context.text(next + 2)));
            next += 3;
        } else if context.is_word(next, "setname") && next + 1 < context.args.len() {
            name = Some(next + 1);
            next += 2;
        } else {
            let option = super::shown(&context.args[next]);
            return Err(CommandError::Other(
                format!("ERR Syntax error in HELLO option '{option}'").into(),
            ));
        }
    }
    if login.is_none() && context.session.user.is_none() {
        context.state.audit.record_denial(context.session, access::Denial::NoCredential, "hello");
        return Err(CommandError::from(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
        ));
    }
    let name = name.map(|number| super::client::check_name(&context.args[number])).transpose()?;
    let greeting = Greeting { protocol, name };
    if let Some((user, password)) = login {
        if !context.state.facts.is_open_user(&user) {
            return login::begin(context, &user, password, Waits::Hello(Box::new(greeting)));
        }
        login::become_open_user(context.session);
    }
    greeting.accept(context.session, context.state, &mut context.reply);
    Ok(())
}

/// The changes that a `HELLO` requests. They take effect only if its login succeeds.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Greeting {
    protocol: Protocol,
    name: Option<Box<[u8]>>,
}

impl Greeting {
    /// Applies the changes, and writes the reply to `HELLO`.
    pub fn accept(self, session: &mut Session, state: &StoreState, reply: &mut ReplyWriter<'_>) {
        session.caller.protocol = self.protocol;
        if let Some(name) = self.name {
            session.name = name;
        }
        show_server(session.caller.client, state, &mut reply.with_protocol(self.protocol));
    }
}

/// Writes the map that describes the server.
fn show_server(client: ClientId, state: &StoreState, reply: &mut ReplyWriter<'_>) {
    reply.map(7);
    for (key, value) in [("server", "redis"), ("version", state.facts.redis_version)] {
        reply.bulk(key.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"proto");
    reply.integer(if reply.protocol() == Protocol::V3 { 3 } else { 2 });
    reply.bulk(b"id");
    reply.integer(client.0 as i64);
    // Without a cluster, the mode is `standalone`. Clients then know that one command may use keys
    // of different slots.
    let mode = if state.cluster.is_sharded() { "cluster" } else { "standalone" };
    let role = if state.role.is_replica() { "replica" } else { "master" };
    for (key, value) in [("mode", mode), ("role", role)] {
        reply.bulk(key.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"modules");
    reply.array(0);
}
