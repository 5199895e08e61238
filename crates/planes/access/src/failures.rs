//! Failed logins by user and address, counted on this node only.

use crate::{LoginAttempt, PasswordDigest};
use base::{Duration, Instant};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Logins are delayed once a user has sent this many different wrong passwords from one address within `WINDOW`.
pub const FAILURES_MAX: u32 = 5;
/// Period for counting failures, and also the first delay. Every further failure doubles the delay.
pub const WINDOW: Duration = Duration::from_secs(60);
/// Maximum delay, so that a user who forgot a password can try again the same day.
pub const DELAY_MAX: Duration = Duration::from_secs(3600);
/// Maximum number of tracked sources (pairs of user and address). Beyond it, the source whose last failure is the
/// oldest is dropped.
pub const SOURCES_MAX: usize = 100_000;

/// A source that has reached the failure limit is forgotten this long after its last failure. The time exceeds `DELAY_MAX`,
/// so waiting for the end of a delay does not reset the count.
const EXPIRY: Duration = Duration::from_secs(2 * 3600);
/// Maximum number of wrong passwords remembered per source. A forgotten password counts as a new
/// failure if it is sent again.
const PASSWORDS_MAX: usize = 16;
/// Maximum length of user name and address in a source, in characters.
const TEXT_CHARS_MAX: usize = 64;
/// Maximum number of expired sources removed per failure. Each failure adds at most one source, so two suffice to
/// shrink the table.
const SWEEP_MAX: usize = 2;

type Source = (Arc<str>, Arc<str>);

#[derive(Clone, Debug)]
struct Record {
    count: u32,
    first: Instant,
    last: Instant,
    /// Digests of the most recent wrong passwords. Repeating one of them is not a new failure.
    passwords: Vec<PasswordDigest>,
}

/// Invariant: `by_last` has one item per record, and there are at most `sources_max` records.
#[derive(Debug)]
pub(crate) struct Failures {
    failures_max: u32,
    records: BTreeMap<Source, Record>,
    by_last: BTreeSet<(Instant, Source)>,
    sources_max: usize,
}

impl Failures {
    pub fn new(failures_max: u32) -> Self {
        Self {
            failures_max,
            records: BTreeMap::new(),
            by_last: BTreeSet::new(),
            sources_max: SOURCES_MAX,
        }
    }

    /// Whether this password has already failed for this user and address. Such an attempt is
    /// refused without verifying the password or counting another failure.
    pub fn knows(&self, attempt: &LoginAttempt) -> bool {
        let record = self.records.get(&source(attempt));
        record.is_some_and(|record| record.passwords.contains(&attempt.password))
    }

    /// Time until the next attempt is allowed. `None` if it is allowed now.
    pub fn retry_after(&self, now: Instant, attempt: &LoginAttempt) -> Option<Duration> {
        let record = self.records.get(&source(attempt))?;
        let rest = self.delay(record.count).saturating_sub(now.since(record.last));
        (!rest.is_zero()).then_some(rest)
    }

    /// Counts a wrong password. Returns true if this failure causes the first delay for this user and address.
    pub fn count(&mut self, now: Instant, attempt: &LoginAttempt) -> bool {
        if self.knows(attempt) {
            return false;
        }
        self.sweep(now);
        let source = source(attempt);
        let known = self.remove(&source).filter(|record| !self.is_expired(record, now));
        let fresh = || Record { count: 0, first: now, last: now, passwords: Vec::new() };
        let mut record = known.unwrap_or_else(fresh);
        record.count = record.count.saturating_add(1);
        record.last = now;
        if record.passwords.len() >= PASSWORDS_MAX {
            record.passwords.remove(0);
        }
        record.passwords.push(attempt.password);
        let starts_delay = record.count == self.failures_max;
        if self.records.len() >= self.sources_max {
            let (_, oldest) = self.by_last.first().expect("one per record").clone();
            self.remove(&oldest);
        }
        self.by_last.insert((now, source.clone()));
        self.records.insert(source, record);
        starts_delay
    }

    pub fn clear(&mut self, attempt: &LoginAttempt) {
        self.remove(&source(attempt));
    }

    /// Forgets the failures of a user, from every address.
    pub fn clear_user(&mut self, user: &str) {
        let user = clipped(user);
        let from = (Arc::clone(&user), Arc::from(""));
        let of_user = self.records.range(from..).take_while(|((name, _), _)| *name == user);
        let sources: Vec<Source> = of_user.map(|(source, _)| source.clone()).collect();
        for source in sources {
            self.remove(&source);
        }
    }

    fn remove(&mut self, source: &Source) -> Option<Record> {
        let record = self.records.remove(source)?;
        self.by_last.remove(&(record.last, source.clone()));
        Some(record)
    }

    fn delay(&self, count: u32) -> Duration {
        match count.checked_sub(self.failures_max) {
            None => Duration::ZERO,
            Some(doublings) => WINDOW.saturating_mul(1 << doublings.min(16)).min(DELAY_MAX),
        }
    }

    fn is_expired(&self, record: &Record, now: Instant) -> bool {
        if record.count < self.failures_max {
            now.since(record.first) >= WINDOW
        } else {
            now.since(record.last) >= EXPIRY
        }
    }

    fn sweep(&mut self, now: Instant) {
        for _ in 0..SWEEP_MAX {
            let Some((_, oldest)) = self.by_last.first().cloned() else { return };
            if !self.is_expired(&self.records[&oldest], now) {
                return;
            }
            self.remove(&oldest);
        }
    }
}

