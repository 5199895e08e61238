//! `trine cache list|info|hot|slots|restart`. The commands for keys and shards have their own
//! modules.

mod get;
mod import;
mod keys;
mod memory;
pub(crate) mod moves;
mod remove;
pub(crate) mod shards;
mod switch;

use super::shared::known_cache;
use crate::{
    client::{Call, Client},
    options::{CacheOption, GlobalOptions, duration},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{
    Cache, CacheSlots, CacheStatus, CacheStore, HotKeys, List, StoreHealth, StoreRole, WriteResult,
};
use clap::Subcommand;
use http::Method;
use keys::KeyArgs;
use std::{ops::Range, time::Duration};

/// Number of hash slots.
const SLOTS: u16 = 16384;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) choice: CacheOption,
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// Commands for the cache.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// List the caches with their modes and nodes
    List,
    /// Show memory, hit rate and clients of the cache, and its stores
    Info,
    /// Show a key with its type, lifetime, size and value; a collection is shown in pages
    Get(get::Args),
    /// Store a string
    Set(keys::SetArgs),
    /// Delete a key
    Delete(KeyArgs),
    /// Let a key expire
    Expire {
        #[command(flatten)]
        key: KeyArgs,
        /// Time until the key expires, such as 30s or 2h
        #[arg(value_parser = duration, value_name = "DURATION")]
        ttl: Duration,
    },
    /// Remove the expiry of a key
    Persist(KeyArgs),
    /// Print the keys that match a pattern
    Scan(keys::ScanArgs),
    /// Show the largest keys, and the prefixes that use the most memory
    Memory(memory::Args),
    /// Copy all keys from the files of Redis or Valkey, or from a running server, and compare them
    Import(import::Args),
    /// Show the keys that clients use most, from a sample of the newest commands
    Hot,
    /// Show which store has which hash slots, and the slots with the most keys
    Slots,
    /// Show the shards of the mode auto with their primaries and replicas, the spares and the
    /// voters
    Shards,
    /// Show the next steps of the planner in the mode auto, with their reasons
    Plan,
    /// Hand a shard over to a replica that is in sync, without a loss; balancing may undo this
    /// after 30 s
    Failover {
        /// Number of the shard, as shown by `trine cache shards`
        shard: u16,
        /// The replica, such as n2/1; default: any that is in sync
        #[arg(long, value_name = "STORE")]
        to: Option<String>,
    },
    /// Move slots to a shard, without a loss; balancing leaves them there for 30 min
    Move {
        /// A slot, or a range such as 100-199
        #[arg(value_parser = moves::slot_range)]
        slots: (u16, u16),
        /// Number of the shard, as shown by `trine cache shards`
        #[arg(long, value_name = "SHARD")]
        to: u16,
    },
    /// Change a running cache from the mode manual to auto, with its keys, slots and replicas
    Adopt,
    /// Change a running cache from the mode auto to manual; its nodes need --cache-cluster manual
    Release,
    /// Take the stores of a node out of all shards, without a loss, and wait until that is done
    Drain {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
        /// Give its stores back to the planner instead
        #[arg(long)]
        cancel: bool,
    },
    /// Give a shard without a primary to the best store that answers, although it may lack writes
    Promote {
        /// Number of the shard, as shown by `trine cache shards`
        shard: u16,
        /// Confirm that the writes which only silent stores have are lost for good
        #[arg(long, required = true)]
        accept_loss: bool,
    },
    /// Remove a cache and its keys, once all its nodes have been removed from the cluster
    Remove {
        /// Name of the cache, as shown by `trine cache list`
        name: String,
        /// Confirm that its keys are lost for good
        #[arg(long, required = true)]
        accept_loss: bool,
    },
    /// End the warning about a shard's oldest data loss; a later loss may then replace the files in
    /// `lost+found`
    AcknowledgeLoss {
        /// Number of the shard, as shown by `trine cluster warnings`
        shard: u16,
    },
    /// Restart a stuck store of the node that receives the command; it loses the keys that are not
    /// on disk
    Restart {
        /// Number of the store on its node, or its name, such as n1/2
        store: String,
        /// Restart it even if it answers and has keys that are only in memory
        #[arg(long)]
        accept_loss: bool,
    },
}

