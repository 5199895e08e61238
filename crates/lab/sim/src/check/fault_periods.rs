//! Periods in which machines may have different data, because a machine was down or paused, or the
//! network between machines was cut.

use super::{History, leaderships::Leaderships};
use crate::{history::Event, world::Endpoint};
use base::{Duration, Engine, Instant};
use std::collections::BTreeMap;

/// Maximum age of a pushed list on arrival, without network faults. It is the sum of the server's
/// longest delay before a push, one network latency and a margin.
const PUSH_AGE: Duration = Duration::from_secs(2);
/// Time from the end of a fault until two nodes have the same data again: reconnecting (at most 5 s
/// between attempts), then two rounds of digests and their deltas.
pub(crate) const CONVERGE_TIME: Duration = Duration::from_secs(12);

/// Time from the end of a fault until a follower that is linked to its leader has caught up.
const CATCH_UP_TIME: Duration = Duration::from_secs(3);

/// Time that a ZAB follower needs after its session has ended: reconnecting, an election, discovery
/// and synchronization.
const RESYNCHRONIZATION_TIME: Duration = Duration::from_secs(3);

/// Time for a phase of Multi-Paxos on slow disks and links.
const PAXOS_PHASE_TIME: Duration = Duration::from_millis(500);

/// One-way latency from which a link counts as slow. A linearizable read must be confirmed within
/// 500 ms, and needs up to four messages in sequence: to the leader, to a quorum, and both replies.
const SLOW: Duration = Duration::from_millis(125);

/// One-way latency from which a link counts as interrupted, because messages queue up on it.
const BACKLOG: Duration = Duration::from_secs(2);

/// Messages in sequence until a reset link delivers again: those of the handshake, and the first
/// one after it.
const RECONNECT_MESSAGES: u32 = 6;

/// One-way latency from which reconnecting and then confirming a read can take more than 500 ms.
const SLOW_TO_RECONNECT: Duration = Duration::from_millis(50);

/// A span of time; `to` is `None` if it has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) from: Instant,
    pub(crate) to: Option<Instant>,
}

impl Span {
    pub(crate) fn overlaps(&self, from: Instant, to: Instant) -> bool {
        self.from <= to && self.to.is_none_or(|end| end >= from)
    }
}

#[derive(Default)]
pub(crate) struct FaultPeriods {
    /// Whether the run has more than one machine.
    pub(crate) is_cluster: bool,
    /// Times from a crash until the host is ready.
    outages: BTreeMap<usize, Vec<Span>>,
    /// Times from a crash until the host starts.
    off: BTreeMap<usize, Vec<Span>>,
    pauses: BTreeMap<usize, Vec<Span>>,
    /// Times at which a machine lost its power, so that it closed no connection.
    power_losses: Vec<Instant>,
    cuts: BTreeMap<(usize, usize), Vec<Span>>,
    /// Times after a reset of a machine's link, if that ends a ZAB session or the link is slow to
    /// reconnect.
    resynchronizations: BTreeMap<usize, Vec<Span>>,
    /// Times with a latency of `SLOW` or more.
    slow: BTreeMap<(usize, usize), Vec<Span>>,
    /// Times with a latency of `BACKLOG` or more, until the last of those messages has arrived.
    backlogs: BTreeMap<(usize, usize), Vec<Span>>,
    latencies: BTreeMap<(usize, usize), Duration>,
    /// Times in which a disk was full or stalled.
    unwritable: BTreeMap<usize, Vec<Span>>,
    /// Times in which a machine knew no leader.
    leaderless: BTreeMap<usize, Vec<Span>>,
    /// Cuts between clients and machines.
    client_cuts: Vec<Span>,
    open_client_cuts: usize,
    leaderships: Leaderships,
    reconfigurations: Vec<Span>,
}

