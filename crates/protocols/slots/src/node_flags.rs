//! Flags of a store. The bit values are those of the cluster bus protocol.

use core::ops::BitOr;

/// Set of flags, as in a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeFlags(pub u16);

impl NodeFlags {
    /// `master`: a primary, with or without slots.
    pub const PRIMARY: Self = Self(1);
    /// `slave`: a replica.
    pub const REPLICA: Self = Self(2);
    /// `fail?`: suspected, because the store does not answer.
    pub const PFAIL: Self = Self(4);
    /// `fail`: failed, because a majority of the primaries suspects the store.
    pub const FAIL: Self = Self(8);
    /// `myself`: the store that holds this list of members, or sends this message.
    pub const MYSELF: Self = Self(16);
    /// `handshake`: the id of the store is not known yet.
    pub const HANDSHAKE: Self = Self(32);
    /// `noaddr`: the address of the store is no longer known.
    pub const NO_ADDRESS: Self = Self(64);
    /// The first message to the store must be a `MEET`.
    pub const MEET: Self = Self(128);
    /// Replicas may migrate to this primary.
    pub const MIGRATE_TO: Self = Self(256);
    /// `nofailover`: a replica that replaces its primary only after `CLUSTER FAILOVER`.
    pub const NO_FAILOVER: Self = Self(512);
    /// Suspected or failed.
    pub(crate) const FAILING: Self = Self(Self::PFAIL.0 | Self::FAIL.0);

    /// Names in `CLUSTER NODES` and in the nodes file, in the order in which they appear.
    pub(crate) const NAMES: [(Self, &str); 8] = [
        (Self::MYSELF, "myself"),
        (Self::PRIMARY, "master"),
        (Self::REPLICA, "slave"),
        (Self::PFAIL, "fail?"),
        (Self::FAIL, "fail"),
        (Self::HANDSHAKE, "handshake"),
        (Self::NO_ADDRESS, "noaddr"),
        (Self::NO_FAILOVER, "nofailover"),
    ];

    /// Whether at least one of `flags` is set.
    #[must_use]
    pub fn any(self, flags: Self) -> bool {
        self.0 & flags.0 != 0
    }

    /// Sets or clears `flags`.
    pub fn set(&mut self, flags: Self, value: bool) {
        if value {
            self.0 |= flags.0;
        } else {
            self.0 &= !flags.0;
        }
    }
}

impl BitOr for NodeFlags {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}
