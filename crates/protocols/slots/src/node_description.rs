//! A line of `CLUSTER NODES` and of the nodes file.

use crate::{NodeAddress, NodeFlags, SlotSet, StoreId};
use alloc::collections::BTreeMap;
use alloc::string::String;
use core::fmt;

/// A line of `CLUSTER NODES`: a store as seen by the observer, the store that executes the command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDescription {
    /// Id of the store.
    pub id: StoreId,
    /// Last known address.
    pub address: NodeAddress,
    /// Host name for clients, or an empty text.
    pub hostname: String,
    /// Role and health.
    pub flags: NodeFlags,
    /// Primary of a replica.
    pub primary: Option<StoreId>,
    /// Time of an unanswered `PING` in milliseconds since 1970, or 0.
    pub ping_sent: u64,
    /// Time of the latest `PONG` in milliseconds since 1970, or 0.
    pub pong_received: u64,
    /// Epoch of its slots or, for a replica, of its primary's slots.
    pub config_epoch: u64,
    /// Whether the observer has a connection to the store.
    pub connected: bool,
    /// Slots that it owns.
    pub slots: SlotSet,
    /// Slots that the observer migrates, with their next owners. Empty except in the observer's own
    /// line.
    pub migrating: BTreeMap<u16, StoreId>,
    /// Slots that the observer imports, with their present owners. Empty except in the observer's
    /// own line.
    pub importing: BTreeMap<u16, StoreId>,
}

impl fmt::Display for NodeDescription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.id)?;
        if let Some(ip) = self.address.ip {
            write!(f, "{ip}")?;
        }
        write!(f, ":{}@{}", self.address.port, self.address.bus_port)?;
        if !self.hostname.is_empty() {
            write!(f, ",{}", self.hostname)?;
        }
        write!(f, " {} ", FlagNames(self.flags))?;
        match self.primary {
            Some(primary) => write!(f, "{primary}")?,
            None => write!(f, "-")?,
        }
        let link = if self.connected { "connected" } else { "disconnected" };
        write!(f, " {} {} {} {link}", self.ping_sent, self.pong_received, self.config_epoch)?;
        if !self.slots.is_empty() {
            write!(f, " {}", self.slots)?;
        }
        self.migrating.iter().try_for_each(|(slot, to)| write!(f, " [{slot}->-{to}]"))?;
        self.importing.iter().try_for_each(|(slot, from)| write!(f, " [{slot}-<-{from}]"))
    }
}

/// Names of flags, separated by commas.
struct FlagNames(NodeFlags);

impl fmt::Display for FlagNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut names = NodeFlags::NAMES.iter().filter(|(flag, _)| self.0.any(*flag));
        let Some((_, first)) = names.next() else { return f.write_str("noflags") };
        f.write_str(first)?;
        names.try_for_each(|(_, name)| write!(f, ",{name}"))
    }
}
