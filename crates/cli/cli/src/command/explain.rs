//! `trine explain service|instance|config|lock|key|slot`: explains the current state of one object.

mod missing_config;
mod service;

use super::{
    service::ServiceArgs,
    shared::{event_table, known_cache, similar},
};
use crate::{
    client::{Call, Client},
    options::{CacheOption, ConsistencyOption, PastOption, ScopeOptions},
    output::{self, Format},
    problem::Failure,
};
use api_types::{Cause, EventGap, Explanation, Finding, MissingCause};
use clap::Subcommand;
use missing_config::Hints;
use std::io::IsTerminal;

/// Maximum number of clients or instances that an explanation names.
const NAMED_MAX: usize = 10;

/// The output of `-o json`.
#[derive(serde::Serialize)]
struct Report<'a> {
    #[serde(flatten)]
    explanation: &'a Explanation,
    #[serde(flatten)]
    hints: Option<Hints>,
}

/// Objects that can be explained.
#[derive(Debug, Subcommand)]
pub(crate) enum Target {
    /// Explain which instances of a service get traffic, why the others do not, and who subscribes
    /// to it
    Service(ServiceArgs),
    /// Explain why an instance is listed or missing
    Instance {
        /// Service of the instance
        service: String,
        /// Address of the instance (ip:port)
        address: String,
        /// Cluster name of the instance [default: the one that has this address]
        #[arg(long)]
        cluster: Option<String>,
        #[command(flatten)]
        scope: ScopeOptions,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Explain the state of a config; for a missing one, show its listeners and similar names
    Config {
        /// Data id of the config
        data_id: String,
        #[command(flatten)]
        scope: ScopeOptions,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Show who holds a lock, its former holders, and who waits for it
    Lock {
        /// Name of the lock
        name: String,
        #[command(flatten)]
        past: PastOption,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Explain which store of the cache owns a key, and why writes to it are refused
    Key {
        /// The key
        key: String,
        #[command(flatten)]
        cache: CacheOption,
    },
    /// Explain which store of the cache owns a hash slot, and why writes to it are refused
    Slot {
        /// Number of the slot, from 0 to 16383
        slot: u16,
        #[command(flatten)]
        cache: CacheOption,
    },
}

pub(crate) async fn run(client: &Client, format: Format, target: Target) -> Result<(), Failure> {
    if let Target::Key { cache, .. } | Target::Slot { cache, .. } = &target
        && cache.cache.is_none()
    {
        known_cache::note_default(client).await;
    }
    let call = match &target {
        Target::Service(args) => return service::run(client, format, args).await,
        Target::Instance { service, address, cluster, scope, past, consistency } => {
            Call::get(&["v1", "services", service, "instances", address, "explain"])
                .query(scope.query())
                .with("cluster", cluster.as_ref())
                .with("at", past.at.as_ref())
                .with("consistency", consistency.level())
        }
        Target::Config { data_id, scope, past, consistency } => {
            Call::get(&["v1", "configs", data_id, "explain"])
                .query(scope.query())
                .with("at", past.at.as_ref())
                .with("consistency", consistency.level())
        }
        Target::Lock { name, past, consistency } => Call::get(&["v1", "locks", name, "explain"])
            .with("at", past.at.as_ref())
            .with("consistency", consistency.level()),
        Target::Key { key, cache } => Call::get(&["v1", "cache", "keys", key, "explain"])
            .with_text(key)
            .with("cache", cache.cache.as_ref()),
        Target::Slot { slot, cache } => {
            Call::get(&["v1", "cache", "slots", &slot.to_string(), "explain"])
                .with("cache", cache.cache.as_ref())
        }
    };
    let mut explanation: Explanation = client.call(call.clone()).await?;
    if let Target::Instance { cluster: None, .. } = target
        && let Some(cluster) = other_cluster(&explanation)
    {
        explanation = client.call(call.with("cluster", Some(cluster))).await?;
    }
    let hints = match &target {
        Target::Config { data_id, scope, past, .. } if !explanation.exists && past.at.is_none() => {
            let hints = Hints::read(client, data_id, scope).await?;
            hints.append_to(&mut explanation.sentence);
            Some(hints)
        }
        _ => None,
    };
    match format {
        Format::Json => output::json(&Report { explanation: &explanation, hints }),
        Format::Table => {
            if !explanation.history.events.is_empty() {
                output::write(format, &explanation, || {
                    event_table::rows(&explanation.history.events)
                });
            }
            let silent = &explanation.history.silent;
            if !silent.is_empty() {
                output::message(&format!("note: no reply from {}", silent.join(", ")));
            }
            event_table::print_dropped(&explanation.history);
            output::line(&explanation.sentence);
            // Prints the advice only on a terminal, because shell scripts expect the explanation on
            // the last line.
            if std::io::stdout().is_terminal() {
                std::iter::once(&explanation.cause).chain(&explanation.also).for_each(print_advice);
            }
        }
    }
    // Silent nodes are a failure only if their events are needed for the explanation.
    let mut findings = std::iter::once(&explanation.cause).chain(&explanation.also);
    findings.try_for_each(|finding| match &finding.cause {
        Cause::Unknown(EventGap::NodesSilent { silent }) => output::require_answers(silent),
        // The silent node may be the one that owns the slot.
        Cause::Slot(_) => output::require_answers(&explanation.history.silent),
        _ => Ok(()),
    })
}

/// The cluster name under which the address of a missing instance is listed.
fn other_cluster(explanation: &Explanation) -> Option<&str> {
    std::iter::once(&explanation.cause).chain(&explanation.also).find_map(|it| match &it.cause {
        Cause::Missing(MissingCause::OtherCluster { cluster }) => Some(cluster.as_str()),
        _ => None,
    })
}

/// Lists the first names, and counts the rest. `None` if there are no names.
fn enumerate(mut names: impl Iterator<Item = String>) -> Option<String> {
    let first: Vec<_> = names.by_ref().take(NAMED_MAX).collect();
    match names.count() {
        0 if first.is_empty() => None,
        0 => Some(first.join(", ")),
        more => Some(format!("{} and {more} more", first.join(", "))),
    }
}

fn client_name(address: &str, application: &str) -> String {
    if application.is_empty() { address.to_owned() } else { format!("{address} ({application})") }
}

fn print_advice(finding: &Finding) {
    let Some(advice) = finding.advice else { return };
    let commands: Vec<String> =
        finding.commands.iter().map(|command| format!("`{command}`")).collect();
    let separator = if commands.is_empty() { "" } else { ": " };
    output::line(&format!("next: {}{separator}{}", advice.text(), commands.join(", ")));
}
