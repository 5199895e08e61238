//! Redirects of clients. If several reasons for a redirect apply, the reply must be the one that
//! Redis gives.

use base::{Instant, Now, Rng};
use slots::{
    Bus, Command, KeyAccess, Keys, KeysPresent, NodeAddress, NodesFile, Route, Settings,
    SlotChange, SlotMap,
};

const ME: &str = "0000000000000000000000000000000000000001";
const OTHER: &str = "0000000000000000000000000000000000000002";

/// This store owns slots 0 to 9, the other one the rest.
fn map(role: &str, change: Option<(u16, SlotChange)>) -> SlotMap {
    let (mine, primary) = if role == "master" { ("0-9", "-") } else { ("", OTHER) };
    let others = if role == "master" { "10-16383" } else { "0-16383" };
    let file = format!(
        "{ME} 10.0.0.1:1@2 myself,{role} {primary} 0 0 1 connected {mine}\n\
         {OTHER} 10.0.0.2:1@2 master - 0 0 2 connected {others}\n"
    );
    let file = NodesFile::parse(file.as_bytes()).unwrap();
    let settings = Settings::new(NodeAddress { ip: None, port: 1, plain_port: 0, bus_port: 2 });
    let mut bus = Bus::new(settings, Some(&file), Now::START, Rng::from_seed([0; 32]));
    let later = Now { instant: Instant::from_nanos(3_000_000_000), unix_ms: 3000 };
    if let Some((slot, change)) = change {
        bus.run(later, Command::SetSlot(slot, change), Keys::default()).unwrap();
    }
    bus.tick(later);
    bus.slot_map()
}

fn route(map: &SlotMap, access: KeyAccess, present: KeysPresent) -> String {
    match map.route(access, || present) {
        Route::Moved(node) => format!("MOVED {}", node.address.ip.unwrap()),
        Route::Ask(node) => format!("ASK {}", node.address.ip.unwrap()),
        route => format!("{route:?}"),
    }
}

#[test]
fn command_is_redirected_to_owner() {
    let map = map("master", None);
    let access = |slot| KeyAccess { slot, ..KeyAccess::default() };
    assert_eq!(route(&map, access(9), KeysPresent::None), "Local");
    assert_eq!(route(&map, access(10), KeysPresent::None), "MOVED 10.0.0.2");
}

#[test]
fn missing_keys_of_migrating_slot_are_asked_elsewhere() {
    let map = map("master", Some((5, SlotChange::Migrating(OTHER.parse().unwrap()))));
    let access = KeyAccess { slot: 5, ..KeyAccess::default() };
    assert_eq!(route(&map, access, KeysPresent::All), "Local");
    assert_eq!(route(&map, access, KeysPresent::Some), "TryAgain");
    assert_eq!(route(&map, access, KeysPresent::None), "ASK 10.0.0.2");
    assert_eq!(route(&map, KeyAccess { migrates: true, ..access }, KeysPresent::None), "Local");
}

#[test]
fn importing_slot_is_served_only_after_asking() {
    let map = map("master", Some((10, SlotChange::Importing(OTHER.parse().unwrap()))));
    let access = KeyAccess { slot: 10, ..KeyAccess::default() };
    let asking = KeyAccess { asking: true, ..access };
    let several = KeyAccess { several_keys: true, ..asking };
    assert_eq!(route(&map, access, KeysPresent::All), "MOVED 10.0.0.2");
    assert_eq!(route(&map, asking, KeysPresent::None), "Local");
    assert_eq!(route(&map, several, KeysPresent::Some), "TryAgain");
}

#[test]
fn replica_serves_only_reads_of_its_shard() {
    let map = map("slave", None);
    let access = KeyAccess { slot: 3, ..KeyAccess::default() };
    let reads = KeyAccess { replica_suffices: true, ..access };
    assert_eq!(route(&map, access, KeysPresent::All), "MOVED 10.0.0.2");
    assert_eq!(route(&map, reads, KeysPresent::All), "Local");
    assert_eq!(
        route(&map, KeyAccess { writes: true, ..reads }, KeysPresent::All),
        "MOVED 10.0.0.2"
    );
}
