//! Votes for replicas that want to replace their primary.

use super::{Bus, manual_failover};
use crate::message::{Body, Header, MessageFlags};
use crate::{SavedVote, StoreId};
use alloc::format;
use base::{Duration, Instant};

impl Bus {
    pub(super) fn receive_vote_request(&mut self, candidate: StoreId, header: &Header) {
        if !self.members.me().is_voter() {
            return self.notice_competitor(header);
        }
        match self.check_vote(candidate, header) {
            Ok(primary) => self.vote(candidate, primary, header),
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
        let (now, timeout) = (self.now.instant, self.settings.node_timeout);
        let recent =
            |time: Option<Instant>, limit| time.is_some_and(|time| now.since(time) < limit);
        let candidate = &self.members[candidate];
        let primary = candidate.primary.filter(|_| candidate.is_replica());
        let primary = &self.members[primary.ok_or("its primary is unknown")?];
        if header.current_epoch < self.current_epoch {
            return Err("old epoch");
        }
        if self.last_vote_epoch == self.current_epoch {
            return Err("already voted in this epoch");
        }
        // The candidate may not know that this store has a successor, which extends leases. A
        // replica of this store needs its consent all the same, if the others can be a majority.
        let can_consent = self.strict_quorum() < self.voters_len.0 || self.has_confirmations();
        if !(self.is_confirmed() || primary.id == self.id() && can_consent) {
            return Err("this store may have been replaced");
        }
        if !header.message_flags.all(MessageFlags::FORCE_ACK) {
            if !primary.has_failed() {
                return Err("its primary has not failed");
            }
            // The primary may still hold a write lease from recent answers to its pings.
            if recent(primary.data_received.max(Some(self.knows_leases_since)), timeout) {
                return Err("its primary may have a write lease");
            }
        }
        let voted_for_other = primary.voted.filter(|(_, chosen)| *chosen != candidate.id);
        if recent(voted_for_other.map(|(time, _)| time), timeout * 2) {
            return Err("already voted for another replica of this primary");
        }
        let newer = self.newer_owner(candidate.id, header).is_some();
        if newer { Err("its slots have a newer owner") } else { Ok(primary.id) }
    }

    /// Closes the votes that the answer to a ping shows to be lost.
    pub(super) fn close_lost_votes(&mut self, ping: Instant, answer: &Header) {
        // A vote can also lose its opponent without a transfer of slots, as by a new epoch.
        let has_changed = self.open_votes.follow_owners(&self.members);
        if self.open_votes.settle_lost(ping, answer) || has_changed {
            self.changed();
        }
    }

    /// Names the candidates because of which this store confirms no lease. If one never returns,
    /// only an operator can end the wait.
    pub(super) fn warn_of_overdue_candidates(&mut self) {
        if !self.members.me().is_voter() {
            return;
        }
        for SavedVote { primary, candidate, .. } in self.open_votes.overdue(self.now.instant) {
            self.warn(format!(
                "lease withheld until a replica reports whether it was promoted primary={primary} candidate={candidate}"
            ));
        }
    }

    /// Whether a ping would now show that a candidate has lost. Its primary waits for that.
    pub(super) fn needs_result_of(&self, candidate: StoreId) -> bool {
        self.open_votes.deadlines(candidate).any(|deadline| {
            let link = self.members[candidate].link.map(|link| &self.links[&link]);
            let last_ping = link.and_then(|link| link.last_ping);
            deadline < self.now.instant && last_ping.is_some_and(|ping| ping <= deadline)
        })
    }

    /// Time in which a candidate can still win with a vote for this request.
    fn vote_validity(&self, request: &Header) -> Duration {
        let is_manual = request.message_flags.all(MessageFlags::FORCE_ACK);
        if is_manual { manual_failover::TIMEOUT } else { self.election_timeout() }
    }

    fn vote(&mut self, candidate: StoreId, primary: StoreId, header: &Header) {
        // A store that may have another successor only consents, and adds to no majority.
        let has_rival = self.open_votes.has_rival(self.id(), candidate);
        let mut flags = MessageFlags::default();
        flags.add_if(has_rival || !self.has_confirmations(), MessageFlags::UNCONFIRMED);
        self.last_vote_epoch = self.current_epoch;
        self.members[primary].voted = Some((self.now.instant, candidate));
        let vote = SavedVote { primary, candidate, epoch: self.current_epoch };
        let deadline = self.now.instant.after(self.vote_validity(header));
        // After `CLUSTER FAILOVER FORCE`, the primary keeps its lease for a while.
        let lease_deadline = deadline.after(self.settings.node_timeout);
        self.open_votes.add(vote, header.slots.clone(), deadline, lease_deadline);
        self.log(format!("vote granted candidate={candidate} epoch={}", self.current_epoch));
        self.changed_durably();
        let link = self.members[candidate].link;
        self.send(link, Body::FailoverAuthAck, flags);
    }
}
