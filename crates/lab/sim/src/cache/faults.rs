//! Faults of the cache, and the checks that everything works again after them.

use super::{CacheTotals, DirectoryFault, Suspension, laws::Content, process::Thread};
use crate::{Fault, world::World};
use base::Duration;
use slots::Bus;

/// Time in which the cache must work again after the last fault.
const REPAIR_TIME_MAX: Duration = Duration::from_secs(60);

/// About the time of a move in a healthy cache.
const MOVE_TIME: Duration = Duration::from_millis(150);

impl World {
    /// Injects `count` random faults over time, then heals the cache.
    pub fn shake_cache(&mut self, count: usize) {
        self.cache.laws.has_passing_faults = !self.is_auto();
        let mut adversary = self.draw_adversary();
        for _ in 0..count {
            if self.cache.layout.auto.is_some() {
                // The fault meets the move at any of its steps.
                let machine = self.rng.below(self.machines.len() as u64) as usize;
                self.move_any_key(machine);
                let delay = self.random_up_to(MOVE_TIME);
                self.run(delay);
            }
            self.inject_cache_fault(&mut adversary);
        }
        self.heal_cache();
        let stores = self.cache.stores.len();
        let per_fault =
            if self.cache.layout.auto.is_some() { self.cache.layout.stores_per_machine } else { 1 };
        let epochs_max = 2 * (stores + self.cache.laws.promotions.len() + count * per_fault);
        let epochs = self.cache_epochs();
        self.check_law(if epochs <= epochs_max as u64 {
            Ok(())
        } else {
            Err(format!("{epochs} elections"))
        });
    }

    /// Stops a machine at once. It stays off until `power_on`.
    pub fn stop_machine(&mut self, machine: usize, fault: Fault) {
        self.stay_down(machine);
        self.inject(machine, fault);
    }

    /// Suspends the machine of a store in its next turn with a write.
    pub fn suspend_store(&mut self, store: usize, moment: Suspension, duration: Duration) {
        self.process(store).suspension = Some((moment, duration));
    }

    /// Makes the disk of a store stand still.
    pub fn stall_store_disk(&mut self, store: usize, duration: Duration) {
        self.hang(store, Thread::Disk, duration);
    }

    /// Makes the next operation on the disk of a store fail. The store tries again after 5 s.
    pub fn fail_store_disk(&mut self, store: usize) {
        let directory = &self.cache.stores[store].directory;
        directory.fail_at(directory.operations() + 1, DirectoryFault::Error);
    }

    /// While the disk of a store is full, every write to it fails.
    pub fn fill_store_disk(&mut self, store: usize, is_full: bool) {
        self.cache.stores[store].directory.set_full(is_full);
    }

    /// Tells a running store its share of a disk that is not full.
    pub fn set_store_quota(&mut self, store: usize, quota_bytes: u64) {
        let space = store::DiskSpace { quota_bytes, limit_bytes: u64::MAX };
        self.mail(store, store::Input::DiskSpace(space));
    }

    pub(super) fn hang(&mut self, store: usize, thread: Thread, duration: Duration) {
        self.trace
            .line(self.now, format_args!("s{store} thread {thread:?} hangs for {duration:?}"));
        let until = self.now.after(duration);
        self.process(store).hangs.insert(thread, until);
    }

    /// Ends all faults, and waits until the stores agree and every key has been written again.
    pub fn heal_cache(&mut self) {
        self.heal_network();
        (0..self.machines.len()).for_each(|machine| self.power_on(machine));
        let healed = self.now;
        self.await_cache("the stores agree", Self::is_cache_settled);
        self.await_cache("every key is written", |world| {
            world.cache.laws.all_keys_written_since(healed)
        });
    }

