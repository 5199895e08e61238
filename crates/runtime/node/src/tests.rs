//! Tests of one node and of clusters, mostly by scripts.

mod cluster;
mod formats;
mod offline;
mod one_node;
mod scripts;

use crate::ViewUpdate;
use base::Consistency;
use edge::Reply;

fn address(node: u64) -> membership::Address {
    membership::Address::new(&format!("n{node}:7848")).expect("an address")
}

fn config_key(data_id: &str) -> config::ConfigKey {
    config::ConfigKey { namespace: "public".into(), group: "g".into(), data_id: data_id.into() }
}

fn service() -> naming::ServiceKey {
    naming::ServiceKey { namespace: "public".into(), group: "g".into(), name: "s".into() }
}

fn instance(port: u16) -> naming::Instance {
    naming::Instance {
        ip: "10.0.0.1".into(),
        port,
        cluster_name: "DEFAULT".into(),
        weight: 1.0,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: std::collections::BTreeMap::new().into(),
        instance_id: None,
    }
}

fn published(update: &ViewUpdate) -> Option<String> {
    match update {
        ViewUpdate::Naming(naming::ViewUpdate::Service(view)) => {
            Some(format!("view {} hosts", view.instances.len()))
        }
        ViewUpdate::Naming(naming::ViewUpdate::ServiceRemoved(key)) => Some(format!("gone {key}")),
        ViewUpdate::Naming(naming::ViewUpdate::Switches(switches)) => Some(format!("{switches:?}")),
        ViewUpdate::Config(config::ViewUpdate::Entry(entry)) => {
            Some(format!("view {} = {}", entry.key.data_id, entry.content))
        }
        ViewUpdate::Config(config::ViewUpdate::Removed(key)) => Some(format!("gone {key}")),
        ViewUpdate::Config(config::ViewUpdate::DeletedNames(_)) => None,
        ViewUpdate::Config(config::ViewUpdate::Retention(retention)) => {
            Some(format!("{retention:?}"))
        }
        ViewUpdate::Config(config::ViewUpdate::Grays(grays)) => {
            Some(format!("{} grays of {}", grays.versions.len(), grays.key.data_id))
        }
        ViewUpdate::Access(view) => Some(format!("view of {} users", view.users.len())),
        ViewUpdate::Cluster(_)
        | ViewUpdate::Shards(_)
        | ViewUpdate::Audit(_)
        | ViewUpdate::Webhooks(_)
        | ViewUpdate::Health(_) => None,
        ViewUpdate::Lock(lock::ViewUpdate::Held(view)) => {
            Some(format!("lock {} by {}", view.key, view.lease.owner))
        }
        ViewUpdate::Lock(lock::ViewUpdate::Free(key)) => Some(format!("lock {key} free")),
        ViewUpdate::ReadStatus(read_status) if read_status.ready => None,
        ViewUpdate::ReadStatus(_) => Some("not ready".to_owned()),
    }
}

fn replied(reply: &Reply) -> String {
    match reply {
        Reply::Naming(reply) => format!("{reply:?}"),
        Reply::Config(config::Reply::Outcome(config::Outcome::Published(_))) => "published".into(),
        Reply::Config(config::Reply::Outcome(config::Outcome::Conflicts(_))) => "conflict".into(),
        Reply::Config(reply) => format!("{reply:?}"),
        Reply::Webhooks(never) => match *never {},
        Reply::Audit(reply) => format!("{reply:?}"),
        Reply::Shards(reply) => format!("{reply:?}"),
        Reply::Access(reply) => format!("{reply:?}"),
        Reply::Cluster(membership::Reply::Outcome(membership::Outcome::Token(_))) => {
            "a token".into()
        }
        Reply::Cluster(reply) => format!("{reply:?}"),
        Reply::Lock(lock::Reply::Outcome(outcome)) => match outcome {
            lock::Outcome::Granted { .. } => "granted".into(),
            lock::Outcome::Held { owner, .. } => format!("held by {owner}"),
            lock::Outcome::TimedOut => "timed out".into(),
            lock::Outcome::Renewed { .. } => "renewed".into(),
            lock::Outcome::Released => "released".into(),
            lock::Outcome::NotHeld { .. } => "not held".into(),
            lock::Outcome::Holds { .. } | lock::Outcome::Full { .. } | lock::Outcome::Ended => {
                format!("{outcome:?}")
            }
        },
        Reply::Lock(reply) => format!("{reply:?}"),
        Reply::Fresh(freshness) => match (freshness.level, freshness.staleness) {
            (Consistency::Stale, Some(lag)) => format!("Stale by at most {lag:?}"),
            (level, _) => format!("{level:?}"),
        },
        Reply::Events { events, silent, .. } => {
            let mut nodes: Vec<_> = events.iter().map(|event| event.id.node).collect();
            nodes.sort_unstable();
            nodes.dedup();
            let (events, nodes, silent) = (events.len(), nodes.len(), silent.len());
            format!("{events} events of {nodes} nodes, {silent} silent")
        }
        Reply::Journal { events, has_gap } => format!("{} events, gap: {has_gap}", events.len()),
        Reply::Responses { responses, silent } => {
            format!("{} responses, {} silent", responses.len(), silent.len())
        }
        Reply::Agreement(peers) => format!("{peers:?}"),
        Reply::ClientCounts { counts, silent } => {
            let counts = counts.iter().map(|count| format!("{} has {}", count.node, count.streams));
            format!("{}; {} silent", counts.collect::<Vec<_>>().join(", "), silent.len())
        }
        Reply::Moved { clients, silent } => {
            format!("{clients} clients move, {} silent", silent.len())
        }
        Reply::Status(status) => format!("ready={} term={}", status.ready, status.term),
        Reply::Unmet(unmet) => format!("{unmet:?}"),
        Reply::Host(_) => unreachable!("the host makes these"),
        Reply::Unavailable(why) => format!("{why:?}"),
    }
}
