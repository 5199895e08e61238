//! The routes with which `trine backup` and `trine cache import` read and write keys. Export and
//! import concern one store of this node.

use super::{
    Cache, NodeResponses, no_answer, restart::number, single_owner, status, store_name,
    stores::SLOTS,
};
use crate::{
    all_nodes,
    operation::{Context, HttpRequest, Next, Plan, Step, json, relay},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{
    Base64, CacheActivity, CacheBatch, CacheBatchResult, CacheCapacity, CacheExport,
    CacheKeySelection, CacheOwner, CacheOwners, CacheShards,
};
use edge::{BatchPiece, ExportPart, ExportRequest, ExportScope, KeysRefusal, Right, ask};

const NOT_SAVED: &str = "the keys were not saved";
const NOT_RESTORED: &str = "not all keys were restored";

/// GET /v1/cache/owners
pub(crate) fn owners(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), |cx| {
        let caches = cx.cache.map_or_else(|| Cache::all(cx.views), |cache| vec![cache.clone()]);
        if let Some((node, cache)) = single_owner(cx).zip(caches.first()) {
            let store = Some(store_name(&cx.names().of(node), 1));
            return list(cx, [(cache.name.to_string(), vec![[0, SLOTS - 1]], store)]);
        }
        let (mapped, manual): (Vec<_>, Vec<_>) = caches.into_iter().partition(Cache::has_map);
        let shards = CacheShards::of(&cx.views.shards(), &cx.names()).shards.into_iter();
        let shards = shards.filter(|shard| mapped.iter().any(|cache| *cache.name == *shard.cache));
        let mut owners: Vec<_> =
            shards.map(|it| (it.cache, it.slots, it.primary.map(|it| it.store))).collect();
        if manual.is_empty() {
            return list(cx, owners);
        }
        // In the mode `manual`, only the stores know their slots.
        all_nodes::read(cx, status::uri(cx), move |cx, responses| {
            for cache in &manual {
                let cx = cx.with_cache(Some(cache));
                let name = || cache.name.to_string();
                let answered = NodeResponses::new(&cx, responses.clone());
                let stores = match answered.map(|it| status::of_cluster(&cx, it)) {
                    Ok(Ok(status)) => status.stores.into_iter(),
                    // A cache that is down must neither hide the others, nor vanish from a backup.
                    _ if !cache.is_alone => {
                        owners.push((name(), vec![[0, SLOTS - 1]], None));
                        continue;
                    }
                    Ok(Err(response)) => return relay(response),
                    Err(problem) => return Err(problem),
                };
                owners.extend(stores.map(|it| (name(), it.slots, it.node.map(|_| it.name))));
            }
            list(cx, owners)
        })
    }))
}

fn list(
    cx: &Context<'_>,
    owners: impl IntoIterator<Item = (String, Vec<[u16; 2]>, Option<String>)>,
) -> Next {
    let (cluster, names) = (cx.views.cluster(), cx.names());
    let api = |store: &str| {
        let (node, _) = store.split_once('/')?;
        let member = cluster.as_ref()?.members.iter().find(|it| names.of(it.node) == node)?;
        member.api.as_ref().map(ToString::to_string)
    };
    let owners = owners.into_iter().filter(|(_, slots, _)| !slots.is_empty());
    let owners = owners.map(|(cache, slots, store)| CacheOwner {
        cache,
        slots,
        api: store.as_deref().and_then(api),
        store,
    });
    json(&CacheOwners { node: cx.node_name(), owners: owners.collect() })
}

/// GET /v1/cache/stores/{store}/export
pub(crate) fn export(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let id = params.required("snapshot", "a random number")?;
    let part = params.take_as("part", "a number")?.unwrap_or(0);
    let first = params.take_as("first_slot", "a slot")?.unwrap_or(0);
    let last = params.take_as("last_slot", "a slot")?.unwrap_or(SLOTS - 1);
    let Some(id) = id.parse().ok().filter(|_| first <= last && last < SLOTS) else {
        let why = "`snapshot` must be a number, and the slots a range within 0-16383";
        return Err(Problem::invalid(NOT_SAVED, why, "correct the parameters"));
    };
    let scope = ExportScope::Slots(first, last);
    Ok(read_part(request.segment(0).to_owned(), ExportRequest { id, part, scope }))
}

