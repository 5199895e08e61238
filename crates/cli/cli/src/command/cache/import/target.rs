//! Checks the cache that receives an import, and reads its keys.

use super::{
    Args, count_keys,
    failures::{self, FLUSH_FIRST, NOT_IMPORTED},
    rng,
};
use crate::{
    client::{Call, Client},
    command::{
        backup::{
            needs::Needs,
            target::{Primary, Target},
        },
        cluster::recover::random,
    },
    problem::{Exit, Failure},
};
use api_types::{
    Base64, CacheActivity, CacheCapacity, CacheExport, CacheKeyName, CacheKeySelection,
};
use http::Method;
use keyspace::{EvictionPolicy, Keyspace};
use mirror::{Key, Scope, Snapshot, TargetStore};
use std::collections::BTreeMap;

/// Time by which a store's clock may be ahead of the source's. Its keys expire that much too early.
const CLOCK_LEAD_MS_MAX: i64 = 2000;

/// What is known about the source so far.
#[derive(Default)]
pub(super) struct Offer {
    /// The `run_id` of a server.
    pub run_id: Option<String>,
    /// Number of keys by database, without the empty ones.
    pub keys: Option<BTreeMap<usize, usize>>,
    pub needs: Option<Needs>,
}

impl Offer {
    pub(super) fn of_keyspace(keyspace: &Keyspace) -> Self {
        let keys = keyspace.database_sizes().map(|(database, keys, _)| (database.index(), keys));
        Self { run_id: None, keys: Some(keys.collect()), needs: Some(Needs::of_keyspace(keyspace)) }
    }
}

fn too_old() -> Failure {
    let why = "a node runs a version that cannot report on an import";
    Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, "upgrade all nodes first")
}

fn activity(primary: &Primary) -> Result<CacheActivity, Failure> {
    primary.state.activity.ok_or_else(too_old)
}

pub(super) fn describe(primary: &Primary) -> Result<TargetStore, Failure> {
    let CacheActivity { client_writes, flushes, evicted, .. } = activity(primary)?;
    Ok(TargetStore {
        name: primary.store.clone(),
        slots: primary.slots.iter().copied().collect(),
        is_sharded: primary.state.capacity.sharded,
        history: primary.state.history.clone(),
        client_writes,
        flushes,
        evicted,
    })
}

/// Opens the cache, and checks that the import may begin.
pub(super) async fn admit<'a>(
    client: &'a Client,
    cache: &'a str,
    id: u64,
    args: &Args,
    offer: &Offer,
) -> Result<(Target<'a>, Vec<Primary>), Failure> {
    let needs = offer.needs.as_ref();
    let batch_bytes = needs.map_or(0, |needs| needs.batch_bytes);
    // A probe conflicts only with another import. The server's advice is meant for a restore.
    let advise = |failure: Failure| match failure.code() {
        "conflict" => failure.with_next("let that import end, or stop it"),
        _ => failure,
    };
    let (target, primaries) = Target::open(client, cache, id, batch_bytes).await.map_err(advise)?;
    check_distinct(&primaries, offer.run_id.as_deref())?;
    let mut has_libraries = false;
    for primary in &primaries {
        activity(primary)?;
        let slot = primary.slots[0];
        if !args.overwrite && primary.state.keys == 0 {
            let snapshot = read(&target, &primary.store, &Scope::Slots(slot, slot)).await?;
            has_libraries |= snapshot.has_libraries();
        }
    }
    let keys: u64 = primaries.iter().map(|primary| primary.state.keys).sum();
    if !args.overwrite && (keys > 0 || has_libraries) {
        let content = if keys > 0 { count_keys(keys) } else { "function libraries".into() };
        let why = format!("the cache '{cache}' has {content}");
        let next = "use an empty cache; --overwrite would delete or replace all that differs from the source";
        return Err(Failure::new(Exit::Conflict, "not-empty", NOT_IMPORTED, why, next));
    }
    if let Some(offered) = &offer.keys {
        check_keys(&primaries, keys, offered)?;
    }
    if let Some(needs) = needs.filter(|_| !args.skip_size_check) {
        primaries.iter().try_for_each(|primary| check_room(primary, needs))?;
    }
    Ok((target, primaries))
}

