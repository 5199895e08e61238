//! The mode `auto`: the mail between a node and its stores, and the checks of leases and
//! promotions.

use super::{
    CacheLayout, LogDamage, SimDirectory,
    adversary::Milestone,
    clients::KEYS,
    laws::{Content, is_same_shard, key_slot},
    links::{End, Port},
    process::Thread,
};
use crate::{Fault, world::World};
use base::{Duration, Instant};
use host::Host;
use shards::{Acks, Cause, NodeStores, Policy, Request, Shard, StoreName, View};
use std::sync::Arc;
use store::{Input, Persist, ToNode};

/// Longest time that a node may take to prepare its stop.
const LEAVE_TIME_MAX: Duration = Duration::from_secs(9);
/// Time in which the founders form a cluster.
const FOUNDING_TIME: Duration = Duration::from_secs(4);

impl World {
    /// Like [`Self::with_cache`], but machines beyond [`membership::VOTERS_MAX`] join as learners.
    /// The cache is created after they have joined, so no slots need to move.
    #[must_use]
    pub fn with_learners(seed: u64, layout: CacheLayout) -> Self {
        let founders = layout.machines.min(membership::VOTERS_MAX);
        let mut world = Self::with_founders(seed, layout, founders, false);
        if let Some(policy) = layout.auto.filter(|_| founders < layout.machines) {
            for machine in &mut world.machines {
                machine.cluster_settings().shards = None;
            }
            world.run(FOUNDING_TIME);
            for machine in 0..founders {
                world.stop_machine(machine, Fault::Stop);
                // Without an expected size, the planner waits until no more nodes join.
                world.machines[machine].cluster_settings().expect = None;
                world.power_on(machine);
            }
            world.set_cache_policy(policy);
        }
        for machine in founders..layout.machines {
            world.power_on(machine);
        }
        world
    }

    /// Changes the settings of all machines, from their next start on.
    pub fn set_cache_policy(&mut self, policy: Policy) {
        self.cache.layout.auto = Some(policy);
        for machine in 0..self.cache.layout.machines {
            let addresses =
                self.stores_on(machine).into_iter().map(|it| self.cache.layout.address(it));
            let stores = NodeStores {
                cache: "default".into(),
                zone: "".into(),
                ip: Some(self.cache.layout.address(machine).ip()),
                hostname: "".into(),
                ports: addresses.map(|address| address.port()).collect(),
                memory_mib: 1024,
                policy,
                has_bus: self.cache.layout.is_adoptable,
                keeps_replicas: false,
            };
            self.machines[machine].set_stores(stores);
        }
    }

    /// Changes the setting `persist` of all machines, from their next start on.
    pub fn set_cache_persist(&mut self, persist: Persist) {
        self.cache.layout.persist = persist;
    }

    /// Gives the stores of a cache in the mode `auto` new buses, from their next start on, as the
    /// setting `manual` does.
    pub fn add_buses(&mut self) {
        self.cache.layout.is_adoptable = true;
        self.cache.layout.auto.into_iter().for_each(|policy| self.set_cache_policy(policy));
        for store in &mut self.cache.stores {
            (store.nodes, store.nodes_cached) = Default::default();
        }
    }

    /// Whether the map assigns the slots.
    #[must_use]
    pub fn is_auto(&self) -> bool {
        self.shards().is_some_and(|view| !view.map.caches.is_empty())
            || !self.cache.layout.has_bus()
    }

    /// Number of a store on its node.
    pub(super) fn store_number(&self, store: usize) -> u8 {
        (store / self.cache.layout.machines + 1) as u8
    }

    /// The store with this name; `None` if its node has a new id since.
    #[must_use]
    pub fn store_named(&self, name: StoreName) -> Option<usize> {
        self.cache.stores.iter().position(|store| store.name == Some(name))
    }

    /// Name of the store that has opened a connection through the peer port.
    pub(super) fn dialing_store(&self, link: u64) -> Option<StoreName> {
        let link = self.cache.links.get(&link).filter(|link| link.port == Port::Peer)?;
        let End::Store(store) = link.ends[0] else { return None };
        self.cache.stores[store].name
    }

    /// A real node starts only this many stores. The world starts all of its layout, so it must
    /// keep further ones from the node.
    fn announced_stores(&mut self, machine: usize) -> usize {
        self.machines[machine].cluster_settings().shards.as_ref().map_or(0, |it| it.ports.len())
    }

    pub(crate) fn pass_orders(&mut self, machine: usize, host: &Host) {
        if self.cache.layout.auto.is_some() {
            self.cache.laws.note_moved_slots(&host.views.shards().map);
        }
        let announced = self.announced_stores(machine);
        for store in self.stores_on(machine).into_iter().take(announced) {
            while let Some(input) = host.stores.take(self.store_number(store)) {
                // A real store takes its mail from the host, which keeps only the newest order.
                if matches!(input, Input::Order(_)) {
                    self.process(store).mail.retain(|older| !matches!(older, Input::Order(_)));
                }
                self.mail(store, input);
            }
        }
    }