impl FaultPeriods {
    pub(crate) fn read(history: &History) -> Self {
        let mut faults = Self { leaderships: Leaderships::read(history), ..Self::default() };
        for (at, event) in history {
            match event {
                Event::Up { machine } => {
                    faults.is_cluster |= *machine > 0;
                    if let Some(last) = faults.off.get_mut(machine).and_then(|o| o.last_mut()) {
                        last.to = Some(*at);
                    }
                }
                Event::Down { machine, data_kept } => {
                    faults.power_losses.extend((!data_kept).then_some(*at));
                    faults.off.entry(*machine).or_default().push(Span { from: *at, to: None });
                    let spans = faults.outages.entry(*machine).or_default();
                    if spans.last().is_none_or(|last| last.to.is_some()) {
                        spans.push(Span { from: *at, to: None });
                    }
                }
                Event::Ready { machine } => {
                    let spans = faults.outages.entry(*machine).or_default();
                    match spans.last_mut() {
                        Some(last) => last.to = last.to.or(Some(*at)),
                        // The first start of the machine: it was unavailable before.
                        None => spans.push(Span { from: Instant::START, to: Some(*at) }),
                    }
                }
                Event::Paused { machine, duration } => faults.pause(*at, *machine, *duration),
                Event::DiskFull { machine, full } => faults.set_disk_full(*at, *machine, *full),
                Event::StatusChanged { machine, status } => {
                    faults.leader_known(*at, *machine, status.leader.is_some());
                }
                Event::LinkChanged { from, to, cut } => faults.cut(*at, *from, *to, *cut),
                Event::LinkReset { from, to, engine, latency } => {
                    faults.reset(*at, [*from, *to], *engine, *latency)
                }
                Event::LatencyChanged { from, to, max } => {
                    faults.set_latency(*at, *from, *to, *max)
                }
                Event::MembersChanged { engine: Engine::Paxos, .. } => {
                    let from = instant_before(*at, PAXOS_PHASE_TIME);
                    let to = Some(at.after(PAXOS_PHASE_TIME));
                    faults.reconfigurations.push(Span { from, to });
                }
                Event::Client { .. }
                | Event::ConnectionLost { .. }
                | Event::AskedToMove { .. }
                | Event::ClockChanged { .. }
                | Event::DiskRestored { .. }
                | Event::Scanned { .. }
                | Event::WarmStartDamaged { .. }
                | Event::DiskReplaced { .. }
                | Event::Audited { .. }
                | Event::DiskStalled { .. }
                | Event::PeerPortBlocked { .. }
                | Event::MembersChanged { engine: Engine::Raft | Engine::Zab, .. }
                | Event::Applied { .. }
                | Event::Halted { .. } => {}
            }
        }
        faults.add_gray_failures(history);
        faults
    }

    fn reset(&mut self, at: Instant, ends: [usize; 2], engine: Engine, latency: Duration) {
        let time = match engine {
            Engine::Zab => RESYNCHRONIZATION_TIME,
            Engine::Raft | Engine::Paxos if latency >= SLOW_TO_RECONNECT => {
                latency * RECONNECT_MESSAGES
            }
            Engine::Raft | Engine::Paxos => return,
        };
        let span = Span { from: at, to: Some(at.after(time)) };
        for machine in ends {
            self.resynchronizations.entry(machine).or_default().push(span);
        }
    }

    fn set_latency(&mut self, at: Instant, from: usize, to: usize, max: Duration) {
        let spans = self.slow.entry((from, to)).or_default();
        if let Some(last) = spans.last_mut() {
            last.to = last.to.or(Some(at));
        }
        if max >= SLOW {
            spans.push(Span { from: at, to: None });
        }
        let backlogs = self.backlogs.entry((from, to)).or_default();
        let former = self.latencies.insert((from, to), max).unwrap_or_default();
        if let Some(open) = backlogs.last_mut().filter(|last| last.to.is_none()) {
            open.to = Some(at.after(former));
        }
        if max >= BACKLOG {
            backlogs.push(Span { from: at, to: None });
        }
    }

