//! Safe removal of voters.
//!
//! Gossip needs some seconds to detect a crash. Removing another voter during that time could leave the cluster without
//! a majority for good. Therefore a removal waits until every remaining voter has sent something after the request. An
//! operator can force it.

use crate::{Cluster, Command, Output, Refusal, Reply};
use base::{ConnectionId, Duration, Instant, NodeId, RequestId};

/// Maximum wait for the remaining voters. Each live voter sends something at least every 2 s.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of waiting removals. Further requests are refused with `Silent`.
const REMOVALS_MAX: usize = 64;

/// A removal that waits until every remaining voter has sent a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Removal {
    to: ConnectionId,
    id: RequestId,
    node: NodeId,
    since: Instant,
}

impl Cluster {
    pub(crate) fn remove(&mut self, to: ConnectionId, id: RequestId, node: NodeId, forced: bool) {
        if let Err(why) = self.check_removal(node) {
            return self.reply(to, id, Reply::Refused(why));
        }
        let removal = Removal { to, id, node, since: self.now.instant };
        if forced || !self.membership.voters.contains(&node) {
            self.propose_removal(removal);
        } else if self.removals.len() < REMOVALS_MAX {
            self.removals.push(removal);
            self.continue_removals();
        } else {
            let silent = self.silent_without(&removal);
            self.reply(to, id, Reply::Refused(Refusal::Silent(silent)));
        }
    }

    /// Completes or refuses waiting removals.
    pub(crate) fn continue_removals(&mut self) {
        for removal in std::mem::take(&mut self.removals) {
            let silent = self.silent_without(&removal);
            if silent.is_empty() {
                self.propose_removal(removal);
            } else if removal.since.after(REMOVAL_TIMEOUT) <= self.now.instant {
                self.reply(removal.to, removal.id, Reply::Refused(Refusal::Silent(silent)));
            } else {
                self.removals.push(removal);
            }
        }
    }

    pub(crate) fn removals_deadline(&self) -> Option<Instant> {
        self.removals.first().map(|removal| removal.since.after(REMOVAL_TIMEOUT))
    }

    fn propose_removal(&mut self, Removal { to, id, node, .. }: Removal) {
        self.outputs.push_back(Output::Propose { to, id, command: Command::Remove(node) });
    }

    /// Remaining voters that have sent nothing since the request.
    fn silent_without(&self, removal: &Removal) -> Vec<NodeId> {
        let last_seen = |node: &NodeId| {
            self.last_seen.get(node).is_some_and(|last_seen| last_seen.at > removal.since)
        };
        let others = self.membership.voters.iter();
        let others = others.filter(|node| ![removal.node, self.me.node].contains(node));
        others.filter(|node| !last_seen(node)).copied().collect()
    }
}
