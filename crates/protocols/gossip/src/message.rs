//! Messages between nodes. Each may be lost, duplicated, delayed or reordered.

use crate::{
    Address, Error, Generation, Incarnation, Member, NUMBER_MAX, RecordVersion, State, wire::list,
};
use alloc::vec::Vec;
use base::NodeId;
use serde::{Deserialize, Serialize};

/// Maximum number of listed members, excluding this node. Above it, members that are down or left
/// are removed, oldest first. If there are none, new members are rejected and counted.
pub const MEMBERS_LEN_MAX: usize = 4096;
/// Maximum number of updates in one message.
pub const UPDATES_LEN_MAX: usize = 256;
/// Maximum number of accusers in one suspicion: the first one and those that confirm it.
pub const CONFIRMERS_LEN_MAX: usize = 8;
/// Maximum number of buckets in a digest. The number is a power of two.
pub const BUCKETS_LEN_MAX: usize = 256;

/// Sequence number that pairs an ack with its probe. Each node counts its own probes; the number
/// may wrap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Seq(pub u32);

/// One message between two nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Number of the sender's cluster.
    pub cluster: u32,
    /// Id of the sender. If the transport has authenticated the sender, both ids must match.
    pub from: NodeId,
    /// Purpose of the message.
    pub body: Body,
    /// Piggybacked updates. Losing them is harmless, because other nodes send them too, and
    /// exchanges repair any remaining gap.
    #[serde(deserialize_with = "list::<_, _, UPDATES_LEN_MAX>")]
    pub updates: Vec<Update>,
}

/// Purpose of a message, with its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// Requests an ack. Sent by the prober or by a helper to the target. If lost, other members
    /// probe the target.
    Probe {
        /// Number to repeat in the ack.
        seq: Seq,
        /// The intended node. Another node that now has this address must not answer.
        target: NodeId,
    },
    /// Reply of the target to the prober, possibly forwarded by a helper. If lost, same as a lost
    /// probe. Late or duplicate acks are ignored.
    Ack {
        /// Number of the probe.
        seq: Seq,
    },
    /// Asks a helper to probe the target. If lost, the other helpers still probe it, and the
    /// missing nack lowers the prober's own health.
    IndirectProbe {
        /// Number to repeat in the ack or nack.
        seq: Seq,
        /// The node to probe.
        target: NodeId,
        /// Address of the target, because the helper may not list it.
        address: Address,
    },
    /// Reply of a helper that got no ack from the target. It shows the prober that its own network
    /// works. If lost, the prober considers itself less healthy than it is.
    Nack {
        /// Number of the indirect probe.
        seq: Seq,
    },
    /// Carries updates only.
    Gossip,
    /// Starts an exchange with hashes of the sender's view. If lost, the next exchange is with
    /// another member.
    Digest(Digest),
    /// Reply to a digest that differs. If lost, the next exchange repeats it.
    Summary(Summary),
    /// Members that the receiver lacks. If lost, the next exchange finds the difference again.
    Delta(Delta),
}

/// Hashes of a node's present members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// The sender's member record, so that a receiver that does not list the sender can add it.
    pub member: Member,
    /// Number of present members, including the sender.
    pub present: u32,
    /// Salt of the hashes, so that a collision in one exchange does not repeat in the next.
    pub salt: u32,
    /// One hash per bucket. The member's id selects the bucket.
    #[serde(deserialize_with = "list::<_, _, BUCKETS_LEN_MAX>")]
    pub buckets: Vec<u32>,
}

/// Versions of a node's members in the buckets that differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// Number of buckets in the digest.
    pub buckets: u16,
    /// The buckets that differ.
    #[serde(deserialize_with = "list::<_, _, BUCKETS_LEN_MAX>")]
    pub differing: Vec<Bucket>,
}

/// Members of one bucket, as known to the sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bucket {
    /// Index of the bucket.
    pub index: u16,
    /// Members in the bucket, including those that are down or left.
    #[serde(deserialize_with = "list::<_, _, MEMBERS_LEN_MAX>")]
    pub entries: Vec<Entry>,
}

/// Version of one member, as known to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Id of the member.
    pub node: NodeId,
    /// Generation of the member.
    pub generation: Generation,
    /// Incarnation of the member.
    pub incarnation: Incarnation,
    /// Version of the member's record.
    pub version: RecordVersion,
    /// State of the member. `Suspect` is reported as `Alive` here, because suspicions spread as
    /// updates.
    pub state: State,
}

impl Entry {
    pub(crate) fn of(member: &Member) -> Self {
        Self {
            node: member.node(),
            generation: member.generation(),
            incarnation: member.incarnation,
            version: member.record.version,
            state: if member.state.is_present() { State::Alive } else { member.state },
        }
    }