    /// Cuts and backlogs of the directions that `wanted` selects.
    fn interruptions(&self, wanted: impl Fn(usize, usize) -> bool) -> impl Iterator<Item = Span> {
        let directions = self.cuts.iter().chain(&self.backlogs);
        let chosen = directions.filter(move |((from, to), _)| wanted(*from, *to));
        chosen.flat_map(|(_, spans)| spans.iter().copied())
    }

    /// Adds the faults whose duration is known in advance. They come last, because `read` expects
    /// an open span at the end of its list.
    fn add_gray_failures(&mut self, history: &History) {
        for (at, event) in history {
            let span = |duration: &Duration| Span { from: *at, to: Some(at.after(*duration)) };
            if let Event::DiskStalled { machine, duration } = event {
                self.unwritable.entry(*machine).or_default().push(span(duration));
            } else if let Event::PeerPortBlocked { machine, duration } = event {
                for other in self.outages.keys().filter(|other| *other != machine) {
                    self.cuts.entry((*other, *machine)).or_default().push(span(duration));
                }
            }
        }
    }

    fn set_disk_full(&mut self, at: Instant, machine: usize, full: bool) {
        let spans = self.unwritable.entry(machine).or_default();
        match spans.last_mut().filter(|last| last.to.is_none()) {
            Some(open) if !full => open.to = Some(at),
            None if full => spans.push(Span { from: at, to: None }),
            Some(_) | None => {}
        }
    }

    fn leader_known(&mut self, at: Instant, machine: usize, known: bool) {
        let spans = self.leaderless.entry(machine).or_default();
        match spans.last_mut().filter(|last| last.to.is_none()) {
            Some(open) if known => open.to = Some(at),
            None if !known => spans.push(Span { from: at, to: None }),
            Some(_) | None => {}
        }
    }

    fn cut(&mut self, at: Instant, from: Endpoint, to: Endpoint, cut: bool) {
        let (Endpoint::Machine(from), Endpoint::Machine(to)) = (from, to) else {
            match (cut, self.open_client_cuts) {
                (true, 0) => self.client_cuts.push(Span { from: at, to: None }),
                (false, 1) => self.client_cuts.last_mut().expect("it is open").to = Some(at),
                (true | false, _) => {}
            }
            if cut {
                self.open_client_cuts += 1;
            } else {
                self.open_client_cuts -= 1;
            }
            return;
        };
        let spans = self.cuts.entry((from, to)).or_default();
        if cut {
            spans.push(Span { from: at, to: None });
        } else if let Some(last) = spans.last_mut() {
            last.to = Some(at);
        }
    }

    /// Times in which this machine was down or paused.
    pub(crate) fn of(&self, machine: usize) -> impl Iterator<Item = Span> {
        let outages = self.outages.get(&machine).into_iter().flatten();
        outages.chain(self.pauses.get(&machine).into_iter().flatten()).copied()
    }

    pub(crate) fn outages_of(&self, machine: usize) -> impl Iterator<Item = Span> {
        self.outages.get(&machine).into_iter().flatten().copied()
    }

    /// Outages and pauses of `a` and `b`, and all cuts between either of them and any machine. Cuts
    /// to a third machine count, because that machine may be responsible for HTTP clients of `a` or
    /// `b`.
    pub(crate) fn near(&self, a: usize, b: usize) -> Vec<Span> {
        self.around(a).into_iter().chain(self.around(b)).collect()
    }

    /// Faults of two machines and of the network between them.
    pub(crate) fn between(&self, a: usize, b: usize) -> Vec<Span> {
        let cuts = self.interruptions(|from, to| [(a, b), (b, a)].contains(&(from, to)));
        self.of(a).chain(self.of(b)).chain(cuts).collect()
    }

    /// Whether this machine belonged to a working quorum from shortly before `from` until `to`.
    /// Faults elsewhere in the cluster are then no excuse for it.
    pub(crate) fn has_quorum(&self, machine: usize, from: Instant, to: Instant) -> bool {
        let since = instant_before(from, CATCH_UP_TIME);
        self.leaderships.has_quorum(machine, (since, to), |follower, leader| {
            let mut faults = self.between(follower, leader);
            for end in [follower, leader] {
                faults.extend(self.unwritable_disk(end));
                faults.extend(self.resynchronizations(end));
            }
            let slow = [(follower, leader), (leader, follower)].map(|link| self.slow.get(&link));
            faults.extend(slow.into_iter().flatten().flatten());
            none_during(&faults, since, to)
        })
    }

