//! The variables and message fields of Multi-Paxos.

use super::{Message, Paxos};
use crate::{
    Field,
    FieldValue::{Node, Number},
    Variables,
    protocol::Protocol,
};

impl Paxos {
    pub(super) fn variables(&self) -> Variables {
        let own = vec![
            ("promisedBallot", Number(self.promised)),
            ("promisedTo", Node(self.promised_to)),
            ("leader", Node(self.leadership().leader)),
            ("lastSlot", Number(self.log.last())),
            ("acceptedThrough", Number(self.contiguous)),
            ("chosenThrough", Number(self.log.commit())),
        ];
        let followers = self.commander.iter().flat_map(|commander| &commander.followers);
        let followers = followers.map(|(id, follower)| {
            let next = ("nextSlot", Number(follower.window.sent() + 1));
            (*id, vec![next, ("acceptedThrough", Number(follower.contiguous))])
        });
        Variables { own, followers: followers.collect() }
    }
}

impl Message {
    pub(crate) fn fields(&self) -> Vec<Field> {
        let numbers = match self {
            Self::Prepare { ballot, first } => vec![("ballot", *ballot), ("firstSlot", *first)],
            Self::Promise(it) => {
                vec![("ballot", it.ballot), ("firstSlot", it.first), ("chosenThrough", it.chosen)]
            }
            Self::Accept(it) => {
                vec![("ballot", it.ballot), ("firstSlot", it.first), ("chosenThrough", it.chosen)]
            }
            Self::Accepted(it) => vec![
                ("ballot", it.ballot),
                ("firstSlot", it.first),
                ("count", it.count),
                ("acceptedThrough", it.contiguous),
            ],
            Self::Preempted { promised } => vec![("promisedBallot", *promised)],
            Self::Chosen { ballot, through } => {
                vec![("ballot", *ballot), ("chosenThrough", *through)]
            }
            Self::Snapshot { ballot, .. } | Self::TakeOver { ballot } => vec![("ballot", *ballot)],
            Self::PreVote { first } => vec![("firstSlot", *first)],
            Self::PreVoteOk { promised, chosen } => {
                vec![("promisedBallot", *promised), ("chosenThrough", *chosen)]
            }
            Self::Heartbeat(it) => vec![("ballot", it.ballot), ("chosenThrough", it.chosen)],
            Self::HeartbeatReply { ballot, contiguous, .. } => {
                vec![("ballot", *ballot), ("acceptedThrough", *contiguous)]
            }
            Self::ReadIndex { .. } => Vec::new(),
            Self::ReadIndexReply { index, .. } => vec![("readIndex", *index)],
        };
        numbers.into_iter().map(|(name, number)| (name, Number(number))).collect()
    }
}
