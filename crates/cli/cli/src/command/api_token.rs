//! `trine token create|list|revoke`.

use super::{
    service,
    shared::{
        condition::{self, Seen},
        revocation::{self, Consent},
    },
};
use crate::{
    client::{Call, Client},
    options::{self, PageOptions},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ApiToken, ApiTokenOptions, List, NewApiToken};
use clap::Subcommand;
use http::Method;
use std::time::Duration;

/// Commands for API tokens.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Create a token and print it; it cannot be shown again
    Create {
        /// Name of the token
        name: String,
        /// Role whose permissions the token has
        #[arg(long)]
        role: String,
        /// Lifetime of the token, such as 90d; default: unlimited
        #[arg(long, value_name = "DURATION", value_parser = options::duration)]
        expires: Option<Duration>,
    },
    /// Show the tokens, without their secrets
    List(PageOptions),
    /// Revoke a token
    Revoke {
        /// Name of the token
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::Create { name, role, expires } => {
            let ttl_s = expires.map(|ttl| ttl.as_secs().max(1));
            let options = ApiTokenOptions { name: name.into(), role: role.into(), ttl_s };
            let call = Call::new(Method::POST, &["v1", "tokens"]).json(&options);
            let created: NewApiToken = client.call(call).await?;
            if format == Format::Json {
                output::json(&created);
            } else {
                output::line(&created.token);
                output::message("store this token now: it cannot be shown again");
            }
        }
        Verb::List(page) => {
            let call = Call::get(&["v1", "tokens"]).query(page.query());
            let list: List<ApiToken> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
        }
        Verb::Revoke { name, consent } => {
            let seen = Seen::by_person(client, "token", &name).await?;
            consent.obtain(client, &[("user", &format!("token:{name}"))]).await?;
            let call = Call::new(Method::DELETE, &["v1", "tokens", &name]);
            let call = condition::unless_changed(client, seen, call).await?;
            revocation::send(client, call, "revoked", "there was nothing to revoke").await?;
        }
    }
    Ok(())
}

fn rows(tokens: &[ApiToken]) -> Rows {
    let mut rows = Rows::new(&["TOKEN", "ROLE", "CREATED", "EXPIRES"]);
    for token in tokens {
        rows.push([
            token.name.to_string(),
            token.role.as_deref().unwrap_or("(deleted)").to_owned(),
            token.created_at.clone(),
            token.expires_at.as_deref().unwrap_or("never").to_owned(),
        ]);
    }
    rows
}
