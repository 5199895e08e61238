//! Explains who owns a hash slot of the cache, and why writes to it are refused.

use super::Explanation;
use super::text::English;
use api_types::{Cause, NoFailover, SlotCause, SlotOrigin, Time};
use edge::{KeyOrSlot, SlotState, StoreDescription, StoreHealth, WriteObstacle};
use journal::{FailoverObstacle, OwnerCause};

/// Explains a slot as the store with the name `store` sees it.
pub(crate) fn explain_slot(subject: &KeyOrSlot, store: &str, state: &SlotState) -> Explanation {
    let opening = opening(subject, state.slot);
    let Some(owner) = &state.owner else {
        let causes = vec![Cause::Slot(SlotCause::SlotUnassigned {})];
        return Explanation { opening, exists: false, causes };
    };
    let failed = owner.health == StoreHealth::Failed;
    let silent =
        SlotCause::OwnerSilent { failed, no_failover: state.failover_obstacle.map(no_failover) };
    let causes = std::iter::once(owned(store, owner, state))
        .chain((owner.health != StoreHealth::Ok).then_some(silent))
        .chain(state.obstacles.iter().cloned().map(obstacle))
        .chain(state.migrating_to.clone().map(|to| SlotCause::SlotMigrating { to }));
    Explanation { opening, exists: true, causes: causes.map(Cause::Slot).collect() }
}

pub(super) fn opening(subject: &KeyOrSlot, slot: u16) -> String {
    match subject {
        KeyOrSlot::Key(key) => {
            format!("key {} is in slot {slot}, which ", api_types::key_text(key))
        }
        KeyOrSlot::Slot(_) => format!("slot {slot} "),
    }
}

fn owned(store: &str, owner: &StoreDescription, state: &SlotState) -> SlotCause {
    let change = state.change.as_ref();
    SlotCause::SlotOwned {
        store: if state.is_mine { store.to_owned() } else { owner.address.clone() },
        address: owner.address.clone(),
        shard: None,
        entry: None,
        epoch: owner.id.is_some().then_some(owner.epoch),
        since: Time { unix_ms: change.map_or(state.started_unix_ms, |change| change.unix_ms) },
        origin: change.map_or(SlotOrigin::Start, |change| match change.cause {
            OwnerCause::Assignment => SlotOrigin::Assignment,
            OwnerCause::Failover => SlotOrigin::Failover,
            OwnerCause::ManualFailover => SlotOrigin::ManualFailover,
            OwnerCause::Migration => SlotOrigin::Migration,
            OwnerCause::Claim => SlotOrigin::Claim,
        }),
        previous: change.and_then(|change| change.previous.clone()),
        seen_by: (!state.is_mine).then(|| store.to_owned()),
    }
}

fn no_failover(obstacle: FailoverObstacle) -> NoFailover {
    match obstacle {
        FailoverObstacle::NoMajority => NoFailover::MajorityMissing,
        FailoverObstacle::NoReplica => NoFailover::ReplicaMissing,
        FailoverObstacle::NoCandidate => NoFailover::ReplicasUnable,
        FailoverObstacle::CandidateOutdated => NoFailover::ReplicaOutdated,
    }
}

pub(super) fn obstacle(obstacle: WriteObstacle) -> SlotCause {
    match obstacle {
        WriteObstacle::ClusterDown { unassigned, unreachable } => {
            SlotCause::ClusterDown { unassigned, unreachable }
        }
        WriteObstacle::NoLease => SlotCause::LeaseMissing {},
        WriteObstacle::Loading => SlotCause::StoreLoading {},
        WriteObstacle::Disk(reason) => SlotCause::DiskFailing { reason },
        WriteObstacle::Memory { bytes_max, eviction } => {
            SlotCause::MemoryFull { bytes_max, eviction: eviction.to_owned() }
        }
        WriteObstacle::Replica(primary) => SlotCause::StoreFollows { primary },
        WriteObstacle::Paused => SlotCause::WritesPaused {},
    }
}

