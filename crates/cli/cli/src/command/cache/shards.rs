//! `trine cache shards|plan|failover|promote`: the cache in the mode `auto`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{
    CachePlan, CacheShard, CacheShards, Cluster, PromotionCause, ShardChange, ShardFailover,
    ShardLosses, ShardPromotion, ShardReplica, ShardState, rfc3339,
};
use http::Method;
use std::time::Duration;

/// Longest wait for a new primary. A handover waits for a running script, which may take 10 s. It
/// then gives up after a second, unless its entry is on its way.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);
const RANGES_SHOWN: usize = 3;
const MOVES_SHOWN: usize = 5;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

async fn read(client: &Client) -> Result<CacheShards, Failure> {
    client.call(Call::get(&["v1", "cache", "shards"])).await
}

pub(crate) async fn list(client: &Client, format: Format) -> Result<(), Failure> {
    let call = Call::get(&["v1", "cache", "shards"]).with("progress", Some("true"));
    let map: CacheShards = client.call(call).await?;
    output::write(format, &map, || shard_rows(&map.shards));
    if format == Format::Table {
        output::line("");
        output::write(format, &map, || map_rows(&map));
    }
    if map.shards.is_empty() {
        output::message("the cache has no shards yet: it waits for its nodes, and for a leader");
    }
    Ok(())
}

pub(crate) async fn plan(client: &Client, format: Format) -> Result<(), Failure> {
    let plan: CachePlan = client.call(Call::get(&["v1", "cache", "plan"])).await?;
    output::write(format, &plan, || {
        let mut rows = Rows::new(&["STEP"]);
        plan.steps.iter().for_each(|step| rows.push([step.clone()]));
        rows
    });
    if plan.steps.is_empty() {
        output::message(
            "no step is due; `trine cluster warnings` shows what the planner cannot repair",
        );
    }
    Ok(())
}

pub(crate) async fn failover(client: &Client, id: u16, to: Option<String>) -> Result<(), Failure> {
    let shard = hand_over(client, id, to).await?;
    output::result(&shard, &outcome(&shard));
    Ok(())
}

