//! Detects two running nodes with the same id, which happens when a data directory is copied.
//!
//! Every message carries the generation of its sender. A restart raises the generation, and
//! messages of the old generation stop arriving. If messages of two generations keep arriving, two
//! nodes are running. The one that started later counts as the copy and must stop, because two
//! nodes voting under one id can elect two leaders and lose acknowledged writes.

use crate::{Body, Cluster, Output};
use base::{Duration, HybridTime, Instant, Lane, NodeId};

/// Messages of an old generation may still arrive for this long after the first message of the next
/// generation.
const LATE_MESSAGES: Duration = Duration::from_secs(10);
/// Maximum number of nodes whose activity is tracked.
const TRACKED_NODES_MAX: usize = 4096;
/// Maximum number of node ids for which a detected copy is remembered.
const DUPLICATES_MAX: usize = 64;

/// Last activity of a node, and its newest generation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LastSeen {
    /// Last message on any lane.
    pub(crate) at: Instant,
    /// Last message on the bulk lane.
    pub(crate) bulk_at: Option<Instant>,
    /// Newest generation seen.
    pub(crate) generation: HybridTime,
    /// Arrival times of the first and the last message of the newest generation.
    first: Instant,
    last: Instant,
}

impl Cluster {
    pub(crate) fn record_activity(&mut self, node: NodeId, lane: Lane) {
        let now = self.now.instant;
        if self.last_seen.len() >= TRACKED_NODES_MAX && !self.last_seen.contains_key(&node) {
            return;
        }
        let unknown =
            LastSeen { at: now, bulk_at: None, generation: HybridTime(0), first: now, last: now };
        let last_seen = self.last_seen.entry(node).or_insert(unknown);
        last_seen.at = now;
        if lane == Lane::Bulk {
            last_seen.bulk_at = Some(now);
        }
    }

    /// Records a message with the generation of its sender, and detects duplicates.
    pub(crate) fn record_generation(&mut self, node: NodeId, generation: HybridTime) {
        self.record_activity(node, Lane::Urgent);
        let now = self.now.instant;
        let Some(last_seen) = self.last_seen.get_mut(&node) else { return };
        if generation > last_seen.generation {
            (last_seen.generation, last_seen.first) = (generation, now);
        }
        if generation == last_seen.generation {
            last_seen.last = now;
            return;
        }
        let both_active =
            now.since(last_seen.first) > LATE_MESSAGES && now.since(last_seen.last) < LATE_MESSAGES;
        if !both_active {
            return;
        }
        let copy = last_seen.generation;
        // Restarts the detection, so that the notice is repeated while the copy is active.
        last_seen.generation = generation;
        if self.duplicates.len() < DUPLICATES_MAX || self.duplicates.contains_key(&node) {
            self.duplicates.insert(node, copy);
        }
        self.view_is_old = true;
        self.log_warning(format!(
            "two nodes run with the id {node}: the one started at {copy} uses a copied data directory and must stop"
        ));
        self.send(node, Body::DuplicateIdentity { copy });
    }

    pub(crate) fn duplicate_reported(&mut self, copy: HybridTime) {
        if copy == self.me.generation {
            self.halt_as_copy();
        } else {
            self.log_warning(format!(
                "another node, started at {copy}, uses a copy of this node's data directory"
            ));
        }
    }

    pub(crate) fn halt_as_copy(&mut self) {
        self.outputs.push_back(Output::Halt(format!(
            "another node with the id {} was started earlier: one data directory is a copy of the other. Start this node with an empty data directory and let it join",
            self.me.node
        )));
    }
}