/// An import from the cache itself would overwrite new values with older ones.
pub(super) fn check_distinct(primaries: &[Primary], run_id: Option<&str>) -> Result<(), Failure> {
    let is_source = |primary: &&Primary| primary.state.history.split('-').next() == run_id;
    let Some(Primary { store, .. }) = primaries.iter().find(is_source) else { return Ok(()) };
    let why = format!("the source is store {store} of this cache");
    let next = "name the old server by an address that does not lead to Trine";
    Err(Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, next))
}

/// `present` is the cache's number of keys.
fn check_keys(
    primaries: &[Primary],
    present: u64,
    offered: &BTreeMap<usize, usize>,
) -> Result<(), Failure> {
    if let Some(other) = offered.keys().find(|database| **database != 0)
        && primaries.iter().any(|primary| primary.state.capacity.sharded)
    {
        let failure = failures::of_mirror(mirror::Error::OtherDatabase(*other));
        return Err(failure.with_what(NOT_IMPORTED));
    }
    // A source that has restarted without its keys leaves the cache with the last copy.
    let count = offered.values().sum::<usize>() as u64;
    if 2 * count < present {
        let why = format!("the source has only {}, and the cache has {present}", count_keys(count));
        return Err(Failure::new(Exit::Conflict, "not-empty", NOT_IMPORTED, why, FLUSH_FIRST));
    }
    Ok(())
}

fn check_room(primary: &Primary, needs: &Needs) -> Result<(), Failure> {
    // An evicted key is a difference, so all keys must fit under any policy.
    let eviction = EvictionPolicy::NoEviction.name().to_owned();
    let capacity = CacheCapacity { eviction, ..primary.state.capacity.clone() };
    let Some(shortage) = needs.shortage(&primary.slots, &capacity) else { return Ok(()) };
    let why = format!("store {} has no room: {shortage}", primary.store);
    let next = "raise cache.max_memory, which the stores of a node share equally, \
                or free disk space; --skip-size-check tries anyway";
    Err(Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, next))
}

/// The comparison ignores keys that have expired by a store's clock, so that clock must be right.
pub(super) fn check_clock(primary: &Primary, source_ms: i64) -> Result<(), Failure> {
    let lead_ms = activity(primary)?.unix_ms as i64 - source_ms;
    if lead_ms <= CLOCK_LEAD_MS_MAX {
        return Ok(());
    }
    let why = format!(
        "the clock of store {} is {} s ahead, so keys would expire too early",
        primary.store,
        lead_ms / 1000
    );
    let next = "synchronize the clocks of the nodes, the source and this machine";
    Err(Failure::new(Exit::Conflict, "conflict", NOT_IMPORTED, why, next))
}

/// Reads a snapshot of a store.
pub(super) async fn read(
    target: &Target<'_>,
    store: &str,
    scope: &Scope,
) -> Result<Box<Snapshot>, Failure> {
    let client = target.client_of_store(store)?;
    let id = u64::from_le_bytes(random()?);
    let path = ["v1", "cache", "stores", store, "export"];
    let of_snapshot = Call::get(&path).with("snapshot", Some(id));
    let first = match scope {
        Scope::Slots(first, last) => {
            of_snapshot.clone().with("first_slot", Some(first)).with("last_slot", Some(last))
        }
        Scope::Keys(keys) => {
            let name = |key: &Key| CacheKeyName {
                database: key.database.index() as u8,
                key: Base64(key.name.to_vec()),
            };
            let keys = keys.iter().map(name).collect();
            Call::new(Method::POST, &path).json(&CacheKeySelection { snapshot: id, keys })
        }
    };
    let mut part: CacheExport = client.call(first).await?;
    let slots = part.slots.iter().flat_map(|[first, last]| *first..=*last).collect();
    let mut snapshot = Box::new(Snapshot::new(slots, part.unix_ms.ok_or_else(too_old)?, rng()?));
    for number in 1_u64.. {
        snapshot.push(&part.commands.0).map_err(|error| {
            let why = format!("the keys of store {store} cannot be read: {error}");
            let next = "use the version of `trine` that the nodes run";
            Failure::new(Exit::Failed, "strange-answer", NOT_IMPORTED, why, next)
        })?;
        if part.last {
            break;
        }
        part = client.call(of_snapshot.clone().with("part", Some(number))).await?;
    }
    Ok(snapshot)
}
