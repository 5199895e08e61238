//! Fake replies from the cache's stores, built from words in a test script.

use super::scripts::{Conversation, call_id};
use crate::{Input, Output};
use base::NodeId;
use edge::{
    CacheDisk, CacheReply, CacheStatus, Database, Element, Excerpt, HostReply, HotKey, KeyExpiry,
    KeyRedirect, KeyView, KeyWritten, Login, MissingKey, NodeRead, NodeResponse, OwnerChange,
    SessionEvent, SlotState, StoreDescription, StoreHealth, StoreOverview, WriteObstacle,
};
use journal::{FailoverObstacle, OwnerCause};
use std::sync::Arc;

/// Builds the host's reply from script text such as `cache key, silent`. Each comma-separated item
/// names the reply of one store.
pub(super) fn answer(text: &str) -> edge::Reply {
    let names = text.trim_start_matches("cache ").split(", ").filter(|name| *name != "absent");
    HostReply::Cache(names.map(reply).collect()).into()
}

/// Builds the responses of several nodes from script text such as
/// `stores n1: status | n2: status then keys | n3`. A node without a colon, like `n3`, does not
/// answer.
pub(super) fn answer_of_nodes(
    read: &NodeRead,
    shards: &Arc<shards::View>,
    text: &str,
) -> edge::Reply {
    let (mut responses, mut silent) = (Vec::new(), Vec::new());
    let id = |name: &str| NodeId(name[1..].parse().expect("a node"));
    for part in text.trim_start_matches("stores ").split(" | ") {
        match part.split_once(": ") {
            Some((node, answers)) => {
                responses.push((id(node), respond(id(node), read, shards, answers)))
            }
            None => silent.push(id(part)),
        }
    }
    edge::Reply::Responses { responses, silent }
}

fn respond(
    node: NodeId,
    read: &NodeRead,
    shards: &Arc<shards::View>,
    answers: &str,
) -> NodeResponse {
    if answers == "old release" {
        let problem = api_types::Problem::new(400, "invalid", "unknown parameter `db`", "", "", "");
        let body = serde_json::to_string(&problem).expect("JSON");
        return NodeResponse { status: 400, headers: Vec::new(), body };
    }
    let mut conversation = Conversation::new(Login::Required);
    conversation.session.facts.connection.node = node;
    conversation.views.shards = Arc::clone(shards);
    conversation.step(Input::NodeRead { call: call_id("1"), read: read.clone() });
    let mut answers = answers.split(" then ");
    loop {
        match conversation.poll() {
            Some(Output::Request { id, .. }) => {
                let reply = answer(answers.next().expect("an answer for each request"));
                conversation.step(SessionEvent::Reply { id, reply });
            }
            Some(Output::Http { response, .. }) => {
                let body = String::from_utf8(response.body().to_vec()).expect("JSON");
                let header = |name: &str| {
                    Some((name.to_owned(), response.headers().get(name)?.to_str().ok()?.to_owned()))
                };
                let headers = edge::FRESHNESS_HEADERS.into_iter().filter_map(header).collect();
                return NodeResponse { status: response.status().as_u16(), headers, body };
            }
            other => panic!("neither a response nor a request: {other:?}"),
        }
    }
}

