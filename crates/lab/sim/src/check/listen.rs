//! Checks the guarantees for a listener of a config key:
//!
//! ```text
//! order   The listener never reads older content after newer content. Content is older if its write was acknowledged
//!         before the other write was requested.
//! notify  The listener is notified within `NOTIFY_TIME` of each acknowledged change that was requested after it began
//!         to listen, unless its connection or the host ends first. Pauses and recent faults extend this time.
//!         In a cluster, a listener is not checked if its own machine had a recent fault or network cut,
//!         unless that machine belongs to a working quorum.
//! read    After a notification, the listener does not read the content that it already had. Replies marked as stale
//!         are exempt, because the client may have newer content from another machine. So is the newest write, if the
//!         client may have fetched it after the notification of an earlier one.
//! back    The reply to a listen request reports no change if the client has the newest state, which may be a deletion.
//!         This also holds for replies marked as stale.
//! proof   A node reports a change only after it has applied all that the client may have seen before it listened.
//! ```

mod evidence;

use super::{
    Counts, Findings, History,
    fault_periods::{CONVERGE_TIME, FaultPeriods, instant_before, none_during},
    requests::{Epoch, Request, epochs},
    seconds,
};
use crate::{
    clients::md5_of,
    history::{ClientEvent, ConfigOp, Event, Outcome},
};
use base::{Duration, Instant};
use std::collections::BTreeMap;

/// Maximum time from the acknowledgement of a change to the notification: one network latency, with
/// a margin.
const NOTIFY_TIME: Duration = Duration::from_secs(2);

/// A period in which a client listens to a key. It ends, for example, with a notification or a lost
/// connection.
struct Listener {
    client: usize,
    /// Machine that the client is connected to.
    machine: usize,
    key: String,
    /// Time of the listen request.
    since: Instant,
    until: Instant,
    /// md5 of the client's copy; empty if it has none.
    md5: String,
    /// md5 of its first copy since the last notification. A client can fetch a change by itself and
    /// listen again, while the notification about that first copy is still queued.
    first_md5: String,
}

/// A read after a notification that has returned the content that the client already had.
struct UnchangedRead {
    client: usize,
    key: String,
    md5: String,
    at: Instant,
    notified: Instant,
    /// Time of the notification before that one.
    notified_before: Option<Instant>,
}

impl UnchangedRead {
    /// Whether the client may have fetched the newest write while the notification of that write
    /// was still queued. The previous notification then came before the acknowledgement of that
    /// write, or it belonged to another recent write.
    fn was_fetched_early(&self, epochs: &[Epoch<'_>]) -> bool {
        let requests = epochs.iter().flat_map(|epoch| &epoch.requests);
        let writes = requests.filter(|it| it.effect().is_some() && it.requested <= self.notified);
        let writes: Vec<&Request<'_>> = writes.collect();
        let Some(((newest, earlier), before)) = writes.split_last().zip(self.notified_before)
        else {
            return false;
        };
        let is_recent = |write: &&Request<'_>| {
            write.acknowledged().is_some_and(|done| done.after(NOTIFY_TIME) > before)
        };
        newest.effect().flatten().is_some_and(|content| md5_of(content) == self.md5)
            && (newest.acknowledged().is_none_or(|done| done > before)
                || earlier.iter().any(is_recent))
    }

    fn violation(&self) -> String {
        let Self { client, key, at, notified, .. } = self;
        format!(
            "{}: client {client} was notified at {} of a change of {key}, and read the old content",
            seconds(*at),
            seconds(*notified)
        )
    }
}

/// A key that the reply to a listen request has reported as changed.
struct ReportedChange {
    client: usize,
    key: String,
    /// md5 of the client's copy; empty if it has none.
    md5: String,
    requested: Instant,
    replied: Instant,
}

