//! `trine config changes` and `trine config revert`.

use super::{options::NoteOption, print_published, review_text};
use crate::{
    client::{Call, Client},
    clock::now_ms,
    command::review::ReviewOptions,
    options::{self, ConsistencyOption, NamespaceOption},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{
    ChangeRequestState, ChangeRequestSummary, ChangeSet, ChangeSetConfig, ChangeSets,
    PastOperation, parse_rfc3339, rfc3339,
};
use http::Method;

#[derive(clap::Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    namespace: NamespaceOption,
    /// Start of the period, such as 30m, 2d or 2026-11-21T03:44:55Z; default: 1h
    #[arg(long, value_parser = start_ms, value_name = "TIME")]
    since: Option<u64>,
    /// Show only this group
    #[arg(short, long)]
    group: Option<String>,
    /// Show only names that contain this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// Maximum number of publishes, up to 100
    #[arg(long, default_value_t = 50, value_name = "COUNT")]
    limit: usize,
    /// Show only changes before this revision
    #[arg(long, value_name = "REVISION")]
    before: Option<u64>,
    #[command(flatten)]
    consistency: ConsistencyOption,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RevertArgs {
    /// Revision from `trine config changes`
    #[arg(required_unless_present = "change_request")]
    revision: Option<u64>,
    /// Revert this approved change request
    #[arg(long, conflicts_with = "revision", value_name = "ID")]
    change_request: Option<u64>,
    #[command(flatten)]
    note: NoteOption,
    #[command(flatten)]
    review: ReviewOptions,
}

pub(super) async fn list(client: &Client, format: Format, args: ListArgs) -> Result<(), Failure> {
    let call = Call::get(&["v1", "config-changes"])
        .with("namespace", Some(args.namespace.namespace))
        .with("since", args.since.map(rfc3339))
        .with("group", args.group)
        .with("contains", args.contains)
        .with("limit", Some(args.limit))
        .with("before", args.before)
        .with("consistency", args.consistency.level());
    let page: ChangeSets = client.call(call).await?;
    output::write(format, &page, || rows(&page.items));
    if let (Format::Table, Some(before)) = (format, page.before) {
        output::message(&format!("there are more changes: add --before {before}"));
    }
    Ok(())
}

pub(super) async fn revert(
    client: &Client,
    format: Format,
    args: RevertArgs,
) -> Result<(), Failure> {
    let revision = match args.change_request {
        Some(id) => approved_revision(client, id).await?,
        None => args.revision.expect("clap requires one of the two"),
    };
    let call = Call::new(Method::POST, &["v1", "config-changes", &revision.to_string(), "revert"]);
    if let Some(written) = args.review.send(client, args.note.add_to(call)).await? {
        print_published(format, &written);
    }
    Ok(())
}

async fn approved_revision(client: &Client, id: u64) -> Result<u64, Failure> {
    let request: ChangeRequestSummary =
        client.call(Call::get(&["v1", "change-requests", &id.to_string()])).await?;
    match (request.state, request.decision) {
        (ChangeRequestState::Approved, Some(decision)) => Ok(decision.revision),
        (state, _) => Err(Failure::new(
            Exit::Conflict,
            "conflict",
            "there is nothing to revert",
            format!("change request {id} is {}", state.name()),
            "run `trine config changes` to see what has changed",
        )),
    }
}

/// Parses a time, or a duration before now. Returns Unix milliseconds.
fn start_ms(text: &str) -> Result<u64, String> {
    if let Some(at_ms) = parse_rfc3339(text) {
        return Ok(at_ms);
    }
    let ago = options::duration(text).map_err(
        |_| "it must be a duration or a time in UTC, such as 30m or 2026-11-21T03:44:55Z",
    )?;
    let ago_ms = u64::try_from(ago.as_millis()).unwrap_or(u64::MAX);
    Ok(now_ms().saturating_sub(ago_ms))
}

fn rows(sets: &[ChangeSet]) -> Rows {
    let mut rows =
        Rows::new(&["REVISION", "TIME", "USER", "GROUP", "DATA ID", "CHANGE", "REVIEW", "NOTE"])
            .with_optional(&["REVIEW", "GROUP", "TIME"]);
    for set in sets {
        let review = review_text(
            set.change_request.zip(set.approved_by.as_deref()),
            set.bypass_reason.as_deref(),
        );
        for config in &set.configs {
            rows.push([
                set.revision.to_string(),
                set.modified_at.clone(),
                set.modified_by.to_string(),
                config.group.to_string(),
                config.data_id.to_string(),
                change_name(config),
                review.clone(),
                set.note.to_string(),
            ]);
        }
    }
    rows
}

fn change_name(config: &ChangeSetConfig) -> String {
    let operation = match config.operation {
        PastOperation::Insert => "insert",
        PastOperation::Update => "update",
        PastOperation::Delete => "delete",
    };
    let gray = config.gray.as_ref().map(|name| format!(" of gray version {name}"));
    let superseded = if config.superseded { " (changed since)" } else { "" };
    format!("{operation}{}{superseded}", gray.unwrap_or_default())
}
