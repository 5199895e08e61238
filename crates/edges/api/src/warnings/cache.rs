//! Conditions of the cache that need the attention of an operator.

use super::{Observer, node::of_limit, shards::cache_names};
use access::{Action, Resource};
use api_types::{CacheStatus, CacheStore, StoreHealth, StoreNumbers, Warning, WarningKind as Kind};
use edge::CacheDisk;

/// Number of hash slots.
const SLOTS: usize = 16384;
pub(super) const INFO: &str = "trine cache info";
/// Maximum number of users that a warning names.
const USERS_MAX: usize = 10;

impl Observer<'_> {
    /// Warning about users whose permissions for one cache also open the others. It names them only
    /// to those who may list the accounts.
    pub(crate) fn of_shared_caches(&self) -> Option<Warning> {
        if cache_names(&self.views.shards()).len() < 2 || !self.views.server().auth {
            return None;
        }
        let access = self.views.access();
        let users: Vec<&str> = access.users_of_all_caches().map(|user| &**user).collect();
        let may_list = |it| access.allows(it, Action::Read, &Resource::Accounts).is_ok();
        let shown = if self.reader.is_some_and(may_list) { USERS_MAX } else { 0 };
        let mut names = users[..shown.min(users.len())].to_vec();
        let rest = format!("+{}", users.len() - names.len());
        if names.len() < users.len() {
            names.push(&rest);
        }
        let names = names.join(", ");
        let text = format!(
            "some users may use every cache, because `cache/PATTERN` and the rules of ACL SETUSER \
             cover all ({names}): grant `cache@NAME/PATTERN` instead"
        );
        let warning = Warning::new(Kind::CacheShared, Vec::new(), text, "trine permission list");
        (!users.is_empty()).then(|| warning.with("users", names))
    }
}

/// Warning about a cache none of whose stores answers. `nodes` run the stores.
pub(crate) fn cache_silent(nodes: Vec<String>) -> Warning {
    let text = format!("the cache on {} does not answer", nodes.join(", "));
    Warning::new(Kind::CacheSilent, nodes, text, INFO)
}

/// Warnings about the current state of the cache.
pub(crate) fn of_cache(CacheStatus { stores, .. }: &CacheStatus) -> Vec<Warning> {
    let mut found = Vec::new();
    let unassigned = SLOTS.saturating_sub(stores.iter().map(CacheStore::slots_len).sum());
    if unassigned > 0 {
        let text = format!("the cache has no owner for {unassigned} of its {SLOTS} slots");
        let warning = Warning::new(Kind::SlotsUnassigned, Vec::new(), text, "trine cache slots");
        found.push(warning.with("slots", unassigned));
    }
    found.extend(stores.iter().filter_map(of_silent_store));
    found.extend(of_store_numbers(stores));
    found.extend(stores.iter().filter_map(of_blocked_store));
    found.extend(stores.iter().filter_map(of_ignored_files));
    found.extend(stores.iter().filter_map(|store| of_other_eviction(store, stores)));
    found
}

/// Warnings that follow from what each store reports about itself.
pub(crate) fn of_store_numbers(stores: &[CacheStore]) -> Vec<Warning> {
    let mut found = Vec::new();
    let matching = |condition: fn(&StoreNumbers) -> bool| {
        stores.iter().filter(move |store| store.numbers.as_ref().is_some_and(condition))
    };
    let down: Vec<&CacheStore> = matching(|numbers| numbers.cluster_down).collect();
    if !down.is_empty() {
        let text = format!("clients of the cache receive CLUSTERDOWN from {}", names(&down));
        found.push(of_stores(Kind::CacheDown, &down, text, "trine cache slots"));
    }
    for store in matching(|numbers| numbers.lease_ms == Some(0) && !numbers.cluster_down) {
        let text = format!("store {} has no lease, and refuses writes", store.name);
        found.push(of_stores(Kind::LeaseMissing, &[store], text, "trine cache slots"));
    }
    for store in matching(|numbers| numbers.link_up == Some(false)) {
        found.push(of_unlinked_replica(store));
    }
    let full: Vec<&CacheStore> = matching(|numbers| numbers.out_of_memory).collect();
    if !full.is_empty() {
        let text = format!(
            "the cache is full, and rejects writes at {}: delete keys, raise `cache.max_memory`, \
             or change `cache.eviction`",
            names(&full)
        );
        found.push(of_stores(Kind::CacheFull, &full, text, INFO));
    }
    // This stays while `CacheFull` comes and goes, or neither would last until its alert.
    let percents = stores.iter().filter_map(|store| store.numbers.as_ref()?.full_percent);
    found.extend(of_limit(&edge::CacheStatus::limit_usage(percents)));
    found.extend(of_disks(stores));
    found
}

