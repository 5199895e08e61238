//! The store's part in a [`shards::Switch`] between its bus and the map. The keys stay in memory, and replicas continue
//! their stream.
//!
//! ```text
//!  Bus ─ adoption opens ─► Sealing ─ nodes file ─► Sealed ─ no reply waits ─► Map
//!   ▲                                                                          │
//!   └──────── nodes file ─ Reopening ◄─ adoption cancelled, or cache released ─┘
//! ```
//!
//! The nodes file decides where a restarted store begins: with a sealed bus, it serves nothing until its node has a current map.

use super::{
    Authority, ClusterBus, ClusterView,
    lease::LEASE_WAIT,
    shard::{ShardMember, run_of},
};
use crate::{
    Store,
    accounts::{AccountOperation, AccountReply, AccountRequest, STORE_ITSELF},
    pause::{Pause, PauseSource},
    role::Role,
    state::StoreState,
};
use base::{Instant, LogIndex, Now};
use edge::Password;
use shards::{BusMember, Consent, Mode, Order, Position, Report, StoreName, Switch, Veto};
use slots::{Bus, NodeDescription, NodeFlags, SlotSet};
use std::{mem, sync::Arc};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SwitchState {
    Bus,
    Sealing,
    Sealed,
    /// With the time at which the store has left its bus, if that was in this run.
    Map(Option<Instant>),
    Reopening {
        is_released: bool,
    },
}

/// A store that has a bus, whether or not it follows it.
pub(crate) struct Switcher {
    bus: Arc<ClusterBus>,
    name: StoreName,
    state: SwitchState,
    is_loaded: bool,
    /// Whether the store has obeyed the newest order.
    has_map: bool,
    /// The newest order of the node.
    order: Option<Order>,
    wants_report: bool,
    answer: Option<Answer>,
    login_check: Option<LoginCheck>,
}

/// The node's check of the password with which the store will log in to a primary after a release.
struct LoginCheck {
    switch: LogIndex,
    /// `None` until the node has replied.
    result: Option<Result<(), Veto>>,
}

struct Answer {
    switch: LogIndex,
    result: Result<Consent, Veto>,
    /// Position of the log that must be durable before the answer leaves.
    awaited: Option<u64>,
}

impl Switcher {
    pub fn new(bus: Arc<ClusterBus>, name: StoreName) -> Self {
        let state =
            if bus.read(Bus::sealed).is_some() { SwitchState::Map(None) } else { SwitchState::Bus };
        Self {
            bus,
            name,
            state,
            is_loaded: false,
            has_map: false,
            order: None,
            wants_report: true,
            answer: None,
            login_check: None,
        }
    }

    /// The bus, if the store follows it.
    pub fn open_bus(&self) -> Option<&Arc<ClusterBus>> {
        (self.state == SwitchState::Bus).then_some(&self.bus)
    }

    /// The open switch that this store has not answered yet.
    fn question(&self) -> Option<&Switch> {
        let order = self.order.as_ref().filter(|it| it.mode.is_some() && self.answer.is_none())?;
        order.view.map.switches.open().filter(|switch| switch.stores.contains(&self.name))
    }

    /// The answer for the reports of the store.
    pub fn answer(&self) -> Option<Box<(LogIndex, Result<Consent, Veto>)>> {
        let answer = self.answer.as_ref().filter(|answer| answer.awaited.is_none())?;
        Some(Box::new((answer.switch, answer.result.clone())))
    }

    /// Keeps an order. Returns whether its map and duty apply.
    pub fn take_order(&mut self, order: &Order, now: Instant) -> bool {
        let map = &order.view.map;
        self.answer.take_if(|it| map.switches.open().is_none_or(|open| open.id != it.switch));
        self.login_check.take_if(|it| map.switches.open().is_none_or(|open| open.id != it.switch));
        self.order = Some(order.clone());
        self.wants_report = true;
        let SwitchState::Map(since) = self.state else { return false };
        // The slot map of the bus is better than one that lacks the owners of some slots.
        let is_early = order.mode == Some(Mode::Auto)
            && !self.has_map
            && since.is_some_and(|since| now.since(since) < LEASE_WAIT)
            && map.shards.values().any(|shard| shard.primary.is_none());
        self.has_map = !is_early && !matches!(order.mode, Some(Mode::Manual | Mode::Adopting));
        self.has_map
    }

