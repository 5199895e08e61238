//! Decides whether this store runs a command, or which store the client must use instead.

use super::{ClusterView, Member, PreferredEndpoint, moves::changes_libraries};
use crate::{
    session::{Asking, Relayed, Session},
    state::{AWAITS_REPLICA, NO_COMMIT, NO_REPLICAS, READ_ONLY, StoreState},
};
use keyspace::{
    Arguments, CommandError, Database, Keyspace,
    command::{Command, Flag},
};
use slots::{KeyAccess, KeysPresent, Route, ShardNode, SlotMap};

/// Commands whose first argument is a sharded Pub/Sub channel. A replica also serves these
/// commands.
const SHARDED_CHANNELS: [&str; 3] = ["spublish", "ssubscribe", "sunsubscribe"];
/// Commands that read keys without naming any.
const KEYSPACE_READS: [&str; 4] = ["dbsize", "keys", "randomkey", "scan"];
/// Commands that read function libraries.
const LIBRARY_READS: [&str; 4] = ["fcall", "fcall_ro", "function|dump", "function|list"];

/// Reason why this store does not run a command. It is sent to the client as a Redis Cluster error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Redirect {
    CrossSlot,
    SlotUnassigned,
    ClusterDown,
    TryAgain,
    /// The owner of the slot is about to change, and commands have waited long enough.
    Moving,
    /// A change of the function libraries, which a new shard has just copied.
    LibrariesCopied,
    /// A change of the function libraries in a shard without slots.
    LibrariesAwaited,
    NoReplica,
    /// The same in a linearizable cache, where reads need a replica too.
    NoCommit,
    /// Either of these, for a client of the primary endpoint.
    AwaitsReplica,
    /// A read from a replica of a linearizable cache, without `READONLY`.
    ReplicaRead,
    /// The client has selected another database before the cache became sharded.
    Database,
    /// A write to a standalone store that does not lead.
    ReadOnly,
    /// A read from a standalone store that has neither a lease nor the keys of a primary.
    Stale,
    /// `MOVED` or `ASK`, with the slot and the address of the other store.
    Other(&'static str, u16, String),
}

impl From<Redirect> for CommandError {
    fn from(redirect: Redirect) -> Self {
        match redirect {
            Redirect::CrossSlot => "CROSSSLOT Keys in request don't hash to the same slot".into(),
            Redirect::SlotUnassigned => "CLUSTERDOWN Hash slot not served".into(),
            Redirect::ClusterDown => "CLUSTERDOWN The cluster is down".into(),
            Redirect::TryAgain => "TRYAGAIN Multiple keys request during rehashing of slot".into(),
            Redirect::Moving => "TRYAGAIN Slot is moving to another shard".into(),
            Redirect::LibrariesCopied => {
                "TRYAGAIN A shard is being added: refresh the slot map, and repeat the command on every master".into()
            }
            Redirect::LibrariesAwaited => {
                "TRYAGAIN This shard gets its libraries with its first slots: send the command to the masters that have slots".into()
            }
            Redirect::NoReplica => NO_REPLICAS.into(),
            Redirect::NoCommit => NO_COMMIT.into(),
Redirect::AwaitsReplica => AWAITS_REPLICA.into(),
            Redirect::ReplicaRead => {
                "MASTERDOWN The cache is linearizable: read from the master, or send READONLY to allow stale reads".into()
            }
            Redirect::Database => "ERR this cache is sharded now, and has only database 0".into(),
            Redirect::ReadOnly => READ_ONLY.into(),
            Redirect::Stale => {
                "MASTERDOWN This store may lack keys: ask SENTINEL for the master".into()
            }
            Redirect::Other(kind, slot, address) => {
                Self::Other(format!("{kind} {slot} {address}").into())
            }
        }
    }
}

/// Keys of a command, or of all commands of a transaction.
#[derive(Default)]
struct Request<'a> {
    keys: Vec<&'a [u8]>,
    access: KeyAccess,
    /// Whether `keys` contains sharded Pub/Sub channels instead of keys. Both the primary and its
    /// replicas serve such channels.
    has_channels: bool,
    /// Whether the reply depends on keys, named or not.
    uses_keys: bool,
    /// Whether the reply can show every slot, whichever keys are named.
    reads_all_slots: bool,
}

