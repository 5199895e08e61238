//! Consistency levels of reads, and the freshness of replies.

use crate::{LogIndex, NodeId};
use core::{fmt, str::FromStr, time::Duration};

/// Maximum duration in `bounded(…)`. Readers that accept older data should request `stale`.
pub const BOUND_MAX: Duration = Duration::from_secs(3_600);

/// Maximum time budget in `auto(…)`. No read waits longer for its confirmation.
pub const READ_BUDGET_MAX: Duration = Duration::from_millis(500);

/// Consistency level of a read, from fastest to strictest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consistency {
    /// The local state of this node, however old.
    Stale,
    /// A state at most this old.
    Bounded(Duration),
    /// A state that includes the log up to the greatest index that was reported to the client.
    Session,
    /// The latest committed state at some moment during the request.
    Linearizable,
}

/// The consistency that a read asks for, and the lowest level that it accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Demand {
    /// This level if possible, or else the local state. It is the default of an operation; readers
    /// cannot name it.
    Prefer(Consistency),
    /// This level or a refusal.
    AtLeast(Consistency),
    /// A linearizable read if it can be confirmed within the budget, or else the floor, or else a
    /// refusal.
    Auto {
        /// Maximum staleness. `None` accepts any.
        bound: Option<Duration>,
        /// Maximum wait for the confirmation.
        budget: Duration,
    },
}

impl Demand {
    /// The forms that a reader can name, for error messages.
    pub const FORMS: &str = "`stale`, `bounded(500ms)`, `session`, `linearizable` or \
        `auto(2s,50ms)`, with a staleness of at most one hour and a budget of at most 500ms";

    /// Lowest level of an answer.
    #[must_use]
    pub fn floor(self) -> Consistency {
        match self {
            Self::Prefer(_) => Consistency::Stale,
            Self::AtLeast(level) => level,
            Self::Auto { bound, .. } => bound.map_or(Consistency::Stale, Consistency::Bounded),
        }
    }

    /// Level at which the read stops waiting for a stronger one.
    #[must_use]
    pub fn goal(self) -> Consistency {
        match self {
            Self::Prefer(level) | Self::AtLeast(level) => level,
            Self::Auto { .. } => Consistency::Linearizable,
        }
    }
}

/// Reason why a node has not confirmed a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unconfirmed {
    /// The node knows no leader.
    NoLeader,
    /// The leader has not confirmed this read, or the last one, in time.
    SlowLeader,
    /// The node has not applied the committed entries in time.
    CatchingUp,
    /// Too many reads wait.
    Overload,
}

impl Unconfirmed {
    /// Name in response headers.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::NoLeader => "no-leader",
            Self::SlowLeader => "slow-leader",
            Self::CatchingUp => "catching-up",
            Self::Overload => "overload",
        }
    }
}

impl fmt::Display for Unconfirmed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoLeader => "no leader is known",
            Self::SlowLeader => "the leader does not confirm reads in time",
            Self::CatchingUp => "this node has not applied all committed writes",
            Self::Overload => "too many reads wait for the leader",
        })
    }
}

/// Freshness of the state from which a request was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Freshness {
    /// Achieved level.
    pub level: Consistency,
    /// Maximum lag behind the newest write. Zero if linearizable, `None` if unknown.
    pub staleness: Option<Duration>,
    /// Last log entry applied to the state that was read.
    pub applied: LogIndex,
    /// Node whose state was read.
    pub served_by: NodeId,
    /// Set if the read needed a confirmation by the leader, and has none.
    pub unconfirmed: Option<Unconfirmed>,
}

impl Freshness {
    /// Staleness in milliseconds. It is rounded up, because it is an upper bound.
    #[must_use]
    pub fn staleness_ms(&self) -> Option<u64> {
        let ms = self.staleness?.as_nanos().div_ceil(1_000_000);
        Some(u64::try_from(ms).unwrap_or(u64::MAX))
    }

    /// Returns this freshness with the level that it achieves, or `None` if it does not satisfy
    /// `wanted`. `seen` is the last log entry the reader knows.
    #[must_use]
    pub fn satisfy(self, wanted: Consistency, seen: LogIndex) -> Option<Self> {
        let level = match wanted {
            _ if self.level == Consistency::Linearizable => Consistency::Linearizable,
            Consistency::Stale => Consistency::Stale,
            Consistency::Bounded(bound) if self.staleness.is_some_and(|lag| lag <= bound) => wanted,
            Consistency::Session if self.applied >= seen => Consistency::Session,
            Consistency::Bounded(_) | Consistency::Session | Consistency::Linearizable => {
                return None;
            }
        };
        Some(Self { level, ..self })
    }
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stale => f.write_str("stale"),
            Self::Bounded(bound) => write!(f, "bounded({}ms)", bound.as_millis()),
            Self::Session => f.write_str("session"),
            Self::Linearizable => f.write_str("linearizable"),
        }
    }
}

/// Parses `stale`, `bounded(500ms)`, `bounded(2s)`, `bounded(500)` (milliseconds), `session` or
/// `linearizable`.
impl FromStr for Consistency {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text {
            "stale" => return Ok(Self::Stale),
            "session" => return Ok(Self::Session),
            "linearizable" => return Ok(Self::Linearizable),
            _ => {}
        }
        parse_duration(arguments(text, "bounded(")?, BOUND_MAX).map(Self::Bounded)
    }
}

