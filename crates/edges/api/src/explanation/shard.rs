//! Explains a hash slot in the mode `auto`, from the map and the failure reports.

use super::{Explanation, slot};
use api_types::{CacheShard, Cause, PromotionCause, ShardState, SlotCause, SlotOrigin, store_name};
use edge::{KeyOrSlot, SlotState, WriteObstacle};
use membership::Names;
use shards::{Acks, Shard, ShardId, View};

/// Explains a slot of the cache `cache` as the store with the name `store` and its node see it.
pub(crate) fn explain_shard(
    subject: &KeyOrSlot,
    (store, state): (&str, &SlotState),
    (view, cache): (&View, &str),
    names: &Names,
) -> Explanation {
    let causes = view.map.owner(cache, state.slot);
    let causes = causes.and_then(|shard| causes_of(store, state, view, shard, names));
    Explanation {
        opening: slot::opening(subject, state.slot),
        exists: causes.is_some(),
        causes: causes.map_or_else(
            || vec![Cause::Slot(SlotCause::ShardMissing {})],
            |causes| causes.into_iter().map(Cause::Slot).collect(),
        ),
    }
}

/// `None` if the shard has never had a primary.
fn causes_of(
    store: &str,
    state: &SlotState,
    view: &View,
    (id, shard): (ShardId, &Shard),
    names: &Names,
) -> Option<Vec<SlotCause>> {
    let CacheShard { primary, epoch, reported_by, state: health, .. } =
        CacheShard::of(view, names, id, shard);
    let primary = primary?;
    let is_primary = primary.store == store;
    // The store can be a moment behind its node, and then names the former primary.
    let owner = state.owner.as_ref().filter(|owner| owner.epoch == epoch);
    let mut causes = vec![SlotCause::SlotOwned {
        address: owner.map_or_else(|| primary.store.clone(), |owner| owner.address.clone()),
        store: primary.store,
        shard: Some(id),
        epoch: Some(epoch),
        since: primary.since,
        origin: origin(primary.cause),
        previous: primary.former,
        seen_by: (!is_primary).then(|| store.to_owned()),
    }];
    if health != ShardState::Ok {
        let awaited = view.waiting.get(&id).into_iter().flatten();
        causes.push(SlotCause::PrimaryReported {
            shard: id,
            reported_by,
            voters: view.map.voters.current.len(),
            failed: health == ShardState::Failed,
            waits_for: awaited.map(|store| store_name(names, *store)).collect(),
        });
    } else if view.map.policy(shard).acks == Acks::Replica && shard.in_sync.is_empty() {
        causes.push(SlotCause::ReplicasMissing {});
    }
    causes.extend(state.obstacles.iter().filter(|_| is_primary).map(|obstacle| match obstacle {
        WriteObstacle::NoLease => SlotCause::LeaseUnconfirmed {},
        other => slot::obstacle(other.clone()),
    }));
    Some(causes)
}

fn origin(cause: PromotionCause) -> SlotOrigin {
    match cause {
        PromotionCause::First => SlotOrigin::Assignment,
        PromotionCause::Failover => SlotOrigin::Failover,
        PromotionCause::Handover => SlotOrigin::Handover,
        PromotionCause::Loss => SlotOrigin::Loss,
    }
}
