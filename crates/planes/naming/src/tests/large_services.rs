//! Queries, rebuilds and notifications with more items than the work budget.

use super::{
    net::{Net, id, service},
    scripts::instance,
};
use crate::{
    replicated::{rows, state::StateChange},
    *,
};
use base::{ConnectionId, Duration, HybridTime, RequestId};
use std::sync::Arc;

/// Number of instances or subscribers of a large service.
const LARGE: u16 = 200;
const BUDGET: usize = 8;

fn settings() -> Settings {
    Settings {
        work_per_wake: BUDGET,
        checks_at_once_max: CHECKS_AT_ONCE_MAX,
        ..Settings::default()
    }
}

fn connection(number: u16) -> ConnectionId {
    ConnectionId { node: id(0), boot: HybridTime(2), counter: number.into() }
}

fn at(port: u16) -> Instance {
    instance(&[&format!("10.0.0.1:{port}")])
}

fn send_on(net: &mut Net, number: u16, request: Request) {
    let from = connection(number);
    net.step(0, Input::Opened(from));
    net.step(0, Input::Request { from, id: RequestId(0), request });
    net.forget_replies();
}

/// A client registers the instance with its number as port, and subscribes to the service.
fn join(net: &mut Net, number: u16) {
    let client = ClientId::Connection(connection(number));
    send_on(net, number, Request::Register { client, service: service(), instance: at(number) });
    let subscriber = Subscriber { address: number.to_string().into(), ..Subscriber::default() };
    let clusters = Arc::new([]);
    send_on(net, number, Request::Subscribe { service: service(), clusters, subscriber });
}

fn large_service() -> Net {
    let mut net = Net::new(1, &settings());
    (1..=LARGE).for_each(|number| join(&mut net, number));
    net
}

/// A large service of persistent instances, whose checks have all failed.
fn large_unhealthy_service() -> Net {
    let mut net = Net::new(1, &settings());
    net.unhealthy = Some(vec!["10.0.0.1"]);
    (1..=LARGE).for_each(|port| put(&mut net, port));
    net.wait(Duration::from_secs(30));
    assert_eq!(healthy_count(&net), 0);
    net.step(0, Input::Wake);
    net
}

fn put(net: &mut Net, port: u16) {
    let instance = Instance { ephemeral: false, ..at(port) };
    net.apply(&Command::Register { service: service(), instance });
}

fn check_as(net: &mut Net, checker: Checker) {
    let settings = ClusterSettings { checker, ..ClusterSettings::default() };
    let cluster_name = "DEFAULT".into();
    net.apply(&Command::UpdateCluster { service: service(), cluster_name, settings });
}

fn listed(net: &Net) -> &InstanceList {
    &net.views[0][&service()].instances
}

fn healthy_count(net: &Net) -> usize {
    listed(net).iter().filter(|instance| instance.healthy).count()
}

fn assert_list_is_right(net: &Net) {
    assert!(listed(net).iter().eq(&net.nodes[0].instances(&service().into())));
}

/// Wakes the node until it replies. Also returns the number of these steps.
fn finish(net: &mut Net, request: u64) -> (Reply, usize) {
    for steps in 0..usize::from(LARGE) {
        if let Some(reply) = net.reply(request) {
            return (reply, steps);
        }
        assert!(net.nodes[0].deadline().is_some_and(|due| due <= net.now.instant));
        net.step(0, Input::Wake);
    }
    panic!("no reply");
}

fn queries() -> [Request; 5] {
    [
        Request::Providers { service: service(), after: None },
        Request::PublishersOf { service: service() },
        Request::Subscribers { service: service() },
        Request::SubscribingClients { service: service() },
        Request::Digest { service: service() },
    ]
}

