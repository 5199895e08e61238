//! Set-up for the tests of the cache mode `auto`.

use base::Duration;
use shards::{Acks, Policy};
use sim::{CacheLayout, CacheTotals, Fault, World};
use storage::Survivors;
use store::Persist;

pub const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);

pub fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub fn layout(acks: Acks) -> CacheLayout {
    let (auto, persist) = (Some(Policy { acks, ..Policy::default() }), Persist::Everysec);
    CacheLayout { machines: 3, stores_per_machine: 2, auto, persist, ..CacheLayout::default() }
}

/// Starts a cache, and waits until it serves. With `TRACE=1`, a failed run prints all its events.
#[allow(clippy::disallowed_methods)]
pub fn start(seed: u64, layout: CacheLayout) -> World {
    let mut world = World::with_cache(seed, layout, std::env::var("TRACE").is_ok());
    world.heal_cache();
    world
}

#[track_caller]
pub fn finish(mut world: World) -> CacheTotals {
    world.heal_cache();
    let totals = world.finish_cache();
    println!("{totals:?}");
    let (trace, violations) = (world.trace().lines().join("\n"), world.violations());
    assert!(violations.is_empty(), "{trace}\nviolation: {}", violations[0]);
    totals
}
