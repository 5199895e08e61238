//! Failure detection: a store that does not answer is suspected (`PFAIL`). It has failed (`FAIL`)
//! when a majority of the voters suspects it. As in Valkey, the reports of primaries without slots
//! do not count. They could fail a primary whose lease a majority has just extended.

use super::Bus;
use crate::message::{Body, Message, MessageFlags};
use crate::{NodeFlags, StoreId};
use alloc::format;

impl Bus {
    /// Adds the report that a voter suspects a store, or removes the report if `fails` is false.
    pub(super) fn report_failure(&mut self, reporter: StoreId, id: StoreId, fails: bool) {
        let member = &mut self.members[id];
        if fails {
            member.failure_reports.insert(reporter, self.now.instant);
            self.confirm_failure(id);
        } else {
            member.failure_reports.remove(&reporter);
        }
    }

    /// Number of failure reports about a store that have not expired.
    pub(super) fn count_reports(&self, id: StoreId) -> usize {
        let (now, validity) = (self.now.instant, self.settings.node_timeout * 2);
        let reports = self.members[id].failure_reports.values();
        reports.filter(|time| now.since(**time) <= validity).count()
    }

    /// Declares that a suspected store has failed, if there are enough reports.
    fn confirm_failure(&mut self, id: StoreId) {
        let (now, validity) = (self.now.instant, self.settings.node_timeout * 2);
        self.members[id].failure_reports.retain(|_, time| now.since(*time) <= validity);
        let own_report = usize::from(self.members.me().is_voter());
        let suspected = self.members[id].flags.any(NodeFlags::PFAIL);
        if suspected && self.count_reports(id) + own_report >= self.members.quorum() {
            self.declare_failure(id);
        }
    }

    /// Declares a store failed if another store has taken over its address more than a node timeout
    /// ago. This happens, for example, when a store loses its disk and restarts with a new id. No
    /// majority is required: gossip omits stores without an address, so no failure reports would
    /// arrive.
    pub(super) fn check_store_without_address(&mut self, id: StoreId) {
        let (now, member) = (self.now.instant, &mut self.members[id]);
        let since = *member.ping_sent.get_or_insert(now);
        let is_overdue = !member.has_failed() && now.since(since) > self.settings.node_timeout;
        if is_overdue && self.has_lease_expired(id) {
            self.declare_failure(id);
        }
    }

    fn declare_failure(&mut self, id: StoreId) {
        self.set_failed(id);
        self.log(format!("node failed member={id}"));
        let header = self.header(MessageFlags::default());
        self.broadcast(&Message { header, body: Body::Fail(id) }, |_| true);
    }

    pub(super) fn receive_failure(&mut self, sender: StoreId, id: StoreId) {
        let known = self.members.get(id).is_some_and(|member| !member.has_failed());
        if known && id != self.id() {
            self.set_failed(id);
            self.log(format!("node failed member={id} reporter={sender}"));
        }
    }

    fn set_failed(&mut self, id: StoreId) {
        let member = &mut self.members[id];
        member.flags.set(NodeFlags::PFAIL, false);
        member.flags.set(NodeFlags::FAIL, true);
        member.failed = Some(self.now.instant);
        self.changed();
    }

    /// Clears the `FAIL` flag of a store that answers again. A primary with slots keeps the flag
    /// for two node timeouts, so that a replica has time to replace it.
    pub(super) fn clear_failure(&mut self, id: StoreId) {
        let (now, delay) = (self.now.instant, self.settings.node_timeout * 2);
        let member = &mut self.members[id];
        let waited = member.failed.is_none_or(|time| now.since(time) > delay);
        if !member.is_voter() || waited {
            member.flags.set(NodeFlags::FAIL, false);
            self.log(format!("node reachable again member={id}"));
            self.changed();
        }
    }
}
