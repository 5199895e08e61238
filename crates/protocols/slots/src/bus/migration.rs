//! Replica migration: a replica of a primary with several replicas moves to a primary without one,
//! if it trusts that primary.

use super::Bus;
use crate::{NodeFlags, StoreId};
use alloc::collections::BTreeMap;
use alloc::format;
use base::Duration;

/// A primary must have been without replicas for this long.
const DELAY: Duration = Duration::from_secs(5);

impl Bus {
    pub(super) fn migrate_to_orphan(&mut self) {
        let Some(primary) = self.members.me().primary else { return };
        if !self.settings.allow_replica_migration || !self.availability.is_ok() {
            return;
        }
        let replicas = self.count_working_replicas();
        let working =
            self.members.iter().filter(|member| member.is_primary() && !member.has_failed());
        let counts = working.map(|member| replicas.get(&member.id).copied().unwrap_or(0));
        let most = counts.max().unwrap_or(0);
        if most < 2 || replicas.get(&primary) != Some(&most) || !self.can_leave(primary) {
            return;
        }
        let target = self.find_orphan(&replicas);
        // Only the candidate with the smallest id moves, because one replica is enough.
        let candidates = self.members.iter().filter(|member| {
            member.primary.is_some_and(|primary| replicas.get(&primary) == Some(&most))
        });
        let is_first = candidates.map(|member| member.id).min() == Some(self.id());
        if let Some(target) = target.filter(|_| is_first) {
            self.log(format!("replica migrates to a primary without replicas primary={target}"));
            self.follow(target);
        }
    }

    fn count_working_replicas(&self) -> BTreeMap<StoreId, usize> {
        let mut counts = BTreeMap::new();
        for replica in self.members.iter().filter(|member| !member.has_failed()) {
            if let Some(primary) = replica.primary {
                *counts.entry(primary).or_default() += 1;
            }
        }
        counts
    }

    /// Whether enough replicas stay with `primary`.
    fn can_leave(&self, primary: StoreId) -> bool {
        let replicas = self.members.replicas(primary);
        let reachable = replicas.filter(|replica| !replica.flags.any(NodeFlags::FAILING));
        reachable.count() > self.settings.migration_barrier
    }

    /// Records which primaries have no replicas, and returns one that has had none for longer than
    /// [`DELAY`].
    fn find_orphan(&mut self, replicas: &BTreeMap<StoreId, usize>) -> Option<StoreId> {
        let now = self.now.instant;
        let mut target = None;
        for member in self.members.iter_mut() {
            let orphaned = member.is_voter()
                && member.is_trusted
                && !member.has_failed()
                && member.flags.any(NodeFlags::MIGRATE_TO)
                && !replicas.contains_key(&member.id);
            member.orphaned = orphaned.then(|| member.orphaned.unwrap_or(now));
            if target.is_none() && member.orphaned.is_some_and(|since| now.since(since) > DELAY) {
                target = Some(member.id);
            }
        }
        target
    }
}