    /// Passes the request of an operator to a node, and ignores the reply.
    pub fn request_shards(&mut self, machine: usize, request: Request) {
        self.trace.line(self.now, format_args!("operator at {machine}: {request:?}"));
        if let Some(host) = self.machines[machine].host().cloned() {
            host.deliver_store_mail(
                self.machines[machine].now(self.now),
                1,
                ToNode::Request(request),
            );
            self.process_host_outputs(machine);
        }
    }

    /// Asks for a move of the slot of a random key to a random shard.
    pub fn move_any_key(&mut self, machine: usize) {
        let slot = key_slot(self.rng.below(KEYS as u64) as usize);
        let to =
            self.rng.below(self.shards().map_or(0, |view| view.map.shards.len() as u64).max(1));
        self.request_shards(machine, Request::Move { slots: (slot, slot), to: to as u16 });
    }

    /// Checks the keys of the primaries, after the last write.
    pub(super) fn check_primaries(&mut self, contents: &[Content]) {
        for (store, content) in contents.iter().enumerate() {
            if let Some(shard) =
                self.shard_of(store).filter(|_| self.shard_primary(store) == Some(store))
            {
                self.check_law(self.cache.laws.check_primary(store, shard.lineage, content));
            }
        }
    }

    pub(super) fn pass_to_node(&mut self, store: usize) {
        let machine = self.cache.stores[store].machine;
        let host = self.machines[machine].host().cloned().expect("a store runs beside its node");
        while let Some(mail) = self.process(store).to_node.pop_front() {
            let now = self.machines[machine].now(self.now);
            if usize::from(self.store_number(store)) <= self.announced_stores(machine) {
                host.deliver_store_mail(now, self.store_number(store), mail);
            }
        }
        self.process_host_outputs(machine);
    }

    /// The newest view of the shards that any running node has; `None` outside of the mode `auto`.
    #[must_use]
    pub fn shards(&self) -> Option<Arc<View>> {
        let views = (0..self.machines.len()).filter_map(|machine| self.shards_at(machine));
        self.cache.layout.auto.and(views.max_by_key(|view| view.map.version))
    }

    /// The view of one node; `None` if it does not run.
    #[must_use]
    pub fn shards_at(&self, machine: usize) -> Option<Arc<View>> {
        Some(self.machines[machine].host()?.views.shards())
    }

    /// The events about the shard of a store in the journal of its node, oldest first.
    #[must_use]
    pub fn shard_events(&self, store: usize) -> Option<Vec<journal::ShardEvent>> {
        let id = self.shards()?.map.shard_of(self.cache.stores[store].name?)?.0;
        let host = self.machines[self.cache.stores[store].machine].host()?;
        let events = host.events_of(&journal::Subject::Shard(id)).into_iter();
        let of_shard =
            |kind| if let journal::Kind::Shard(event) = kind { Some(*event) } else { None };
        Some(events.filter_map(|event| of_shard(event.kind)).collect())
    }

    /// Lag of the replicas of a store, and progress of its move. `None` if it does not run.
    #[must_use]
    pub fn shard_progress(&self, store: usize) -> Option<edge::ShardProgress> {
        Some(self.cache.stores[store].process.as_ref()?.host.shard_progress())
    }

    fn shard_of(&self, store: usize) -> Option<Arc<Shard>> {
        Some(self.shards()?.map.shard_of(self.cache.stores[store].name?)?.1.clone())
    }

    /// The primary of the shard that a store belongs to.
    #[must_use]
    pub fn shard_primary(&self, store: usize) -> Option<usize> {
        self.store_named(self.shard_of(store)?.primary?.store)
    }

    /// Whether all nodes run and have the same map, each primary has its lease, and each replica is
    /// in sync.
    pub(super) fn are_shards_settled(&self) -> bool {
        let Some(newest) = self.shards().filter(|view| !view.map.shards.is_empty()) else {
            return false;
        };
        let agrees = |view: Arc<View>| {
            view.map == newest.map && view.reports.is_empty() && !view.is_starting
        };
        let is_whole = |shard: &Arc<Shard>| {
            let primary = shard.primary.and_then(|primary| self.store_named(primary.store));
            primary.is_some_and(|primary| self.leased_stream(primary).is_some())
                && shard.replicas().all(|replica| shard.in_sync.contains(&replica))
                && shard.is_linearizable == (newest.map.policy(shard).acks == Acks::Durable)
        };
        (0..self.machines.len()).all(|machine| self.shards_at(machine).is_some_and(agrees))
            && newest.map.shards.values().all(is_whole)
            && newest.map.switches.open().is_none()
            && newest.map.moves.open.is_empty()
            && newest.map.goals.resizing.is_empty()
    }

    /// The stream of a store, if it has a lease now.
    fn leased_stream(&self, store: usize) -> Option<&str> {
        let probe = self.probe_store(store)?;
        let machine = &self.machines[self.cache.stores[store].machine];
        (self.now < machine.world_time(probe.lease?.1)).then_some(probe.stream)
    }

