//! `ACL SETUSER`, `ACL DELUSER` and `ACL SAVE`. The store validates the arguments, and the node
//! commits the change.

use crate::{
    accounts::{AccountOperation, DEFAULT_USER},
    commands::{Context, login::send_to_node, shown},
    session::Waits,
};
use edge::Password;
use edge::UserAcl;
use keyspace::CommandError;

/// Maximum number of rules in one `ACL SETUSER`, and of users in one `ACL DELUSER`.
const ARGUMENTS_MAX: usize = 256;
/// Maximum length of a rule or a user name, in bytes.
const ARGUMENT_BYTES_MAX: usize = 1024;

/// `ACL SETUSER NAME [RULE...]`
pub(super) fn set_user(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let arguments = read_arguments(context)?;
    let (name, arguments) = arguments.split_first().expect("the arity requires a name");
    if *name == DEFAULT_USER && !context.state.facts.login {
        return Err("ERR the user `default` has no effect while logins are off: start the server with `--auth on`".into());
    }
    let mut rules = Vec::new();
    let mut password = None;
    let mut acl = UserAcl::default();
    for rule in arguments {
        if let Some(new) = rule.strip_prefix('>') {
            if password.replace(Password(new.to_owned())).is_some_and(|first| first.0 != new) {
                return Err("ERR a user can have only one password: nothing was changed".into());
            }
            continue;
        }
        check_supported(rule)?;
        acl.apply(rule).map_err(|error| {
            let rule = shown(rule.as_bytes());
            CommandError::Other(
                format!("ERR Error in ACL SETUSER modifier '{rule}': {error}").into(),
            )
        })?;
        if UserAcl::resets_password(rule) {
            password = None;
        }
        rules.push((*rule).to_owned());
    }
    let name = context.state.facts.account_of(name).into();
    let operation = AccountOperation::SetUser { name, rules, password };
    send_to_node(context, operation, Waits::SetUser)
}

/// Refuses the Redis ACL rules that Trine does not support. The error does not quote the rule,
/// because the rule may contain a password.
fn check_supported(rule: &str) -> Result<(), CommandError> {
    Err(CommandError::from(match rule.as_bytes() {
        [b'#' | b'!', ..] => {
            "ERR SHA-256 hashes are not supported, because passwords are stored with bcrypt: use >PASSWORD"
        }
        [b'<', ..] => "ERR a user has only one password: remove it with `resetpass`",
        [b'(', ..] => {
            "ERR selectors are not supported: create a second user, and grant its role `cache:NAME` to this user"
        }
        rule if rule.eq_ignore_ascii_case(b"nopass") => {
            "ERR `nopass` is not supported, because every login needs a password: use >PASSWORD"
        }
        _ => return Ok(()),
    }))
}

/// `ACL DELUSER NAME...` returns the number of removed users.
pub(super) fn remove_users(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let account = |name| context.state.facts.account_of(name).into();
    let names = read_arguments(context)?.into_iter().map(account).collect();
    send_to_node(context, AccountOperation::RemoveUsers(names), Waits::RemoveUsers)
}

/// `ACL SAVE` has nothing to do, because each change of a user is already durable when its reply is
/// sent.
pub(super) fn save(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.ok();
    Ok(())
}

/// Returns the arguments after the subcommand, and checks their size.
fn read_arguments<'a>(context: &Context<'_, 'a>) -> Result<Vec<&'a str>, CommandError> {
    let is_short = context.args.iter_from(2).all(|it| it.len() <= ARGUMENT_BYTES_MAX);
    if context.args.len() - 2 > ARGUMENTS_MAX || !is_short {
        let text = format!(
            "ERR at most {ARGUMENTS_MAX} arguments of {ARGUMENT_BYTES_MAX} bytes are allowed"
        );
        return Err(CommandError::Other(text.into()));
    }
    let texts: Result<_, _> = context.args.iter_from(2).map(str::from_utf8).collect();
    texts.map_err(|_| "ERR names, rules and passwords must be UTF-8".into())
}
