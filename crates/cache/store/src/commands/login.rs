//! `AUTH`.

use super::{Context, Handler};
use crate::{
    accounts::{AccountOperation, AccountRequest, DEFAULT_USER},
    session::{Session, Waits},
};
use edge::Password;
use keyspace::{CommandError, Rights};

pub(super) const COMMANDS: &[(&str, Handler)] = &[("auth", auth)];

/// `AUTH [USER] PASSWORD`
fn auth(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    match context.args.len() {
        2 if !context.state.facts.login => Err(CommandError::from(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?",
        )),
        2 => begin(context, DEFAULT_USER, context.text(1), Waits::Auth),
        3 if context.state.facts.is_open_user(&context.text(1)) => {
            become_open_user(context.session);
            context.reply.ok();
            Ok(())
        }
        3 => begin(context, &context.text(1), context.text(2), Waits::Auth),
        _ => Err(CommandError::Syntax),
    }
}

/// Without authentication, the default user accepts any password, like a Redis user with `nopass`.
pub(super) fn become_open_user(session: &mut Session) {
    session.user = Some(DEFAULT_USER.into());
    session.caller.rights = Rights::all();
}

/// Sends the password to the node. The connection waits for the answer.
pub(super) fn begin(
    context: &mut Context<'_, '_>,
    user: &str,
    password: String,
    waits: Waits,
) -> Result<(), CommandError> {
    let user = context.state.facts.account_of(user).to_owned();
    context.session.login_name = super::shown(user.as_bytes()).into();
    send_to_node(context, AccountOperation::Login { user, password: Password(password) }, waits)
}

/// Sends a request about users to the node, and makes the connection wait for the reply.
pub(super) fn send_to_node(
    context: &mut Context<'_, '_>,
    operation: AccountOperation,
    waits: Waits,
) -> Result<(), CommandError> {
    // Other clients run commands while this connection waits, so a transaction would not be atomic.
    if !context.session.caller.may_wait {
        return Err("ERR logins and changes of users are not available in transactions".into());
    }
    let client = context.session.caller.client;
    let address = context.session.address.clone();
    let user = context.session.user.clone().filter(|user| context.state.facts.needs_account(user));
    let authorization =
        user.zip(context.state.accounts.view()).map(|(user, view)| view.authorization(user));
    let request = AccountRequest { client, address, operation, authorization };
    context.state.accounts.ask_node(request);
    context.session.waits = Some(waits);
    Ok(())
}
