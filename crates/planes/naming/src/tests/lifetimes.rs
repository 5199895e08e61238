//! The five rules of [`crate::ephemeral`]. `cargo xtask mutate` breaks each of them.

use super::{
    handoff::{connection, register_on},
    healing::{cluster, split},
    net::{Net, beat, client, register, service as shop},
    scripts::{Conversation, service, show},
};
use crate::{ClientId, Command, Input, Instance, Request, Settings};
use base::Duration;

/// Runs steps that are separated by semicolons.
fn run(node: &mut Conversation, steps: &str) {
    for step in steps.split(';') {
        node.command(step.trim());
    }
}

#[track_caller]
fn assert_lists(node: &Conversation, name: &str, expected: &str) {
    let list = node.views.get(&service(name)).map(|view| show(&view.instances));
    let list = list.unwrap_or_default().replace("(empty)", "").replace("10.0.0.", "");
    assert_eq!(list.replace(":80", "").trim(), expected, "wrong list of {name}");
}

/// Three connections have registered in `web`.
fn with_providers() -> Conversation {
    with_providers_after("+0s")
}

fn with_providers_after(steps: &str) -> Conversation {
    let mut node = Conversation::new();
    run(&mut node, steps);
    for n in 1..=3 {
        run(&mut node, &format!("open c{n}; register c{n} web 10.0.0.{n}:80"));
    }
    run(&mut node, "+6s");
    node
}

/// They have closed together, and `c4` is open.
fn after_mass_loss() -> Conversation {
    let mut node = with_providers();
    run(&mut node, "close c1; close c2; close c3; +10s; open c4");
    assert_lists(&node, "web", "1 2 3");
    node
}

#[test]
fn deregistration_ends_a_fallback() {
    let mut node = after_mass_loss();
    run(&mut node, "deregister c4 web 10.0.0.1:80; deregister http web 10.0.0.2:80");
    assert_lists(&node, "web", "3");
}

#[test]
fn instance_of_a_silent_node_is_held_beside_a_live_one() {
    let mut net = cluster();
    net.connect(shop(), 1);
    register_on(&mut net, 1, connection(1, 1), &client(2));
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(165));
    assert_eq!(net.shown(1), ["1", "2"], "wrong list");
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(1), ["2"], "wrong list");
}

#[test]
fn lone_loss_leaves_a_fallback_only_soon_after_a_silence() {
    for (seconds, count) in [(100, 1), (180, 0)] {
        let mut net = cluster();
        split(&mut net, [0, 0, 2]);
        split(&mut net, [0, 0, 0]);
        net.wait(Duration::from_secs(seconds));
        let connection = net.connect(shop(), 1);
        net.step(0, Input::Closed(connection));
        net.wait(Duration::from_secs(10));
        assert_eq!(net.shown(0).len(), count, "wrong list after {seconds} s");
    }
}

#[test]
fn instance_of_another_cluster_name_hides_the_fallbacks() {
    let mut node = after_mass_loss();
    run(&mut node, "register c4 web 10.0.0.4:80/b");
    assert_lists(&node, "web", "4/b");
}

#[test]
fn live_instance_ends_the_fallbacks_after_15_s() {
    for (seconds, expected) in [(14, "1 2 3"), (16, "")] {
        let mut node = after_mass_loss();
        run(&mut node, &format!("register c4 web 10.0.0.4:80; +{seconds}s"));
        run(&mut node, "deregister c4 web 10.0.0.4:80; +10s");
        assert_lists(&node, "web", expected);
        run(&mut node, "restart; +1s");
        assert_lists(&node, "web", expected);
    }
}

/// All clients fall silent together, just before the next heartbeats are due.
#[test]
fn connection_that_times_out_late_ends_no_fallback() {
    for (seconds, expected) in [(35, "1 2 3 4"), (46, "4")] {
        let mut node = Conversation::new();
        run(&mut node, "open c4; register c4 web 10.0.0.4:80");
        for n in 1..=3 {
            run(&mut node, &format!("register http web 10.0.0.{n}:80"));
            run(&mut node, &format!("beat http web 10.0.0.{n}:80"));
        }
        run(&mut node, &format!("+{seconds}s; close c4; +10ms"));
        assert_lists(&node, "web", expected);
    }
}

