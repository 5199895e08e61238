//! A node that reaches no majority asks its gRPC clients to try other nodes.

use super::{Apps, POWER_LOSS, TWO_PLUS_ONE, all_list, secs};
use http::Method;
use sim::{ClientEvent, Endpoint, Event, Fault, NetworkFault};

/// Starts a provider that tries these machines in turn.
fn provider(apps: &mut Apps, machines: &[usize]) -> usize {
    let client = apps.world.add_manual_client(machines.to_vec(), &["orders"]);
    apps.world.register(client, "orders");
    apps.pass(5);
    client
}

fn consumer(apps: &mut Apps, machines: &[usize]) -> usize {
    let client = apps.world.add_manual_client(machines.to_vec(), &["orders"]);
    apps.world.subscribe(client, "orders");
    apps.pass(5);
    client
}

/// For each reconnect of a provider, the seconds since its previous registration.
fn stays(apps: &Apps, provider: usize) -> Vec<u64> {
    let registrations = apps.world.history().iter().filter(|(_, event)| {
        matches!(event, Event::Client { client, event: ClientEvent::Registered(_), .. } if *client == provider)
    });
    let times: Vec<_> = registrations.map(|(at, _)| *at).collect();
    times.windows(2).map(|pair| pair[1].since(pair[0]).as_secs()).collect()
}

#[test]
fn rolling_deploy_in_a_partition_reaches_all_consumers() {
    let three_plus_two: &[&[usize]] = &[&[0, 1, 3], &[2, 4]];
    for (sides, via_minority) in [(TWO_PLUS_ONE, &[2, 0][..]), (three_plus_two, &[2, 4, 0])] {
        for seed in testkit::seeds(0..3) {
            let mut apps = Apps::new(seed, sides.concat().len(), None);
            let routes = [via_minority, &[1, 2]];
            let providers = routes.map(|route| provider(&mut apps, route));
            let consumers = routes.map(|route| consumer(&mut apps, route));
            let lists = |apps: &Apps| consumers.map(|it| apps.world.received_list(it, "orders"));
            let has_two = |apps: &mut Apps| lists(apps).iter().all(|list| list.len() == 2);
            let old_addresses = apps.healthy(0);

            apps.world.split(sides);
            assert!(apps.holds_for(30, has_two));
            for (old, route) in providers.into_iter().zip(routes) {
                provider(&mut apps, route);
                apps.world.deregister(old);
                apps.pass(2);
                assert!(has_two(&mut apps));
            }
            assert!(lists(&apps).iter().all(|list| list.is_disjoint(&old_addresses)));
            apps.world.heal_network();
            assert!(apps.holds_for(40, has_two));
            assert_eq!(apps.healthy(2), apps.healthy(0));
        }
    }
}

#[test]
fn survivor_keeps_its_lists_and_asks_each_client_five_times() {
    for fault in [Fault::Kill, POWER_LOSS] {
        let mut apps = Apps::new(1, 3, None);
        let bound = provider(&mut apps, &[0]);
        provider(&mut apps, &[1, 2, 0]);
        let consumer = consumer(&mut apps, &[0, 1, 2]);
        apps.stop(1, fault);
        apps.stop(2, fault);
        assert!(apps.holds_for(400, |apps| {
            let probe = apps.world.request(0, Method::GET, "/readyz", secs(1)).expect("a reply");
            let received = apps.world.received_list(consumer, "orders");
            probe.status == 200 && apps.counts() == [2] && received.len() == 2
        }));
        let stays = stays(&apps, bound);
        assert_eq!(stays.len(), 5, "{fault:?}: {stays:?}");
        for (stay, pause) in stays[1..].iter().zip([5, 10, 20, 40]) {
            assert!((pause..pause + 3).contains(stay), "{fault:?}: {stays:?}");
        }
    }
}

#[test]
fn minority_lists_moved_providers_until_it_has_synchronized() {
    for seed in testkit::seeds(5..9) {
        let mut apps = Apps::new(seed, 3, None);
        provider(&mut apps, &[0]);
        provider(&mut apps, &[2, 1]);
        apps.world.split(TWO_PLUS_ONE);
        apps.pass(40);
        apps.world.heal_network();
        // It reaches a majority before the records of the new owner arrive.
        let [from, to] = [1, 2].map(Endpoint::Machine);
        apps.world.inject_network(NetworkFault::Slow(from, to, (secs(1), secs(1))));
        assert!(apps.keeps(20, &[2; 3]));
    }
}

