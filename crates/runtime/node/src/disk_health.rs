//! The faults of this node's disk: it can be damaged, full or slow.

use crate::disk_latency::DiskLatency;
use base::Instant;
use consensus::WriteId;

#[derive(Debug, Default)]
pub(crate) struct DiskHealth {
    has_damaged_tables: bool,
    is_full: bool,
    latency: DiskLatency,
}

impl DiskHealth {
    /// Once true, it stays true.
    pub(crate) fn has_damaged_tables(&self) -> bool {
        self.has_damaged_tables
    }

    pub(crate) fn set_tables_damaged(&mut self) {
        self.has_damaged_tables = true;
    }

    pub(crate) fn is_full(&self) -> bool {
        self.is_full
    }

    pub(crate) fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
    }

    pub(crate) fn write_started(&mut self, id: WriteId, now: Instant) {
        self.latency.write_started(id, now);
    }

    pub(crate) fn write_finished(&mut self, id: WriteId, now: Instant) {
        self.latency.write_finished(id, now);
    }

    /// The worst fault, as a reason why another node should lead.
    pub(crate) fn fault(&self, now: Instant) -> Option<&'static str> {
        if self.has_damaged_tables {
            Some("its state tables are damaged")
        } else if self.is_full {
            Some("its disk is full")
        } else if self.latency.is_degraded(now) {
            Some("its disk is slow")
        } else {
            None
        }
    }
}