    /// Faults that keep this machine out of date: its outages and pauses, and cuts between it and
    /// any other machine.
    pub(crate) fn around(&self, machine: usize) -> Vec<Span> {
        if !self.is_cluster {
            return Vec::new();
        }
        self.of(machine).chain(self.interruptions(|a, b| [a, b].contains(&machine))).collect()
    }

    /// Outages, pauses and full disks of all machines, and all cuts between machines.
    pub(crate) fn all(&self) -> Vec<Span> {
        if !self.is_cluster {
            return Vec::new();
        }
        let spans = self.outages.values().chain(self.pauses.values());
        let spans = spans.chain(self.unwritable.values()).flatten().copied();
        spans.chain(self.interruptions(|_, _| true)).collect()
    }

    /// Times in which one machine may have been silent for another. The end of a process is no
    /// silence if all other machines could see its connections close.
    pub(crate) fn silences(&self) -> Vec<Span> {
        if !self.is_cluster {
            return Vec::new();
        }
        let spans = self.pauses.values().chain(self.slow.values()).flatten().copied();
        let mut silences: Vec<Span> = spans.chain(self.interruptions(|_, _| true)).collect();
        let outages: Vec<Span> = self.outages.values().flatten().copied().collect();
        let faults = [&silences[..], &outages].concat();
        // Before its first start, a machine has no instances that a silence could hide.
        let ends = outages.into_iter().filter(|outage| outage.from > Instant::START);
        silences.extend(ends.filter(|outage| {
            let since = instant_before(outage.from, CONVERGE_TIME);
            let recent =
                faults.iter().filter(|span| span.overlaps(since, outage.to.unwrap_or(outage.from)));
            self.power_losses.contains(&outage.from) || recent.count() > 1
        }));
        silences
    }

    /// Whether no machine was down between these moments.
    pub(crate) fn all_ran(&self, from: Instant, to: Instant) -> bool {
        self.outages.values().all(|spans| none_during(spans, from, to))
    }

    /// Faults that may keep this machine from showing committed writes. Full disks of other
    /// machines do not count, because a machine needs only its own disk to apply a committed entry.
    pub(crate) fn delaying_reads(&self, machine: usize) -> Vec<Span> {
        if !self.is_cluster {
            return Vec::new();
        }
        let spans = self.outages.values().chain(self.pauses.values()).flatten().copied();
        spans.chain(self.interruptions(|_, _| true)).chain(self.unwritable_disk(machine)).collect()
    }

    /// Times in which this machine may have been opening a new ZAB session, or reconnecting slowly.
    pub(crate) fn resynchronizations(&self, machine: usize) -> &[Span] {
        self.resynchronizations.get(&machine).map_or(&[], Vec::as_slice)
    }

    /// Times in which a Multi-Paxos leader confirmed no read, because it had a change of the
    /// members accepted and then repeated phase 1.
    pub(crate) fn reconfigurations(&self) -> &[Span] {
        &self.reconfigurations
    }

    /// Times in which this machine could not store entries, and so applied none.
    pub(crate) fn unwritable_disk(&self, machine: usize) -> impl Iterator<Item = Span> {
        self.unwritable.get(&machine).into_iter().flatten().copied()
    }

    /// Times in which this machine knew no leader, soon after a disk was full. A leader with a full
    /// disk transfers its leadership, and there is no leader until the transfer ends.
    pub(crate) fn handovers(&self, machine: usize) -> Vec<Span> {
        let after_full_disk = |leaderless: &&Span| {
            let since = instant_before(leaderless.from, CONVERGE_TIME);
            self.unwritable.values().flatten().any(|full| full.overlaps(since, leaderless.from))
        };
        let leaderless = self.leaderless.get(&machine).into_iter().flatten();
        leaderless.filter(after_full_disk).map(|span| self.until_first_commit(*span)).collect()
    }