fn reply(name: &str) -> CacheReply {
    match name.split(' ').collect::<Vec<_>>()[..] {
        ["status"] => CacheReply::Status(single()),
        ["status", "of", store] => CacheReply::Status(member(store)),
        ["status", "of", store, "unlinked"] => {
            let mut state = member(store);
            state.status.is_link_up = Some(false);
            state.link_failure = Some("Redis RDB type 30 is not supported".to_owned());
            state.others[1].health = StoreHealth::Failed;
            CacheReply::Status(state)
        }
        ["slots"] => CacheReply::Slots(single(), vec![(12_182, 2), (7, 1)]),
        ["slots", "of", store] => CacheReply::Slots(member(store), vec![(7, 1)]),
        ["keys"] => CacheReply::Keys(vec![listed("user:1")], Some(77)),
        ["last", "keys"] => CacheReply::Keys(vec![listed("user:2")], None),
        ["key"] => CacheReply::Key(Ok(Box::new(key()))),
        ["binary", "key"] => {
            let value = Some(Excerpt { bytes: b"\xac\xed".to_vec(), rest: Some(2) });
            CacheReply::Key(Ok(Box::new(KeyView { value, ..key() })))
        }
        ["hash"] => CacheReply::Key(Ok(Box::new(KeyView {
            kind: "hash",
            value: None,
            digest: None,
            elements: vec![Element { name: whole("colour"), value: Some(whole("blue")) }],
            next: Some(u64::MAX),
            ..key()
        }))),
        ["memory"] => CacheReply::Memory(memory()),
        ["status", side @ ("exporting" | "importing")] => {
            let (mut state, is_target) = (single(), side == "importing");
            let (keys, bytes) = if is_target { (10, 1000) } else { (40, 4000) };
            let moving = edge::MovingKeys { id: base::LogIndex(8), is_target, keys, bytes };
            let replica = shards::StoreName { node: NodeId(2), number: 2 };
            state.progress =
                edge::ShardProgress { lags: vec![(replica, keys)], moving: Some(moving) };
            CacheReply::Status(state)
        }
        ["without", "key"] => CacheReply::Key(Err(MissingKey::default())),
        ["key", "elsewhere"] => CacheReply::Key(Err(elsewhere())),
        ["missing", "here"] => CacheReply::Write(Ok(KeyWritten::Missing(elsewhere()))),
        ["unmet"] => CacheReply::Write(Ok(KeyWritten::Unmet)),
        ["export"] => CacheReply::Export(Ok(edge::ExportPart::default())),
        ["import"] => CacheReply::Import(Ok(edge::BatchResult::default())),
        ["set"] => CacheReply::Write(Ok(KeyWritten::Changed)),
        ["full"] => CacheReply::Write(Err("OOM command not allowed".to_owned())),
        ["hot", "keys"] => CacheReply::HotKeys(
            10,
            vec![HotKey { database: Database::FIRST, key: b"user:1"[..].into(), samples: 7 }],
        ),
        ["moved", "to", owner] => CacheReply::Redirect(KeyRedirect::Moved(12_182, store(owner))),
        ["migrating"] => CacheReply::Redirect(KeyRedirect::Migrating(12_182, store("redis"))),
        ["down"] => CacheReply::Redirect(KeyRedirect::ClusterDown(12_182)),
        ["slot", ref words @ ..] => CacheReply::Slot(Box::new(slot(words))),
        ["silent"] => CacheReply::Unavailable,
        _ => panic!("unknown reply of a store: {name}"),
    }
}

fn single() -> Box<StoreOverview> {
    let status = CacheStatus {
        keys: 3,
        memory_bytes: 1_000_000,
        memory_bytes_max: 536_870_912,
        eviction: "volatile-lru",
        disk: CacheDisk::Ok,
        disk_bytes: 2_000_000,
        hits: 90,
        misses: 10,
        expired: 4,
        evicted: 5,
        commands: 120,
        connections: 2,
        slots: 16_384,
        ..CacheStatus::default()
    };
    let (address, slots) = (":6379".to_owned(), vec![(0, 16_383)]);
    let myself = StoreDescription { address, slots, ..StoreDescription::default() };
    Box::new(StoreOverview {
        status,
        databases: vec![(Database::FIRST, 3)],
        link_failure: None,
        slow_writer: None,
        ignored_files: Vec::new(),
        myself,
        others: Vec::new(),
        progress: edge::ShardProgress::default(),
    })
}

/// Members of a Redis Cluster. `new` has replaced `old`, which is cut off and still claims its
/// slots.
fn store(name: &str) -> StoreDescription {
    let (port, epoch, slots) = match name {
        "old" => (6379, 1, vec![(0, 9_999)]),
        "new" => (6380, 3, vec![(0, 9_999)]),
        "third" => (6382, 4, vec![(16_383, 16_383)]),
        "replica" => (6381, 2, Vec::new()),
        "redis" => (7000, 2, vec![(10_000, 16_382)]),
        _ => panic!("unknown store {name}"),
    };
    StoreDescription {
        id: Some(name.to_owned()),
        address: format!("10.0.0.1:{port}"),
        is_replica: name == "replica",
        primary: (name == "replica").then(|| "redis".to_owned()),
        epoch,
        health: StoreHealth::Ok,
        slots,
    }
}