#[test]
fn minority_lists_moved_providers_after_a_restart() {
    let mut apps = Apps::new(1, 3, None);
    provider(&mut apps, &[0]);
    provider(&mut apps, &[2, 1]);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(40);
    apps.restart(2);
    assert!(apps.keeps(60, &[2; 3]));
}

/// The longer partition outlasts the tombstones. The nodes need up to 14 s to synchronize.
#[test]
fn missed_deregistration_leaves_a_fallback_for_three_minutes() {
    for seconds in [200, 700] {
        let mut apps = Apps::new(1, 3, None);
        let client = provider(&mut apps, &[2, 1]);
        apps.world.split(TWO_PLUS_ONE);
        apps.pass(40);
        apps.world.deregister(client);
        apps.world.run(secs(seconds));
        assert_eq!(apps.counts(), [0, 0, 1]);
        apps.world.heal_network();
        assert!(apps.holds_for(14 + 180, |apps| apps.counts()[..2] == [0; 2]));
        assert!(apps.keeps(20, &[0; 3]), "after {seconds} s");
    }
}

#[test]
fn earlier_deregistration_leaves_the_fallback() {
    let mut apps = Apps::new(1, 3, None);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(20);
    let path = "/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=8001";
    assert_eq!(apps.world.request(0, Method::DELETE, path, secs(5)).expect("a reply").status, 200);
    apps.pass(1);
    let client = provider(&mut apps, &[2]);
    apps.world.cut_clients(&[client]);
    apps.pass(200);
    apps.mend_partition();
    assert!(apps.holds_for(14, |apps| apps.healthy(2).contains("10.0.0.1:8001")));
}

/// The provider dies shortly before it is asked to move, which looks like a move to the other side.
#[test]
fn minority_holds_a_dead_provider_that_it_asked_to_move() {
    let mut apps = Apps::new(1, 3, None);
    let client = provider(&mut apps, &[2, 1]);
    let dead = apps.healthy(2);
    provider(&mut apps, &[0]);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(8);
    apps.world.plan_on(2, apps.world.now(), Fault::ClientDies { client, silent: true });
    apps.pass(50);
    let consumer = consumer(&mut apps, &[2]);
    provider(&mut apps, &[2]);
    apps.pass(100);
    assert_eq!(apps.world.received_list(consumer, "orders").len(), 3);
    apps.pass(35);
    assert!(apps.healthy(2).is_disjoint(&dead));
    let mut violations = sim::violations(apps.world.history());
    violations.retain(|what| what.starts_with("gone"));
    assert_eq!(violations, [""; 0]);
}

/// The returning node knows only the provider's first connection, which the survivor has replaced.
#[test]
fn node_that_returns_during_a_move_keeps_the_provider() {
    let mut apps = Apps::new(1, 3, None);
    let client = provider(&mut apps, &[2, 0]);
    apps.pass(15);
    apps.world.split(&[&[0], &[1, 2]]);
    apps.stop(1, Fault::Kill);
    apps.stop(2, POWER_LOSS);
    assert!(!apps.holds_for(60, |apps| stays(apps, client).is_empty()), "it finds the survivor");
    assert!(apps.world.run_until(secs(30), |world| world.machine_of_client(client) == 2));
    apps.world.run(secs(1) / 10);
    apps.world.cut_clients(&[client]);
    apps.mend_partition();
    apps.world.power_on(1);
    assert!(apps.holds_for(14, all_list(1)));
    assert_eq!(apps.counts(), [1; 2]);
}

/// The repeated machine stands for a load balancer that picks the same node again.
#[test]
fn client_that_returns_by_chance_moves_in_every_partition() {
    let mut apps = Apps::new(1, 3, None);
    let client = provider(&mut apps, &[2, 2, 2, 0, 1]);
    apps.world.split(TWO_PLUS_ONE);
    apps.pass(35);
    assert_eq!(apps.world.machine_of_client(client), 0);
    apps.world.heal_network();
    apps.pass(20);
    apps.world.split(&[&[0], &[1, 2]]);
    apps.pass(14);
    assert_eq!(apps.world.machine_of_client(client), 1);
}

#[test]
fn short_partition_or_even_split_moves_nobody() {
    let even: &[&[usize]] = &[&[0], &[1]];
    for (sides, seconds) in [(TWO_PLUS_ONE, 6), (even, 60)] {
        let machines = sides.concat().len();
        let mut apps = Apps::new(1, machines, None);
        let client = provider(&mut apps, &[machines - 1, 0]);
        apps.world.split(sides);
        apps.pass(seconds);
        apps.world.heal_network();
        apps.pass(30);
        assert_eq!(stays(&apps, client), [0_u64; 0], "{sides:?}");
    }
}
