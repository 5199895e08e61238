//! The zone of the node, and the preferred zone.

use crate::{Flags, SettingsError, shards::label};
use std::sync::Arc;

/// Longest name of a zone. It travels in the gossip record of a node with stores.
const NAME_BYTES_MAX: usize = 32;

/// Nodes of one zone are close to each other, and can fail together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Zone {
    /// Empty if the node has no zone.
    pub name: Arc<str>,
    /// Whether the leader and the primary of a `single` cache should be here.
    pub is_preferred: bool,
}

impl Zone {
    /// # Errors
    /// If a name is malformed, or the settings contradict each other.
    pub(super) fn resolve(flags: &Flags) -> Result<Self, SettingsError> {
        let read = |setting, text: Option<&str>| {
            text.map(|text| label(setting, text, NAME_BYTES_MAX)).transpose()
        };
        let name = read("zone", flags.zone.as_deref())?.unwrap_or_default();
        let preferred = read("preferred-zone", flags.preferred_zone.as_deref())?;
        if preferred.is_some() && name.is_empty() {
            let problem = "the node cannot tell whether it is in that zone: add --zone".to_owned();
            return Err(SettingsError::Value { name: "preferred-zone", problem });
        }
        Ok(Self { is_preferred: preferred.is_some_and(|it| it == name), name })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zone_is_compared_with_the_preferred_one() {
        for (given, expected) in [
            ([None, None], Ok(("", false))),
            ([Some("a"), Some("a")], Ok(("a", true))),
            ([Some("a"), Some("b")], Ok(("a", false))),
            ([None, Some("a")], Err("add --zone")),
            ([Some(""), None], Err("it is no name")),
        ] {
            let [zone, preferred_zone] = given.map(|it| it.map(str::to_owned));
            let flags = Flags { zone, preferred_zone, ..Flags::default() };
            match (Zone::resolve(&flags), expected) {
                (Ok(zone), Ok(expected)) => assert_eq!((&*zone.name, zone.is_preferred), expected),
                (Err(error), Err(text)) => assert!(error.to_string().contains(text), "{error}"),
                (found, _) => panic!("{given:?}: {found:?}"),
            }
        }
    }
}
