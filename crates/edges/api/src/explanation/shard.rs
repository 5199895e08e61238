//! Explains a hash slot in the mode `auto`, from the map, its moves and the failure reports.

use super::{Explanation, slot};
use api_types::{
    CacheShard, Cause, PromotionCause, ShardState, SlotCause, SlotOrigin, Time, purpose_name,
    store_name,
};
use edge::{KeyOrSlot, SlotState, WriteObstacle};
use membership::Names;
use shards::{EndedMove, Move, Moves, Shard, ShardId, View};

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
    let arrival = arrival(&view.map.moves, id, state.slot);
    let (entry, since, origin, previous) = match arrival.filter(|it| it.index.0 > epoch) {
        Some(EndedMove { index, moved, unix_ms, .. }) => {
            let source = format!("shard {}", moved.from);
            (index.0, Time { unix_ms: *unix_ms }, SlotOrigin::Migration, Some(source))
        }
        None => (epoch, primary.since, origin(primary.cause), primary.former),
    };
    let mut causes = vec![SlotCause::SlotOwned {
        address: owner.map_or_else(|| primary.store.clone(), |owner| owner.address.clone()),
        store: primary.store,
        shard: Some(id),
        epoch: Some(epoch),
        entry: Some(entry),
        since,
        origin,
        previous,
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
    } else if view.map.policy(shard).acks.needs_replica() && shard.in_sync.is_empty() {
        causes.push(SlotCause::ReplicasMissing {});
    }
    causes.extend(state.obstacles.iter().filter(|_| is_primary).map(|obstacle| match obstacle {
        WriteObstacle::NoLease => SlotCause::LeaseUnconfirmed {},
        other => slot::obstacle(other.clone()),
    }));
    causes.extend(move_causes(&view.map.moves, (id, shard), state.slot));
    Some(causes)
}

/// The last remembered move that has brought a slot to a shard.
fn arrival(moves: &Moves, shard: ShardId, slot: u16) -> Option<&EndedMove> {
    let mut committed = moves.ended.iter().rev().filter(|ended| ended.obstacle.is_none());
    committed.find(|ended| ended.moved.to == shard && ended.moved.slot_set().contains(slot))
}

/// The move that takes a slot away from its shard, and the one that has brought it there.
fn move_causes(moves: &Moves, (id, shard): (ShardId, &Shard), slot: u16) -> Vec<SlotCause> {
    let words = |it: &Move| (purpose_name(it.purpose).to_owned(), it.purpose.describe().to_owned());
    let running = moves.of(id).filter(|(_, open)| open.slot_set().contains(slot));
    let running = running.map(|(entry, open)| {
        let (purpose, reason) = words(open);
        SlotCause::SlotMoving { entry: entry.0, to: open.to, purpose, reason }
    });
    let arrived = arrival(moves, id, slot).map(|EndedMove { index, moved, .. }| {
        let (purpose, reason) = words(moved);
        SlotCause::SlotMoved { entry: index.0, from: moved.from, purpose, reason }
    });
    let forgotten = moves.forgotten_before().filter(|before| *before > shard.epoch);
    let forgotten = forgotten.map(|before| SlotCause::MovesForgotten { before: before.0 });
    running.into_iter().chain(arrived.or(forgotten)).collect()
}

fn origin(cause: PromotionCause) -> SlotOrigin {
    match cause {
        PromotionCause::First => SlotOrigin::Assignment,
        PromotionCause::Failover => SlotOrigin::Failover,
        PromotionCause::Handover => SlotOrigin::Handover,
        PromotionCause::Loss => SlotOrigin::Loss,
    }
}
