//! Explains the state of a config.

use super::{Explanation, Timeline};
use api_types::{Cause, ConfigCause, Time};
use config::{ConfigKey, Entry};
use journal::{Event, Kind};

/// Explains a config. `entry` is its current state.
pub(crate) fn explain_config(
    timeline: &Timeline<'_>,
    key: &ConfigKey,
    entry: Option<&Entry>,
) -> Explanation {
    let node = timeline.node_name();
    let opening = match entry {
        Some(_) => format!("{node} has {key} "),
        None => format!("{node} does not have {key}: "),
    };
    let mut causes = vec![match entry {
        Some(entry) => Cause::Config(ConfigCause::Published {
            revision: entry.revision.0,
            md5: entry.md5.to_string(),
            at: Time { unix_ms: entry.modified_ms },
            user: entry.author.user.to_string(),
            address: entry.author.address.to_string(),
        }),
        None => timeline.removal_of_config(),
    }];
    let changed = |kind: &Kind| {
        matches!(kind, Kind::Published { .. } | Kind::Removed { .. } | Kind::Refused(_))
    };
    if let Some(event @ Event { kind: Kind::Refused(why), .. }) = timeline.last(changed) {
        let (at, reason) = (timeline.time_of(event), why.to_string());
        causes.push(Cause::Config(ConfigCause::WriteRefused { at, reason }));
    }
    Explanation { opening, exists: entry.is_some(), causes }
}

impl Timeline<'_> {
    fn removal_of_config(&self) -> Cause {
        let changed = |kind: &Kind| matches!(kind, Kind::Published { .. } | Kind::Removed { .. });
        match self.last(changed) {
            Some(event @ Event { kind: Kind::Removed { revision }, .. }) => {
                let (at, revision) = (self.time_of(event), *revision);
                Cause::Config(ConfigCause::Removed { at, revision })
            }
            Some(_) | None => Cause::Unknown(self.gap()),
        }
    }
}
