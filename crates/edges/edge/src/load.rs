//! Load of a node by minute.

/// Numbers of events, during one minute or since the start of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Registrations and changes of instances.
    pub registrations: u64,
    /// Service lists sent to subscribers.
    pub pushes: u64,
    /// Published and removed configs.
    pub config_writes: u64,
    /// Responses over HTTP and gRPC.
    pub requests: u64,
}

/// Load during one minute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LoadMinute {
    /// Start of the minute, in minutes since 1970.
    pub minute: u64,
    /// Events in this minute.
    pub load: Load,
}

impl Load {
    /// Applies `combine` to each counter and the corresponding counter of `other`.
    #[must_use]
    pub fn with(self, other: Self, combine: fn(u64, u64) -> u64) -> Self {
        Self {
            registrations: combine(self.registrations, other.registrations),
            pushes: combine(self.pushes, other.pushes),
            config_writes: combine(self.config_writes, other.config_writes),
            requests: combine(self.requests, other.requests),
        }
    }
}
