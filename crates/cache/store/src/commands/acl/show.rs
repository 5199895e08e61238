//! The read-only subcommands of `ACL`. Their replies also show a user's `cache/PATTERN`
//! permissions, converted to ACL rules.

use crate::{
    accounts::{self, DEFAULT_USER},
    commands::{self, Context, shown},
};
use access::View;
use edge::UserAcl;
use keyspace::{
    CommandError, OwnedArguments, ReplyWriter, Rights, Selector,
    command::{self, CATEGORIES},
};
use std::sync::Arc;

/// `ACL WHOAMI`
pub(super) fn own_name(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.bulk(context.session.user.as_deref().unwrap_or(DEFAULT_USER).as_bytes());
    Ok(())
}

/// `ACL CAT [CATEGORY]` lists the categories, or the commands of one category.
pub(super) fn categories(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let names = match context.args.len() {
        2 => CATEGORIES.to_vec(),
        3 => {
            let Some(category) = CATEGORIES.iter().find(|it| context.is_word(2, it)) else {
                let text = format!("ERR Unknown category '{}'", shown(&context.args[2]));
                return Err(CommandError::Other(text.into()));
            };
            let members = command::all().iter().filter(|it| it.categories.contains(category));
            members.map(|command| command.name).collect()
        }
        _ => return Err(CommandError::Arity("acl|cat")),
    };
    context.reply.array(names.len());
    names.iter().for_each(|name| context.reply.bulk(name.as_bytes()));
    Ok(())
}

/// `ACL GENPASS [BITS]`
pub(super) fn new_password(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let bits = match context.args.len() {
        2 => 256,
        3 => context.integer(2)?,
        _ => return Err(CommandError::Arity("acl|genpass")),
    };
    if !(1..=4096).contains(&bits) {
        return Err("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096".into());
    }
    context.reply.bulk(&context.state.accounts.generate_password(bits as usize));
    Ok(())
}

/// `ACL USERS`
pub(super) fn users(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let view = read_accounts(context)?;
    context.reply.array(view.users.len());
    view.users.keys().for_each(|name| context.reply.bulk(name.as_bytes()));
    Ok(())
}

/// `ACL LIST` returns one line for each user. Unlike in Redis, the lines contain no password
/// hashes.
pub(super) fn list(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let view = read_accounts(context)?;
    context.reply.array(view.users.len());
    for name in view.users.keys() {
        let (acl, further) = describe(&view, &context.state.facts.cache, name);
        let further = further.iter().map(|selector| format!(" ({selector})"));
        let line: String = [format!("user {name} {acl}")].into_iter().chain(further).collect();
        context.reply.bulk(line.as_bytes());
    }
    Ok(())
}

/// `ACL GETUSER NAME`. The field `passwords` contains a fingerprint, which changes with the
/// password but does not help to guess it.
pub(super) fn user(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let view = read_accounts(context)?;
    let name = named_account(context);
    let reply = &mut context.reply;
    let Some(hash) = view.password_hash(&name) else {
        reply.null();
        return Ok(());
    };
    let (acl, further) = describe(&view, &context.state.facts.cache, &name);
    reply.map(6);
    reply.bulk(b"flags");
    reply.set(1);
    reply.bulk(if acl.is_enabled { b"on" } else { b"off" });
    reply.bulk(b"passwords");
    let fingerprint = (hash != access::NO_PASSWORD).then(|| access::password_fingerprint(hash));
    reply.array(fingerprint.iter().len());
    if let Some(fingerprint) = &fingerprint {
        reply.bulk(fingerprint.as_bytes());
    }
    write_rules(&acl.selector, reply);
    reply.bulk(b"selectors");
    reply.array(further.len());
    for selector in &further {
        reply.map(3);
        write_rules(selector, reply);
    }
    Ok(())
}

/// `ACL DRYRUN NAME COMMAND [ARGUMENT...]` returns `OK`, or the reason why the user may not run the
/// command.
pub(super) fn dry_run(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let view = read_accounts(context)?;
    let name = named_account(context);
    let not_found = |kind: &str, number: usize| {
        CommandError::Other(
            format!("ERR {kind} '{}' not found", shown(&context.args[number])).into(),
        )
    };
    let rights = if context.state.facts.is_open_user(&name) {
        Rights::all()
    } else if view.users.contains_key(name.as_str()) {
        rights_if_enabled(&view, &context.state.facts.cache, &name)
    } else {
        return Err(not_found("User", 2));
    };
    let call: OwnedArguments = context.args.iter_from(3).collect();
    let command = commands::resolve(call.borrow()).map_err(|_| not_found("Command", 3))?;
    if !command.accepts(call.borrow().len()) {
        return Err(CommandError::Arity(command.name));
    }
    match rights.check(command, call.borrow()) {
        Ok(()) => context.reply.ok(),
        Err(denial) => context.reply.bulk(explain_denial(&name, &denial).as_bytes()),
    }
    Ok(())
}

/// As in Redis, `ACL DRYRUN` ignores `off`, so that rules can be tested before their user is
/// enabled.
fn rights_if_enabled(view: &View, cache: &str, name: &str) -> Arc<Rights> {
    edge::cache_rights(view, cache, name).unwrap_or_else(|| {
        let rules = view.cache_permissions(cache, name).rules;
        let acls = rules.iter().filter_map(|rules| UserAcl::parse(rules).ok());
        let selectors = acls.map(|acl| acl.selector).collect();
        Arc::new(Rights { user: name.into(), is_administrator: false, selectors })
    })
}

fn explain_denial(user: &str, denial: &CommandError) -> String {
    match CommandError::denied_object(format!("-{denial}\r\n").as_bytes()) {
        Some((kind @ ("key" | "channel"), object)) => {
            format!("User {user} has no permissions to access the '{}' {kind}", shown(object))
        }
        _ => denial.to_string().trim_start_matches("NOPERM ").to_owned(),
    }
}

/// The account that the first argument of the subcommand names.
fn named_account(context: &Context<'_, '_>) -> String {
    context.state.facts.account_of(&context.text(2)).to_owned()
}

/// Returns the store's copy of the users and permissions.
fn read_accounts(context: &Context<'_, '_>) -> Result<Arc<View>, CommandError> {
    context.state.accounts.view().cloned().ok_or(accounts::STARTING.into())
}

/// Returns the rights of an existing user as Redis shows them: the user's main rules, and
/// additional selectors.
fn describe(view: &View, cache: &str, name: &str) -> (UserAcl, Vec<Selector>) {
    let parse = |rules| UserAcl::parse(rules).unwrap_or_default();
    match edge::cache_rights(view, cache, name) {
        Some(rights) if rights.is_administrator => (parse("on ~* &* +@all"), Vec::new()),
        Some(rights) => {
            let mut selectors = rights.selectors.iter().cloned();
            let selector = selectors.next().unwrap_or_default();
            (UserAcl { is_enabled: true, selector }, selectors.collect())
        }
        None => {
            (parse(view.cache_permissions(cache, name).rules.first().unwrap_or(&"off")), Vec::new())
        }
    }
}

/// Writes a selector's rules as the map entries `commands`, `keys` and `channels`. The caller
/// writes the header of the map.
fn write_rules(selector: &Selector, reply: &mut ReplyWriter<'_>) {
    for (field, rules) in ["commands", "keys", "channels"].into_iter().zip(selector.rules()) {
        reply.bulk(field.as_bytes());
        reply.bulk(rules.as_bytes());
    }
}
