//! Limits of this edge. The metrics count rejections under their labels.

use base::Limit;

/// Event streams on one connection.
pub const EVENT_STREAMS: Limit = Limit::new("event_streams");
