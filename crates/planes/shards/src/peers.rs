//! The exchange of messages: leases, elections, and the gossip of the map.

use crate::{
    Command, Effect, Load, Map, Message, ShardId, Shards, StoreName,
    announcement::ShardBits,
    election::Election,
    message::{Body, Claim, Grant},
    shards::TICK,
};
use base::{Duration, Instant, LogIndex, NodeId};

/// Interval at which a node tells one random node the version of its map.
const GOSSIP_INTERVAL: Duration = Duration::from_secs(1);
/// A node that is behind asks for the changes at most this often.
const FETCH_INTERVAL: Duration = Duration::from_millis(100);
/// Shortest interval at which a new primary asks for votes. It grows with the time that the primary
/// has waited.
const ASK_INTERVAL_MIN: Duration = Duration::from_millis(5);

impl Shards {
    pub(crate) fn send(&mut self, to: NodeId, body: Body) {
        if to == self.me {
            return self.loopback.push_back(body);
        }
        self.effect(Effect::Peer(to, Message { version: self.map.version, body }));
    }

    pub(crate) fn send_to_voters(&mut self, body: &Body) {
        self.map.voters.all().into_iter().for_each(|voter| self.send(voter, body.clone()));
    }

    pub(crate) fn receive(&mut self, from: NodeId, Message { version, body }: Message) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.version = version;
        }
        self.handle(from, version, body);
        if version > self.map.version && self.next_fetch <= self.now.instant {
            self.next_fetch = self.now.instant.after(FETCH_INTERVAL);
            self.send(from, Body::Fetch);
        }
    }

    pub(crate) fn handle(&mut self, from: NodeId, version: LogIndex, body: Body) {
        match body {
            Body::Version | Body::Fetch if version < self.map.version => {
                let map = Box::new(self.map.changes_since(version));
                let unchanged =
                    self.map.shards.keys().copied().filter(|id| !map.shards.contains_key(id));
                self.send(
                    from,
                    Body::Changes { since: version, unchanged: unchanged.collect(), map },
                );
            }
            Body::Version | Body::Fetch => {}
            Body::Changes { since, map, unchanged } => self.merge(since, *map, &unchanged),
            Body::Renew { sent, claims } => self.confirm(from, sent, claims),
            Body::Confirm { sent, voters, grants } => {
                self.count((from, voters), Instant::from_nanos(sent), &grants);
            }
            Body::Release { shard, epoch } => self.voter.release(shard, epoch),
            Body::Ask { shard, round, store } => self.ask_store(store, from, shard, round),
            Body::Answer { shard, round, store, run, key_state } => {
                if let Some(election) = self.elections.get_mut(&shard) {
                    election.answer(round, StoreName { node: from, number: store }, run, key_state);
                }
            }
            Body::HandOver { shard, epoch, to } => {
                self.note_choice(shard, epoch);
                self.hand_over(shard, epoch, to);
            }
            Body::Load { shard, load } => {
                let now = self.now.instant;
                let capacity = |it: &_| self.view.capacity(it);
                self.statistics.record(now, &self.map, (shard, load), capacity);
                self.view_is_old = true;
            }
            Body::Switch { id, store, answer } => {
                self.count_answer(id, StoreName { node: from, number: store }, *answer)
            }
            Body::Publish(publications) => self.deliver(from, publications),
            Body::Published { bytes } => self.confirm_publications(from, bytes),
        }
    }

    fn merge(&mut self, since: LogIndex, mut map: Map, unchanged: &ShardBits) {
        for (id, shard) in self.map.shards.iter().filter(|(id, _)| unchanged.contains(**id)) {
            map.shards.entry(*id).or_insert_with(|| shard.clone());
        }
        if since <= self.map.version && map.is_valid() {
            self.take_map(map);
        }
    }

    /// Sends the load of a local primary to the voters.
    pub(crate) fn report_load(&mut self, number: u8, load: Load) {
        if let Some((shard, _)) = self.map.shard_of(StoreName { node: self.me, number }) {
            self.send_to_voters(&Body::Load { shard, load });
        }
    }

    /// The log is usually faster. Gossip serves a node that cannot reach the leader, or is loading
    /// a snapshot.
    pub(crate) fn spread_version(&mut self) {
        if self.now.instant.since(self.last_gossip) < GOSSIP_INTERVAL {
            return;
        }
        self.last_gossip = self.now.instant;
        let others = self.peers.iter().filter(|(node, peer)| peer.is_up && **node != self.me);
        let others: Vec<NodeId> = others.map(|(node, _)| *node).collect();
        if !others.is_empty() {
            let chosen = others[self.rng.below(others.len() as u64) as usize];
            self.send(chosen, Body::Version);
        }
        // The leader waits for the former voters to know of their successors.
        if let Some(leader) = self.leader.filter(|_| self.map.voters.former.is_some()) {
            self.send(leader, Body::Version);
        }
    }

    /// Asks the voters to confirm the primaries of this node. A hung store is left out, so it alone
    /// loses its lease.
    pub(crate) fn renew_leases(&mut self) {
        let now = self.now.instant;
        self.last_renewal = now;
        let claims: Vec<Claim> =
            self.stores.values().filter_map(|it| it.claim(now, &self.view)).collect();
        if !claims.is_empty() {
            self.send_to_voters(&Body::Renew { sent: now.as_nanos(), claims });
        }
    }

    /// Time at which a primary that waits for its votes asks again.
    pub(crate) fn next_renewal(&self) -> Option<Instant> {
        let leaderships = self.stores.values().filter_map(|store| store.leadership.as_ref());
        let newest = leaderships.filter(|it| it.lease.end().is_none()).map(|it| it.since).max()?;
        if newest > self.last_renewal {
            return Some(newest);
        }
        let interval = (self.last_renewal.since(newest) / 16).clamp(ASK_INTERVAL_MIN, TICK);
        Some(self.last_renewal.after(interval))
    }

    pub(crate) fn renew_leases_if_due(&mut self) {
        if self.next_renewal().is_some_and(|due| due <= self.now.instant) {
            self.renew_leases();
        }
    }

    fn confirm(&mut self, from: NodeId, sent: u64, claims: Vec<Claim>) {
        // The map on its disk may name an epoch that this node has already voted to end.
        if !self.is_caught_up {
            return;
        }
        // The leader does not wait for a removed voter to learn the new list.
        if self.members.removed.contains(&self.me) {
            return;
        }
        let now = self.now.instant;
        let is_alone = self.is_alone();
        let confirm = |claim| self.voter.confirm(now, &self.map, claim, is_alone);
        let grants = claims.into_iter().filter_map(confirm).collect();
        self.send(from, Body::Confirm { sent, voters: self.map.voters.version, grants });
    }

    fn count(&mut self, voter: (NodeId, LogIndex), sent: Instant, grants: &[Grant]) {
        for leadership in self.stores.values_mut().filter_map(|store| store.leadership.as_mut()) {
            let grant = grants.iter().find(|grant| grant.epoch == leadership.epoch);
            if let Some(grant) = grant.filter(|_| sent <= self.now.instant) {
                leadership.lease.count(&self.map.voters, voter, sent, *grant);
            }
        }
    }

    /// Runs an election for each failed shard that has a store on this node.
    pub(crate) fn run_elections(&mut self) {
        let map = self.map.clone();
        let now = self.now;
        let failed = self.failed_local_shards();
        self.elections.retain(|id, election| {
            map.shards.get(id).is_some_and(|shard| shard.epoch == election.epoch)
                && (failed.contains(id) || election.accepts_loss && self.view.has_failed(*id))
        });
        for id in failed {
            self.elections
                .entry(id)
                .or_insert_with(|| Election::new(now.instant, &map.shards[&id]));
        }
        for id in self.elections.keys().copied().collect::<Vec<ShardId>>() {
            let shard = &map.shards[&id];
            let holders = self.possible_holders(shard);
            let election = self.elections.get_mut(&id).expect("listed");
            election.follow(now.instant, shard);
            let change =
                election.decide(now, shard, map.policy(shard).acks, &self.members, &holders);
            if let Some(round) = election.ask(now.instant, || self.rng.next_u64()) {
                for store in &shard.stores {
                    self.send(store.node, Body::Ask { shard: id, round, store: store.number });
                }
            }
            if let Some(change) = change {
                self.propose(Command::Change { shard: id, expected: shard.version, change });
            }
        }
    }
}
