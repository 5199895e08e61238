//! The stores of this node: their reports, and their orders.

use crate::{
    AssignedRole, DiskRoom, DiskState, Effect, Epoch, KeyState, NodeStores, Notice, Order,
    PromotionEvent, Report, Shard, ShardId, Shards, StoreName, StoreSet, View,
    message::{Body, Claim},
    primary::Leadership,
    shards::TICK,
};
use base::{Duration, Instant, NodeId};
use std::{collections::BTreeMap, sync::Arc};

/// A store whose last report is older than this is hung.
pub(crate) const REPORT_AGE_MAX: Duration = Duration::from_millis(1500);

/// A store that has not reported for this long has failed to start, or is stuck.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// A replica that is out of sync, and receives nothing from a working primary for this long, is
/// cut off.
const DISCONNECTION_MAX: Duration = Duration::from_secs(30);

/// One run of a store.
#[derive(Debug, Default)]
pub(crate) struct LocalStore {
    report: Report,
    reported: Instant,
    /// Time since then in which it was asked to report. A pause of the whole node does not count.
    silence: Duration,
    /// Time since which it has been trying in vain to catch up with a working primary.
    disconnected_since: Option<Instant>,
    /// Its newest order.
    pub(crate) order: Option<Order>,
    /// Whether the store must report again, even if its order stays the same.
    needs_report: bool,
    /// Number of the first order that holds its writes, while they are held.
    held_from: Option<u64>,
    pub(crate) leadership: Option<Leadership>,
    /// Epochs that it has led. Each is released once the store has obeyed the order with this
    /// number.
    ended: Vec<(ShardId, Epoch, u64)>,
    /// The open question of each node, with the number of the order whose report answers it.
    questions: BTreeMap<NodeId, (ShardId, u64, u64)>,
}

impl LocalStore {
    fn next_order(&self) -> u64 {
        self.order.as_ref().map_or(1, |order| order.number + 1)
    }

    /// Asks for a sign of life.
    pub(crate) fn probe(&mut self) {
        self.needs_report = true;
        self.silence += TICK;
    }

    pub(crate) fn recent_report(&self) -> Option<&Report> {
        (self.silence <= REPORT_AGE_MAX).then_some(&self.report)
    }

    pub(crate) fn claim(&self, now: Instant, view: &View) -> Option<Claim> {
        let Leadership { shard, epoch, lease, .. } = self.leadership.as_ref()?;
        // Its replies wait for the disk, so it cannot hand over. Giving up the lease causes a
        // failover.
        let can_be_replaced =
            || view.map.shards.get(shard).is_some_and(|it| view.has_successor(it));
        if self.report.disk == DiskState::Hung && can_be_replaced() {
            return None;
        }
        let has_lease = lease.end().is_some_and(|end| now < end) && !self.report.has_refused;
        let claim = Claim { shard: *shard, epoch: *epoch, has_lease };
        (now.since(self.reported) <= REPORT_AGE_MAX).then_some(claim)
    }

    /// Begins or ends the leadership, as the map says.
    fn update_leadership(
        &mut self,
        now: Instant,
        name: StoreName,
        shard: Option<(ShardId, &Shard)>,
    ) {
        let is_mine = |it: crate::Primary| (it.store, it.run) == (name, self.report.run);
        let led = shard.filter(|(_, shard)| shard.primary.is_some_and(is_mine));
        let epoch = led.map(|(_, shard)| shard.epoch);
        if let Some(ended) = self.leadership.take_if(|it| Some(it.epoch) != epoch) {
            self.ended.push((ended.shard, ended.epoch, self.next_order()));
            self.needs_report = true;
            self.held_from = None;
        }
        if let Some((id, shard)) = led {
            self.leadership.get_or_insert_with(|| Leadership::new(now, id, shard.epoch));
        }
    }

    /// The role of a store that does not lead.
    fn replica_role(&self, name: StoreName, shard: &Shard) -> AssignedRole {
        match shard.primary {
            Some(primary) if primary.store != name => {
                AssignedRole::Follow(primary.store, shard.epoch)
            }
            // Until it has its votes, the old primary may acknowledge writes that wait for this
            // store.
            Some(_) => match self.order.as_ref().map(|order| &order.role) {
                Some(role @ AssignedRole::Follow(..)) if self.leadership.is_some() => role.clone(),
                Some(_) | None => AssignedRole::Wait,
            },
            None => AssignedRole::Wait,
        }
    }
}

impl Shards {
    fn name(&self, number: u8) -> StoreName {
        StoreName { node: self.me, number }
    }

