//! Finds layouts of the cache that do not survive the loss of one node, and the commands that
//! repair them.
//!
//! A Redis Cluster survives a loss if each lost primary has a replica elsewhere, and a majority of
//! the primaries remains to elect these replicas.

use super::cache::{INFO, names, of_stores};
use api_types::{CacheStore, StoreHealth, StoreRole, Warning, WarningKind as Kind};
use std::collections::BTreeMap;

/// Warnings about the placement of these stores.
pub(crate) fn of_layout(stores: &[CacheStore]) -> Vec<Warning> {
    if let [store @ CacheStore { id: None, .. }] = stores {
        let text = format!(
            "the loss of {} takes the cache down, because it runs only there; a Redis Cluster with replicas survives it",
            machine(store)
        );
        let command = "trine server --cache-cluster auto";
        return vec![of_stores(Kind::CacheOnOneNode, &[store], text, command)];
    }
    let layout = Layout::of(stores);
    let crowded = layout.primaries.values().filter_map(|own| layout.check_majority(own));
    let mut spares = layout.healthy.clone();
    spares.retain(|store| layout.is_spare(store));
    let primaries = layout.primaries.values().flatten();
    crowded.chain(primaries.filter_map(|it| layout.check_replicas(it, &mut spares))).collect()
}

struct Layout<'a> {
    all: &'a [CacheStore],
    /// Stores that answer.
    healthy: Vec<&'a CacheStore>,
    /// Those of them that own slots, by machine.
    primaries: BTreeMap<&'a str, Vec<&'a CacheStore>>,
    /// Number of stores that own slots. Failed ones count for the majority, too.
    voters: usize,
}

impl<'a> Layout<'a> {
    fn of(stores: &'a [CacheStore]) -> Self {
        let healthy: Vec<_> = stores.iter().filter(|it| it.health == StoreHealth::Ok).collect();
        let mut primaries: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for store in healthy.iter().filter(|store| !store.slots.is_empty()) {
            primaries.entry(machine(store)).or_default().push(*store);
        }
        let voters = stores.iter().filter(|store| !store.slots.is_empty()).count();
        Self { all: stores, healthy, primaries, voters }
    }

    fn is_majority_left(&self, lost: usize) -> bool {
        2 * self.voters.saturating_sub(lost) > self.voters
    }

