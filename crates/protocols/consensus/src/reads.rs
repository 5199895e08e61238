//! Linearizable reads (ReadIndex). One round of heartbeats confirms all reads that waited when it
//! started.
//!
//! A read that arrives during a round must wait for the next round, because entries may have been
//! committed since the running round took its read index. If a round is overdue, the next round
//! starts without waiting for it. So even on a slow network, a read takes one round trip, not two.

use crate::replica::Leadership;
use base::{Duration, Instant, NodeId, RequestId};
use std::collections::VecDeque;

/// Maximum number of waiting reads. Further ones fail at once.
pub const READS_WAITING_MAX: usize = 65_536;

/// Maximum number of concurrent rounds. At the limit, reads wait for one of them to end.
const ROUNDS_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
struct Read {
    id: RequestId,
    deadline: Instant,
}

/// Names a round among all rounds of all nodes and their restarts.
pub(crate) type RoundName = [u8; 24];

#[derive(Clone, Debug)]
struct Round {
    name: RoundName,
    reads: VecDeque<Read>,
    /// Leader and term at the start of the round. The round is void once either changes.
    leadership: Leadership,
    /// Time at which the round is overdue. Then it is repeated, or the next round starts.
    retry_at: Instant,
}

#[derive(Clone, Debug)]
pub(crate) struct Reads {
    /// Part of every round's name. It differs after each restart, so that a reply to a round of an
    /// earlier process cannot confirm a new read.
    generation: u64,
    node: NodeId,
    counter: u64,
    waiting: VecDeque<Read>,
    /// Rounds in progress, oldest first. All have the same leader and term. Confirming a round also
    /// confirms the earlier ones.
    rounds: VecDeque<Round>,
}

impl Reads {
    pub(crate) fn new(node: NodeId, generation: u64) -> Self {
        Self { generation, node, counter: 0, waiting: VecDeque::new(), rounds: VecDeque::new() }
    }

    /// Queues a read. Returns false if too many are waiting.
    pub(crate) fn add(&mut self, id: RequestId, deadline: Instant) -> bool {
        if self.waiting.len() >= READS_WAITING_MAX {
            return false;
        }
        self.waiting.push_back(Read { id, deadline });
        true
    }

    /// Starts a new round, or repeats the newest round if it is overdue. Returns the round's name,
    /// or `None` if nothing is due.
    ///
    /// A repeated round keeps its name, because a late answer to the first request is equally
    /// valid. So a leader must not identify its heartbeats by this name.
    pub(crate) fn start(
        &mut self,
        now: Instant,
        leadership: Leadership,
        retry: Duration,
    ) -> Option<RoundName> {
        if self.rounds.back().is_some_and(|round| round.leadership != leadership) {
            self.give_up_rounds();
        }
        let is_full = self.rounds.len() >= ROUNDS_MAX;
        let newest = self.rounds.back_mut();
        if newest.as_ref().is_some_and(|round| round.retry_at > now) {
            return None;
        }
        if let Some(round) = newest.filter(|_| is_full || self.waiting.is_empty()) {
            round.retry_at = now.after(retry);
            return Some(round.name);
        }
        if self.waiting.is_empty() {
            return None;
        }
        self.counter += 1;
        let name = [self.generation, self.node.0, self.counter].map(u64::to_le_bytes).concat();
        let name = name.try_into().expect("three numbers of eight bytes");
        let reads = std::mem::take(&mut self.waiting);
        let retry_at = now.after(retry);
        self.rounds.push_back(Round { name, reads, leadership, retry_at });
        Some(name)
    }

    /// Abandons all rounds after a change of leader or term. Their reads move to the front of the
    /// waiting queue.
    pub(crate) fn give_up_rounds(&mut self) {
        while let Some(mut round) = self.rounds.pop_back() {
            round.reads.append(&mut self.waiting);
            self.waiting = round.reads;
        }
    }

    /// Ends a round and all earlier ones. Returns their reads, or none if the round is unknown.
    pub(crate) fn confirmed(&mut self, name: &[u8]) -> Vec<RequestId> {
        let Some(last) = self.rounds.iter().position(|round| round.name == name) else {
            return Vec::new();
        };
        let rounds = self.rounds.drain(..=last);
        rounds.flat_map(|round| round.reads).map(|read| read.id).collect()
    }

    /// Removes the reads whose deadline has passed.
    pub(crate) fn expired(&mut self, now: Instant) -> Vec<RequestId> {
        self.drain_if(|read| read.deadline <= now)
    }

    /// Removes all reads, because there is no leader.
    pub(crate) fn drain_all(&mut self) -> Vec<RequestId> {
        self.drain_if(|_| true)
    }