impl English for SlotCause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::SlotOwned { store, address, shard, epoch, entry, since, origin, previous, seen_by } => {
                let address = if store == address { String::new() } else { format!(" at {address}") };
                let shard = shard.map_or_else(String::new, |shard| format!(", the primary of shard {shard},"));
                let epoch = epoch.map_or_else(String::new, |epoch| format!(" with epoch {epoch}"));
                let (since, origin) = (since.text(now_ms), origin_text(*origin, previous.as_deref(), seen_by.as_deref()));
                let entry = entry.map_or_else(String::new, |entry| format!(" (log entry {entry})"));
                let seen_by = seen_by.as_ref().map_or_else(String::new, |it| format!(", according to {it}"));
                format!("belongs to store {store}{address}{shard}{epoch} since {since}, {origin}{entry}{seen_by}")
            }
            Self::SlotUnassigned {} => "has no owner, so commands with its keys are refused".to_owned(),
            Self::SlotMigrating { to } => format!("its keys are being moved to {to}"),
            Self::OwnerSilent { failed, no_failover } => {
                let state = if *failed { "has failed" } else { "does not answer on the cluster bus" };
                match no_failover {
                    Some(reason) => format!("this store {state}, and is not replaced, because {}", no_failover_text(*reason)),
                    None => format!("this store {state}, and no replica has replaced it yet"),
                }
            }
            Self::ClusterDown { unassigned, unreachable } => {
                let why = match (unassigned, unreachable) {
                    (0, 0) => "the store has just started or rejoined".to_owned(),
                    (0, _) => format!("the owners of {unreachable} slots do not answer"),
                    _ => format!("{unassigned} of the 16384 slots have no owner"),
                };
                format!("reads and writes are refused, because the cluster is down: {why}")
            }
            Self::LeaseMissing {} => {
                "writes are refused, because the store has no lease: most primaries have not answered it, or they know a successor".to_owned()
            }
            Self::StoreLoading {} => "reads and writes are refused until the store has read its keys".to_owned(),
            Self::DiskFailing { reason } => format!("writes are refused, because the disk fails: {reason}"),
            Self::MemoryFull { bytes_max, eviction } => format!(
                "writes that need memory are refused, because all {bytes_max} bytes are used, and the policy {eviction} finds no key to evict"
            ),
            Self::StoreFollows { primary } => {
                format!("writes are refused, because the store is a replica of {primary}")
            }
            Self::WritesPaused {} => {
                "writes wait because of `CLIENT PAUSE`, `MIGRATE` or a planned failover".to_owned()
            }
            Self::ShardMissing {} => "has no primary yet, so commands with its keys are refused".to_owned(),
            Self::PrimaryReported { shard, reported_by, voters, failed, waits_for } => {
                reports_text(*shard, reported_by, *voters, failed.then_some(waits_for))
            }
            Self::SlotMoved { entry, from, reason, .. } => format!("log entry {entry} has moved it from shard {from}, because {reason}"),
            Self::SlotMoving { entry, to, reason, .. } => format!("since log entry {entry}, it is being copied to shard {to}, because {reason}"),
            Self::MovesForgotten { before } => format!("it may have come to this shard later: moves before log entry {before} are forgotten"),
            Self::LeaseUnconfirmed {} => "reads and writes are refused, because too few voters confirm the store's lease".to_owned(),
            Self::ReplicasMissing {} => "writes are refused, because `acks` is `replica`, and no replica is in sync".to_owned(),
        }
    }
}

/// `waits_for` is `None` unless the shard needs a new primary.
fn reports_text(
    shard: u16,
    reported_by: &[String],
    voters: usize,
    waits_for: Option<&[String]>,
) -> String {
    let reports = match reported_by {
        [] => "this store does not answer, but no voter that is up reports it".to_owned(),
        _ => format!(
            "{} of {voters} voters ({}) report this store as failed",
            reported_by.len(),
            reported_by.join(", ")
        ),
    };
    match waits_for {
        None => format!("{reports}; a failover needs more than half of the voters"),
        Some([]) => format!("{reports}, and no store has replaced it yet"),
        Some(stores) => format!(
            "{reports}. The shard waits for {}, which may have its newest keys; \
             `trine cache promote {shard} --accept-loss` gives those keys up",
            stores.join(", ")
        ),
    }
}

fn no_failover_text(why: NoFailover) -> &'static str {
    match why {
        NoFailover::MajorityMissing => {
            "an election needs a majority of the primaries, and too few of them answer"
        }
        NoFailover::ReplicaMissing => "it has no replica",
        NoFailover::ReplicasUnable => {
            "its replicas do not answer, or have `cluster-replica-no-failover`"
        }
        NoFailover::ReplicaOutdated => "its replica has no complete and recent copy of its keys",
    }
}

fn origin_text(origin: SlotOrigin, previous: Option<&str>, seen_by: Option<&str>) -> String {
    let primary =
        previous.map_or_else(|| "its primary".to_owned(), |it| format!("its primary {it}"));
    let from = previous.map_or_else(String::new, |previous| format!(" from {previous}"));
    match origin {
        SlotOrigin::Start if seen_by.is_some() => "or longer".to_owned(),
        SlotOrigin::Start => "when the store started".to_owned(),
        SlotOrigin::Assignment => "when it was assigned".to_owned(),
        SlotOrigin::Failover => format!("when the store replaced {primary} in a failover"),
        SlotOrigin::ManualFailover => {
            format!("when the store replaced {primary} because of `CLUSTER FAILOVER`")
        }
        SlotOrigin::Migration => format!("when it was migrated{from}"),
        SlotOrigin::Claim => format!("when the store claimed it{from}"),
        SlotOrigin::Handover => format!("when {primary} handed over"),
        SlotOrigin::Loss => {
            format!("when the store replaced {primary}, although it may lack acknowledged writes")
        }
    }
}
