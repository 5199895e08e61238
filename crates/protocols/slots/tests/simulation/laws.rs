//! Rules that must hold at every moment.

use super::host::Host;
use super::premises::Premises;
use super::world::vote;
use base::Instant;
use journal::OwnerCause;
use slots::{Bus, StoreId};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Laws {
    pub premises: Premises,
    /// For each voter and epoch, the candidate that received the vote.
    votes: BTreeMap<(StoreId, u64), usize>,
    /// For each epoch and replaced primary, the store that won the election.
    winners: BTreeMap<(u64, Option<StoreId>), StoreId>,
}

impl Laws {
    /// A store votes once per epoch, even if it restarts.
    pub fn check_vote(&mut self, frame: &[u8], candidate: usize) {
        // Reads the message type at its fixed position first, so that only votes need to be
        // decoded.
        if frame[12..14] != [0, 6] {
            return;
        }
        let header = vote(frame).expect("the type is that of a vote").header;
        let previous = self.votes.insert((header.sender, header.current_epoch), candidate);
        assert_eq!(
            previous, None,
            "second vote of {} in epoch {}",
            header.sender, header.current_epoch
        );
    }

    /// A primary has one successor per epoch, unless the voters have changed. Another shard can
    /// have a winner in that epoch, because the first winner may vote in it too.
    pub fn check_winner(&mut self, bus: &Bus) {
        if self.premises.have_voters_changed() {
            return;
        }
        let change = bus.shard_slots().iter().next().and_then(|slot| bus.owner_change(slot));
        let election = (bus.info().my_epoch, change.and_then(|change| change.previous));
        let previous = self.winners.insert(election, bus.id());
        assert_eq!(previous, None, "second winner of epoch {}", bus.info().my_epoch);
    }

    /// At no moment can two stores acknowledge a write for one slot, even if no client writes.
    /// `Premises` has the exceptions.
    pub fn check_leases(&self, hosts: &[Host], changed: usize, now: Instant) {
        let Some(slots) = hosts[changed].writable_slots(now) else { return };
        for (index, other) in hosts.iter().enumerate().filter(|(index, _)| *index != changed) {
            if let Some(others) = other.writable_slots(now) {
                let replaced =
                    if other.promoted < hosts[changed].promoted { index } else { changed };
                assert!(
                    slots.is_disjoint(others) || self.premises.excuse(replaced),
                    "one lease: at {now}, hosts {changed} and {index} can both write {}",
                    slots & others
                );
            }
        }
    }

    /// The winner of a planned failover has every write that its primary has acknowledged, unless
    /// a restart has ended the pause.
    pub fn check_handover(hosts: &[Host], winner: usize) {
        let host = &hosts[winner];
        let bus = host.bus.as_ref().expect("the winner runs");
        let change = bus.shard_slots().iter().next().and_then(|slot| bus.owner_change(slot));
        let Some(change) = change.filter(|it| it.cause == OwnerCause::ManualFailover) else {
            return;
        };
        let is_primary = |other: &&Host| other.id == change.previous;
        let primary = hosts.iter().find(is_primary).expect("a failover replaces a store");
        assert!(
            host.is_forced || primary.boot >= host.attempted || primary.acknowledged <= host.offset,
            "handover: host {winner} leads at offset {}, but {} is acknowledged",
            host.offset,
            primary.acknowledged
        );
    }
}
