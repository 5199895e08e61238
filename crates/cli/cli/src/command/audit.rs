//! `trine audit`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{AuditRecord, AuditRecords};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Only records of this user
    #[arg(long, value_name = "USER")]
    actor: Option<String>,
    /// Only records of clients with this address
    #[arg(long, value_name = "IP")]
    address: Option<String>,
    /// Only actions that begin with this text, such as `config.` or `login`
    #[arg(long, value_name = "PREFIX")]
    action: Option<String>,
    /// Only records whose resource or detail contains this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// Only records with this result
    #[arg(long, value_parser = ["ok", "unchanged", "begun", "failed", "denied", "unknown"])]
    result: Option<String>,
    /// Start of the period, such as 2026-11-21T03:44:55Z
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// End of the period; default: now
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Only records with a lower id, to continue a search
    #[arg(long, value_name = "ID")]
    before: Option<u64>,
    /// Maximum number of records, up to 1000; the newest are shown
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
}

pub(super) async fn run(client: &Client, format: Format, args: Args) -> Result<(), Failure> {
    let call = Call::get(&["v1", "audit"])
        .with("actor", args.actor)
        .with("address", args.address)
        .with("event", args.action)
        .with("contains", args.contains)
        .with("result", args.result)
        .with("since", args.since)
        .with("until", args.until)
        .with("before", args.before)
        .with("limit", Some(args.limit));
    let page: AuditRecords = client.call(call).await?;
    output::write(format, &page, || rows(&page.items));
    if let Some(next) = page.next {
        output::message(&format!("note: to search older records, add --before {next}"));
    }
    Ok(())
}

fn rows(records: &[AuditRecord]) -> Rows {
    let mut rows =
        Rows::new(&["TIME", "ACTOR", "ADDRESS", "ACTION", "RESOURCE", "RESULT", "DETAIL"]);
    for record in records.iter().cloned() {
        let AuditRecord { at, actor, address, action, resource, detail, result, count, .. } =
            record;
        let result = if count == 1 { result } else { format!("{result} ({count} times)") };
        rows.push([at, actor, address, action, resource, result, detail]);
    }
    rows
}
