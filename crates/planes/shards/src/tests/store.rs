//! A model of a store. It obeys orders as `store::cluster::shard` does, and a client writes to it
//! in every turn.

use super::{node::Clock, world::World};
use crate::{
    Acks, AssignedRole, DiskState, Epoch, KeyState, Leading, Lineage, Order, Position,
    ReplicaReport, Report, Run, StoreName, View,
};
use base::{Duration, Instant};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

/// One write. An epoch writes each offset only once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Write {
    pub epoch: Epoch,
    /// Length of the stream with this write.
    pub offset: u64,
}

/// The part of a store that outlives a run.
#[derive(Default)]
struct Keys {
    /// The stream that they belong to. `None` during a full sync.
    stream: Option<(Lineage, Epoch)>,
    writes: Vec<Write>,
    /// The writes that crashes have destroyed.
    lost: BTreeSet<Write>,
}

#[derive(Default)]
pub struct Store {
    keys: Keys,
    /// 0 while it is down.
    pub run: Run,
    clock: Clock,
    pub loads_until: Instant,
    pub hangs_until: Instant,
    pub disk: DiskState,
    /// As a replica, it receives the stream only at this interval.
    pub lag: Duration,
    received: Instant,
    pub inbox: Option<Order>,
    order: (u64, AssignedRole),
    view: Arc<View>,
    leading: Option<Leading>,
    refused: Option<Epoch>,
    is_loaded: bool,
    has_run: bool,
    is_online: bool,
    replicas: BTreeMap<StoreName, ReplicaReport>,
    /// Offset up to which its client has a reply.
    replied: u64,
    acknowledged: Option<Position>,
    wants_report: bool,
    last_report: Report,
}

impl Store {
    pub fn start(&mut self, run: Run, clock: Clock) {
        self.run = run;
        self.clock = clock;
        self.wants_report = true;
    }

    /// Ends the run. The files lack the last `lost` writes; with `usize::MAX` they are deleted.
    pub fn crash(&mut self, lost: usize) {
        let mut keys = mem::take(self).keys;
        keys.stream.take_if(|_| lost == usize::MAX);
        let kept = keys.stream.map_or(0, |_| keys.writes.len().saturating_sub(lost));
        keys.lost.extend(keys.writes.drain(kept..));
        self.keys = keys;
    }

    pub fn has(&self, write: Write) -> bool {
        self.keys.writes.get(write.offset as usize - 1) == Some(&write)
    }

    pub fn has_lost(&self, write: Write) -> bool {
        self.keys.lost.contains(&write)
    }

    /// Its lease, if its own clock allows it to acknowledge a write at this real time.
    pub fn lease(&self, now: Instant) -> Option<&Leading> {
        self.leading.as_ref().filter(|leading| self.clock.read(now) < leading.lease_end)
    }

