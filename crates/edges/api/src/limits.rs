//! Limits of this edge. Each limit is a label value of `trine_rejected_total`.

use base::Limit;

/// Event streams on one connection.
pub const EVENT_STREAMS: Limit = Limit::new("event_streams");
