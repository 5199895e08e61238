//! GET /v1/cache/slots: owners of the hash slots, and the slots with the most keys.

use super::{CacheRead, NodeResponses, StoreReplies, stores, unexpected_store_reply};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Plan, Right},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{CacheSlots, CacheStore, SlotKeys, SlotRange};
use edge::{CacheReply, CacheRequest};
use std::cmp::Reverse;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let limit = request.params.limit(20, 1000)?;
    Ok(super::read(request, Right::To(Action::Read, Resource::Server), ReadSlots { limit }))
}

#[derive(Debug)]
struct ReadSlots {
    limit: usize,
}

impl CacheRead for ReadSlots {
    fn request(&self) -> CacheRequest {
        CacheRequest::Slots { limit: self.limit }
    }

    fn of_node(&self, cx: &Context<'_>, replies: StoreReplies) -> Result<Next, Problem> {
        let (mut known, mut largest) = (Vec::new(), Vec::new());
        for (name, reply) in replies.replies {
            let CacheReply::Slots(state, slots) = reply else { unexpected_store_reply(&reply) };
            largest.extend(slots.into_iter().map(|(slot, keys)| SlotKeys {
                slot,
                keys,
                store: name.clone(),
            }));
            known.extend(stores::known_to(cx, name, *state));
        }
        Ok(self.respond(stores::merge(known), largest, replies.silent))
    }

    fn merge(&self, cx: &Context<'_>, responses: NodeResponses) -> Next {
        responses.parts::<CacheSlots>().map_or_else(Next::Relay, |(parts, mut silent)| {
            let (mut known, mut largest) = (Vec::new(), Vec::new());
            for part in parts {
                known.extend(part.stores);
                largest.extend(part.largest);
                silent.extend(part.silent);
            }
            let mut stores = stores::merge(known);
            stores::mark_unknown(cx, &mut stores, &silent);
            self.respond(stores, largest, silent)
        })
    }
}

impl ReadSlots {
    fn respond(
        &self,
        stores: Vec<CacheStore>,
        mut largest: Vec<SlotKeys>,
        silent: Vec<String>,
    ) -> Next {
        let mut ranges: Vec<SlotRange> = stores.iter().flat_map(ranges).collect();
        ranges.sort_by_key(|range| range.from);
        let owners: Vec<_> = stores.iter().filter(|store| stores::has_own_keys(store)).collect();
        largest.retain(|slot| owners.iter().any(|owner| owner.name == slot.store));
        largest.sort_by_key(|slot| (Reverse(slot.keys), slot.slot));
        largest.truncate(self.limit);
        HttpResponse::json(&CacheSlots { ranges, largest, stores, silent })
    }
}

fn ranges(store: &CacheStore) -> impl Iterator<Item = SlotRange> {
    let CacheStore { name, node, slots, .. } = store;
    slots.iter().map(|&[from, to]| SlotRange { from, to, store: name.clone(), node: node.clone() })
}
