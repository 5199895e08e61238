//! Comparison and repair of the registries of several nodes.

use super::net::{Net, client, id, register, service, three};
use crate::*;
use base::{ConnectionId, Duration, HybridClock, HybridTime, Now, RequestId};

fn after(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Registers one instance in each of `count` services, all on one connection of a node.
fn fill(net: &mut Net, index: usize, count: u64) {
    let from = ConnectionId { node: id(index), boot: HybridTime(1), counter: 1 << 32 };
    net.step(index, Input::Opened(from));
    net.forget_replies();
    for number in 0..count {
        let service = super::scripts::service(&format!("s{number:05}"));
        let instance = client(1);
        let request = Request::Register { client: ClientId::Connection(from), service, instance };
        net.step(
            index,
            Input::Request { from, id: RequestId((index as u64 + 1) << 40 | number), request },
        );
    }
}

fn digest(net: &mut Net, index: usize) -> Vec<InstanceDigest> {
    match net.request(index, Request::Digest { service: service() }) {
        Reply::Digest(instances) => instances,
        other => panic!("{other:?}"),
    }
}

fn digests(net: &mut Net, index: usize) -> Vec<ServiceDigest> {
    let (mut all, mut more): (Vec<ServiceDigest>, bool) = (Vec::new(), true);
    while more {
        let after = all.last().map(|last| last.service.clone());
        let Reply::Digests { services, more: rest } =
            net.request(index, Request::Digests { after })
        else {
            panic!("not an answer to that")
        };
        assert!(services.len() <= DIGESTS_PER_PAGE);
        more = rest;
        all.extend(services);
    }
    all
}

#[test]
fn lone_node_with_known_members_is_ready_after_timeout() {
    let mut now = Now::START;
    let mut naming = Naming::new(Settings::default(), now, id(0), HybridClock::default());
    naming.step(now, Input::Restored);
    assert_eq!(naming.caught_up(), CatchUp::NoPeers);
    assert!(naming.is_ready(1) && !naming.is_ready(3));
    assert_eq!(
        naming.deadline(),
        Some(now.instant.after(CATCH_UP_TIMEOUT)),
        "it is to be looked at"
    );
    now = now.after(CATCH_UP_TIMEOUT);
    naming.step(now, Input::Wake);
    assert_eq!(naming.caught_up(), CatchUp::NoPeers);
    assert!(naming.is_ready(3), "a minority of one serves, too");
}

#[test]
fn restarted_node_is_ready_after_all_peers_match() {
    let mut net = three();
    fill(&mut net, 0, 3000);
    fill(&mut net, 1, 10);
    net.wait(after(5000));
    net.restart(2, &Settings::default());
    assert_eq!(net.nodes[2].caught_up(), CatchUp::InProgress);
    net.link(2, 1);
    net.wait(after(1));
    assert!(!net.nodes[2].is_ready(3));
    net.link(2, 0);
    while net.nodes[2].caught_up() == CatchUp::InProgress {
        net.wait(after(1));
    }
    assert_eq!(net.nodes[2].caught_up(), CatchUp::Complete);
    assert!(net.nodes[2].is_ready(3));
    assert_eq!((net.views[2].len(), digests(&mut net, 2)), (3000, digests(&mut net, 0)));
    // The node stays caught up, even if a peer disconnects.
    net.cut(2, 0);
    net.wait(after(10_000));
    assert_eq!(net.nodes[2].caught_up(), CatchUp::Complete);
}

#[test]
fn node_with_silent_peers_is_ready_after_timeout() {
    let mut net = three();
    net.restart(2, &Settings::default());
    net.lossy_links = vec![(0, 2)];
    net.link_all();
    net.wait(CATCH_UP_TIMEOUT - after(1));
    assert_eq!((net.nodes[2].caught_up(), net.nodes[2].is_ready(3)), (CatchUp::InProgress, false));
    net.wait(after(1));
    assert_eq!((net.nodes[2].caught_up(), net.nodes[2].is_ready(3)), (CatchUp::TimedOut, true));
}

/// With all cases, the links carry 1 Mbit/s. The records arrive long after their versions.
#[test]
fn restarted_node_behind_slow_links_waits_for_all_records() {
    let (count, byte_us) = testkit::cases((2_000, 24), (20_000, 8));
    let mut net = three();
    for number in 0..count {
        let index = usize::from(number % 10 == 0);
        let from = ConnectionId { node: id(index), boot: HybridTime(1), counter: number };
        net.step(index, Input::Opened(from));
        let service = super::scripts::service(&format!("s{number}"));
        let instance = Instance { port: 1 + number as u16, ..client(1) };
        net.send(
            index,
            Request::Register { client: ClientId::Connection(from), service, instance },
        );
    }
    net.wait(after(5000));
    net.restart(2, &Settings::default());
    net.bulk_byte_time = Duration::from_micros(byte_us);
    net.link_all();
    while !net.nodes[2].is_ready(3) {
        net.wait(after(100));
    }
    let (state, instances) = (net.nodes[2].caught_up(), net.nodes[2].counts().instances);
    assert_eq!((state, instances as u64), (CatchUp::Complete, count));
}

#[test]
fn new_registrations_do_not_prolong_the_wait_for_a_silent_peer() {
    let mut net = three();
    net.restart(2, &Settings::default());
    net.lossy_links = vec![(1, 2)];
    net.link_all();
    for number in 0..CATCH_UP_TIMEOUT.as_secs() {
        net.connect(service(), number as usize);
        net.wait(after(1000));
    }
    assert_eq!(net.nodes[2].caught_up(), CatchUp::TimedOut);
}

/// The deletion of the old address is the last delta that may leave at once.
#[test]
fn new_address_does_not_wait_behind_the_deletion() {
    let mut net = three();
    fill(&mut net, 0, 2);
    let from = ConnectionId { node: id(0), boot: HybridTime(1), counter: 1 << 33 };
    net.step(0, Input::Opened(from));
    for number in [1, 2] {
        let (service, instance) = (service(), client(number));
        let request = Request::Register { client: ClientId::Connection(from), service, instance };
        net.step(0, Input::Request { from, id: RequestId(number as u64), request });
        net.wait(after(2));
        assert_eq!(net.shown(1), [number.to_string()]);
    }
}

#[test]
fn lag_of_silent_peer_grows() {
    let mut net = three();
    net.wait(after(5000));
    let lags = |net: &Net| -> Vec<(u64, Option<u64>, bool)> {
        let all = net.nodes[0].convergence();
        all.iter().map(|one| (one.peer.0, one.lag.map(|lag| lag.as_secs()), one.linked)).collect()
    };
    assert!(lags(&net).iter().all(|(_, lag, linked)| *lag <= Some(2) && *linked));
    net.lossy_links = vec![(1, 0)];
    net.wait(after(10_000));
    let lags_now = lags(&net);
    assert!(
        matches!(lags_now[..], [(2, Some(9..=12), true), (3, Some(0..=2), true)]),
        "{lags_now:?}"
    );
    net.cut(0, 1);
    assert!(matches!(lags(&net)[..], [(2, None, false), (3, Some(0..=2), true)]));
}

/// After a pause, the activity clock is behind the real clock. This difference must not count as
/// lag.
#[test]
fn pause_does_not_increase_later_lag() {
    let mut net = three();
    net.wait(after(5_000));
    net.pause(0);
    net.wait(after(20_000));
    net.resume();
    net.wait(after(5_000));
    for peer in [1, 2] {
        let (agreed_at, _) = net.nodes[0].replication_status(id(peer));
        let lag = net.now.instant.since(agreed_at.expect("they are linked"));
        assert!(lag <= after(2_500), "{lag:?}");
    }
}

#[test]
fn repair_removes_difference_shown_by_digests() {
    let mut net = three();
    let (first, second) = (net.client_of(0), net.client_of(1));
    net.request(0, register(&first));
    net.wait(after(3000));
    assert_eq!(digests(&mut net, 0), digests(&mut net, 1));
    net.lossy_links = vec![(1, 0), (1, 2)];
    net.request(1, register(&second));
    net.wait(after(5));
    let (ours, theirs) = (digest(&mut net, 0), digest(&mut net, 1));
    assert_eq!(differing_addresses(&ours, &theirs), [InstanceAddress::of(&second)]);
    let of_second = theirs.iter().find(|one| one.address == InstanceAddress::of(&second));
    assert_eq!(of_second.map(|one| (one.owner, one.orphan)), Some((Some(id(1)), false)));
    assert_ne!(digests(&mut net, 0), digests(&mut net, 1));
    net.lossy_links.clear();
    assert_eq!(net.request(0, Request::Repair { peer: id(1) }), Reply::Done);
    net.wait(after(5));
    assert_eq!(differing_addresses(&digest(&mut net, 0), &digest(&mut net, 1)), []);
    assert_eq!(digests(&mut net, 0), digests(&mut net, 1));
}

fn verify(net: &mut Net, index: usize) -> VerifyReport {
    match net.request(index, Request::Verify { after: None }) {
        Reply::VerifyReport(found) => *found,
        other => panic!("{other:?}"),
    }
}

#[test]
fn verify_reports_addresses_that_peers_list_differently() {
    let mut net = three();
    fill(&mut net, 2, 50);
    net.wait(after(100));
    let (first, second) = (net.client_of(0), net.client_of(1));
    net.request(0, register(&first));
    // A new registration reaches the other nodes before the comparison.
    let found = verify(&mut net, 0);
    assert_eq!((found.services, found.differences, found.last), (51, vec![], None));
    assert_eq!((found.answered, found.silent), (vec![id(1), id(2)], vec![]));
    net.lossy_links = vec![(1, 0), (1, 2)];
    net.request(1, register(&second));
    net.lossy_links.clear();
    for (index, peers) in [(0, vec![id(1)]), (1, vec![id(0), id(2)]), (2, vec![id(1)])] {
        let found = verify(&mut net, index);
        let differing_addresses: Vec<_> = found.differences.iter().map(|one| one.peer).collect();
        assert_eq!(differing_addresses, peers);
        let of =
            |one: &Difference| (one.service.clone(), one.addresses.clone(), one.addresses_count);
        let expected = (service(), vec![InstanceAddress::of(&second)], 1);
        assert!(found.differences.iter().all(|one| of(one) == expected));
    }
    net.wait(after(5_000));
    assert_eq!(verify(&mut net, 0).differences, vec![]);
}

#[test]
fn verify_reports_service_missing_on_either_node() {
    let mut net = Net::new(2, &Settings::default());
    fill(&mut net, 0, 3);
    net.wait(after(3_000));
    net.lossy_links = vec![(0, 1)];
    fill(&mut net, 0, 5);
    net.lossy_links.clear();
    for index in 0..2 {
        let differences = verify(&mut net, index).differences;
        let names: Vec<&str> = differences.iter().map(|one| &*one.service.name).collect();
        assert_eq!(names, ["s00003", "s00004"]);
    }
}

#[test]
fn verify_names_silent_peers_on_each_page() {
    let mut net = three();
    fill(&mut net, 0, DIGESTS_PER_PAGE as u64 + 7);
    net.wait(after(5_000));
    net.lossy_links = vec![(1, 0)];
    let begun = net.send(0, Request::Verify { after: None });
    net.wait(VERIFY_TIMEOUT);
    let Some(Reply::VerifyReport(found)) = net.reply(begun) else { panic!("no answer") };
    assert_eq!((&found.answered, &found.silent), (&vec![id(2)], &vec![id(1)]));
    assert_eq!((found.services, found.differences.len()), (DIGESTS_PER_PAGE, 0));
    let begun = net.send(0, Request::Verify { after: found.last });
    net.cut(0, 1);
    net.wait(after(100));
    let Some(Reply::VerifyReport(found)) = net.reply(begun) else { panic!("no answer") };
    assert_eq!((found.silent, found.services, found.last), (vec![id(1)], 7, None));
}

#[test]
fn verify_over_limits_is_truncated_or_refused() {
    let mut net = Net::new(2, &Settings::default());
    net.lossy_links = vec![(0, 1)];
    fill(&mut net, 0, 3 * DIFFERENCES_PER_PEER_MAX as u64);
    net.lossy_links.clear();
    for index in 0..2 {
        let found = verify(&mut net, index);
        assert_eq!(found.differences.len(), DIFFERENCES_PER_PEER_MAX);
        assert!(found.more_differences);
    }
    net.lossy_links = vec![(0, 1)];
    for _ in 0..VERIFICATIONS_MAX {
        net.send(0, Request::Verify { after: None });
    }
    let reply = net.request(0, Request::Verify { after: None });
    assert!(matches!(reply, Reply::Refused(Refusal::Busy { .. })), "{reply:?}");
}

#[test]
fn verify_of_large_service_reports_only_its_size() {
    let settings = Settings { instances_per_verify_reply_max: 200, ..Settings::default() };
    let mut net = Net::new(2, &settings);
    net.lossy_links = vec![(0, 1)];
    let from = ConnectionId { node: id(0), boot: HybridTime(1), counter: 1 << 32 };
    net.step(0, Input::Opened(from));
    let instances = (1..=201).map(client).collect();
    let (client, service) = (ClientId::Connection(from), service());
    let request = Request::RegisterBatch { client, service, instances };
    net.step(0, Input::Request { from, id: RequestId(1 << 40), request });
    net.lossy_links.clear();
    let found = verify(&mut net, 1).differences;
    assert_eq!(
        found.iter().map(|one| (one.addresses_count, one.addresses.len())).collect::<Vec<_>>(),
        [(201, 0)]
    );
    let found = verify(&mut net, 0).differences;
    let counts = found.iter().map(|one| (one.addresses_count, one.addresses.len()));
    assert_eq!(counts.collect::<Vec<_>>(), [(201, ADDRESSES_PER_DIFFERENCE_MAX)]);
}

#[test]
fn repair_without_link_is_refused() {
    let mut net = three();
    net.cut(0, 1);
    let reply = net.request(0, Request::Repair { peer: id(1) });
    assert_eq!(reply, Reply::Refused(Refusal::NoLink(id(1))));
}

#[test]
fn digests_of_many_services_are_paged() {
    let mut net = Net::new(1, &Settings::default());
    fill(&mut net, 0, 2 * DIGESTS_PER_PAGE as u64 + 1);
    let all = digests(&mut net, 0);
    assert_eq!(all.len(), 2 * DIGESTS_PER_PAGE + 1);
    assert!(all.is_sorted_by(|a, b| a.service < b.service));
}