fn of_blocked_store(store: &CacheStore) -> Option<Warning> {
    let user = store.numbers.as_ref()?.slow_writer.as_ref()?;
    let text = format!(
        "a script of the user {user:?} has written, and blocks store {}: wait, or drop all its \
         effects by a restart, with `--server` set to the store's node",
        store.name
    );
    let command = format!("trine cache restart {}", store.name);
    Some(of_stores(Kind::CacheBlocked, &[store], text, &command).with("user", user))
}

fn of_ignored_files(store: &CacheStore) -> Option<Warning> {
    let files = &store.numbers.as_ref()?.ignored_files;
    let files = (!files.is_empty()).then(|| files.join(", "))?;
    let text = format!(
        "store {} has not loaded {files}, seen from its directory. If that is an old save or \
         import, move it away. To replace all present keys by its keys, run \
         `trine cache import FILE --overwrite` first",
        store.name
    );
    Some(of_stores(Kind::CacheFileIgnored, &[store], text, INFO).with("files", files))
}

fn of_other_eviction(replica: &CacheStore, stores: &[CacheStore]) -> Option<Warning> {
    let id = replica.primary.as_ref()?;
    let primary = stores.iter().find(|store| store.id.as_ref() == Some(id))?;
    let own = replica.numbers.as_ref()?.eviction.as_ref()?;
    let other = primary.numbers.as_ref()?.eviction.as_ref().filter(|other| *other != own)?;
    let text = format!(
        "replica {} has the eviction policy {own}, but its primary {} has {other}, so a failover \
         would change it: give all nodes the same `cache.eviction`, and undo any CONFIG SET",
        replica.name, primary.name
    );
    Some(of_stores(Kind::EvictionDiffers, &[replica, primary], text, INFO))
}

fn of_unlinked_replica(store: &CacheStore) -> Warning {
    let text = format!("replica {} receives no changes from its primary", store.name);
    let warning = |text| of_stores(Kind::ReplicaLinkDown, &[store], text, INFO);
    match store.numbers.as_ref().and_then(|numbers| numbers.link_failure.as_ref()) {
        Some(reason) => warning(format!("{text}: {reason}")).with("reason", reason),
        None => warning(text),
    }
}

fn of_disks(stores: &[CacheStore]) -> Vec<Warning> {
    let mut found = Vec::new();
    for (state, kind, text) in [
        (
            CacheDisk::Failing,
            Kind::CacheDiskFailing,
            "cannot write to its disk, and refuses writes",
        ),
        (
            CacheDisk::Full,
            Kind::CacheDiskFailing,
            "has used up its disk space, and refuses writes that add data: delete keys, or enlarge the disk",
        ),
        (CacheDisk::Loading, Kind::CacheLoading, "still loads its keys, and refuses commands"),
    ] {
        let has_it = |it: &StoreNumbers| it.disk_problem.as_deref() == Some(state.name());
        for store in stores.iter().filter(|it| it.numbers.as_ref().is_some_and(has_it)) {
            let text = format!("store {} {text}", store.name);
            found.push(of_stores(kind.clone(), &[store], text, INFO));
        }
    }
    found
}

/// Warning about a store that does not answer. A store that is only suspected gets a warning
/// too, because a cluster that has lost its majority never declares a store failed.
fn of_silent_store(store: &CacheStore) -> Option<Warning> {
    let state = match store.health {
        StoreHealth::Ok => return None,
        StoreHealth::Unknown => "did not report its state",
        StoreHealth::Suspect => "does not answer on the cluster bus",
        StoreHealth::Failed => "has failed",
    };
    let text = format!("store {} {state}", store.name);
    let Some([first, _]) = store.slots.first() else {
        return Some(of_stores(Kind::StoreDown, &[store], text, INFO));
    };
    let text = format!("{text}, and still owns {} of the slots", store.slots_len());
    let command = format!("trine explain slot {first}");
    Some(of_stores(Kind::OwnerDown, &[store], text, &command).with("slots", store.slots_len()))
}

pub(super) fn of_stores(
    kind: Kind,
    stores: &[&CacheStore],
    text: String,
    command: &str,
) -> Warning {
    let nodes = stores.iter().filter_map(|store| store.node.clone()).collect();
    Warning::new(kind, nodes, text, command).with("stores", names(stores))
}

pub(super) fn names(stores: &[&CacheStore]) -> String {
    stores.iter().map(|store| store.name.as_str()).collect::<Vec<_>>().join(", ")
}
