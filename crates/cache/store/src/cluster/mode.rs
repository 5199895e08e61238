//! The differences between the cluster modes. The rest of the store asks [`Cluster`] what to do,
//! and not for the mode.
//!
//! | | alone | `manual` | `auto`, and `single` with replicas |
//! |---|---|---|---|
//! | slots and role come from | `REPLICAOF` | the bus | the node |
//! | a lease is needed for | nothing | writes | reads and writes |
//! | replies wait for | nothing | the nodes file | the replicas, depending on `acks` |
//! | `PUBLISH` travels by | the stream | the bus | the node |
//! | the files record a position | no | no | yes |
//! | slots move by | | `MIGRATE` | `moves.rs` |

use super::{
    Cluster, ClusterBus, ClusterRow, ClusterView, Member, Membership, PreferredEndpoint, Redirect,
    SlotMigration,
    loaded::LoadedKeys,
    manual::ManualMember,
    member::Authority,
    shard::ShardMember,
    single::{is_sentinel_event, other_database},
    switch::Switcher,
    topology::Topology,
};
use crate::{
    persistence::Persistence,
    replication::{Replication, number_in},
    role::RoleState,
    scripts::Scripts,
    session::{Asking, Session},
};
use aof::SetAside;
use base::{Instant, LogIndex, Now};
use edge::ShardProgress;
use keyspace::{
    ClientId, CommandError, Database, KeyLocation, Keyspace, Subscription, command::Command,
};
use shards::{Epoch, Position, PromotionEvent, Run, StoreName};
use slots::{FailoverMode, Publication, ReplicaLogin, SLOTS, SlotSet, StoreId};
use std::sync::Arc;

/// Assumed maximum growth of a replication stream, in bytes per millisecond. In a cluster, a new
/// stream starts at the offset `unix_ms * STREAM_BYTES_PER_MS`. No earlier stream has grown faster,
/// so offsets after a restart are higher than all offsets before it.
const STREAM_BYTES_PER_MS: u64 = 1 << 20;

/// Maximum combined size of a channel name and a message in a cluster. Both must fit into one frame
/// of the cluster bus, together with the frame's other fields.
const MESSAGE_BYTES_MAX: usize = slots::PUBLISH_BYTES_MAX - (1 << 20);

/// Answer to commands that need a cluster bus.
const NO_BUS: &str = "ERR Trine assigns the slots and roles of this cache itself: see `trine cache plan` and `trine cache failover`";

const NOT_AUTO: &str =
    "ERR whole slots move only in the mode auto: use CLUSTER SETSLOT and MIGRATE";

/// Progress outside of the store that some replies wait for: of the nodes file, or of the replicas.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Barrier {
    pub needed: u64,
    pub reached: u64,
}

/// What a member of a cluster tells its primary in the handshake.
#[derive(Clone, Copy)]
pub(crate) struct Identity {
    pub id: StoreId,
    /// Its run, if its node has assigned the primary.
    pub run: Option<Run>,
    /// The id that the primary must have, if the bus has assigned it.
    pub primary: Option<StoreId>,
}

/// Membership.
impl Cluster {
    /// Makes the store a member of a cluster. `run_id` is the random id of this run, in hexadecimal
    /// digits.
    pub fn join(
        &mut self,
        membership: Membership,
        endpoint: PreferredEndpoint,
        run_id: &str,
        keyspace: &mut Keyspace,
    ) {
        self.member = Some(Member::new(membership, endpoint, number_in(run_id).expect("an id")));
        keyspace.is_in_cluster = self.is_sharded();
        keyspace.awaits_sharding = self.is_sharded();
    }

    /// The other stores and their slots, for replies that describe them.
    pub fn member(&self) -> Option<&Member> {
        self.member.as_ref()
    }

    /// The slot map and its lease.
    pub fn view(&self) -> Option<&Arc<ClusterView>> {
        self.member().map(|member| &member.view)
    }

    /// Whether clients must use this store as a member of a Redis Cluster.
    pub fn is_sharded(&self) -> bool {
        self.member().is_some_and(|member| !member.is_standalone)
    }

    pub fn is_linearizable(&self) -> bool {
        self.member().is_some_and(|member| member.is_linearizable)
    }