    /// Whether the bus has never been part of a cluster.
    fn is_unused(&self) -> bool {
        matches!(&self.bus.read(Bus::nodes)[..], [alone] if alone.slots.is_empty())
    }

    fn myself(&self) -> NodeDescription {
        let mut nodes = self.bus.read(Bus::nodes).into_iter();
        nodes.find(|node| node.flags.any(NodeFlags::MYSELF)).expect("a bus knows its store")
    }

    /// Checked before the bus is sealed, so that a hopeless adoption disturbs no client.
    fn check_bus(&self, switch: &Switch) -> Result<(), Veto> {
        let (nodes, info) = self.bus.read(|bus| (bus.nodes(), bus.info()));
        let members = nodes.len() as u32;
        let stores = switch.stores.len() as u32;
        if members != stores {
            return Err(Veto::OtherMembers { members, stores });
        }
        if !info.cluster_ok
            || nodes.iter().any(|node| node.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL))
        {
            return Err(Veto::Unhealthy);
        }
        let is_moving = nodes.iter().any(|it| !it.migrating.is_empty() || !it.importing.is_empty());
        if is_moving { Err(Veto::Migrating) } else { Ok(()) }
    }

    /// Begins to seal the bus for the open adoption, or vetoes it.
    fn prepare_adoption(&mut self, now: Now, version: LogIndex) {
        let Some(switch) = self.question() else { return };
        match self.check_bus(switch) {
            Ok(()) => self.seal(now, version),
            Err(veto) => {
                self.answer = Some(Answer { switch: version, result: Err(veto), awaited: Some(0) });
            }
        }
    }

    fn seal(&mut self, now: Now, version: LogIndex) {
        self.state = SwitchState::Sealing;
        self.bus.change(|bus| bus.seal(now, version.0));
    }

    /// The nodes file of a release that has followed the seal.
    fn released_file(&self) -> Option<slots::NodesFile> {
        let (id, sealed) = self.bus.read(|bus| (bus.id(), bus.sealed()));
        let releases = self.order.as_ref()?.view.map.switches.released.values();
        releases.filter(|it| Some(it.index.0) > sealed).find_map(|it| it.nodes_file(id))
    }
}

impl StoreState {
    pub fn switcher(&self) -> Option<&Switcher> {
        self.cluster.as_ref()?.switcher.as_deref()
    }

    pub(super) fn switcher_mut(&mut self) -> Option<&mut Switcher> {
        self.cluster.as_mut()?.switcher.as_deref_mut()
    }

    /// Called when the files are read. Keys with a position belong to the map, so a new bus must not claim their slots.
    pub fn choose_authority(&mut self, position: Option<Position>) {
        let now = self.now;
        let Some(switcher) = self.switcher_mut() else { return };
        switcher.is_loaded = true;
        if position.is_some() && switcher.state == SwitchState::Bus && switcher.is_unused() {
            switcher.bus.change(|bus| bus.seal(now, 0));
            self.follow_map(None);
        }
    }

    /// Keeps the slot map of the bus for redirects, but without its lease.
    fn follow_map(&mut self, since: Option<Instant>) {
        let member = self.cluster.as_mut().expect("only a cluster member switches");
        let switcher = member.switcher.as_mut().expect("only a store with a bus switches");
        switcher.state = SwitchState::Map(since);
        member.authority =
            Authority::Node(Box::new(ShardMember::new(switcher.name, &self.facts.run_id)));
        member.view = ClusterView::of_map(member.view.map.clone(), member.view.number);
        member.primary = None;
        member.lost_slots = SlotSet::default();
        self.role.cancel_pending();
    }

    pub fn check_switch_invariants(&self) {
        let Some(switcher) = self.switcher() else { return };
        let follows_map =
            matches!(switcher.state, SwitchState::Map(_) | SwitchState::Reopening { .. });
        assert_eq!(self.shard().is_some(), follows_map, "a store obeys either its bus or its node");
        if matches!(switcher.state, SwitchState::Sealed | SwitchState::Map(_)) {
            assert!(switcher.bus.read(Bus::sealed).is_some(), "a store leaves only a sealed bus");
        }
    }

