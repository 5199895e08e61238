//! The wrong and unconfirmed passwords of the last hour, in sliding windows.

use super::ClientNetwork;
use crate::PasswordDigest;
use base::{Duration, Instant};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

pub(super) const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);
/// The windows, and their limits as multiples of the limit per minute.
const WINDOWS: [(Duration, usize); 2] = [(MINUTE, 1), (HOUR, 6)];
/// Number of a scope's latest guesses among which a password is recognized. An older one counts
/// again.
const SEARCH_MAX: usize = 128;
/// Maximum number of guesses that expire during one attempt. It exceeds the number that an attempt
/// adds.
const EXPIRE_MAX: usize = 8;

/// A set of attempts that share a limit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// One user, from one address.
    Address(Arc<str>, ClientNetwork),
    /// One user, from all addresses from which that user has not logged in.
    NewAddresses(Arc<str>),
    /// All names that only the directory could know, from one address.
    NewUsers(ClientNetwork),
}

impl Scope {
    /// The limit of this scope, as a multiple of the setting.
    fn factor(&self) -> usize {
        match self {
            Self::Address(..) => 1,
            // Two addresses cannot delay the others.
            Self::NewAddresses(_) => 3,
            Self::NewUsers(_) => 20,
        }
    }
}

#[derive(Debug)]
pub(super) struct Guess {
    id: u64,
    password: PasswordDigest,
    counted_at: Instant,
    /// `None` while the check is pending, or if it was abandoned.
    pub failed_at: Option<Instant>,
}

#[derive(Debug)]
pub(super) struct Guesses {
    per_minute_max: usize,
    /// Oldest first. No list is empty.
    by_scope: BTreeMap<Scope, VecDeque<Guess>>,
    /// The scope of each guess. IDs ascend with time.
    by_id: BTreeMap<u64, Scope>,
    last_id: u64,
}

impl Guesses {
    pub fn new(per_minute_max: u32) -> Self {
        assert!(per_minute_max > 0, "nobody could log in");
        Self {
            per_minute_max: per_minute_max as usize,
            by_scope: BTreeMap::new(),
            by_id: BTreeMap::new(),
            last_id: 0,
        }
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Time until the scope has room for a guess. `None` if it has room now.
    pub fn retry_after(&self, now: Instant, scope: &Scope) -> Option<Duration> {
        let guesses = self.by_scope.get(scope)?;
        let delays = WINDOWS.iter().filter_map(|(window, factor)| {
            let limit = self.per_minute_max * scope.factor() * factor;
            let first = &guesses[guesses.len().checked_sub(limit)?];
            Some(window.saturating_sub(now.since(first.counted_at)))
        });
        delays.max().filter(|delay| !delay.is_zero())
    }

    pub fn find(&self, scope: &Scope, password: PasswordDigest) -> Option<&Guess> {
        let guesses = self.by_scope.get(scope)?;
        Some(&guesses[position(guesses, password)?])
    }

    pub fn count(&mut self, now: Instant, scopes: Vec<Scope>, password: PasswordDigest) {
        for scope in scopes {
            self.last_id += 1;
            let guess = Guess { id: self.last_id, password, counted_at: now, failed_at: None };
            self.by_id.insert(guess.id, scope.clone());
            self.by_scope.entry(scope).or_default().push_back(guess);
        }
    }

    /// Returns whether this is the first failure of a counted guess.
    pub fn mark_failed(&mut self, now: Instant, scope: &Scope, password: PasswordDigest) -> bool {
        let Some(guesses) = self.by_scope.get_mut(scope) else { return false };
        let Some(index) = position(guesses, password) else { return false };
        guesses[index].failed_at.replace(now).is_none()
    }

    pub fn take_back(&mut self, scope: &Scope, password: PasswordDigest) {
        if let Some(index) = self.by_scope.get(scope).and_then(|it| position(it, password)) {
            self.remove(scope, index);
        }
    }

    pub fn clear_user(&mut self, user: &Arc<str>) {
        let first = Scope::Address(user.clone(), ClientNetwork::UNSPECIFIED);
        let following = self.by_scope.range(first..).map(|(scope, _)| scope.clone());
        let addresses =
            following.take_while(|it| matches!(it, Scope::Address(name, _) if name == user));
        let scopes: Vec<Scope> = addresses.chain([Scope::NewAddresses(user.clone())]).collect();
        for scope in scopes {
            for guess in self.by_scope.remove(&scope).unwrap_or_default() {
                self.by_id.remove(&guess.id);
            }
        }
    }

    /// Removes some of the guesses that have left all windows.
    pub fn expire(&mut self, now: Instant) {
        for _ in 0..EXPIRE_MAX {
            let Some(scope) = self.by_id.values().next() else { return };
            if now.since(self.by_scope[scope][0].counted_at) < HOUR {
                return;
            }
            self.remove_oldest();
        }
    }

    /// Evicts the oldest guesses.
    pub fn shrink_to(&mut self, len: usize) {
        while self.len() > len {
            self.remove_oldest();
        }
    }

    fn remove_oldest(&mut self) {
        if let Some(scope) = self.by_id.values().next().cloned() {
            self.remove(&scope, 0);
        }
    }

    fn remove(&mut self, scope: &Scope, index: usize) {
        let guesses = self.by_scope.get_mut(scope).expect("the scope has a guess");
        let guess = guesses.remove(index).expect("the index is in range");
        self.by_id.remove(&guess.id);
        if guesses.is_empty() {
            self.by_scope.remove(scope);
        }
    }
}

fn position(guesses: &VecDeque<Guess>, password: PasswordDigest) -> Option<usize> {
    (0..guesses.len()).rev().take(SEARCH_MAX).find(|&index| guesses[index].password == password)
}
