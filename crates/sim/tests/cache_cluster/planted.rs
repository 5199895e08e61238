//! Bugs planted on purpose, to test the laws. Each one changes what passes between a store and its disk, clock, bus or
//! connections. The stores contain no code for them.

use crate::world::World;
use slots::{Body, Message, Output};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlantedBug {
    /// A vote leaves before it is durable.
    VoteNotDurable,
    /// The write lease is checked with the time at the beginning of the turn, so a pause during the turn goes
    /// unnoticed.
    LeaseUncheckedAfterPause,
    /// The clock of the lease stands still while the process is suspended.
    ClockStopsInPause,
    /// The store does not receive every second slot map, and uses the previous one for longer.
    SlotMapLate,
    /// A promoted store claims its slots with an old epoch.
    ClaimWithOldEpoch,
    /// A part of the replication stream does not arrive.
    StreamPartLost,
    /// The store does not learn that it was promoted.
    PromotionLost,
    /// The store does not learn that it must follow another one.
    DemotionLost,
    /// Writes during the copy of all keys arrive twice at a new replica.
    FullSyncRepeatsWrites,
    /// Writes during the copy of all keys do not arrive at a new replica.
    FullSyncMissesWrites,
    /// Replies leave before the log is durable.
    LogWrittenLate,
    /// After a copy of all keys, the log continues the old files.
    FilesNotReplaced,
}

impl World {
    pub fn has(&self, bug: PlantedBug) -> bool {
        self.bug == Some(bug)
    }

    /// Whether the store does not receive this message of its bus.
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
        // An `UPDATE` about the store itself is a claim, too. The old primary would pass its true epoch on.
        if let Body::Update(update) = &mut message.body
            && update.owner == message.header.sender
        {
            update.config_epoch = 0;
        }
        message.encode()
    }
}
