//! Finds the writes that an old release may have accepted, and that today's rules refuse.
//!
//! A log also has writes that were refused at the time, and it does not say which. Therefore every
//! refusal counts, except those whose rule is known to be unchanged.

use base::LogIndex;
use config::{ConfigKey, ReviewRefusal};
use edge::{Reply, Unavailable};
use std::fmt;

/// A logged write that has no effect in this release.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedWrite {
    pub(crate) index: LogIndex,
    pub(crate) configs: Vec<ConfigKey>,
    pub(crate) why: String,
}

impl fmt::Display for RefusedWrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log entry {}", self.index.0)?;
        self.configs.iter().try_for_each(|key| write!(f, ", {key}"))?;
        write!(f, ": {}", self.why)
    }
}

/// The reason, if the reply is a refusal that may be new.
pub(crate) fn new_refusal(reply: &Reply) -> Option<String> {
    match reply {
        Reply::Config(config::Reply::Outcome(outcome)) => of_config(outcome),
        Reply::Access(access::Reply::Outcome(access::Outcome::Full { .. })) => {
            Some("a table of users, roles, permissions or namespaces is full".to_owned())
        }
        Reply::Naming(naming::Reply::Outcome(naming::Outcome::Refused(why)))
            if why.limit().is_some() =>
        {
            Some(why.to_string())
        }
        Reply::Unavailable(Unavailable::Revoked) => {
            Some("its user has no permission for it".to_owned())
        }
        _ => None,
    }
}

fn of_config(outcome: &config::Outcome) -> Option<String> {
    use config::Outcome as O;
    match outcome {
        O::Published(_)
        | O::Unchanged
        | O::Removed { .. }
        | O::Purged { .. }
        | O::ChangeRequest(_)
        | O::Missing
        | O::Conflicts(_)
        | O::ReviewRefused(ReviewRefusal::ReviewRequired(_) | ReviewRefusal::BypassRequired(_)) => {
            None
        }
        O::KeyMissing(_) => {
            Some("an encrypted config would get a content without a key".to_owned())
        }
        O::QuotaExceeded { .. } => Some("the namespace would exceed its quota".to_owned()),
        O::TooManyVersions { .. } => Some("the config has too many gray versions".to_owned()),
        O::RolloutRefused(why) => Some(format!("the rollout is refused ({why:?})")),
        O::ReviewRefused(why) => Some(why.to_string()),
    }
}
