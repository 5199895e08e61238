//! [`InstanceHistory`] records the registrations of all clients and how they ended. For each list
//! that a client received, it decides whether the list must, may or must not contain an instance.
//! The relevant time is the span from the request of the list to its arrival.
//!
//! * A list must contain an instance that was registered before the request, unless its client
//!   deregistered it or disconnected before the list arrived. After `kill -9` of a single machine,
//!   this only applies if the registration was early enough for the warm-start snapshot. After a
//!   power loss, or any crash in a cluster, the instance must first be registered again.
//! * A list must not contain an instance that was never registered, or that ended too long ago. The
//!   time limit depends on how the instance ended, and on restarts and pauses of the host.
//! * A restarted machine may list an ended instance again as an orphan, if its warm-start snapshot
//!   is older than the end. If no running node knew about the end, all other machines may list the
//!   instance again, too. Neither applies after an outage that is longer than the hold time.
//! * While a machine is silent, a list must contain the live instances of the other side for the
//!   hold time. The module `preserved` says which ended ones it may contain, and `fallbacks` which
//!   ones it may contain for lack of others.

mod fallbacks;
mod preserved;

use super::{
    History,
    fault_periods::{CONVERGE_TIME, FaultPeriods, Span, instant_before, none_during},
};
use crate::{
    history::{ClientEvent, Event, Instance, InstanceEnd, ServiceList},
    world::{Endpoint, Lifetimes},
};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum time until a change is in the warm-start snapshot: write interval and disk time.
const WARM_START_TIME: Duration = Duration::from_secs(7);
/// Maximum time that an orphan is listed after a restart.
pub(crate) const ORPHAN_TIME: Duration = Duration::from_secs(18);
/// Maximum time to detect a closed connection.
const DISCONNECT_TIME: Duration = Duration::from_secs(3);
/// Maximum time to detect a client that disappeared without closing its connection: idle timeout,
/// an unanswered detection request, and a margin.
const SILENCE_TIME: Duration = Duration::from_secs(28);
/// Maximum time that an instance is listed after its last beat: removal timeout, a beat in transit,
/// margin.
const NO_BEATS_TIME: Duration = Duration::from_secs(34);
/// Maximum time until a change reaches the lists of another node, if both are healthy.
const SPREAD_TIME: Duration = Duration::from_secs(2);
/// Time by which a hold can seem shorter or longer than the hold time: the time to notice a
/// silence, or one interval between heartbeats and a margin.
const HOLD_MARGIN: Duration = Duration::from_secs(10);
/// Minimum time that a node lists the records of a node that has ended.
const UNREACHABLE_OWNER_TIME_MIN: Duration = Duration::from_secs(9);
/// Maximum time that a node lists the records of an unreachable node: the lifetime of an orphan and
/// one digest round.
const UNREACHABLE_OWNER_TIME_MAX: Duration = Duration::from_secs(18);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    RegisterSent,
    Registered,
    /// The instance may be missing from lists until it is registered again.
    Leaving,
    Ended(InstanceEnd),
}

/// Event of an instance, with its time and machine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InstanceEvent {
    at: Instant,
    machine: usize,
    change: Change,
}

/// A registration: machine, time of the request, time of the acknowledgement.
#[derive(Clone, Copy)]
struct Registration {
    machine: usize,
    requested: Instant,
    confirmed: Instant,
}

#[derive(Default)]
pub(crate) struct InstanceHistory {
    pub(crate) instances: BTreeMap<Instance, Vec<InstanceEvent>>,
    owners: BTreeMap<usize, Vec<Instance>>,
    /// Times at which a client died, lost its connection or was cut off. A node takes each
    /// address of an HTTP client for a provider of its own, so such a death names the address.
    losses: Vec<(Instant, usize, Option<String>)>,
    /// When the client of an instance was asked to use another node, and by which machine.
    moves: BTreeMap<Instance, Vec<(Instant, usize)>>,
    faults: FaultPeriods,
    lifetimes: Lifetimes,
    outages: BTreeMap<usize, Vec<Outage>>,
    pauses: BTreeMap<usize, Vec<(Instant, Duration)>>,
    /// Machines with a damaged warm-start snapshot. After a restart, the host writes a new
    /// snapshot.
    damaged_snapshots: BTreeSet<usize>,
    /// Services with persistent instances. Another checker covers them.
    persistent: BTreeSet<String>,
    pub(crate) lists: Vec<ObservedList>,
}

