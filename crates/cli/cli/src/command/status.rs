//! `trine status`: the status of a node.

use super::cluster::members;
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Cache, CacheStatus, List, Status, Warning, Warnings};
use serde::Serialize;

/// Status of the node, with the conditions of the whole cluster.
#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    status: Status,
    /// `None` if they could not be read.
    warnings: Option<Vec<Warning>>,
}

pub(crate) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let status: Status = client.call(Call::get(&["v1", "status"])).await?;
    let (warnings, cache) = tokio::join!(
        client.call::<Warnings>(Call::get(&["v1", "warnings"])),
        describe_cache(client, &status)
    );
    let mut fields = vec![("cache", cache)];
    match &warnings {
        Ok(found) => fields
            .extend(found.items.iter().map(|it| ("warning", format!("{} [{}]", it.text, it.kind)))),
        Err(failure) => fields.push(("warnings", format!("unknown: {}", failure.why()))),
    }
    let report = Report { status, warnings: warnings.ok().map(|found| found.items) };
    output::write(format, &report, || rows(&report.status, &fields));
    Ok(())
}

async fn describe_cache(client: &Client, status: &Status) -> String {
    if let Some(member) = status.cluster.members.iter().find(|member| member.cache) {
        return format!("on {}", member.node);
    }
    if let Ok(List::<Cache> { items, .. }) = client.call(Call::get(&["v1", "caches"])).await
        && items.len() > 1
    {
        let caches = items.iter().map(|cache| format!("{} ({})", cache.name, cache.mode));
        return caches.collect::<Vec<_>>().join(", ");
    }
    match client.call(Call::get(&["v1", "cache"])).await {
        Ok(CacheStatus { stores, .. }) => {
            let unit = if stores.len() == 1 { "store" } else { "stores" };
            format!("{} {unit}", stores.len())
        }
        Err(failure) if failure.code() == "no-cache" => "none".to_owned(),
        Err(failure) => format!("unknown: {}", failure.why()),
    }
}

fn rows(status: &Status, fields: &[(&str, String)]) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    let Status {
        node, state, version, uptime_s, raft, cluster, counts, listen, disk, auth, ..
    } = status;
    row("node", node.clone());
    row("state", state.clone());
    row("health", status.health.clone());
    row("version", version.clone());
    if let Some(protocol) = cluster.protocol {
        row("protocol", protocol.to_string());
    }
    row("uptime", output::duration(*uptime_s));
    row("consensus", cluster.consensus.clone().unwrap_or_else(|| "unknown".to_owned()));
    row("leader", raft.leader.clone().unwrap_or_else(|| "unknown".to_owned()));
    row("term", raft.term.to_string());
    row("log", format!("committed {}, applied {}", raft.commit_index, raft.applied_index));
    row("voters", raft.voters.join(", "));
    let id = cluster.id.as_deref().unwrap_or("none");
    row("cluster", format!("{id} ({})", cluster.formation));
    for (field, value) in fields {
        row(field, value.clone());
    }
    for member in cluster.members.iter().filter(|member| !member.is_self) {
        let (role, link, lag) =
            (members::role(member), members::link(member), members::lag(member));
        let behind = members::behind(member);
        row(
            &format!("member {}", member.node),
            format!("{}, {role}, link {link}, lag {lag}, log behind {behind}", member.state),
        );
    }
    row("services", format!("{} with {} instances", counts.services, counts.instances));
    row("configs", counts.configs.to_string());
    row("connections", counts.connections.to_string());
    row("subscriptions", format!("{} by clients of this node", counts.subscriptions));
    for (name, address) in listen {
        row(&format!("listener {name}"), address.clone());
    }
    row(
        "disk",
        match (disk.kept, disk.low) {
            (false, _) => "no data on disk",
            (true, false) => "ok",
            (true, true) => "nearly full: writes are refused",
        }
        .to_owned(),
    );
    row("login", if *auth { "required" } else { "not required" }.to_owned());
    rows
}
