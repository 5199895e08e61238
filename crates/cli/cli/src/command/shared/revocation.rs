//! The common steps of all commands that take access away: show the consequences first, and name
//! the nodes that lag behind.

use super::condition;
use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::{Registrations, RevocationResult};
use std::{
    collections::BTreeSet,
    io::{self, IsTerminal},
};

pub(crate) const SDK_WARNING: &str =
    "Some SDKs do not log in again for up to 5 hours, unless they are restarted";

#[derive(clap::Args, Debug)]
pub(crate) struct Consent {
    /// Go on without a question, even if instances are taken out of traffic
    #[arg(long)]
    yes: bool,
}

impl Consent {
    /// Names the users and tokens that a change of this role affects. In a terminal, fails unless
    /// the operator accepts that.
    pub(crate) async fn obtain_for_role(&self, client: &Client, role: &str) -> Result<(), Failure> {
        let holders = holders_of(client, role).await?;
        if holders.is_empty() {
            return Ok(());
        }
        output::message(&format!(
            "note: this affects everyone with the role {role}: {}",
            holders.join(", ")
        ));
        if self.yes || !io::stdin().is_terminal() || is_confirmed() {
            return Ok(());
        }
        Err(Failure::usage(
            "nothing was changed",
            "the change of the role was not confirmed",
            "confirm it with --yes, or take the role from one user with `trine role revoke`",
        ))
    }

    /// Fails unless the operator accepts the end of the instances that this query of
    /// `/v1/registrations` finds.
    pub(crate) async fn obtain(
        &self,
        client: &Client,
        query: &[(&'static str, &str)],
    ) -> Result<(), Failure> {
        let query = query.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        let found: Registrations =
            match client.call(Call::get(&["v1", "registrations"]).query(query)).await {
                Ok(found) => found,
                Err(failure) if failure.exit == Exit::NotFound => {
                    output::message("warning: this server cannot count the affected instances");
                    return Ok(());
                }
                Err(failure) => return Err(failure),
            };
        if !found.silent.is_empty() {
            output::message(&format!(
                "warning: the instances at {} are not counted, because there was no answer",
                found.silent.join(", ")
            ));
        }
        if found.items.is_empty() {
            return Ok(());
        }
        let services: BTreeSet<_> =
            found.items.iter().map(|it| (&it.namespace, &it.group, &it.service)).collect();
        output::message(&format!(
            "warning: this takes {} instance(s) of {} service(s) out of traffic, such as {}. {SDK_WARNING}",
            found.items.len() + found.omitted,
            services.len(),
            found.items[0].service
        ));
        if self.yes || is_confirmed() {
            return Ok(());
        }
        Err(Failure::usage(
            "nothing was changed",
            "the loss of the instances was not confirmed",
            "confirm it with --yes",
        ))
    }
}

async fn holders_of(client: &Client, role: &str) -> Result<Vec<String>, Failure> {
    let role = condition::find(client, "roles", role).await?.unwrap_or_default();
    let users = role["users"].as_array().into_iter().flatten();
    Ok(users.filter_map(|user| user.as_str().map(str::to_owned)).collect())
}

pub(crate) fn is_confirmed() -> bool {
    if !io::stdin().is_terminal() {
        return false;
    }
    output::prompt("Go on? Type `yes`:");
    let mut line = String::new();
    io::stdin().read_line(&mut line).is_ok() && line.trim() == "yes"
}

/// Sends a change of users or permissions, and prints its result.
pub(crate) async fn send(
    client: &Client,
    call: Call,
    changed: &str,
    unchanged: &str,
) -> Result<(), Failure> {
    let result: RevocationResult = client.call(call).await?;
    print(&result, changed, unchanged);
    Ok(())
}

pub(crate) fn print(result: &RevocationResult, changed: &str, unchanged: &str) {
    output::result(result, if result.changed { changed } else { unchanged });
    if !result.unconfirmed.is_empty() {
        output::message(&format!(
            "warning: not confirmed by {}. Connections there keep their access until the node has caught up: see `trine cluster warnings`",
            result.unconfirmed.join(", ")
        ));
    }
}
