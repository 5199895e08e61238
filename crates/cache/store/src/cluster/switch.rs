//! The store's part in a [`shards::Switch`] between its bus and the map. The keys stay in memory,
//! and replicas continue their stream.
//!
//! ```text
//!  Bus ─ adoption opens ─► Sealing ─ nodes file ─► Sealed ─ no reply waits ─► Map
//!   ▲                                                                          │
//!   └──────── nodes file ─ Reopening ◄─ adoption cancelled, or cache released ─┘
//! ```
//!
//! The nodes file decides where a restarted store begins: with a sealed bus, it serves nothing
//! until its node has a current map.

use super::{
    Cluster, ClusterBus, ClusterView, lease::LEASE_WAIT, manual::ManualMember, member::Authority,
    shard::ShardMember,
};
use crate::{
    Facts, Store,
    accounts::{AccountOperation, AccountReply, AccountRequest, Accounts, STORE_ITSELF},
    pause::{Pause, PauseSource},
    replication::Replication,
    role::{Assignment, RoleState},
    state::StoreState,
};
use base::{Instant, LogIndex, Now};
use edge::Password;
use shards::{BusMember, Consent, Mode, Order, Position, Report, Run, StoreName, Switch, Veto};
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
pub(super) struct Switcher {
    bus: Arc<ClusterBus>,
    name: StoreName,
    run: Run,
    state: SwitchState,
    is_loaded: bool,
    /// Whether the store has obeyed the newest order.
    has_map: bool,
    /// The newest order of the node.
    order: Option<Order>,
    wants_report: bool,
    answer: Option<SwitchReply>,
    login_check: Option<LoginCheck>,
}

/// The node's check of the password with which the store will log in to a primary after a release.
struct LoginCheck {
    switch: LogIndex,
    /// `None` until the node has replied.
    result: Option<Result<(), Veto>>,
}

struct SwitchReply {
    switch: LogIndex,
    result: Result<Consent, Veto>,
    /// Position of the log that must be durable before the answer leaves.
    awaited: Option<u64>,
}

