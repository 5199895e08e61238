//! `trine user list|anonymous|put|delete|password`. `reset` has its own module.

use super::{password, service, user_reset};
use crate::{
    client::{Call, Client},
    options::PageOptions,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{
    AnonymousClient, AnonymousClients, List, PasswordChange, User, UserUpdate, WriteResult,
};
use clap::Subcommand;
use http::Method;
use std::path::PathBuf;

/// Commands for users.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the users and their roles
    List(PageOptions),
    /// Show the clients that `--auth warn` accepts, but `--auth on` would refuse
    Anonymous,
    /// Create a user, or set its password
    Put {
        /// Name of the user
        name: String,
        /// File with the password; default: prompt, or standard input
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// Keep existing logins valid, for a planned rotation
        #[arg(long)]
        keep_tokens: bool,
    },
    /// Reset a lost administrator password; run this on a machine with the data directory of a node
    Reset(user_reset::Args),
    /// Delete a user
    Delete {
        /// Name of the user
        name: String,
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
        Verb::Put { name, password_file, keep_tokens } => {
            let prompt = format!("new password of {name}");
            let password = password::read_new(password_file.as_deref(), &prompt)?;
            let call = Call::new(Method::PUT, &["v1", "users", &name]);
            let update = UserUpdate { password: Some(password), password_hash: None, keep_tokens };
            let written: WriteResult = client.call(call.json(&update)).await?;
            service::print_write_result(format, &written, "saved", "nothing to change");
        }
        Verb::Reset(args) => user_reset::run(&args).await?,
        Verb::Delete { name } => {
            let call = Call::new(Method::DELETE, &["v1", "users", &name]);
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Password { old_password_file, password_file, keep_tokens } => {
            let old_password = password::read(old_password_file.as_deref(), "old password")?;
            let new_password = password::read_new(password_file.as_deref(), "new password")?;
            let change = PasswordChange { old_password, new_password, keep_tokens };
            let call = Call::new(Method::PUT, &["v1", "me", "password"]).json(&change);
            let written: WriteResult = client.call(call).await?;
            let changed =
                if keep_tokens { "changed" } else { "changed; log in again with `trine login`" };
            service::print_write_result(format, &written, changed, "nothing to change");
        }
    }
    Ok(())
}

fn rows(users: &[User]) -> Rows {
    let mut rows = Rows::new(&["USER", "ROLES"]);
    for user in users {
        rows.push([user.name.to_string(), user.roles.join(", ")]);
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
