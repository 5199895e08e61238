//! Sends the stream to the replicas, and limits what they cost together.
//!
//! A replica has no buffer, only an offset in the backlog. It receives nothing while it loads a
//! snapshot or its socket is full. Any user who may read all keys can act as a replica, so the
//! number of *external* replicas is limited: those that are no stores of the same shard. The limits
//! apply separately to the replication user, so that other users cannot lock it out.

use super::{Replica, ReplicaState, Replication};
use crate::{clients::Clients, output::TurnOutput};
use keyspace::{ClientId, CommandError};
use std::{collections::BTreeMap, rc::Rc};

/// Maximum number of external replicas.
const REPLICAS_MAX: usize = 32;
/// Maximum number of snapshots for external replicas at a time. Each keeps the old versions of the
/// keys that clients change.
const FULL_SYNCS_MAX: usize = 4;
/// Maximum size of the stream that is not sent to a replica yet.
const LAG_BYTES_MAX: u64 = 256 << 20;
/// Size of the stream from which a replica receives no more in one turn.
const TURN_BYTES_MAX: u64 = 16 << 20;
/// Maximum effects of one script. They enter the stream at once, and must leave room for the writes
/// that follow, or the replicas would be dropped.
pub(crate) const EFFECT_BYTES_MAX: usize = (LAG_BYTES_MAX - TURN_BYTES_MAX) as usize;

impl Replication {
    fn external_replicas(&self, is_replication_user: bool) -> impl Iterator<Item = &Replica> {
        self.replicas
            .values()
            .filter(|it| it.store.is_none() && it.state != ReplicaState::Greeting)
            .filter(move |it| it.is_replication_user == is_replication_user)
    }

    /// Checks that there is room for another external replica.
    pub fn check_replicas_max(&self, is_replication_user: bool) -> Result<(), CommandError> {
        if self.external_replicas(is_replication_user).count() < REPLICAS_MAX {
            return Ok(());
        }
        let text = format!(
            "ERR this store already has {REPLICAS_MAX} replicas: follow one of them instead"
        );
        Err(CommandError::Other(text.into()))
    }

    /// A replica whose full synchronisation can begin.
    pub(super) fn next_full_sync(&self) -> Option<ClientId> {
        let [others_have_room, user_has_room] = [false, true].map(|is_replication_user| {
            let replicas = self.external_replicas(is_replication_user);
            replicas.filter(|it| it.state == ReplicaState::Receiving).count() < FULL_SYNCS_MAX
        });
        let has_room =
            |it: &Replica| if it.is_replication_user { user_has_room } else { others_have_room };
        let mut waiting =
            self.replicas.iter().filter(|(_, it)| it.state == ReplicaState::Requested);
        waiting.find(|(_, it)| has_room(it) || it.store.is_some()).map(|(client, _)| *client)
    }

    /// The writes of the present turn do not count, so that a single large value disconnects
    /// nobody.
    fn drop_lagging_replicas(&mut self) {
        if self.turn_end == self.backlog.end {
            return;
        }
        let oldest = self.turn_end.saturating_sub(LAG_BYTES_MAX);
        let lagging =
            self.replicas.iter().filter(|(_, it)| it.sent.is_some_and(|sent| sent < oldest));
        for client in lagging.map(|(client, _)| *client).collect::<Vec<_>>() {
            self.drop_replica(client);
        }
        self.turn_end = self.backlog.end;
    }

    /// The replicas that can take more of the stream now, each with the offset at which it
    /// continues.
    fn ready_replicas(&self, clients: &Clients) -> impl Iterator<Item = (ClientId, u64)> {
        self.replicas.iter().filter_map(|(client, replica)| {
            let sent = replica.sent.filter(|sent| *sent < self.backlog.end)?;
            let session = clients.get(*client)?;
            (replica.state == ReplicaState::Online && !session.is_congested)
                .then_some((*client, sent))
        })
    }

    pub(super) fn has_stream_to_send(&self, clients: &Clients) -> bool {
        self.ready_replicas(clients).next().is_some()
    }

    /// Sends the stream to the replicas that are ready, and frees the part that nobody needs any
    /// more.
    pub(super) fn send_stream(&mut self, clients: &Clients, output: &mut TurnOutput) {
        self.drop_lagging_replicas();
        // Replicas at the same offset also share an incomplete block.
        let mut parts = BTreeMap::new();
        for (client, mut sent) in self.ready_replicas(clients).collect::<Vec<_>>() {
            let end = self.backlog.end.min(sent + TURN_BYTES_MAX);
            while sent < end {
                let backlog = &self.backlog;
                let part = Rc::clone(parts.entry(sent).or_insert_with(|| backlog.part_at(sent)));
                sent += part.bytes().len() as u64;
                output.send_part(client, part);
            }
            self.replicas.get_mut(&client).expect("it is ready").sent = Some(sent);
        }
        let Self { replicas, backlog, .. } = self;
        let needed = replicas.values().filter_map(|replica| replica.sent).min();
        backlog.trim(needed.unwrap_or(backlog.end));
    }
}
