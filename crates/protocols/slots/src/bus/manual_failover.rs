//! `CLUSTER FAILOVER`: a replica replaces a working primary. The primary first pauses writes, so
//! that nothing is lost.

use super::{Bus, Election, LinkId, Output, StoreReport};
use crate::StoreId;
use crate::message::{Body, Header, MessageFlags};
use alloc::format;
use base::{Duration, Instant};

/// Time in which a replica must win, counted from the command. The primary waits as long for the
/// result, counted from the request to pause.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which the store ends the pause by itself, if its bus has not.
const PAUSE: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default)]
pub struct ManualFailover {
    end: Option<Instant>,
    /// On the primary: the replica that replaces it.
    replica: Option<StoreId>,
    /// On the primary: end of the pause, as in `Output::PauseWrites`.
    pause: Option<Instant>,
    /// On the primary: whether the replica was informed of the pause.
    announced: bool,
    /// On the replica: its request to pause.
    request: Option<PauseRequest>,
    /// On the replica: offset at which the primary has paused.
    primary_offset: Option<u64>,
    /// On the replica: whether it may request votes.
    ready: bool,
}

/// Position of a `ManualFailoverStart` among the pings of its connection. Messages do not name
/// their attempt, but the primary answers a later ping only after it has handled the request.
#[derive(Clone, Copy, Debug)]
struct PauseRequest {
    link: LinkId,
    previous_ping: Option<Instant>,
}

impl PauseRequest {
    fn precedes(self, link: LinkId, ping: Instant) -> bool {
        self.link == link && self.previous_ping < Some(ping)
    }
}

impl ManualFailover {
    fn is_active(&self) -> bool {
        self.end.is_some()
    }

    pub fn can_start(&self) -> bool {
        self.is_active() && self.ready
    }

    /// Shortens a lease of the primary to the end of the attempt. The store ends its pause by
    /// itself, even if the bus is suspended or waits for the disk.
    pub fn limit_lease(&self, lease_end: Instant) -> Instant {
        self.end.map_or(lease_end, |end| end.min(lease_end))
    }

    /// Whether the replica still lacks the final offset, and `header` announces a pause.
    fn needs_offset_of(&self, header: &Header) -> bool {
        let is_paused = header.message_flags.all(MessageFlags::PAUSED);
        is_paused && self.request.is_some() && self.primary_offset.is_none()
    }

    /// Whether the replica still processes the last writes of the primary.
    pub fn is_waiting(&self) -> bool {
        self.is_active() && !self.ready && self.primary_offset.is_some()
    }
}

impl Bus {
    /// Starts a manual failover on the replica. With `force`, the primary is not involved.
    pub(super) fn start_manual_failover(&mut self, primary: StoreId, force: bool) {
        self.reset_manual_failover();
        self.manual_failover.end = Some(self.now.instant.after(TIMEOUT));
        self.manual_failover.ready = force;
        if force {
            self.changes.election = true;
        } else {
            self.request_pause(primary);
        }
        self.log(format!("manual failover started primary={primary} force={force}"));
    }

    /// Sends the primary the request to pause. If it cannot be sent, the attempt times out.
    fn request_pause(&mut self, primary: StoreId) {
        let Some(link) = self.members[primary].link.filter(|link| self.can_send(*link)) else {
            return;
        };
        let previous_ping = self.links[&link].last_ping;
        self.manual_failover.request = Some(PauseRequest { link, previous_ping });
        self.send(Some(link), Body::ManualFailoverStart, MessageFlags::default());
    }

    /// Pauses writes on the primary. The final replication offset is sent to the replica later,
    /// once a `StoreReport` confirms the pause.
    pub(super) fn pause_for_failover(&mut self, replica: StoreId, header: &Header) {
        // This store's own view may be outdated. If it ignored the request, the replica could take
        // the pause for another replica as the answer.
        if header.primary != Some(self.id()) {
            return;
        }
        self.reset_manual_failover();
        self.manual_failover.end = Some(self.now.instant.after(TIMEOUT));
        self.manual_failover.replica = Some(replica);
        let pause = self.now.instant.after(PAUSE);
        self.manual_failover.pause = Some(pause);
        // A new lease must not end this pause.
        self.awaits_lease = false;
        self.output(Output::PauseWrites(pause));
        self.log(format!("writes paused for manual failover replica={replica}"));
    }

    /// Whether the latest `StoreReport` confirms the pause, so that its offset is final. A report
    /// that arrives after the request to pause may have been created before the pause.
    pub(super) fn has_paused(&self) -> bool {
        let pause = self.manual_failover.pause;
        pause.is_some() && pause == self.report.paused_until
    }

    /// Sends the replica the final offset.
    pub(super) fn announce_pause(&mut self) {
        if let Some(replica) = self.manual_failover.replica
            && self.members.get(replica).is_some()
            && self.has_paused()
            && !self.manual_failover.announced
        {
            self.manual_failover.announced = true;
            self.ping(replica);
        }
    }

    /// Asks a primary that announces a pause for its offset. The announcement itself may belong to
    /// an earlier attempt, after which the primary has acknowledged more writes.
    pub(super) fn request_paused_offset(&mut self, sender: StoreId, header: &Header) {
        let from_primary = self.members.me().primary == Some(sender);
        if from_primary && self.manual_failover.needs_offset_of(header) {
            self.ping(sender);
        }
    }

    /// Takes the offset at which the primary has paused from its answer to the ping that was sent
    /// at time `ping`.
    pub(super) fn receive_paused_offset(&mut self, link: LinkId, ping: Instant, header: &Header) {
        let failover = &mut self.manual_failover;
        let is_current = failover.request.is_some_and(|request| request.precedes(link, ping));
        if is_current && failover.needs_offset_of(header) {
            failover.primary_offset = Some(header.offset);
            self.changes.election = true;
        }
    }

    /// Whether a manual failover is in progress. The bus then needs a `StoreReport`, with the
    /// replication offset, at every tick.
    #[must_use]
    pub fn needs_report(&self) -> bool {
        self.manual_failover.is_active()
    }

    /// Allows the election when the replica has processed all writes.
    pub(super) fn compare_paused_offset(&mut self) {
        let failover = &mut self.manual_failover;
        let StoreReport { offset, primary_contact, .. } = self.report;
        // Until the store has all keys of its primary, it reports the offset of its previous
        // replication stream. That offset must not be compared.
        let has_keys = primary_contact.is_some();
        // A higher offset belongs to a stream from before the primary's restart.
        if failover.is_waiting() && has_keys && failover.primary_offset == Some(offset) {
            failover.ready = true;
        }
    }

    /// Whether this primary pauses writes for `replica`. Each tick then pings the replica, which
    /// waits for the final offset.
    pub(super) fn awaits_failover_by(&self, replica: StoreId) -> bool {
        self.manual_failover.replica == Some(replica) && self.members[replica].link.is_some()
    }

    pub(super) fn expire_manual_failover(&mut self) {
        if self.manual_failover.end.is_some_and(|end| end < self.now.instant) {
            self.warn("manual failover timed out".into());
            self.reset_manual_failover();
        }
    }

    /// Ends a manual failover, and with it any election of this store. Its votes were granted only
    /// because the primary had paused, so they must not count afterwards.
    pub(super) fn reset_manual_failover(&mut self) {
        self.election = Election::default();
        let failover = core::mem::take(&mut self.manual_failover);
        if failover.replica.is_some() {
            // The replica may already have won, so answers to earlier pings must not extend the
            // lease.
            self.restart_lease();
            self.begin_lease_wait();
        }
    }
}
