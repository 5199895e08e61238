//! Comparison of the service lists of all nodes, on request of an operator.
//!
//! ```text
//! operator ─► n1 ── VerifyRequest{range, a checksum for each service in it} ──► every peer
//!               ◄── VerifyReply{services that differ there, instance by instance} ──
//!             n1 compares the replies with its current lists and reports the differences
//! ```
//!
//! Both messages are sent behind the deltas of their node. So new registrations have arrived before
//! the comparison, and a reported difference is usually a lasting one. The exception is a peer with
//! more unsent records than a link carries at once (`Convergence::unsent`); a second comparison
//! shows whether the difference remains. A peer is reported as silent if a message is lost or the
//! reply takes longer than `VERIFY_TIMEOUT`.
//!
//! No step reads the instances of a list. It takes the immutable list, which the writer of the link
//! encodes, or a worker compares.

use super::PeerBody;
use crate::{
    Effect, InstanceAddress, InstanceDigest, InstanceList, Naming, Refusal, Reply, ServiceDigest,
    ServiceKey,
    context::Context,
    digest::{differing_addresses, instance_digests, instances_of},
    execute::Execution,
    limits::{
        ADDRESSES_PER_DIFFERENCE_MAX, DIFFERENCES_PER_PEER_MAX, DIGESTS_PER_PAGE, VERIFICATIONS_MAX,
    },
    view::Views,
};
use base::{ConnectionId, Deferred, Duration, HybridTime, Instant, NodeId, RequestId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Timeout for the replies of other nodes.
pub const VERIFY_TIMEOUT: Duration = Duration::from_secs(2);

/// Estimated size of an encoded `InstanceDigest`, or of the name of a service.
const DIGEST_BYTES: usize = 48;

/// Result of a comparison, for one page of services.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VerifyReport {
    /// Number of services on this node in the page.
    pub services: usize,
    /// Services that peers list differently.
    pub differences: Vec<Difference>,
    /// Whether there are more differences than these.
    pub more_differences: bool,
    /// Peers that replied.
    pub answered: Vec<NodeId>,
    /// Nodes that did not reply.
    pub silent: Vec<NodeId>,
    /// Last service of the page, if more services follow.
    pub last: Option<ServiceKey>,
}

/// A service that a peer lists differently.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The peer with the other list.
    pub peer: NodeId,
    /// The service that differs.
    pub service: ServiceKey,
    /// Number of differing addresses. For a service that is too large for a detailed comparison:
    /// its number of instances.
    pub addresses_count: usize,
    /// The differing addresses, at most [`ADDRESSES_PER_DIFFERENCE_MAX`]; empty for a service that
    /// is too large.
    pub addresses: Vec<InstanceAddress>,
}

/// Requests a comparison: the checksums of the sender's services in a range.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct VerifyRequest {
    number: u64,
    /// The range starts after this service; `None` means with the first one.
    after: Option<ServiceKey>,
    /// The range ends with this service; `None` means with the last one.
    until: Option<ServiceKey>,
    services: Vec<ServiceDigest>,
}

/// Reply to `VerifyRequest`: the services that differ, as the replying node lists them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct VerifyReply {
    number: u64,
    services: Vec<(ServiceKey, PeerList)>,
    more: bool,
    /// Estimated size of the encoding; known only to the sender.
    #[serde(skip)]
    pub(super) bytes: usize,
}

/// Result of comparing the reply of one peer with the lists of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    number: u64,
    differences: Vec<Difference>,
}

/// Instances of a service, as a peer lists them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum PeerList {
    Instances(Deferred<Vec<InstanceDigest>>),
    /// Number of instances, if they do not fit into a message.
    Count(usize),
}

