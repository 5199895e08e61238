//! The replay of a log during a recovery.

use super::config_key;
use crate::{
    NO_CLIENT, OfflineState,
    auditing::AuditedRequests,
    command::{Entry, Origin, Requester},
    planes::Command,
    requests::Waiter,
};
use audit::{Category, Event};
use base::{HybridTime, LogIndex, NodeId, Now, ProposalId, RequestId};
use config::{Action, Author, Config, DetailsPatch};

fn encode(command: Command, requester: Requester) -> Vec<u8> {
    let origin = Origin { node: NodeId(2), generation: HybridTime(1), proposal: ProposalId(1) };
    Entry { origin, protocol: command.protocol(), command, requester }.encode()
}

fn audited_publish(content: &str) -> Vec<u8> {
    let waiter = Waiter { to: NO_CLIENT, id: RequestId(1) };
    let action = Action::publish(config_key("a"), content.into(), None, DetailsPatch::default());
    let request = config::Request::write(action, Author::default());
    let mut plane = Config::new(config::Settings::default());
    plane.step(Now::START, config::Input::Request { from: waiter.to, id: waiter.id, request });
    let Some(config::Output::Propose { command, .. }) = plane.poll() else { panic!("no proposal") };
    let command = Command::Config(command);

    let mut audited = AuditedRequests::default();
    let event = Event::new(Category::Config, "config.publish", config_key("a"));
    audited.begin(0, waiter, Box::new(event));
    let audit = audited.take(0, waiter, &command);
    encode(command, Requester { audit, ..Requester::default() })
}

#[test]
fn replayed_webhook_events_have_the_indexes_of_their_entries() {
    let mut state = OfflineState::default();
    state.finish_restore().expect("there are no rows");
    let subscriptions = [("chat".into(), webhook::Filter::default())].into();
    let subscribe = webhook::Command::Subscribe { node: NodeId(2), subscriptions };
    let entry = encode(Command::Webhooks(subscribe), Requester::default());
    state.apply(LogIndex(1), &entry).expect("an entry");
    for (index, content) in [(2_u64, "one"), (3, "two")] {
        let entry = audited_publish(content);
        let rows = state.apply(LogIndex(index), &entry).expect("an entry");
        let event_key = [index.to_be_bytes().as_slice(), b"chat".as_slice()].concat();
        assert!(rows.iter().any(|row| row.key == event_key), "entry {index}");
    }
}
