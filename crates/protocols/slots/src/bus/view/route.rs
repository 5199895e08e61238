use super::{ShardNode, SlotMap};

/// A command whose keys all belong to one slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyAccess {
    /// Slot of the keys.
    pub slot: u16,
    /// Whether the command can write.
    pub writes: bool,
    /// Whether the command has several different keys.
    pub several_keys: bool,
    /// Whether the client has sent `ASKING`.
    pub asking: bool,
    /// Whether a replica may serve the command: after `READONLY`, and for sharded channels.
    pub replica_suffices: bool,
    /// Whether the command is `MIGRATE`. While the slot moves, both stores run it without a
    /// redirect.
    pub migrates: bool,
}

/// Result of checking which keys of a command exist in this store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeysPresent {
    /// All keys of the command.
    All,
    /// Some keys, but not all.
    Some,
    /// No key of the command.
    None,
}

/// Destination of a command with keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route<'a> {
    /// This store runs the command.
    Local,
    /// `MOVED`: the owner of the slot runs the command.
    Moved(&'a ShardNode),
    /// `ASK`: the store that imports the slot runs the command. The client still sends later
    /// commands to this store first.
    Ask(&'a ShardNode),
    /// `TRYAGAIN`: the slot moves, and the keys are not all on one store at present.
    TryAgain,
    /// `CLUSTERDOWN`: the slot has no owner.
    SlotUnassigned,
    /// `CLUSTERDOWN`: the cluster is not available.
    ClusterDown,
}

impl SlotMap {
    /// Decides where a command runs. `present` checks which keys are in this store. It is called
    /// only while the slot moves.
    #[must_use]
    pub fn route(&self, access: KeyAccess, present: impl FnOnce() -> KeysPresent) -> Route<'_> {
        let KeyAccess { slot, .. } = access;
        let Some(owner) = self.owner(slot) else { return Route::SlotUnassigned };
        if !self.cluster_ok {
            return Route::ClusterDown;
        }
        let is_mine = owner.primary.id == self.me;
        let target = self.migrating.get(&slot).filter(|_| is_mine);
        let importing = !is_mine && self.importing.contains(slot);
        if access.migrates && (target.is_some() || importing) {
            return Route::Local;
        }
        if let Some(target) = target {
            return match present() {
                KeysPresent::All => Route::Local,
                KeysPresent::Some => Route::TryAgain,
                KeysPresent::None => Route::Ask(target),
            };
        }
        if importing && access.asking {
            let complete = !access.several_keys || present() == KeysPresent::All;
            return if complete { Route::Local } else { Route::TryAgain };
        }
        let is_replica = self.primary == Some(owner.primary.id);
        let served = is_mine || (is_replica && access.replica_suffices && !access.writes);
        if served { Route::Local } else { Route::Moved(&owner.primary) }
    }
}
