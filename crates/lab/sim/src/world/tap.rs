//! The tap: reports to an observer what happens inside a world. It changes nothing in the run.

use crate::world::World;
use base::{Instant, Now};
use bytes::Bytes;
use host::Host;
use std::sync::Arc;

/// Something that has happened in the world.
#[derive(Debug)]
pub enum Tapped {
    /// A message has left its sender.
    Sent { number: u64, message: TappedMessage, arrives: Instant },
    /// The message with this number waits at a cut.
    Held(u64),
    /// The message with this number has reached the machine of its receiver, whose process may be
    /// gone.
    Arrived(u64),
    /// The node of this machine has processed an event.
    NodeRan(usize),
    /// The cluster bus of this store has processed an event.
    BusRan(usize),
    /// This store has ended a turn, in the mode `auto`.
    StoreRan(usize),
    /// A call of [`World::call_node`] has ended; without a response if the process has ended.
    NodeReplied { call: u64, response: Option<http::Response<Bytes>> },
    /// A call of [`World::call_store`] has ended; without a reply if its connection was closed.
    StoreReplied { call: u64, reply: Option<Vec<u8>> },
}

/// A message between two nodes or two stores.
#[derive(Debug)]
pub enum TappedMessage {
    /// A frame between the nodes of two machines.
    Frame { from: usize, to: usize, bytes: Bytes },
    /// A message of the cluster bus.
    Bus { from: usize, to: usize, bytes: Vec<u8> },
    /// Bytes between a primary and a replica, in either direction.
    Replication { from: usize, to: usize, bytes: Vec<u8> },
}

#[derive(Default)]
pub(crate) struct Tap {
    /// `None` while nobody observes.
    events: Option<Vec<Tapped>>,
    messages: u64,
}

impl Tap {
    pub(crate) fn report(&mut self, event: Tapped) {
        if let Some(events) = &mut self.events {
            events.push(event);
        }
    }

    /// Reports a message, and returns its number if somebody observes.
    pub(crate) fn report_sent(
        &mut self,
        arrives: Instant,
        message: impl FnOnce() -> Option<TappedMessage>,
    ) -> Option<u64> {
        let (events, message) = (self.events.as_mut()?, message()?);
        self.messages += 1;
        events.push(Tapped::Sent { number: self.messages, message, arrives });
        Some(self.messages)
    }
}

impl World {
    /// Takes the events since the last call. The first call switches the tap on.
    pub fn take_tapped(&mut self) -> Vec<Tapped> {
        self.tap.events.replace(Vec::new()).unwrap_or_default()
    }

    /// The host that runs on a machine.
    #[must_use]
    pub fn host(&self, machine: usize) -> Option<&Arc<Host>> {
        self.machines[machine].host()
    }

    /// The clocks of a machine.
    #[must_use]
    pub fn clocks(&self, machine: usize) -> Now {
        self.machines[machine].now(self.now)
    }

    /// Number of fsyncs of all nodes so far.
    #[must_use]
    pub fn node_syncs(&self) -> u64 {
        self.machines.iter().map(|machine| machine.disk.syncs()).sum()
    }
}
