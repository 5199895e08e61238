//! `CLUSTER` commands. The errors of refused commands must have the texts of Redis.

use base::{Now, Rng};
use slots::{
    Body, Bus, Command, FailoverMode, Gossip, Header, Keys, Message, MessageFlags, NodeAddress,
    NodeFlags, NodesFile, Output, Settings, SlotChange, SlotSet, StoreId,
};

const ME: &str = "0000000000000000000000000000000000000001";
const PRIMARY: &str = "0000000000000000000000000000000000000002";
const REPLICA: &str = "0000000000000000000000000000000000000003";
const UNKNOWN: &str = "0000000000000000000000000000000000000004";

fn bus(file: Option<&str>) -> Bus {
    let file = file.map(|text| NodesFile::parse(text.as_bytes()).unwrap());
    let settings = Settings::new(NodeAddress { ip: None, port: 1, plain_port: 0, bus_port: 2 });
    Bus::new(settings, file.as_ref(), Now::START, Rng::from_seed([0; 32]))
}

/// Slots 0 to 9 belong to this store, 10 to 99 to another primary, whose replica is the third
/// store.
fn member(role: &str) -> Bus {
    let (slots, primary) = if role == "master" { ("0-9", "-") } else { ("", PRIMARY) };
    bus(Some(&format!(
        "{ME} 10.0.0.1:1@2 myself,{role} {primary} 0 0 1 connected {slots}\n\
         {PRIMARY} 10.0.0.2:1@2 master - 0 0 2 connected 10-99\n\
         {REPLICA} 10.0.0.3:1@2 slave {PRIMARY} 0 0 2 connected\n"
    )))
}

fn id(text: &str) -> StoreId {
    text.parse().unwrap()
}

fn slots(range: std::ops::RangeInclusive<u16>) -> SlotSet {
    range.collect()
}

fn refusal(bus: &mut Bus, command: Command, keys: Keys) -> String {
    let before = bus.nodes();
    let error = bus.run(Now::START, command, keys).unwrap_err();
    assert_eq!(bus.nodes(), before, "a refused command changes nothing");
    error.to_string()
}

#[test]
fn unsuitable_commands_are_refused_on_primary() {
    let (none, full) = (Keys::default(), Keys { total: 1, in_slot: 1 });
    let cases = [
        (
            Command::Forget(id(UNKNOWN)),
            none,
            "Unknown node 0000000000000000000000000000000000000004",
        ),
        (Command::Forget(id(ME)), none, "I tried hard but I can't forget myself..."),
        (Command::AddSlots(slots(99..=100)), none, "Slot 99 is already busy"),
        (Command::DelSlots(slots(99..=100)), none, "Slot 100 is already unassigned"),
        (Command::FlushSlots, full, "DB must be empty to perform CLUSTER FLUSHSLOTS."),
        (
            Command::SetSlot(10, SlotChange::Migrating(id(PRIMARY))),
            none,
            "I'm not the owner of hash slot 10",
        ),
        (
            Command::SetSlot(9, SlotChange::Importing(id(PRIMARY))),
            none,
            "I'm already the owner of hash slot 9",
        ),
        (
            Command::SetSlot(9, SlotChange::Migrating(id(REPLICA))),
            none,
            "Target node is not a master",
        ),
        (
            Command::SetSlot(9, SlotChange::Node(id(PRIMARY))),
            full,
            "Can't assign hashslot 9 to a different node while I still hold keys for this hash slot.",
        ),
        (Command::Replicate(id(ME)), none, "Can't replicate myself"),
        (Command::Replicate(id(REPLICA)), none, "I can only replicate a master, not a replica."),
        (
            Command::Replicate(id(PRIMARY)),
            none,
            "To set a master the node must be empty and without assigned slots.",
        ),
        (
            Command::Failover(FailoverMode::Coordinated),
            none,
            "You should send CLUSTER FAILOVER to a replica",
        ),
        (
            Command::SetConfigEpoch(5),
            none,
            "The user can assign a config epoch only when the node does not know any other node.",
        ),
        (
            Command::Reset { hard: false },
            full,
            "CLUSTER RESET can't be called with master nodes containing keys",
        ),
    ];
    let mut bus = member("master");
    for (command, keys, text) in cases {
        assert_eq!(refusal(&mut bus, command, keys), text);
    }
}