impl ReportedChange {
    fn violation(&self, epochs: &[Epoch<'_>]) -> Option<String> {
        let Self { client, key, md5, requested, replied } = self;
        let epoch = epochs.iter().rfind(|epoch| epoch.since <= *replied)?;
        let meanwhile =
            epoch.requests.iter().filter(|it| (*requested..=*replied).contains(&it.requested));
        let mut possible = epoch.possible(*requested);
        possible.extend(meanwhile.filter_map(Request::effect));
        let is_newest = possible.iter().all(|it| it.map(md5_of).unwrap_or_default() == *md5);
        is_newest.then(|| {
            format!("{}: client {client} was told to replace the newest {key}", seconds(*replied))
        })
    }
}

/// Keys, and the md5 of the client's copy of each.
type Copies = Vec<(String, String)>;

#[derive(Default)]
struct Listeners {
    /// Listen requests without a reply.
    requests: BTreeMap<(usize, u64), (Instant, Copies)>,
    open: BTreeMap<(usize, String), Listener>,
    closed: Vec<Listener>,
    /// Clients that were notified and have not read the key since: time of the notification, and
    /// md5 of the copy at that time.
    notified: BTreeMap<(usize, String), (Instant, String)>,
    /// The md5 of a copy that a listen reply has reported as changed. The node keeps that listener,
    /// and may notify it later.
    differing: BTreeMap<(usize, String), String>,
    pauses: Vec<(Instant, Duration)>,
    /// Times of all notifications.
    notifications: BTreeMap<(usize, String), Vec<Instant>>,
    unchanged_reads: Vec<UnchangedRead>,
    reported_changes: Vec<ReportedChange>,
    faults: FaultPeriods,
}

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("listen");
    let listeners = Listeners::read(history);
    let keys = epochs(history);
    let epochs_of = |key: &str| keys.get(key).map_or(&[] as &[_], Vec::as_slice);
    for listener in &listeners.closed {
        let epochs = epochs_of(&listener.key);
        listeners.count(listener, epochs, &mut findings.counts);
        findings.violations.extend(listeners.missed_change(listener, epochs));
    }
    for (key, epochs) in &keys {
        findings.violations.extend(epochs.iter().flat_map(|epoch| older_reads(key, epoch)));
    }
    for read in &listeners.unchanged_reads {
        if !read.was_fetched_early(epochs_of(&read.key)) {
            findings.violations.push(read.violation());
        }
    }
    for change in &listeners.reported_changes {
        findings.violations.extend(change.violation(epochs_of(&change.key)));
    }
    findings.violations.extend(evidence::premature_notifications(history));
    findings
}

impl Listeners {
    fn read(history: &History) -> Self {
        let mut listeners = Self { faults: FaultPeriods::read(history), ..Self::default() };
        let mut reads: BTreeMap<(usize, u64), (Instant, String)> = BTreeMap::new();
        for (at, event) in history {
            match event {
                Event::Client { client, machine, event } => match event {
                    ClientEvent::ConfigSent { number, key, op: ConfigOp::Query } => {
                        reads.insert((*client, *number), (*at, key.clone()));
                    }
                    ClientEvent::ConfigReplied { number, outcome: Outcome::Found(found) } => {
                        if let Some((requested, key)) = reads.remove(&(*client, *number)) {
                            let md5 = found.as_deref().map(md5_of).unwrap_or_default();
                            listeners.record_read(*at, (*client, key), requested, &md5);
                        }
                    }
                    // It is exempt, but it answers the notification. A later read has nothing to do
                    // with that one.
                    ClientEvent::ConfigReplied { number, outcome: Outcome::FoundStale(_) } => {
                        if let Some((requested, key)) = reads.remove(&(*client, *number)) {
                            listeners.record_read(*at, (*client, key), requested, "");
                        }
                    }
                    event => listeners.record(*at, (*client, *machine), event),
                },
                Event::Down { machine, .. } => {
                    listeners.close(*at, |listener| listener.machine == *machine)
                }
                Event::DiskRestored { .. } => listeners.notified.clear(),
                Event::Paused { duration, .. } => listeners.pauses.push((*at, *duration)),
                Event::ConnectionLost { .. }
                | Event::AskedToMove { .. }
                | Event::Up { .. }
                | Event::Ready { .. }
                | Event::ClockChanged { .. }
                | Event::DiskFull { .. }
                | Event::DiskStalled { .. }
                | Event::PeerPortBlocked { .. }
                | Event::MembersChanged { .. }
                | Event::Scanned { .. }
                | Event::LinkChanged { .. }
                | Event::LinkReset { .. }
                | Event::LatencyChanged { .. }
                | Event::WarmStartDamaged { .. }
                | Event::DiskReplaced { .. }
                | Event::StatusChanged { .. }
                | Event::Audited { .. }
                | Event::Applied { .. }
                | Event::Halted { .. } => {}
            }
        }
        let end = history.last().map_or(Instant::START, |(at, _)| *at);
        listeners.close(end, |_| true);
        listeners
    }