    pub(super) fn note_seal(&mut self) {
        if let Some(switcher) = self.switcher_mut().filter(|it| it.state == SwitchState::Sealing) {
            switcher.state = SwitchState::Sealed;
            self.pauses.set(PauseSource::Handover, Some(Pause::WRITES), &mut self.keyspace);
        }
    }

    /// The report of a store that follows its bus, if one is due. It has no position, so it wins no election.
    pub(super) fn take_bus_report(&mut self) -> Option<Report> {
        let switcher = self.cluster.as_mut()?.switcher.as_mut()?;
        mem::take(&mut switcher.wants_report).then(|| Report {
            run: run_of(&self.facts.run_id),
            order: switcher.order.as_ref().map_or(0, |order| order.number),
            switch: switcher.answer(),
            ..Report::default()
        })
    }

    /// Asks the node to check the password for primaries, once for each release.
    fn begin_login_check(&mut self) {
        let Some(switcher) = self.switcher().filter(|it| it.login_check.is_none()) else { return };
        let Some(release) = switcher.question().filter(|it| !it.is_adoption) else { return };
        let Some((user, password)) = self.replication.login.clone() else { return };
        let check = LoginCheck { switch: release.id, result: None };
        if let Some(switcher) = self.switcher_mut() {
            switcher.login_check = Some(check);
        }
        self.accounts.ask_node(AccountRequest {
            client: STORE_ITSELF,
            // A failure must not count against the address of a client.
            address: "0.0.0.0:0".into(),
            operation: AccountOperation::Login { user, password: Password(password) },
            authorization: None,
        });
    }

    /// Records the node's reply about the password for primaries.
    pub fn end_login_check(&mut self, reply: &AccountReply) {
        let Some(check) = self.switcher_mut().and_then(|it| it.login_check.as_mut()) else {
            return;
        };
        check.result = Some(match reply {
            AccountReply::Right { .. } => Ok(()),
            AccountReply::Wrong => Err(Veto::NoLogin),
            AccountReply::Changed { .. } | AccountReply::Starting | AccountReply::Failed(_) => {
                Err(Veto::Silent)
            }
        });
    }

    fn consent(&self, switcher: &Switcher, switch: &Switch) -> Result<Consent, Veto> {
        let NodeDescription { id, mut address, hostname, primary, mut slots, .. } =
            switcher.myself();
        if switch.is_adoption && switcher.state == SwitchState::Map(None) {
            return Err(Veto::Restarted);
        } else if switch.is_adoption {
            switcher.check_bus(switch)?;
        } else if let Some(shard) = self.shard() {
            let rights = self.replication.user().and_then(|user| self.accounts.rights(user));
            if self.facts.login && !rights.is_some_and(|it| it.allow_reading_all_keys(b"psync")) {
                return Err(Veto::NoLogin);
            }
            if let Some(Err(veto)) = switcher.login_check.as_ref().and_then(|check| check.result) {
                return Err(veto);
            }
            let ip = |store: &StoreName| shard.topology.node(*store).address.ip;
            let refused = switch.stores.iter().filter_map(ip).find(|ip| !switcher.bus.allows(*ip));
            if let Some(ip) = refused {
                return Err(Veto::NotAllowed(ip));
            }
            address.ip = ip(&switcher.name);
            slots =
                shard.leading().and(shard.shard()).map(|(_, it)| it.slot_set()).unwrap_or_default();
        }
        let member = BusMember {
            id: id.to_bytes(),
            ip: address.ip,
            ports: (address.port, address.bus_port),
            hostname,
            primary: primary.map(slots::StoreId::to_bytes),
            slots: slots.ranges().collect(),
        };
        Ok(Consent { member, position: self.position() })
    }
}

impl Store {
    /// Whether the next step of a switch is due, as soon as no reply waits.
    pub(crate) fn awaits_quiet(&self) -> bool {
        let is_due = |it: &Switcher| {
            it.state == SwitchState::Sealed
                || matches!(it.state, SwitchState::Map(_))
                    && it.is_loaded
                    && it.question().is_some()
                    && it.login_check.as_ref().is_none_or(|check| check.result.is_some())
        };
        self.state.switcher().is_some_and(is_due)
            && !self.state.has_running_command()
            && self.state.cluster.as_ref().is_some_and(|member| !member.has_unconfirmed())
    }

