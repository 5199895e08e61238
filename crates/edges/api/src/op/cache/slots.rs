//! GET /v1/cache/slots: owners of the hash slots, and the slots with the most keys.

use super::{NodeResponses, StoreReplies, stores};
use crate::{
    operation::{Context, HttpRequest, Next, Plan, json, relay},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{CacheSlots, CacheStore, SlotKeys, SlotRange};
use edge::{Right, StoreOverview, ask};
use std::cmp::Reverse;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let limit = request.params.limit(20, 1000)?;
    Ok(super::read(
        request,
        Right::To(Action::Read, Resource::Server),
        move |_| Ok(ask::cache::Slots { limit }),
        move |cx, stores| of_node(cx, limit, stores),
        move |cx, responses| merge(cx, limit, responses),
    ))
}

type StoreSlots = (Box<StoreOverview>, Vec<(u16, usize)>);

fn of_node(cx: &Context<'_>, limit: usize, replies: StoreReplies<StoreSlots>) -> Next {
    let (mut known, mut largest) = (Vec::new(), Vec::new());
    for (name, (state, slots)) in replies.replies {
        largest.extend(slots.into_iter().map(|(slot, keys)| SlotKeys {
            slot,
            keys,
            store: name.clone(),
        }));
        known.extend(stores::known_to(cx, name, *state));
    }
    respond(limit, stores::merge(known), largest, replies.silent)
}

fn merge(cx: &Context<'_>, limit: usize, responses: NodeResponses) -> Next {
    responses.parts::<CacheSlots>().map_or_else(relay, |(parts, mut silent)| {
        let (mut known, mut largest) = (Vec::new(), Vec::new());
        for part in parts {
            known.extend(part.stores);
            largest.extend(part.largest);
            silent.extend(part.silent);
        }
        let mut stores = stores::merge(known);
        stores::mark_unknown(cx, &mut stores, &silent);
        respond(limit, stores, largest, silent)
    })
}

fn respond(
    limit: usize,
    stores: Vec<CacheStore>,
    mut largest: Vec<SlotKeys>,
    silent: Vec<String>,
) -> Next {
    let mut ranges: Vec<SlotRange> = stores.iter().flat_map(ranges).collect();
    ranges.sort_by_key(|range| range.from);
    let owners: Vec<_> = stores.iter().filter(|store| stores::has_own_keys(store)).collect();
    largest.retain(|slot| owners.iter().any(|owner| owner.name == slot.store));
    largest.sort_by_key(|slot| (Reverse(slot.keys), slot.slot));
    largest.truncate(limit);
    json(&CacheSlots { ranges, largest, stores, silent })
}

fn ranges(store: &CacheStore) -> impl Iterator<Item = SlotRange> {
    let CacheStore { name, node, slots, .. } = store;
    slots.iter().map(|&[from, to]| SlotRange { from, to, store: name.clone(), node: node.clone() })
}