    fn drain_if(&mut self, over: impl Fn(&Read) -> bool) -> Vec<RequestId> {
        let mut taken = Vec::new();
        let mut sift = |reads: &mut VecDeque<Read>| {
            reads.retain(|read| {
                let over = over(read);
                if over {
                    taken.push(read.id);
                }
                !over
            });
        };
        for round in &mut self.rounds {
            sift(&mut round.reads);
        }
        sift(&mut self.waiting);
        self.rounds.retain(|round| !round.reads.is_empty());
        taken
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let reads = self.rounds.iter().map(|round| &round.reads).chain([&self.waiting]);
        // Deadlines increase along each queue, so the first one is the earliest.
        let first = reads.filter_map(|reads| reads.front().map(|read| read.deadline)).min();
        first.into_iter().chain(self.rounds.back().map(|round| round.retry_at)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const LEADERSHIP: Leadership = Leadership { leader: Some(NodeId(1)), term: 1 };

    fn started(generation: u64, id: u64) -> (Reads, RoundName) {
        let mut reads = Reads::new(NodeId(1), generation);
        assert!(reads.add(RequestId(id), Instant::START.after(HOUR)));
        let name = reads.start(Instant::START, LEADERSHIP, HOUR).unwrap();
        (reads, name)
    }

    #[test]
    fn answer_from_before_restart_confirms_no_read() {
        let (_, old) = started(1, 1);
        let (mut reads, new) = started(2, 2);
        assert_eq!(reads.confirmed(&old), [], "its index is from before the restart");
        assert_eq!(reads.confirmed(&new), [RequestId(2)]);
        assert_eq!(reads.confirmed(&new), [], "once");
    }

    #[test]
    fn leader_change_restarts_read_round_with_new_name() {
        let (mut reads, old) = started(1, 1);
        let later = Leadership { leader: Some(NodeId(2)), term: 2 };
        let new = reads.start(Instant::START, later, HOUR).unwrap();
        assert_ne!(old, new);
        assert_eq!(reads.confirmed(&old), [], "an answer of the old leader may be too old");
        assert_eq!(reads.confirmed(&new), [RequestId(1)]);
    }

    #[test]
    fn repeated_read_round_accepts_first_answer() {
        let mut reads = Reads::new(NodeId(1), 1);
        assert!(reads.add(RequestId(1), Instant::START.after(HOUR)));
        let retry = Duration::from_millis(100);
        let name = reads.start(Instant::START, LEADERSHIP, retry).unwrap();
        assert_eq!(reads.start(Instant::START.after(retry / 2), LEADERSHIP, retry), None);
        let again = reads.start(Instant::START.after(retry), LEADERSHIP, retry).unwrap();
        assert_eq!(name, again);
        assert_eq!(reads.confirmed(&name), [RequestId(1)]);
    }

    #[test]
    fn reads_during_late_round_start_new_round() {
        let retry = Duration::from_millis(100);
        let late = |n: u32| Instant::START.after(retry * n);
        let mut reads = Reads::new(NodeId(1), 1);
        let mut names = Vec::new();
        for n in 0..4 {
            assert!(reads.add(RequestId(n.into()), Instant::START.after(HOUR)));
            if n > 0 {
                assert_eq!(
                    reads.start(late(n - 1), LEADERSHIP, retry),
                    None,
                    "the newest is not late"
                );
            }
            names.extend(reads.start(late(n), LEADERSHIP, retry));
        }
        assert_eq!(reads.confirmed(&names[0]), [RequestId(0)], "the others came after it began");
        assert_eq!(
            reads.confirmed(&names[2]),
            [RequestId(1), RequestId(2)],
            "a later index serves"
        );
        assert_eq!(reads.confirmed(&names[1]), []);
        let later = Leadership { leader: Some(NodeId(2)), term: 2 };
        assert!(reads.add(RequestId(4), Instant::START.after(HOUR)));
        let new = reads.start(late(3), later, retry).unwrap();
        assert_eq!(reads.confirmed(&names[3]), [], "of the old leader");
        assert_eq!(reads.confirmed(&new), [RequestId(3), RequestId(4)]);
    }

    #[test]
    fn read_round_limit_repeats_newest_round() {
        let retry = Duration::from_millis(100);
        let mut reads = Reads::new(NodeId(1), 1);
        let mut names = Vec::new();
        for n in 0..=ROUNDS_MAX as u32 {
            assert!(reads.add(RequestId(n.into()), Instant::START.after(HOUR)));
            names.extend(reads.start(Instant::START.after(retry * n), LEADERSHIP, retry));
        }
        assert_eq!(names[ROUNDS_MAX], names[ROUNDS_MAX - 1]);
        assert_eq!(reads.confirmed(&names[ROUNDS_MAX]).len(), ROUNDS_MAX);
    }

    #[test]
    fn reads_expire_at_deadline_in_any_queue() {
        let (mut reads, name) = started(1, 1);
        let soon = Instant::START.after(Duration::from_secs(1));
        assert!(reads.add(RequestId(2), soon));
        assert_eq!(reads.deadline(), Some(soon));
        assert_eq!(reads.expired(soon), [RequestId(2)]);
        assert_eq!(reads.expired(Instant::START.after(HOUR)), [RequestId(1)]);
        assert_eq!(reads.confirmed(&name), []);
        assert_eq!(reads.deadline(), None);
    }

    #[test]
    fn reads_above_limit_fail_at_once() {
        let mut reads = Reads::new(NodeId(1), 1);
        for n in 0..READS_WAITING_MAX as u64 {
            assert!(reads.add(RequestId(n), Instant::START));
        }
        assert!(!reads.add(RequestId(0), Instant::START));
    }
}
