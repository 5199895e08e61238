//! Queries about many listeners, and announcements to many watchers.

use super::scripts::{key, publish};
use crate::{
    Action, Audience, Author, Config, Effect, Input, Output, Pattern, Reply, Request, Settings,
    md5_hex,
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

fn query(config: &mut Config, request: Request) -> Reply {
    match ask(config, OPERATOR, request).pop() {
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
    ask(
        config,
        from,
        Request::Listen { listener: 0, items, audience: audience(address), is_confirmed: true },
    );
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
fn listeners_are_listed_at_once_during_notifications() {
    let config = &mut with_listeners(1..=1_000);
    commit(config, 1, publish("0", "a", None));
    listen(config, 500, "500", 0..1, "outdated");
    let Reply::Listeners(found) = query(config, Request::Listeners { key: key("0") }) else {
        panic!("another reply")
    };
    let found = found.iter().map(|it| (it.connection.counter, it.is_current));
    assert!(found.eq((1..=1_000).map(|it| (it, it != 500))));
}

#[test]
fn keys_at_an_address_have_the_md5_of_the_first_client() {
    let config = &mut with_listeners(2..1_000);
    listen(config, 1, "here", 0..100, "first");
    listen(config, 1_000, "here", 50..150, "second");
    let held = |id| md5_hex(if id < 100 { "first" } else { "second" }).into();
    let expected = (0..150).map(|id| (key(&id.to_string()), held(id)));
    let reply = query(config, Request::ListenersAt { address: "here".into() });
    assert_eq!(reply, Reply::ListenersAt(expected.collect()));
}

#[test]
fn configs_take_turns_and_closed_listeners_are_skipped() {
    let config = &mut with_listeners(1..=1_000);
    listen(config, 1_001, "1001", 1..2, "a");
    commit(config, 1, publish("0", "b", None));
    commit(config, 2, publish("1", "b", None));
    step(config, Input::Closed(connection(1_000)));
    let notified = finish(config).concat().into_iter().filter_map(|output| match output {
        Output::Effect(Effect::Notify { to, .. }) => Some(to.counter),
        _ => None,
    });
    let next = plane::WORK_PER_WAKE as u64 + 1;
    assert!(notified.eq([next, 1_001].into_iter().chain(next + 1..1_000)));
}

#[test]
fn watchers_end_with_the_latest_state() {
    let config = &mut Config::new(Settings::default());
    for client in 1..=300 {
        watch(config, client, &["*".to_owned(), format!("other-{client}")][client as usize % 2]);
    }
    let mut steps = vec![commit(config, 1, publish("k", "a", None))];
    steps.push(commit(
        config,
        2,
        Request::write(Action::Remove { key: key("k") }, Author::default()),
    ));
    // This client has learned only of the creation.
    step(config, Input::Closed(connection(32)));
    watch(config, 301, "k*");
    steps.extend(finish(config));
    assert!(steps.iter().all(|outputs| announced(outputs).len() <= plane::WORK_PER_WAKE));
    let all = announced(&steps.concat());
    assert!(!all.contains(&(301, true)), "this watch began after the removal");
    let expected = (2..=300).step_by(2).chain([301]).map(|client| (client, client == 32));
    assert_eq!(BTreeMap::from_iter(all), expected.collect());
}