    fn record(&mut self, at: Instant, (client, machine): (usize, usize), event: &ClientEvent) {
        match event {
            ClientEvent::ListenSent { number, copies } => {
                self.requests.insert((client, *number), (at, copies.clone()));
            }
            ClientEvent::ListenReplied { number, changed, stale } => {
                let Some((since, copies)) = self.requests.remove(&(client, *number)) else {
                    return;
                };
                for (key, md5) in copies {
                    let renewed =
                        self.open.get(&(client, key.clone())).map(|it| it.first_md5.clone());
                    let renewed = renewed.or(self.differing.remove(&(client, key.clone())));
                    self.close(at, |listener| listener.client == client && listener.key == key);
                    if changed.contains(&key) {
                        self.differing.insert((client, key.clone()), md5.clone());
                        self.notified.insert((client, key.clone()), (at, md5.clone()));
                        let change =
                            ReportedChange { client, key, md5, requested: since, replied: at };
                        self.reported_changes.push(change);
                    } else {
                        let first_md5 = if *stale {
                            // A node that is behind cannot know whether this copy is the newest.
                            String::new()
                        } else {
                            renewed.unwrap_or_else(|| md5.clone())
                        };
                        let listener = Listener {
                            client,
                            machine,
                            key: key.clone(),
                            since,
                            until: at,
                            md5,
                            first_md5,
                        };
                        self.open.insert((client, key), listener);
                    }
                }
            }
            ClientEvent::Notified { key } => {
                self.notifications.entry((client, key.clone())).or_default().push(at);
                if let Some(listener) = self.open.get(&(client, key.clone())) {
                    self.notified.insert((client, key.clone()), (at, listener.first_md5.clone()));
                }
                self.close(at, |listener| listener.client == client && listener.key == *key);
            }
            ClientEvent::Disconnected => self.close(at, |listener| listener.client == client),
            ClientEvent::RegisterSent(_)
            | ClientEvent::Registered(_)
            | ClientEvent::Leaving(_)
            | ClientEvent::Ended(..)
            | ClientEvent::Listed(..)
            | ClientEvent::Pushed(_)
            | ClientEvent::Persistent(..)
            | ClientEvent::ConfigSent { .. }
            | ClientEvent::ConfigReplied { .. }
            | ClientEvent::Lock { .. }
            | ClientEvent::FencedWrite { .. }
            | ClientEvent::LevelRead(_)
            | ClientEvent::Contradiction(_) => {}
        }
    }

    fn close(&mut self, at: Instant, which: impl Fn(&Listener) -> bool) {
        let open = std::mem::take(&mut self.open);
        let (closed, open): (BTreeMap<_, _>, BTreeMap<_, _>) =
            open.into_iter().partition(|(_, listener)| which(listener));
        self.open = open;
        self.closed.extend(closed.into_values().map(|listener| Listener { until: at, ..listener }));
    }

    fn record_read(&mut self, at: Instant, reader: (usize, String), requested: Instant, md5: &str) {
        let Some((notified, copy)) = self.notified.get(&reader) else { return };
        if requested < *notified {
            return;
        }
        if copy == md5 && !md5.is_empty() {
            let (client, key) = reader.clone();
            let mut times = self.notifications.get(&reader).into_iter().flatten().copied();
            let notified_before = times.rfind(|time| time < notified);
            let (md5, notified) = (md5.to_owned(), *notified);
            self.unchanged_reads.push(UnchangedRead {
                client,
                key,
                md5,
                at,
                notified,
                notified_before,
            });
        }
        self.notified.remove(&reader);
    }

