//! Limits in bytes.

use super::{
    limits::request,
    net::Net,
    scripts::{Conversation, instance, service},
};
use crate::{
    replicated::{rows, state::StateChange},
    *,
};
use base::LogIndex;
use std::{collections::BTreeMap, sync::Arc};

fn short_keys(count: u32) -> BTreeMap<Arc<str>, Arc<str>> {
    (0..count).map(|number| (number.to_string().into(), "".into())).collect()
}

fn edit(instances: u16, edit: Edit) -> Command {
    let first = InstanceAddress::of(&instance(&["10.0.0.1:0"]));
    let addresses = (0..instances).map(|port| InstanceAddress { port, ..first.clone() }).collect();
    Command::EditInstances { service: service("web"), addresses, edit }
}

/// The limit that refuses a command, if any.
fn apply(conversation: &mut Conversation, command: Command) -> Option<base::Limit> {
    let applied = conversation.naming.apply(LogIndex(100), command);
    let Outcome::Refused(refusal) = applied.outcome else { return None };
    assert!(applied.rows.is_empty());
    Some(refusal.limit().expect("no other refusal is expected"))
}

#[test]
fn committed_edit_that_copies_too_much_is_refused() {
    let conversation = &mut Conversation::new();
    let keys = short_keys(1_000);
    for change in [
        Edit::AddMetadata(keys.clone()),
        Edit::RemoveMetadata(keys.keys().cloned().collect()),
        Edit::Replace { enabled: true, weight: 1.0, metadata: keys.clone() },
        Edit::Patch { enabled: None, weight: None, metadata: Some(keys) },
    ] {
        assert_eq!(apply(conversation, edit(10_000, change.clone())), Some(INSTANCES));
        assert_eq!(apply(conversation, edit(2, change)), None);
    }
}

#[test]
#[ignore = "slow without optimisation"]
fn namespace_above_its_quota_loads_and_only_shrinks() {
    let conversation = &mut Conversation::new();
    assert_eq!(apply(conversation, edit(2, Edit::AddMetadata(short_keys(9)))), None);
    let expression = Some("x".repeat(REPLICATED_BYTES_MAX as usize / 128).into());
    let selector = Selector { kind: "label".into(), expression };
    let large = Arc::new(ServiceMetadata { selector, ..ServiceMetadata::default() });
    for number in 0..64 {
        let change = StateChange::PutMetadata(service(&format!("old{number}")), large.clone());
        conversation.input(Input::Restore(vec![rows::row(&change)]));
    }
    let web = || service("web");
    let settings = ClusterSettings::default();
    let growing = [
        Command::CreateService { service: web(), metadata: ServiceMetadata::default() },
        Command::UpdateService { service: web(), metadata: ServiceMetadata::default() },
        Command::PatchService { service: web(), protect_threshold: None, metadata: None },
        Command::UpdateCluster { service: web(), cluster_name: "a".into(), settings },
        Command::Register { service: web(), instance: instance(&["127.0.0.1:80", "persistent"]) },
        edit(1, Edit::AddMetadata(short_keys(10))),
    ];
    for command in growing.clone() {
        assert_eq!(apply(conversation, command), Some(plane::limits::TABLE_FULL));
    }
    let other = ServiceKey { namespace: "other".into(), ..web() };
    let allowed = [
        Command::CreateService { service: other, metadata: ServiceMetadata::default() },
        edit(3, Edit::DisableUntilEnabled),
        edit(4, Edit::Patch { enabled: Some(false), weight: None, metadata: None }),
        edit(2, Edit::RemoveMetadata(vec!["1".into()])),
        Command::RemoveService { service: service("old0") },
    ];
    for command in allowed.into_iter().chain(growing) {
        assert_eq!(apply(conversation, command), None);
    }
}

fn register(conversation: &mut Conversation, instances: Vec<Instance>) -> Option<base::Limit> {
    let from = conversation.connection("c1");
    let client = ClientId::Connection(from);
    let batch = Request::RegisterBatch { client, service: service("web"), instances };
    request(conversation, from, batch).limit()
}

#[test]
fn ephemeral_instances_have_a_quota_in_bytes() {
    let conversation = &mut Conversation::new();
    let batch = |count: u16, keys| {
        let first = Instance { metadata: short_keys(keys).into(), ..instance(&["10.0.0.1:0"]) };
        (0..count).map(|port| Instance { port, ..first.clone() }).collect()
    };
    let full = Some(plane::limits::TABLE_FULL);
    // In the second round, the client returns to its orphans.
    for _ in 0..2 {
        conversation.command("open c1");
        conversation.naming.context.settings.instances_bytes_max = 2 * 50_000;
        assert_eq!(register(conversation, batch(6, 100)), full);
        assert_eq!(register(conversation, batch(5, 110)), full);
        assert_eq!(register(conversation, batch(5, 100)), None);
        assert_eq!(register(conversation, batch(5, 110)), full);
        assert_eq!(register(conversation, batch(5, 100)), None);
        conversation.command("+6s");
        conversation.command("restart");
    }
}

#[test]
fn long_id_of_an_ephemeral_instance_is_refused() {
    let conversation = &mut Conversation::new();
    conversation.command("open c1");
    for (excess, limit) in [(0, None), (1, Some(plane::limits::NAME_LENGTH))] {
        let instance_id = Some("ü".repeat(INSTANCE_ID_CHARS_MAX + excess).into());
        let instances = vec![Instance { instance_id, ..instance(&["10.0.0.1:80"]) }];
        assert_eq!(register(conversation, instances), limit);
    }
}

#[test]
fn successive_edits_cannot_exceed_the_metadata_limit() {
    let limit = 10;
    let mut net = Net::new(1, &Settings { metadata_chars_max: limit, ..Settings::default() });
    net.apply(&edit(1, Edit::AddMetadata(short_keys(10))));
    let refused = Reply::Refused(Refusal::TooLong { what: LimitedText::Metadata, limit });
    // An accepted edit is proposed, and has no reply yet.
    for (key, reply) in [("0", None), ("new", Some(refused))] {
        let addresses = vec![InstanceAddress::of(&instance(&["10.0.0.1:0"]))];
        let edit = Edit::AddMetadata([(key.into(), "".into())].into());
        let sent = net.send(0, Request::EditInstances { service: service("web"), addresses, edit });
        assert_eq!(net.reply(sent), reply);
    }
}
