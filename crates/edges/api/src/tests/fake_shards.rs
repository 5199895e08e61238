//! Fake views and replies of the mode `auto`, built from words in a test script.

use base::{LogIndex, NodeId};
use shards::{
    Acks, Action, Cause, EndedMove, HotSlot, Map, Move, NodeStores, NodeView, Policy, Primary,
    Purpose, Reason, Refusal, RemovalRefusal, Reply, SLOTS, Shard, Step, StoreName, View,
};
use std::sync::Arc;

/// Builds a view. A word such as `1/1,2/2,3/1?` is a shard: its primary, then its replicas, with
/// `?` if they are not in sync. Each node that is named has two stores, and is a voter. Words with
/// `=` then change the view.
pub(super) fn view(words: &[&str]) -> View {
    let (changes, groups): (Vec<&str>, Vec<&str>) = words.iter().partition(|it| it.contains('='));
    let mut map = Map { version: LogIndex(9), ..Map::default() };
    map.caches.insert("default".into(), Policy::default());
    let width = SLOTS / groups.len().max(1) as u16;
    for (id, group) in (0..).zip(groups) {
        map.shards.insert(id, Arc::new(shard(group, (id * width, (id + 1) * width - 1))));
    }
    let stores = map.shards.values().flat_map(|shard| &shard.stores);
    map.voters.current = stores.map(|store| store.node).collect();
    let nodes = map.voters.current.iter().map(|id| (*id, node(*id))).collect();
    let mut view = View { map: Arc::new(map), nodes, ..View::default() };
    for (name, values) in changes.iter().filter_map(|word| word.split_once('=')) {
        values.split(',').for_each(|value| change(&mut view, name, value));
    }
    view
}

fn store(text: &str) -> StoreName {
    let (node, number) = text.trim_end_matches('?').split_once('/').expect("a store");
    StoreName { node: node_id(node), number: number.parse().expect("a number") }
}

fn node_id(text: &str) -> NodeId {
    NodeId(text.parse().expect("a node"))
}

fn shard(group: &str, slots: (u16, u16)) -> Shard {
    let stores: Vec<StoreName> = group.split(',').map(store).collect();
    let (cause, unix_ms) = (Cause::Handover, 1_795_232_690_000);
    Shard {
        cache: "default".into(),
        lineage: 1,
        version: LogIndex(9),
        slots: vec![slots],
        epoch: LogIndex(3),
        primary: Some(Primary { store: stores[0], run: 1, position: None, cause, unix_ms }),
        is_frozen: false,
        is_linearizable: false,
        lost_nodes: [].into(),
        former_primary: stores.get(1).copied(),
        in_sync: group.split(',').skip(1).filter(|it| !it.ends_with('?')).map(store).collect(),
        floor: None,
        stores,
    }
}

fn node(NodeId(number): NodeId) -> NodeView {
    let stores = NodeStores {
        has_bus: false,
        keeps_replicas: false,
        cache: "default".into(),
        zone: "".into(),
        ip: Some([10, 0, 0, number as u8].into()),
        hostname: "".into(),
        ports: vec![6379, 6380],
        memory_mib: 256,
        policy: Policy::default(),
    };
    NodeView { stores, is_up: true, is_leaving: false, unfit: Default::default() }
}

fn moved(from: u16, to: u16) -> Move {
    Move { from, to, slots: vec![(12_000, 12_999)], purpose: Purpose::Load }
}

