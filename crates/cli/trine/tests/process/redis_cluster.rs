//! Stores of Trine and servers of Redis in one cluster, managed with `redis-cli`.

mod labels;
mod several_stores;
mod store;

use crate::harness::wait_until;
use store::{Store, run};

/// Number of keys that must survive every change of the cluster.
const KEYS: usize = 300;

/// Runs `redis-cli --cluster`, which must succeed.
fn manage(arguments: &[&str]) {
    let (succeeded, text) = run(&[&["--cluster"], arguments].concat());
    assert!(succeeded, "{arguments:?}: {text}");
}

/// Waits until all stores agree about all slots, and each considers the cluster available.
fn settle(stores: &[&Store]) {
    for store in stores {
        wait_until("the stores agree", || run(&["--cluster", "check", &store.address()]).0);
        wait_until("the cluster is available", || {
            store.ask(&["cluster", "info"]).contains("cluster_state:ok")
        });
    }
}

/// Forms a cluster of primaries.
fn create(stores: &[&Store]) {
    let addresses: Vec<String> = stores.iter().map(|store| store.address()).collect();
    let addresses: Vec<&str> = addresses.iter().map(String::as_str).collect();
    manage(&[&["create"], &addresses[..], &["--cluster-replicas", "0", "--cluster-yes"]].concat());
    settle(stores);
}

fn write_keys(store: &Store) {
    let commands = (0..KEYS).map(|number| format!("set key:{number} {number}\n"));
    let replies = store.ask_all(&commands.collect::<String>());
    assert_eq!(replies.iter().filter(|reply| *reply == "OK").count(), KEYS, "{replies:?}");
}

fn read_keys(store: &Store) -> Vec<String> {
    let commands = (0..KEYS).map(|number| format!("get key:{number}\n"));
    let mut replies = store.ask_all(&commands.collect::<String>());
    replies.retain(|reply| !reply.starts_with("-> Redirected"));
    replies
}

fn written_values() -> Vec<String> {
    (0..KEYS).map(|number| number.to_string()).collect()
}

fn check_keys(store: &Store) {
    assert_eq!(read_keys(store), written_values());
}

#[test]
fn three_stores_form_cluster_and_restart() {
    let mut stores = [Store::trine(), Store::trine(), Store::trine()];
    create(&stores.each_ref());
    write_keys(&stores[0]);
    let [first, second, _] = &stores;
    assert!(first.ask(&["mget", "a", "b"]).starts_with("CROSSSLOT"));
    let id = second.ask(&["cluster", "myid"]);
    stores[1].restart();
    assert_eq!(stores[1].ask(&["cluster", "myid"]), id);
    settle(&stores.each_ref());
    check_keys(&stores[2]);
}

/// A Redis server joins a cluster of Trine stores, takes over slots with their keys, and gives them
/// back.
#[test]
fn slots_move_to_redis_and_back() {
    let ours = [Store::trine(), Store::trine(), Store::trine()];
    let redis = Store::redis();
    create(&ours.each_ref());
    write_keys(&ours[0]);
    manage(&["add-node", &redis.address(), &ours[0].address()]);
    let all = [&ours[0], &ours[1], &ours[2], &redis];
    settle(&all);
    let (theirs, mine) = (redis.ask(&["cluster", "myid"]), ours[0].ask(&["cluster", "myid"]));
    for (from, to) in [(&mine, &theirs), (&theirs, &mine)] {
        let (from, to) = (from.as_str(), to.as_str());
        let direction = ["--cluster-from", from, "--cluster-to", to];
        let address = ours[1].address();
        let options = ["--cluster-slots", "50", "--cluster-yes"];
        manage(&[&["reshard", &address], &direction[..], &options].concat());
        settle(&all);
        check_keys(&ours[2]);
        check_keys(&redis);
    }
}

/// Makes `replica` a replica of `primary`, and waits until it has all keys.
fn replicate(replica: &Store, primary: &Store, all: &[&Store]) {
    let id = primary.ask(&["cluster", "myid"]);
    assert_eq!(replica.ask(&["cluster", "replicate", &id]), "OK");
    settle(all);
    wait_until("the replica has all keys", || replica.ask(&["dbsize"]) == primary.ask(&["dbsize"]));
}

/// A Redis primary dies, and its Trine replica takes over. Then a Trine primary dies, and its Redis
/// replica takes over.
#[test]
fn replicas_replace_primaries_of_other_kind() {
    let (mut ours, other, our_replica) = (Store::trine(), Store::trine(), Store::trine());
    let (mut theirs, their_replica) = (Store::redis(), Store::redis());
    create(&[&ours, &other, &theirs]);
    write_keys(&other);
    for replica in [&our_replica, &their_replica] {
        manage(&["add-node", &replica.address(), &other.address()]);
        settle(&[&ours, &other, &theirs, replica]);
    }
    let all = [&ours, &other, &theirs, &our_replica, &their_replica];
    replicate(&our_replica, &theirs, &all);
    replicate(&their_replica, &ours, &all);
    theirs.kill();
    settle(&[&ours, &other, &our_replica, &their_replica]);
    check_keys(&other);
    ours.kill();
    settle(&[&other, &our_replica, &their_replica]);
    check_keys(&other);
    check_keys(&their_replica);
}

/// A server of Redis joins by itself, and claims all slots with a higher epoch.
#[test]
fn stranger_gets_neither_keys_nor_password() {
    let (ours, stranger) = (Store::trine(), Store::redis());
    for store in [&ours, &stranger] {
        assert_eq!(store.ask(&["cluster", "addslotsrange", "0", "16383"]), "OK");
    }
    settle(&[&ours]);
    write_keys(&ours);
    assert_eq!(stranger.ask(&["cluster", "set-config-epoch", "100"]), "OK");
    let address = ours.address();
    let (ip, port) = address.split_once(':').expect("an address");
    assert_eq!(stranger.ask(&["cluster", "meet", ip, port]), "OK");
    wait_until("the slots move", || ours.ask(&["get", "key:0"]).starts_with("MOVED"));
    assert_eq!(ours.ask(&["cluster", "forget", &stranger.ask(&["cluster", "myid"])]), "OK");
    assert_eq!(ours.ask(&["cluster", "addslotsrange", "0", "16383"]), "OK");
    // The slots had no owner for a moment, so `CLUSTERDOWN` can still follow a state of `ok`.
    wait_until("all keys are served", || read_keys(&ours) == written_values());
    assert!(!stranger.ask(&["info", "commandstats"]).contains("replconf"));
}
