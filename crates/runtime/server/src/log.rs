//! Log lines for operators: one per event, in the past tense, with the same key for the same kind
//! of value. `node` is the name of the node that writes the line, and `member` that of another
//! node. Lines also have `node_id` and `member_id`, because names can change.

pub(crate) mod queue;

use crate::{
    Settings,
    machine::{open_files, platform},
    tasks::{phase::Phase, waker},
};
use base::NodeId;
use edge::{Health, HealthState};
use host::{AuditLines, Denials, Host, MemberNotice, Notice, Signal};
use queue::{AUDIT_EVENT, LineKind};
use shards::Cause;
use std::{path::Path, sync::Arc, time::Duration};
use tokio::sync::{Notify, watch};

/// Minimum interval between two batches of logged notices, which are events such as a leader
/// change. The number of warnings per batch is limited, so that an attacker cannot fill the log.
const NOTICES_INTERVAL: Duration = Duration::from_millis(250);
const WARNINGS_PER_INTERVAL: usize = 1;
/// Interval at which denied requests are logged. Identical requests within an interval share one
/// line.
const DENIALS_INTERVAL: Duration = Duration::from_secs(10);
const DENIALS_PER_INTERVAL: usize = 20;
/// Audit records are logged in batches, so that a write does not wake a task of its own.
const AUDIT_INTERVAL: Duration = Duration::from_millis(20);

/// Returns the mode of a directory if it gives any access to its group or to other users.
pub(crate) fn accessible_to_others(directory: &Path) -> Option<u32> {
    let mode = platform::mode(directory)?;
    (mode & 0o077 != 0).then_some(mode)
}

/// Warns of problems with the data directory and the limits of the process. See
/// [`log_permissions`] for `mode_before`.
pub(crate) fn log_environment(settings: &Settings, mode_before: Option<u32>) {
    if let Some(problem) = crate::net::own_address::exposure(settings) {
        tracing::warn!(problem, "the node may be open to the internet");
    }
    if let Some(data) = &settings.data {
        log_permissions(data, mode_before);
    }
    if let Some(problem) = crate::resp::disk_space::shortage(settings) {
        tracing::warn!(problem, "the disk is too small for the cache");
    }
    if let Some(problem) = open_files::shortage(&settings.limits) {
        tracing::warn!(problem, "the limit of open files is low");
    }
    log_memory_shortage(settings);
}

pub(crate) fn log_memory_shortage(settings: &Settings) {
    if let Some(problem) = crate::machine::memory_limit::shortage(settings) {
        tracing::warn!(problem, "the memory limit is too low for the cache");
    }
}

/// Logs a line if other users can access the data directory, or could before the node started to
/// use it. `before` holds the earlier permissions, if they gave other users access.
fn log_permissions(directory: &Path, before: Option<u32>) {
    let path = directory.display();
    if let Some(bits) = accessible_to_others(directory) {
        let mode = format!("{bits:o}");
        let owner = platform::owner(directory).unwrap_or(0);
        if platform::user().is_some_and(|user| is_managed_by_owner(owner, user, bits)) {
            tracing::info!(%path, mode, owner, "data directory belongs to another user: only its files are private");
        } else {
            tracing::warn!(%path, mode, "data directory is accessible to other users: restrict its permissions");
        }
    } else if let Some(before) = before {
        let mode = format!("{before:o}");
        tracing::warn!(%path, mode, "data directory was accessible to other users: permissions restricted");
    }
}

/// Whether the permissions of the directory are left to its owner: it belongs to another user, and
/// not everybody can write to it. For example, a Kubernetes volume belongs to root and is shared
/// with the server through its group.
fn is_managed_by_owner(owner: u32, own: u32, mode: u32) -> bool {
    owner != own && mode & 0o002 == 0
}

/// What the log calls a node. While a cluster forms, it has granted no names yet. This node then
/// goes by the name in its settings, and the others by their addresses.
fn name_of(host: &Host, own_name: &str, node: NodeId) -> String {
    if let Some(name) = host.views.names().get(node) {
        return name.to_owned();
    }
    if node == host.id() {
        return own_name.to_owned();
    }
    let address = host
        .views
        .cluster()
        .and_then(|view| view.members.iter().find(|member| member.node == node)?.peer.clone());
    address.map_or_else(|| node.to_string(), |address| address.to_string())
}

/// The name in the settings of this node, or else its id.
pub(crate) fn own_name(host: &Host, settings: &Settings) -> String {
    settings.cluster.name.as_deref().map_or_else(|| host.id().to_string(), str::to_owned)
}

/// The span that adds the node to its log lines. It has the level `error`, so that it is enabled at
/// every log level.
pub(crate) fn node_span(host: &Host, settings: &Settings) -> tracing::Span {
    tracing::error_span!("node", node = own_name(host, settings), node_id = %host.id())
}

/// Logs the notices of a node until the node has stopped.
pub(crate) async fn run_notices(host: Arc<Host>, own_name: String, phase: watch::Receiver<Phase>) {
    let write = || log_notices(host.notices.take(), &|node| name_of(&host, &own_name, node));
    run(&host.notices.signal, NOTICES_INTERVAL, phase, write).await;
}