fn member(name: &str) -> Box<StoreOverview> {
    let myself = store(name);
    let status = CacheStatus {
        slots: if myself.is_replica { 0 } else { 10_000 },
        is_cluster_down: name == "old",
        lease_end: Some(base::Instant::default()),
        is_link_up: myself.is_replica.then_some(true),
        ..single().status
    };
    let other = match name {
        "old" => StoreDescription { health: StoreHealth::Suspect, ..store("replica") },
        _ => StoreDescription { health: StoreHealth::Failed, slots: Vec::new(), ..store("old") },
    };
    Box::new(StoreOverview { status, myself, others: vec![other, store("redis")], ..*single() })
}

fn slot(words: &[&str]) -> SlotState {
    let started_unix_ms = Conversation::new(Login::Required).now.unix_ms - 60_000;
    let mut state = SlotState { slot: 12_182, started_unix_ms, ..SlotState::default() };
    let previous = Some(store("old").address);
    let change =
        |cause| Some(OwnerChange { unix_ms: started_unix_ms, previous: previous.clone(), cause });
    match words {
        [] => (state.owner, state.is_mine) = (Some(single().myself), true),
        ["unassigned"] => {}
        ["of", owner, words @ ..] => {
            let mut owner = store(owner);
            for word in words {
                match *word {
                    "itself" => state.is_mine = true,
                    "failed" => owner.health = StoreHealth::Failed,
                    "minority" => state.failover_obstacle = Some(FailoverObstacle::NoMajority),
                    "alone" => state.failover_obstacle = Some(FailoverObstacle::NoReplica),
                    "outdated" => {
                        state.failover_obstacle = Some(FailoverObstacle::CandidateOutdated)
                    }
                    "failover" => state.change = change(OwnerCause::Failover),
                    "migration" => state.change = change(OwnerCause::Migration),
                    "claim" => state.change = change(OwnerCause::Claim),
                    "migrating" => state.migrating_to = Some(store("redis").address),
                    word => state.obstacles.push(obstacle(word)),
                }
            }
            state.owner = Some(owner);
        }
        _ => panic!("unknown slot {words:?}"),
    }
    state
}

fn obstacle(word: &str) -> WriteObstacle {
    match word {
        "down" => WriteObstacle::ClusterDown { unassigned: 0, unreachable: 10_000 },
        "lease" => WriteObstacle::NoLease,
        "disk" => WriteObstacle::Disk("no space left".to_owned()),
        "memory" => WriteObstacle::Memory { bytes_max: 1 << 20, eviction: "noeviction" },
        _ => panic!("unknown obstacle {word}"),
    }
}

fn listed(name: &str) -> edge::ListedKey {
    edge::ListedKey { name: whole(name), kind: "string", bytes: 4, expiry: key().expiry }
}

fn whole(text: &str) -> Excerpt {
    Excerpt { bytes: text.into(), rest: None }
}

fn key() -> KeyView {
    KeyView {
        kind: "string",
        expiry: Some(KeyExpiry { unix_ms: 1_795_232_704_000, ttl_ms: 9_000 }),
        len: 4,
        bytes: 4,
        value: Some(whole("blue")),
        digest: Some("00000000000000b1".to_owned()),
        ..KeyView::default()
    }
}

fn elsewhere() -> MissingKey {
    MissingKey { elsewhere: vec![Database::new(5).expect("a database")] }
}

fn memory() -> edge::MemoryUsage {
    let (database, name) = (Database::FIRST, whole("user:1"));
    edge::MemoryUsage {
        keys: 1,
        bytes: 60,
        largest: vec![edge::LargeKey { database, name, kind: "string", len: 4, bytes: 60 }],
        prefixes: vec![edge::PrefixUsage { database, prefix: "user:".into(), keys: 1, bytes: 60 }],
        next: None,
    }
}
