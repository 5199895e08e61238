//! `trine role list|grant|revoke|delete`.

use super::{
    service,
    shared::{
        condition::{self, Seen},
        revocation::{self, Consent},
    },
};
use crate::{
    client::{Call, Client},
    options::PageOptions,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{List, Role};
use clap::Subcommand;
use http::Method;

/// Commands for roles.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the roles, their users and the number of their permissions
    List(PageOptions),
    /// Give a role to a user. The role ROLE_ADMIN permits everything
    Grant(RoleOfUser),
    /// Take a role from a user
    Revoke {
        #[command(flatten)]
        pair: RoleOfUser,
        #[command(flatten)]
        consent: Consent,
    },
    /// Delete a role with its permissions
    Delete {
        /// Name of the role
        role: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct RoleOfUser {
    /// Name of the role; `grant` creates the role if it does not exist
    role: String,
    /// Name of the user
    user: String,
}

impl RoleOfUser {
    fn call(&self, method: Method) -> Call {
        Call::new(method, &["v1", "roles", &self.role, "users", &self.user])
    }
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    let call = match &verb {
        Verb::List(page) => {
            let call = Call::get(&["v1", "roles"]).query(page.query());
            let list: List<Role> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
            return Ok(());
        }
        Verb::Grant(pair) => pair.call(Method::PUT),
        Verb::Revoke { pair, consent } => {
            consent.obtain(client, &[("role", &pair.role), ("user", &pair.user)]).await?;
            pair.call(Method::DELETE)
        }
        Verb::Delete { role, consent } => {
            let seen = Seen::by_person(client, "role", role).await?;
            consent.obtain_for_role(client, role).await?;
            consent.obtain(client, &[("role", role)]).await?;
            let call = Call::new(Method::DELETE, &["v1", "roles", role]);
            condition::unless_changed(client, seen, call).await?
        }
    };
    revocation::send(client, call, "changed", "nothing to change").await?;
    Ok(())
}

fn rows(roles: &[Role]) -> Rows {
    let mut rows = Rows::new(&["ROLE", "USERS", "PERMISSIONS"]);
    for role in roles {
        let permissions = role.permissions.len().to_string();
        rows.push([role.name.to_string(), role.users.join(", "), permissions]);
    }
    rows
}
