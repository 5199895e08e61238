//! `trine review list|show|approve|reject|withdraw`.

mod options;
mod show;

pub(super) use options::{BypassOption, ReviewOptions, WriteResult};

use super::{service, shared::revocation::is_confirmed};
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ChangeRequest, ChangeRequestSummary, List, ReviewComment};
use clap::Subcommand;
use http::Method;
use std::sync::Arc;

/// Commands for change requests.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the pending change requests, newest first
    List {
        /// Show only the requests of this namespace
        #[arg(short, long, value_name = "ID")]
        namespace: Option<String>,
        /// Show only the requests that contain this config
        #[arg(long, value_name = "GROUP/DATA_ID")]
        containing: Option<String>,
        /// Show closed requests as well
        #[arg(long)]
        all: bool,
        /// Number of requests to skip
        #[arg(long, default_value_t = 0, value_name = "COUNT")]
        offset: usize,
        /// Maximum number of requests, up to 1000
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
    /// Show a change request with all its differences
    Show {
        /// Number of the request
        id: u64,
    },
    /// Show another person's request, and ask whether to apply its changes or start its rollout
    Approve {
        #[command(flatten)]
        decision: DecisionArgs,
        /// Approve at once, because you have read the request with `trine review show`
        #[arg(long)]
        yes: bool,
    },
    /// Close another person's request without applying it
    Reject(DecisionArgs),
    /// Close your own request
    Withdraw(DecisionArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct DecisionArgs {
    /// Number of the request
    id: u64,
    /// Comment for the author and the audit log
    #[arg(long, value_name = "TEXT")]
    comment: Option<Arc<str>>,
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::List { namespace, containing, all, offset, limit } => {
            let call = Call::get(&["v1", "change-requests"])
                .with("in_namespace", namespace)
                .with("config", containing)
                .with("pending", (!all).then_some(true))
                .with("offset", Some(offset))
                .with("limit", Some(limit));
            let list: List<ChangeRequestSummary> = client.call(call).await?;
            output::write(format, &list, || rows(&list.items));
            service::print_remaining(&list);
        }
        Verb::Show { id } => {
            let request = read(client, id).await?;
            match format {
                Format::Json => output::json(&request),
                Format::Table => show::text(&request).lines().for_each(output::line),
            }
        }
        Verb::Approve { decision, yes } => {
            if !yes {
                confirm(&read(client, decision.id).await?)?;
            }
            decide(client, "approve", decision).await?;
        }
        Verb::Reject(args) => decide(client, "reject", args).await?,
        Verb::Withdraw(args) => decide(client, "withdraw", args).await?,
    }
    Ok(())
}

async fn read(client: &Client, id: u64) -> Result<ChangeRequest, Failure> {
    client.call(Call::get(&["v1", "change-requests", &id.to_string()])).await
}

fn confirm(request: &ChangeRequest) -> Result<(), Failure> {
    output::message(&show::text(request));
    if is_confirmed() {
        return Ok(());
    }
    Err(Failure::usage(
        "nothing was approved",
        "the changes above were not confirmed",
        "read every value, and then type `yes` in a terminal, or add --yes",
    ))
}

async fn decide(
    client: &Client,
    verb: &str,
    DecisionArgs { id, comment }: DecisionArgs,
) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "change-requests", &id.to_string(), verb])
        .json(&ReviewComment { comment: comment.unwrap_or_default() });
    let request: ChangeRequestSummary = client.call(call).await?;
    output::result(&request, &format!("change request {id} {}", request.state.name()));
    Ok(())
}

fn state(request: &ChangeRequestSummary) -> &'static str {
    if request.outdated { "outdated" } else { request.state.name() }
}

fn rows(requests: &[ChangeRequestSummary]) -> Rows {
    let mut rows = Rows::new(&["ID", "NAMESPACE", "STATE", "AUTHOR", "CREATED", "CONFIGS", "NOTE"])
        .with_optional(&["CREATED"]);
    for request in requests {
        let configs = match &request.configs[..] {
            [only] => only.clone(),
            all => format!("{} configs", all.len()),
        };
        rows.push([
            request.id.to_string(),
            request.namespace.to_string(),
            state(request).to_owned(),
            request.author.to_string(),
            request.created_at.clone(),
            configs,
            request.note.to_string(),
        ]);
    }
    rows
}
