//! `trine cluster join-token`: creates, lists and revokes tokens.

use crate::{
    client::{Call, Client},
    command::service,
    options,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Cluster, JoinToken, JoinTokenOptions, NewJoinToken, WriteResult};
use clap::Subcommand;
use http::Method;
use std::time::Duration;

/// Options for a new join token, or a command for existing ones.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Time until the token expires
    #[arg(long, default_value = "24h", value_parser = options::duration, value_name = "DURATION")]
    ttl: Duration,
    /// Admit any number of nodes, not only one
    #[arg(long)]
    reusable: bool,
    #[command(subcommand)]
    verb: Option<Verb>,
}

/// Commands for existing join tokens.
#[derive(Debug, Subcommand)]
enum Verb {
    /// Show the open join tokens
    List,
    /// Revoke a join token
    Revoke {
        /// Id of the token, as shown by `trine cluster join-token list`
        id: String,
    },
}

pub(super) async fn run(client: &Client, format: Format, token: Args) -> Result<(), Failure> {
    let path = ["v1", "cluster", "join-token"];
    match token.verb {
        None => {
            // At least one second, because the API counts in seconds.
            let ttl_s = Some(token.ttl.as_secs().max(1));
            let options = JoinTokenOptions { ttl_s, reusable: token.reusable };
            let call = Call::new(Method::POST, &path).json(&options);
            let token: NewJoinToken = client.call(call).await?;
            match format {
                Format::Json => output::json(&token),
                Format::Table => {
                    output::line(token.join.as_ref().unwrap_or(&token.token));
                    let nodes = if options.reusable { "any number of nodes" } else { "one node" };
                    output::message(&format!("for {nodes}, valid until {}", token.expires_at));
                }
            }
        }
        Some(Verb::List) => {
            let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
            output::write(format, &cluster.tokens, || join_token_rows(&cluster.tokens));
        }
        Some(Verb::Revoke { id }) => {
            let call = Call::new(Method::DELETE, &[&path[..], &[&id]].concat());
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "revoked", "there was nothing to revoke");
        }
    }
    Ok(())
}

fn join_token_rows(tokens: &[JoinToken]) -> Rows {
    let mut rows = Rows::new(&["ID", "ADMITS", "EXPIRES"]);
    for token in tokens {
        let admits = match (&token.used_by, token.reusable) {
            (Some(node), _) => node.clone(),
            (None, true) => "any number of nodes".to_owned(),
            (None, false) => "one node".to_owned(),
        };
        rows.push([token.id.clone(), admits, token.expires_at.clone()]);
    }
    rows
}
