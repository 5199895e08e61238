//! GET /v1/audit: searches the audit log, from newer to older records.

use crate::{
    operation::{HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{AuditRecord, AuditRecords, rfc3339};
use audit::{Filter, Record};
use base::Consistency;
use edge::{Right, ask};
use membership::Names;
use std::sync::Arc;

const RECORDS_DEFAULT: usize = 100;
const RECORDS_MAX: usize = 1_000;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let filter = Arc::new(Filter {
        actor: params.take("actor"),
        address: params.take("address"),
        action: params.take("event"),
        contains: params.take("contains"),
        outcome: params.take_as("result", "ok, unchanged, begun, failed, denied or unknown")?,
        since_ms: params.time("since")?,
        until_ms: params.time("until")?,
    });
    let before = params.take_as("before", "the id of a record")?;
    let limit = params.limit(RECORDS_DEFAULT, RECORDS_MAX)?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let search = audit::Request { filter, before, limit };
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(Plan::new(right, move |_| collect(search, Vec::new())).with_consistency(consistency))
}

/// Asks until the page is full, because the node reads only a few records in each step.
fn collect(search: audit::Request, mut items: Vec<AuditRecord>) -> Next {
    Step::ask(ask::Audit { search: search.clone() }, move |cx, found| {
        let names = cx.names();
        items.extend(found.records.iter().map(|(id, record)| item(*id, record, &names)));
        let limit = search.limit - found.records.len();
        if limit == 0 || found.next.is_none() {
            return json(&AuditRecords { items, next: found.next });
        }
        collect(audit::Request { filter: search.filter, before: found.next, limit }, items)
    })
}

fn item(id: u64, record: &Record, names: &Names) -> AuditRecord {
    let event = &record.event;
    AuditRecord {
        id,
        at: rfc3339(record.at_ms),
        node: names.of(record.node),
        actor: event.actor.to_string(),
        address: event.address.to_string(),
        action: event.action.to_string(),
        resource: event.resource.to_string(),
        detail: event.detail.to_string(),
        result: record.outcome.name().to_owned(),
        count: record.count,
    }
}