impl<'a> Request<'a> {
    fn add(&mut self, command: &Command, args: Arguments<'a>) {
        let earlier = self.keys.len();
        if command.has_one_key {
            self.keys.extend(command.first_key(args));
        } else {
            let keys = command.keys_in(args).into_iter();
            self.keys.extend(keys.filter_map(|(number, _)| args.get(number)));
        }
        self.access.writes |= command.is_write;
        self.access.asking |= command.has(Flag::Asking);
        let has_channels = SHARDED_CHANNELS.contains(&command.name);
        self.has_channels |= has_channels;
        self.uses_keys |= self.keys.len() > earlier && !has_channels || reads_keyspace(command);
        self.reads_all_slots |= KEYSPACE_READS.contains(&command.name);
        self.access.migrates |= command.name == "migrate";
    }
}

impl Session {
    /// Checks whether this store may run a command. Returns the slot of the command's keys, or the
    /// error for the client.
    pub fn check_slot(
        &self,
        command: &Command,
        args: Arguments<'_>,
        state: &mut StoreState,
    ) -> Result<Option<u16>, Redirect> {
        if state.cluster.member.is_none() {
            return Ok(None);
        }
        let mut request = Request::default();
        if command.name == "exec" {
            self.queued().for_each(|(command, args)| request.add(command, args.borrow()));
            // Even an empty transaction shows whether a watched key has changed.
            request.uses_keys |= self.watched_bytes > 0 && state.cluster.is_linearizable();
        } else {
            request.add(command, args);
        }
        let is_library_change = changes_libraries(command)
            || command.name == "exec" && self.queued().any(|(it, _)| changes_libraries(it));
        if is_library_change {
            state.cluster.check_library_change(&state.role)?;
        }
        self.check_request(request, state)
    }

    /// Checks whether this store can run the remaining commands of a transaction.
    pub fn check_rest(&self, state: &mut StoreState) -> Result<(), CommandError> {
        let mut request = Request::default();
        self.queued().for_each(|(command, args)| request.add(command, args.borrow()));
        if request.access.writes && state.role.is_replica() {
            return Err(READ_ONLY.into());
        }
        self.check_request(request, state)?;
        Ok(())
    }

    fn check_request(
        &self,
        mut request: Request<'_>,
        state: &mut StoreState,
    ) -> Result<Option<u16>, Redirect> {
        let StoreState { cluster, keyspace, role, .. } = state;
        let Some(member) = &mut cluster.member else { return Ok(None) };
        request.access.asking |= self.asking == Asking::Present;
        if let Some(first_view) = &self.first_write_view {
            return member.check_after_write(first_view, request, keyspace);
        }
        let client = self.caller.client;
        let now = keyspace.now().instant;
        let is_read = request.uses_keys && !request.access.writes;
        if member.is_standalone {
            let access = (request.uses_keys, request.access.writes);
            member.check_standalone(client, access, role, now).map_err(|it| self.reword(it))?;
            if is_read {
                member
                    .admit_read(client, self.reads_replica, role, now)
                    .map_err(|it| self.reword(it))?;
            }
            return Ok(None);
        }
        if self.caller.database != Database::FIRST && !request.keys.is_empty() {
            return Err(Redirect::Database);
        }
        // The stream of the primary can bring the end of a move sooner than the map.
        let is_current =
            member.shard().is_none_or(|it| it.map_version().0 >= keyspace.dropped_version());
        request.access.replica_suffices = self.reads_replica && is_current || request.has_channels;
        let slot = member.check_owner(&member.view.map, &mut request, keyspace)?;
        let is_mine = slot.is_some_and(|slot| member.view.map.is_mine(slot));
        if is_mine && !member.may_read(now) {
            return Err(Redirect::ClusterDown);
        }
        if is_read {
            if slot.is_none() && member.may_have_stale_slots() {
                return Err(Redirect::Moving);
            }
            member.admit_read(client, self.reads_replica, role, now)?;
        }
        if request.access.writes && role.lacks_replica() {
            return Err(member.no_replica());
        }
        // Every write needs the write lease, even `FLUSHALL` and a write to a slot that is being
        // imported. Only a store without slots needs no lease, because no failover can replace it.
        let needs_lease = request.access.writes && member.view.map.has_slots();
        if needs_lease && !member.begin_write(client, now) {
            return Err(Redirect::ClusterDown);
        }
        Ok(slot)
    }

    /// A failover can leave the primary without a replica for a while. Clients of the primary
    /// endpoint know nothing of replicas, so they get an error after which libraries retry.
    fn reword(&self, redirect: Redirect) -> Redirect {
        match (redirect, self.relayed) {
            (Redirect::NoReplica | Redirect::NoCommit, Relayed::Yes) => Redirect::AwaitsReplica,
            (other, _) => other,
        }
    }
}