/// Numbers of the clients in a reply.
fn numbers(reply: Reply) -> Vec<u16> {
    let number = |subscriber: &Subscriber| subscriber.address.parse().expect("a number");
    match reply {
        Reply::Providers(all) => all.iter().map(|one| one.address.port).collect(),
        Reply::Publishers(all) => all.iter().map(|(_, address)| address.port).collect(),
        Reply::Digest(all) => all.iter().map(|one| one.address.port).collect(),
        Reply::Subscribers(all) => all.iter().map(number).collect(),
        Reply::SubscribingClients(all) => {
            assert_eq!(all.count, all.clients.len());
            all.clients.iter().map(|one| number(&one.subscriber)).collect()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn query_of_large_service_is_answered_at_once() {
    let mut net = large_service();
    for query in queries() {
        let request = net.send(0, query);
        assert_eq!(net.reply(request).map(numbers), Some(Vec::from_iter(1..=LARGE)));
    }
}

#[test]
fn jobs_share_one_budget_and_take_turns() {
    let mut net = large_service();
    (2..=LARGE).for_each(|number| net.step(0, Input::Closed(connection(number))));
    net.step(0, Input::Wake);
    net.step(0, Input::Wake);
    let Counts { instances, subscriptions, .. } = net.nodes[0].counts();
    assert_eq!(instances + subscriptions, 2 * usize::from(LARGE) - 3 * BUDGET);
    assert_eq!(instances, subscriptions);
}

#[test]
#[ignore = "slow without optimisation"]
fn fallbacks_of_a_large_service_are_listed_in_several_steps() {
    let mut net = Net::new(1, &Settings::default());
    for port in 1..=5_000 {
        let client = ClientId::Connection(connection(port));
        let instance = Instance { port, ..super::net::client(1) };
        net.step(0, Input::Opened(connection(port)));
        net.send(0, Request::Register { client, service: service(), instance });
    }
    (2..=5_000).for_each(|number| net.step(0, Input::Closed(connection(number))));
    net.wait(Duration::from_secs(1));
    net.step(0, Input::Closed(connection(1)));
    assert!((1_000..5_000).contains(&net.shown(0).len()));
    net.wait(Duration::from_millis(1));
    assert_eq!(net.shown(0).len(), 5_000);
}

#[test]
fn publishers_include_all_persistent_instances() {
    let mut net = large_service();
    (LARGE + 1..=2 * LARGE).for_each(|port| put(&mut net, port));
    let request = net.send(0, Request::PublishersOf { service: service() });
    assert_eq!(numbers(finish(&mut net, request).0), Vec::from_iter(1..=2 * LARGE));
}

#[test]
fn waiters_for_a_rebuild_are_limited() {
    let mut net = large_unhealthy_service();
    check_as(&mut net, Checker::None);
    let query = || Request::Clusters { service: service() };
    (0..REBUILD_WAITERS_MAX).for_each(|_| send_on(&mut net, 1, query()));
    let refusal = Refusal::Busy { limit: REBUILD_WAITERS_MAX };
    assert_eq!(net.request(0, query()), Reply::Refused(refusal));
}

#[test]
fn new_checker_is_shown_in_pieces_before_clusters_reply() {
    let mut net = large_unhealthy_service();
    check_as(&mut net, Checker::None);
    assert_eq!(healthy_count(&net), BUDGET);
    let request = net.send(0, Request::Clusters { service: service() });
    let (_, steps) = finish(&mut net, request);
    assert_eq!(steps, usize::from(LARGE) / BUDGET);
    assert_eq!(healthy_count(&net), usize::from(LARGE));
    assert_list_is_right(&net);
}

#[test]
fn cluster_settings_with_equal_checks_need_no_rebuild() {
    let mut net = large_unhealthy_service();
    check_as(&mut net, Checker::Tcp);
    assert!(!net.nodes[0].rebuild.is_running());
}

#[test]
fn changes_during_switch_are_shown_at_once_and_kept() {
    let mut net = large_service();
    let instances = (LARGE + 1..=3 * LARGE).map(|port| Instance { ephemeral: false, ..at(port) });
    let rows = instances.map(|it| rows::row(&StateChange::PutInstance(service(), it.into())));
    for input in [Input::Reset, Input::Restore(rows.collect()), Input::Restored] {
        net.step(0, input);
    }
    let client = ClientId::Connection(connection(1));
    let Instance { ip, port, cluster_name, .. } = at(1);
    send_on(
        &mut net,
        1,
        Request::Deregister { client, service: service(), ip, port, cluster_name },
    );
    assert_eq!(listed(&net).len(), usize::from(LARGE - 1));
    net.wait(Duration::from_millis(1));
    assert_eq!(listed(&net).len(), usize::from(3 * LARGE - 1));
    assert_list_is_right(&net);
}

#[test]
fn writes_during_rebuild_are_shown_at_once() {
    let mut net = large_unhealthy_service();
    check_as(&mut net, Checker::None);
    // The instance was registered as healthy, so this command changes no state.
    let address = InstanceAddress::of(&at(LARGE));
    net.apply(&Command::SetHealth { service: service(), address: address.clone(), healthy: true });
    assert!(listed(&net).get(&address).is_some_and(|instance| instance.healthy));
    put(&mut net, LARGE + 1);
    assert_eq!(listed(&net).len(), usize::from(LARGE) + 1);
    // A second change begins again at the first address.
    net.step(0, Input::Wake);
    check_as(&mut net, Checker::Tcp);
    net.wait(Duration::from_millis(1));
    assert_list_is_right(&net);
}

/// The damaged list lacks every second instance, and has one that nobody registered.
#[test]
fn repair_restores_large_list_in_pieces() {
    let mut net = large_service();
    let ports = (1..=LARGE).step_by(2).chain([LARGE + 1]);
    let damaged = ports.map(|port| Arc::new(at(port))).collect();
    let Naming { views, context, ephemeral, .. } = &mut net.nodes[0];
    views.publish(context, ephemeral.clock(), &service().into(), damaged, None);
    net.nodes[0].begin_rebuild();
    net.step(0, Input::Wake);
    assert_eq!(listed(&net).len(), (usize::from(LARGE) + BUDGET) / 2 + 1);
    net.wait(Duration::from_millis(1));
    assert_list_is_right(&net);
    assert!(!net.nodes[0].rebuild.is_running());
}

#[test]
fn many_watchers_are_notified_in_pieces() {
    let mut net = Net::new(1, &settings());
    for number in 1..=LARGE {
        let pattern = Pattern { namespace: "public".into(), group: "*".into(), name: "s*".into() };
        send_on(&mut net, number, Request::Watch { pattern });
    }
    let (naming, now, mut notified) = (&mut net.nodes[0], net.now, Vec::new());
    let metadata = ServiceMetadata::default();
    naming.apply(base::LogIndex(1), Command::CreateService { service: service(), metadata });
    loop {
        let before = notified.len();
        while let Some(output) = naming.poll() {
            if let Output::Effect(Effect::Watched { to, .. }) = output {
                notified.push(to);
            }
        }
        assert!(notified.len() - before <= BUDGET);
        if naming.deadline() != Some(now.instant) {
            break;
        }
        naming.step(now, Input::Wake);
    }
    assert_eq!(notified, Vec::from_iter((1..=LARGE).map(connection)));
}

#[test]
fn pages_have_each_drain_once() {
    let mut net = Net::new(1, &Settings::default());
    // The first page ends with a service, and the second within one.
    let page = u16::try_from(OVERRIDES_PER_PAGE).expect("a small number");
    let mut expected = Vec::new();
    for (name, count) in [("a", page - 1), ("b", page + 1), ("c", 1)] {
        let service = super::scripts::service(name);
        let addresses = (1..=count).map(|port| InstanceAddress::of(&at(port))).collect();
        net.apply(&Command::EditInstances { service, addresses, edit: Edit::DisableUntilEnabled });
        expected.extend(1..=count);
    }
    let mut ports = Vec::new();
    let mut cursor = None;
    for is_last in [false, false, true] {
        let reply = net.request(0, Request::Drains { cursor: cursor.take() });
        let Reply::Drains { drains, next } = reply else { panic!("{reply:?}") };
        ports.extend(drains.iter().map(|drain| drain.address.port));
        assert_eq!(next.is_none(), is_last);
        cursor = next;
    }
    assert_eq!(ports, expected);
}
