//! `trine ns list|get|put|consistency|protect|unprotect|delete|watch|history`.

use super::{
    service,
    shared::{
        condition::{self, CreateOption},
        event_table, watch,
    },
};
use crate::{
    client::{Call, Client},
    options::ConsistencyOption,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{List, Namespace, NamespaceConsistency, NamespaceUpdate, WriteResult};
use clap::Subcommand;
use http::Method;

const IMPLICIT: &str = "(not created, but has configs or services)";

/// Commands for namespaces.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the namespaces
    List {
        /// Number of namespaces to skip
        #[arg(long, default_value_t = 0, value_name = "COUNT")]
        offset: usize,
        /// Maximum number of namespaces, up to 1000
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Show one namespace
    Get {
        /// Id of the namespace
        id: String,
        #[command(flatten)]
        consistency: ConsistencyOption,
    },
    /// Create a namespace, or change its name and description
    Put {
        /// Id of the namespace
        id: String,
        /// Display name; for a new namespace, the default is its id
        #[arg(long)]
        name: Option<String>,
        /// Description of its purpose
        #[arg(long, value_name = "TEXT")]
        description: Option<String>,
        #[command(flatten)]
        create: CreateOption,
    },
    /// Set the lowest consistency at which SDKs read the configs of a namespace
    Consistency {
        /// Id of the namespace
        id: String,
        /// stale, bounded(2s), linearizable or auto(2s,50ms); `default` removes the setting
        level: String,
    },
    /// Require a second person's approval for changes of the namespace's configs
    Protect {
        /// Id of the namespace
        id: String,
    },
    /// Allow changes without a review again
    Unprotect {
        /// Id of the namespace
        id: String,
        /// Reason for the audit log
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Delete an empty namespace
    Delete {
        /// Id of the namespace
        id: String,
        /// Delete it even if it has services or configs; they stay, and so it stays listed
        #[arg(long)]
        force: bool,
        /// Reason for the audit log; required for a protected namespace
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// Show all namespaces after each change, until interrupted
    Watch,
    /// Show the history of a namespace
    History {
        /// Id of the namespace
        id: String,
        #[command(flatten)]
        args: event_table::Args,
    },
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List { offset, limit, consistency } => {
            let call = Call::get(&["v1", "namespaces"])
                .with("offset", Some(offset))
                .with("limit", Some(limit))
                .with("consistency", consistency.level());
            let list: List<Namespace> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
        }
        Verb::Get { id, consistency } => {
            let call =
                Call::get(&["v1", "namespaces", &id]).with("consistency", consistency.level());
            let namespace: Namespace = client.call(call).await?;
            output::write(format, &namespace, || rows(std::slice::from_ref(&namespace)));
        }
        Verb::Put { id, name, description, create } => {
            if create.create {
                require_absent(client, &id).await?;
            }
            let text = NamespaceUpdate {
                name: name.map(Into::into),
                description: description.map(Into::into),
            };
            let call = Call::new(Method::PUT, &["v1", "namespaces", &id]).json(&text);
            let written: WriteResult = client.call(create.add_to(call)).await?;
            service::print_write_result(format, &written, "saved", "nothing to change");
        }
        Verb::Consistency { id, level } => {
            let call = Call::new(Method::PUT, &["v1", "namespaces", &id, "consistency"])
                .json(&NamespaceConsistency { consistency: level });
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "saved", "nothing to change");
        }
        Verb::Protect { id } => protect(client, format, &id).await?,
        Verb::Unprotect { id, reason } => unprotect(client, format, &id, &reason).await?,
        Verb::Delete { id, force, reason } => {
            let call = Call::new(Method::DELETE, &["v1", "namespaces", &id])
                .with("force", force.then_some(true))
                .with("reason", reason);
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Watch => {
            let call = || Call::get(&["v1", "namespaces"]).with("watch", Some(true));
            watch::watch(client, call, |event| {
                let namespaces: Vec<Namespace> = watch::data(event)?;
                match format {
                    Format::Json => output::json_line(&namespaces),
                    Format::Table => output::write(format, &namespaces, || rows(&namespaces)),
                }
                Ok(())
            })
            .await?;
        }
        Verb::History { id, args } => {
            let call = Call::get(&["v1", "namespaces", &id, "history"]);
            event_table::history(client, format, call, &args).await?;
        }
    }
    Ok(())
}

/// A node of 0.4.0 ignores `If-None-Match` here.
async fn require_absent(client: &Client, id: &str) -> Result<(), Failure> {
    let found: Option<Namespace> = client.find(Call::get(&["v1", "namespaces", id])).await?;
    match found {
        Some(it) if !it.implicit => Err(condition::already_exists("namespace", id)),
        Some(_) | None => Ok(()),
    }
}

async fn protect(client: &Client, format: Format, id: &str) -> Result<(), Failure> {
    let written =
        client.call(Call::new(Method::PUT, &["v1", "namespaces", id, "protection"])).await?;
    service::print_write_result(format, &written, "protected", "it was already protected");
    Ok(())
}

async fn unprotect(client: &Client, format: Format, id: &str, reason: &str) -> Result<(), Failure> {
    let call = Call::new(Method::DELETE, &["v1", "namespaces", id, "protection"]);
    let written = client.call(call.with("reason", Some(reason))).await?;
    service::print_write_result(format, &written, "unprotected", "it was not protected");
    Ok(())
}

fn rows(namespaces: &[Namespace]) -> Rows {
    let mut rows = Rows::new(&["ID", "NAME", "DESCRIPTION", "CONSISTENCY", "PROTECTED"]);
    for namespace in namespaces {
        rows.push([
            namespace.id.to_string(),
            namespace.name.to_string(),
            if namespace.implicit { IMPLICIT } else { &*namespace.description }.to_owned(),
            namespace.consistency.as_deref().unwrap_or("default").to_owned(),
            if namespace.protected { "yes" } else { "no" }.to_owned(),
        ]);
    }
    rows
}