    pub(crate) fn take_report(&mut self, number: u8, report: Report) {
        let now = self.now.instant;
        let name = self.name(number);
        if let Some((leader, (id, answer))) = self.leader.zip(report.switch.as_deref().cloned()) {
            self.send(leader, Body::Switch { id, store: number, answer: Box::new(answer) });
        }
        let had_databases = self.stores.get(&number).is_some_and(|it| it.report.has_databases);
        let wants_shards = self.settings.stores.as_ref().is_some_and(|it| !it.policy.is_single);
        if report.has_databases && !had_databases && wants_shards {
            self.effect(Effect::Notice(Notice::HasDatabases));
        }
        let store = self.stores.entry(number).or_default();
        if store.report.run != report.run {
            *store = LocalStore::default();
        }
        let answered = store.order.as_ref().filter(|order| order.number == report.order);
        if let Some(AssignedRole::Lead(leading)) = answered.map(|order| &order.role)
            && let (Some(leadership), Some((_, shard))) =
                (&mut store.leadership, self.map.shard_of(name))
        {
            leadership.observe(now, &self.view, shard, leading, &report);
        }
        let is_waiting =
            self.is_caught_up && answered.is_some_and(|order| order.role == AssignedRole::Wait);
        let finding = self.map.next_finding(name, &report).filter(|_| is_waiting);
        let Report { run, order: obeyed, key_state, .. } = report;
        store.report = report;
        store.reported = now;
        store.silence = Duration::ZERO;
        let released: Vec<_> = store.ended.extract_if(.., |(.., order)| *order <= obeyed).collect();
        let questions = std::mem::take(&mut store.questions).into_iter();
        let (answered, open): (BTreeMap<_, _>, _) =
            questions.partition(|(_, (.., order))| *order <= obeyed);
        store.questions = open;
        if let Some(command) = finding {
            self.propose(command);
        }
        for (node, (shard, round, _)) in answered {
            self.send(node, Body::Answer { shard, round, store: number, run, key_state });
        }
        for (shard, epoch, _) in released {
            self.send_to_voters(&Body::Release { shard, epoch });
        }
    }

    /// The stores as the settings describe them. But a cache keeps its single shard while one of
    /// them may have keys outside of database 0, which clients of a sharded cache cannot reach.
    pub(crate) fn announced_stores(&self) -> Option<NodeStores> {
        let mut own = self.settings.stores.clone()?;
        let may_be_sharded = |name: StoreName| {
            let report = self.stores.get(&name.number).map(|store| &store.report);
            report.is_some_and(|it| it.key_state != KeyState::Loading && !it.has_databases)
        };
        let is_single = self.map.caches.get(&own.cache).is_some_and(|policy| policy.is_single);
        own.policy.is_single |= is_single && !own.names(self.me).all(may_be_sharded);
        Some(own)
    }

    pub(crate) fn note_promotion_event(&mut self, number: u8, event: PromotionEvent) {
        let primary = self.name(number);
        if let Some((shard, _)) = self.map.shard_of(primary) {
            self.effect(Effect::Notice(Notice::AfterPromotion { shard, primary, event }));
        }
    }

    /// The last report will not do for an election: a replica may have received acknowledged writes
    /// since.
    pub(crate) fn ask_store(&mut self, number: u8, from: NodeId, shard: ShardId, round: u64) {
        if let Some(store) = self.stores.get_mut(&number) {
            store.questions.insert(from, (shard, round, store.next_order()));
            store.needs_report = true;
        }
    }

    pub(crate) fn hand_over(&mut self, shard: ShardId, epoch: Epoch, to: Option<StoreName>) {
        let mut leaderships = self.stores.values_mut().filter_map(|it| it.leadership.as_mut());
        // Without a leader, the writes would be held until there is one.
        if let Some(leadership) = leaderships.find(|it| (it.shard, it.epoch) == (shard, epoch))
            && self.leader.is_some()
        {
            leadership.hand_over(self.now.instant, to, false);
        }
    }

    /// The shards of this node's stores that need a new primary.
    pub(crate) fn failed_local_shards(&self) -> Vec<ShardId> {
        let failed = |(number, store): (&u8, &LocalStore)| {
            let name = self.name(*number);
            let id = *self.local_shards.get(number).filter(|_| self.is_caught_up)?;
            let shard = &self.map.shards[&id];
            let has_restarted =
                shard.primary.is_some_and(|it| it.store == name && it.run != store.report.run);
            (has_restarted || self.view.has_failed(id)).then_some(id)
        };
        self.stores.iter().filter_map(failed).collect()
    }

