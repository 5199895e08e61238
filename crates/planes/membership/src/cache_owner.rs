//! The node that runs the cache.
//!
//! Only one node runs the cache, because caches on several nodes would share no data and clients
//! would miss each other's keys. A node claims the cache in the Raft log before it opens the port,
//! and the first claim wins.
//!
//! The claim outlives partitions and restarts. It ends when the owner starts with the cache
//! disabled, or is removed from the cluster. An owner that is reported down keeps the claim,
//! because it may be alive behind a partition.
//!
//! The stores of a Redis Cluster need no claim. Their nodes are recorded all the same, so that the
//! others know that there is a cache while all of these nodes are down. No node claims the cache
//! while another one runs such stores: a former replica would accept writes beside its primary.
//! When a cache gives up its replicas, the node of the last primary keeps its record until it has
//! the claim. Otherwise an empty spare could win.

use crate::{Cluster, Command, Output};

impl Cluster {
    pub(crate) fn accept_cache_settings(&mut self) {
        self.membership.has_accepted_cache_settings = true;
        self.reconcile_cache();
    }

    pub(crate) fn yield_cache(&mut self) {
        self.membership.yields_cache = true;
        if self.settings.cache && self.replicated.with_stores.contains(&self.me.node) {
            self.reconcile_cache();
        }
    }

    /// Proposes to claim the cache for this node, or to release it. A lost proposal is repeated at
    /// the next reconciliation.
    pub(crate) fn reconcile_cache(&mut self) {
        if let Some(command) = self.cache_change() {
            self.outputs.push_back(Output::ProposeInternal(command));
        }
    }

    /// Claim, release or record that this node must propose to match its settings. `None` if none
    /// is needed, if no leader is known, or if this node is not a member.
    pub(crate) fn cache_change(&self) -> Option<Command> {
        let me = self.me.node;
        if self.membership.leader.is_none() || !self.membership.is_member(me) {
            return None;
        }
        let with_stores = &self.replicated.with_stores;
        let is_only_cache = with_stores.iter().all(|node| *node == me);
        let runs = self.settings.stores;
        match self.replicated.cache {
            None if self.settings.cache && with_stores.is_empty() => Some(Command::ClaimCache(me)),
            _ if !self.membership.has_accepted_cache_settings => None,
            None if self.settings.cache && is_only_cache => Some(Command::ClaimCache(me)),
            None if self.settings.cache && !self.membership.yields_cache => None,
            // The record precedes the release, so that no other node claims the cache in between.
            _ if with_stores.contains(&me) != runs => Some(Command::RunStores { node: me, runs }),
            Some(owner) if owner == me && !self.settings.cache => Some(Command::ReleaseCache(me)),
            Some(_) | None => None,
        }
    }
}
