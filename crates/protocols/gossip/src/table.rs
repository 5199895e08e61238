//! The member list and the probe order.

use crate::{MEMBERS_LEN_MAX, Member};
use alloc::{collections::BTreeMap, vec::Vec};
use base::{Duration, Instant, NodeId, Rng};

/// Entry of the member list.
#[derive(Debug)]
pub(crate) struct Listed {
    pub(crate) member: Member,
    /// Time of the latest state change.
    pub(crate) since: Instant,
    /// Smoothed round-trip time of the probes that the member has answered without a helper.
    pub(crate) round_trip: Option<Duration>,
}

/// The list of all other members. The present ones (alive or suspect) are also in `order`, the
/// probe order, which is shuffled after each round. Each member is probed once per round, so at
/// most `2n − 1` intervals pass between two of its probes. Choosing targets at random would give no
/// such bound.
#[derive(Debug, Default)]
pub(crate) struct MemberTable {
    listed: BTreeMap<NodeId, Listed>,
    order: Vec<NodeId>,
    next: usize,
}

impl MemberTable {
    pub(crate) fn get(&self, node: NodeId) -> Option<&Member> {
        self.listed.get(&node).map(|listed| &listed.member)
    }

    /// All members by id.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Listed> {
        self.listed.values()
    }

    /// Members that are alive or suspect, by id.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Member> {
        self.iter().map(|listed| &listed.member).filter(|member| member.state.is_present())
    }

    pub(crate) fn present_len(&self) -> usize {
        self.order.len()
    }

    /// Makes room for one member. If the list is full, removes the member that has been down or
    /// left for the longest time. `Err` if all members are present.
    pub(crate) fn make_room(&mut self) -> Result<Option<Member>, ()> {
        if self.listed.len() < MEMBERS_LEN_MAX {
            return Ok(None);
        }
        let away = self.iter().filter(|listed| !listed.member.state.is_present());
        let oldest = away.min_by_key(|listed| listed.since).map(|listed| listed.member.node());
        oldest.map(|node| self.forget(node)).ok_or(())
    }

    /// Stores a member. A new or returning one gets a random position in the current round.
    pub(crate) fn put(&mut self, now: Instant, member: Member, rng: &mut Rng) {
        let node = member.node();
        let state = member.state;
        let former = self.listed.get(&node);
        let was_present = former.is_some_and(|listed| listed.member.state.is_present());
        let since = former.filter(|f| f.member.state == state).map_or(now, |f| f.since);
        let round_trip = former.and_then(|former| former.round_trip);
        self.listed.insert(node, Listed { member, since, round_trip });
        if state.is_present() && !was_present {
            // Inserts the member at a random position among those not yet probed in this round (one
            // step of an inside-out Fisher-Yates shuffle).
            let left = (self.order.len() - self.next) as u64;
            let place = self.next + rng.below(left + 1) as usize;
            self.order.push(node);
            let last = self.order.len() - 1;
            self.order.swap(place, last);
        } else if !state.is_present() && was_present {
            self.take_from_order(node);
        }
    }

    /// Adds a measured round trip. The new value has a weight of one eighth, as in TCP (RFC 6298).
    pub(crate) fn add_round_trip(&mut self, node: NodeId, measured: Duration) {
        if let Some(listed) = self.listed.get_mut(&node) {
            let average = listed.round_trip.map_or(measured, |old| (old * 7 + measured) / 8);
            listed.round_trip = Some(average);
        }
    }

    /// Removes a member that is not present.
    pub(crate) fn forget(&mut self, node: NodeId) -> Option<Member> {
        let listed = self.listed.remove(&node)?;
        assert!(!listed.member.state.is_present(), "present members cannot be removed");
        Some(listed.member)
    }

    fn take_from_order(&mut self, node: NodeId) {
        let at = self.order.iter().position(|other| *other == node);
        let at = at.expect("present members are in the order");
        // Removes the member so that `order[..next]` still holds exactly the members that were
        // probed in this round.
        if at < self.next {
            self.next -= 1;
            self.order.swap(at, self.next);
            self.order.swap_remove(self.next);
        } else {
            self.order.swap_remove(at);
        }
    }

    /// Next member to probe.
    pub(crate) fn next_target(&mut self, rng: &mut Rng) -> Option<NodeId> {
        if self.next >= self.order.len() {
            self.next = 0;
            shuffle(&mut self.order, rng);
        }
        let target = self.order.get(self.next).copied()?;
        self.next += 1;
        Some(target)
    }

    /// Returns up to `count` different present members that match `filter`, at random.
    pub(crate) fn pick(
        &self,
        rng: &mut Rng,
        count: usize,
        filter: impl Fn(&Member) -> bool,
    ) -> Vec<NodeId> {
        let suits = |node: &NodeId| self.get(*node).is_some_and(&filter);
        let mut picked: Vec<NodeId> = Vec::new();
        // In a large cluster, a few random draws usually find enough members. If they do not, or
        // the cluster is small, all members are filtered and shuffled.
        if self.order.len() > 8 * count {
            for _ in 0..4 * count {
                let node = self.order[rng.below(self.order.len() as u64) as usize];
                if picked.len() < count && !picked.contains(&node) && suits(&node) {
                    picked.push(node);
                }
            }
        }
        if picked.len() < count {
            picked = self.order.iter().copied().filter(suits).collect();
            shuffle(&mut picked, rng);
            picked.truncate(count);
        }
        picked
    }

    /// Panics if the list and the probe order are inconsistent.
    pub(crate) fn check(&self) {
        assert!(self.listed.len() <= MEMBERS_LEN_MAX);
        assert!(self.next <= self.order.len());
        let mut order = self.order.clone();
        order.sort_unstable();
        assert!(order.into_iter().eq(self.present().map(Member::node)), "order = present members");
    }
}

/// Fisher-Yates shuffle of the nodes.
pub(crate) fn shuffle(nodes: &mut [NodeId], rng: &mut Rng) {
    for last in (1..nodes.len()).rev() {
        nodes.swap(last, rng.below(last as u64 + 1) as usize);
    }
}
