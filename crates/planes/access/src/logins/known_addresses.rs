//! The addresses from which users have logged in. Guesses from elsewhere do not delay them.

use super::ClientNetwork;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

const DAY_MS: u64 = 24 * 3_600_000;
/// An address is new again this long after its last login, because it may have passed to someone
/// else.
const EXPIRY_MS: u64 = 30 * DAY_MS;
/// Maximum number of addresses of one user. Beyond it, the least recently used one is dropped.
pub(super) const ADDRESSES_PER_USER_MAX: usize = 4096;
/// Maximum number of addresses of all users. Beyond it, the user with the most addresses loses one.
const ADDRESSES_MAX: usize = 100_000;

/// The time of the last login for each user and address, in milliseconds since 1970. It lags by up
/// to a day, so that repeated logins do not change the value. A node keeps it across restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddresses {
    users: BTreeMap<Arc<str>, Arc<BTreeMap<ClientNetwork, u64>>>,
}

impl KnownAddresses {
    /// The node's own machine is always known, so that an operator can log in there during an
    /// attack.
    pub(super) fn contains(&self, user: &str, network: ClientNetwork, now_ms: u64) -> bool {
        self.age_ms(user, network, now_ms).is_some_and(|age| age < EXPIRY_MS)
    }

    /// Whether a login at this time needs no [`Self::insert`].
    pub(super) fn is_up_to_date(&self, user: &str, network: ClientNetwork, now_ms: u64) -> bool {
        self.age_ms(user, network, now_ms).is_some_and(|age| age < DAY_MS)
    }

    pub(super) fn insert(&mut self, user: &Arc<str>, network: ClientNetwork, now_ms: u64) {
        let addresses = Arc::make_mut(self.users.entry(user.clone()).or_default());
        addresses.insert(network, now_ms);
        if addresses.len() > ADDRESSES_PER_USER_MAX {
            remove_oldest(addresses);
        }
        if self.users.values().map(|it| it.len()).sum::<usize>() > ADDRESSES_MAX
            && let Some(largest) = self.users.values_mut().max_by_key(|it| it.len())
        {
            remove_oldest(Arc::make_mut(largest));
        }
    }

    /// Forgets a user who was deleted at this time. Later logins stay: a restart applies old
    /// deletions again.
    pub(super) fn remove_until(&mut self, user: &str, at_ms: u64) {
        let Some(addresses) = self.users.get_mut(user) else { return };
        Arc::make_mut(addresses).retain(|_, login_ms| *login_ms > at_ms);
        if addresses.is_empty() {
            self.users.remove(user);
        }
    }

    fn age_ms(&self, user: &str, network: ClientNetwork, now_ms: u64) -> Option<u64> {
        if network.is_local() {
            return Some(0);
        }
        Some(now_ms.saturating_sub(*self.users.get(user)?.get(&network)?))
    }
}

fn remove_oldest(addresses: &mut BTreeMap<ClientNetwork, u64>) {
    if let Some((&oldest, _)) = addresses.iter().min_by_key(|(_, login_ms)| **login_ms) {
        addresses.remove(&oldest);
    }
}
