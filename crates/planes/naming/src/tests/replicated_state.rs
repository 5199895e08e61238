//! `apply` depends only on the replicated state and the command, and the rows contain the complete
//! state.

use super::scripts::{instance, service};
use crate::*;
use base::{
    ConnectionId, Duration, HybridClock, HybridTime, LogIndex, NodeId, Now, RequestId, Revision,
    Row,
};
use proptest::prelude::*;
use std::{collections::BTreeMap, sync::Arc};

fn address(number: u8) -> InstanceAddress {
    let cluster = ["a", "b"][usize::from(number % 2)];
    InstanceAddress::of(&instance(&[&format!("10.0.0.{}:80/{cluster}", number / 2)]))
}

fn metadata(number: u8) -> BTreeMap<Arc<str>, Arc<str>> {
    (0..3_u8)
        .filter(|key| number >> key & 1 == 1)
        .map(|key| (key.to_string().into(), number.to_string().into()))
        .collect()
}

fn edits() -> impl Strategy<Value = Edit> {
    let weight = || (0..3_u8).prop_map(f64::from);
    prop_oneof![
        (any::<bool>(), weight(), 0..8_u8).prop_map(|(enabled, weight, number)| {
            Edit::Replace { enabled, weight, metadata: metadata(number) }
        }),
        (any::<Option<bool>>(), proptest::option::of(weight()), proptest::option::of(0..8_u8))
            .prop_map(|(enabled, weight, number)| {
                Edit::Patch { enabled, weight, metadata: number.map(metadata) }
            }),
        (0..8_u8).prop_map(|number| Edit::AddMetadata(metadata(number))),
        (0..8_u8).prop_map(|number| Edit::RemoveMetadata(metadata(number).into_keys().collect())),
    ]
}

fn described() -> impl Strategy<Value = ServiceMetadata> {
    let kinds = [None, Some(ServiceKind::Ephemeral), Some(ServiceKind::Persistent)];
    (0..3_u8, 0..8_u8, 0..kinds.len()).prop_map(move |(tenths, number, kind)| ServiceMetadata {
        protect_threshold: f64::from(tenths) / 10.0,
        metadata: metadata(number),
        selector: Selector::default(),
        kind: kinds[kind],
    })
}

fn commands() -> impl Strategy<Value = Command> {
    let service = || (0..2_usize).prop_map(|number| service(["db", "web"][number]));
    let addresses = proptest::collection::vec((0..6_u8).prop_map(address), 0..3);
    prop_oneof![
        4 => (service(), 0..6_u8, 0..8_u8).prop_map(|(service, number, pairs)| {
            let InstanceAddress { ip, port, cluster_name } = address(number);
            let own = Instance {
                ip, port, cluster_name, metadata: metadata(pairs).into(), ephemeral: false,
                ..instance(&["0:0"])
            };
            Command::Register { service, instance: own }
        }),
        3 => (service(), 0..6_u8).prop_map(|(service, number)| {
            let InstanceAddress { ip, port, .. } = address(number);
            Command::Deregister { service, ip, port }
        }),
        2 => (service(), described())
            .prop_map(|(service, metadata)| Command::CreateService { service, metadata }),
        2 => (service(), described())
            .prop_map(|(service, metadata)| Command::UpdateService { service, metadata }),
        2 => service().prop_map(|service| Command::RemoveService { service }),
        5 => (service(), addresses, edits())
            .prop_map(|(service, addresses, edit)| Command::EditInstances { service, addresses, edit }),
        2 => (service(), 0..6_u8, 0..30_u64).prop_map(|(service, number, revision)| {
            let overrides = vec![(address(number), Revision(revision))];
            Command::DeleteOverrides { service, overrides }
        }),
    ]
}

fn naming(node: u64) -> Naming {
    Naming::new(Settings::default(), Now::START, NodeId(node), HybridClock::default())
}

/// Adds a local registration and lets time pass on this node only. `closed` is the number of closed
/// connections, whose ids are not used again.
fn disturb(naming: &mut Naming, now: &mut Now, closed: &mut u64, number: u8) {
    *now = now.after(Duration::from_secs(u64::from(number) / 4));
    let now = *now;
    let counter = u64::from(number % 3) + 3 * *closed;
    let id = ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
    let InstanceAddress { ip, port, cluster_name } = address(number % 6);
    let own = Instance { ip, port, cluster_name, ..instance(&["0:0"]) };
    let (service, client) =
        (service(["db", "web"][usize::from(number % 2)]), ClientId::Connection(id));
    let request = Request::Register { client, service, instance: own };
    let closes = number.is_multiple_of(4);
    *closed += u64::from(closes);
    naming.step(now, if closes { Input::Closed(id) } else { Input::Opened(id) });
    naming.step(now, Input::Request { from: id, id: RequestId(0), request });
    naming.step(now, Input::Wake);
}

#[test]
fn equal_overridden_metadata_is_stored_once() {
    let (mut naming, service) = (naming(1), service("db"));
    for (index, name) in [(1, "10.0.0.1:80"), (3, "10.0.0.2:80")] {
        let instance = Instance { ephemeral: false, ..instance(&[name]) };
        let (addresses, edit) =
            (vec![InstanceAddress::of(&instance)], Edit::AddMetadata(metadata(3)));
        naming.apply(LogIndex(index), Command::Register { service: service.clone(), instance });
        naming.apply(
            LogIndex(index + 1),
            Command::EditInstances { service: service.clone(), addresses, edit },
        );
    }
    let shown = naming.views.get(&service).unwrap().view.instances.iter().map(|it| &it.metadata);
    let overrides = naming.replicated.state().get(&service).unwrap().overrides.values();
    let all: Vec<_> = shown.chain(overrides.map(|it| &it.metadata)).map(Arc::as_ptr).collect();
    assert_eq!(all, [all[0]; 4]);
}