impl Verb {
    /// Whether the server chooses a cache for the command if `--cache` is absent.
    fn uses_default_cache(&self) -> bool {
        matches!(
            self,
            Self::Info
                | Self::Get(_)
                | Self::Set(_)
                | Self::Delete(_)
                | Self::Expire { .. }
                | Self::Persist(_)
                | Self::Scan(_)
                | Self::Memory(_)
                | Self::Hot
                | Self::Slots
        )
    }
}

pub(crate) async fn run(global: &GlobalOptions, client: Client, args: Args) -> Result<(), Failure> {
    let format = global.output;
    let client = &client.with_cache(args.choice.cache);
    if args.verb.uses_default_cache() {
        known_cache::note_default(client).await;
    }
    match args.verb {
        Verb::List => {
            let caches: List<Cache> = client.call(Call::get(&["v1", "caches"])).await?;
            output::write(format, &caches, || cache_rows(&caches.items));
        }
        Verb::Info => {
            let status: CacheStatus = client.call(Call::get(&["v1", "cache"])).await?;
            output::write(format, &status, || status_rows(&status));
            if format == Format::Table && is_redis_cluster(&status.stores) {
                output::line("");
                output::write(format, &status, || store_rows(&status.stores));
            }
            output::require_answers(&status.silent)?;
        }
        Verb::Get(args) => get::run(client, &args).await?,
        Verb::Set(args) => keys::set(client, args).await?,
        Verb::Delete(key) => keys::delete(client, &key).await?,
        Verb::Expire { key, ttl } => keys::expire(client, &key, ttl).await?,
        Verb::Persist(key) => keys::persist(client, &key).await?,
        Verb::Scan(args) => keys::list(client, &args).await?,
        Verb::Memory(args) => memory::run(client, &args).await?,
        Verb::Import(args) => Box::pin(import::run(global, client, &args)).await?,
        Verb::Hot => {
            let hot: HotKeys = client.call(Call::get(&["v1", "cache", "hot"])).await?;
            output::write(format, &hot, || hot_rows(&hot));
            output::require_answers(&hot.silent)?;
        }
        Verb::Slots => {
            let slots: CacheSlots = client.call(Call::get(&["v1", "cache", "slots"])).await?;
            output::write(format, &slots, || range_rows(&slots));
            if format == Format::Table && !slots.largest.is_empty() {
                output::line("");
                output::write(format, &slots, || largest_rows(&slots));
            }
            output::require_answers(&slots.silent)?;
        }
        Verb::Shards => shards::list(client, format).await?,
        Verb::Plan => shards::plan(client, format).await?,
        Verb::Failover { shard, to } => shards::failover(client, shard, to).await?,
        Verb::Move { slots, to } => moves::move_slots(client, slots, to).await?,
        Verb::Drain { node, cancel } => moves::run_drain(client, &node, cancel).await?,
        Verb::Promote { shard, .. } => shards::promote(client, shard).await?,
        Verb::Remove { name, .. } => remove::run(client, &name).await?,
        Verb::AcknowledgeLoss { shard } => shards::acknowledge_loss(client, shard).await?,
        Verb::Adopt => switch::run(client, "adopt").await?,
        Verb::Release => switch::run(client, "release").await?,
        Verb::Restart { store, accept_loss } => {
            restart(client, format, &store, accept_loss).await?
        }
    }
    Ok(())
}

async fn restart(
    client: &Client,
    format: Format,
    store: &str,
    accept_loss: bool,
) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cache", "stores", store, "restart"])
        .with("accept_loss", accept_loss.then_some(true));
    // The node first waits this long for an answer of the old store.
    let written: WriteResult = client.with_more_time(Duration::from_secs(5)).call(call).await?;
    super::service::print_write_result(format, &written, "restarted", "nothing was restarted");
    Ok(())
}

fn cache_rows(caches: &[Cache]) -> Rows {
    let mut rows = Rows::new(&["CACHE", "MODE", "NODES"]);
    for cache in caches {
        rows.push([cache.name.clone(), cache.mode.clone(), cache.nodes.join(",")]);
    }
    rows
}