fn source(attempt: &LoginAttempt) -> Source {
    (clipped(&attempt.user), clipped(&attempt.address))
}

fn clipped(text: &str) -> Arc<str> {
    let end = text.char_indices().nth(TEXT_CHARS_MAX).map_or(text.len(), |(at, _)| at);
    Arc::from(&text[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::START.after(Duration::from_secs(seconds))
    }

    fn attempt(user: &str, address: &str, password: u64) -> LoginAttempt {
        let mut digest = [0; 16];
        digest[..8].copy_from_slice(&password.to_be_bytes());
        LoginAttempt {
            user: user.into(),
            address: address.into(),
            password: PasswordDigest(digest),
        }
    }

    /// Records a failed login at the given time, with a different password each time. Returns the delay that follows,
    /// in seconds.
    fn fail(failures: &mut Failures, seconds: u64) -> Option<u64> {
        let attempt = attempt("ann", "10.0.0.1", seconds);
        failures.count(at(seconds), &attempt);
        failures.retry_after(at(seconds), &attempt).map(|rest| rest.as_secs())
    }

    #[test]
    fn fifth_failure_in_a_minute_starts_doubling_delay() {
        let mut failures = Failures::new(FAILURES_MAX);
        let waits: Vec<_> = (0..5).map(|second| fail(&mut failures, second)).collect();
        assert_eq!(waits, [None, None, None, None, Some(60)]);
        let next = attempt("ann", "10.0.0.1", 99);
        assert_eq!(failures.retry_after(at(63), &next), Some(Duration::from_secs(1)));
        assert_eq!(failures.retry_after(at(64), &next), None);
        let mut now = 64;
        let mut waits = Vec::new();
        for _ in 0..8 {
            let wait = fail(&mut failures, now).expect("delayed");
            waits.push(wait);
            now += wait;
        }
        assert_eq!(waits, [120, 240, 480, 960, 1920, 3600, 3600, 3600]);
        assert_eq!(fail(&mut failures, now + 7200), None, "forgotten two hours after the last");
    }

    #[test]
    fn repeated_wrong_password_counts_once() {
        let mut failures = Failures::new(FAILURES_MAX);
        let old = attempt("ann", "10.0.0.1", 7);
        for second in 0..50 {
            failures.count(at(second), &old);
        }
        assert!(failures.knows(&old));
        assert_eq!(failures.retry_after(at(50), &old), None);
        let others = (0..3).map(|password| attempt("ann", "10.0.0.1", password));
        assert!(!others.into_iter().any(|other| failures.count(at(50), &other)));
        assert!(failures.count(at(50), &attempt("ann", "10.0.0.1", 8)), "the fifth delays");
    }

    #[test]
    fn passwords_of_one_source_are_bounded() {
        let mut failures = Failures::new(FAILURES_MAX);
        for password in 0..1_000 {
            failures.count(at(password), &attempt("ann", "10.0.0.1", password));
        }
        let record = failures.records.values().next().expect("one source");
        assert_eq!((record.count, record.passwords.len()), (1_000, PASSWORDS_MAX));
    }

    #[test]
    fn four_failures_a_minute_are_never_delayed() {
        let mut failures = Failures::new(FAILURES_MAX);
        for minute in 0..10 {
            for second in 0..4 {
                assert_eq!(fail(&mut failures, minute * 60 + second), None);
            }
        }
        let mut failures = Failures::new(FAILURES_MAX);
        for second in 0..20 {
            assert_eq!(fail(&mut failures, second), None);
            failures.clear(&attempt("ann", "10.0.0.1", 99));
        }
        assert!(failures.records.is_empty() && failures.by_last.is_empty());
    }

    #[test]
    fn failures_of_one_user_are_cleared_for_all_addresses() {
        let mut failures = Failures::new(FAILURES_MAX);
        for (user, address) in [("an", "1"), ("ann", "1"), ("ann", "2"), ("anna", "1")] {
            failures.count(at(0), &attempt(user, address, 1));
        }
        failures.clear_user("ann");
        let users: Vec<&str> = failures.records.keys().map(|(user, _)| user.as_ref()).collect();
        assert_eq!((users, failures.by_last.len()), (vec!["an", "anna"], 2));
    }

    #[test]
    fn failures_do_not_delay_other_sources() {
        let mut failures = Failures::new(FAILURES_MAX);
        for second in 0..9 {
            fail(&mut failures, second);
        }
        let retry_after = |user, address| failures.retry_after(at(9), &attempt(user, address, 99));
        assert!(retry_after("ann", "10.0.0.1").is_some());
        assert_eq!(retry_after("ann", "10.0.0.2"), None);
        assert_eq!(retry_after("bob", "10.0.0.1"), None);
    }

    #[test]
    fn failure_limit_drops_oldest_source() {
        let mut failures = Failures { sources_max: 2, ..Failures::new(FAILURES_MAX) };
        for (second, user) in [(0, "ann"), (1, "bob"), (2, "ann"), (3, "cleo")] {
            failures.count(at(second), &attempt(user, "", second));
        }
        let users: Vec<&str> = failures.records.keys().map(|(user, _)| user.as_ref()).collect();
        assert_eq!(users, ["ann", "cleo"]);
        assert_eq!(failures.by_last.len(), 2);
    }

    #[test]
    fn long_user_name_is_clipped_at_character_boundary() {
        let mut failures = Failures::new(FAILURES_MAX);
        failures.count(at(0), &attempt(&"ü".repeat(100_000), "", 0));
        assert_eq!(failures.records.keys().next().expect("one").0.chars().count(), 64);
    }
}