fn contents(naming: &Naming) -> Vec<(ServiceKey, InstanceList, Option<Arc<ServiceMetadata>>)> {
    let views = naming.views.after(None).map(|(_, service)| &service.view);
    let views = views.filter(|view| !view.is_blank());
    views.map(|view| (view.key.clone(), view.instances.clone(), view.metadata.clone())).collect()
}

/// Two nodes that apply the same log get equal rows, outcomes and states, whatever ephemeral
/// instances they have. The rows restore the state, and the views match it.
fn apply_on_quiet_and_busy_node(log: &[(Command, Option<u8>)]) {
    let (mut quiet, mut busy) = (naming(1), naming(1));
    let (mut now, mut closed) = (Now::START, 0);
    let mut tables = testkit::Tables::default();
    let mut views: BTreeMap<ServiceKey, Arc<ServiceView>> = BTreeMap::new();
    for (at, (command, noise)) in log.iter().enumerate() {
        if let Some(number) = noise {
            disturb(&mut busy, &mut now, &mut closed, *number);
        }
        let index = LogIndex(at as u64 + 1);
        let applied = quiet.apply(index, command.clone());
        assert_eq!(&applied, &busy.apply(index, command.clone()));
        tables.write(applied.rows);
        while let Some(output) = quiet.poll() {
            match output {
                Output::Publish(ViewUpdate::Service(view)) => {
                    drop(views.insert(view.key.clone(), view))
                }
                Output::Publish(ViewUpdate::ServiceRemoved(key)) => drop(views.remove(&key)),
                _ => {}
            }
        }
        assert_eq!(quiet.replicated.state(), busy.replicated.state());
    }
    for (key, view) in &views {
        assert_eq!(&view.instances, &quiet.instances(&key.clone().into()).into_iter().collect());
    }
    let rows = tables.rows();
    let mut restored = naming(2);
    let mut busy_restored = busy;
    for piece in rows.chunks(3) {
        restored.step(Now::START, Input::Restore(piece.to_vec()));
    }
    restored.step(Now::START, Input::Restored);
    assert_eq!(quiet.replicated.state(), restored.replicated.state());
    busy_restored.step(now, Input::Reset);
    busy_restored.step(now, Input::Restore(rows));
    busy_restored.step(now, Input::Restored);
    assert_eq!(quiet.replicated.state(), busy_restored.replicated.state());
}

#[test]
fn ephemeral_instances_do_not_affect_a_later_registration() {
    let own = Instance { ephemeral: false, ..instance(&["10.0.0.0:80/a"]) };
    apply_on_quiet_and_busy_node(&[
        (Command::RemoveService { service: service("db") }, Some(203)),
        (Command::Deregister { service: service("db"), ip: own.ip.clone(), port: 80 }, Some(176)),
        (Command::RemoveService { service: service("web") }, None),
        (Command::Register { service: service("db"), instance: own }, Some(180)),
    ]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(32, 256)))]

    #[test]
    fn apply_depends_only_on_replicated_state(
        log in proptest::collection::vec((commands(), any::<Option<u8>>()), 1..40)
    ) {
        apply_on_quiet_and_busy_node(&log);
    }

    /// While the lists switch to a snapshot, each shows the former state or the new one. Timers of
    /// the former state are due meanwhile.
    #[test]
    fn lists_switch_to_any_snapshot(
        before in proptest::collection::vec(commands(), 0..40),
        after in proptest::collection::vec(commands(), 0..40),
    ) {
        let settings = Settings { work_per_wake: 1, ..Settings::default() };
        let mut node = Naming::new(settings, Now::START, NodeId(1), HybridClock::default());
        let (mut leader, mut tables) = (naming(2), testkit::Tables::default());
        for (index, command) in (1..).zip(before) {
            node.apply(LogIndex(index), command);
        }
        for (index, command) in (1..).zip(after) {
            tables.write(leader.apply(LogIndex(index), command).rows);
        }
        let (former, wanted) = (contents(&node), contents(&leader));
        let now = Now::START.after(OVERRIDE_KEEP_TIME);
        node.step(now, Input::Reset);
        tables.rows().chunks(3).for_each(|piece| node.step(now, Input::Restore(piece.to_vec())));
        node.step(now, Input::Restored);
        while node.is_switching() {
            prop_assert!(contents(&node).iter().all(|it| former.contains(it) || wanted.contains(it)));
            prop_assert!(node.deadline().is_some_and(|at| at <= now.instant));
            node.step(now, Input::Wake);
        }
        node.step(now, Input::Wake);
        prop_assert_eq!(contents(&node), wanted);
    }

    /// An invalid row stops the node without a panic.
    #[test]
    fn invalid_row_halts_node(table in 0..4_u8, key: Vec<u8>, value: Vec<u8>, version: bool) {
        let value = if version { [vec![1], value].concat() } else { value };
        let mut naming = naming(1);
        naming.step(Now::START, Input::Restore(vec![Row { table, key, value: Some(value) }]));
        prop_assert!(matches!(naming.poll(), Some(Output::Halt(_))));
    }
}