impl PeerList {
    /// Returns `None` if the lists have become equal since the request was sent.
    fn difference(
        &self,
        peer: NodeId,
        service: &ServiceKey,
        ours: &InstanceList,
    ) -> Option<Difference> {
        let (addresses_count, mut addresses) = match self.clone() {
            Self::Instances(theirs) => {
                let addresses = differing_addresses(&instance_digests(ours), &theirs.into_value());
                (addresses.len(), addresses)
            }
            Self::Count(count) => (count, Vec::new()),
        };
        addresses.truncate(ADDRESSES_PER_DIFFERENCE_MAX);
        let service = service.clone();
        (addresses_count > 0).then_some(Difference { peer, service, addresses_count, addresses })
    }
}

/// A comparison that waits for replies.
#[derive(Debug)]
struct Verification {
    to: ConnectionId,
    id: RequestId,
    due: Instant,
    /// Peers that have not replied yet.
    waiting_for: BTreeSet<NodeId>,
    /// Number of replies that a worker is comparing.
    comparing: usize,
    report: VerifyReport,
}

/// Comparisons that wait for replies.
#[derive(Debug)]
pub(crate) struct Verifications {
    last_number: u64,
    running: BTreeMap<u64, Verification>,
}

impl Verifications {
    pub(super) fn new(generation: HybridTime) -> Self {
        Self { last_number: generation.0, running: BTreeMap::new() }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        // All comparisons have the same timeout, so the oldest one is due first.
        self.running.values().find(|one| !one.waiting_for.is_empty()).map(|one| one.due)
    }

    /// Starts a comparison of the services after `after`, or refuses it if too many are running.
    fn start(
        &mut self,
        context: &mut Context,
        views: &Views,
        to: ConnectionId,
        id: RequestId,
        after: Option<&ServiceKey>,
    ) -> Result<(), Refusal> {
        if self.running.len() >= VERIFICATIONS_MAX {
            return Err(Refusal::Busy { limit: VERIFICATIONS_MAX });
        }
        let (services, more) = views.digests(after, None);
        let last = services.last().filter(|_| more).map(|last| last.service.clone());
        self.last_number += 1;
        let number = self.last_number;
        let report = VerifyReport {
            services: services.len(),
            silent: context.nodes.alive.difference(&context.nodes.linked).copied().collect(),
            last: last.clone(),
            ..VerifyReport::default()
        };
        let waiting_for = context.nodes.linked.clone();
        for peer in &waiting_for {
            let (after, until) = (after.cloned(), last.clone());
            let request = VerifyRequest { number, after, until, services: services.clone() };
            context.send(*peer, PeerBody::VerifyRequest(request));
        }
        let due = context.time.instant().after(VERIFY_TIMEOUT);
        self.running
            .insert(number, Verification { to, id, due, waiting_for, comparing: 0, report });
        Ok(())
    }

    /// Stops waiting for a disconnected peer.
    pub(super) fn give_up(&mut self, peer: NodeId) {
        for verification in self.running.values_mut() {
            if verification.waiting_for.remove(&peer) {
                verification.report.silent.push(peer);
            }
        }
    }

    /// Ends the comparisons that have timed out.
    fn expire(&mut self, now: Instant) {
        for verification in self.running.values_mut().filter(|one| one.due <= now) {
            verification.report.silent.extend(std::mem::take(&mut verification.waiting_for));
        }
    }

    /// Removes a comparison that waits for no more replies.
    fn take_finished(&mut self) -> Option<Verification> {
        let mut running = self.running.iter();
        let (number, _) =
            running.find(|(_, one)| one.waiting_for.is_empty() && one.comparing == 0)?;
        let number = *number;
        self.running.remove(&number)
    }
}