    /// Counts a listener if its key changed while it listened.
    fn count(&self, listener: &Listener, epochs: &[Epoch<'_>], counts: &mut Counts) {
        let mut requests = epochs.iter().flat_map(|epoch| &epoch.requests);
        let period = listener.since..=listener.until;
        if let Some(change) =
            requests.find(|it| period.contains(&it.requested) && it.acknowledged().is_some())
        {
            counts.require_unless(self.is_excused(listener, change));
        }
    }

    /// Whether a fault may have kept a change from the listener's machine.
    fn is_excused(&self, listener: &Listener, change: &Request<'_>) -> bool {
        let since = instant_before(change.requested, CONVERGE_TIME);
        !none_during(&self.faults.around(listener.machine), since, listener.until)
            && !self.is_undisturbed(listener, change)
    }

    /// Whether nothing was in the way of the change, from its request until the notification is
    /// due.
    fn is_undisturbed(&self, listener: &Listener, change: &Request<'_>) -> bool {
        change.acknowledged().is_some_and(|done| {
            let due = done.after(NOTIFY_TIME);
            self.faults.has_quorum(listener.machine, change.requested, due)
                && !self.faults.any_client_cut(instant_before(change.requested, NOTIFY_TIME), due)
        })
    }

    /// Describes a change for which this listener received no notification in time, if there is
    /// such a change.
    fn missed_change(&self, listener: &Listener, epochs: &[Epoch<'_>]) -> Option<String> {
        let requests = epochs.iter().flat_map(|epoch| &epoch.requests);
        let missed =
            requests.filter(|request| request.requested >= listener.since).find(|request| {
                let (Some(effect), Some(done)) = (request.effect(), request.acknowledged()) else {
                    return false;
                };
                let md5 = effect.map(md5_of).unwrap_or_default();
                let paused: Duration = self
                    .pauses
                    .iter()
                    .filter(|(at, duration)| *at <= listener.until && at.after(*duration) >= done)
                    .map(|(_, duration)| *duration)
                    .sum();
                let all = self.faults.all();
                let since = instant_before(request.requested, CONVERGE_TIME);
                let is_healthy = none_during(&all, since, done.after(NOTIFY_TIME))
                    || self.is_undisturbed(listener, request);
                // After a fault, the change may reach the listener's node later than the node that
                // acknowledged the write.
                let spread_time = if is_healthy { Duration::ZERO } else { CONVERGE_TIME };
                md5 != listener.md5
                    && !self.is_excused(listener, request)
                    && done.after(NOTIFY_TIME + paused + spread_time) < listener.until
            })?;
        Some(format!(
            "client {} listened to {} from {} to {} and was not notified of the write of {}",
            listener.client,
            listener.key,
            seconds(listener.since),
            seconds(listener.until),
            seconds(missed.requested)
        ))
    }
}

/// Reads of one client that return older content after newer content.
fn older_reads(key: &str, epoch: &Epoch<'_>) -> Vec<String> {
    let writes: BTreeMap<&str, &Request<'_>> =
        epoch.requests.iter().filter_map(|request| Some((request.effect()??, request))).collect();
    let mut last: BTreeMap<usize, (Instant, &Request<'_>)> = BTreeMap::new();
    let mut found = Vec::new();
    let mut reads: Vec<(Instant, &Request<'_>, &str)> = Vec::new();
    for request in &epoch.requests {
        if let (ConfigOp::Query, Some((at, Outcome::Found(Some(content))))) =
            (request.op, request.reply)
        {
            reads.push((at, request, content));
        }
    }
    reads.sort_by_key(|(at, ..)| *at);
    for (at, read, content) in reads {
        let Some(write) = writes.get(content) else { continue };
        if let Some((read_at, newer)) = last.get(&read.client)
            && read.requested >= *read_at
            && write.acknowledged().is_some_and(|acknowledged| acknowledged < newer.requested)
        {
            found.push(format!(
                "{}: client {} read the {key} of {} after the newer one of {}",
                seconds(at),
                read.client,
                seconds(write.requested),
                seconds(newer.requested)
            ));
        }
        last.insert(read.client, (at, write));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{TimedEvent, at, client_event, configs};

    fn listens(from: u64, copy: &str) -> Vec<TimedEvent> {
        let md5 = if copy.is_empty() { String::new() } else { md5_of(copy) };
        let copies = vec![("k".to_owned(), md5)];
        vec![
            client_event(from, ClientEvent::ListenSent { number: 1, copies }),
            client_event(
                from,
                ClientEvent::ListenReplied { number: 1, changed: Vec::new(), stale: false },
            ),
        ]
    }

    /// The reply to a listen request says that the content differs from the client's copy.
    fn differs(from: u64, copy: &str, stale: bool) -> Vec<TimedEvent> {
        let md5 = if copy.is_empty() { String::new() } else { md5_of(copy) };
        let copies = vec![("k".to_owned(), md5)];
        vec![
            client_event(from, ClientEvent::ListenSent { number: 1, copies }),
            client_event(
                from,
                ClientEvent::ListenReplied { number: 1, changed: vec!["k".to_owned()], stale },
            ),
        ]
    }

    fn notified(s: u64) -> Vec<TimedEvent> {
        vec![client_event(s, ClientEvent::Notified { key: "k".to_owned() })]
    }

    fn found(script: &str, rest: &[Vec<TimedEvent>]) -> usize {
        let mut history = [configs(script), rest.concat()].concat();
        history.push((at(60), Event::Ready { machine: 0 }));
        history.sort_by_key(|(at, _)| *at);
        check(&history).violations.len()
    }

    #[test]
    fn change_without_notification_is_reported() {
        let script = "1-2 set a; 10-11 set b";
        assert_eq!(found(script, &[listens(5, "a"), notified(12)]), 0);
        assert_eq!(found(script, &[listens(5, "a")]), 1);
        assert_eq!(found("1-2 set a; 10-11 remove", &[listens(5, "a")]), 1);
        assert_eq!(found("1-2 set a; 10-- set b", &[listens(5, "a")]), 0, "not acknowledged");
        let lost = vec![client_event(12, ClientEvent::Disconnected)];
        assert_eq!(found(script, &[listens(5, "a"), lost]), 0);
        let down = vec![(at(12), Event::Down { machine: 0, data_kept: true })];
        assert_eq!(found(script, &[listens(5, "a"), down]), 0);
    }

    #[test]
    fn old_content_after_notification_is_reported() {
        let script = |read| format!("1-2 set a; 10-11 set b; 13-14 get {read}");
        assert_eq!(found(&script("b"), &[listens(5, "a"), notified(12)]), 0);
        assert!(found(&script("a"), &[listens(5, "a"), notified(12)]) > 0);
    }

    #[test]
    fn change_fetched_early_excuses_only_its_own_notification() {
        let early = [listens(5, "a"), listens(11, "b"), notified(12)];
        assert_eq!(found("1-2 set a; 9-10 set b; 13-14 get b", &early), 0);
        assert_eq!(found("1-2 set a; 9-10 set b; 13-14 get a", &early), 1);
        let again = [early.concat(), listens(15, "b"), notified(16)];
        assert_eq!(found("1-2 set a; 9-10 set b; 13-14 get b; 17-18 get b", &again), 1);
    }

    #[test]
    fn two_changes_fetched_at_once_excuse_no_third() {
        let twice = [listens(5, "a"), notified(11), listens(15, "c"), notified(16)];
        let script = "1-2 set a; 9-10 set b; 10-12 set c; 13-14 get c; 17-18 get c";
        assert_eq!(found(script, &twice), 0);
        assert_eq!(found(&format!("{script}; 15-19 set d"), &twice), 1);
    }

    #[test]
    fn notification_can_wait_behind_that_of_an_earlier_write() {
        let twice = [listens(5, "a"), notified(12), listens(15, "c"), notified(16)];
        let script = |b, read| format!("1-2 set a; {b} set b; 10-11 set c; 13-14 get c; {read}");
        assert_eq!(found(&script("9-11", "17-18 get c"), &twice), 0);
        assert_eq!(found(&script("9-11", "15-16 set d; 17-18 get c"), &twice), 1);
        let long_ago = [listens(5, "b"), notified(12), listens(15, "c"), notified(16)];
        assert_eq!(found(&script("3-4", "17-18 get c"), &long_ago), 1);
    }

    #[test]
    fn wrong_difference_is_reported_even_if_marked_stale() {
        for stale in [false, true] {
            assert_eq!(found("1-2 set a; 3-4 set b", &[differs(10, "b", stale)]), 1);
            assert_eq!(found("1-2 set a; 3-4 set b", &[differs(10, "a", stale)]), 0);
            assert_eq!(found("1-2 set a; 3-4 remove", &[differs(10, "", stale)]), 1);
            assert_eq!(found("1-2 set a; 3-11 remove", &[differs(10, "", stale)]), 0);
        }
    }

    #[test]
    fn older_read_after_newer_read_is_reported() {
        let writes = "1-2 set a; 3-4 set b";
        assert_eq!(found(&format!("{writes}; 5-6 get a; 7-8 get b"), &[]), 0);
        assert_eq!(found(&format!("{writes}; 5-6 get b; 7-8 get a"), &[]), 1);
        assert_eq!(
            found("1-4 set a; 3-4 set b; 5-6 get b; 7-8 get a", &[]),
            0,
            "concurrent writes"
        );
    }
}
