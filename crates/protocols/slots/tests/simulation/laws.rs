//! Rules that must hold at every moment.

use super::host::Host;
use super::world::vote;
use base::Instant;
use slots::{Bus, StoreId};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Laws {
    /// For each voter and epoch, the candidate that received the vote.
    votes: BTreeMap<(StoreId, u64), usize>,
    /// Store that won the election of an epoch.
    winners: BTreeMap<u64, StoreId>,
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

    /// An epoch has one winner.
    pub fn check_winner(&mut self, bus: &Bus) {
        let previous = self.winners.insert(bus.info().my_epoch, bus.id());
        assert_eq!(previous, None, "second winner of epoch {}", bus.info().my_epoch);
    }

    /// At most one store may acknowledge writes for a slot.
    pub fn check_leases(&self, hosts: &[Host], changed: usize, now: Instant) {
        let Some((slots, _)) = &hosts[changed].lease else { return };
        for (index, other) in hosts.iter().enumerate().filter(|(index, _)| *index != changed) {
            if let Some((others, until)) = &other.lease {
                let shared = slots & others;
                assert!(
                    *until <= now || shared.is_empty(),
                    "{now}: hosts {changed} and {index} both acknowledge writes for {shared}"
                );
            }
        }
    }
}
