//! Queries about many listeners, and announcements to many watchers.

use super::scripts::{key, publish};
use crate::{
    Audience, Author, Config, Effect, Input, Output, Pattern, Refusal, Reply, Request, Settings,
    md5_hex, scans::SCANS_MAX,
};
use base::{ConnectionId, HybridTime, LogIndex, NodeId, Now, RequestId};
use std::{collections::BTreeMap, ops::Range};

const OPERATOR: u64 = 0;

fn connection(counter: u64) -> ConnectionId {
    ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
}

fn step(config: &mut Config, input: Input) -> Vec<Output> {
    config.step(Now::START, input);
    std::iter::from_fn(|| config.poll()).collect()
}

fn ask(config: &mut Config, from: u64, request: Request) -> Vec<Output> {
    step(config, Input::Request { from: connection(from), id: RequestId(1), request })
}

/// Outputs of each further step, until the plane is idle.
fn finish(config: &mut Config) -> Vec<Vec<Output>> {
    std::iter::from_fn(|| config.deadline().map(|_| step(config, Input::Wake))).collect()
}

/// The reply to the only unfinished query, which must need at least this many further steps.
fn reply_after(config: &mut Config, steps_min: usize) -> Reply {
    let steps = finish(config);
    assert!(steps.len() >= steps_min, "{} steps", steps.len());
    match steps.concat().pop() {
        Some(Output::Reply { reply, .. }) => reply,
        other => panic!("no reply: {other:?}"),
    }
}

fn commit(config: &mut Config, index: u64, request: Request) -> Vec<Output> {
    let Some(Output::Propose { command, .. }) = ask(config, OPERATOR, request).pop() else {
        panic!("refused")
    };
    config.apply(LogIndex(index), command);
    step(config, Input::Applied)
}

fn audience(address: &str) -> Audience {
    Audience { addresses: vec![address.into()], ..Audience::default() }
}

fn listen(config: &mut Config, from: u64, address: &str, data_ids: Range<u64>, held: &str) {
    let items = data_ids.map(|id| (key(&id.to_string()), md5_hex(held).into())).collect();
    ask(config, from, Request::Listen { listener: 0, items, audience: audience(address) });
}

/// Each client listens to the config `0`, and has its number as its address.
fn with_listeners(clients: impl Iterator<Item = u64>) -> Config {
    let mut config = Config::new(Settings::default());
    clients.for_each(|client| listen(&mut config, client, &client.to_string(), 0..1, "a"));
    config
}

fn watch(config: &mut Config, from: u64, data_id: &str) {
    let pattern =
        Pattern { namespace: "public".into(), group: "*".into(), data_id: data_id.into() };
    ask(config, from, Request::Watch { pattern });
}

fn announced(outputs: &[Output]) -> Vec<(u64, bool)> {
    let existence = |output: &Output| match output {
        Output::Effect(Effect::Existence { to, exists, .. }) => Some((to.counter, *exists)),
        _ => None,
    };
    outputs.iter().filter_map(existence).collect()
}

#[test]
fn scan_of_key_finds_each_remaining_listener_once() {
    let config = &mut with_listeners(1..=1_000);
    commit(config, 1, publish("0", "a", None));
    finish(config);
    assert_eq!(ask(config, OPERATOR, Request::Listeners { key: key("0") }), []);
    let cursor = crate::fan_out::LISTENERS_PER_STEP as u64;
    for closed in [cursor, cursor + 1, 1_000] {
        step(config, Input::Closed(connection(closed)));
    }
    listen(config, 500, "500", 0..1, "outdated");
    listen(config, 1_001, "1001", 0..1, "a");
    let Reply::Listeners(found) = reply_after(config, 60) else { panic!("another reply") };
    let found = found.iter().map(|it| (it.connection.counter, it.is_current));
    assert!(found.eq((1..1_000).filter(|it| *it != cursor + 1).map(|it| (it, it != 500))));
}

#[test]
fn scan_of_address_resumes_within_a_listener() {
    let config = &mut with_listeners(2..1_000);
    listen(config, 1, "here", 0..100, "first");
    listen(config, 1_000, "here", 50..150, "second");
    listen(config, 500, "500", 0..10_000, "elsewhere");
    assert_eq!(ask(config, OPERATOR, Request::ListenersAt { address: "here".into() }), []);
    ask(config, 1, Request::Unlisten { listener: 0, keys: vec![key("49"), key("99")] });
    let held = |id| md5_hex(if id < 99 { "first" } else { "second" }).into();
    let expected = (0..150).filter(|id| *id != 49).map(|id| (key(&id.to_string()), held(id)));
    assert_eq!(reply_after(config, 70), Reply::ListenersAt(expected.collect()));
}

#[test]
fn full_queue_refuses_operators_but_not_rollouts() {
    let config = &mut with_listeners(1..=100);
    let query = |data_id| Request::Listeners { key: key(data_id) };
    let reply = |reply| [Output::Reply { to: connection(OPERATOR), id: RequestId(1), reply }];
    (0..SCANS_MAX).for_each(|_| assert_eq!(ask(config, OPERATOR, query("0")), []));
    let refused = Reply::Refused(Refusal::TooManyScans { limit: SCANS_MAX });
    assert_eq!(ask(config, OPERATOR, query("0")), reply(refused));
    assert_eq!(ask(config, OPERATOR, query("1")), reply(Reply::Listeners(Vec::new())));
    assert_eq!(step(config, Input::Buckets { from: NodeId(2), id: 7, key: key("0") }), []);

    step(config, Input::Closed(connection(OPERATOR)));
    let buckets = (1..=100).filter_map(|it| audience(&it.to_string()).bucket(&key("0"))).collect();
    let answer = Output::Effect(Effect::Buckets { to: NodeId(2), id: 7, buckets });
    assert_eq!(finish(config).concat(), [answer], "the scans of the closed connection have ended");
}

#[test]
fn watchers_end_with_the_latest_state() {
    let config = &mut Config::new(Settings::default());
    for client in 1..=300 {
        watch(config, client, &["*".to_owned(), format!("other-{client}")][client as usize % 2]);
    }
    let mut steps = vec![commit(config, 1, publish("k", "a", None))];
    steps.push(commit(config, 2, Request::Remove { key: key("k"), author: Author::default() }));
    // The cursor is at the watch of client 32.
    step(config, Input::Closed(connection(32)));
    watch(config, 301, "k*");
    steps.extend(finish(config));
    assert!(steps.iter().all(|outputs| announced(outputs).len() <= plane::WATCHES_PER_STEP));
    let all = announced(&steps.concat());
    assert!(!all.contains(&(301, true)), "this watch began after the removal");
    let expected = (2..=300).step_by(2).chain([301]).map(|client| (client, client == 32));
    assert_eq!(BTreeMap::from_iter(all), expected.collect());
}
