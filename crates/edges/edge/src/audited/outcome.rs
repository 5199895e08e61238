//! The result of an audited request. For committed entries, this is part of `apply`, and so of the
//! format.

use crate::{CacheReply, HostReply, Reply, Unavailable};
use audit::Outcome;

impl Reply {
    /// The result for the audit log. A reply that is not listed here never counts as a success.
    #[must_use]
    pub fn audit_outcome(&self) -> Outcome {
        match self {
            Self::Config(config::Reply::Outcome(outcome)) => of_configs(outcome),
            Self::Access(access::Reply::Outcome(outcome)) => of_access(outcome),
            Self::Naming(naming::Reply::Outcome(outcome)) => of_registry(outcome),
            Self::Cluster(membership::Reply::Outcome(outcome)) => of_cluster(outcome),
            Self::Host(reply) => of_host(reply),
            Self::Naming(naming::Reply::Done | naming::Reply::Beat { known: true, .. })
            | Self::Shards(shards::Reply::Removal(Ok(())))
            | Self::Cluster(membership::Reply::Leads(_) | membership::Reply::AlreadyFinalized) => {
                Outcome::Ok
            }
            // Searches are not audited, so `Audit` answers the announcement of a procedure.
            Self::Audit(_) | Self::Shards(shards::Reply::Begun(_)) | Self::Moved { .. } => {
                Outcome::Begun
            }
            Self::Unavailable(Unavailable::Revoked) => Outcome::Denied,
            Self::Unavailable(Unavailable::OutcomeUnknown)
            | Self::Cluster(membership::Reply::Refused(membership::Refusal::TimedOut)) => {
                Outcome::Unknown
            }
            Self::Unavailable(_)
            | Self::Unmet(_)
            | Self::Config(config::Reply::Refused(_))
            | Self::Access(access::Reply::Refused(_))
            | Self::Naming(naming::Reply::Refused(_) | naming::Reply::Beat { known: false, .. })
            | Self::Cluster(membership::Reply::Refused(_))
            | Self::Shards(shards::Reply::Refused(_) | shards::Reply::Removal(Err(_))) => {
                Outcome::Failed
            }
            _ => Outcome::Unknown,
        }
    }
}

fn of_configs(outcome: &config::Outcome) -> Outcome {
    use config::Outcome as O;
    match outcome {
        O::Published(_) | O::Removed { existed: true } | O::Purged { .. } | O::ChangeRequest(_) => {
            Outcome::Ok
        }
        O::ReviewRefused(why) if why.is_denial() => Outcome::Denied,
        O::Unchanged | O::Removed { existed: false } => Outcome::Unchanged,
        O::Missing
        | O::Conflicts(_)
        | O::KeyMissing(_)
        | O::ReviewRefused(_)
        | O::QuotaExceeded { .. }
        | O::TooManyVersions { .. }
        | O::RolloutRefused(_) => Outcome::Failed,
    }
}

fn of_access(outcome: &access::Outcome) -> Outcome {
    use access::Outcome as O;
    match outcome {
        O::Changed => Outcome::Ok,
        O::Unchanged => Outcome::Unchanged,
        O::Exists(_)
        | O::Unknown(_)
        | O::LastAdministrator
        | O::NotLocal
        | O::Protected
        | O::Conflict
        | O::Full { .. } => Outcome::Failed,
    }
}

fn of_registry(outcome: &naming::Outcome) -> Outcome {
    use naming::Outcome as O;
    match outcome {
        O::Edited(addresses) if addresses.is_empty() => Outcome::Unchanged,
        O::Done | O::Edited(_) => Outcome::Ok,
        O::Unchanged => Outcome::Unchanged,
        O::Refused(_) => Outcome::Failed,
    }
}

fn of_cluster(outcome: &membership::Outcome) -> Outcome {
    use membership::Outcome as O;
    match outcome {
        O::Token(_) | O::Done => Outcome::Ok,
        O::TooManyTokens | O::TooManyRemoved => Outcome::Failed,
    }
}

fn of_host(reply: &HostReply) -> Outcome {
    match reply {
        HostReply::Packed(_) | HostReply::Reloaded(Ok(_)) => Outcome::Ok,
        HostReply::BackupBegun(Ok(_)) | HostReply::Moved(_) => Outcome::Begun,
        HostReply::BackupBegun(Err(_)) | HostReply::Reloaded(Err(_)) => Outcome::Failed,
        HostReply::Cache(replies) => match replies.first() {
            Some(CacheReply::Import(Ok(_))) => Outcome::Ok,
            Some(CacheReply::Export(Ok(_)) | CacheReply::Status(_)) => Outcome::Begun,
            Some(CacheReply::Export(Err(_)) | CacheReply::Import(Err(_))) | None => Outcome::Failed,
            Some(_) => Outcome::Unknown,
        },
        _ => Outcome::Unknown,
    }
}
