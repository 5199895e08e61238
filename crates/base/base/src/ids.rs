//! Newtypes for ids and counters, so that they cannot be confused.

use crate::HybridTime;
use core::{fmt, str::FromStr};
use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident, $prefix:literal) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
        )]
        pub struct $name(pub u64);

        impl $name {
            /// Returns the next number.
            #[must_use]
            pub const fn next(self) -> Self {
                Self(self.0 + 1)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }
    };
}

number!(
    /// A node, identified by its data directory, never by its address.
    NodeId, "n"
);
number!(
    /// Leadership period in the Raft log (Raft thesis §3.3).
    Term, "t"
);
number!(
    /// Position in the Raft log. The first entry is 1; 0 means "before the log".
    LogIndex, ""
);
number!(
    /// Log index of the latest change of a replicated value. It only grows.
    Revision, "r"
);
number!(
    /// Identifies a proposal of this node until its outcome is known.
    ProposalId, "p"
);
number!(
    /// Identifies a pending request of a session. Unique within its connection.
    RequestId, "q"
);

impl From<LogIndex> for Revision {
    fn from(index: LogIndex) -> Self {
        Self(index.0)
    }
}

/// Identifies a session or a UDP subscription. A connection has one session per edge.
///
/// The id contains the node and its start time, so it is unique in the cluster and never reused. It
/// is also the client id of a gRPC client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ConnectionId {
    /// The node that issued the id.
    pub node: NodeId,
    /// Hybrid time at which the node started; distinguishes its generations.
    pub boot: HybridTime,
    /// Sequence number within the generation.
    pub counter: u64,
}

impl fmt::Display for ConnectionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}-{}", self.node.0, self.boot.0, self.counter)
    }
}

impl FromStr for ConnectionId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.splitn(3, '-');
        let mut part = || parts.next().ok_or(());
        let node = NodeId(part()?.parse().map_err(|_| ())?);
        let boot = HybridTime(u64::from_str_radix(part()?, 16).map_err(|_| ())?);
        let counter = part()?.parse().map_err(|_| ())?;
        Ok(Self { node, boot, counter })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::string::ToString;

    #[test]
    fn connection_id_survives_text_round_trip() {
        let id = ConnectionId { node: NodeId(7), boot: HybridTime(0xabc0), counter: 12 };
        assert_eq!(id.to_string(), "7-abc0-12");
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!("7-abc0".parse::<ConnectionId>(), Err(()));
    }
}
