//! The leader that each machine followed, over time. It lets checkers require answers of the
//! healthy side of a fault.

use super::History;
use crate::{history::Event, world::NodeStatus};
use base::Instant;
use std::collections::BTreeMap;

/// The statuses of each machine, in order of time.
#[derive(Default)]
pub(crate) struct Leaderships(BTreeMap<usize, Vec<(Instant, NodeStatus)>>);

impl Leaderships {
    pub(crate) fn read(history: &History) -> Self {
        let mut statuses: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (at, event) in history {
            if let Event::StatusChanged { machine, status } = event {
                statuses.entry(*machine).or_default().push((*at, status.clone()));
            }
        }
        Self(statuses)
    }

    /// Whether `machine` and a majority of the voters followed one leader for the whole `period`. A
    /// follower counts only if it had links to and from the leader, and `is_sound` holds for their
    /// two machines.
    pub(crate) fn has_quorum(
        &self,
        machine: usize,
        period: (Instant, Instant),
        is_sound: impl Fn(usize, usize) -> bool,
    ) -> bool {
        let steady: BTreeMap<usize, NodeStatus> =
            self.0.keys().filter_map(|it| Some((*it, self.steady_status(*it, period)?))).collect();
        let Some(own) = steady.get(&machine) else { return false };
        let Some((leader_machine, leader)) =
            steady.iter().find(|(_, it)| Some(it.node) == own.leader && it.leader == own.leader)
        else {
            return false;
        };
        let follows = |machine: usize, status: &NodeStatus| {
            let is_linked = status.node == leader.node
                || status.links.contains(&leader.node) && leader.links.contains(&status.node);
            status.leader == leader.leader && is_linked && is_sound(machine, *leader_machine)
        };
        let voters = steady.iter().filter(|(_, status)| leader.voters.contains(&status.node));
        let votes = voters.filter(|(machine, status)| follows(**machine, status)).count();
        follows(machine, own) && votes * 2 > leader.voters.len()
    }

    /// The status of a machine, with the links that lasted for the whole period. `None` if anything
    /// else changed.
    fn steady_status(&self, machine: usize, (from, to): (Instant, Instant)) -> Option<NodeStatus> {
        let statuses = &self.0[&machine];
        let first = statuses.iter().rposition(|(at, _)| *at <= from)?;
        let mut steady = statuses[first].1.clone();
        for (_, status) in statuses[first..].iter().take_while(|(at, _)| *at <= to) {
            steady.links.retain(|peer| status.links.contains(peer));
            if steady != (NodeStatus { links: steady.links.clone(), ..status.clone() }) {
                return None;
            }
        }
        Some(steady)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{TimedEvent, at};

    fn follows(second: u64, machine: usize, leader: Option<u64>) -> TimedEvent {
        let (node, voters, links) = (machine as u64, vec![0, 1, 2], vec![0, 1, 2]);
        let status = NodeStatus { node, term: 1, leader, cluster: None, voters, links };
        (at(second), Event::StatusChanged { machine, status })
    }

    #[test]
    fn quorum_needs_a_steady_and_sound_majority() {
        let mut history: Vec<_> = (0..3).map(|machine| follows(1, machine, Some(0))).collect();
        history.extend([follows(10, 2, None), follows(20, 1, None)]);
        let leaderships = Leaderships::read(&history);
        let until = |second, unsound| {
            [0, 1, 2].map(|it| leaderships.has_quorum(it, (at(2), at(second)), |a, _| a != unsound))
        };
        assert_eq!(until(5, 9), [true, true, true]);
        assert_eq!(until(5, 1), [true, false, true]);
        assert_eq!(until(15, 9), [true, true, false]);
        assert_eq!(until(15, 1), [false; 3]);
        assert_eq!(until(25, 9), [false; 3]);
    }
}