    /// Whether it would acknowledge writes of this epoch if it had a lease.
    pub fn leads(&self, epoch: Epoch) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.epoch == epoch)
    }

    pub fn position(&self) -> Option<Position> {
        self.keys.stream.map(|(lineage, epoch)| Position { lineage, epoch, offset: self.end() })
    }

    fn end(&self) -> u64 {
        self.keys.writes.len() as u64
    }

    /// Takes the role of the last order. Returns the epoch that it has begun, if any.
    fn obey(&mut self) -> Option<(Lineage, Epoch)> {
        if let Some(Order { number, view, role, .. }) = self.inbox.take_if(|it| it.run == self.run)
        {
            self.is_online &= role == self.order.1;
            self.order = (number, role);
            self.view = view;
            self.wants_report = true;
        }
        let led = self.leading.take().map(|leading| leading.epoch);
        let AssignedRole::Lead(leading) = self.order.1.clone() else {
            self.replicas.clear();
            return None;
        };
        let Leading { lineage, epoch, start, .. } = leading;
        if led == Some(epoch) {
            self.leading = Some(leading);
            return None;
        }
        if !self.is_loaded || self.refused == Some(epoch) {
            return None;
        }
        let position = self.position().filter(|position| position.lineage == lineage);
        if start.is_some_and(|start| !position.is_some_and(|position| position.reaches(start))) {
            self.refused = Some(epoch);
            return None;
        }
        if position.is_none() {
            self.keys.lost.extend(self.keys.writes.drain(..));
        }
        self.replicas.clear();
        self.leading = Some(leading);
        self.has_run = true;
        self.replied = self.end();
        self.keys.stream = Some((lineage, epoch));
        self.acknowledged = position.or(self.position());
        self.keys.stream
    }

    fn write(&mut self, now: Instant) {
        let accepts =
            |it: &&Leading| !it.holds_writes && (it.acks == Acks::Primary || it.has_replica);
        if let Some(epoch) = self.lease(now).filter(accepts).map(|leading| leading.epoch) {
            self.keys.writes.push(Write { epoch, offset: self.end() + 1 });
        }
    }

    /// Replies to the writes that need not wait any longer. Returns the last one that has
    /// succeeded.
    fn reply(&mut self, now: Instant) -> Option<(Lineage, Acks, Write)> {
        let leading = self.lease(now).filter(|it| it.acks == Acks::Primary || it.has_replica);
        let Some(&Leading { lineage, epoch, acks, ref awaited, .. }) = leading else {
            self.replied = self.end();
            return None;
        };
        let offset = |store| self.replicas.get(store).map_or(0, |it| it.offset);
        let reached = match acks {
            Acks::Primary => self.end(),
            Acks::Replica | Acks::Durable => awaited.iter().map(offset).min().unwrap_or(0),
        };
        if reached <= self.replied {
            return None;
        }
        self.replied = reached;
        self.acknowledged = Some(Position { lineage, epoch, offset: reached });
        Some((lineage, acks, self.keys.writes[reached as usize - 1]))
    }

    fn admits(&self, replica: StoreName, epoch: Epoch) -> bool {
        self.leads(epoch)
            && self.view.map.shard_of(replica).is_some_and(|(_, shard)| shard.epoch == epoch)
    }

    /// Continues the stream of the primary if its own is a prefix of it. Otherwise a full sync
    /// takes one more turn.
    fn receive(&mut self, primary: &Self) {
        let is_prefix = self.keys.writes.last().is_none_or(|last| primary.has(*last));
        if self.keys.stream.is_some() && !is_prefix {
            self.keys.stream = None;
            return;
        }
        self.keys.writes.clone_from(&primary.keys.writes);
        self.keys.stream = primary.keys.stream;
        self.is_online = true;
        self.has_run = true;
    }

    fn take_report(&mut self) -> Option<Report> {
        let holds_writes = self.leading.as_ref().is_some_and(|leading| leading.holds_writes);
        if !self.wants_report && !holds_writes {
            return None;
        }
        let report = Report {
            switch: None,
            last_write: self.position().filter(|_| self.is_loaded),
            disk: self.disk,
            has_old_files: false,
            room: crate::DiskRoom::Ample,
            acknowledged: self.acknowledged,
            has_databases: false,
            run: self.run,
            order: self.order.0,
            key_state: match self.position() {
                _ if !self.is_loaded => KeyState::Loading,
                Some(position) if self.has_run => KeyState::Running(position),
                Some(position) => KeyState::Restarted(position),
                None => KeyState::Empty,
            },
            is_active: self.leading.is_some() || self.is_online,
            receives_keys: false,
            has_refused: matches!(&self.order.1, AssignedRole::Lead(it) if Some(it.epoch) == self.refused),
            is_final: holds_writes && self.replied == self.end(),
            runs_script: false,
            replicas: self.replicas.clone(),
            delay: Duration::ZERO,
            moved: None,
        };
        let is_due = mem::take(&mut self.wants_report) || report != self.last_report;
        self.last_report = report;
        is_due.then(|| self.last_report.clone())
    }
}

impl World {
    pub fn store(&mut self, name: StoreName) -> &mut Store {
        self.stores.get_mut(&name).expect("a store of the world")
    }

    fn is_responsive(&self, name: StoreName) -> bool {
        self.is_running(name.node) && self.stores[&name].hangs_until <= self.now
    }

    /// One turn of a store. Unless it only reads its order, it also replicates or writes.
    pub fn turn(&mut self, name: StoreName, only_obeys: bool) -> Option<Report> {
        if !self.is_responsive(name) {
            return None;
        }
        let (now, store) = (self.now, self.stores.get_mut(&name)?);
        if !store.is_loaded && store.loads_until <= now {
            store.is_loaded = true;
            store.wants_report = true;
        }
        let before = store.leading.clone();
        if let Some((lineage, epoch)) = store.obey() {
            self.laws.begin_epoch(name, store, lineage, epoch);
        }
        if store.leading != before {
            self.laws.check_lease(now, name, &self.stores);
        }
        if !only_obeys {
            self.replicate(name);
            self.store(name).write(now);
        }
        if let Some((lineage, acks, write)) = self.store(name).reply(now) {
            self.laws.acknowledge(lineage, acks, write, &self.stores);
        }
        self.store(name).take_report()
    }

    /// Confirms the stream of the last turn, and receives more.
    fn replicate(&mut self, name: StoreName) {
        let AssignedRole::Follow(source, epoch) = self.stores[&name].order.1 else { return };
        let is_linked = self.is_linked(name.node, source.node)
            && self.is_linked(source.node, name.node)
            && self.is_responsive(source);
        let (now, mut replica) = (self.now, mem::take(self.store(name)));
        let primary = self.store(source);
        if is_linked && replica.is_loaded && primary.admits(name, epoch) {
            if replica.is_online {
                let report = ReplicaReport { run: replica.run, offset: replica.end() };
                primary.replicas.insert(name, report);
            }
            if now.since(replica.received) >= replica.lag {
                replica.received = now;
                replica.receive(primary);
            }
        } else {
            replica.is_online = false;
        }
        *self.store(name) = replica;
        self.laws.check_replicas(&self.stores);
    }
}
