//! Orderly stop of a node. It hands off the registrations of HTTP clients to the nodes that will be
//! responsible for them, and completes the warm-start snapshot.
//!
//! ```text
//! stopping node ── HandoffBatch{records, time since the last beat} ──► the responsible node owns them and checks their
//!               ◄─────────────────── HandoffAck ────────────────────   beats
//! ```
//!
//! Without the handoff, the records would be orphans until the next beat of their clients.
//! Instances with a beat interval longer than `distro::ORPHAN_LISTED_TIME` would be missing for a
//! while. The handoff extends no lifetime: the new owner measures silence from the last beat on
//! this node. A stopping node refuses forwarded requests and forwards those of its own clients, so
//! it does not become an owner again. If messages are lost or not acknowledged within
//! `LEAVE_TIMEOUT`, the records become orphans, as after a crash. The registrations of connections
//! move with their clients.

use super::PeerBody;
use crate::{
    Effect, Naming, Registration,
    context::Context,
    ephemeral::{Ephemeral, key::RegistrationKey},
    limits::HANDOFF_BURST_MAX,
};
use base::{Duration, Instant, NodeId};
use distro::Record;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Time limit of an orderly stop. After it the node stops anyway.
pub const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of records in one message.
const RECORDS_PER_BATCH_MAX: usize = 64;

/// Interval between two steps of the handoff, so that it does not delay other messages.
const HANDOFF_INTERVAL: Duration = Duration::from_millis(10);

/// A record that is handed off to a new owner.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct HandoffRecord {
    record: Record<RegistrationKey, Registration>,
    /// Time since the last sign of life of the client.
    silent_ms: u64,
}

/// Progress of an orderly stop.
#[derive(Debug)]
pub(crate) struct Handoff {
    until: Instant,
    phase: HandoffPhase,
    /// Number of batches without acknowledgement, by receiver.
    unacknowledged: BTreeMap<NodeId, usize>,
}

#[derive(Debug)]
enum HandoffPhase {
    /// Sends the records after this one, starting at the given time.
    Send {
        after: Option<RegistrationKey>,
        at: Instant,
    },
    /// Waits for acknowledgements.
    WaitForAcks,
    /// Waits for the rest of the warm-start snapshot.
    WaitForSnapshot,
    Finished,
}

impl Handoff {
    fn new(now: Instant) -> Self {
        Self {
            until: now.after(LEAVE_TIMEOUT),
            phase: HandoffPhase::Send { after: None, at: now },
            unacknowledged: BTreeMap::new(),
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        match self.phase {
            HandoffPhase::Send { at, .. } => Some(at),
            HandoffPhase::WaitForAcks | HandoffPhase::WaitForSnapshot => Some(self.until),
            HandoffPhase::Finished => None,
        }
    }

    /// Executes the next phase, if it is due.
    fn advance(&mut self, context: &mut Context, ephemeral: &Ephemeral, snapshot_is_written: bool) {
        let now = context.time.instant();
        if let HandoffPhase::Send { after, at } = &mut self.phase
            && *at <= now
        {
            let after = after.take();
            self.send(context, ephemeral, after.as_ref());
        }
        if matches!(self.phase, HandoffPhase::WaitForAcks) && self.unacknowledged.is_empty() {
            self.phase = HandoffPhase::WaitForSnapshot;
        }
        let is_finished = match self.phase {
            HandoffPhase::Send { .. } | HandoffPhase::WaitForAcks => self.until <= now,
            HandoffPhase::WaitForSnapshot => snapshot_is_written || self.until <= now,
            HandoffPhase::Finished => false,
        };
        if is_finished {
            self.phase = HandoffPhase::Finished;
            context.effect(Effect::Left);
        }
    }

    /// Sends the next records, up to a fixed number.
    fn send(
        &mut self,
        context: &mut Context,
        ephemeral: &Ephemeral,
        after: Option<&RegistrationKey>,
    ) {
        let (last, records) = next_records(context, ephemeral, after);
        for (to, records) in records {
            for batch in records.chunks(RECORDS_PER_BATCH_MAX) {
                *self.unacknowledged.entry(to).or_default() += 1;
                context.send(to, PeerBody::HandoffBatch(batch.to_vec()));
            }
        }
        self.phase = match last {
            Some(last) => {
                let at = context.time.instant().after(HANDOFF_INTERVAL);
                HandoffPhase::Send { after: Some(last), at }
            }
            None => HandoffPhase::WaitForAcks,
        };
    }

    /// Processes the acknowledgement of one batch.
    pub(super) fn acknowledged(&mut self, from: NodeId) {
        if let Some(count) = self.unacknowledged.get_mut(&from) {
            *count -= 1;
            if *count == 0 {
                self.unacknowledged.remove(&from);
            }
        }
    }

    /// Stops waiting for a disconnected peer.
    pub(super) fn give_up(&mut self, peer: NodeId) {
        self.unacknowledged.remove(&peer);
    }
}

/// Selects the next records for the handoff, by new owner. Also returns the last examined record if
/// more may follow.
fn next_records(
    context: &Context,
    ephemeral: &Ephemeral,
    after: Option<&RegistrationKey>,
) -> (Option<RegistrationKey>, BTreeMap<NodeId, Vec<HandoffRecord>>) {
    let registrations = ephemeral.registrations();
    let mut records: BTreeMap<NodeId, Vec<HandoffRecord>> = BTreeMap::new();
    let (mut last, mut count) = (None, 0);
    for (key, entry) in registrations.after(after).take(HANDOFF_BURST_MAX) {
        (last, count) = (Some(key), count + 1);
        if registrations.owns(entry)
            && let Some(to) = context.nodes.responsible_peer(&key.client)
        {
            let value = Some(entry.value.clone());
            let record = Record { key: key.clone(), version: entry.version, value };
            let silent = context.time.activity().instant.since(entry.last_seen);
            let silent_ms = u64::try_from(silent.as_millis()).unwrap_or(u64::MAX);
            records.entry(to).or_default().push(HandoffRecord { record, silent_ms });
        }
    }
    (last.filter(|_| count == HANDOFF_BURST_MAX).cloned(), records)
}

/// Takes over records from a stopping node.
pub(super) fn take_over(
    context: &mut Context,
    ephemeral: &mut Ephemeral,
    from: NodeId,
    batch: Vec<HandoffRecord>,
) {
    if batch.len() > RECORDS_PER_BATCH_MAX {
        return context.invalid_message(from, "handoff");
    }
    for HandoffRecord { record, silent_ms } in batch {
        ephemeral.take_over(context, from, record, Duration::from_millis(silent_ms));
    }
    context.send(from, PeerBody::HandoffAck);
}

impl Naming {
    /// Starts an orderly stop.
    pub(crate) fn leave(&mut self) {
        if self.peers.handoff.is_none() {
            let now = self.context.time.instant();
            self.context.nodes.is_leaving = true;
            self.peers.handoff = Some(Handoff::new(now));
            self.flush_deltas();
            self.warm_start.write_soon(now);
            self.continue_leaving();
        }
    }

    /// Executes the next phase of an orderly stop, if it is due.
    pub(crate) fn continue_leaving(&mut self) {
        if let Some(handoff) = &mut self.peers.handoff {
            let is_written = self.warm_start.is_written();
            handoff.advance(&mut self.context, &self.ephemeral, is_written);
        }
    }
}