/// Adds the current name of the node to `span`, until the node has stopped.
pub(crate) async fn track_name(
    host: Arc<Host>,
    state_changed: Arc<Notify>,
    span: tracing::Span,
    mut phase: watch::Receiver<Phase>,
) {
    loop {
        let changed = state_changed.notified();
        if let Some(name) = host.views.names().get(host.id()) {
            span.record("node", name);
        }
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = changed => {}
        }
    }
}

/// Logs denied requests until the node has stopped.
pub(crate) async fn run_denials(host: Arc<Host>, phase: watch::Receiver<Phase>) {
    let write = || log_denials(host.denials.take());
    run(&host.denials.signal, DENIALS_INTERVAL, phase, write).await;
}

/// Logs audit records until the node has stopped.
pub(crate) async fn run_audit(host: Arc<Host>, phase: watch::Receiver<Phase>) {
    let write = || log_audit(&host.auditor.take_lines());
    run(&host.auditor.signal, AUDIT_INTERVAL, phase, write).await;
}

/// Calls `write` immediately after the first signal, then at most once per interval.
async fn run(
    signal: &Signal,
    interval: Duration,
    mut phase: watch::Receiver<Phase>,
    write: impl Fn(),
) {
    let (notify, waker) = waker::notify_one();
    signal.listen(waker);
    // Logs the items that were queued before the waker was registered.
    write();
    loop {
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return write(),
            () = notify.notified() => write(),
        }
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => {}
            () = tokio::time::sleep(interval) => {}
        }
    }
}

fn log_notices(notices: Vec<Notice>, name_of: &impl Fn(NodeId) -> String) {
    let mut warnings_count = 0;
    for notice in notices {
        if let Notice::Warning(reason) = notice {
            warnings_count += 1;
            if warnings_count <= WARNINGS_PER_INTERVAL {
                tracing::warn!(%reason, "cluster warning");
            }
        } else {
            log_notice(notice, name_of);
        }
    }
    if warnings_count > WARNINGS_PER_INTERVAL {
        let count = warnings_count - WARNINGS_PER_INTERVAL;
        tracing::warn!(count, "further warnings suppressed");
    }
}

fn log_shards(notice: shards::Notice, name_of: &impl Fn(NodeId) -> String) {
    let name = |store: shards::StoreName| store.describe(name_of);
    match notice {
        shards::Notice::Promoted { shard, epoch, primary, former, .. } => {
            let (cause, primary, former) = (primary.cause, name(primary.store), former.map(name));
            match cause {
                Cause::First => tracing::info!(shard, %epoch, primary, "shard started"),
                Cause::Handover => {
                    tracing::info!(shard, %epoch, primary, former, "shard handed over")
                }
                Cause::Failover => {
                    tracing::warn!(shard, %epoch, primary, former, "shard failed over")
                }
                Cause::Loss => tracing::error!(
                    shard, %epoch, primary, former,
                    "shard restarted from a store that lacks keys: acknowledged writes may be lost"
                ),
            }
        }
        shards::Notice::AfterPromotion { shard, primary, event } => match event {
            shards::PromotionEvent::Continued { epoch, offset } => {
                tracing::info!(shard, %epoch, primary = name(primary), offset, "stream continued");
            }
            shards::PromotionEvent::Discarded { store, offset, bytes } => tracing::warn!(
                shard,
                store = name(store),
                offset,
                bytes,
                "the last failover has lost writes: a returning store had them, but the primary had not received them"
            ),
        },
        shards::Notice::Waiting { shard, stores } if stores.is_empty() => tracing::warn!(
            shard,
            "shard has no primary, because no store is known to have all its keys: restore their files, or run \
             `trine cache promote {shard} --accept-loss`"
        ),
        shards::Notice::Waiting { shard, stores } => {
            let stores = stores.into_iter().map(name).collect::<Vec<_>>().join(",");
            tracing::warn!(
                shard,
                stores,
                "shard has no primary, because only these stores can have its keys: start them, or run \
                 `trine cache promote {shard} --accept-loss`"
            );
        }
        shards::Notice::Moved(shards::EndedMove { index, moved, obstacle, .. }) => match obstacle {
            None => tracing::info!(%index, %moved, "slots moved"),
            Some(reason) => tracing::warn!(%index, %moved, %reason, "move of slots cancelled"),
        },
        shards::Notice::Planned(step) => {
            tracing::info!(step = step.describe(name_of), "cache step begun");
        }
        shards::Notice::Adopted => tracing::warn!(
            "cache runs in the mode `auto`, although the setting is `manual`: change the setting, or run `trine cache release`"
        ),
        shards::Notice::HasDatabases => tracing::warn!(
            "cache is not sharded while it has keys outside of database 0: MOVE or delete them; `INFO keyspace` counts them"
        ),
        shards::Notice::Released => tracing::info!("cache released to the mode `manual`"),
        shards::Notice::PublicationsDropped(node) => tracing::warn!(
            member = name_of(node),
            member_id = %node,
            "published messages of the cache dropped: this node receives them too slowly"
        ),
    }
}

