//! The mode `single` with replicas: one shard of the plane `shards`, whose stores look like standalone servers.
//!
//! Clients are never redirected. They find the primary with `SENTINEL`, and learn of a new one as they would from Redis
//! Sentinel: by the message `+switch-master`, and because their connections close.

use super::{Member, Redirect};
use crate::{session::Session, state::StoreState};
use base::Instant;
use keyspace::{ClientId, CommandError, Database, Subscription};
use shards::StoreName;

impl Member {
    /// Checks a command of a client. `access` says whether it has keys, and whether it writes.
    pub(super) fn check_standalone(
        &mut self,
        client: ClientId,
        (has_keys, writes): (bool, bool),
        now: Instant,
    ) -> Result<(), Redirect> {
        let map = &self.view.map;
        let is_replica = map.primary.is_some();
        let has_lease = !is_replica && map.has_slots() && self.view.has_lease(now);
        if !writes {
            return if !has_keys || is_replica || has_lease {
                Ok(())
            } else {
                Err(Redirect::Stale)
            };
        }
        if !has_lease {
            return Err(Redirect::ReadOnly);
        }
        if self.lacks_replica() {
            return Err(self.no_replica());
        }
        self.add_writer(client);
        Ok(())
    }
}

impl StoreState {
    /// Whether clients must use this store as a member of a Redis Cluster.
    pub fn is_sharded(&self) -> bool {
        self.cluster.as_ref().is_some_and(|member| !member.is_standalone)
    }

    /// Whether `INFO` and `CLUSTER` describe a Redis Cluster.
    pub fn answers_as_cluster(&self) -> bool {
        self.is_sharded() || self.facts.answers_as_cluster
    }

    /// Checks that clients may publish on a channel. A forged event of Sentinel would send other clients, with their
    /// passwords, to any address.
    pub fn check_channel(&self, channel: &[u8]) -> Result<(), CommandError> {
        if self.cluster.as_ref().is_some_and(|it| it.is_standalone) && is_sentinel_event(channel) {
            return Err("ERR this channel is reserved for Sentinel events: use another name".into());
        }
        Ok(())
    }

    /// A database with keys that a sharded cache could not reach.
    pub(super) fn other_database(&self) -> Option<Database> {
        let mut used = self.keyspace.database_sizes().map(|(database, ..)| database);
        used.find(|database| *database != Database::FIRST)
    }

    /// Checks that clients can reach all keys that the store has loaded. A map stays with one shard instead.
    pub fn check_databases(&self) -> Result<(), aof::Error> {
        let hidden = self.bus().and(self.other_database());
        hidden.map_or(Ok(()), |database| Err(aof::Error::OtherDatabase(database)))
    }

    /// The primary of the only shard, by the present map.
    pub(super) fn single_primary(&self) -> Option<StoreName> {
        let topology = &self.shard()?.topology;
        Some(topology.view.single_shard(topology.me.node)?.1.primary?.store)
    }

    /// Follows a new map. `former` is the result of [`Self::single_primary`] before it.
    pub(super) fn follow_single(&mut self, former: Option<StoreName>) {
        let present = self.single_primary();
        let Some(member) = &mut self.cluster else { return };
        let Some(topology) = member.shard().map(|shard| &shard.topology) else { return };
        let me = topology.me;
        let view = topology.view.clone();
        let address = |store| {
            let node = topology.node(store);
            format!("{} {}", member.sentinel_host(&node), node.address.port)
        };
        let switch = former.zip(present).filter(|(former, present)| former != present);
        let addresses = switch.map(|(former, present)| [former, present].map(address).join(" "));
        let Some(cache) = view.nodes.get(&me.node).map(|node| &node.stores.cache) else { return };
        if view.map.caches.contains_key(cache) {
            member.is_standalone = view.single_shard(me.node).is_some();
            self.keyspace.is_in_cluster = !member.is_standalone;
        }
        let Some(addresses) = addresses else { return };
        let message = format!("{cache} {addresses}");
        self.keyspace.pubsub.publish(Subscription::Channel, b"+switch-master", message.as_bytes());
        if former == Some(me) {
            self.close_data_clients(|_| true);
        }
    }

    /// Closes the selected connections, so that their clients look for the primary again. This includes subscribers, because
    /// only the primary publishes all key events. Connections that only listen to Sentinel's events stay.
    pub(super) fn close_data_clients(&mut self, is_selected: impl Fn(&Session) -> bool) {
        let runs_script = self.scripts.client();
        self.clients.close_where(|session| {
            session.store.is_none()
                && is_selected(session)
                && !listens_to_sentinel(session)
                && runs_script != Some(session.caller.client)
        });
    }
}

/// Whether a channel is named like an event of Sentinel. Some clients ignore the case. Signed numbers, such as phone
/// numbers, are ordinary channels.
fn is_sentinel_event(channel: &[u8]) -> bool {
    /// Events that Sentinel's documentation or clients spell without a sign.
    const UNSIGNED: [&[u8]; 4] =
        [b"switch-master", b"failover-end", b"failover-end-for-timeout", b"fix-slave-config"];
    match channel {
        [b'+' | b'-', name @ ..] => !name.iter().any(u8::is_ascii_digit),
        name => UNSIGNED.iter().any(|event| event.eq_ignore_ascii_case(name)),
    }
}

/// Whether a connection has subscriptions, and all are to events of Sentinel, such as `+switch-master` or `-sdown`.
fn listens_to_sentinel(session: &Session) -> bool {
    let kinds = [Subscription::Channel, Subscription::Pattern, Subscription::Shard];
    let mut names = kinds.into_iter().flat_map(|kind| session.subscriptions.of(kind));
    !session.subscriptions.is_empty() && names.all(|name| matches!(name.first(), Some(b'+' | b'-')))
}
