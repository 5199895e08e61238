//! Epochs: a logical clock that orders claims to slots.

use super::{Bus, LinkId};
use crate::StoreId;
use crate::message::{Body, Message};
use alloc::format;

/// Maximum amount by which a received or configured epoch may exceed the highest epoch that this
/// store knows. An election raises the epoch by only one, so a larger jump is an error or an
/// attack. Accepting it could bring the epoch to `EPOCH_MAX`, where no store could win another
/// election.
pub(super) const EPOCH_STEP_MAX: u64 = 1 << 32;

impl Bus {
    /// Whether the epochs in a message are plausible. If not, the message must be ignored. A store
    /// whose epoch is still 0 accepts any epoch, because it may be joining an old cluster.
    pub(super) fn accepts_epochs(&mut self, link: LinkId, message: &Message) -> bool {
        let header = &message.header;
        let update = if let Body::Update(update) = &message.body { update.config_epoch } else { 0 };
        let epoch = header.current_epoch.max(header.config_epoch).max(update);
        let own = self.current_epoch;
        let accepts = own == 0 || epoch <= own + EPOCH_STEP_MAX;
        if let Some(link) = self.links.get_mut(&link).filter(|_| !accepts)
            && !core::mem::replace(&mut link.has_impossible_epochs, true)
        {
            let (sender, ip) = (header.sender, link.peer_ip);
            self.warn(format!(
                "messages ignored, because their epoch is impossible member={sender} ip={ip} epoch={epoch} own={own}"
            ));
        }
        accepts
    }

    /// Takes a new epoch without an election, unless this store already has the highest one.
    /// Returns whether the epoch changed.
    pub(super) fn bump_epoch(&mut self) -> bool {
        let highest = self.members.iter().map(|member| member.config_epoch);
        let highest = highest.fold(self.current_epoch, u64::max);
        let own = self.members.me().config_epoch;
        let bumped = own == 0 || own != highest;
        if bumped {
            self.take_next_epoch();
        }
        bumped
    }

    /// Two primaries must not have the same epoch. The primary with the smaller id takes a new
    /// epoch.
    pub(super) fn resolve_epoch_collision(&mut self, sender: StoreId) {
        let (me, other) = (self.members.me(), &self.members[sender]);
        let collides =
            me.is_primary() && other.is_primary() && me.config_epoch == other.config_epoch;
        if collides && me.id < sender {
            self.take_next_epoch();
        }
    }

    fn take_next_epoch(&mut self) {
        self.current_epoch += 1;
        self.members.me_mut().config_epoch = self.current_epoch;
        self.log(format!("epoch changed epoch={}", self.current_epoch));
        self.changed_durably();
    }
}