impl Switcher {
    pub fn new(bus: Arc<ClusterBus>, name: StoreName, run: Run) -> Self {
        let state =
            if bus.read(Bus::sealed).is_some() { SwitchState::Map(None) } else { SwitchState::Bus };
        Self {
            bus,
            name,
            run,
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

    /// Keeps an order. Returns whether its map and role apply.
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
                self.answer =
                    Some(SwitchReply { switch: version, result: Err(veto), awaited: Some(0) });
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

    pub fn check_invariants(&self, obeys_node: bool) {
        let follows_map = matches!(self.state, SwitchState::Map(_) | SwitchState::Reopening { .. });
        assert_eq!(obeys_node, follows_map, "a store obeys either its bus or its node");
        if matches!(self.state, SwitchState::Sealed | SwitchState::Map(_)) {
            assert!(self.bus.read(Bus::sealed).is_some(), "a store leaves only a sealed bus");
        }
    }

    /// Asks the node to check the password for primaries, once for each release.
    fn begin_login_check(
        &mut self,
        facts: &Facts,
        replication: &Replication,
        accounts: &mut Accounts,
    ) {
        if self.login_check.is_some() {
            return;
        }
        let Some(release) = self.question().filter(|it| !it.is_adoption) else { return };
        let Some((user, password)) = replication.login.clone() else { return };
        let user = facts.account_of(&user).to_owned();
        self.login_check = Some(LoginCheck { switch: release.id, result: None });
        accounts.ask_node(AccountRequest {
            client: STORE_ITSELF,
            // A failure must not count against the address of a client.
            address: "0.0.0.0:0".into(),
            operation: AccountOperation::Login { user, password: Password(password) },
            authorization: None,
        });
    }

    /// Describes this store for a switch, or vetoes it. `may_replicate` says whether its user could
    /// follow a primary on the bus.
    fn consent(
        &self,
        switch: &Switch,
        shard: Option<&ShardMember>,
        role: &RoleState,
        may_replicate: bool,
    ) -> Result<BusMember, Veto> {
        let NodeDescription { id, mut address, hostname, primary, mut slots, .. } = self.myself();
        if switch.is_adoption && self.state == SwitchState::Map(None) {
            return Err(Veto::Restarted);
        } else if switch.is_adoption {
            self.check_bus(switch)?;
        } else if let Some(shard) = shard {
            if !may_replicate {
                return Err(Veto::NoLogin);
            }
            if let Some(Err(veto)) = self.login_check.as_ref().and_then(|check| check.result) {
                return Err(veto);
            }
            let ip = |store: &StoreName| shard.topology.node(*store).address.ip;
            let refused = switch.stores.iter().filter_map(ip).find(|ip| !self.bus.allows(*ip));
            if let Some(ip) = refused {
                return Err(Veto::NotAllowed(ip));
            }
            address.ip = ip(&self.name);
            slots =
                role.leading().and(shard.shard()).map(|(_, it)| it.slot_set()).unwrap_or_default();
        }
        Ok(BusMember {
            id: id.to_bytes(),
            ip: address.ip,
            ports: (address.port, address.bus_port),
            hostname,
            primary: primary.map(slots::StoreId::to_bytes),
            slots: slots.ranges().collect(),
        })
    }

    /// The report of a store that follows its bus, if one is due. It has no position, so it wins no
    /// election.
    pub fn take_report(&mut self) -> Option<Report> {
        mem::take(&mut self.wants_report).then(|| Report {
            run: self.run,
            order: self.order.as_ref().map_or(0, |order| order.number),
            switch: self.answer(),
            ..Report::default()
        })
    }
}

impl Cluster {
    /// Called when the files are read. Keys with a position belong to the map, so a new bus must
    /// not claim their slots.
    pub fn choose_authority(&mut self, position: Option<Position>, role: &mut RoleState, now: Now) {
        let Some(switcher) = self.switcher_mut() else { return };
        switcher.is_loaded = true;
        if position.is_some() && switcher.state == SwitchState::Bus && switcher.is_unused() {
            switcher.bus.change(|bus| bus.seal(now, 0));
            self.pass_to_node(None, role);
        }
    }

    /// Keeps the slot map of the bus for redirects, but without its lease.
    fn pass_to_node(&mut self, since: Option<Instant>, role: &mut RoleState) {
        let member = self.member.as_mut().expect("only a cluster member switches");
        let switcher = member.switcher.as_mut().expect("only a store with a bus switches");
        switcher.state = SwitchState::Map(since);
        member.authority = Authority::Node(Box::new(ShardMember::new(switcher.name, switcher.run)));
        member.view = ClusterView::of_map(member.view.map.clone(), member.view.number);
        role.cancel_pending();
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

    /// Reports the answer if the log is durable far enough.
    pub fn confirm_switch(&mut self, durable: u64) {
        let Some(switcher) = self.switcher_mut() else { return };
        let Some(answer) = &mut switcher.answer else { return };
        if answer.awaited.is_some_and(|end| end <= durable) {
            answer.awaited = None;
            switcher.wants_report = true;
            self.request_report();
        }
    }
}

impl Store {
    /// Stops writes, because the nodes file now has the seal.
    pub(super) fn note_seal(&mut self) {
        let StoreState { cluster, pauses, keyspace, .. } = &mut self.state;
        if let Some(switcher) = cluster.switcher_mut().filter(|it| it.state == SwitchState::Sealing)
        {
            switcher.state = SwitchState::Sealed;
            pauses.set(PauseSource::Handover, Some(Pause::WRITES), keyspace);
        }
    }

    /// Whether the next step of a switch is due, as soon as no reply waits.
    pub(crate) fn awaits_quiet(&self) -> bool {
        let is_due = |it: &Switcher| {
            it.state == SwitchState::Sealed
                || matches!(it.state, SwitchState::Map(_))
                    && it.is_loaded
                    && it.question().is_some()
                    && it.login_check.as_ref().is_none_or(|check| check.result.is_some())
        };
        self.state.cluster.switcher().is_some_and(is_due)
            && !self.state.has_running_command()
            && self.state.cluster.member().is_some_and(|member| !member.has_unconfirmed())
    }

    /// Takes the next step towards the mode of the last order. Called before the log of a turn is
    /// written.
    pub(crate) fn advance_switch(&mut self, holds_replies: bool) {
        let now = self.state.now;
        let is_empty = self.state.keyspace.is_empty();
        let is_quiet = !holds_replies && self.awaits_quiet();
        let Some(switcher) = self.state.cluster.switcher_mut().filter(|it| it.is_loaded) else {
            return;
        };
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
        let state = &mut self.state;
        state.cluster.pass_to_node(Some(state.now.instant), &mut state.role);
        state.flush_log();
        state.replication.convert_bus_stream();
        state.begin_at(None);
        state.lease_handler().expect("the node decides now").take_over_from_bus();
        self.obey_node(order);
        self.advance_switch(false);
    }

    pub(super) fn return_to_bus(&mut self, view: Arc<ClusterView>) {
        let Some(member) = &mut self.state.cluster.member else { return };
        let Some(switcher) = &mut member.switcher else { return };
        let SwitchState::Reopening { is_released } = switcher.state else { return };
        switcher.state = SwitchState::Bus;
        let mut manual = ManualMember::new(switcher.bus.clone());
        if is_released && view.map.primary.is_none() {
            manual.lose_slots(&self.state.keyspace.foreign_slots(), &view.map);
        }
        member.authority = Authority::Bus(Box::new(manual));
        member.view = view.clone();
        self.state.keyspace.own_slots(&SlotSet::all());
        self.state.cluster.apply_policy(&mut self.state.keyspace);
        self.state.replication.confirm_every_write(false);
        self.state.pauses.set(PauseSource::Lease, None, &mut self.state.keyspace);
        let pause = Pause { until: self.state.now.instant.after(LEASE_WAIT), only_writes: true };
        self.state.pauses.set(
            PauseSource::Handover,
            view.map.has_slots().then_some(pause),
            &mut self.state.keyspace,
        );
        let role =
            if view.map.primary.is_some() { Assignment::Waiting } else { Assignment::Primary };
        self.state.assign_role(role);
        if !is_released && self.state.cluster.switcher().is_some_and(Switcher::is_unused) {
            self.state.cluster.adopt_slots(&self.state.keyspace, self.state.now);
        }
        self.apply_slot_map(view);
    }

    /// Answers the open switch. Called after the log of a turn is written. `sync` makes it durable,
    /// and returns its end.
    pub(crate) fn answer_switch(&mut self, holds_replies: bool, sync: impl FnOnce() -> u64) {
        if let Some(switcher) = self.state.cluster.switcher_mut() {
            switcher.begin_login_check(
                &self.state.facts,
                &self.state.replication,
                &mut self.state.accounts,
            );
        }
        let Some(switcher) = self.state.cluster.switcher() else { return };
        let Some(switch) = switcher.question() else { return };
        if holds_replies || !self.awaits_quiet() {
            return;
        }
        let StoreState { cluster, role, replication, accounts, facts, .. } = &self.state;
        let rights = replication.user().and_then(|user| accounts.rights(facts.account_of(user)));
        let may_replicate =
            !facts.login || rights.is_some_and(|it| it.allow_reading_all_keys(b"psync"));
        let result = switcher
            .consent(switch, cluster.shard(), role, may_replicate)
            .map(|member| Consent { member, position: self.state.position() });
        let has_keys = result.as_ref().is_ok_and(|consent| consent.position.is_some());
        let end = if has_keys { sync() } else { 0 };
        let answer = SwitchReply { switch: switch.id, result, awaited: Some(end) };
        if let Some(switcher) = self.state.cluster.switcher_mut() {
            switcher.answer = Some(answer);
        }
    }
}
