//! Checks the evidence for a read, whatever the engine and the value that it returns.
//!
//! A node may confirm a read only after news from a majority that was sent after the read began.
//! Without that, it cannot know that no other leader has committed something. A wrong *value* also
//! needs such a leader, and a write at the right moment, so it shows far less often.

use crate::Members;
use base::{NodeId, RequestId};
use std::collections::BTreeMap;

/// A vector clock (Mattern, 1989): for each node, the time of its latest message that is known,
/// directly or through other nodes.
#[derive(Clone, Debug, Default)]
pub struct News(BTreeMap<u64, u64>);

#[derive(Default)]
pub struct Evidence {
    /// Counts the reads, which orders them exactly with the messages.
    time: u64,
    known: BTreeMap<u64, News>,
    /// The time at which each read began.
    reads: BTreeMap<RequestId, u64>,
    /// The members that any leader has had, each with the last time at which one had them.
    electorates: Vec<(Members, u64)>,
}

impl Evidence {
    pub fn begin_read(&mut self, read: RequestId) {
        self.time += 1;
        self.reads.insert(read, self.time);
    }

    /// The news that a message of this node carries.
    pub fn send(&mut self, from: u64) -> News {
        let known = self.known.entry(from).or_default();
        known.0.insert(from, self.time);
        known.clone()
    }

    pub fn receive(&mut self, to: u64, news: &News) {
        let known = self.known.entry(to).or_default();
        for (node, time) in &news.0 {
            let latest = known.0.entry(*node).or_default();
            *latest = (*latest).max(*time);
        }
    }

    pub fn leads_with(&mut self, members: &Members) {
        match self.electorates.iter_mut().find(|(known, _)| known == members) {
            Some((_, last)) => *last = self.time,
            None => self.electorates.push((members.clone(), self.time)),
        }
    }

    /// Asserts that a node has heard from a majority since the read began. The voters may be those
    /// of any leader in that time.
    pub fn assert_confirms(&self, node: u64, read: RequestId) {
        let Some(&began) = self.reads.get(&read) else { return };
        let known = self.known.get(&node).cloned().unwrap_or_default();
        let is_witness = |NodeId(voter)| voter == node || known.0.get(&voter) >= Some(&began);
        let mut electorates = self.electorates.iter().filter(|(_, last)| *last >= began);
        assert!(
            electorates.any(|(members, _)| members.is_majority(is_witness)),
            "read without evidence: n{node} confirms {read} of time {began} with {known:?}"
        );
    }
}

#[test]
#[should_panic(expected = "read without evidence")]
fn reply_from_before_the_read_is_no_evidence() {
    let mut evidence = Evidence::default();
    let members = Members::of_voters([1, 2, 3].map(NodeId).to_vec());
    let reply = evidence.send(2);
    evidence.begin_read(RequestId(1));
    evidence.receive(1, &reply);
    evidence.leads_with(&members);
    evidence.assert_confirms(1, RequestId(1));
}