#[test]
fn other_namespace_ends_a_fallback_but_no_hold() {
    let mut node = after_mass_loss();
    run(&mut node, "register c4 prod/db 10.0.0.1:80; +2s");
    assert_lists(&node, "web", "2 3");

    let mut node = with_providers();
    run(&mut node, "restart; open c4; register c4 prod/db 10.0.0.1:80");
    run(&mut node, "open c5; register c5 db 10.0.0.2:80; +2s");
    assert_lists(&node, "web", "1 3");
}

#[test]
fn address_that_is_taken_before_the_timeout_leaves_no_fallback() {
    let mut node = with_providers();
    run(&mut node, "open c4; register c4 prod/db 10.0.0.1:80");
    run(&mut node, "register http cache 10.0.0.2:80 persistent; +19s");
    run(&mut node, "close c1; close c2; close c3; +10ms");
    assert_lists(&node, "web", "3");
}

/// The pod of `shop` dies with node 0, and `prod/db` has its address. Node 2 restarts during the
/// hold, or is down until after it.
#[test]
fn live_instance_ends_a_fallback_on_a_restarted_node() {
    for (running_s, down_s) in [(60, 1), (20, 200)] {
        let mut net = cluster();
        register_in(&mut net, 0, "shop");
        split(&mut net, [0, 1, 1]);
        register_in(&mut net, 1, "prod/db");
        net.wait(Duration::from_secs(running_s));
        let snapshot = net.snapshots[2].clone();
        net.pause(2);
        net.wait(Duration::from_secs(down_s));
        net.restart(2, &Settings::default());
        net.resume();
        net.step(2, Input::WarmStart(snapshot));
        split(&mut net, [0, 1, 1]);
        net.wait(Duration::from_secs(120));
        assert!(net.shown(2).is_empty(), "wrong list after {down_s} s");
    }
}

/// It makes no difference which came first, nor whether they belong to one process.
#[test]
fn live_instance_at_the_address_ends_the_fallback_of_a_hold() {
    for (seconds, is_live, expected) in [(25, true, ""), (600, true, ""), (25, false, "1")] {
        let mut net = cluster();
        register_in(&mut net, 0, "shop");
        net.wait(Duration::from_secs(60));
        register_in(&mut net, usize::from(is_live), "db");
        net.wait(Duration::from_secs(seconds));
        split(&mut net, [0, 1, 1]);
        net.wait(Duration::from_secs(160));
        assert_eq!(net.shown(2), ["1"], "it may be one process, so the hold stays");
        net.wait(Duration::from_secs(12));
        assert_eq!(net.shown(2).join(" "), expected, "wrong list after {seconds} s");
    }
}

#[test]
fn held_instance_ends_a_fallback_only_when_it_is_live_again() {
    let mut net = cluster();
    register_in(&mut net, 0, "shop");
    register_in(&mut net, 1, "db");
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(100));
    split(&mut net, [0, 1, 2]);
    net.wait(Duration::from_secs(100));
    assert_eq!(net.shown(2), ["1"], "wrong list");
    split(&mut net, [0, 1, 1]);
    assert!(net.shown(2).is_empty(), "wrong list");
}

#[test]
fn live_instance_is_found_among_more_than_one_step_can_visit() {
    let mut net = Net::new(3, &Settings { work_per_wake: 4, ..Settings::default() });
    split(&mut net, [0, 0, 0]);
    register_in(&mut net, 0, "shop");
    register_in(&mut net, 1, "zoo");
    for number in 2..30 {
        let (service, instance) = (service(&format!("s{number}")), client(number));
        let client = ClientId::Connection(connection(1, 1));
        net.send(1, Request::Register { client, service, instance });
    }
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(172));
    assert!(net.shown(2).is_empty(), "wrong list");
}

