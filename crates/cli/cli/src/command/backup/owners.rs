//! Finds the stores that serve slots, and waits while they change.

use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use api_types::{CacheOwner, CacheOwners};
use std::{collections::BTreeSet, time::Duration};
use tokio::time::{Instant, sleep};

const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Time without progress after which a command gives up. It covers a failover, and the end of an
/// abandoned snapshot.
const STALL_MAX: Duration = Duration::from_secs(60);

pub(super) async fn list(client: &Client) -> Result<CacheOwners, Failure> {
    client.call(Call::get(&["v1", "cache", "owners"])).await
}

pub(super) fn caches(owners: &CacheOwners) -> BTreeSet<String> {
    owners.owners.iter().map(|owner| owner.cache.clone()).collect()
}

/// Chooses the named cache, or else the only one, or else `default`. `what` says what has failed
/// otherwise.
pub(crate) fn choose(
    caches: &BTreeSet<String>,
    named: Option<&str>,
    default: Option<&str>,
    (place, flag): (&str, &str),
    what: &str,
) -> Result<String, Failure> {
    let only = caches.first().filter(|_| caches.len() == 1).map(String::as_str);
    let name = named.or(only).or(default).filter(|name| caches.contains(*name));
    name.map(str::to_owned).ok_or_else(|| {
        let names = Vec::from_iter(caches.clone()).join(", ");
        let unknown =
            named.map_or(String::new(), |name| format!("the {place} has no cache {name}; "));
        let why = format!("{unknown}the caches of the {place} are: {names}");
        Failure::usage(what, why, format!("name one of them with {flag}"))
    })
}

/// The caches of the cluster. Fails if it has none.
pub(crate) async fn running(client: &Client, what: &str) -> Result<BTreeSet<String>, Failure> {
    let caches = caches(&list(client).await?);
    if caches.is_empty() {
        let next = "start nodes with --cache-cluster, and wait until they are ready";
        return Err(Failure::new(
            Exit::NotFound,
            "no-cache",
            what,
            "the cluster has no cache",
            next,
        ));
    }
    Ok(caches)
}

pub(super) fn has_slot(owner: &CacheOwner, slot: u16) -> bool {
    owner.slots.iter().any(|[first, last]| (*first..=*last).contains(&slot))
}

/// The owner of a slot, and the name of its store.
pub(super) fn find<'a>(
    owners: &'a CacheOwners,
    cache: &str,
    slot: u16,
) -> Result<(&'a CacheOwner, &'a str), Failure> {
    let owner = owners.owners.iter().find(|it| it.cache == cache && has_slot(it, slot));
    let found = owner.and_then(|owner| Some((owner, owner.store.as_deref()?)));
    found.ok_or_else(|| not_serving(format!("no store serves slot {slot} of the cache {cache}")))
}

pub(super) fn node_of(store: &str) -> &str {
    store.split_once('/').map_or(store, |(node, _)| node)
}

pub(super) fn not_serving(why: String) -> Failure {
    Failure::new(Exit::Unavailable, "not-serving", "the cache has changed", why, "try again")
}

/// Whether a failure comes from the cluster, and may end by itself.
pub(crate) fn is_transient(failure: &Failure) -> bool {
    matches!(failure.exit, Exit::Unavailable | Exit::TimedOut)
        && !["write", "incomplete", "tls"].contains(&failure.code())
}

/// The attempts at one step.
#[derive(Default)]
pub(crate) struct Retries {
    first_failure: Option<Instant>,
}

impl Retries {
    /// Waits for the next attempt, or gives up.
    pub(crate) async fn wait(&mut self, failure: Failure) -> Result<(), Failure> {
        if !is_transient(&failure) {
            return Err(failure);
        }
        if self.first_failure.get_or_insert_with(Instant::now).elapsed() > STALL_MAX {
            let what = format!("a part of the cache was unavailable for {} s", STALL_MAX.as_secs());
            let next = "see `trine cache info`, and repeat the command";
            let location = failure.location();
            return Err(Failure::new(Exit::Unavailable, "incomplete", what, failure.why(), next)
                .at(location));
        }
        sleep(RETRY_INTERVAL).await;
        Ok(())
    }
}