/// Time from a crash until the host is ready again.
struct Outage {
    from: Instant,
    /// Whether the next start could read the whole warm-start snapshot.
    snapshot_kept: bool,
    /// Time at which the host was ready again, if it was.
    ready: Option<Instant>,
}

/// A service list that was received or scanned.
#[derive(Clone)]
pub(crate) struct ObservedList {
    /// Client that received the list; `None` for a scan, in which the simulator reads the lists
    /// directly.
    client: Option<usize>,
    machine: usize,
    pub(crate) is_push: bool,
    from: Instant,
    pub(crate) to: Instant,
    pub(crate) list: ServiceList,
}

impl ObservedList {
    pub(crate) fn description(&self) -> String {
        let service = &self.list.service;
        match (self.client, self.is_push) {
            (None, _) => format!("a scan of {service} at m{}", self.machine),
            (Some(client), true) => {
                format!("a push of {service} from m{} to client {client}", self.machine)
            }
            (Some(client), false) => {
                format!("a list of {service} from m{} to client {client}", self.machine)
            }
        }
    }
}

impl InstanceHistory {
    pub(crate) fn read(history: &History) -> Self {
        let mut instances = Self { faults: FaultPeriods::read(history), ..Self::default() };
        for (at, event) in history {
            match event {
                Event::Client { client, machine, event } => {
                    instances.record(*at, (*client, *machine), event);
                }
                Event::ConnectionLost { client, machine } => {
                    instances.losses.push((*at, *client, None));
                    for instance in instances.owners.get(client).cloned().unwrap_or_default() {
                        instances.add(*at, *machine, &instance, Change::Leaving);
                    }
                }
                Event::AskedToMove { client, machine } => {
                    instances.asked_to_move(*at, *client, *machine)
                }
                Event::LinkChanged { from: Endpoint::Client(client), cut: true, .. } => {
                    instances.losses.push((*at, *client, None))
                }
                Event::Down { machine, data_kept } => instances.down(*at, *machine, *data_kept),
                Event::Ready { machine } => instances.ready(*at, *machine),
                Event::WarmStartDamaged { machine } => instances.snapshot_damaged(*machine),
                Event::ClockChanged { .. } | Event::Up { .. } => {}
                // The warm-start snapshot is part of the disk that was replaced.
                Event::DiskRestored { machine, .. } | Event::DiskReplaced { machine } => {
                    if let Some(outage) = instances.last_outage(*machine) {
                        outage.snapshot_kept = false;
                    }
                }
                Event::Scanned { machine, lists, .. } => {
                    for list in lists.iter().cloned() {
                        instances.lists.push(ObservedList {
                            client: None,
                            machine: *machine,
                            is_push: false,
                            from: *at,
                            to: *at,
                            list,
                        });
                    }
                }
                Event::Paused { machine, duration } => {
                    instances.pauses.entry(*machine).or_default().push((*at, *duration));
                }
                Event::Halted { .. }
                | Event::DiskFull { .. }
                | Event::DiskStalled { .. }
                | Event::PeerPortBlocked { .. }
                | Event::MembersChanged { .. }
                | Event::LinkChanged { .. }
                | Event::LinkReset { .. }
                | Event::LatencyChanged { .. }
                | Event::StatusChanged { .. }
                | Event::Audited { .. }
                | Event::Applied { .. } => {}
            }
        }
        let persistent = std::mem::take(&mut instances.persistent);
        instances.lists.retain(|observed| !persistent.contains(&observed.list.service));
        instances
    }

    pub(crate) fn with_lifetimes(self, lifetimes: Lifetimes) -> Self {
        Self { lifetimes, ..self }
    }

    fn hold_time_max(&self) -> Duration {
        self.lifetimes.hold_time + HOLD_MARGIN
    }

    fn asked_to_move(&mut self, at: Instant, client: usize, machine: usize) {
        for instance in self.owners.get(&client).into_iter().flatten() {
            self.moves.entry(instance.clone()).or_default().push((at, machine));
        }
    }