/// POST /v1/cache/stores/{store}/export
pub(crate) fn export_keys(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheKeySelection { snapshot: id, keys } = request.json()?;
    let scope =
        ExportScope::Keys(keys.into_iter().map(|it| (it.database, it.key.0.into())).collect());
    Ok(read_part(request.segment(0).to_owned(), ExportRequest { id, part: 0, scope }))
}

fn read_part(name: String, request: ExportRequest) -> Plan {
    Plan::new(Right::To(Action::Read, Resource::Backup), move |cx| {
        let store = number(cx, &name).ok_or_else(|| unknown(cx, NOT_SAVED, &name))?;
        Step::ask(ask::cache::Export { store, request }, move |cx, replies| {
            let ExportPart { slots, keys, unix_ms, commands, is_last } =
                only_reply(cx, NOT_SAVED, &name, replies)?;
            let slots = slots.into_iter().map(Into::into).collect();
            let commands = Base64(commands.into());
            json(&CacheExport { slots, keys, unix_ms: Some(unix_ms), commands, last: is_last })
        })
    })
}

/// POST /v1/cache/stores/{store}/import
pub(crate) fn import(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let CacheBatch { id, offset, commands, last, exclusive } = request.json()?;
    let name = request.segment(0).to_owned();
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let store = number(cx, &name).ok_or_else(|| unknown(cx, NOT_RESTORED, &name))?;
        let piece = BatchPiece {
            id,
            offset,
            commands: commands.0.into(),
            is_last: last,
            exclusive,
            user: cx.principal.name().into(),
            address: Box::from(&**cx.address),
        };
        Step::ask(ask::cache::Import { store, piece }, move |cx, replies| {
            let result = only_reply(cx, NOT_RESTORED, &name, replies)?;
            let capacity = CacheCapacity {
                sharded: result.is_sharded,
                full: result.is_full,
                memory_bytes_max: result.memory_bytes_max,
                eviction: result.eviction.to_owned(),
                disk_bytes_max: result.disk_bytes_max,
            };
            let activity = Some(CacheActivity {
                unix_ms: result.unix_ms,
                client_writes: result.client_writes,
                flushes: result.flushes,
                evicted: result.evicted,
            });
            json(&CacheBatchResult {
                history: result.history,
                keys: result.keys,
                capacity,
                activity,
            })
        })
    }))
}

fn only_reply<T>(
    cx: &Context<'_>,
    what: &str,
    store: &str,
    mut replies: Vec<Option<Result<T, KeysRefusal>>>,
) -> Result<T, Problem> {
    let reply = replies.pop().ok_or_else(|| unknown(cx, what, store))?.ok_or_else(no_answer)?;
    reply.map_err(|refusal| match refusal {
        KeysRefusal::NotServing(why) => not_serving(what, format!("store {store} refuses: {why}")),
        KeysRefusal::Full(resource) => Problem::new(
            409,
            "cache-full",
            what,
            format!("store {store} refuses: its {resource} is full"),
            "raise cache.max_memory or free disk space, and repeat the restore with --replace",
        ),
        KeysRefusal::Failed(why) => Problem::conflict(
            what,
            format!("store {store} refuses: {why}"),
            "remove the cause, and repeat the restore with --replace",
        ),
    })
}

fn unknown(cx: &Context<'_>, what: &str, store: &str) -> Problem {
    not_serving(what, format!("{} has no store {store:?}", cx.node_name()))
}

fn not_serving(what: &str, why: String) -> Problem {
    Problem::new(503, "not-serving", what, why, "try again; `trine cache info` shows the stores")
}
