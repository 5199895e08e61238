//! The consistency that an operator has set for the configs of a namespace.

use base::{Consistency, Demand, Duration};
use serde::{Deserialize, Serialize};

/// Floor for the config reads of SDKs, which cannot name a level themselves. This is the stored
/// form of a [`Demand`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConfigConsistency {
    Stale,
    Bounded { bound_ms: u32 },
    Linearizable,
    Auto { bound_ms: Option<u32>, budget_ms: u32 },
}

impl ConfigConsistency {
    /// `None` for a demand without a floor, and for `session`: SDKs do not carry their log index
    /// from node to node.
    #[must_use]
    pub fn of(demand: Demand) -> Option<Self> {
        let ms = |duration: Duration| u32::try_from(duration.as_millis()).unwrap_or(u32::MAX);
        Some(match demand {
            Demand::Prefer(_) | Demand::AtLeast(Consistency::Session) => return None,
            Demand::AtLeast(Consistency::Stale) => Self::Stale,
            Demand::AtLeast(Consistency::Bounded(bound)) => Self::Bounded { bound_ms: ms(bound) },
            Demand::AtLeast(Consistency::Linearizable) => Self::Linearizable,
            Demand::Auto { bound, budget } => {
                Self::Auto { bound_ms: bound.map(ms), budget_ms: ms(budget) }
            }
        })
    }

    /// The demand of a read with this setting.
    #[must_use]
    pub fn demand(self) -> Demand {
        let duration = |ms: u32| Duration::from_millis(ms.into());
        match self {
            Self::Stale => Demand::AtLeast(Consistency::Stale),
            Self::Bounded { bound_ms } => Demand::AtLeast(Consistency::Bounded(duration(bound_ms))),
            Self::Linearizable => Demand::AtLeast(Consistency::Linearizable),
            Self::Auto { bound_ms, budget_ms } => {
                Demand::Auto { bound: bound_ms.map(duration), budget: duration(budget_ms) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn setting_keeps_every_level_except_session() {
        for text in ["stale", "bounded(2s)", "linearizable", "auto(2s,50ms)", "auto(stale,1)"] {
            let demand = text.parse().expect(text);
            assert_eq!(ConfigConsistency::of(demand).map(ConfigConsistency::demand), Some(demand));
        }
        assert_eq!(ConfigConsistency::of(Demand::AtLeast(Consistency::Session)), None);
    }
}