/// Replies to a peer with the services that this node lists differently.
pub(super) fn reply(context: &mut Context, views: &Views, from: NodeId, request: VerifyRequest) {
    let VerifyRequest { number, after, until, services: theirs } = request;
    if theirs.len() > DIGESTS_PER_PAGE || (until.is_some() && after >= until) {
        return context.invalid_message(from, "request for a comparison");
    }
    let (ours, mut more) = views.digests(after.as_ref(), until.as_ref());
    // Services after the end of this page were not examined.
    let end = ours.last().filter(|_| more).map(|last| last.service.clone());
    let sums = |list: Vec<ServiceDigest>| -> BTreeMap<ServiceKey, (usize, u64)> {
        list.into_iter().map(|one| (one.service, (one.instances, one.sum))).collect()
    };
    let (ours, theirs) = (sums(ours), sums(theirs));
    let keys: BTreeSet<&ServiceKey> = ours.keys().chain(theirs.keys()).collect();
    let instances_max = context.settings.instances_per_verify_reply_max;
    let (mut services, mut instances_count) = (Vec::new(), 0);
    for key in keys {
        if end.as_ref().is_some_and(|end| key > end) || ours.get(key) == theirs.get(key) {
            continue;
        }
        let count = ours.get(key).map_or(0, |(instances, _)| *instances);
        let is_too_large = count > instances_max;
        instances_count += if is_too_large { 0 } else { count };
        if services.len() >= DIFFERENCES_PER_PEER_MAX || instances_count > instances_max {
            more = true;
            break;
        }
        let list = if is_too_large {
            PeerList::Count(count)
        } else {
            let instances = instances_of(views, key);
            PeerList::Instances(Deferred::new(move || instance_digests(&instances)))
        };
        services.push((key.clone(), list));
    }
    let bytes = (1 + services.len() + instances_count) * DIGEST_BYTES;
    context.send(from, PeerBody::VerifyReply(VerifyReply { number, services, more, bytes }));
}

impl Naming {
    /// Starts a comparison. The reply follows when all peers have replied.
    pub(crate) fn verify(
        &mut self,
        to: ConnectionId,
        id: RequestId,
        after: Option<&ServiceKey>,
    ) -> Result<Execution, Refusal> {
        self.flush_deltas();
        self.peers.verifications.start(&mut self.context, &self.views, to, id, after)?;
        self.reply_to_verifications();
        Ok(Execution::Later)
    }

    pub(super) fn receive_verify_reply(&mut self, from: NodeId, reply: VerifyReply) {
        let VerifyReply { number, services, more, .. } = reply;
        if services.len() > DIFFERENCES_PER_PEER_MAX {
            return self.context.invalid_message(from, "reply to a comparison");
        }
        let Some(verification) = self.peers.verifications.running.get_mut(&number) else { return };
        if !verification.waiting_for.remove(&from) {
            return;
        }
        verification.report.more_differences |= more;
        verification.report.answered.push(from);
        if services.is_empty() {
            return self.reply_to_verifications();
        }
        verification.comparing += 1;
        let ours: Vec<_> = services.iter().map(|(key, _)| instances_of(&self.views, key)).collect();
        self.context.effect(Effect::Compare(Deferred::new(move || {
            let lists = services.iter().zip(&ours);
            let found =
                lists.filter_map(|((key, theirs), ours)| theirs.difference(from, key, ours));
            Comparison { number, differences: found.collect() }
        })));
    }

    pub(crate) fn compared(&mut self, Comparison { number, differences }: Comparison) {
        let verification = self.peers.verifications.running.get_mut(&number);
        let verification = verification.expect("a verification waits for its comparisons");
        verification.comparing -= 1;
        verification.report.differences.extend(differences);
        self.reply_to_verifications();
    }

    /// Ends the comparisons that have timed out.
    pub(crate) fn expire_verifications(&mut self) {
        self.peers.verifications.expire(self.context.time.instant());
        self.reply_to_verifications();
    }

    /// Reports the results of finished comparisons.
    pub(super) fn reply_to_verifications(&mut self) {
        while let Some(finished) = self.peers.verifications.take_finished() {
            let Verification { to, id, mut report, .. } = finished;
            report.silent.sort_unstable();
            report.answered.sort_unstable();
            report.differences.sort_by_key(|difference| difference.peer);
            self.reply(to, id, Reply::VerifyReport(Box::new(report)));
        }
    }
}