fn log_notice(notice: Notice, name_of: &impl Fn(NodeId) -> String) {
    match notice {
        Notice::Health(health) => log_health(&health),
        Notice::ReceivingSnapshot { from: member, bytes } => {
            tracing::info!(member = name_of(member), member_id = %member, bytes, "receiving a snapshot");
        }
        Notice::SnapshotReceived { from: member, bytes } => {
            tracing::info!(member = name_of(member), member_id = %member, bytes, "snapshot received");
        }
        Notice::LeaderChanged { term, leader, previous } => {
            let previous = previous.map(name_of);
            tracing::info!(term = term.0, leader = name_of(leader), leader_id = %leader, previous, "leader changed");
        }
        Notice::MemberChanged { member, change } => log_member(member, change, name_of),
        Notice::DiskFull => tracing::warn!("disk full: writes are refused"),
        Notice::TablesDamaged(reason) => tracing::error!(%reason, "state tables are damaged"),
        Notice::DiskFree => tracing::info!("disk has space again: writes are accepted"),
        Notice::ClockDiffers { member, ahead_s } => {
            tracing::warn!(member = name_of(member), member_id = %member, ahead_s, "clocks differ: correct the clock of this member or of this node");
        }
        Notice::ClockAgrees { member } => {
            tracing::info!(member = name_of(member), member_id = %member, "clock correct again")
        }
        Notice::WrongAddress(membership::WrongAddress { node: member, advertised, from }) => {
            tracing::warn!(member = name_of(member), member_id = %member, %advertised, %from, "member advertises an address that leads to this node: set `advertise` there");
        }
        Notice::Shards(notice) => log_shards(notice, name_of),
        Notice::Warning(reason) => tracing::warn!(%reason, "cluster warning"),
    }
}

fn log_health(health: &Health) {
    let reason = health.reason();
    if health.sheds_load() {
        tracing::warn!(reason, "node lagging: not ready, clients are moved to other nodes");
    } else if health.is_in_minority {
        tracing::warn!(reason, "node reaches no majority: still ready, clients try other nodes");
    } else if health.state == HealthState::Lagging {
        tracing::warn!(reason, "node lagging: still ready, because no other node is serving");
    } else {
        tracing::info!(state = health.state.name(), reason, "node ready");
    }
}

fn log_member(member_id: NodeId, change: MemberNotice, name_of: &impl Fn(NodeId) -> String) {
    let member = name_of(member_id);
    match change {
        MemberNotice::Joined => tracing::info!(member, %member_id, "member joined"),
        MemberNotice::Promoted => tracing::info!(member, %member_id, "member became voter"),
        MemberNotice::Alive => tracing::info!(member, %member_id, "member alive"),
        MemberNotice::Suspected => tracing::info!(member, %member_id, "member suspected"),
        MemberNotice::Down => tracing::warn!(member, %member_id, "member down"),
        MemberNotice::Left => tracing::info!(member, %member_id, "member left"),
        MemberNotice::Removed => tracing::warn!(member, %member_id, "member removed for good"),
        MemberNotice::Replaced(successor_id) => {
            tracing::warn!(member, %member_id, %successor_id, "member removed for good: replaced by a new node at its address");
        }
    }
}

fn log_audit(lines: &AuditLines) {
    for record in &lines.records {
        let audit::Event { actor, address, action, .. } = &record.event;
        let parts = record.event.parts();
        for (index, (resource, detail)) in parts.iter().enumerate() {
            tracing::info!(
                name: AUDIT_EVENT,
                actor = &**actor,
                address = &**address,
                action = &**action,
                resource,
                detail,
                result = record.outcome.name(),
                count = record.count,
                part = (parts.len() > 1).then(|| format!("{}/{}", index + 1, parts.len())),
                "audit"
            );
        }
    }
    if lines.dropped > 0 {
        queue::count_dropped(LineKind::Audit, lines.dropped);
        tracing::warn!(count = lines.dropped, "further audit lines suppressed");
    }
}

fn log_denials(denials: Denials) {
    let mut requests = denials.requests.into_iter();
    let of_users = denials.of_users.into_values();
    for (denied, count) in of_users.chain(requests.by_ref().take(DENIALS_PER_INTERVAL)) {
        let (user, client, request) = (&*denied.user, &*denied.address, &*denied.request);
        let reason = denied.why.label();
        if denied.is_login {
            tracing::warn!(user, client, reason, request, count, "login refused");
        } else {
            tracing::warn!(user, client, reason, request, count, "request denied");
        }
    }
    let count = requests.map(|(_, count)| count).sum::<u64>() + denials.others_count;
    if count > 0 {
        tracing::warn!(count, "further denied requests suppressed");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permissions_of_foreign_directory_cause_no_warning() {
        for (owner, mode, is_managed) in [
            (0, 0o2775, true),
            (0, 0o2770, true),
            (0, 0o777, false),
            (0, 0o1777, false),
            (1_000, 0o755, false),
        ] {
            assert_eq!(is_managed_by_owner(owner, 1_000, mode), is_managed, "{owner} {mode:o}");
        }
    }
}
