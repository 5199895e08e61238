//! How often a node in a minority asks the same client to move.
//!
//! A client returns if it knows no other node, if the others are down, or by chance behind a load
//! balancer. Only the last kind gains from another request, and every reconnect is a small risk for
//! an SDK. So the pauses double, and the requests end.

use crate::TransportId;
use base::{Duration, Instant};
use nacos::{ClientHost, MovableClient};
use std::collections::BTreeMap;

/// Time for which a client may stay after its first return. SDKs register and subscribe again
/// within it.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
/// A client that has returned this often stays.
const RETURNS_MAX: u32 = 5;
/// A host that has been away for this time counts as new.
const MEMORY_TIME: Duration = Duration::from_secs(60);
/// Maximum number of remembered hosts. Further ones are not asked until there is room.
const HOSTS_MAX: usize = 100_000;

struct Asked {
    times: u32,
    last_seen: Instant,
}

/// The hosts that were asked to move. SDKs have no identity that outlasts a connection, so those of
/// one host move together.
#[derive(Default)]
pub(super) struct Backoff {
    hosts: BTreeMap<ClientHost, Asked>,
}

impl Backoff {
    /// Selects the connections to ask now. `clients` must be sorted by age, oldest first.
    pub(super) fn select(
        &mut self,
        now: Instant,
        clients: &[(TransportId, MovableClient)],
    ) -> Vec<TransportId> {
        self.hosts.retain(|_, asked| now.since(asked.last_seen) < MEMORY_TIME);
        let mut decisions = BTreeMap::new();
        let mut selected = Vec::new();
        for (transport, client) in clients {
            if *decisions.entry(client.host).or_insert_with(|| self.take_turn(now, client)) {
                selected.push(*transport);
            }
        }
        selected
    }

    /// Returns whether the host of this connection is due, and counts the request if so.
    fn take_turn(&mut self, now: Instant, oldest: &MovableClient) -> bool {
        if self.hosts.len() >= HOSTS_MAX && !self.hosts.contains_key(&oldest.host) {
            return false;
        }
        let asked = self.hosts.entry(oldest.host).or_insert(Asked { times: 0, last_seen: now });
        asked.last_seen = now;
        let is_due = match asked.times {
            0 => true,
            RETURNS_MAX.. => false,
            returns => oldest.connected_for >= FIRST_PAUSE * 2_u32.pow(returns - 1),
        };
        if is_due {
            asked.times += 1;
        }
        is_due
    }
}
