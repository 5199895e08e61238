//! `trine status`: the status of a node.

use super::cluster;
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use console::api::{CacheStatus, Status, Warning};

pub(crate) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let status: Status = client.call(Call::get(&["v1", "status"])).await?;
    let cache =
        if format == Format::Table { describe_cache(client, &status).await } else { Vec::new() };
    output::write(format, &status, || rows(&status, &cache));
    Ok(())
}

/// Fields and values that describe the cache. For a Redis Cluster, they include its warnings.
async fn describe_cache(client: &Client, status: &Status) -> Vec<(&'static str, String)> {
    if let Some(member) = status.cluster.members.iter().find(|member| member.cache) {
        return vec![("cache", format!("on {}", member.node))];
    }
    let cache: Result<CacheStatus, Failure> = client.call(Call::get(&["v1", "cache"])).await;
    match cache {
        Ok(CacheStatus { stores, .. }) => {
            let unit = if stores.len() == 1 { "store" } else { "stores" };
            let mut fields = vec![("cache", format!("Redis Cluster of {} {unit}", stores.len()))];
            let warnings = Warning::of_stores(&stores).into_iter();
            fields.extend(warnings.map(|warning| ("cache warning", warning.text)));
            fields
        }
        Err(failure) if failure.code() == "no-cache" => vec![("cache", "none".to_owned())],
        Err(failure) => vec![("cache", format!("unknown: {}", failure.why()))],
    }
}

fn rows(status: &Status, cache: &[(&str, String)]) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    let Status { node, state, version, uptime_s, raft, cluster, counts, listen, disk, auth } =
        status;
    row("node", node.clone());
    row("state", state.clone());
    row("version", version.clone());
    row("uptime", output::duration(*uptime_s));
    row("leader", raft.leader.clone().unwrap_or_else(|| "unknown".to_owned()));
    row("term", raft.term.to_string());
    row("log", format!("committed {}, applied {}", raft.commit_index, raft.applied_index));
    row("voters", raft.voters.join(", "));
    let id = cluster.id.as_deref().unwrap_or("none");
    row("cluster", format!("{id} ({})", cluster.formation));
    for (field, value) in cache {
        row(field, value.clone());
    }
    for member in cluster.members.iter().filter(|member| !member.is_self) {
        let (role, link, lag) =
            (cluster::role(member), cluster::link(member), cluster::lag(member));
        let behind = cluster::behind(member);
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
