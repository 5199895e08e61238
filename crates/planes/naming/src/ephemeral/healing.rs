//! Tells a peer that returns from a silence about the deregistrations that it has missed.
//!
//! Distro repairs only records that one of two nodes lists. If a client has left the peer and then
//! deregistered here, neither does, and the peer would keep its fallback.

use super::{Ephemeral, key::RegistrationKey, lost::cause_of};
use crate::{context::Context, preservation::deletions::Deletion};
use base::{Instant, NodeId};
use distro::{Input, Record, Version};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Healing {
    silent: BTreeSet<NodeId>,
    /// For each returned peer, the rest of one copy of the deletions, which have a limit.
    unsent: BTreeMap<NodeId, Vec<Deletion>>,
}

impl Healing {
    /// Time of the next `resend_deregistrations`.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        (!self.unsent.is_empty()).then_some(now)
    }
}

impl Ephemeral {
    /// Queues the deregistrations for the peers whose silence has just ended.
    pub(super) fn note_returned_peers(&mut self, context: &Context) {
        let silences = context.absences.all_silences(context.time.instant());
        let silent: BTreeSet<NodeId> = silences.map(|silence| silence.node).collect();
        for &peer in self.healing.silent.difference(&silent) {
            // A peer that has forgotten a tombstone of its own would issue it again, with the
            // current time.
            let missed = self.deletions.since(0).filter(|(_, (key, version))| {
                cause_of(key, *version).is_none() && version.incarnation.node != peer
            });
            let missed: Vec<Deletion> = missed.map(|(_, deletion)| deletion.clone()).collect();
            if !missed.is_empty() && context.nodes.linked.contains(&peer) {
                self.healing.unsent.insert(peer, missed);
            }
        }
        self.healing.silent = silent;
    }

    /// Sends the queued tombstones, as far as the budget allows. They keep their versions, so they
    /// end nothing that was registered later.
    pub(crate) fn resend_deregistrations(&mut self, context: &mut Context) {
        while context.budget.has_room()
            && let Some((peer, mut missed)) = self.healing.unsent.pop_first()
        {
            let Some((key, version)) = missed.pop() else { continue };
            self.healing.unsent.insert(peer, missed);
            context.budget.spend(1);
            if self.is_final(&key, version) {
                // A silence can outlast the tombstone.
                let tombstone = Record { key: key.clone(), version, value: None };
                self.step(context, Input::Restore(tombstone));
                self.step(context, Input::Resend { peer, key });
            }
        }
    }

    /// Whether a deletion has left nothing at its address. Otherwise the client may only have
    /// reconnected, and the peer needs its fallback if it was lost afterwards.
    fn is_final(&self, key: &RegistrationKey, deletion: Version) -> bool {
        self.registrations.state(key).is_none_or(|known| known.version <= deletion)
            && !self.at_address(&key.service, &key.address).any(|(_, entry)| entry.listed())
            && self.fallbacks.all_at(&key.service, &key.address).next().is_none()
    }

    /// Whether the fallback of this key was registered after the deletion. Distro accepts such a
    /// tombstone once it has dropped the record.
    pub(super) fn has_later_fallback(&self, key: &RegistrationKey, deletion: Version) -> bool {
        let fallback = self.fallbacks.get(key);
        fallback.is_some_and(|(_, it)| it.entry.version.incarnation > deletion.incarnation)
    }
}
