//! The messages of Multi-Paxos. The order of variants and fields is the wire format.

use super::{Ballot, Ballots, PValue, Slot};
use crate::{
    codec::NUMBER_MAX,
    log::{Snapshot, Stamp},
    reads::RoundName,
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Phase 1a, for all slots from `first` on. If it is lost, the scout times out.
    Prepare {
        ballot: Ballot,
        first: Slot,
    },
    /// Phase 1b.
    Promise(Promise),
    /// Phase 2a.
    Accept(Accept),
    /// Phase 2b.
    Accepted(Accepted),
    /// Refuses a message of a lower ballot.
    Preempted {
        promised: Ballot,
    },
    /// All slots up to `through` are chosen. If it is lost, the next heartbeat has the same news.
    Chosen {
        ballot: Ballot,
        through: Slot,
    },
    /// The state up to a chosen slot, from a node that has promised `ballot`. The rows are sent
    /// separately.
    Snapshot {
        ballot: Ballot,
        snapshot: Box<Snapshot<Ballots>>,
    },
    /// Asks whether the receiver lacks a leader, too, and can report the slots from `first` on.
    PreVote {
        first: Slot,
    },
    /// `chosen` is the end of the sender's chosen prefix.
    PreVoteOk {
        promised: Ballot,
        chosen: Slot,
    },
    /// The leader of `ballot` tells the receiver to start phase 1 at once.
    TakeOver {
        ballot: Ballot,
    },
    Heartbeat(Heartbeat),
    /// `contiguous` is as in [`Accepted`], but need not be durable.
    HeartbeatReply {
        ballot: Ballot,
        number: u64,
        contiguous: Slot,
    },
    /// Request for a read index. If it is lost, the sender repeats it.
    ReadIndex {
        name: RoundName,
    },
    ReadIndexReply {
        name: RoundName,
        index: Slot,
    },
}

/// One page of a promise. The scout requests the next page with another `Prepare`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Promise {
    pub(crate) ballot: Ballot,
    /// End of the acceptor's chosen prefix.
    pub(crate) chosen: Slot,
    pub(crate) first: Slot,
    /// The acceptor's slots from `first` on, including gaps.
    pub(crate) accepted: Vec<PValue>,
    pub(crate) is_last: bool,
}

/// Without values, the message is a *probe*: its answer shows whether earlier messages were lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Accept {
    pub(crate) ballot: Ballot,
    /// End of the leader's chosen prefix.
    pub(crate) chosen: Slot,
    pub(crate) first: Slot,
    pub(crate) values: Vec<PValue>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Accepted {
    pub(crate) ballot: Ballot,
    /// The acceptor has accepted `count` slots from `first` on.
    pub(crate) first: Slot,
    pub(crate) count: u64,
    /// The acceptor has every slot up to this one, as chosen or as accepted in this ballot.
    pub(crate) contiguous: Slot,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    pub(crate) ballot: Ballot,
    pub(crate) number: u64,
    /// End of the leader's chosen prefix.
    pub(crate) chosen: Slot,
    /// The receiver has acknowledged that its log on disk reaches this slot.
    pub(crate) acknowledged: Slot,
    /// Whether the sender has finished its recovery, and so takes proposals.
    pub(crate) is_serving: bool,
}

impl Message {
    pub(crate) fn entries(&self) -> &[PValue] {
        match self {
            Self::Promise(promise) => &promise.accepted,
            Self::Accept(accept) => &accept.values,
            _ => &[],
        }
    }

    /// A probe must travel behind the values that it checks.
    pub(crate) fn is_bulk(&self) -> bool {
        matches!(self, Self::Accept(_)) || !self.entries().is_empty()
    }

    pub(crate) fn snapshot_index(&self) -> Option<u64> {
        if let Self::Snapshot { snapshot, .. } = self { Some(snapshot.index) } else { None }
    }

    /// Validates the parts that do not depend on the state of the receiver.
    pub(super) fn check(&self) -> Result<(), &'static str> {
        let (ballot, first, others) = match *self {
            Self::Prepare { ballot, first } => (ballot, first, 0),
            Self::Promise(Promise { ballot, first, chosen, .. })
            | Self::Accept(Accept { ballot, first, chosen, .. }) => (ballot, first, chosen),
            Self::Accepted(it) => (it.ballot, it.first, it.count.max(it.contiguous)),
            Self::Heartbeat(it) => (it.ballot, 1, it.chosen.max(it.acknowledged)),
            Self::Chosen { ballot, through: slot }
            | Self::HeartbeatReply { ballot, contiguous: slot, .. } => (ballot, 1, slot),
            Self::Preempted { promised: ballot }
            | Self::Snapshot { ballot, .. }
            | Self::TakeOver { ballot } => (ballot, 1, 0),
            Self::PreVote { first } => (1, first, 0),
            Self::PreVoteOk { promised, chosen } => (1, 1, promised.max(chosen)),
            Self::ReadIndexReply { index, .. } => (1, 1, index),
            Self::ReadIndex { .. } => (1, 1, 0),
        };
        if ballot.min(first) == 0 || ballot.max(first).max(others) > NUMBER_MAX {
            return Err("a ballot or slot is out of range");
        }
        if !self.entries().iter().all(|value| value.stamp.is_possible(ballot)) {
            return Err("a value is newer than the ballot");
        }
        match self {
            Self::Promise(page) if page.accepted.is_empty() && !page.is_last => {
                Err("a page of the promise is empty")
            }
            Self::Snapshot { snapshot, .. } => snapshot.check(ballot),
            _ => Ok(()),
        }
    }
}
