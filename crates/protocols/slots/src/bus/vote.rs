//! Votes for replicas that want to replace their primary.

use super::Bus;
use crate::StoreId;
use crate::message::{Body, Header, MessageFlags};
use alloc::format;

impl Bus {
    pub(super) fn receive_vote_request(&mut self, candidate: StoreId, header: &Header) {
        if !self.members.me().is_voter() {
            return self.notice_competitor(header);
        }
        match self.check_vote(candidate, header) {
            Ok(primary) => self.vote(candidate, primary),
            Err(reason) => {
                let epoch = header.current_epoch;
                self.log(format!(
                    "vote refused candidate={candidate} epoch={epoch} reason={reason:?}"
                ));
            }
        }
    }

    /// Returns the primary of the candidate, or the reason why the candidate does not get the vote.
    fn check_vote(&self, candidate: StoreId, header: &Header) -> Result<StoreId, &'static str> {
        let candidate = &self.members[candidate];
        let primary = candidate.primary.filter(|_| candidate.is_replica());
        let primary = &self.members[primary.ok_or("its primary is unknown")?];
        if header.current_epoch < self.current_epoch {
            return Err("old epoch");
        }
        if self.last_vote_epoch == self.current_epoch {
            return Err("already voted in this epoch");
        }
        if !primary.has_failed() && !header.message_flags.all(MessageFlags::FORCE_ACK) {
            return Err("its primary has not failed");
        }
        let is_recent = |time| self.now.instant.since(time) < self.settings.node_timeout * 2;
        if primary.voted.is_some_and(|(time, chosen)| chosen != candidate.id && is_recent(time)) {
            return Err("already voted for another replica of this primary");
        }
        let newer = self.newer_owner(candidate.id, header).is_some();
        if newer { Err("its slots have a newer owner") } else { Ok(primary.id) }
    }

    fn vote(&mut self, candidate: StoreId, primary: StoreId) {
        self.last_vote_epoch = self.current_epoch;
        self.members[primary].voted = Some((self.now.instant, candidate));
        self.log(format!("vote granted candidate={candidate} epoch={}", self.current_epoch));
        self.changed_durably();
        let link = self.members[candidate].link;
        self.send(link, Body::FailoverAuthAck, MessageFlags::default());
    }
}
