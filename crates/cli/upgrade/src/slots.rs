//! Compares two logs of Multi-Paxos. An acceptor takes slots in any order, so the end of its
//! unbroken log does not cover all that it has acknowledged.

use crate::{Error, stored::StoredNode};
use base::{Engine, LogIndex, MemberChange};
use node::consensus::{Data, Members};
use serde::Deserialize;
use std::collections::BTreeMap;

/// Both are 0 in an empty slot.
#[derive(Clone, Copy, Deserialize)]
struct Ballots {
    /// Ballot in which the value was first proposed. With the slot, it identifies the value.
    origin: u64,
    accepted: u64,
}

#[derive(Deserialize)]
#[expect(dead_code, reason = "it is only skipped")]
enum Content {
    Data(Data),
    Members(Vec<MemberChange>),
}

/// The format byte, the snapshot, and the slots that were kept after it.
type SnapshotRecord = (u8, (u64, Ballots, Members), Vec<(Ballots, Content)>);

/// The first slot of `own` that may have been acknowledged, and that a conversion from `source`
/// would lose.
pub(crate) fn first_lost(
    own: &StoredNode<'_>,
    source: &StoredNode<'_>,
) -> Result<Option<LogIndex>, Error> {
    let (of_source, end) = (slots(source)?, &source.summary);
    let is_kept = |slot: u64, value: Ballots| {
        if slot > end.last.0 {
            // By the origin rule, a value has no effect after one of a newer leader.
            return value.origin < end.last_term.0;
        }
        // A higher ballot has the same value, if that was chosen.
        let covers = |it: &Ballots| it.origin == value.origin || it.accepted >= value.accepted;
        slot <= end.commit.0 || of_source.get(&slot).is_some_and(covers)
    };
    let lost = slots(own)?.into_iter().find(|(slot, value)| !is_kept(*slot, *value));
    Ok(lost.map(|(slot, _)| LogIndex(slot)))
}

/// Empty for the other engines.
fn slots(node: &StoredNode<'_>) -> Result<BTreeMap<u64, Ballots>, Error> {
    if node.summary.engine != Engine::Paxos {
        return Ok(BTreeMap::new());
    }
    let unreadable = |why: postcard::Error| Error::unreadable(node.path(), why);
    if let (Some(record), []) = (&node.log.snapshot, &node.log.entries[..]) {
        let (_, (start, ..), kept): SnapshotRecord =
            postcard::from_bytes(record).map_err(unreadable)?;
        return Ok((start + 1..).zip(kept.into_iter().map(|(ballots, _)| ballots)).collect());
    }
    let mut slots = BTreeMap::new();
    for (_, record) in &node.log.entries {
        let ((_, slot, ballots), _content) =
            postcard::take_from_bytes::<(u8, u64, Ballots)>(record).map_err(unreadable)?;
        slots.insert(slot, ballots);
    }
    Ok(slots)
}
