//! Text for journal events.

use api_types::Trigger;
use journal::{Abandonment, Kind, Promotion, ShardEvent};

pub(crate) fn kind(kind: &Kind) -> String {
    match kind {
        Kind::Registered => "registered".to_owned(),
        Kind::Deregistered => "deregistered by its client".to_owned(),
        Kind::ConnectionLost => "removed: its connection closed".to_owned(),
        Kind::BecameUnhealthy => "became unhealthy".to_owned(),
        Kind::BecameHealthy => "became healthy".to_owned(),
        Kind::Expired => "removed: no beat came".to_owned(),
        Kind::Orphaned => "orphaned: its owner is gone".to_owned(),
        Kind::Adopted => {
            "adopted: its client came back, or a stopping node handed it over".to_owned()
        }
        Kind::OrphanHidden => "hidden: its client did not reconnect".to_owned(),
        Kind::Listed { version, instances } => {
            format!("listed with {instances} instances (version {version})")
        }
        Kind::Pushed { to, version } => format!("version {version} pushed to connection {to}"),
        Kind::Subscribed(by) => format!("connection {by} subscribed"),
        Kind::Unsubscribed(by) => format!("connection {by} unsubscribed"),
        Kind::Published { revision, md5 } => format!("published as revision {revision}, md5 {md5}"),
        Kind::Removed { revision } => format!("removed at revision {revision}"),
        Kind::GrayPublished { version, revision } => {
            format!("gray version {version} published as revision {revision}")
        }
        Kind::GrayRemoved { version, revision } => {
            format!("gray version {version} removed at revision {revision}")
        }
        Kind::RolloutStarted { revision, md5 } => {
            format!("rollout started as revision {revision}, md5 {md5}")
        }
        Kind::RolloutPublished { revision } => {
            format!("rollout ended at revision {revision}: all clients have its content")
        }
        Kind::RolloutReplaced { revision } => {
            format!("rollout ended at revision {revision}: the config was changed")
        }
        Kind::RolledBack { revision, unhealthy: 0 } => {
            format!("rollout rolled back at revision {revision}")
        }
        Kind::RolledBack { revision, unhealthy } => {
            format!("rollout rolled back at revision {revision}: unhealthy instances: {unhealthy}")
        }
        Kind::Refused(why) => format!("a write was refused: {why}"),
        Kind::Notified(to) => format!("connection {to} was notified"),
        Kind::AccessChanged => "access changed".to_owned(),
        Kind::Edited => "edited by an operator".to_owned(),
        Kind::InstanceEdited { enabled, weight, metadata } => {
            let changes = changed_values(*enabled, weight.as_deref(), *metadata);
            format!("edited by an operator: {changes}")
        }
        Kind::Granted { owner, token } => format!("granted to {owner} with token {token}"),
        Kind::Queued(owner) => format!("{owner} waits for it"),
        Kind::WaitEnded(owner) => {
            format!("{owner} stopped waiting: its time was over, or its connection closed")
        }
        Kind::Released { token } => format!("released (token {token})"),
        Kind::LeaseEnded { token } => lease_end(*token, None),
        Kind::LeaseAbandoned { token, why } => lease_end(*token, Some(*why)),
        Kind::Opened => "opened".to_owned(),
        Kind::Closed(why) => format!("closed: {why}"),
        Kind::Started => "the node is starting".to_owned(),
        Kind::Ready => "the node is ready".to_owned(),
        Kind::BecameLeader { term } => format!("the node became leader in term {term}"),
        Kind::Replaced(why) => why.to_string(),
        Kind::Halted(why) => format!("the node stopped: {why}"),
        Kind::Shard(event) => shard(event),
    }
}

fn shard(event: &ShardEvent) -> String {
    match event {
        ShardEvent::Promoted { epoch, primary, former, cause, reported_by } => {
            let former = former.as_deref().unwrap_or("its primary");
            let why = match cause {
                Promotion::First => "the shard is new".to_owned(),
                Promotion::Failover => format!("{former} has failed or restarted"),
                Promotion::Handover => format!("{former} has handed over"),
                Promotion::Loss => {
                    format!("it replaces {former}, and may lack acknowledged writes")
                }
            };
            let reports = match &reported_by[..] {
                [] => String::new(),
                voters => format!("; failure reports of {}", voters.join(", ")),
            };
            format!("log entry {epoch} made {primary} the primary: {why}{reports}")
        }
        ShardEvent::Continued { primary, epoch, offset } => {
            format!("{primary} continued the stream at offset {offset}, in epoch {epoch}")
        }
        ShardEvent::Discarded { store, offset, bytes } => {
            format!(
                "writes lost: {store} returned with {bytes} bytes of the stream after offset {offset}"
            )
        }
        ShardEvent::Waiting(stores) if stores.is_empty() => {
            "has no primary, and waits for an operator to accept a loss".to_owned()
        }
        ShardEvent::Waiting(stores) => {
            format!("has no primary, and waits for {}", stores.join(", "))
        }
        ShardEvent::MoveEnded { entry, moved, reason, cancelled: None } => {
            format!("log entry {entry} moved {moved}, because {reason}")
        }
        ShardEvent::MoveEnded { entry, moved, cancelled: Some(why), .. } => {
            format!("log entry {entry} cancelled the move of {moved}, because {why}")
        }
        ShardEvent::Planned(step) => format!("planned: {step}"),
    }
}

fn lease_end(token: u64, why: Option<Abandonment>) -> String {
    let why = match why {
        None => "it was not renewed",
        Some(Abandonment::ConnectionClosed) => "the connection of its holder closed",
        Some(Abandonment::NotDelivered) => "its client had stopped waiting",
    };
    format!("the lease with token {token} ended: {why}")
}

/// Describes an operator's changes to an instance, such as `disabled, weight 2`.
fn changed_values(enabled: Option<bool>, weight: Option<&str>, metadata: bool) -> String {
    let enabled = enabled.map(|enabled| if enabled { "enabled" } else { "disabled" }.to_owned());
    let weight = weight.map(|weight| format!("weight {weight}"));
    let metadata = metadata.then(|| "metadata".to_owned());
    [enabled, weight, metadata].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

pub(crate) fn trigger(trigger: &Trigger) -> String {
    match trigger {
        Trigger::Connection { connection } => format!("connection {connection}"),
        Trigger::Message { from } => format!("a message of {from}"),
        Trigger::Deadline => "a timer".to_owned(),
        Trigger::Start => "the start of the node".to_owned(),
        Trigger::LogEntry { index } => format!("log entry {index}"),
    }
}