    /// Extends an election that ends while a majority of the disks is stalled. The new leader
    /// confirms no read before it has committed an entry.
    fn until_first_commit(&self, election: Span) -> Span {
        let Some(end) = election.to else { return election };
        let stalled = self.unwritable.values().filter(|spans| !none_during(spans, end, end));
        if stalled.count() * 2 <= self.outages.len().max(2) {
            return election;
        }
        Span { to: Some(end.after(CATCH_UP_TIME)), ..election }
    }

    /// Whether, at the time `until`, some machine still knew about a change and could send it to
    /// the others. A machine with a recent fault does not count. `change` is the time span in which
    /// the change was made.
    pub(crate) fn any_node_remembers(&self, change: (Instant, Instant), until: Instant) -> bool {
        let lately = instant_before(until, CONVERGE_TIME);
        let is_connected = |machine: usize| none_during(&self.around(machine), lately, until);
        self.outages
            .keys()
            .any(|machine| self.remembers(*machine, change, until) && is_connected(*machine))
    }

    /// End of the latest pause in which a machine missed `change`, and at whose end no other
    /// machine remembered the change (see [`Self::remembers`]). The resumed machine then spreads
    /// its outdated records, and no machine can correct them.
    pub(crate) fn end_of_pause_that_outlived_all(
        &self,
        change: (Instant, Instant),
    ) -> Option<Instant> {
        if !self.is_cluster {
            return None;
        }
        let ends = self.pauses.keys().filter_map(|machine| {
            let end = self.pause_end(*machine, change)?;
            let mut others = self.outages.keys().filter(|other| *other != machine);
            (!others.any(|other| self.remembers(*other, change, end))).then_some(end)
        });
        ends.max()
    }

    /// Whether `machine` still knew about a change at the time `until`. `change` is the time span
    /// in which the change was made. A restart erases this knowledge. A machine that was paused
    /// during the change knows about it only if a peer could send the change after the pause.
    fn remembers(&self, machine: usize, change: (Instant, Instant), until: Instant) -> bool {
        let informed =
            self.pause_end(machine, change).map_or(change.0, |end| end.after(CONVERGE_TIME));
        let could_inform = |(other, outages): (&usize, &Vec<Span>)| {
            self.pause_end(*other, change).is_none() && none_during(outages, change.0, informed)
        };
        informed <= until
            && none_during(&self.outages[&machine], change.0, until)
            && self.outages.iter().any(could_inform)
    }

    /// A pause that begins during another one prolongs it: the machine runs nothing between them.
    fn pause(&mut self, at: Instant, machine: usize, duration: Duration) {
        let (spans, to) = (self.pauses.entry(machine).or_default(), Some(at.after(duration)));
        match spans.last_mut().filter(|last| last.to > Some(at)) {
            Some(last) => last.to = last.to.max(to),
            None => spans.push(Span { from: at, to }),
        }
    }

    /// End of this machine's last pause that overlaps the span from `from` to `to`.
    pub(crate) fn pause_end(
        &self,
        machine: usize,
        (from, to): (Instant, Instant),
    ) -> Option<Instant> {
        let pauses = self.pauses.get(&machine).into_iter().flatten();
        pauses.filter(|span| span.overlaps(from, to)).filter_map(|span| span.to).max()
    }

    /// Times in which the network around this machine was too slow to confirm a read in time.
    pub(crate) fn slow_links(&self, machine: usize) -> Vec<Span> {
        let links = self.slow.iter().filter(|((a, b), _)| [*a, *b].contains(&machine));
        links.flat_map(|(_, spans)| spans.iter().copied()).collect()
    }

    /// Whether `a` and `b` could not complete any exchange between `from` and `to`, because one
    /// direction was cut or `b` was off for all of this time.
    pub(crate) fn were_disconnected(&self, a: usize, b: usize, from: Instant, to: Instant) -> bool {
        self.was_unreachable(a, b, from, to) || one_covers(self.cuts.get(&(b, a)), from, to)
    }