    fn down(&mut self, at: Instant, machine: usize, data_kept: bool) {
        let snapshot_kept = data_kept && !self.damaged_snapshots.contains(&machine);
        let outage = Outage { from: at, snapshot_kept, ready: None };
        self.outages.entry(machine).or_default().push(outage);
    }

    fn ready(&mut self, at: Instant, machine: usize) {
        self.damaged_snapshots.remove(&machine);
        if let Some(outage) = self.last_outage(machine) {
            outage.ready.get_or_insert(at);
        }
    }

    fn snapshot_damaged(&mut self, machine: usize) {
        self.damaged_snapshots.insert(machine);
        // The host of a machine that is down reads the damaged snapshot at its next start.
        if let Some(outage) = self.last_outage(machine).filter(|outage| outage.ready.is_none()) {
            outage.snapshot_kept = false;
        }
    }

    fn last_outage(&mut self, machine: usize) -> Option<&mut Outage> {
        self.outages.get_mut(&machine)?.last_mut()
    }

    fn add(&mut self, at: Instant, machine: usize, instance: &Instance, change: Change) {
        self.instances.entry(instance.clone()).or_default().push(InstanceEvent {
            at,
            machine,
            change,
        });
    }

    fn record(&mut self, at: Instant, (client, machine): (usize, usize), event: &ClientEvent) {
        match event {
            ClientEvent::RegisterSent(instance) => {
                let owned = self.owners.entry(client).or_default();
                if !owned.contains(instance) {
                    owned.push(instance.clone());
                }
                self.add(at, machine, instance, Change::RegisterSent);
            }
            ClientEvent::Registered(instance) => {
                self.add(at, machine, instance, Change::Registered)
            }
            ClientEvent::Leaving(instance) => self.add(at, machine, instance, Change::Leaving),
            ClientEvent::Ended(instance, end) => {
                if *end != InstanceEnd::Deregistered {
                    let address = (*end == InstanceEnd::NoBeats).then(|| instance.address.clone());
                    self.losses.push((at, client, address));
                }
                self.add(at, machine, instance, Change::Ended(*end))
            }
            ClientEvent::Listed(requested, list) => {
                let (client, list) = (Some(client), list.clone());
                self.lists.push(ObservedList {
                    client,
                    machine,
                    is_push: false,
                    from: *requested,
                    to: at,
                    list,
                });
            }
            ClientEvent::Pushed(list) => {
                let from = self.faults.oldest_push(at);
                let (client, list) = (Some(client), list.clone());
                self.lists.push(ObservedList {
                    client,
                    machine,
                    is_push: true,
                    from,
                    to: at,
                    list,
                });
            }
            ClientEvent::Persistent(instance, _) => {
                self.persistent.insert(instance.service.clone());
            }
            ClientEvent::ConfigSent { .. }
            | ClientEvent::ConfigReplied { .. }
            | ClientEvent::ListenSent { .. }
            | ClientEvent::ListenReplied { .. }
            | ClientEvent::Notified { .. }
            | ClientEvent::Disconnected
            | ClientEvent::Lock { .. }
            | ClientEvent::FencedWrite { .. }
            | ClientEvent::LevelRead(_)
            | ClientEvent::Contradiction(_) => {}
        }
    }