    /// Takes the next step towards the mode of the last order. Called before the log of a turn is written.
    pub(crate) fn advance_switch(&mut self, holds_replies: bool) {
        let now = self.state.now;
        let is_empty = self.state.keyspace.is_empty();
        let is_quiet = !holds_replies && self.awaits_quiet();
        let Some(switcher) = self.state.switcher_mut().filter(|it| it.is_loaded) else { return };
        let Some(order) = &switcher.order else { return };
        let Some(mode) = order.mode else { return };
        let version = order.view.map.version;
        match (switcher.state, mode) {
            (SwitchState::Bus, Mode::Adopting) => switcher.prepare_adoption(now, version),
            // A new store joins a cache that is adopted already.
            (SwitchState::Bus, Mode::Auto | Mode::Releasing)
                if is_empty && switcher.is_unused() =>
            {
                switcher.seal(now, version);
            }
            (SwitchState::Sealed, _) if is_quiet => {
                let order = order.clone();
                self.leave_bus(order);
            }
            (SwitchState::Map(_), Mode::Manual | Mode::Adopting) => {
                let file = switcher.released_file();
                if mode == Mode::Manual || file.is_some() {
                    switcher.state = SwitchState::Reopening { is_released: file.is_some() };
                    switcher.bus.change(|bus| bus.reopen(now, file));
                }
            }
            _ => {}
        }
    }

    fn leave_bus(&mut self, order: Order) {
        self.state.follow_map(Some(self.state.now.instant));
        self.state.continue_bus_stream();
        self.obey_node(order);
        self.advance_switch(false);
    }

    pub(super) fn return_to_bus(&mut self, view: Arc<ClusterView>) {
        let Some(member) = &mut self.state.cluster else { return };
        let Some(switcher) = &mut member.switcher else { return };
        let SwitchState::Reopening { is_released } = switcher.state else { return };
        switcher.state = SwitchState::Bus;
        member.authority = Authority::Bus(switcher.bus.clone());
        member.view = view.clone();
        if is_released && view.map.primary.is_none() {
            member.lose_slots(&self.state.keyspace.foreign_slots());
        }
        self.state.keyspace.own_slots(&SlotSet::all());
        self.state.follow_consistency();
        self.state.replication.asked_offset = None;
        self.state.pauses.set(PauseSource::Lease, None, &mut self.state.keyspace);
        let pause = Pause { until: self.state.now.instant.after(LEASE_WAIT), only_writes: true };
        self.state.pauses.set(
            PauseSource::Handover,
            view.map.has_slots().then_some(pause),
            &mut self.state.keyspace,
        );
        let role = if view.map.primary.is_some() { Role::Waiting } else { Role::Primary };
        self.state.assign_role(role);
        if !is_released && self.state.switcher().is_some_and(Switcher::is_unused) {
            self.state.adopt_slots();
        }
        self.follow_slot_map(view);
    }

    /// Answers the open switch. Called after the log of a turn is written. `sync` makes it durable, and returns its end.
    pub(crate) fn answer_switch(&mut self, holds_replies: bool, sync: impl FnOnce() -> u64) {
        self.state.begin_login_check();
        let Some(switcher) = self.state.switcher() else { return };
        let Some(switch) = switcher.question() else { return };
        if holds_replies || !self.awaits_quiet() {
            return;
        }
        let result = self.state.consent(switcher, switch);
        let has_keys = result.as_ref().is_ok_and(|consent| consent.position.is_some());
        let end = if has_keys { sync() } else { 0 };
        let answer = Answer { switch: switch.id, result, awaited: Some(end) };
        if let Some(switcher) = self.state.switcher_mut() {
            switcher.answer = Some(answer);
        }
    }

    /// Reports the answer if the log is durable far enough.
    pub(crate) fn confirm_switch(&mut self, durable: u64) {
        let Some(switcher) = self.state.switcher_mut() else { return };
        let Some(answer) = &mut switcher.answer else { return };
        if answer.awaited.is_some_and(|end| end <= durable) {
            answer.awaited = None;
            switcher.wants_report = true;
            self.state.request_report();
        }
    }
}