/// In a mass loss, the services of one process time out seconds apart.
#[test]
fn live_instance_spares_the_fallbacks_of_a_mass_loss() {
    let mut node = with_providers_after("open c4; register c4 db 10.0.0.1:80");
    run(&mut node, "close c1; close c2; close c3; +10s");
    assert_lists(&node, "web", "1 2 3");
}

#[test]
fn new_persistent_instance_ends_a_fallback() {
    let mut node = with_providers_after("register http db 10.0.0.1:80 persistent");
    run(&mut node, "close c1; close c2; close c3; +10s");
    run(&mut node, "register http db 10.0.0.1:80 persistent zone=a");
    run(&mut node, "register http prod/db 10.0.0.2:80 persistent; +2s");
    assert_lists(&node, "web", "1 3");
}

#[test]
fn new_persistent_instance_in_a_raft_snapshot_ends_a_fallback() {
    let mut source = Conversation::new();
    run(&mut source, "register http db 10.0.0.2:80 persistent");
    let mut node = after_mass_loss();
    node.tables = source.tables;
    run(&mut node, "reset; restore; restored; +2s");
    assert_lists(&node, "web", "1 3");
}

#[test]
fn new_persistent_instance_ends_a_hold_only_in_its_namespace() {
    for (name, held) in [("db", ""), ("prod/db", "1")] {
        let mut net = cluster();
        register_in(&mut net, 0, "shop");
        split(&mut net, [0, 1, 1]);
        let instance = Instance { ephemeral: false, ..client(1) };
        net.apply(&Command::Register { service: service(name), instance });
        net.wait(Duration::from_secs(2));
        assert_eq!(net.shown(2).join(" "), held, "wrong list beside {name}");
        net.wait(Duration::from_secs(170));
        assert!(net.shown(2).is_empty(), "wrong list beside {name}");
    }
}

/// A node that has just started may apply an entry that is older than the holds.
#[test]
fn persistent_instance_from_before_a_restart_ends_no_hold() {
    let mut node = with_providers();
    run(&mut node, "restart; register http db 10.0.0.1:80 persistent; +5s");
    assert_lists(&node, "web", "1 2 3");
}

#[test]
fn persistent_instance_ends_a_fallback_from_a_snapshot() {
    let mut node = with_providers_after("register http db 10.0.0.1:80 persistent");
    run(&mut node, "close c1; close c2; close c3; +10s; restart; +2s");
    assert_lists(&node, "web", "2 3");
}

/// The address goes from `db` to `shop`, and back to a new pod of `db`.
#[test]
fn address_back_at_its_first_service_ends_the_fallback() {
    let mut net = cluster();
    register_in(&mut net, 0, "db");
    net.wait(Duration::from_secs(60));
    register_in(&mut net, 1, "shop");
    net.wait(Duration::from_secs(15));
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(200));
    net.step(1, Input::Closed(connection(1, 1)));
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(2), ["1"]);
    register_in(&mut net, 2, "db");
    net.wait(Duration::from_secs(2));
    assert!(net.shown(2).is_empty(), "calls of `shop` reach `db`");
}

/// The activity clock makes a heartbeat look newer by the length of each later pause.
#[test]
fn pause_does_not_shorten_the_hold_of_an_earlier_heartbeat() {
    let mut net = cluster();
    let one = net.client_of(1);
    net.request(1, register(&one));
    net.request(1, beat(&one));
    split(&mut net, [0, 1, 1]);
    net.wait(Duration::from_secs(2));
    net.pause(1);
    net.wait(Duration::from_secs(8));
    net.resume();
    net.wait(Duration::from_secs(60));
    register_on(&mut net, 1, connection(1, 1), &client(200));
    assert_eq!(net.shown(1).len(), 2, "it is no longer held");
}

#[test]
fn returning_process_keeps_its_other_services() {
    let mut node = with_providers();
    run(&mut node, "register c1 db 10.0.0.1:80; close c1; close c2; close c3; +10s");
    run(&mut node, "open c4; register c4 db 10.0.0.1:80; +30s");
    assert_lists(&node, "web", "1 2 3");
}

