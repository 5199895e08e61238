//! The status of a node travels both ways on the urgent lane. So a node that can dial but cannot be
//! dialed still learns that the others have a leader, and that it falls behind.

use super::{
    BadFrame, Effect, InboundId, LinkId, LinkTable, Links,
    frame::{self, PeerStatus},
};
use crate::mutex::lock;
use base::{Lane, NodeId, Now};
use bytes::Bytes;
use node::{HealthReport, Input};
use std::task::Waker;

impl LinkTable {
    fn send_status(&mut self, now: Now, report: &HealthReport) {
        let is_receiving_snapshot = self.is_receiving_snapshot(now.instant, report.leader);
        let status = PeerStatus { report: *report, is_receiving_snapshot };
        let frame = frame::of_status(&status);
        self.inbounds.set_status(&frame);
        let links: Vec<LinkId> = self.outboxes.keys().copied().collect();
        for link in links {
            if self.put(link, Lane::Urgent, frame.clone().into()).is_err() {
                self.overflow(now, link);
            }
        }
    }

    pub(super) fn receive_status(&mut self, from: NodeId, status: &PeerStatus) {
        self.effects.push_back(Effect::Input(Input::PeerHealth { from, report: status.report }));
        self.note_paused_sender(from);
    }
}

impl Links {
    pub(crate) fn report_health(&self, now: Now, report: &HealthReport) {
        self.with_table(|links| links.send_status(now, report));
    }

    /// Takes the frame to write back on an accepted connection. Only the newest status waits.
    #[must_use]
    pub fn take_status(&self, inbound: InboundId) -> Option<Bytes> {
        lock(&self.table).inbounds.take_status(inbound)
    }

    /// Registers a waker that is called when `take_status` has a frame.
    pub fn listen_status(&self, inbound: InboundId, waker: Waker) {
        if let Some(inbound) = lock(&self.table).inbounds.get(inbound) {
            inbound.status_signal.listen(waker);
        }
    }

    /// Processes a frame that has come back on a dialed link.
    pub(crate) fn receive_status(
        &self,
        now: Now,
        link: LinkId,
        frame: &[u8],
    ) -> Result<(), BadFrame> {
        let status =
            frame::decode_status(frame).inspect_err(|_| self.counters.links.bad_frame())?;
        self.with_table(|links| {
            if let Some(from) = links.dialer.node_of(link) {
                let incumbent = links.incumbents.get_mut(&from).expect("its link is up");
                incumbent.record_answer(now.instant);
                links.receive_status(from, &status);
                links.note_receiver(from, status.is_receiving_snapshot);
            }
        });
        Ok(())
    }
}
