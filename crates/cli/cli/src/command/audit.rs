//! `trine audit`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{AuditRecord, AuditRecords};

/// The largest page that the server returns.
const EXPORT_PAGE_LEN: usize = 1000;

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
    /// Print all matching records, as one JSON object per line
    #[arg(long, conflicts_with = "limit")]
    export: bool,
}

impl Args {
    fn search(&self, before: Option<u64>, limit: usize) -> Call {
        Call::get(&["v1", "audit"])
            .with("actor", self.actor.as_ref())
            .with("address", self.address.as_ref())
            .with("event", self.action.as_ref())
            .with("contains", self.contains.as_ref())
            .with("result", self.result.as_ref())
            .with("since", self.since.as_ref())
            .with("until", self.until.as_ref())
            .with("before", before)
            .with("limit", Some(limit))
    }
}

pub(super) async fn run(client: &Client, format: Format, args: Args) -> Result<(), Failure> {
    if args.export {
        return export(client, &args).await;
    }
    let page: AuditRecords = client.call(args.search(args.before, args.limit)).await?;
    output::write(format, &page, || rows(&page.items));
    if let Some(next) = page.next {
        output::message(&format!("note: to search older records, add --before {next}"));
    }
    Ok(())
}

async fn export(client: &Client, args: &Args) -> Result<(), Failure> {
    let mut before = args.before;
    loop {
        let page: AuditRecords = client.call(args.search(before, EXPORT_PAGE_LEN)).await?;
        for record in &page.items {
            output::json_line(record);
        }
        before = page.next;
        if before.is_none() {
            return Ok(());
        }
    }
}

fn rows(records: &[AuditRecord]) -> Rows {
    let mut rows =
        Rows::new(&["TIME", "ACTOR", "ADDRESS", "ACTION", "RESOURCE", "RESULT", "DETAIL"])
            .with_optional(&["ADDRESS"]);
    for record in records.iter().cloned() {
        let AuditRecord { at, actor, address, action, resource, detail, result, count, .. } =
            record;
        let result = if count == 1 { result } else { format!("{result} ({count} times)") };
        rows.push([at, actor, address, action, resource, result, detail]);
    }
    rows
}
