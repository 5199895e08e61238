//! `trine cluster`. Its verbs have their own modules, except for those that are one request.

mod agreement;
mod finalize_upgrade;
mod join_token;
mod load;
pub(crate) mod members;
mod ok_to_stop;
mod perspectives;
mod rebalance;
pub(crate) mod recover;
mod remove;
mod scale_in;
mod token_key;
mod verify;
mod webhooks;

use super::service;
use crate::{
    client::{Call, Client},
    output::{self, Format},
    problem::Failure,
};
use api_types::{DeadNode, Leadership};
use clap::Subcommand;
use http::Method;

/// Commands for a cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the members of the cluster; `-o json` adds their ids, start times and subscriptions
    Members,
    /// Create a join token for a new node, and print the command to run there
    #[command(args_conflicts_with_subcommands = true)]
    JoinToken(join_token::Args),
    /// Remove a node from the cluster permanently, after draining its cache; its id can never join
    /// again
    Remove {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
        /// Remove the node even if it owns slots of the cache, or other voters do not answer
        #[arg(long)]
        force: bool,
        /// Remove it even if it may hold leases of the cache together with nodes that were removed
        /// just before. Stop them all first
        #[arg(long)]
        accept_loss: bool,
    },
    /// Check that the other nodes can serve all that is served now, before you stop some nodes
    OkToStop(ok_to_stop::Args),
    /// Drain and remove the highest-numbered nodes, before a StatefulSet is scaled in
    ScaleIn(scale_in::Args),
    /// Compare the service lists of all nodes with those of the node at --server
    Verify {
        /// Make each differing node exchange all its registrations with the node at --server, then
        /// compare again
        #[arg(long)]
        fix: bool,
    },
    /// Show the periods in which a node's instance lists differed from those of the other nodes
    Agreement {
        /// Start of the period, such as 2026-11-21T03:44:55Z; default: one hour ago
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
        /// End of the period; default: now
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
    },
    /// Show the registrations, pushes, config writes and requests of each minute
    Load {
        /// Start of the period, up to one day ago, such as 2026-11-21T03:44:55Z; default: one hour
        /// ago
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
    },
    /// Show the conditions that need attention, from all nodes
    Warnings,
    /// Show the webhooks, and whether their events are delivered
    Webhooks,
    /// Show how each node sees the others
    Perspectives,
    /// Move clients from nodes with too many clients to the other nodes
    Rebalance {
        /// Percentage by which a node may exceed its share of the clients
        #[arg(long, default_value_t = 10, value_name = "PERCENT",
              value_parser = clap::value_parser!(u32).range(0..=100))]
        tolerance: u32,
        /// Only show the planned moves
        #[arg(long)]
        dry_run: bool,
    },
    /// Replace the key that signs login tokens
    RotateTokenKey(token_key::Args),
    /// Stop preserving instances for a silent node that you know to be dead. It stays a member; no
    /// quorum is needed
    DeclareDead {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
    },
    /// Transfer the leadership to another voter
    TransferLeader {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
    },
    /// Enable the features of this release, once all nodes run it. You cannot roll back afterwards
    FinalizeUpgrade,
    /// Form a new cluster from one remaining node, after a majority is lost permanently. The node
    /// must be stopped, and the command runs on its data directory
    Recover(recover::Args),
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::Members => return members::run(client, format).await,
        Verb::JoinToken(token) => return join_token::run(client, format, token).await,
        Verb::Remove { node, force, accept_loss } => {
            let written = remove::run(client, &node, force, accept_loss).await?;
            service::print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Agreement { since, at } => {
            return agreement::run(client, format, since, at).await;
        }
        Verb::Load { since } => return load::run(client, format, since).await,
        Verb::OkToStop(args) => return ok_to_stop::run(client, &args).await,
        Verb::Webhooks => return webhooks::run(client, format).await,
        Verb::Warnings => return perspectives::warnings(client, format).await,
        Verb::Perspectives => return perspectives::run(client, format).await,
        Verb::Verify { fix } => return verify::run(client, format, fix).await,
        Verb::Rebalance { tolerance, dry_run } => {
            return rebalance::run(client, format, tolerance, dry_run).await;
        }
        Verb::RotateTokenKey(args) => return token_key::run(client, &args).await,
        Verb::ScaleIn(args) => return scale_in::run(client, &args).await,
        Verb::Recover(args) => return recover::run(format, &args),
        Verb::DeclareDead { node } => return declare_dead(client, format, node).await,
        Verb::FinalizeUpgrade => return finalize_upgrade::run(client, format).await,
        Verb::TransferLeader { node } => {
            let call = Call::new(Method::PUT, &["v1", "cluster", "leader"]);
            let leader: Leadership = client.call(call.json(&Leadership { node })).await?;
            match format {
                Format::Json => output::json(&leader),
                Format::Table => output::message(&format!("leader: {}", leader.node)),
            }
        }
    }
    Ok(())
}

async fn declare_dead(client: &Client, format: Format, node: String) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cluster", "declare-dead"]);
    let dead: DeadNode = client.call(call.json(&DeadNode { node })).await?;
    match format {
        Format::Json => output::json(&dead),
        Format::Table => output::message(&format!(
            "{} counts as dead: instances expire as usual, unless another node is silent",
            dead.node
        )),
    }
    Ok(())
}