pub(crate) async fn acknowledge_loss(client: &Client, id: u16) -> Result<(), Failure> {
    let call =
        Call::new(Method::POST, &["v1", "cache", "shards", &id.to_string(), "acknowledge-loss"]);
    let deadline = tokio::time::Instant::now() + CHANGE_TIMEOUT;
    let first: ShardLosses = client.call(call.clone()).await?;
    let call = call.with("epoch", Some(first.epoch));
    while tokio::time::Instant::now() < deadline {
        let losses: ShardLosses = client.call(call.clone()).await?;
        if losses.done {
            let text = match losses.unacknowledged {
                0 => format!("all losses of shard {id} are acknowledged"),
                later => format!(
                    "acknowledged the oldest loss of shard {id}; later losses: {later}. Look at `lost+found` again before you acknowledge the next"
                ),
            };
            output::result(&losses, &text);
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(Failure::new(
        Exit::TimedOut,
        "timeout",
        "the loss is not acknowledged yet",
        "the log accepts no entries",
        "see `trine cluster warnings`, and repeat the command",
    ))
}

pub(crate) async fn promote(client: &Client, id: u16) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cache", "shards", &id.to_string(), "promote"]);
    let change = client.call(call.json(&ShardPromotion { accept_loss: true })).await?;
    let why =
        "no store of the shard has answered, or the log accepts no entries; the node keeps trying";
    let shard = await_epoch(client, &change, why).await?;
    output::result(&shard, &outcome(&shard));
    Ok(())
}

/// Hands over each working primary of a node that has a successor. `node` is its name or id.
pub(crate) async fn hand_over_all(client: &Client, node: &str) -> Result<(), Failure> {
    let map = read(client).await?;
    let name = node_name(client, node).await?;
    for shard in map.shards {
        let is_own = shard.primary.is_some_and(|it| runs_on(&it.store, &name));
        let has_successor = shard.replicas.iter().any(|replica| replica.in_sync && replica.up);
        if is_own && has_successor && shard.state != ShardState::Failed {
            output::message(&outcome(&hand_over(client, shard.id, None).await?));
        }
    }
    Ok(())
}

/// The name of the node with this name or id.
pub(crate) async fn node_name(client: &Client, node: &str) -> Result<String, Failure> {
    let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
    Ok(cluster.members.iter().find(|it| it.id == node).map_or(node, |it| &it.node).to_owned())
}

pub(crate) fn runs_on(store: &str, node: &str) -> bool {
    store.split('/').next() == Some(node)
}

async fn hand_over(client: &Client, id: u16, to: Option<String>) -> Result<CacheShard, Failure> {
    let call = Call::new(Method::POST, &["v1", "cache", "shards", &id.to_string(), "failover"]);
    let change: ShardChange = client.call(call.json(&ShardFailover { to })).await?;
    let why = "no replica has caught up in time, the primary does not answer, or the log accepts no entries";
    let shard = await_epoch(client, &change, why).await?;
    if is_requested_handover(&change, &shard) {
        return Ok(shard);
    }
    let what = "another change of the primary has overtaken the handover";
    Err(Failure::new(Exit::Conflict, "conflict", what, outcome(&shard), "see `trine cache shards`"))
}

fn is_requested_handover(change: &ShardChange, shard: &CacheShard) -> bool {
    shard.primary.as_ref().is_some_and(|primary| {
        primary.cause == PromotionCause::Handover
            && change.to.as_ref().is_none_or(|to| *to == primary.store)
    })
}

/// Waits until the shard has a later epoch. `why` gives the possible reasons if it gets none.
async fn await_epoch(
    client: &Client,
    change: &ShardChange,
    why: &str,
) -> Result<CacheShard, Failure> {
    let ShardChange { shard: id, epoch, .. } = *change;
    let changed = async {
        loop {
            let mut shards = read(client).await?.shards.into_iter();
            if let Some(shard) = shards.find(|shard| shard.id == id && shard.epoch > epoch) {
                return Ok(shard);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(CHANGE_TIMEOUT, changed).await.unwrap_or_else(|_| {
        let what = format!("shard {id} has no new primary after {} s", CHANGE_TIMEOUT.as_secs());
        let next = format!(
            "it can still change: see whether `trine cache shards` shows an epoch after {epoch}"
        );
        Err(Failure::new(Exit::TimedOut, "timeout", what, why, next))
    })
}

fn outcome(CacheShard { id, epoch, primary, .. }: &CacheShard) -> String {
    let Some(primary) = primary else { return format!("shard {id} has no primary") };
    let (store, cause) = (&primary.store, cause_name(primary.cause));
    format!("shard {id}: {store} is the primary in epoch {epoch} ({cause})")
}

fn cause_name(cause: PromotionCause) -> &'static str {
    match cause {
        PromotionCause::First => "first",
        PromotionCause::Failover => "failover",
        PromotionCause::Handover => "handover",
        PromotionCause::Loss => "loss of writes",
    }
}

fn shard_rows(shards: &[CacheShard]) -> Rows {
    let mut rows = Rows::new(&[
        "SHARD",
        "CACHE",
        "SLOTS",
        "MEMORY",
        "CPU",
        "PRIMARY",
        "REPLICAS",
        "EPOCH",
        "CAUSE",
        "SINCE",
        "CONSISTENCY",
        "STATE",
    ])
    .with_optional(&["SINCE", "CAUSE", "EPOCH", "CPU", "CONSISTENCY", "MEMORY"]);
    for shard in shards {
        let primary = shard.primary.as_ref();
        rows.push([
            shard.id.to_string(),
            shard.cache.clone(),
            slots(&shard.slots),
            joined(shard.memory_bytes.map(super::mebibytes)),
            joined(shard.cpu_percent.map(|percent| format!("{percent} %"))),
            joined(primary.map(|primary| primary.store.clone())),
            joined(shard.replicas.iter().map(replica)),
            shard.epoch.to_string(),
            joined(primary.map(|primary| cause_name(primary.cause).to_owned())),
            joined(primary.map(|primary| rfc3339(primary.since.unix_ms))),
            shard.consistency.clone(),
            state(shard),
        ]);
    }
    rows
}

fn slots(ranges: &[[u16; 2]]) -> String {
    if ranges.len() <= RANGES_SHOWN {
        return joined(ranges.iter().map(|[first, last]| format!("{first}-{last}")));
    }
    let count: u16 = ranges.iter().map(|[first, last]| last - first + 1).sum();
    format!("{count} in {} ranges", ranges.len())
}

fn replica(ShardReplica { store, in_sync, up, lag_bytes }: &ShardReplica) -> String {
    let sync = if *in_sync { "in sync" } else { "not in sync" };
    let lag = lag_bytes.map_or_else(String::new, |bytes| format!(", lag {bytes} B"));
    format!("{store} ({sync}{lag}{})", if *up { "" } else { ", down" })
}

fn state(shard: &CacheShard) -> String {
    let state = match shard.state {
        ShardState::Ok => "ok",
        ShardState::Suspect => "suspect",
        ShardState::Failed => "no primary",
    };
    if shard.reported_by.is_empty() {
        return state.to_owned();
    }
    format!("{state}, reported by {}", shard.reported_by.join(", "))
}

fn map_rows(map: &CacheShards) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    for cache in &map.caches {
        let (replicas, acks) = (cache.replicas, &cache.acks);
        let after = output::duration(cache.replace_after_s);
        let settings = format!(
            "replicas {replicas}, acks {acks}, replace after {after}, balance {}, consistency {}",
            cache.balance, cache.consistency
        );
        rows.push([format!("cache {}", cache.name), settings]);
    }
    rows.push(["spares".to_owned(), joined(map.spares.clone())]);
    rows.push(["voters".to_owned(), joined(map.voters.clone())]);
    if !map.draining.is_empty() {
        rows.push(["draining".to_owned(), joined(map.draining.clone())]);
    }
    for moved in &map.moves[map.moves.len().saturating_sub(MOVES_SHOWN)..] {
        rows.push([format!("move {}", moved.index), super::moves::describe(moved)]);
    }
    rows
}

/// The items with commas between them, or `-`.
fn joined(items: impl IntoIterator<Item = String>) -> String {
    let items = Vec::from_iter(items);
    if items.is_empty() { "-".to_owned() } else { items.join(", ") }
}