    /// Checks the laws of a store that leads.
    pub(super) fn check_lease(&mut self, store: usize) {
        let Some((epoch, _)) = self.probe_store(store).and_then(|probe| probe.lease) else {
            return;
        };
        if let Some(stream) = self.leased_stream(store) {
            let mut others = (0..self.cache.stores.len()).filter(|other| *other != store);
            let rival = others
                .find(|it| self.leased_stream(*it).is_some_and(|it| is_same_shard(it, stream)));
            self.check_law(
                rival.map_or(Ok(()), |it| Err(format!("one lease: stores {store} and {it}"))),
            );
        }
        if !self.cache.laws.epochs.insert(epoch) {
            return;
        }
        self.cache.laws.promotions.insert(store, self.now);
        self.cache.milestone = Some(Milestone::Promotion);
        let Some(shard) = self.shard_of(store) else { return };
        let primary = shard.primary.filter(|_| shard.epoch == epoch);
        let awaits_replicas = self.cache.layout.auto.is_some_and(|it| it.acks == Acks::Replica);
        // Only the first promotion rests on the damaged files.
        let is_truncated = self.cache.stores[store].damage.take() == Some(LogDamage::Truncated);
        let since = match primary.map(|primary| primary.cause) {
            Some(Cause::Failover) if is_truncated => None,
            Some(Cause::Handover) => Some(Instant::START),
            Some(Cause::Failover) if shard.is_linearizable => Some(Instant::START),
            Some(Cause::Failover) if awaits_replicas => Some(self.cache.laws.started[&store]),
            Some(Cause::First | Cause::Failover | Cause::Loss) | None => None,
        };
        self.trace.line(self.now, format_args!("s{store} leads epoch {epoch}: {primary:?}"));
        let host = &self.cache.stores[store].process.as_ref().expect("it leads").host;
        let has_floor = primary.is_some_and(|primary| primary.cause != Cause::Loss);
        let result = self.cache.laws.begin_epoch(
            (store, shard.lineage),
            &Content::of(host),
            (since, has_floor),
        );
        self.check_law(result);
    }

    /// A former replica that founds a new shard is not promoted: it has dropped its keys, which
    /// stay with their primary.
    pub(super) fn note_new_shard(&mut self, store: usize) {
        if self.process(store).host.probe().replication.is_replica
            || !self.cache.laws.received.contains_key(&store)
        {
            return;
        }
        let primary = self.shard_of(store).and_then(|shard| shard.primary);
        if primary
            .is_some_and(|it| it.cause == Cause::First && self.store_named(it.store) == Some(store))
        {
            self.cache.laws.received.remove(&store);
        }
    }

    /// Stops a machine as `SIGTERM` does. It stays off until `power_on`.
    pub fn stop_in_order(&mut self, machine: usize) {
        self.inject(machine, Fault::Leave);
        self.process_host_outputs(machine);
        self.run_until(LEAVE_TIME_MAX, |world| {
            world.machines[machine].host().is_none_or(|it| it.lifecycle.has_left())
        });
        self.stop_machine(machine, Fault::Stop);
    }

    /// The files of a store.
    #[must_use]
    pub fn store_directory(&self, store: usize) -> &SimDirectory {
        &self.cache.stores[store].directory
    }

    /// Deletes the files of a store that does not run.
    pub fn wipe_store(&mut self, store: usize) {
        self.cache.stores[store].directory = SimDirectory::new(self.rng.fork());
        self.cache.stores[store].damage = None;
        self.cache.laws.forget_files(store);
    }

    /// Makes the thread of a store stand still, while its node goes on.
    pub fn hang_store(&mut self, store: usize, duration: Duration) {
        self.hang(store, Thread::Store, duration);
    }

    /// Adds to the CPU time that a running store measures. Commands themselves take none in the
    /// simulator.
    pub fn add_cpu_time(&mut self, store: usize, time: Duration) {
        let used = &self.process(store).cpu_time;
        used.set(used.get() + time);
    }

    /// Whether each key has had an acknowledged write after this time, if the cache has clients.
    pub(crate) fn is_cache_written_since(&self, since: Instant) -> bool {
        self.cache.clients.is_empty() || self.cache.laws.all_keys_written_since(since)
    }

    /// Number of acknowledged writes that no running primary has.
    #[must_use]
    pub fn lost_cache_writes(&self) -> usize {
        let (_, lost) = self.cache.laws.count(&self.keys_of_primaries());
        lost
    }

    pub(super) fn keys_of_primaries(&self) -> Vec<Content> {
        (0..self.cache.stores.len())
            .filter(|store| self.shard_primary(*store) == Some(*store))
            .filter_map(|store| self.cache.stores[store].process.as_ref())
            .map(|process| Content::of(&process.host))
            .collect()
    }

    /// Number of error replies and lost connections of all clients so far.
    #[must_use]
    pub fn cache_errors(&self) -> usize {
        self.cache.clients.iter().map(|client| client.errors).sum()
    }
}