    pub(crate) fn direct_stores(&mut self) {
        let mut stores = std::mem::take(&mut self.stores);
        let mode = self.mode();
        for (number, store) in &mut stores {
            let role = self.role(self.name(*number), store);
            let since = store.disconnected_since.unwrap_or(self.now.instant);
            store.disconnected_since =
                self.is_disconnected(*number, &role, &store.report).then_some(since);
            let is_known = |order: &Order| {
                order.role == role && order.mode == mode && Arc::ptr_eq(&order.view, &self.view)
            };
            if !store.needs_report && store.order.as_ref().is_some_and(is_known) {
                continue;
            }
            let next = store.next_order();
            let holds_writes = matches!(&role, AssignedRole::Lead(leading) if leading.holds_writes);
            store.held_from = store.held_from.or(Some(next)).filter(|_| holds_writes);
            let order =
                Order { number: next, run: store.report.run, view: self.view.clone(), role, mode };
            self.effect(Effect::Order(*number, Box::new(order.clone())));
            store.order = Some(order);
            store.needs_report = false;
        }
        self.stores = stores;
    }

    fn is_disconnected(&self, number: u8, role: &AssignedRole, report: &Report) -> bool {
        let must_catch_up = |id: &ShardId| {
            !self.map.shards[id].is_listed(self.name(number)) && !self.view.has_failed(*id)
        };
        matches!(role, AssignedRole::Follow(..))
            && !report.is_active
            && !report.receives_keys
            && report.key_state != KeyState::Loading
            && self.local_shards.get(&number).is_some_and(must_catch_up)
    }

    /// Whether a replica cannot get in sync, because it does not reach its primary.
    pub(crate) fn is_cut_off(&self, number: u8) -> bool {
        let since = self.stores.get(&number).and_then(|store| store.disconnected_since);
        since.is_some_and(|since| self.now.instant.since(since) > DISCONNECTION_MAX)
    }

    fn role(&mut self, name: StoreName, store: &mut LocalStore) -> AssignedRole {
        let map = self.map.clone();
        let now = self.now;
        // With an old map, the store could follow a replaced primary, whose keys would then replace
        // newer ones.
        let id = self.local_shards.get(&name.number).filter(|_| self.is_caught_up);
        let shard = id.map(|id| (*id, &*map.shards[id]));
        store.update_leadership(now.instant, name, shard);
        let Some((_, shard)) = shard else { return AssignedRole::Wait };
        if let Some(leadership) = &mut store.leadership {
            let has_failed_disk = store.report.disk == DiskState::Failed && self.leader.is_some();
            if (self.is_stopping() || has_failed_disk) && self.view.has_successor(shard) {
                leadership.hand_over(now.instant, None, self.is_stopping());
            }
            let is_held = store.held_from.is_some_and(|first| first <= store.report.order);
            let last = Some(&store.report).filter(|report| is_held && report.is_final);
            if let Some(command) = leadership.propose(now, &self.view, shard, last) {
                self.propose(command);
            }
            if let Some(command) = leadership.end_move(now, &map, store.report.moved) {
                self.propose(command);
            }
            if let Some(leading) = leadership.leading(&map, shard, self.leader.is_some()) {
                return AssignedRole::Lead(leading);
            }
        } else if map.awaits_finding(name, &store.report) {
            return AssignedRole::Wait;
        }
        store.replica_role(name, shard)
    }

    /// Whether a stopping node must still wait for one of its primaries.
    pub(crate) fn has_handovers(&self) -> bool {
        let delays = |it: &Leadership| it.delays_stop(&self.view, &self.map.shards[&it.shard]);
        let is_busy = |store: &LocalStore| {
            !store.ended.is_empty() || store.leadership.as_ref().is_some_and(delays)
        };
        self.leader.is_some() && self.stores.values().any(is_busy)
    }

    /// The last report of a store. `None` before its first one.
    pub(crate) fn report_of(&self, number: u8) -> Option<&Report> {
        self.stores.get(&number).map(|store| &store.report)
    }

    /// See [`crate::NodeView::unfit`].
    pub(crate) fn is_unfit(&self, number: u8) -> bool {
        match self.stores.get(&number) {
            Some(store) => {
                store.silence > SILENCE_MAX
                    || matches!(store.report.disk, DiskState::Hung | DiskState::Failed)
                    || self.is_cut_off(number)
            }
            None => self.now.instant.since(self.started) > SILENCE_MAX,
        }
    }

    pub(crate) fn stores_short_of_room(&self) -> StoreSet {
        let short = self.stores.iter().filter(|(_, store)| store.report.room != DiskRoom::Ample);
        short.map(|(number, _)| *number).collect()
    }

    pub(crate) fn unfit_stores(&self) -> StoreSet {
        let own = self.settings.stores.iter().filter(|_| !self.is_manual());
        let numbers = own.flat_map(|own| own.names(self.me)).map(|store| store.number);
        numbers.filter(|number| self.is_unfit(*number)).collect()
    }
}
