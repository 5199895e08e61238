//! Limits on password guesses, and the results of earlier checks. Each node has its own, and none
//! of it enters the log, because an attacker must not cause writes on every node.
//!
//! Three rules bound what a client can learn:
//!
//! 1. While a limit is reached, the reply does not depend on the password.
//! 2. A password counts before it is checked, so parallel and abandoned attempts count, too. Equal
//!    passwords count once.
//! 3. A right password takes back only its own count.

mod guesses;
mod known_addresses;
mod network;
#[cfg(test)]
mod tests;

pub use known_addresses::KnownAddresses;
pub use network::ClientNetwork;

use crate::{LoginAttempt, NO_PASSWORD, PasswordDigest, Reply, View, edit::Edit};
use base::{Duration, Instant, Now};
use guesses::{Guesses, MINUTE, Scope};
use std::{collections::BTreeMap, sync::Arc};

/// Default number of wrong passwords per minute, for one user from one address. The other limits
/// are multiples of it.
pub const FAILURES_MAX: u32 = 5;
/// Names without a user cannot grow a table of guesses beyond this size.
const GUESSES_MAX: usize = 50_000;
/// Time for which an answer of the directory is reused. The directory does not report a changed
/// password.
const DIRECTORY_REUSE: Duration = Duration::from_secs(60);

/// The party that knows the right password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verifier {
    Local,
    Directory,
}

#[derive(Debug)]
pub(crate) struct Logins {
    /// Guesses that could be right. They are never evicted. For existing users, the limits bound
    /// their number.
    guesses: Guesses,
    /// Guesses for names that cannot log in. They count only so that the replies do not reveal
    /// which users exist.
    decoys: Guesses,
    guesses_max: usize,
    /// The last right password of each user, and the time of its check. Some SDKs send it with
    /// every request.
    verified: BTreeMap<Arc<str>, (PasswordDigest, Instant)>,
    known: Arc<KnownAddresses>,
}

impl Logins {
    pub fn new(failures_max: u32) -> Self {
        Self {
            guesses: Guesses::new(failures_max),
            decoys: Guesses::new(failures_max),
            guesses_max: GUESSES_MAX,
            verified: BTreeMap::new(),
            known: Arc::default(),
        }
    }

    pub fn known_addresses(&self) -> &Arc<KnownAddresses> {
        &self.known
    }

    pub fn restore(&mut self, known: Arc<KnownAddresses>) {
        self.known = known;
    }

    /// Decides whether the client may learn the outcome of an attempt, and counts it.
    pub fn begin(
        &mut self,
        now: Now,
        view: &View,
        attempt: &LoginAttempt,
        verifier: Verifier,
    ) -> Reply {
        self.guesses.expire(now.instant);
        self.decoys.expire(now.instant);
        let network = ClientNetwork::of(&attempt.address);
        let mut scopes = vec![Scope::Address(attempt.user.clone(), network)];
        if !self.known.contains(&attempt.user, network, now.unix_ms) {
            scopes.push(Scope::NewAddresses(attempt.user.clone()));
        }
        let table = match verifier {
            _ if view.users.contains_key(&attempt.user) => &mut self.guesses,
            Verifier::Local => {
                self.decoys.shrink_to(self.guesses_max);
                &mut self.decoys
            }
            Verifier::Directory if self.guesses.len() >= self.guesses_max => {
                return Reply::TooManyFailures { retry_after: MINUTE };
            }
            Verifier::Directory => {
                scopes.push(Scope::NewUsers(network));
                &mut self.guesses
            }
        };
        if let Some(retry_after) =
            scopes.iter().filter_map(|it| table.retry_after(now.instant, it)).max()
        {
            return Reply::TooManyFailures { retry_after };
        }
        let is_current =
            |at| verifier == Verifier::Local || now.instant.since(at) < DIRECTORY_REUSE;
        if let Some(&(password, at)) = self.verified.get(&attempt.user)
            && password == attempt.password
            && is_current(at)
        {
            self.add_known(now, &attempt.user, network);
            return Reply::KnownRight;
        }
        match scopes.iter().find_map(|scope| table.find(scope, attempt.password)) {
            Some(guess) if guess.failed_at.is_some_and(is_current) => return Reply::KnownWrong,
            Some(_) => {}
            None => table.count(now.instant, scopes, attempt.password),
        }
        Reply::Proceed
    }

    /// Records that a password was right.
    pub fn succeed(&mut self, now: Now, view: &View, attempt: &LoginAttempt) {
        for scope in all_scopes(attempt) {
            self.guesses.take_back(&scope, attempt.password);
        }
        if view.users.contains_key(&attempt.user) {
            self.verified.insert(attempt.user.clone(), (attempt.password, now.instant));
            self.add_known(now, &attempt.user, ClientNetwork::of(&attempt.address));
        }
    }

    /// Records that a password was wrong. Returns whether further attempts are delayed.
    pub fn fail(&mut self, now: Instant, attempt: &LoginAttempt) -> bool {
        let mut is_delayed = false;
        for scope in all_scopes(attempt) {
            for table in [&mut self.guesses, &mut self.decoys] {
                if table.mark_failed(now, &scope, attempt.password) {
                    is_delayed |= table.retry_after(now, &scope).is_some();
                }
            }
        }
        is_delayed
    }

    /// Follows an edit that is about to be applied to `view`. `at_ms` is the time of its command.
    pub fn follow(&mut self, view: &View, edit: &Edit, at_ms: u64) {
        // Guesses of the old password must not delay logins with the new one.
        if let Edit::PutUser(name, user) = edit
            && *user.password_hash != *NO_PASSWORD
            && view.users.get(name).is_none_or(|old| old.password_hash != user.password_hash)
        {
            self.guesses.clear_user(name);
        }
        if let Edit::DropUser(name) = edit {
            self.verified.remove(name);
            Arc::make_mut(&mut self.known).remove_until(name, at_ms);
        }
    }

    fn add_known(&mut self, now: Now, user: &Arc<str>, network: ClientNetwork) {
        if !self.known.is_up_to_date(user, network, now.unix_ms) {
            Arc::make_mut(&mut self.known).insert(user, network, now.unix_ms);
        }
    }
}

/// The scopes in which an attempt may have been counted. Its address or its user can become known
/// during the check.
fn all_scopes(attempt: &LoginAttempt) -> [Scope; 3] {
    let network = ClientNetwork::of(&attempt.address);
    [
        Scope::Address(attempt.user.clone(), network),
        Scope::NewAddresses(attempt.user.clone()),
        Scope::NewUsers(network),
    ]
}