fn hot_rows(hot: &HotKeys) -> Rows {
    let mut rows = Rows::new(&["KEY", "COMMANDS", "OF STORE", "DB"]);
    for key in &hot.keys {
        let share = percent(key.samples as u64, key.store_samples as u64);
        let database = key.db.map_or("-".to_owned(), |db| db.to_string());
        rows.push([key.key.clone(), share, key.store.clone(), database]);
    }
    rows
}

/// How full the cache is. The sum of all stores cannot tell, because it includes replicas and
/// spares.
fn memory_usage(status: &CacheStatus) -> String {
    let total = mebibytes(status.memory_bytes);
    let share = |used, limit| format!("{} of {}", percent(used, limit), mebibytes(limit));
    match &status.fullest {
        _ if status.memory_bytes_max == 0 => format!("{total}, no limit"),
        _ if status.stores.len() == 1 => {
            format!("{total}, {}", share(status.memory_bytes, status.memory_bytes_max))
        }
        Some(fullest) => format!(
            "{} on {}, the fullest primary; {total} in all stores",
            share(fullest.memory_bytes, fullest.memory_bytes_max),
            fullest.store
        ),
        None => format!("{total} in all stores"),
    }
}

fn status_rows(status: &CacheStatus) -> Rows {
    let mut rows = Rows::new(&["FIELD", "VALUE"]);
    let mut row = |field: &str, value: String| rows.push([field.to_owned(), value]);
    if !is_redis_cluster(&status.stores) {
        row("node", status.node.clone());
        if let Some(store) = status.stores.iter().find(|store| is_standalone_replica(store)) {
            row("replica", state(store).to_owned());
        }
    }
    row("keys", status.keys.to_string());
    if status.databases.iter().any(|database| database.db != 0) {
        for database in &status.databases {
            row(&format!("database {}", database.db), format!("{} keys", database.keys));
        }
    }
    row("memory", memory_usage(status));
    row("eviction", format!("{}, {} keys evicted", status.eviction, status.evicted));
    let disk = match status.disk.as_str() {
        "off" => "keys are only in memory".to_owned(),
        "failing" => "fails: no key can be changed".to_owned(),
        state => format!("{state}, {}", mebibytes(status.disk_bytes)),
    };
    row("disk", disk);
    row("expired", format!("{} keys", status.expired));
    row("hit rate", percent(status.hits, status.hits + status.misses));
    row("commands", status.commands.to_string());
    row("clients", status.connections.to_string());
    rows
}

fn is_redis_cluster(stores: &[CacheStore]) -> bool {
    stores.iter().any(|store| store.id.is_some())
}

/// Whether a store follows another server because of `REPLICAOF`.
fn is_standalone_replica(store: &CacheStore) -> bool {
    store.id.is_none() && store.numbers.as_ref().is_some_and(|it| it.link_up.is_some())
}

fn store_rows(stores: &[CacheStore]) -> Rows {
    let mut rows =
        Rows::new(&["STORE", "ADDRESS", "ROLE", "EPOCH", "SLOTS", "KEYS", "OFFSET", "STATE"])
            .with_optional(&["OFFSET", "EPOCH"]);
    for store in stores {
        let primary = stores.iter().find(|other| other.id.is_some() && other.id == store.primary);
        let role = match (store.role, primary) {
            (StoreRole::Primary, _) => "primary".to_owned(),
            (StoreRole::Spare, _) => "spare".to_owned(),
            (StoreRole::Replica, None) => "replica".to_owned(),
            (StoreRole::Replica, Some(primary)) => format!("replica of {}", primary.name),
        };
        let numbers = store.numbers.as_ref();
        rows.push([
            store.name.clone(),
            store.address.clone(),
            role,
            store.epoch.to_string(),
            store.slots_len().to_string(),
            numbers.map_or("-".to_owned(), |numbers| numbers.keys.to_string()),
            numbers.map_or("-".to_owned(), |numbers| numbers.offset.to_string()),
            state(store).to_owned(),
        ]);
    }
    rows
}