#[test]
fn old_snapshot_yields_only_fallbacks() {
    let mut quiet = Net::new(1, &Settings::default());
    quiet.connect(shop(), 1);
    quiet.wait(Duration::from_secs(4000));
    for (down_s, alone, beside_live) in [(175, "1", "1 2"), (190, "1", "2"), (3610, "", "2")] {
        let mut net = Net::new(1, &Settings::default());
        net.wait(Duration::from_secs(4000 + down_s));
        net.restart(0, &Settings::default());
        net.step(0, Input::WarmStart(quiet.snapshots[0].clone()));
        net.wait(Duration::from_secs(1));
        assert_eq!(net.shown(0).join(" "), alone, "wrong list after {down_s} s");
        net.connect(shop(), 2);
        assert_eq!(net.shown(0).join(" "), beside_live, "wrong list after {down_s} s");
    }
}

/// Like the snapshots of 0.2.0, it has only the time of the last change.
#[test]
fn old_snapshot_without_annex_yields_only_fallbacks() {
    for (age_s, beside_live) in [(400, "1 2"), (600, "2"), (4000, "2")] {
        let mut net = Net::new(1, &Settings::default());
        net.connect(shop(), 1);
        net.wait(Duration::from_secs(age_s));
        let mut pieces = net.snapshots[0].clone();
        pieces.retain(|piece| piece.starts_with(b"TRH"));
        net.restart(0, &Settings::default());
        net.step(0, Input::WarmStart(pieces));
        net.wait(Duration::from_secs(1));
        assert_eq!(net.shown(0), ["1"], "wrong list after {age_s} s");
        net.connect(shop(), 2);
        assert_eq!(net.shown(0).join(" "), beside_live, "wrong list after {age_s} s");
    }
}

fn register_in(net: &mut Net, index: usize, name: &str) {
    let id = connection(index, 1);
    net.step(index, Input::Opened(id));
    let (service, instance) = (service(name), client(1));
    net.send(index, Request::Register { client: ClientId::Connection(id), service, instance });
}

/// Under load, a new record and the deletion of the old one share a delta.
#[test]
fn process_that_returns_slowly_keeps_its_holds_on_a_third_node() {
    let mut net = cluster();
    let names = || (0..20).map(|number| format!("interface{number}"));
    register_in(&mut net, 0, "shop");
    names().for_each(|name| register_in(&mut net, 0, &name));
    split(&mut net, [0, 1, 1]);
    names().for_each(|name| register_in(&mut net, 1, &name));
    net.wait(Duration::from_secs(5));
    assert_eq!(net.shown(2), ["1"]);
}

#[test]
fn healing_brings_no_displaced_http_instance_back() {
    let mut net = cluster();
    let owner = net.responsible(&client(1));
    let other = (owner + 1) % 3;
    net.request(owner, register(&client(1)));
    split(&mut net, [0, 1, 2].map(|index| u8::from(index == owner)));
    register_in(&mut net, other, "db");
    net.wait(Duration::from_secs(2));
    split(&mut net, [0, 0, 0]);
    assert_eq!([net.shown(owner).len(), net.shown(other).len()], [0, 0]);
}

#[test]
fn instance_without_heartbeats_ends_no_fallback() {
    let mut net = cluster();
    let connection = net.connect(shop(), 200);
    net.request(0, register(&net.client_of(0)));
    split(&mut net, [0, 1, 1]);
    net.step(0, Input::Closed(connection));
    net.wait(Duration::from_secs(200));
    assert_eq!(net.shown(0).len(), 2);
}

/// One process has connections to two nodes. The first restarts before it has saved the second.
#[test]
fn registration_from_before_a_restart_ends_no_hold() {
    let mut net = cluster();
    register_in(&mut net, 0, "shop");
    net.wait(Duration::from_secs(6));
    register_in(&mut net, 1, "db");
    net.wait(Duration::from_secs(1));
    net.restart(0, &Settings::default());
    net.step(0, Input::WarmStart(net.snapshots[0].clone()));
    net.link_all();
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(1), ["1"]);
}