    /// Whether any part of this entry is newer than in `other`, an entry of the same member.
    pub(crate) fn is_news_to(&self, other: &Self) -> bool {
        let same_generation = self.generation == other.generation;
        let state_order = |entry: &Self| (entry.incarnation, entry.state);
        self.generation > other.generation
            || (same_generation
                && (self.version > other.version || state_order(self) > state_order(other)))
    }
}

/// Members that the receiver lacks, and ids that the sender lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delta {
    /// Members that the receiver lacks, or knows in an older state.
    #[serde(deserialize_with = "list::<_, _, MEMBERS_LEN_MAX>")]
    pub members: Vec<Member>,
    /// Ids of members that the sender requests.
    #[serde(deserialize_with = "list::<_, _, MEMBERS_LEN_MAX>")]
    pub wants: Vec<NodeId>,
    /// Requests all members of the receiver: the first half of [`crate::Exchange::Full`].
    pub wants_all: bool,
}

/// A change of one member, spread through the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Update {
    /// The current record of a member that is new, or has changed, returned or left.
    Member(Member),
    /// A node suspects the member. The member may still refute this.
    Suspect {
        /// Id of the suspect.
        node: NodeId,
        /// Suspected generation of the member.
        generation: Generation,
        /// Suspected incarnation of the member.
        incarnation: Incarnation,
        /// The accuser and its confirmers; at least one.
        #[serde(deserialize_with = "list::<_, _, CONFIRMERS_LEN_MAX>")]
        by: Vec<NodeId>,
    },
    /// The member did not refute in time.
    Down {
        /// Id of the member.
        node: NodeId,
        /// Generation of the member.
        generation: Generation,
        /// Incarnation that is down.
        incarnation: Incarnation,
    },
}

impl Message {
    /// Validates every part of the message.
    ///
    /// # Errors
    /// [`Error::Message`], or the error of an invalid record.
    pub fn check(&self) -> Result<(), Error> {
        let wrong = |why| Err(Error::Message { from: self.from, why });
        if self.from.0 == 0 {
            return wrong("node id 0 is reserved");
        }
        if self.updates.len() > UPDATES_LEN_MAX {
            return wrong("more than 256 updates");
        }
        for update in &self.updates {
            update.check(self.from)?;
        }
        match &self.body {
            Body::Probe { .. }
            | Body::Ack { .. }
            | Body::IndirectProbe { .. }
            | Body::Nack { .. }
            | Body::Gossip => Ok(()),
            Body::Digest(digest) => {
                digest.member.check()?;
                if digest.member.node() != self.from {
                    return wrong("the digest describes another node");
                }
                if digest.member.state != State::Alive {
                    return wrong("the sender of a digest must be alive");
                }
                check_buckets(self.from, digest.buckets.len())
            }
            Body::Summary(summary) => {
                let count = usize::from(summary.buckets);
                check_buckets(self.from, count)?;
                if summary.differing.iter().any(|bucket| usize::from(bucket.index) >= count) {
                    return wrong("a bucket index is out of range");
                }
                Ok(())
            }
            Body::Delta(delta) => {
                if delta.members.len() > MEMBERS_LEN_MAX || delta.wants.len() > MEMBERS_LEN_MAX {
                    return wrong("more than 4096 members");
                }
                delta.members.iter().try_for_each(Member::check)
            }
        }
    }
}

fn check_buckets(from: NodeId, count: usize) -> Result<(), Error> {
    if count.is_power_of_two() && count <= BUCKETS_LEN_MAX {
        return Ok(());
    }
    Err(Error::Message { from, why: "the number of buckets must be a power of two up to 256" })
}

impl Update {
    /// Member that the update is about.
    #[must_use]
    pub fn node(&self) -> NodeId {
        match self {
            Self::Member(member) => member.node(),
            Self::Suspect { node, .. } | Self::Down { node, .. } => *node,
        }
    }

    fn check(&self, from: NodeId) -> Result<(), Error> {
        let wrong = |why| Err(Error::Message { from, why });
        match self {
            Self::Member(member) => member.check(),
            Self::Suspect { incarnation, generation, by, node: _ } => {
                if by.is_empty() || by.len() > CONFIRMERS_LEN_MAX {
                    return wrong("a suspicion must have between one and eight accusers");
                }
                check_numbers(from, *generation, *incarnation)
            }
            Self::Down { incarnation, generation, node: _ } => {
                check_numbers(from, *generation, *incarnation)
            }
        }
    }
}

fn check_numbers(
    from: NodeId,
    generation: Generation,
    incarnation: Incarnation,
) -> Result<(), Error> {
    if generation.0 > NUMBER_MAX || incarnation.0 > NUMBER_MAX {
        return Err(Error::Message { from, why: "a number of an update is out of range" });
    }
    Ok(())
}