    /// Whether the keys of this store's shard are unavailable, as far as the store knows.
    pub fn is_down(&self) -> bool {
        self.member().is_some_and(Member::is_down)
    }

    /// The slots of this store, or of its primary.
    pub fn shard_slots(&self) -> SlotSet {
        self.view().map_or_else(SlotSet::all, |view| view.map.shard_slots())
    }

    /// Version of the last map from the node.
    pub fn map_version(&self) -> Option<LogIndex> {
        self.shard().map(ShardMember::map_version)
    }

    /// The stores that `SENTINEL` describes, if clients find the primary that way.
    pub fn sentinel_group(&self) -> Option<(&Member, &Topology)> {
        Some((self.member().filter(|it| it.is_standalone)?, &self.shard()?.topology))
    }

    /// Whether the next turn must begin at once.
    pub fn has_work(&self) -> bool {
        match self.authority() {
            None => false,
            Some(Authority::Bus(manual)) => manual.has_lost_slots(),
            Some(Authority::Node(shard)) => shard.outbox.wants_report(),
        }
    }

    /// The end of the lease or of a step of a move. The store must notice it even if it receives
    /// nothing.
    pub fn deadline(&self, role: &RoleState, now: Instant) -> Option<Instant> {
        let lease_end = role.leading().map(|it| it.lease_end).filter(|end| *end > now);
        lease_end.into_iter().chain(self.shard()?.moves.deadline()).min()
    }

    /// See [`crate::StoreHost::check_invariants`].
    pub fn check_invariants(&self, role: &RoleState, position: Option<Position>) {
        match self.shard() {
            Some(shard) => shard.check_invariants(role, position),
            None => assert!(role.leading().is_none(), "only the node grants the lease of a shard"),
        }
        if self.shard().is_some() && role.leading().is_none() {
            assert!(!self.has_lease(Instant::START), "a lease ends with its role");
        }
        if let Some(switcher) = self.switcher() {
            switcher.check_invariants(self.shard().is_some());
        }
    }

    fn authority(&self) -> Option<&Authority> {
        self.member().map(|member| &member.authority)
    }

    fn authority_mut(&mut self) -> Option<&mut Authority> {
        self.member.as_mut().map(|member| &mut member.authority)
    }

    pub(super) fn bus(&self) -> Option<&ClusterBus> {
        self.member()?.bus()
    }

    pub(super) fn manual_mut(&mut self) -> Option<(&mut ManualMember, &mut Arc<ClusterView>)> {
        let Member { authority, view, .. } = self.member.as_mut()?;
        match authority {
            Authority::Bus(manual) => Some((manual, view)),
            Authority::Node(_) => None,
        }
    }

    pub(super) fn shard(&self) -> Option<&ShardMember> {
        self.member()?.shard()
    }

    pub(super) fn shard_mut(&mut self) -> Option<&mut ShardMember> {
        self.member.as_mut()?.shard_mut()
    }

    pub(super) fn switcher(&self) -> Option<&Switcher> {
        self.member()?.switcher.as_deref()
    }

    pub(super) fn switcher_mut(&mut self) -> Option<&mut Switcher> {
        self.member.as_mut()?.switcher.as_deref_mut()
    }
}

/// Commands on keys, and their replies.
impl Cluster {
    /// Whether a command can use the fast path, which records its client as a writer if it writes.
    /// If not, the caller does the full check of [`Session::check_slot`].
    #[inline]
    pub fn admit_fast(
        &mut self,
        session: &Session,
        command: &Command,
        at: KeyLocation,
        role: &RoleState,
        keyspace: &Keyspace,
    ) -> bool {
        let Some(member) = &mut self.member else { return true };
        session.asking != Asking::Next
            && (session.caller.database == Database::FIRST || member.is_standalone)
            && member.admit_fast(session.caller.client, command, at, role, keyspace.now().instant)
    }

    /// Whether this store has all keys of a slot, and no other store can change them.
    pub fn serves_whole(&self, slot: u16) -> bool {
        self.member().is_none_or(|it| it.map().serves(slot) && !it.is_paused(slot))
    }

    /// The slots whose owner is about to change.
    pub fn paused_slots(&self) -> Option<&SlotSet> {
        self.member()?.paused_slots()
    }

