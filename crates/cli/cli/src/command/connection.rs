//! `trine connection list|close`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{Connection, Connections, WriteResult};
use base::ConnectionId;
use clap::Subcommand;
use http::Method;

/// Commands for the gRPC connections of Nacos SDKs.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the connections of all nodes, with their users
    List {
        /// Show only those of this user
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// Close a connection, and remove its instances. A client with a valid login can connect again
    Close {
        /// Id of the connection
        id: String,
    },
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List { user } => {
            let found: Connections =
                client.call(Call::get(&["v1", "connections"]).with("user", user)).await?;
            output::write(format, &found, || rows(&found.items));
            if found.omitted > 0 {
                output::message(&format!(
                    "{} more are not shown: select with --user",
                    found.omitted
                ));
            }
            output::require_answers(&found.silent)
        }
        Verb::Close { id } => {
            let call = Call::new(Method::DELETE, &["v1", "connections", &id]);
            let written: WriteResult = match client.call(call.clone()).await {
                Err(failure) if failure.exit == Exit::Conflict => {
                    owner_of(client, &id).await?.ok_or(failure)?.call(call).await?
                }
                result => result?,
            };
            output::result(&written, "closed");
            Ok(())
        }
    }
}

/// A client for the node of a connection, if its address is known.
async fn owner_of(client: &Client, id: &str) -> Result<Option<Client>, Failure> {
    let Ok(ConnectionId { node, .. }) = id.parse() else { return Ok(None) };
    let cluster: api_types::Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
    let owner = cluster.members.iter().find(|member| member.id == node.to_string());
    Ok(owner.and_then(|member| client.with_node_at(member.api.as_deref()?)))
}

fn rows(connections: &[Connection]) -> Rows {
    let mut rows = Rows::new(&[
        "CONNECTION",
        "NODE",
        "ADDRESS",
        "USER",
        "INSTANCES",
        "SINCE",
        "SDK",
        "APPLICATION",
    ])
    .with_optional(&["SDK", "SINCE", "USER", "ADDRESS"]);
    for it in connections {
        rows.push([
            it.id.clone(),
            it.node.clone(),
            it.address.clone(),
            it.users.join(", "),
            it.instances.to_string(),
            it.since.clone(),
            it.sdk.to_string(),
            it.application.to_string(),
        ]);
    }
    rows
}