    /// Replicas of `primary` on other machines.
    fn remote_replicas(&self, primary: &'a CacheStore) -> impl Iterator<Item = &'a CacheStore> {
        let replicas = self.healthy.iter().copied().filter(|store| store.primary == primary.id);
        replicas.filter(|replica| machine(replica) != machine(primary))
    }

    /// Warns if the primaries of one machine, `own`, are needed for a majority.
    fn check_majority(&self, own: &[&'a CacheStore]) -> Option<Warning> {
        if self.is_majority_left(own.len()) {
            return None;
        }
        let load = |store: &&CacheStore| self.primaries.get(machine(store)).map_or(0, Vec::len);
        let replicas = own.iter().flat_map(|primary| self.remote_replicas(primary));
        let suitable = replicas.filter(|it| self.is_majority_left(load(it) + 1));
        let successor = suitable.min_by_key(|it| (is_unlinked(it), load(it)));
        let silent = self.voters - self.primaries.values().flatten().count();
        let (repair, command) = match successor {
            _ if !self.is_majority_left(silent) => {
                ("first start the primaries that are down".to_owned(), INFO.to_owned())
            }
            Some(replica) if is_unlinked(replica) => {
                (format!("first repair the replication of {}", replica.name), INFO.to_owned())
            }
            Some(replica) => (
                format!("make {} a primary", replica.name),
                format!("{} cluster failover", redis_cli(replica)),
            ),
            None => (
                "add primaries on other nodes, and give them slots".to_owned(),
                format!(
                    "redis-cli --cluster rebalance {} --cluster-use-empty-masters",
                    own[0].address
                ),
            ),
        };
        let (place, count, voters) = (machine(own[0]), own.len(), self.voters);
        let text = format!(
            "the loss of {place} takes the whole cache down, because it has {count} of {voters} primaries ({}): {repair}",
            names(own)
        );
        let warning = of_stores(Kind::PrimariesOnOneNode, own, text, &command);
        Some(warning.with("primaries", count).with("of", voters))
    }

    /// Warns if no store can take over from `primary` after the loss of its machine. Takes the
    /// store that it recommends out of `spares`.
    fn check_replicas(
        &self,
        primary: &'a CacheStore,
        spares: &mut Vec<&'a CacheStore>,
    ) -> Option<Warning> {
        if self.remote_replicas(primary).next().is_some() {
            return None;
        }
        let id = primary.id.as_deref()?;
        // A replica that is down needs a start, not a replacement.
        let is_down = |store: &&CacheStore| store.health != StoreHealth::Ok;
        let down = self.all.iter().filter(is_down).find(|store| store.primary == primary.id);
        let spare = spares.iter().position(|store| machine(store) != machine(primary));
        let add = |new: &str| {
            let known = &primary.address;
            format!(
                "redis-cli --cluster add-node {new} {known} --cluster-slave --cluster-master-id {id}"
            )
        };
        let command = match spare.filter(|_| down.is_none()).map(|at| spares.remove(at)) {
            Some(spare) if is_stranger(spare, primary) => add(&spare.address),
            Some(spare) => format!("{} cluster replicate {id}", redis_cli(spare)),
            None if down.is_some() => "trine cluster members".to_owned(),
            None => add("NEW_HOST:PORT"),
        };
        let start = down.map(|it| advice_for_absent(it, primary)).unwrap_or_default();
        let text = format!(
            "the loss of {} takes {} slots down, because store {} has no replica on another node{start}",
            machine(primary),
            primary.slots_len(),
            primary.name
        );
        let warning = of_stores(Kind::ReplicaMissing, &[primary], text, &command);
        Some(warning.with("slots", primary.slots_len()))
    }

    /// Whether no primary depends on this store to survive the loss of a machine.
    fn is_spare(&self, store: &CacheStore) -> bool {
        let primary = self.primaries.values().flatten().find(|it| it.id == store.primary);
        match (store.role, primary) {
            (StoreRole::Primary | StoreRole::Spare, _) => store.slots.is_empty(),
            (StoreRole::Replica, None) => false,
            (StoreRole::Replica, Some(primary)) => {
                machine(primary) == machine(store) || self.remote_replicas(primary).count() > 1
            }
        }
    }
}

/// A store that has lost its disk returns with a new id, so the old one stays down.
fn advice_for_absent(replica: &CacheStore, primary: &CacheStore) -> String {
    format!(
        " that answers: start {}. If it has lost its disk, run `redis-cli --cluster call {} cluster forget {}`",
        replica.name,
        primary.address,
        replica.id.as_deref().unwrap_or("ID")
    )
}

fn is_unlinked(replica: &CacheStore) -> bool {
    replica.numbers.as_ref().is_some_and(|it| it.link_up == Some(false))
}

/// Whether a spare has not met the cluster of `primary`. It then knows no owner of any slot.
fn is_stranger(spare: &CacheStore, primary: &CacheStore) -> bool {
    let is_down = |store: &CacheStore| store.numbers.as_ref().is_some_and(|it| it.cluster_down);
    spare.role == StoreRole::Primary && is_down(spare) && !is_down(primary)
}

/// The node of a store, or the host of a server outside of Trine.
fn machine(store: &CacheStore) -> &str {
    store.node.as_deref().unwrap_or_else(|| base::host_of(&store.address))
}

fn redis_cli(store: &CacheStore) -> String {
    let (host, port) = base::split_host_port(&store.address).unwrap_or((&store.address, 0));
    format!("redis-cli -h {host} -p {port}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use api_types::StoreNumbers;

    /// A word of `layout` is a store: its node, and a letter for its shard, in upper case for the
    /// primary. A store with `!` after it is down.
    fn stores(layout: &str) -> Vec<CacheStore> {
        let store = |(word, port): (&str, u16)| {
            let health = if word.ends_with('!') { StoreHealth::Unknown } else { StoreHealth::Ok };
            let (node, shard) = word.trim_end_matches('!').split_at(1);
            let is_primary = shard == shard.to_uppercase();
            CacheStore {
                name: word.to_owned(),
                node: Some(format!("n{node}")),
                id: Some(if is_primary { shard } else { word }.to_owned()),
                address: format!("10.0.0.{node}:{port}"),
                role: if is_primary { StoreRole::Primary } else { StoreRole::Replica },
                primary: (!is_primary).then(|| shard.to_uppercase()),
                epoch: 1,
                health,
                slots: if is_primary { vec![[port, port]] } else { Vec::new() },
                numbers: None,
            }
        };
        layout.split(' ').zip(1..).map(store).collect()
    }

    /// Kind and command of each warning.
    fn warnings(layout: &str) -> Vec<String> {
        let shown = |it: Warning| format!("{} {}: {}", it.kind, it.nodes.join(","), it.command);
        of_layout(&stores(layout)).into_iter().map(shown).collect()
    }

    #[test]
    fn spread_layout_needs_no_attention() {
        assert_eq!(warnings("1A 1c 2B 2a 3C 3b"), [""; 0]);
        assert_eq!(warnings("1A 1B 2C 2D 3E 3F 2a 3b 1c 3d 1e 2f"), [""; 0]);
    }

    #[test]
    fn two_of_three_primaries_on_a_node_need_failover() {
        let repair = "primaries-on-one-node n2: redis-cli -h 10.0.0.1 -p 1 cluster failover";
        assert_eq!(warnings("1a 1c 2B 2A 3C 3b"), [repair]);
    }

    #[test]
    fn failover_that_would_time_out_is_not_advised() {
        let mut unlinked = stores("1a 1c 2B 2A 3C 3b");
        unlinked[0].numbers = Some(StoreNumbers { link_up: Some(false), ..Default::default() });
        for layout in [unlinked, stores("1a 2A 2B 3C! 4D!")] {
            assert_eq!(of_layout(&layout)[0].command, INFO);
        }
    }

    #[test]
    fn store_that_lost_its_disk_is_forgotten_and_added_again() {
        let mut layout = stores("1A 1c 2B 2a 3C 3D 3b!");
        layout[5].slots.clear();
        layout[5].numbers = Some(StoreNumbers { cluster_down: true, ..Default::default() });
        assert!(of_layout(&layout)[0].text.contains("cluster forget 3b!"));
        layout.pop();
        assert!(of_layout(&layout)[0].command.contains("add-node 10.0.0.3:6 10.0.0.2:3"));
    }

    #[test]
    fn primaries_on_two_nodes_need_a_third() {
        let found = warnings("1A 1b 2B 2a");
        assert_eq!(found.len(), 2);
        assert!(found.iter().all(|it| it.contains("--cluster rebalance")), "{found:?}");
    }

    #[test]
    fn replica_that_is_down_protects_nothing() {
        assert_eq!(warnings("1A 1c 2B 2a 3C 3b!"), ["replica-missing n2: trine cluster members"]);
    }

    #[test]
    fn spare_store_is_recommended_once() {
        let found = warnings("1A 2B 3C 3c");
        assert_eq!(found.iter().filter(|it| it.contains("cluster replicate")).count(), 1);
    }

    #[test]
    fn replica_beside_its_primary_does_not_count() {
        let swapped = [
            "replica-missing n1: redis-cli -h 10.0.0.2 -p 4 cluster replicate A",
            "replica-missing n2: redis-cli -h 10.0.0.1 -p 2 cluster replicate B",
        ];
        assert_eq!(warnings("1A 1a 2B 2b 3C 1c"), swapped);
        assert!(warnings("1A 2B 3C").iter().all(|it| it.contains("add-node")));
    }
}