impl Member {
    /// Redirect for a client that waits for a key, for example with `BLPOP`. `None` if the client
    /// can keep waiting.
    pub fn redirect_waiting(&self, key: &[u8]) -> Option<Redirect> {
        let slot = slots::slot(key);
        let map = &self.view.map;
        let access = KeyAccess { slot, writes: true, asking: true, ..KeyAccess::default() };
        match map.route(access, || KeysPresent::All) {
            Route::Moved(_) | Route::SlotUnassigned if self.is_standalone => {
                Some(Redirect::ReadOnly)
            }
            Route::Moved(node) => Some(Redirect::Other("MOVED", slot, self.endpoint.address(node))),
            Route::SlotUnassigned => Some(Redirect::SlotUnassigned),
            Route::ClusterDown => Some(Redirect::ClusterDown),
            Route::Local | Route::Ask(_) | Route::TryAgain => None,
        }
    }

    /// Checks a command of a script or transaction that has already written. Stopping now would
    /// leave half of its writes, so a lost lease, replica or role does not count. Its reply is then
    /// withheld, like that of any other write.
    fn check_after_write(
        &self,
        first_view: &ClusterView,
        mut request: Request<'_>,
        keyspace: &mut Keyspace,
    ) -> Result<Option<u16>, Redirect> {
        if self.is_standalone {
            return Ok(None);
        }
        // A store that still acknowledges writes must not accept one for a slot that has moved
        // away.
        let is_serving = self.view.map.cluster_ok && self.view.has_lease(keyspace.now().instant);
        let map = if is_serving { &self.view.map } else { &first_view.map };
        self.check_owner(map, &mut request, keyspace)
    }

    /// Checks that `map` routes the keys to this store, and that their owner is not about to
    /// change. Returns their slot.
    fn check_owner(
        &self,
        map: &SlotMap,
        request: &mut Request<'_>,
        keyspace: &mut Keyspace,
    ) -> Result<Option<u16>, Redirect> {
        let slot = request.keys.first().map(|first| slots::slot(first));
        if let Some(slot) = slot {
            request.access.slot = slot;
            request.access.several_keys = request.keys.iter().any(|key| *key != request.keys[0]);
            self.route(map, request, keyspace)?;
        }
        let flushes = request.access.writes && self.paused_slots().is_some();
        let shows_stale_slots = request.reads_all_slots && self.may_have_stale_slots();
        if shows_stale_slots || slot.map_or(flushes, |slot| self.is_paused(slot)) {
            return Err(Redirect::Moving);
        }
        Ok(slot)
    }

    fn route(
        &self,
        map: &SlotMap,
        request: &Request<'_>,
        keyspace: &mut Keyspace,
    ) -> Result<(), Redirect> {
        let Request { keys, access, has_channels, .. } = request;
        if map.owner(access.slot).is_none() {
            return Err(Redirect::SlotUnassigned);
        }
        if keys.iter().any(|key| slots::slot(key) != access.slot) {
            return Err(Redirect::CrossSlot);
        }
        let present = || if *has_channels { KeysPresent::All } else { find_keys(keys, keyspace) };
        let other = |kind, node: &ShardNode| {
            Err(Redirect::Other(kind, access.slot, self.endpoint.address(node)))
        };
        match map.route(*access, present) {
            Route::Local => Ok(()),
            Route::Moved(node) => other("MOVED", node),
            Route::Ask(node) => other("ASK", node),
            Route::TryAgain => Err(Redirect::TryAgain),
            Route::SlotUnassigned => Err(Redirect::SlotUnassigned),
            Route::ClusterDown => Err(Redirect::ClusterDown),
        }
    }
}

/// Whether a command can show any slot or a library, although it names no key.
pub(super) fn reads_keyspace(command: &Command) -> bool {
    KEYSPACE_READS.contains(&command.name) || LIBRARY_READS.contains(&command.name)
}

fn find_keys(keys: &[&[u8]], keyspace: &mut Keyspace) -> KeysPresent {
    let found = keys.iter().filter(|key| keyspace.contains(key)).count();
    match found {
        0 => KeysPresent::None,
        _ if found == keys.len() => KeysPresent::All,
        _ => KeysPresent::Some,
    }
}

impl PreferredEndpoint {
    /// Formats the address of `node` for a redirect. If the host part is empty, clients reuse the
    /// host that they used to connect to this store.
    fn address(self, node: &ShardNode) -> String {
        format!("{}:{}", self.host(node).unwrap_or_default(), node.address.port)
    }
}
