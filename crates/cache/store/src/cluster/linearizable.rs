//! A store of a linearizable cache, whose policy is [`Acks::Durable`].
//!
//! A change is *committed* once it is on the disks of the primary and of all in-sync replicas, of
//! which there must be one. Commands run at once, but **no reply shows a change before it is
//! committed**. So a read is handled like a write: its client counts as a writer of the turn, and
//! `host/replies.rs` holds its reply.
//!
//! ```text
//!  primary    run ─┬─ fsync ────────────────────────┬─ check the lease ─ reply
//!  replica         └─ apply ─ fsync ─ REPLCONF ACK ─┘
//! ```
//!
//! * The disks work in parallel, and one fsync covers all commands since the previous one.
//! * While everything is committed, a read needs only the lease.
//! * A new primary first appends a request for confirmations to its stream. So its first reply
//!   waits until the inherited changes are committed in its own epoch, as with the empty entry of a
//!   new Raft leader.
//! * Commands that show no keys never wait, so clients can always look for the primary.

use super::{Cluster, Member, Redirect, redirect::reads_keyspace};
use crate::{
    clients::Clients, pause::Pauses, persistence::Persistence, replication::Replication,
    role::RoleState,
};
use base::Instant;
use edge::CacheRequest;
use keyspace::{Arguments, ClientId, EvictionPolicy, Keyspace, command::Command};
use shards::Acks;
use slots::SlotSet;

/// Errors with which a blocked client is sent elsewhere.
const REDIRECTS: [&[u8]; 3] = [b"-MOVED", b"-CLUSTERDOWN", b"-READONLY"];

impl Member {
    /// Makes the client's reply wait for the commit. Returns false if nothing can be committed for
    /// lack of a replica.
    pub(super) fn begin_read(&mut self, client: ClientId, role: &RoleState) -> bool {
        let has_replica = !role.lacks_replica();
        if has_replica {
            self.writers.add(client);
        }
        has_replica
    }

    /// Admits a read that is routed to this store. `allows_stale` says whether the client has sent
    /// `READONLY`.
    pub(super) fn admit_read(
        &mut self,
        client: ClientId,
        allows_stale: bool,
        role: &RoleState,
        now: Instant,
    ) -> Result<(), Redirect> {
        if role.leading().is_none() {
            let is_rejected = !allows_stale && self.may_be_linearizable();
            return if is_rejected { Err(Redirect::ReplicaRead) } else { Ok(()) };
        }
        if !self.is_linearizable {
            return Ok(());
        }
        if !self.may_read(now) {
            return Err(Redirect::ClusterDown);
        }
        if self.begin_read(client, role) { Ok(()) } else { Err(self.no_replica()) }
    }

    /// Whether a read of all slots is unsafe, because the target of a move may already accept
    /// writes for the paused ones.
    pub(super) fn may_have_stale_slots(&self) -> bool {
        self.is_linearizable && self.paused_slots().is_some()
    }

    /// A partitioned replica can miss the change of the policy, but its node had the setting before
    /// that.
    fn may_be_linearizable(&self) -> bool {
        let node = self.shard().and_then(|it| it.topology.view.nodes.get(&it.topology.me.node));
        self.is_linearizable || node.is_some_and(|node| node.stores.policy.acks == Acks::Durable)
    }

    /// The error for a command that needs an in-sync replica.
    pub(super) fn no_replica(&self) -> Redirect {
        if self.is_linearizable { Redirect::NoCommit } else { Redirect::NoReplica }
    }

    /// Whether an error for a blocked client must wait for the commit, because it shows a change,
    /// as `WRONGTYPE` does.
    pub fn holds_error(&self, error: &[u8], role: &RoleState) -> bool {
        self.is_linearizable
            && role.leading().is_some()
            && !REDIRECTS.iter().any(|it| error.starts_with(it))
    }
}