    /// Checks that no move stands in the way of a change of the function libraries.
    pub fn check_library_change(&self, role: &RoleState) -> Result<(), Redirect> {
        self.shard().map_or(Ok(()), |shard| shard.check_library_change(role))
    }

    /// Whether no other store can have taken over the slots of this one.
    pub fn has_lease(&self, now: Instant) -> bool {
        self.view().is_none_or(|view| view.has_lease(now))
    }

    /// A blocking command such as `BLPOP` can change keys. So its reply needs the lease, like the
    /// reply to any write.
    pub fn note_unblocked(&mut self, client: ClientId, reply: &[u8], role: &RoleState) {
        if let Some(member) = &mut self.member
            && member.map().has_slots()
            && (!reply.starts_with(b"-") || member.holds_error(reply, role))
        {
            member.writers.add(client);
        }
    }

    /// The reply to `MIGRATE` confirms a deletion. In a shard, it needs the lease and the replicas
    /// like that of any write.
    pub fn note_migrated(&mut self, client: ClientId) {
        if let Some(Member { authority: Authority::Node(_), writers, .. }) = &mut self.member {
            writers.add(client);
        }
    }

    /// The clients whose replies of this turn may leave only under a lease.
    pub fn take_writers(&mut self, scripts: &Scripts) -> Vec<ClientId> {
        self.member.as_mut().map_or_else(Vec::new, |it| it.writers.take(scripts.client()))
    }

    /// The clients whose replies of this turn must wait for the barrier: those that have changed
    /// the cluster, or the `writers` if writes wait for replicas.
    pub fn take_barred(&mut self, writers: &[ClientId], role: &RoleState) -> Vec<ClientId> {
        match self.authority_mut() {
            Some(Authority::Bus(manual)) => manual.take_commanders(),
            Some(Authority::Node(_)) if role.awaits_replicas() => writers.to_vec(),
            Some(Authority::Node(_)) | None => Vec::new(),
        }
    }

    /// The barrier after this turn. With a bus it counts `CLUSTER` commands, and otherwise the
    /// bytes of the stream.
    pub fn barrier(
        &self,
        may_acknowledge: bool,
        role: &RoleState,
        replication: &Replication,
    ) -> Barrier {
        match self.authority() {
            None => Barrier::default(),
            Some(Authority::Bus(manual)) => manual.barrier(),
            // Nothing is left to wait for. If it may not acknowledge, `Replies::decide` closes the
            // writers' connections.
            Some(Authority::Node(_)) if !may_acknowledge || !role.awaits_replicas() => {
                Barrier { needed: 0, reached: u64::MAX }
            }
            Some(Authority::Node(_)) => {
                let mut reached = replication.replicated(role).unwrap_or(0);
                if self.is_linearizable() {
                    // A replica that disconnects takes nothing back, so reads of an idle shard go
                    // on.
                    reached = reached.max(role.acknowledged().map_or(0, |it| it.offset));
                }
                Barrier { needed: replication.offset(), reached }
            }
        }
    }

    /// Deletes some keys of the slots that the bus has given to other stores.
    pub fn delete_lost_keys(&mut self, keyspace: &mut Keyspace) {
        if let Some((manual, view)) = self.manual_mut() {
            manual.delete_lost_keys(&view.map, keyspace);
        }
    }
}

/// Pub/Sub, and commands that change the cluster.
impl Cluster {
    /// Checks that a client may publish a message.
    pub fn check_publication(&self, channel: &[u8], message: &[u8]) -> Result<(), CommandError> {
        let Some(member) = self.member() else { return Ok(()) };
        // A forged event of Sentinel would send other clients, with their passwords, to any
        // address.
        if member.is_standalone && is_sentinel_event(channel) {
            return Err("ERR this channel is reserved for Sentinel events: use another name".into());
        }
        if channel.len() + message.len() > MESSAGE_BYTES_MAX {
            return Err("ERR the message is too long for the other stores of the cluster: send at most 15 MiB".into());
        }
        Ok(())
    }

