//! Bugs planted on purpose, to test the invariant checks. Each bug changes the data that passes between a store and its
//! disk, clock, bus or connections. The production crates contain no code for these bugs.

use crate::world::World;
use slots::{Body, Message, Output};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlantedBug {
    /// A vote is sent before it is durable.
    VoteNotDurable,
    /// The write lease is checked with the time at the beginning of the turn, so a pause during the turn goes
    /// unnoticed.
    LeaseUncheckedAfterPause,
    /// The clock of the lease stands still while the process is suspended.
    ClockStopsInPause,
    /// The store misses every second slot map, and keeps using the previous map.
    SlotMapLate,
    /// A promoted store claims its slots with an old epoch.
    ClaimWithOldEpoch,
    /// A part of the replication stream does not arrive.
    StreamPartLost,
    /// The store does not learn that it was promoted.
    PromotionLost,
    /// The store does not learn that it must become the replica of another store.
    DemotionLost,
    /// Writes made during a full sync arrive twice at the new replica.
    FullSyncRepeatsWrites,
    /// Writes made during a full sync do not arrive at the new replica.
    FullSyncMissesWrites,
    /// Replies are sent before the log is durable.
    LogWrittenLate,
    /// After a full sync, the replica appends to its old files instead of replacing them.
    FilesNotReplaced,
}

impl World {
    pub fn has(&self, bug: PlantedBug) -> bool {
        self.bug == Some(bug)
    }

    /// Whether the planted bug drops this message from the cluster bus to the store.
    pub fn is_lost(&mut self, output: &Output) -> bool {
        match self.bug {
            Some(PlantedBug::PromotionLost) => *output == Output::Lead,
            Some(PlantedBug::DemotionLost) => matches!(output, Output::Follow { .. }),
            Some(PlantedBug::SlotMapLate) if *output == Output::SlotMapChanged => {
                self.slot_maps += 1;
                self.slot_maps.is_multiple_of(2)
            }
            _ => false,
        }
    }

    /// Changes a message that a store sends over the cluster bus.
    pub fn falsify(&self, machine: usize, frame: &[u8]) -> Vec<u8> {
        if !self.has(PlantedBug::ClaimWithOldEpoch) || !self.laws.promotions.contains_key(&machine)
        {
            return frame.to_vec();
        }
        let mut message = Message::decode(frame).expect("own messages are valid");
        message.header.config_epoch = 0;
        // An `UPDATE` about the sender also claims slots, so it gets the old epoch too. Otherwise the old primary would
        // learn the true epoch and spread it.
        if let Body::Update(update) = &mut message.body
            && update.owner == message.header.sender
        {
            update.config_epoch = 0;
        }
        message.encode()
    }
}
