//! Spreads the stores of each shard over at least two zones. A spare joins before the replica that
//! it replaces leaves, so no shard gives up a copy for this.

use super::{Action, Cluster, Reason, Step};
use crate::{Shard, ShardId, StoreName, placement::Spares};

fn named_zone(store: StoreName, spares: &Spares) -> Option<&str> {
    spares.zone(store.node).filter(|zone| !zone.is_empty())
}

/// The zone that has all of these stores.
fn only_zone(mut stores: impl Iterator<Item = StoreName>, spares: &Spares) -> Option<&str> {
    let zone = named_zone(stores.next()?, spares)?;
    stores.all(|store| named_zone(store, spares) == Some(zone)).then_some(zone)
}

impl Cluster<'_> {
    /// The next replacement in a cache whose shards all have their stores. `will_grow` says whether
    /// the spares are about to form a shard.
    pub(super) fn spread(
        &self,
        shards: &[(ShardId, &Shard)],
        spares: &Spares,
        will_grow: bool,
    ) -> Option<Step> {
        let whole = || shards.iter().filter(|(_, it)| it.stores.len() > 1 && self.is_whole(it));
        let zone_of = |shard: &Shard| only_zone(shard.stores.iter().copied(), spares);
        let exposed = || whole().filter(|(_, shard)| zone_of(shard).is_some());
        if let Some(action) = exposed().find_map(|shard| self.replace(*shard, spares, 0)) {
            return Some(Step { action, reason: Reason::OneZone });
        }
        // If the spares are all in the wrong zone, another shard may trade a store for one.
        let zone = only_zone(spares.all(), spares)?;
        // A freed store that is too small for its purpose could be traded back, without end.
        let waiting = exposed().filter(|(_, shard)| zone_of(shard) == Some(zone));
        let needed = waiting.map(|(_, shard)| self.capacity(shard)).min();
        let freed_bytes_min = if will_grow { 0 } else { needed? };
        let action = whole().find_map(|shard| self.replace(*shard, spares, freed_bytes_min))?;
        Some(Step { action, reason: Reason::SparesInOneZone })
    }

    /// Adds a spare for which the shard will free a store of another zone, and then be in several
    /// zones. A smaller spare will not do: the shard may need all its memory, now or later.
    fn replace(
        &self,
        (id, shard): (ShardId, &Shard),
        spares: &Spares,
        freed_bytes_min: u64,
    ) -> Option<Action> {
        spares.all().find_map(|spare| {
            let zone = named_zone(spare, spares)?;
            let is_elsewhere =
                |it: &StoreName| named_zone(*it, spares).is_some_and(|it| it != zone);
            let fits = shard.stores.iter().filter(|it| is_elsewhere(it)).count() > 1
                && shard.stores.iter().all(|it| it.node != spare.node)
                && self.store_memory(spare.node)? >= self.capacity(shard);
            if !fits {
                return None;
            }
            let stores = [&shard.stores[..], &[spare]].concat();
            let freed = self.surplus(shard, &stores, spares)?;
            let is_useful =
                is_elsewhere(&freed) && self.store_memory(freed.node)? >= freed_bytes_min;
            is_useful.then_some(Action::Place { shard: id, stores })
        })
    }
}