    /// Whether no message of `a` could reach `b` between `from` and `to`.
    pub(crate) fn was_unreachable(&self, a: usize, b: usize, from: Instant, to: Instant) -> bool {
        one_covers(self.cuts.get(&(a, b)), from, to) || one_covers(self.off.get(&b), from, to)
    }

    /// Whether the machine knew no leader all the time between `from` and `to`.
    pub(crate) fn stayed_leaderless(&self, machine: usize, from: Instant, to: Instant) -> bool {
        one_covers(self.leaderless.get(&machine), from, to)
    }

    pub(crate) fn client_cuts(&self) -> impl Iterator<Item = Span> {
        self.client_cuts.iter().copied()
    }

    /// Earliest time at which the server can have created a push that reaches a client at `at`. A
    /// cut delays a push until the cut is mended.
    pub(crate) fn oldest_push(&self, at: Instant) -> Instant {
        self.client_cuts.iter().rev().fold(instant_before(at, PUSH_AGE), |oldest, cut| {
            if cut.overlaps(oldest, at) {
                oldest.min(instant_before(cut.from, PUSH_AGE))
            } else {
                oldest
            }
        })
    }

    /// Whether any client was cut off from a machine between these moments.
    pub(crate) fn any_client_cut(&self, from: Instant, to: Instant) -> bool {
        self.client_cuts.iter().any(|span| span.overlaps(from, to))
    }
}

fn one_covers(spans: Option<&Vec<Span>>, from: Instant, to: Instant) -> bool {
    spans.into_iter().flatten().any(|span| span.from < from && span.to.is_none_or(|end| end > to))
}

/// Whether no span overlaps the time from `from` to `to`.
pub(crate) fn none_during(spans: &[Span], from: Instant, to: Instant) -> bool {
    !spans.iter().any(|span| span.overlaps(from, to))
}

/// The moment `duration` before `at`.
pub(crate) fn instant_before(at: Instant, duration: Duration) -> Instant {
    Instant::from_nanos(at.as_nanos().saturating_sub(duration.as_nanos() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::at;

    #[test]
    fn fault_period_lasts_until_ready_or_reconnected() {
        let (a, b) = (Endpoint::Machine(0), Endpoint::Machine(1));
        let faults = FaultPeriods::read(&[
            (at(0), Event::Up { machine: 0 }),
            (at(0), Event::Up { machine: 1 }),
            (at(1), Event::Ready { machine: 0 }),
            (at(1), Event::Ready { machine: 1 }),
            (at(5), Event::LinkChanged { from: a, to: b, cut: true }),
            (at(7), Event::LinkChanged { from: a, to: b, cut: false }),
            (at(10), Event::Down { machine: 1, data_kept: true }),
            (at(12), Event::Ready { machine: 1 }),
        ]);
        let pair = faults.between(1, 0);
        for (from, to, expected) in
            [(2, 4, true), (2, 6, false), (8, 9, true), (9, 11, false), (13, 99, true)]
        {
            assert_eq!(none_during(&pair, at(from), at(to)), expected, "{from} to {to}");
        }
        assert!(none_during(&faults.between(0, 2), at(8), at(99)));
    }

    #[test]
    fn backlog_is_a_fault_until_its_messages_have_arrived() {
        let latency =
            |to, ms| Event::LatencyChanged { from: 0, to, max: Duration::from_millis(ms) };
        let faults = FaultPeriods::read(&[
            (at(5), latency(1, 3_000)),
            (at(5), latency(2, 1_900)),
            (at(10), latency(1, 2)),
        ]);
        assert!(!none_during(&faults.between(0, 1), at(12), at(12)));
        assert!(none_during(&faults.between(0, 1), at(14), at(99)));
        assert!(none_during(&faults.between(0, 2), at(0), at(99)), "a slow link excuses nothing");
        assert!(!faults.was_unreachable(0, 1, at(6), at(7)), "messages still arrive");
    }
}
