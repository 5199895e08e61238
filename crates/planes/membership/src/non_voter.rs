//! Nodes that never vote, such as the process of a further cache on a voter's machine.
//!
//! Such a node is a learner for good. No consensus engine knows the difference.
//!
//! * **It founds nothing.** It proposes the reserved set [`ABSTAINS`], so founders leave it out
//!   even if their seeds name it.
//! * **It joins only a finalized cluster.** Members answer that proposal with the protocol version
//!   in use. Before the finalization, a rollback would drop the setting, and give the node a vote.
//! * **It is never promoted.** A leader gives a vote, also that of a lost voter, only to a learner
//!   that reports its progress in `Join`. This node reports none, and stops asking once it is a
//!   member. So the leader needs no record of it, and the node gets a vote if it is started without
//!   the setting.
//! * **A voter refuses the setting.** Nothing takes a vote away, so the node would go on voting
//!   while its operator believes otherwise.
//!
//! A bit in its gossip record tells operators that the learner waits for no vote.

use crate::{Address, Body, Cluster, Forming, Output, Stranger};
use base::NodeId;

/// Protocol version that a cluster must use before a node that never votes may join.
pub(crate) const NON_VOTER_PROTOCOL: u16 = 7;
/// In `Forming::proposes`, the sender will never be a founder. No node has this id.
pub(crate) const ABSTAINS: [NodeId; 1] = [NodeId(0)];
/// Bit of `gossip::Roles`. `succession` has the lower ones.
pub(crate) const NEVER_VOTES: u32 = 1 << 4;

pub(crate) const VOTER_REFUSAL: &str = "this node is a voter, and cannot give up its vote: remove \
    `voter = false`. To turn it into a node that never votes, run `trine cluster remove`, and start it \
    with an empty data directory (but keep `cache*`)";

impl Forming {
    pub(crate) fn abstains(&self) -> bool {
        self.proposes == ABSTAINS
    }
}

impl Cluster {
    /// Whether this node has the setting that keeps it a learner.
    #[must_use]
    pub fn never_votes(&self) -> bool {
        self.settings.never_votes
    }

    /// Answers a node that abstains. A new cluster has no protocol version at first.
    pub(crate) fn report_protocol(&mut self, to: NodeId) {
        if self.replicated.protocol >= self.me.protocols.min {
            self.send(to, Body::ProtocolInUse(self.replicated.protocol));
        }
    }

    /// Lets a node that never votes join the cluster of `member`, or tells the operator why it
    /// waits.
    pub(crate) fn protocol_reported(&mut self, member: NodeId, address: &Address, protocol: u16) {
        if !self.never_votes() || self.me.cluster.is_some() {
            return;
        }
        if protocol < NON_VOTER_PROTOCOL {
            return self.record_stranger(address.as_str(), Stranger::NotFinalized);
        }
        let actions = self.bootstrap.admitted_by(self.now.instant, member);
        self.run(actions);
    }

    /// Stops this node if it has a vote that its settings forbid.
    pub(crate) fn check_own_vote(&mut self) {
        if self.never_votes() && self.membership.voters.contains(&self.me.node) {
            self.outputs.push_back(Output::Halt(VOTER_REFUSAL.to_owned()));
        }
    }
}