/// Reports, waiting, heat, moves and `without` concern the last shard. `rename` makes the last
/// shard of the default cache a `single` cache of its own.
fn change(view: &mut View, name: &str, value: &str) {
    let last = view.map.shards.len().saturating_sub(1) as u16;
    let mut set_policy = |change: &dyn Fn(&mut Policy)| {
        let map = Arc::make_mut(&mut view.map).caches.values_mut();
        map.chain(view.nodes.values_mut().map(|node| &mut node.stores.policy)).for_each(change);
    };
    match name {
        "acks" => set_policy(&|policy| policy.acks = Acks::Replica),
        "replicas" => set_policy(&|policy| policy.replicas = value.parse().expect("a number")),
        "reported" => drop(view.reports.entry(last).or_default().insert(node_id(value))),
        "hot" => drop(view.hot_slots.insert(last, HotSlot { slot: 12_182, key: value.into() })),
        "moving" => {
            drop(Arc::make_mut(&mut view.map).moves.open.insert(LogIndex(8), moved(last, 0)))
        }
        "moved" => {
            let (index, unix_ms) = (LogIndex(value.parse().expect("an index")), 1_795_232_693_000);
            let ended = EndedMove { index, moved: moved(0, last), obstacle: None, unix_ms };
            Arc::make_mut(&mut view.map).moves.ended.push_back(ended);
        }
        "without" => {
            let shard = Arc::make_mut(&mut view.map).shards.get_mut(&last).expect("a shard");
            match value {
                "slots" => Arc::make_mut(shard).slots.clear(),
                "primary" => Arc::make_mut(shard).primary = None,
                _ => panic!("unknown part {value}"),
            }
        }
        "rename" => {
            let map = Arc::make_mut(&mut view.map);
            let shard = Arc::make_mut(
                map.shards.values_mut().rfind(|it| &*it.cache == "default").expect("a shard"),
            );
            shard.cache = value.into();
            shard.slots = vec![(0, SLOTS - 1)];
            for store in &shard.stores {
                view.nodes.get_mut(&store.node).expect("a node").stores.cache = value.into();
            }
            map.caches.insert(value.into(), Policy { is_single: true, ..Policy::default() });
            map.caches.retain(|name, _| map.shards.values().any(|it| it.cache == *name));
        }
        "waiting" => view.waiting.entry(last).or_default().push(store(value)),
        _ => {
            let id = node_id(value);
            let node = view.nodes.entry(id).or_insert_with(|| node(id));
            match name {
                "down" => node.is_up = false,
                "east" | "west" => node.stores.zone = name.into(),
                "differs" => node.stores.policy.replicas += 1,
                "sessions" => node.stores.cache = name.into(),
                _ => panic!("unknown change {name}"),
            }
        }
    }
}

pub(super) fn answer(text: &str) -> edge::Reply {
    edge::Reply::Shards(match text.trim_start_matches("shards ") {
        "steps" => {
            let action = Action::HandOver { shard: 0, to: store("2/2") };
            Reply::Plan(vec![Step { action, reason: Reason::UnevenPrimaries }])
        }
        "postponed" => {
            Reply::Plan(vec![Step { action: Action::Postpone(1), reason: Reason::TooLittleMemory }])
        }
        "loads" => {
            Reply::Loads([(0, shards::SlotLoad { bytes: 5000, cpu_ns: 250_000_000 })].into())
        }
        "too few nodes" => Reply::Refused(Refusal::TooFewNodes),
        "begun" => Reply::Begun(LogIndex(3)),
        "unknown" => Reply::Refused(Refusal::UnknownShard(9)),
        "removed" => Reply::Removal(Ok(())),
        "not in map" => Reply::Removal(Err(RemovalRefusal::NotInMap)),
        "has nodes" => Reply::Removal(Err(RemovalRefusal::HasNodes)),
        "unknown member" => Reply::Removal(Err(RemovalRefusal::UnknownMember(NodeId(3)))),
        "changed" => Reply::Removal(Err(RemovalRefusal::Changed)),
        "no leader" => Reply::Refused(Refusal::NoLeader),
        "failed" => Reply::Refused(Refusal::Failed(0)),
        "no successor" => Reply::Refused(Refusal::NoSuccessor(0)),
        "working" => Reply::Refused(Refusal::Working(0)),
        _ => panic!("unknown reply of the shards: {text}"),
    })
}

/// The events of a failover in shard 1 that has lost writes.
pub(super) fn failover() -> Vec<journal::Event> {
    use journal::{Kind, Promotion, ShardEvent, Subject};
    let (primary, former) = ("n2/1".to_owned(), "n3/2".to_owned());
    let events = [
        ShardEvent::Promoted {
            epoch: 3,
            primary: primary.clone(),
            former: Some(former.clone()),
            cause: Promotion::Failover,
            reported_by: vec!["n1".to_owned(), "n2".to_owned()],
        },
        ShardEvent::Continued { primary, epoch: 3, offset: 900 },
        ShardEvent::Discarded { store: former, offset: 900, bytes: 62 },
    ];
    let record = |(seconds_ago, event)| {
        let kind = Kind::Shard(Box::new(event));
        super::fake::event(seconds_ago, journal::Cause::Timer, kind, Subject::Shard(1))
    };
    [5, 4, 1].into_iter().zip(events).map(record).collect()
}
