//! A limited resource that the histories of all namespaces share.

use crate::ConfigKey;
use base::Revision;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The use of bytes or rows. One namespace may use everything, but the largest one gives way first.
/// So a busy namespace cannot push out the history of a quiet one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Pool {
    total: u64,
    shares: BTreeMap<Arc<str>, Share>,
    /// The namespaces of `shares`, by their amounts.
    by_amount: BTreeSet<(u64, Arc<str>)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Share {
    amount: u64,
    by_age: BTreeSet<(Revision, Arc<ConfigKey>)>,
}

impl Pool {
    pub fn total(&self) -> u64 {
        self.total
    }

    pub fn add(&mut self, key: &Arc<ConfigKey>, since: Revision, amount: u64) {
        self.total += amount;
        self.edit(&key.namespace, |share| {
            share.amount += amount;
            share.by_age.insert((since, Arc::clone(key)));
        });
    }

    /// Undoes an `add` with the same arguments.
    pub fn remove(&mut self, key: &Arc<ConfigKey>, since: Revision, amount: u64) {
        self.total -= amount;
        self.edit(&key.namespace, |share| {
            share.amount -= amount;
            share.by_age.remove(&(since, Arc::clone(key)));
        });
    }

    /// The config that must give up a row, if the total exceeds this limit.
    pub fn victim(&self, total_max: u64) -> Option<&Arc<ConfigKey>> {
        let (_, namespace) = self.by_amount.last().filter(|_| self.total > total_max)?;
        self.shares[namespace].by_age.first().map(|(_, key)| key)
    }

    fn edit(&mut self, namespace: &Arc<str>, edit: impl FnOnce(&mut Share)) {
        let share = self.shares.entry(Arc::clone(namespace)).or_default();
        self.by_amount.remove(&(share.amount, Arc::clone(namespace)));
        edit(share);
        if share.by_age.is_empty() {
            self.shares.remove(namespace);
        } else {
            self.by_amount.insert((share.amount, Arc::clone(namespace)));
        }
    }
}