    /// Passes a message to the other stores. Returns false if it must travel in the replication
    /// stream instead.
    pub fn forward(
        &mut self,
        kind: Subscription,
        channel: &[u8],
        message: &[u8],
        now: Now,
    ) -> bool {
        let is_sharded = kind == Subscription::Shard;
        match self.authority_mut() {
            Some(Authority::Bus(manual)) => {
                let publication = Publication { channel: channel.into(), message: message.into() };
                manual.bus().publish(now, publication, is_sharded);
            }
            Some(Authority::Node(shard)) if !is_sharded => shard.outbox.publish(channel, message),
            Some(Authority::Node(_)) | None => return false,
        }
        true
    }

    /// Runs a `CLUSTER` command that changes the cluster. Without a bus, only a plain
    /// `CLUSTER FAILOVER` is possible.
    pub fn run(
        &mut self,
        client: ClientId,
        command: slots::Command,
        keyspace: &mut Keyspace,
        now: Now,
    ) -> Result<bool, CommandError> {
        if let Some(shard) = self.shard_mut()
            && matches!(command, slots::Command::Failover(FailoverMode::Coordinated))
        {
            return shard.request_handover().map(|()| true);
        }
        let (manual, view) = self.manual_mut().ok_or(NO_BUS)?;
        manual.run(client, command, view, keyspace, now)
    }

    /// Checks that whole slots can move.
    pub fn check_moves(&self) -> Result<(), CommandError> {
        self.shard().map(drop).ok_or(NOT_AUTO.into())
    }

    /// `CLUSTER MIGRATESLOTS`
    pub fn request_move(
        &mut self,
        slots: SlotSet,
        target: StoreId,
        role: &RoleState,
        now: Instant,
    ) -> Result<(), CommandError> {
        self.shard_mut().ok_or(NOT_AUTO)?.request_move(slots, target, role, now)
    }

    /// `CLUSTER GETSLOTMIGRATIONS`
    pub fn slot_migrations(&self) -> Result<Vec<SlotMigration>, CommandError> {
        Ok(self.shard().ok_or(NOT_AUTO)?.migrations())
    }

    /// Whether this is a setting of the bus, and the store follows none.
    pub fn ignores_setting(&self, name: &str) -> bool {
        self.bus().is_none() && ClusterRow::find(name).is_some()
    }
}

/// Roles and replication.
impl Cluster {
    /// Whether the role comes from the cluster, and not from clients or settings.
    pub fn assigns_roles(&self) -> bool {
        self.member.is_some()
    }

    /// Refuses the command `name` if the cluster assigns the roles.
    pub fn check_role_change(&self, name: &str) -> Result<(), CommandError> {
        match self.member() {
            None => Ok(()),
            Some(member) if member.is_standalone => Err(
                "ERR Trine assigns the roles of a cache with replicas: use `trine cache failover`"
                    .into(),
            ),
            Some(_) => Err(format!("ERR {name} not allowed in cluster mode.").into()),
        }
    }

    /// Whether the store that replaces this one after a panic takes its role. A node assigns a role
    /// to one run only.
    pub fn keeps_role_after_restart(&self) -> bool {
        self.shard().is_none()
    }

    /// Whether a new role must wait until the keys are loaded.
    pub fn is_loading(&self, persistence: &Persistence, role: &RoleState) -> bool {
        match self.shard() {
            Some(shard) => !shard.keys.is_loaded(),
            // A replica must be able to leave a primary whose keys never arrive.
            None => persistence.loading().is_some() && !role.is_replica(),
        }
    }

    /// The offset at which a new stream begins. In a cluster it comes from the clock, so offsets
    /// keep growing across restarts. A failover promotes the replica with the highest offset, and
    /// this must be the one with the newest data.
    ///
    /// Such offsets exceed 2^53. JSON parsers that use doubles round them, which hides a small lag.
    pub fn first_offset(&self, now: Now) -> u64 {
        if self.member.is_some() { now.unix_ms * STREAM_BYTES_PER_MS } else { 0 }
    }

    pub fn identity(&self) -> Option<Identity> {
        let member = self.member()?;
        Some(Identity {
            id: member.map().me,
            run: member.shard().map(|shard| shard.run),
            primary: member.manual().and_then(|manual| manual.primary),
        })
    }

