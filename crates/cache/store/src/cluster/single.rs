//! The mode `single` with replicas: one shard of the plane `shards`, whose stores look like
//! standalone servers.
//!
//! Clients are never redirected. They find the primary with `SENTINEL`, and learn of a new one as
//! they would from Redis Sentinel: by the message `+switch-master`, and because their connections
//! close.

use super::{Member, Redirect};
use crate::{clients::Clients, role::RoleState, scripts::Scripts, session::Session};
use base::Instant;
use keyspace::{ClientId, Database, Keyspace, Subscription};
use shards::StoreName;

impl Member {
    /// Checks a command of a client. `access` says whether it has keys, and whether it writes.
    pub(super) fn check_standalone(
        &mut self,
        client: ClientId,
        (has_keys, writes): (bool, bool),
        role: &RoleState,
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
        if role.lacks_replica() {
            return Err(self.no_replica());
        }
        self.writers.add(client);
        Ok(())
    }

    /// Applies a new map: decides whether clients still see a standalone server, and tells them if
    /// the primary is no longer `former`.
    pub(super) fn announce_primary(
        &mut self,
        former: Option<StoreName>,
        keyspace: &mut Keyspace,
        clients: &mut Clients,
        scripts: &Scripts,
    ) {
        let Some(topology) = self.shard().map(|shard| &shard.topology) else { return };
        let present = topology.single_primary();
        let me = topology.me;
        let view = topology.view.clone();
        let address = |store| {
            let node = topology.node(store);
            format!("{} {}", self.sentinel_host(&node), node.address.port)
        };
        let switch = former.zip(present).filter(|(former, present)| former != present);
        let addresses = switch.map(|(former, present)| [former, present].map(address).join(" "));
        let Some(cache) = view.nodes.get(&me.node).map(|node| &node.stores.cache) else { return };
        if view.map.caches.contains_key(cache) {
            self.is_standalone = view.single_shard(me.node).is_some();
            keyspace.is_in_cluster = !self.is_standalone;
        }
        let Some(addresses) = addresses else { return };
        let message = format!("{cache} {addresses}");
        keyspace.pubsub.publish(Subscription::Channel, b"+switch-master", message.as_bytes());
        if former == Some(me) {
            close_data_clients(clients, scripts, |_| true);
        }
    }
}

/// A database with keys that a sharded cache could not reach.
pub(super) fn other_database(keyspace: &Keyspace) -> Option<Database> {
    let mut used = keyspace.database_sizes().map(|(database, ..)| database);
    used.find(|database| *database != Database::FIRST)
}

/// Closes the selected connections, so that their clients look for the primary again. This includes
/// subscribers, because only the primary publishes all key events. Connections that only listen to
/// Sentinel's events stay.
pub(super) fn close_data_clients(
    clients: &mut Clients,
    scripts: &Scripts,
    is_selected: impl Fn(&Session) -> bool,
) {
    let runs_script = scripts.client();
    clients.close_where(|session| {
        session.store.is_none()
            && is_selected(session)
            && !listens_to_sentinel(session)
            && runs_script != Some(session.caller.client)
    });
}

/// Whether a channel is named like an event of Sentinel. Some clients ignore the case. Signed
/// numbers, such as phone numbers, are ordinary channels.
pub(super) fn is_sentinel_event(channel: &[u8]) -> bool {
    /// Events that Sentinel's documentation or clients spell without a sign.
    const UNSIGNED: [&[u8]; 4] =
        [b"switch-master", b"failover-end", b"failover-end-for-timeout", b"fix-slave-config"];
    match channel {
        [b'+' | b'-', name @ ..] => !name.iter().any(u8::is_ascii_digit),
        name => UNSIGNED.iter().any(|event| event.eq_ignore_ascii_case(name)),
    }
}

/// Whether a connection has subscriptions, and all are to events of Sentinel, such as
/// `+switch-master` or `-sdown`.
fn listens_to_sentinel(session: &Session) -> bool {
    let kinds = [Subscription::Channel, Subscription::Pattern, Subscription::Shard];
    let mut names = kinds.into_iter().flat_map(|kind| session.subscriptions.of(kind));
    !session.subscriptions.is_empty() && names.all(|name| matches!(name.first(), Some(b'+' | b'-')))
}
