//! `trine cache move|drain`. The routes only begin a change, so these commands repeat their request
//! until the map shows it.

use super::{
    mebibytes,
    shards::{node_name, runs_on},
};
use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
    progress::Bar,
};
use api_types::{CachePlan, CacheShard, CacheShards, SlotMove, SlotMoveStart};
use http::Method;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The command ends if the map stays the same for this long. That suffices to copy a large store.
const STALL_MAX: Duration = Duration::from_secs(300);

pub(crate) fn slot_range(text: &str) -> Result<(u16, u16), &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first.parse().ok().zip(last.parse().ok()).ok_or("expected a slot, or a range such as 100-199")
}

/// Repeats a request, and reports the moves that end meanwhile.
struct Progress<'a> {
    client: &'a Client,
    call: Call,
    /// Version of the last map, and the time at which it was first seen.
    seen: Option<(u64, Instant)>,
}

impl Progress<'_> {
    /// Waits before each request except the first.
    async fn pause(&self) -> Result<(), Failure> {
        let Some((_, since)) = self.seen else { return Ok(()) };
        if since.elapsed() > STALL_MAX {
            let why = format!("the map has not changed for {} s", STALL_MAX.as_secs());
            let next =
                "see `trine cache plan` and `trine cluster warnings`, and repeat the command";
            return Err(Failure::new(
                Exit::TimedOut,
                "timeout",
                "the change is not complete",
                why,
                next,
            ));
        }
        sleep(POLL_INTERVAL).await;
        Ok(())
    }

    /// The next map, and the moves that have ended since the last one.
    async fn next(&mut self) -> Result<(CacheShards, Vec<SlotMove>), Failure> {
        let map: CacheShards = loop {
            self.pause().await?;
            match self.client.call(self.call.clone()).await {
                // The change has begun, and the next leader goes on with it.
                Err(failure) if self.seen.is_some() && failure.code() == "no-leader" => {}
                result => break result?,
            }
        };
        let before = self.seen.map_or(map.version, |(version, _)| version);
        self.seen =
            self.seen.filter(|_| map.version <= before).or(Some((map.version, Instant::now())));
        let ended = map.moves.iter().filter(|it| it.ended.is_some() && it.index > before);
        let ended: Vec<SlotMove> = ended.cloned().collect();
        ended.iter().for_each(|it| output::message(&describe(it)));
        Ok((map, ended))
    }
}

pub(crate) fn describe(
    SlotMove { from, to, slots, purpose, ended, cancelled, total, copied, .. }: &SlotMove,
) -> String {
    let count: u16 = slots.iter().map(|[first, last]| last - first + 1).sum();
    let state = match (ended, cancelled) {
        (None, _) => total.zip(*copied).map_or_else(
            || "running".to_owned(),
            |(total, copied)| {
                let (keys, bytes) = (copied.keys, mebibytes(copied.bytes));
                format!(
                    "running, {keys} of {} keys, {bytes} of {}",
                    total.keys,
                    mebibytes(total.bytes)
                )
            },
        ),
        (Some(_), None) => "done".to_owned(),
        (Some(_), Some(why)) => format!("cancelled, because {why}"),
    };
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} slot{plural} from shard {from} to shard {to} ({purpose}): {state}")
}

pub(crate) async fn move_slots(
    client: &Client,
    (first, last): (u16, u16),
    to: u16,
) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cache", "moves"]);
    let mut progress = Progress {
        client,
        call: call.json(&SlotMoveStart { slots: [first, last], to }),
        seen: None,
    };
    loop {
        let (map, ended) = progress.next().await?;
        let has_all = |[from, until]: &[u16; 2]| *from <= first && last <= *until;
        if let Some(shard) =
            map.shards.iter().find(|it| it.id == to && it.slots.iter().any(has_all))
        {
            output::result(shard, &format!("shard {to} has the slots {first}-{last}"));
            return Ok(());
        }
        let mut own = ended.into_iter().filter(|it| it.to == to && it.purpose == "operator");
        if let Some(why) = own.find_map(|it| it.cancelled) {
            let next =
                "`trine cache shards` shows where the slots are; repeat the command to go on";
            return Err(Failure::new(
                Exit::Conflict,
                "conflict",
                "a move was cancelled",
                why,
                next,
            ));
        }
    }
}

pub(crate) async fn run_drain(client: &Client, node: &str, cancel: bool) -> Result<(), Failure> {
    let map = drain(client, node, !cancel).await?;
    let state = if cancel { "is not drained any more" } else { "has no store in any shard" };
    output::result(&map, &format!("{node} {state}"));
    Ok(())
}

fn has_store_on(shard: &CacheShard, node: &str) -> bool {
    shard.primary.iter().any(|primary| runs_on(&primary.store, node))
        || shard.replicas.iter().any(|replica| runs_on(&replica.store, node))
}

/// Begins a drain and waits for its end, or cancels it. `node` is a name or an id.
pub(crate) async fn drain(
    client: &Client,
    node: &str,
    is_draining: bool,
) -> Result<CacheShards, Failure> {
    let (name, method) =
        (node_name(client, node).await?, if is_draining { Method::PUT } else { Method::DELETE });
    let mut progress =
        Progress { client, call: Call::new(method, &["v1", "cache", "drains", node]), seen: None };
    let mut steps = Vec::new();
    let bar = Bar::of_items(&format!("slots that have left {name}"));
    let mut total = 0;
    loop {
        let (map, _) = progress.next().await?;
        let shards: Vec<_> = map.shards.iter().filter(|shard| has_store_on(shard, &name)).collect();
        let ranges = shards.iter().flat_map(|shard| &shard.slots);
        let remaining: usize = ranges.map(|[first, last]| usize::from(last - first) + 1).sum();
        total = remaining.max(total);
        bar.set(total - remaining, total);
        if map.draining.contains(&name) == is_draining && (!is_draining || shards.is_empty()) {
            return Ok(map);
        }
        // Most steps are over before they could be shown. One that lasts explains the wait.
        let plan: CachePlan = client.call(Call::get(&["v1", "cache", "plan"])).await?;
        for step in plan.steps.into_iter().filter(|step| step.starts_with("wait")) {
            if !steps.contains(&step) {
                output::message(&format!("note: the planner must {step}"));
                steps.push(step);
            }
        }
    }
}