/// The most serious problem of a store, or `ok`.
fn state(store: &CacheStore) -> &'static str {
    match (store.health, &store.numbers) {
        (StoreHealth::Failed, _) => "failed",
        (StoreHealth::Suspect, _) => "suspect",
        (StoreHealth::Unknown, _) => "unknown",
        (_, Some(numbers)) if numbers.cluster_down => "cluster down",
        (_, Some(numbers)) if numbers.lease_ms == Some(0) => "no lease",
        (_, Some(numbers)) if numbers.link_up == Some(false) => "link down",
        (StoreHealth::Ok, _) => "ok",
    }
}

fn name_with_problem(store: &CacheStore) -> String {
    // Shows a broken link to the primary before any other problem, because a failover to this
    // replica would lose writes.
    let is_unlinked = store.numbers.as_ref().is_some_and(|it| it.link_up == Some(false));
    match state(store) {
        _ if is_unlinked => format!("{} (link down)", store.name),
        "ok" => store.name.clone(),
        problem => format!("{} ({problem})", store.name),
    }
}

fn range_rows(slots: &CacheSlots) -> Rows {
    let mut rows = Rows::new(&["SLOTS", "STORE", "EPOCH", "REPLICAS", "LEASE", "STATE"]);
    let mut ranges: Vec<_> = slots
        .stores
        .iter()
        .flat_map(|store| store.slots.iter().map(move |range| (*range, store)))
        .collect();
    ranges.sort_by_key(|(range, _)| *range);
    let mut next = 0;
    for ([first, last], store) in ranges {
        push_unassigned(&mut rows, next..first);
        next = last.saturating_add(1);
        let replicas =
            slots.stores.iter().filter(|it| it.primary.is_some() && it.primary == store.id);
        let replicas: Vec<String> = replicas.map(name_with_problem).collect();
        let lease = store.numbers.as_ref().and_then(|numbers| numbers.lease_ms);
        let role = if is_standalone_replica(store) { " (replica)" } else { "" };
        rows.push([
            format!("{first}-{last}"),
            format!("{}{role}", store.name),
            store.epoch.to_string(),
            if replicas.is_empty() { "-".to_owned() } else { replicas.join(",") },
            lease.map_or("-".to_owned(), |lease| format!("{lease} ms")),
            state(store).to_owned(),
        ]);
    }
    push_unassigned(&mut rows, next..SLOTS);
    rows
}

fn push_unassigned(rows: &mut Rows, slots: Range<u16>) {
    if !slots.is_empty() {
        let slots = format!("{}-{}", slots.start, slots.end - 1);
        rows.push([&slots, "-", "-", "-", "-", "no owner"].map(str::to_owned));
    }
}

fn largest_rows(slots: &CacheSlots) -> Rows {
    let mut rows = Rows::new(&["SLOT", "KEYS", "STORE"]);
    for slot in &slots.largest {
        rows.push([slot.slot.to_string(), slot.keys.to_string(), slot.store.clone()]);
    }
    rows
}

fn percent(part: u64, whole: u64) -> String {
    (100 * part).checked_div(whole).map_or("-".to_owned(), |percent| format!("{percent} %"))
}

pub(super) fn mebibytes(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn standalone_replica_shows_its_broken_link() {
        let numbers = json!({
            "keys": 0, "memory_bytes": 0, "offset": 0, "cluster_down": false, "link_up": false,
        });
        let store = json!({
            "name": "n1/1", "address": ":6379", "role": "primary", "epoch": 0, "health": "ok",
            "slots": [[0, 16383]], "numbers": numbers,
        });
        let status = json!({
            "node": "n1", "keys": 0, "memory_bytes": 0, "memory_bytes_max": 0, "eviction": "",
            "disk": "off", "disk_bytes": 0, "hits": 0, "misses": 0, "expired": 0, "evicted": 0,
            "commands": 0, "connections": 0, "stores": [store],
        });
        let text =
            status_rows(&serde_json::from_value(status).unwrap()).text(output::Destination::Pipe);
        assert!(text.contains("replica\tlink down\n"), "{text}");
    }
}