#[test]
fn unsuitable_commands_are_refused_on_replica() {
    let cases = [
        (Command::Forget(id(PRIMARY)), "Can't forget my master!"),
        (Command::SetSlot(1, SlotChange::Stable), "Please use SETSLOT only with masters."),
        (Command::AddSlots(slots(100..=100)), "Please use ADDSLOTS only with masters."),
        (
            Command::Failover(FailoverMode::Coordinated),
            "Master is down or failed, please use CLUSTER FAILOVER FORCE",
        ),
    ];
    let mut bus = member("slave");
    for (command, text) in cases {
        assert_eq!(refusal(&mut bus, command, Keys::default()), text);
    }
}

#[test]
fn takeover_needs_nobody_and_takes_highest_epoch() {
    let mut bus = member("slave");
    while bus.poll().is_some() {}
    bus.run(Now::START, Command::Failover(FailoverMode::Takeover), Keys::default()).unwrap();
    let outputs: Vec<Output> = std::iter::from_fn(|| bus.poll()).collect();
    assert!(
        matches!(&outputs[0], Output::Save { text, sync: true } if text.contains("currentEpoch 3"))
    );
    assert!(outputs.contains(&Output::Lead));
    assert_eq!((bus.info().my_epoch, bus.shard_slots()), (3, &slots(10..=99)));
}

#[test]
fn hard_reset_gives_new_identity() {
    let mut bus = member("slave");
    bus.run(Now::START, Command::Reset { hard: true }, Keys { total: 9, in_slot: 0 }).unwrap();
    assert_ne!(bus.id(), id(ME));
    assert_eq!((bus.nodes().len(), bus.info().current_epoch), (1, 0));
    assert!(
        std::iter::from_fn(|| bus.poll())
            .any(|output| output == Output::DeleteKeys(SlotSet::all()))
    );
}

#[test]
fn keys_found_at_start_decide_about_slots() {
    let mut bus = member("master");
    bus.adopt_keys(Now::START, &[5, 50, 500].into_iter().collect());
    let map = bus.slot_map();
    assert!(bus.shard_slots().contains(500), "the slot had no owner");
    assert_eq!(map.importing.iter().collect::<Vec<_>>(), [50]);
}

#[test]
fn bumped_epoch_stays_if_it_is_highest() {
    let mut bus = member("master");
    let mut bump = || bus.run(Now::START, Command::BumpEpoch, Keys::default()).unwrap();
    assert_eq!([bump(), bump()], [true, false]);
    assert_eq!(bus.info().my_epoch, 3);
}

/// If a store adopted an epoch near the maximum, it could win no election, and other stores would
/// refuse all its messages.
#[test]
fn impossible_epochs_are_ignored() {
    let ip = [10, 0, 0, 2].into();
    let epoch_after = |epoch: u64| {
        let mut bus = member("master");
        let link = bus.link_accepted(Now::START, ip, ip);
        let header = Header {
            current_epoch: epoch,
            config_epoch: 2,
            offset: 0,
            sender: id(PRIMARY),
            slots: slots(10..=99),
            primary: None,
            address: NodeAddress { ip: Some(ip), port: 1, plain_port: 0, bus_port: 2 },
            flags: NodeFlags::PRIMARY,
            cluster_ok: true,
            message_flags: MessageFlags::default(),
        };
        let body = Body::Ping(Gossip::default());
        bus.receive(Now::START, link, Message { header, body });
        bus.info().current_epoch
    };
    let highest = 2 + (1 << 32);
    assert_eq!([3, highest, highest + 1, 1 << 62].map(epoch_after), [3, highest, 2, 2]);
    let error = refusal(&mut bus(None), Command::SetConfigEpoch((1 << 32) + 1), Keys::default());
    assert_eq!(error, "Invalid config epoch specified: 4294967297");
}
