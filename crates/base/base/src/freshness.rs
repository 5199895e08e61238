//! Consistency levels of reads, and the freshness of replies.

use crate::{LogIndex, NodeId};
use core::{fmt, str::FromStr, time::Duration};

/// Maximum duration in `bounded(…)`. Readers that accept older data should request `stale`.
pub const BOUND_MAX: Duration = Duration::from_secs(3_600);

/// Consistency level requested by a reader, from fastest to strictest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consistency {
    /// The local state of this node, however old.
    Stale,
    /// A state at most this old.
    Bounded(Duration),
    /// A state that includes everything this connection has read or written.
    Session,
    /// The latest committed state at some moment during the request.
    Linearizable,
}

/// Freshness of the state from which a request was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Freshness {
    /// Achieved level; may be lower than requested.
    pub level: Consistency,
    /// Maximum lag behind the newest write. Zero if linearizable, `None` if unknown.
    pub staleness: Option<Duration>,
    /// Last log entry applied to the state that was read.
    pub applied: LogIndex,
    /// Node whose state was read.
    pub served_by: NodeId,
}

impl Freshness {
    /// Returns this freshness with the level that it achieves, or `None` if it does not satisfy `wanted`. `seen` is the
    /// last log entry the reader knows.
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
        let bound = text.strip_prefix("bounded(").and_then(|rest| rest.strip_suffix(')'));
        let bound = bound.ok_or(())?;
        let (number, unit_ms) = match (bound.strip_suffix("ms"), bound.strip_suffix('s')) {
            (Some(number), _) => (number, 1),
            (None, Some(number)) => (number, 1_000),
            (None, None) => (bound, 1),
        };
        let ms = number.parse::<u64>().map_err(|_| ())?.checked_mul(unit_ms).ok_or(())?;
        let bound = Duration::from_millis(ms);
        if bound <= BOUND_MAX { Ok(Self::Bounded(bound)) } else { Err(()) }
    }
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
    fn freshness_satisfies_only_provable_levels() {
        let here = |level, staleness| {
            let (applied, served_by) = (LogIndex(9), NodeId(1));
            Freshness { level, staleness, applied, served_by }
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
