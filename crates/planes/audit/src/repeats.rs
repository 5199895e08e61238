//! Limits the rate of the records that clients can cause without changing anything: logins,
//! denials, and a store's exports and failed commands.

use crate::{Category, Event, Outcome, Record};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

const PERIOD: Duration = Duration::from_secs(60);
/// Number of different events of one actor and category in a period. Further ones lose address,
/// resource and detail.
const LOGINS_PER_ACTOR_MAX: usize = 1_024;
const OTHERS_PER_ACTOR_MAX: usize = 32;
/// The same limit for all actors together.
const EVENTS_MAX: usize = 4_096;
/// Number of addresses in a period whose first failed login is written at once.
const FAILING_ADDRESSES_MAX: usize = 32;

/// Lets the first of equal events pass at once, and counts the others until the end of a period.
///
/// The memory is bounded if actors are existing users, because beyond the limits each adds only one
/// event per action.
#[derive(Debug, Default)]
pub struct Repeats {
    /// Events of this period, each with its latest repetition, which has the count.
    seen: BTreeMap<(Event, Outcome), Option<Record>>,
    by_actor: BTreeMap<(Category, Box<str>), usize>,
    by_category: BTreeMap<Category, usize>,
    failing_addresses: BTreeSet<Box<str>>,
    end: Option<Instant>,
}

impl Repeats {
    /// Returns the record if it must be written now.
    pub fn admit(&mut self, now: Instant, record: Record) -> Option<Record> {
        self.end.get_or_insert(now.after(PERIOD));
        self.count(record, true)
    }

    /// Like [`Self::admit`], for a failed login with an unverified name. Only the first from each
    /// address passes. Anybody can see the log index grow, so a record for each new actor would
    /// reveal which users exist.
    pub fn admit_guess(&mut self, now: Instant, record: Record) -> Option<Record> {
        self.end.get_or_insert(now.after(PERIOD));
        if self.failing_addresses.len() < FAILING_ADDRESSES_MAX
            && self.failing_addresses.insert(record.event.address.clone())
        {
            return Some(record);
        }
        self.count(record, false)
    }

    fn count(&mut self, mut record: Record, may_pass: bool) -> Option<Record> {
        let key = |record: &Record| (record.event.clone(), record.outcome);
        if !self.seen.contains_key(&key(&record)) && !self.reserve(&record.event) {
            let Event { category, actor, action, .. } = &record.event;
            record.event = Event::new(*category, action, "*").by(actor, "*");
        }
        let is_first = !self.seen.contains_key(&key(&record));
        let repeated = self.seen.entry(key(&record)).or_default();
        if is_first && may_pass {
            return Some(record);
        }
        record.count += repeated.as_ref().map_or(0, |earlier| earlier.count);
        *repeated = Some(record);
        None
    }

    /// Time at which [`Self::end_period`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.end
    }

    /// Returns one record for the repetitions of each event.
    pub fn end_period(&mut self) -> Vec<Record> {
        std::mem::take(self).seen.into_values().flatten().collect()
    }

    /// Counts a new event. Returns `false` if it exceeds a limit.
    fn reserve(&mut self, event: &Event) -> bool {
        let is_login = event.category == Category::Login;
        let limit = if is_login { LOGINS_PER_ACTOR_MAX } else { OTHERS_PER_ACTOR_MAX };
        let of_actor = self.by_actor.entry((event.category, event.actor.clone())).or_default();
        let of_all = self.by_category.entry(event.category).or_default();
        let has_room = *of_actor < limit && *of_all < EVENTS_MAX;
        if has_room {
            *of_actor += 1;
            *of_all += 1;
        }
        has_room
    }
}
