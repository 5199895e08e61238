//! `trine cache remove`. The server removes a cache without nodes when the loss of any of its
//! shards is accepted.

use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::{Cache, CacheShards, Cluster, List, ShardPromotion};
use http::Method;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const NOT_REMOVED: &str = "the cache was not removed";
/// Longest wait. A removed primary counts as working for up to 30 s.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn run(client: &Client, name: &str) -> Result<(), Failure> {
    if let Some(other) = client.cache().filter(|other| *other != name) {
        let why = format!("the command names two caches, {name} and {other}");
        return Err(Failure::usage(NOT_REMOVED, why, "leave out --cache"));
    }
    let client = &client.clone().with_cache(Some(name.to_owned()));
    if find(client, name).await?.is_none() {
        let (why, next) = (format!("there is no cache {name}"), "see `trine cache list`");
        return Err(Failure::new(Exit::NotFound, "unknown-cache", NOT_REMOVED, why, next));
    }
    let deadline = Instant::now() + REMOVAL_TIMEOUT;
    let mut is_accepted = false;
    while let Some(cache) = find(client, name).await? {
        // With a member, the same request would promote a store, and drop writes.
        require_no_members(client, &cache).await?;
        if Instant::now() > deadline {
            return Err(timed_out(is_accepted));
        }
        // The server decides at each request whether it can remove the cache yet.
        is_accepted = accept_loss(client, name).await?;
        sleep(POLL_INTERVAL).await;
    }
    let result = serde_json::json!({ "cache": name, "removed": true });
    output::result(&result, &format!("the cache {name} was removed"));
    Ok(())
}

async fn find(client: &Client, name: &str) -> Result<Option<Cache>, Failure> {
    let caches: List<Cache> = client.call(Call::get(&["v1", "caches"])).await?;
    Ok(caches.items.into_iter().find(|cache| cache.name == name))
}

/// A cache also lists removed nodes, for as long as its shards name their stores.
async fn require_no_members(client: &Client, cache: &Cache) -> Result<(), Failure> {
    let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
    let members: Vec<&str> = cluster
        .members
        .iter()
        .filter(|it| cache.nodes.contains(&it.node) || cache.nodes.contains(&it.id))
        .map(|it| it.node.as_str())
        .collect();
    if members.is_empty() {
        return Ok(());
    }
    let why = format!("the cache {} still has nodes: {}", cache.name, members.join(", "));
    let next = "stop each, and remove it with `trine cluster remove NODE --force`";
    Err(Failure::new(Exit::Conflict, "conflict", NOT_REMOVED, why, next))
}

/// Returns `false` if the server is not ready for the request, or the cache has just vanished.
async fn accept_loss(client: &Client, name: &str) -> Result<bool, Failure> {
    let map: Option<CacheShards> = client.find(Call::get(&["v1", "cache", "shards"])).await?;
    let shard = map.and_then(|map| map.shards.into_iter().find(|shard| shard.cache == name));
    let Some(shard) = shard else { return Ok(false) };
    let id = shard.id.to_string();
    let call = Call::new(Method::POST, &["v1", "cache", "shards", &id, "promote"]);
    match client.download(call.json(&ShardPromotion { accept_loss: true })).await {
        Ok(_) => Ok(true),
        Err(failure) if failure.why().contains("has a working primary") => Ok(false),
        Err(failure) if failure.exit == Exit::NotFound => Ok(false),
        Err(failure) => Err(failure.with_what("the cache is not removed yet")),
    }
}

fn timed_out(is_accepted: bool) -> Failure {
    let why = if is_accepted {
        "the upgrade is not finalized, a member has not been heard from, or the log accepts no \
         entries"
    } else {
        "none of its shards counts as failed yet"
    };
    let next = "see `trine cluster warnings`, and repeat the command";
    Failure::new(Exit::TimedOut, "timeout", "the cache is not removed yet", why, next)
}
