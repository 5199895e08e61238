//! Joining, reconnecting and leaving.

use crate::{
    Address, Error, Event, Gossip, Member, Participation, SEEDS_LEN_MAX, State, Timers,
    table::shuffle,
};
use alloc::vec::Vec;
use base::{Duration, Instant, NodeId, Now};

/// Maximum number of seeds contacted in one attempt.
const JOIN_FANOUT: usize = 3;

/// Seeds and the backoff for contacting them.
#[derive(Debug)]
pub(crate) struct Seeds {
    pub(crate) addresses: Vec<Address>,
    /// Backoff to apply after the next attempt.
    backoff: Duration,
}

impl Seeds {
    pub(crate) fn new(addresses: Vec<Address>, backoff: Duration) -> Result<Self, Error> {
        if addresses.len() > SEEDS_LEN_MAX {
            return Err(Error::Settings { what: "more than 64 seeds" });
        }
        Ok(Self { addresses, backoff })
    }
}

impl Gossip {
    pub(crate) fn join(&mut self, now: Now, addresses: Vec<Address>) {
        match Seeds::new(addresses, self.settings.join_backoff_min) {
            Ok(seeds) => self.seeds = seeds,
            Err(error) => {
                self.refuse(None, error);
                return;
            }
        }
        if self.participation != Participation::Active {
            self.participation = Participation::Active;
            self.own.state = State::Alive;
            // The new incarnation overrides this node's earlier `Left`.
            self.raise_above(self.own.generation(), self.own.incarnation);
            self.spread.add(self.own.node(), true);
            if self.table.present_len() > 0 {
                self.start_timers(now);
            }
        }
        self.join_tick(now);
    }

    /// Contacts seeds and one member that is down, and schedules the next attempt while there are
    /// no live members.
    pub(crate) fn join_tick(&mut self, now: Now) {
        let own = &self.own.record.description.addresses;
        let addresses = self.seeds.addresses.iter().filter(|seed| !own.contains(seed));
        let mut addresses: Vec<Address> = addresses.cloned().collect();
        // Limits the load on the seeds after a power failure, when all nodes start together.
        while addresses.len() > JOIN_FANOUT {
            addresses.swap_remove(self.rng.below(addresses.len() as u64) as usize);
        }
        self.timers.join = None;
        let mut tried = false;
        for address in addresses {
            tried = true;
            self.counters.joins += 1;
            self.start_exchange(None, address);
        }
        let mut down = self.down();
        shuffle(&mut down, &mut self.rng);
        if let Some(address) = down.first().and_then(|node| self.address(*node)) {
            tried = true;
            self.start_exchange(Some(down[0]), address);
        }
        if tried && self.table.present_len() == 0 {
            let backoff = self.seeds.backoff;
            let wait = backoff / 2 + self.random_below(backoff / 2);
            self.timers.join = Some(now.instant.after(wait));
            self.seeds.backoff = (backoff * 2).min(self.settings.join_backoff_max);
        }
    }

    /// Starts the periodic tasks after the first other member was found.
    pub(crate) fn on_joined(&mut self, now: Now) {
        self.timers.join = None;
        self.seeds.backoff = self.settings.join_backoff_min;
        self.event(Event::Joined);
        if self.participation == Participation::Active {
            self.spread.add(self.own.node(), true);
            self.start_timers(now);
        }
    }

    fn start_timers(&mut self, now: Now) {
        // Random offsets, so that nodes that start together do not probe at the same time.
        let settings = &self.settings;
        let (probe, exchange, reconnect) =
            (settings.probe_interval, settings.exchange_again, settings.reconnect_interval);
        self.timers.probe = Some(now.instant.after(self.random_below(probe)));
        self.timers.exchange = Some(now.instant.after(self.random_below(exchange)));
        self.timers.reconnect = Some(now.instant.after(self.random_below(reconnect)));
        self.plan_gossip(now);
    }

    /// Stops the periodic tasks after the last present member was lost.
    pub(crate) fn on_isolated(&mut self, now: Now) {
        self.timers = Timers::default();
        // The target of the current probe is no longer present. If it returns, the missing ack of
        // this old probe must not count against it.
        self.probes.abandon();
        self.event(Event::Isolated);
        let wait = self.random_below(self.settings.join_backoff_min);
        self.timers.join = Some(now.instant.after(wait));
    }

    /// Contacts one member that is down, or one seed address that belongs to no alive or suspect
    /// member. This reconnects the sides of a partition, and clusters that formed separately.
    pub(crate) fn reconnect_tick(&mut self, now: Now) {
        let interval = self.settings.reconnect_interval;
        let wait = interval * 9 / 10 + self.random_below(interval / 5);
        self.timers.reconnect = Some(now.instant.after(wait));
        self.forget(now.instant);
        let down = self.down();
        let seeds: Vec<Address> =
            self.seeds.addresses.iter().filter(|seed| !self.is_present_at(seed)).cloned().collect();
        let count = down.len() + seeds.len();
        if count == 0 {
            return;
        }
        let chosen = self.rng.below(count as u64) as usize;
        match down.get(chosen) {
            Some(node) => {
                let address = self.address(*node).expect("listed above");
                self.start_exchange(Some(*node), address);
            }
            None => self.start_exchange(None, seeds[chosen - down.len()].clone()),
        }
    }

    fn forget(&mut self, now: Instant) {
        let long_ago = |since: Instant| now.since(since) >= self.settings.forget_after;
        let away = self.table.iter().filter(|listed| !listed.member.state.is_present());
        let over: Vec<NodeId> =
            away.filter(|listed| long_ago(listed.since)).map(|l| l.member.node()).collect();
        for node in over {
            let member = self.table.forget(node).expect("listed above");
            self.on_removed(member);
        }
    }

    fn down(&self) -> Vec<NodeId> {
        let members = self.table.iter().map(|listed| &listed.member);
        members.filter(|member| member.state == State::Down).map(Member::node).collect()
    }

    fn address(&self, node: NodeId) -> Option<Address> {
        self.table.get(node).map(|member| member.record.address().clone())
    }

    fn is_present_at(&self, address: &Address) -> bool {
        let mut present = self.table.present().chain([&self.own]);
        present.any(|member| member.record.description.addresses.contains(address))
    }

    pub(crate) fn leave(&mut self, now: Now) {
        if self.participation != Participation::Active {
            return;
        }
        self.own.state = State::Left;
        self.timers = Timers::default();
        self.probes.abandon();
        self.participation =
            Participation::Leaving { until: now.instant.after(self.settings.leave_time) };
        self.spread.add(self.own.node(), true);
        self.gossip(now);
        self.finish_leaving(now);
    }

    /// Completes the departure after it was announced often enough, or at the deadline.
    pub(crate) fn finish_leaving(&mut self, now: Now) {
        let Participation::Leaving { until } = self.participation else { return };
        let sent = !self.spread.contains(self.own.node()) || self.table.present_len() == 0;
        if sent || until <= now.instant {
            self.participation = Participation::Gone;
            self.timers = Timers::default();
            self.event(Event::LeaveDone);
        }
    }
}