    /// Runs until a condition holds. It is a violation if that takes too long.
    pub fn await_cache(&mut self, goal: &str, is_reached: impl Fn(&Self) -> bool) {
        let limit = self.now.after(REPAIR_TIME_MAX);
        while !is_reached(self) && self.now < limit && self.violations.is_empty() {
            self.run(Duration::from_millis(10));
        }
        if self.now >= limit {
            let describe = |store| {
                let nodes = self.read_bus(store, Bus::nodes).unwrap_or_default();
                let nodes: String = nodes.iter().map(|node| format!("    {node}\n")).collect();
                format!("  store {store}: {:?}\n{nodes}", self.probe_store(store))
            };
            let mut stores: String = (0..self.cache.stores.len()).map(describe).collect();
            stores.extend(self.shards().map(|view| format!("{view:#?}")));
            self.check_law(Err(format!("not within {REPAIR_TIME_MAX:?}: {goal}\n{stores}")));
        }
    }

    /// Reads the cluster bus of a store; `None` if the store does not run.
    pub fn read_bus<R>(&self, store: usize, read: impl FnOnce(&Bus) -> R) -> Option<R> {
        Some(self.cache.stores[store].process.as_ref()?.bus.as_ref()?.shared().read(read))
    }

    fn cache_epochs(&self) -> u64 {
        self.read_bus(0, |bus| bus.info().current_epoch)
            .unwrap_or(self.cache.laws.epochs.len() as u64)
    }

    /// Whether all stores run, agree on roles and slots, and serve clients.
    #[must_use]
    pub fn is_cache_settled(&self) -> bool {
        if self.is_auto() {
            return self.are_shards_settled();
        }
        let view = |bus: &Bus| {
            let facts = bus
                .nodes()
                .into_iter()
                .map(|node| (node.id, node.primary, node.slots, node.config_epoch));
            (bus.info().cluster_ok && bus.sealed().is_none()).then(|| facts.collect::<Vec<_>>())
        };
        let mut views =
            (0..self.cache.stores.len()).map(|store| self.read_bus(store, view).flatten());
        views.next().flatten().is_some_and(|first| views.all(|view| view.as_ref() == Some(&first)))
    }

    /// The primary of a replica.
    #[must_use]
    pub fn primary_of(&self, store: usize) -> Option<usize> {
        if self.is_auto() {
            return self.shard_primary(store).filter(|primary| *primary != store);
        }
        let primary = self.read_bus(store, |bus| bus.slot_map().primary)??;
        (0..self.cache.stores.len()).find(|other| self.read_bus(*other, Bus::id) == Some(primary))
    }

    /// Whether each running replica has all writes of its primary.
    #[must_use]
    pub fn is_replicated(&self) -> bool {
        (0..self.cache.stores.len()).all(|store| {
            let status = |store| self.probe_store(store).map(|probe| probe.replication);
            let Some(primary) = status(store).and(self.primary_of(store)) else { return true };
            status(store).zip(status(primary)).is_some_and(|(replica, primary)| {
                replica.is_replica && replica.has_synced && replica.offset == primary.offset
            })
        })
    }

    /// Ends all writes, and checks that each replica equals its primary. Then read
    /// [`World::violations`].
    pub fn finish_cache(&mut self) -> CacheTotals {
        self.cache.has_ended = true;
        self.run(Duration::from_secs(2));
        self.await_cache("the replicas have caught up", |world| {
            world.is_cache_settled() && world.is_replicated()
        });
        let running = self.cache.stores.iter().filter_map(|store| store.process.as_ref());
        let contents: Vec<Content> = running.map(|process| Content::of(&process.host)).collect();
        for store in 0..contents.len() {
            if !self.violations.is_empty() {
                break;
            }
            self.check_law(self.cache.laws.check_positions(store, &contents[store]));
            if let Some(primary) =
                self.primary_of(store).filter(|primary| contents[*primary] != contents[store])
            {
                self.check_law(Err(format!("store {store} differs from its primary {primary}")));
            }
        }
        if self.violations.is_empty() {
            self.check_primaries(&contents);
        }
        let (acknowledged, lost) = self.cache.laws.count(&contents);
        CacheTotals { acknowledged, lost, epochs: self.cache_epochs() }
    }
}
