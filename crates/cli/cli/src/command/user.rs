//! `trine user list|anonymous|instances|put|delete|password`. `reset` has its own module.

pub(crate) mod reset;

use super::{
    service,
    shared::{
        condition::{self, CreateOption, Seen},
        password,
        revocation::{self, Consent},
    },
};
use crate::{
    client::{Call, Client},
    options::PageOptions,
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{
    AnonymousClient, AnonymousClients, List, PasswordChange, Registrations, User, UserUpdate,
};
use clap::Subcommand;
use http::Method;
use std::path::PathBuf;

/// Commands for users.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the users and their roles
    List(PageOptions),
    /// Show the clients that only `--auth warn` or `--cache-anonymous-from` admits
    Anonymous,
    /// Show the ephemeral instances that a user has registered
    Instances {
        /// Name of the user; for an API token, `token:NAME`
        name: String,
    },
    /// Create a user, or set its password, which closes its connections
    Put {
        /// Name of the user
        name: String,
        /// File with the password; default: prompt, or standard input
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// Keep existing logins valid, for a planned rotation
        #[arg(long)]
        keep_tokens: bool,
        #[command(flatten)]
        create: CreateOption,
        #[command(flatten)]
        consent: Consent,
    },
    /// Reset a lost administrator password; run this on a machine with the data directory of a node
    Reset(reset::Args),
    /// Delete a user, and close its connections
    Delete {
        /// Name of the user
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Change your own password
    Password {
        /// File with the old password; default: prompt, or the first line of standard input
        #[arg(long, value_name = "FILE")]
        old_password_file: Option<PathBuf>,
        /// File with the new password; default: prompt, or the next line of standard input
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// Keep existing logins valid, for a planned rotation
        #[arg(long)]
        keep_tokens: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List(page) => {
            let call = Call::get(&["v1", "users"]).query(page.query());
            let list: List<User> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
        }
        Verb::Anonymous => {
            let clients: AnonymousClients =
                client.call(Call::get(&["v1", "anonymous-clients"])).await?;
            output::write(format, &clients, || anonymous_rows(&clients.items));
            output::require_answers(&clients.silent)?;
        }
        Verb::Instances { name } => {
            let found: Registrations =
                client.call(Call::get(&["v1", "registrations"]).with("user", Some(name))).await?;
            output::write(format, &found, || instance_rows(&found));
            if found.omitted > 0 {
                output::message(&format!("{} more are not shown", found.omitted));
            }
            output::require_answers(&found.silent)?;
        }
        Verb::Put { name, password_file, keep_tokens, create, consent } => {
            let seen = before_put(client, &name, &create, keep_tokens).await?;
            if !keep_tokens {
                consent.obtain(client, &[("user", &name)]).await?;
            }
            let prompt = format!("new password of {name}");
            let password = password::read_new(password_file.as_deref(), &prompt)?;
            let call = Call::new(Method::PUT, &["v1", "users", &name]);
            let call = condition::unless_changed(client, seen, create.add_to(call)).await?;
            let update = UserUpdate { password: Some(password), password_hash: None, keep_tokens };
            revocation::send(client, call.json(&update), "saved", "nothing to change").await?;
        }
        Verb::Reset(args) => reset::run(&args).await?,
        Verb::Delete { name, consent } => {
            let seen = Seen::by_person(client, "user", &name).await?;
            consent.obtain(client, &[("user", &name)]).await?;
            let call = Call::new(Method::DELETE, &["v1", "users", &name]);
            let call = condition::unless_changed(client, seen, call).await?;
            revocation::send(client, call, "removed", "there was nothing to remove").await?;
        }
        Verb::Password { old_password_file, password_file, keep_tokens, consent } => {
            if !keep_tokens {
                consent.obtain(client, &[]).await?;
            }
            let old_password = password::read(old_password_file.as_deref(), "old password")?;
            let new_password = password::read_new(password_file.as_deref(), "new password")?;
            let change = PasswordChange { old_password, new_password, keep_tokens };
            let call = Call::new(Method::PUT, &["v1", "me", "password"]).json(&change);

            let changed =
                if keep_tokens { "changed" } else { "changed; log in again with `trine login`" };
            revocation::send(client, call, changed, "nothing to change").await?;
        }
    }
    Ok(())
}

/// Tells a person that the user exists, before they type a password.
async fn before_put<'a>(
    client: &Client,
    name: &'a str,
    create: &CreateOption,
    is_rotation: bool,
) -> Result<Option<Seen<'a>>, Failure> {
    if create.create {
        let seen = Seen::read(client, "user", name).await?;
        return if seen.exists() {
            Err(condition::already_exists("user", name))
        } else {
            Ok(Some(seen))
        };
    }
    if is_rotation {
        // After a typo, the old password would stay valid beside a new user.
        let seen = Seen::read(client, "user", name).await?;
        return if seen.exists() { Ok(Some(seen)) } else { Err(nothing_to_rotate(name)) };
    }
    let seen = Seen::by_person(client, "user", name).await?;
    if seen.as_ref().is_some_and(Seen::exists) {
        output::message(&format!("note: the user {name} exists, so this replaces its password"));
    }
    Ok(seen)
}

fn nothing_to_rotate(name: &str) -> Failure {
    Failure::new(
        Exit::NotFound,
        "not-found",
        "no password was changed",
        format!("there is no user {name}"),
        "check the name with `trine user list`, or leave out --keep-tokens to create the user",
    )
}

fn rows(users: &[User]) -> Rows {
    let mut rows = Rows::new(&["USER", "ROLES"]);
    for user in users {
        rows.push([user.name.to_string(), user.roles.join(", ")]);
    }
    rows
}

fn instance_rows(found: &Registrations) -> Rows {
    let mut rows = Rows::new(&["NAMESPACE", "GROUP", "SERVICE", "INSTANCE", "CONNECTION"]);
    for it in &found.items {
        let address = base::join_host_port(&it.ip, it.port);
        rows.push([
            it.namespace.to_string(),
            it.group.to_string(),
            it.service.to_string(),
            address,
            it.connection.clone().unwrap_or_else(|| "HTTP".to_owned()),
        ]);
    }
    rows
}

fn anonymous_rows(clients: &[AnonymousClient]) -> Rows {
    let mut rows = Rows::new(&["ADDRESS", "CLIENT", "USER", "USES", "REASON", "LAST REQUEST"]);
    for client in clients {
        let uses: Vec<&str> = client.uses.iter().map(String::as_str).collect();
        rows.push([
            client.address.to_string(),
            client.agent.to_string(),
            client.user.to_string(),
            uses.join(", "),
            client.reason.replace('_', " "),
            client.last.clone(),
        ]);
    }
    rows
}