    /// Checks that another store may follow this one in an epoch.
    pub fn admit_replica(
        &self,
        replica: StoreName,
        epoch: Epoch,
        role: &RoleState,
    ) -> Result<(), CommandError> {
        let leads = role.leading().is_some_and(|leading| leading.epoch == epoch);
        let shard = self.shard().filter(|shard| leads && shard.includes(replica));
        let shard = shard.ok_or("ERR this store does not lead that shard")?;
        // The replica would drop the slots too. If it then took over, no store would keep their
        // keys.
        if shard.last_copy.is_pending() {
            return Err("ERR this store is setting its files aside".into());
        }
        Ok(())
    }

    /// Tells the bus about a replica. The store will then follow this replica after a failover.
    pub fn note_replica_login(&self, login: ReplicaLogin, now: Now) {
        if let Some(bus) = self.bus() {
            bus.change(|bus| bus.replica_logged_in(now, login));
        }
    }

    /// Whether the target of a move is at the other end of a connection.
    pub fn exports_to(&self, client: ClientId) -> bool {
        self.shard().is_some_and(|shard| shard.moves.exports_to(client))
    }

    /// Lag of the replicas, and progress of a move. Empty unless the store leads a shard.
    pub fn progress(&self, replication: &Replication, keyspace: &Keyspace) -> ShardProgress {
        let lag = |(store, offset)| (store, replication.offset().saturating_sub(offset));
        ShardProgress {
            lags: replication.store_offsets().map(lag).collect(),
            moving: self.shard().and_then(|shard| shard.moves.moving_keys(keyspace)),
        }
    }

    /// Sends a report at the end of this turn, if the store obeys its node.
    pub fn request_report(&mut self) {
        if let Some(shard) = self.shard_mut() {
            shard.outbox.request_report();
        }
    }

    /// Sends an event to the journal, if the store obeys its node.
    pub fn record(&mut self, event: PromotionEvent) {
        if let Some(shard) = self.shard_mut() {
            shard.outbox.record(event);
        }
    }
}

/// Files.
impl Cluster {
    /// Whether each block of the log ends with the position of the keys.
    pub fn marks_files(&self) -> bool {
        self.shard().is_some()
    }

    /// Checks that the loaded keys can be used in this mode. `is_marked` says whether their files
    /// record a position.
    pub fn check_files(&self, is_marked: bool, keyspace: &Keyspace) -> Result<(), aof::Error> {
        match self.authority() {
            // Clients could not reach these keys. A map stays with one shard instead.
            Some(Authority::Bus(_)) => {
                other_database(keyspace).map_or(Ok(()), |it| Err(aof::Error::OtherDatabase(it)))
            }
            // A store that has crashed right after sealing its bus has not consented, and returns
            // to the bus.
            Some(Authority::Node(_))
                if !is_marked && self.switcher().is_none() && !keyspace.is_empty() =>
            {
                Err(aof::Error::Unmarked)
            }
            Some(Authority::Node(_)) | None => Ok(()),
        }
    }

    /// Tells the bus which slots contain keys, because the files may contain keys of slots that the
    /// store does not own.
    pub fn adopt_slots(&self, keyspace: &Keyspace, now: Now) {
        let Some(bus) = self.bus() else { return };
        let slots = (0..SLOTS as u16).filter(|slot| keyspace.slot_len(*slot) > 0).collect();
        bus.change(|bus| bus.adopt_keys(now, &slots));
    }

    /// Keeps what the files prove, for elections.
    pub fn note_loaded_keys(&mut self, keys: Option<LoadedKeys>) {
        if let Some(shard) = self.shard_mut() {
            shard.keys.note_files(keys);
        }
    }

    /// The copy to make before the files are replaced. `overwritten` is their position, if the new
    /// files have other keys.
    pub fn copy_to_keep(&self, overwritten: Option<Position>) -> Option<SetAside> {
        let shard = self.shard()?;
        shard.last_copy.before_replacement(&shard.topology.view.map, overwritten)
    }

    /// The copy that a spare must make now of its files, which end at this position.
    pub fn take_spare_copy(&mut self, files: Position) -> Option<SetAside> {
        let shard = self.shard_mut()?;
        shard.last_copy.take_spare_copy(&shard.topology.view.map, shard.topology.me, files)
    }

    /// Notes the name of the last copy that the disk worker has made.
    pub fn note_kept_copy(&mut self, name: Option<&str>) {
        if let Some(shard) = self.shard_mut() {
            shard.last_copy.confirm(name);
        }
    }
}
