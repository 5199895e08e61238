//! Builds histories for the tests of the checkers.

use crate::{
    clients::md5_of,
    history::{ClientEvent, ConfigOp, Event, Instance, Outcome, ServiceList},
    world::NodeStatus,
};
use base::{Duration, Instant};

pub(crate) type TimedEvent = (Instant, Event);

pub(crate) fn at(seconds: u64) -> Instant {
    Instant::START.after(Duration::from_secs(seconds))
}

pub(crate) fn client_event(seconds: u64, event: ClientEvent) -> TimedEvent {
    (at(seconds), Event::Client { client: 0, machine: 0, event })
}

/// Builds a history of requests for the key `k` from a script, such as `1-2 set a; 3-- remove`.
/// Each request begins with the times of request and reply, in seconds. A `-` in place of the
/// second time means no reply.
pub(crate) fn configs(script: &str) -> Vec<TimedEvent> {
    let mut history = Vec::new();
    for (number, line) in script.split(';').map(str::trim).enumerate() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (requested, replied) = words[0].split_once('-').expect("requested-replied");
        let content = || words[2].to_owned();
        let cas = words.get(3).map(|old| md5_of(old));
        let (op, outcome) = match words[1] {
            "set" => (ConfigOp::Publish { content: content(), cas }, Outcome::Done),
            "conflict" => (ConfigOp::Publish { content: content(), cas }, Outcome::Conflict),
            "remove" => (ConfigOp::Remove, Outcome::Done),
            "get" => (ConfigOp::Query, Outcome::Found(words.get(2).map(|_| content()))),
            other => panic!("{other}"),
        };
        let number = number as u64;
        let requested: u64 = requested.parse().expect("a time");
        let replied: Option<u64> = replied.parse().ok();
        let outcome = if replied.is_some() { outcome } else { Outcome::Unknown };
        history.push(client_event(
            requested,
            ClientEvent::ConfigSent { number, key: "k".to_owned(), op },
        ));
        let replied = replied.unwrap_or(requested);
        history.push(client_event(replied, ClientEvent::ConfigReplied { number, outcome }));
    }
    history.sort_by_key(|(at, _)| *at);
    history
}

pub(crate) fn status(machine: usize, term: u64, leader: Option<u64>) -> Event {
    let (node, voters, links) = (machine as u64, Vec::new(), Vec::new());
    let status = NodeStatus { node, term, leader, cluster: None, voters, links };
    Event::StatusChanged { machine, status }
}

pub(crate) fn status_in_cluster(machine: usize, cluster: Option<u64>) -> Event {
    let (node, voters, links) = (machine as u64, Vec::new(), Vec::new());
    let status = NodeStatus { node, term: 0, leader: None, cluster, voters, links };
    Event::StatusChanged { machine, status }
}

pub(crate) fn instance() -> Instance {
    Instance { service: "s".to_owned(), address: "a:1".to_owned() }
}

pub(crate) fn registered(seconds: u64) -> Vec<TimedEvent> {
    vec![
        client_event(seconds, ClientEvent::RegisterSent(instance())),
        client_event(seconds, ClientEvent::Registered(instance())),
    ]
}

pub(crate) fn service_list(version: u64, addresses: &[&str]) -> ServiceList {
    let addresses = addresses.iter().map(|address| (*address).to_owned()).collect();
    ServiceList { service: "s".to_owned(), version, addresses }
}

pub(crate) fn listed(seconds: u64, addresses: &[&str]) -> TimedEvent {
    client_event(seconds, ClientEvent::Listed(at(seconds), service_list(1, addresses)))
}

pub(crate) fn pushed(seconds: u64, version: u64, addresses: &[&str]) -> TimedEvent {
    client_event(seconds, ClientEvent::Pushed(service_list(version, addresses)))
}

/// The host is down for one second. With `data_kept`, no written data is lost.
pub(crate) fn restart(seconds: u64, data_kept: bool) -> Vec<TimedEvent> {
    let ready = Event::Ready { machine: 0 };
    vec![(at(seconds), Event::Down { machine: 0, data_kept }), (at(seconds + 1), ready)]
}