impl Cluster {
    /// Applies the policy in the map. During a rolling restart, it overrides the node's own
    /// eviction policy.
    pub fn apply_policy(&mut self, keyspace: &mut Keyspace) {
        let Some(member) = &mut self.member else { return };
        let policy = member.shard().and_then(|it| Some(it.topology.view.map.policy(it.shard()?.1)));
        member.is_linearizable = policy.is_some_and(|policy| policy.acks == Acks::Durable);
        restrict_expiry(keyspace, member.is_linearizable, member.paused_slots());
        let (limit, eviction) = keyspace.memory_limit();
        if member.is_linearizable {
            if eviction != EvictionPolicy::NoEviction {
                member.suspended_eviction = Some(eviction);
                keyspace.limit_memory(limit, EvictionPolicy::NoEviction);
            }
        } else if let Some(eviction) = member.suspended_eviction.take() {
            keyspace.limit_memory(limit, eviction);
        }
    }

    /// Must be called when the node's settings have given the keyspace a new eviction policy.
    pub fn note_new_eviction(&mut self, keyspace: &mut Keyspace) {
        if let Some(member) = &mut self.member {
            member.suspended_eviction = None;
        }
        self.apply_policy(keyspace);
    }

    /// Whether an operator's request could show keys that are stale, or cannot be committed.
    pub fn rejects_operator_read(
        &self,
        request: &CacheRequest,
        role: &RoleState,
        pauses: &Pauses,
        keyspace: &Keyspace,
        now: Instant,
    ) -> bool {
        let Some(member) = self.member.as_ref().filter(|it| it.is_linearizable) else {
            return false;
        };
        let can_commit = member.may_read(now) && !role.lacks_replica();
        match request {
            CacheRequest::Key { key, .. } => {
                member.is_paused(slots::slot(key))
                    || pauses.holds_writes() && keyspace.key_may_have_expired(key)
            }
            CacheRequest::Keys { .. } | CacheRequest::Memory { .. } => {
                member.may_have_stale_slots() || member.view.slots_len > 0 && !can_commit
            }
            _ => false,
        }
    }

    /// Returns whether a subscriber may receive a message. A keyspace event is handled like a read
    /// of its key.
    pub fn admit_message(
        &mut self,
        client: ClientId,
        channel: &[u8],
        role: &RoleState,
        clients: &Clients,
    ) -> bool {
        let Some(member) = self.member.as_mut().filter(|it| it.is_linearizable) else {
            return true;
        };
        if !channel.starts_with(b"__keyspace@") && !channel.starts_with(b"__keyevent@") {
            return true;
        }
        if role.is_replica() {
            let session = clients.get(client);
            return session.is_some_and(|session| session.reads_replica);
        }
        member.writers.add(client);
        true
    }

    /// Whether the shard has lost its primary during this store's full sync, and finds no other.
    /// The keys in memory are then incomplete, while the files may be the last copy.
    pub fn needs_old_files(
        &self,
        replication: &Replication,
        persistence: &Persistence,
        keyspace: &Keyspace,
    ) -> bool {
        let Some(member) = self.shard().filter(|_| self.is_linearizable()) else { return false };
        replication.has_partial_keys(keyspace)
            && persistence.has_files()
            && member.shard().is_some_and(|(id, _)| member.topology.view.waiting.contains_key(&id))
    }
}

/// Tells the keyspace how keys may expire. Call it when the policy or the paused slots change.
pub(super) fn restrict_expiry(
    keyspace: &mut Keyspace,
    is_linearizable: bool,
    paused: Option<&SlotSet>,
) {
    keyspace.commits_expiry = is_linearizable;
    keyspace.paused_slots = paused.filter(|_| is_linearizable).cloned().map(Box::new);
}

/// Whether a read may have to remove an expired key or field, so that a write pause applies to it.
pub(crate) fn may_commit_expiry(
    keyspace: &Keyspace,
    command: &Command,
    args: Arguments<'_>,
) -> bool {
    if !keyspace.must_remove_expired() || !keyspace.may_have_expired() {
        return false;
    }
    let uses_unnamed_keys =
        reads_keyspace(command) || command.runs_script() || command.name == "sort_ro";
    let mut keys = command.keys_in(args).into_iter().filter_map(|(number, _)| args.get(number));
    uses_unnamed_keys || keys.any(|key| keyspace.key_may_have_expired(key))
}