impl fmt::Display for Demand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prefer(level) | Self::AtLeast(level) => level.fmt(f),
            Self::Auto { bound: None, budget } => write!(f, "auto(stale,{}ms)", budget.as_millis()),
            Self::Auto { bound: Some(bound), budget } => {
                write!(f, "auto({}ms,{}ms)", bound.as_millis(), budget.as_millis())
            }
        }
    }
}

/// Parses a [`Consistency`], which becomes a floor, or `auto(2s,50ms)` or `auto(stale,50ms)`.
impl FromStr for Demand {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let Ok(arguments) = arguments(text, "auto(") else {
            return text.parse().map(Self::AtLeast);
        };
        let (bound, budget) = arguments.split_once(',').ok_or(())?;
        let bound = (bound != "stale").then(|| parse_duration(bound, BOUND_MAX)).transpose()?;
        Ok(Self::Auto { bound, budget: parse_duration(budget.trim_start(), READ_BUDGET_MAX)? })
    }
}

fn arguments<'a>(text: &'a str, opening: &str) -> Result<&'a str, ()> {
    text.strip_prefix(opening).and_then(|rest| rest.strip_suffix(')')).ok_or(())
}

fn parse_duration(text: &str, max: Duration) -> Result<Duration, ()> {
    let (number, unit_ms) = match (text.strip_suffix("ms"), text.strip_suffix('s')) {
        (Some(number), _) => (number, 1),
        (None, Some(number)) => (number, 1_000),
        (None, None) => (text, 1),
    };
    let ms = number.parse::<u64>().map_err(|_| ())?.checked_mul(unit_ms).ok_or(())?;
    Some(Duration::from_millis(ms)).filter(|duration| *duration <= max).ok_or(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use Consistency::{Bounded, Linearizable, Session, Stale};
    use std::string::ToString;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn consistency_level_survives_text_round_trip() {
        for text in ["stale", "bounded(500ms)", "session", "linearizable"] {
            assert_eq!(text.parse::<Consistency>().expect(text).to_string(), text);
        }
        assert_eq!("bounded(2s)".parse(), Ok(Bounded(2 * SECOND)));
        assert_eq!("bounded(7)".parse(), Ok(Bounded(Duration::from_millis(7))));
        for wrong in
            ["", "Stale", "bounded", "bounded()", "bounded(-1)", "bounded(2h)", "bounded(3601s)"]
        {
            assert_eq!(wrong.parse::<Consistency>(), Err(()), "{wrong}");
        }
    }

    #[test]
    fn named_level_is_a_floor() {
        let (bound, budget) = (Some(2 * SECOND), Duration::from_millis(50));
        // Columns: text, demand, floor.
        let table = [
            ("session", Demand::AtLeast(Session), Session),
            ("auto(2000ms,50ms)", Demand::Auto { bound, budget }, Bounded(2 * SECOND)),
            ("auto(stale,50ms)", Demand::Auto { bound: None, budget }, Stale),
        ];
        for (text, demand, floor) in table {
            assert_eq!(text.parse(), Ok(demand));
            assert_eq!((demand.to_string().as_str(), demand.floor()), (text, floor));
        }
        assert_eq!("auto(2s, 50)".parse(), Ok(Demand::Auto { bound, budget }));
        for wrong in [
            "auto",
            "auto(2s)",
            "auto(2s,501ms)",
            "auto(3601s,1)",
            "auto(session,1)",
            "auto(1,1,1)",
        ] {
            assert_eq!(wrong.parse::<Demand>(), Err(()), "{wrong}");
        }
    }

    #[test]
    fn freshness_satisfies_only_provable_levels() {
        let here = |level, staleness| {
            let (applied, served_by) = (LogIndex(9), NodeId(1));
            Freshness { level, staleness, applied, served_by, unconfirmed: None }
        };
        let level = |here: Freshness, wanted, seen| {
            here.satisfy(wanted, LogIndex(seen)).map(|fresh| fresh.level)
        };
        let (sole, known, unknown) = (
            here(Linearizable, Some(Duration::ZERO)),
            here(Stale, Some(SECOND)),
            here(Stale, None),
        );
        // Columns: local state, requested level, last seen entry, achieved level.
        let table = [
            (sole, Stale, 0, Some(Linearizable)),
            (sole, Linearizable, u64::MAX, Some(Linearizable)),
            (known, Stale, u64::MAX, Some(Stale)),
            (known, Bounded(SECOND), 0, Some(Bounded(SECOND))),
            (known, Bounded(SECOND / 2), 0, None),
            (known, Session, 9, Some(Session)),
            (known, Session, 10, None),
            (known, Linearizable, 0, None),
            (unknown, Bounded(BOUND_MAX), 0, None),
            (unknown, Session, 0, Some(Session)),
        ];
        for (here, wanted, seen, reached) in table {
            assert_eq!(level(here, wanted, seen), reached, "{here:?} {wanted} {seen}");
        }
    }
}