    /// Instances that this list must contain.
    pub(crate) fn required_in<'a>(
        &'a self,
        observed: &'a ObservedList,
    ) -> impl Iterator<Item = &'a Instance> {
        self.instances
            .iter()
            .filter(|(instance, _)| instance.service == observed.list.service)
            .filter(|(_, events)| self.must_contain(events, observed))
            .map(|(instance, _)| instance)
    }

    /// Each instance of this list's service, with its last change before the list arrived.
    fn last_changes<'a>(
        &'a self,
        observed: &'a ObservedList,
    ) -> impl Iterator<Item = (&'a Instance, Change)> {
        let all = self.instances.iter().filter(|(it, _)| it.service == observed.list.service);
        all.filter_map(|(instance, events)| {
            let last = events.iter().rfind(|event| event.at <= observed.to)?;
            Some((instance, last.change))
        })
    }

    /// Number of instances that this list would contain without faults and delays.
    pub(crate) fn registered_count(&self, observed: &ObservedList) -> usize {
        self.last_changes(observed).filter(|(_, last)| *last == Change::Registered).count()
    }

    /// Each instance that had ended when this list arrived.
    pub(crate) fn ended_before<'a>(
        &'a self,
        observed: &'a ObservedList,
    ) -> impl Iterator<Item = &'a Instance> {
        let ended = self.last_changes(observed).filter(|(_, it)| matches!(it, Change::Ended(_)));
        ended.map(|(instance, _)| instance)
    }

    fn must_contain(&self, events: &[InstanceEvent], observed: &ObservedList) -> bool {
        // Registrations since the instance was last deregistered or disconnected.
        let mut registered: Vec<Registration> = Vec::new();
        let mut pending: Option<(usize, Instant)> = None;
        for InstanceEvent { at, machine, change } in
            events.iter().filter(|event| event.at <= observed.to)
        {
            match change {
                Change::RegisterSent => pending = Some((*machine, *at)),
                Change::Registered => registered.extend(pending.map(|(machine, requested)| {
                    Registration { machine, requested, confirmed: *at }
                })),
                Change::Leaving | Change::Ended(_) => registered.clear(),
            }
        }
        // An HTTP client can move to the other side of a partition. Its instance then expires on
        // this side.
        let has_moved_away = registered.last().is_some_and(|latest| {
            let since =
                instant_before(observed.to, self.kept_time_min(latest.requested, observed.to));
            self.faults.were_disconnected(observed.machine, latest.machine, since, observed.to)
                && latest.machine != observed.machine
        });
        registered.iter().any(|registration| {
            if registration.machine == observed.machine {
                registration.confirmed <= observed.from
                    && !has_moved_away
                    && !self.may_be_lost(registration, observed.to)
            } else {
                self.is_surely_known(registration, observed)
            }
        })
    }

    /// Whether a crash before `until` may have removed this registration from the host.
    fn may_be_lost(&self, registration: &Registration, until: Instant) -> bool {
        let Registration { machine, requested, confirmed } = *registration;
        let between = |outage: &&Outage| requested <= outage.from && outage.from <= until;
        // In a cluster, a restarted node may list the instance only after it has asked its peers
        // whether the client has moved.
        let alone = !self.faults.is_cluster;
        self.outages.get(&machine).into_iter().flatten().filter(between).any(|outage| {
            let written =
                confirmed.after(WARM_START_TIME + self.pause_time(machine, confirmed, outage.from));
            let was_unwritable = self.was_unwritable(machine, confirmed, outage.from);
            !alone || !outage.snapshot_kept || written > outage.from || was_unwritable
        })
    }

    /// Whether a list from one machine must contain a registration that was made at another
    /// machine. Both machines must have been healthy for long enough to replicate the registration.
    /// After a later fault, the registration is required only for `kept_time_min`.
    fn is_surely_known(&self, registration: &Registration, observed: &ObservedList) -> bool {
        let Registration { machine, requested, confirmed } = *registration;
        let faults = self.faults.near(machine, observed.machine);
        let spread = confirmed.after(SPREAD_TIME);
        let healed = faults.iter().filter_map(|span| span.to);
        let candidates = healed.map(|end| end.after(CONVERGE_TIME)).chain([confirmed]);
        candidates.map(|known| known.max(spread)).any(|known| {
            let outages = |machine, from, to| {
                let spans: Vec<Span> = self.faults.outages_of(machine).collect();
                !none_during(&spans, from, to)
            };
            known <= observed.from
                && none_during(&faults, instant_before(known, CONVERGE_TIME), known)
                && !outages(machine, requested, known)
                && !outages(observed.machine, known, observed.to)
                && faults.iter().filter(|span| span.from > known).all(|span| {
                    observed.to < span.from.after(self.kept_time_min(known, observed.to))
                })
        })
    }

    /// Minimum time that a list keeps a live instance after a fault between these moments.
    fn kept_time_min(&self, from: Instant, to: Instant) -> Duration {
        if self.faults.all_ran(from, to) {
            self.lifetimes.hold_time - HOLD_MARGIN
        } else {
            UNREACHABLE_OWNER_TIME_MIN
        }
    }

    /// Whether the instance may be live or held, as far as the listing machine can know.
    pub(crate) fn may_be_in_all_lists(&self, instance: &Instance, observed: &ObservedList) -> bool {
        let events = &self.instances[instance];
        self.may_contain(events, observed)
            || self.may_be_held(events, observed)
            || self.may_seem_moved(instance, observed)
    }

    fn may_contain(&self, events: &[InstanceEvent], observed: &ObservedList) -> bool {
        let mut end: Option<(InstanceEvent, InstanceEnd)> = None;
        let mut known = false;
        for event in events.iter().filter(|event| event.at <= observed.to) {
            match event.change {
                Change::RegisterSent => (known, end) = (true, None),
                Change::Ended(how) => end = Some((*event, how)),
                Change::Registered | Change::Leaving => {}
            }
        }
        let Some((ended, how)) = end else { return known };
        let mut bound = match how {
            InstanceEnd::Deregistered => Duration::ZERO,
            InstanceEnd::Disconnected => DISCONNECT_TIME,
            InstanceEnd::Silent => SILENCE_TIME,
            InstanceEnd::NoBeats => NO_BEATS_TIME,
        };
        let machine = observed.machine;
        let first = events.first().map_or(ended.at, |event| event.at);
        if self.faults.any_client_cut(first, observed.from) {
            // A node that is cut off from the client considers it connected until the silence is
            // detected.
            bound = bound.max(SILENCE_TIME) + SILENCE_TIME;
        }
        let mut removed_at =
            ended.at.after(bound + self.pause_time(machine, ended.at, observed.from));
        if let Some(late) = self.late_registration(events, observed.to) {
            removed_at = removed_at.max(late.after(NO_BEATS_TIME));
        }
        if removed_at > observed.from || self.may_not_know_end(events, observed, removed_at, bound)
        {
            return true;
        }
        let removal = (ended.at, ended.at.after(bound));
        if how == InstanceEnd::NoBeats && self.may_be_orphan_of_restart(removal, observed) {
            return true;
        }
        let pause_end = self.faults.end_of_pause_that_outlived_all(removal);
        if pause_end.is_some_and(|end| observed.from < end.after(ORPHAN_TIME)) {
            return true;
        }
        // The machine's own warm-start snapshot may list the instance again for some time. If no
        // running node knew about the end, the snapshot of another machine may do the same.
        let may_be_orphan = |of: Option<usize>| {
            observed.from < self.listed_again_until(of, ended.at, removed_at, observed)
        };
        may_be_orphan(Some(machine))
            || (!self.faults.any_node_remembers(removal, observed.from) && may_be_orphan(None))
    }

    /// Whether a machine has restarted while an HTTP instance was timing out. Any machine may have
    /// been responsible for it, and the others then list it as an orphan (R8).
    fn may_be_orphan_of_restart(
        &self,
        (from, to): (Instant, Instant),
        list: &ObservedList,
    ) -> bool {
        let outages = self.outages.values().flatten();
        let mut restarts = outages.filter(|outage| (from..=to).contains(&outage.from));
        restarts
            .any(|outage| outage.ready.is_some_and(|ready| list.from < ready.after(ORPHAN_TIME)))
    }

    /// Time until which an ended instance may reappear in lists, because a machine restarted with a
    /// warm-start snapshot that still contains the instance. `of` selects that machine; `None`
    /// means any machine. Each restart can extend the time by `ORPHAN_TIME`.
    fn listed_again_until(
        &self,
        of: Option<usize>,
        ended: Instant,
        removed_at: Instant,
        observed: &ObservedList,
    ) -> Instant {
        let mut outages: Vec<(usize, &Outage, Instant)> = Vec::new();
        let is_wanted = |machine: &usize| of.is_none_or(|only| only == *machine);
        for (machine, all) in self.outages.iter().filter(|(machine, _)| is_wanted(machine)) {
            // A host that stops before it is ready leaves the snapshot unchanged. A host that is
            // never ready again lists nothing.
            let ready = |at: usize| all[at..].iter().find_map(|outage| outage.ready);
            let all = all.iter().enumerate();
            outages.extend(all.filter_map(|(at, outage)| Some((*machine, outage, ready(at)?))));
        }
        // After a longer outage, the snapshot yields only fallbacks.
        outages.retain(|(_, outage, ready)| {
            ready.since(outage.from) <= self.hold_time_max() + ORPHAN_TIME
        });
        outages.sort_by_key(|(_, outage, _)| outage.from);
        let mut until = removed_at;
        // A restart shortly before the end of the instance also counts. The instance stays listed
        // as an orphan if it ends before its client has registered it again.
        let matters = |ready: Instant| ready.after(ORPHAN_TIME) >= ended;
        for (machine, outage, ready) in outages.into_iter().filter(|(.., ready)| matters(*ready)) {
            let shown = until.after(WARM_START_TIME + self.pause_time(machine, ended, outage.from));
            let was_unwritable = self.was_unwritable(machine, ended, outage.from);
            if !outage.snapshot_kept || shown > outage.from || was_unwritable {
                let hidden =
                    ready.after(ORPHAN_TIME + self.pause_time(machine, ready, observed.from));
                until = until.max(hidden);
            }
        }
        until
    }

    /// Latest time at which an unacknowledged registration may have taken effect. A pause or a cut
    /// delays the request until the fault ends.
    fn late_registration(&self, events: &[InstanceEvent], until: Instant) -> Option<Instant> {
        let spans = unacknowledged(events, until).into_iter().flat_map(|(machine, requested)| {
            let cuts = self.faults.client_cuts();
            let spans: Vec<Span> = self.faults.of(machine).chain(cuts).collect();
            spans
                .into_iter()
                .filter(move |span| span.overlaps(requested, requested.after(SPREAD_TIME)))
        });
        spans.map(|span| span.to.unwrap_or(until)).max()
    }

    /// Whether the machine that returned the list may not have known yet that the instance had
    /// ended, although another node knew.
    fn may_not_know_end(
        &self,
        events: &[InstanceEvent],
        observed: &ObservedList,
        removed_at: Instant,
        bound: Duration,
    ) -> bool {
        let others: BTreeSet<usize> = events.iter().map(|event| event.machine).collect();
        others.into_iter().filter(|other| *other != observed.machine).any(|other| {
            if removed_at.after(SPREAD_TIME) > observed.from {
                return true;
            }
            let ended = instant_before(removed_at, bound);
            self.faults.near(other, observed.machine).iter().any(|span| {
                let matters = span.to.is_none_or(|end| end.after(CONVERGE_TIME) >= ended);
                // During the cut, the machine lists the records of the other node as orphans for
                // some time. After the cut, the other node must first send the change.
                let orphan = ended.max(span.from).after(UNREACHABLE_OWNER_TIME_MAX + bound);
                let informed = span.to.map(|end| end.after(ORPHAN_TIME.max(CONVERGE_TIME) + bound));
                // The list may have been built as late as `observed.to`.
                let again = |informed| span.to <= Some(observed.to) && observed.from < informed;
                matters
                    && span.from <= observed.from
                    && (observed.from < orphan || informed.is_some_and(again))
            })
        })
    }

    /// Total length of the host's pauses between these moments. A pause that overlaps counts in
    /// full.
    fn pause_time(&self, machine: usize, from: Instant, to: Instant) -> Duration {
        let pauses = self.pauses.get(&machine).into_iter().flatten();
        pauses
            .filter(|(at, duration)| *at <= to && at.after(*duration) >= from)
            .map(|(_, duration)| *duration)
            .sum()
    }

    /// Whether the disk could not store a new warm-start snapshot at some time between these
    /// moments.
    fn was_unwritable(&self, machine: usize, from: Instant, to: Instant) -> bool {
        let from = instant_before(from, WARM_START_TIME);
        self.faults.unwritable_disk(machine).any(|span| span.overlaps(from, to))
    }
}

/// For each machine, when the first registration was sent that it has not acknowledged by `until`.
fn unacknowledged(events: &[InstanceEvent], until: Instant) -> BTreeMap<usize, Instant> {
    let mut pending = BTreeMap::new();
    for InstanceEvent { at, machine, change } in events.iter().filter(|event| event.at <= until) {
        match change {
            Change::RegisterSent => {
                pending.entry(*machine).or_insert(*at);
            }
            Change::Registered => {
                pending.remove(machine);
            }
            Change::Leaving | Change::Ended(_) => {}
        }
    }
    pending
}
