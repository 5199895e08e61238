//! Forwarding of HTTP clients' requests to their responsible nodes.
//!
//! An HTTP client can send each request to a different node. One node is *responsible* for the
//! client. All nodes that agree on the set of live nodes compute the same one. Any other node
//! forwards the request over the link. It answers the client after it has received the reply and
//! merged the records in it, so the client reads its own write.
//!
//! ```text
//! client ─► n1 ── ForwardRequest{at} ──► n2, responsible: executes the request with an incarnation of time `at`
//!             ◄── ForwardReply ──    (n1 merges the records, then replies)
//! no link, no reply within `FORWARD_TIMEOUT`, or refused: n1 executes the request itself, with a later incarnation
//! ```
//!
//! Without a reply, n2 may have executed the request all the same, and taken the record over. So n1
//! needs the later incarnation even if it owns the record and the request changes nothing.
//! Otherwise n2, which gets no more beats, would remove the instance of a live client with the
//! greater version.
//!
//! After a timeout, n1 forwards no more requests to n2 until n2 acknowledges a delta. The link may
//! be cut, and TCP takes many seconds to detect this. Everything that n1 executes itself is sent to
//! all peers as a delta, so a reachable node soon sends an acknowledgement.
//!
//! So every reachable node accepts writes. The owner of a record is the node that last served its
//! client: a beat on a node that does not own the record moves the record there. While nodes
//! disagree about the live nodes, a record can move with each beat. Once they agree, the next beat
//! moves it to the responsible node, with a new incarnation, and it stays there. Apart from the
//! handoff of a stopping node, only a request of the client moves its record. Otherwise the new
//! owner would wait for beats from that moment, and dead instances would stay listed longer.
//!
//! The owner of an instance removes it after missing beats. Any other node that receives a beat
//! takes the record over or forwards the beat, and the new state is broadcast at once. So the
//! current owner is always the node that should have received the beats. A node that forwards a
//! beat also records the activity. If the responsible node fails, the time limit of the orphan
//! starts at this beat.
//!
//! A forwarded request is never forwarded again: the receiver executes or refuses it. A delayed
//! request cannot undo later actions of the client, because its writes have the time of the
//! original request (`distro::Input::ForwardedWrite`).

use super::PeerBody;
use crate::{
    ClientId, Instance, InstanceAddress, Naming, Registration, Reply, Request, ServiceKey,
    context::Context,
    ephemeral::{Ephemeral, key::RegistrationKey},
    limits::FORWARDS_PENDING_MAX,
};
use base::{ConnectionId, Duration, HybridTime, Instant, NodeId, RequestId};
use distro::{HYBRID_TIME_MAX, Input, Record, Version};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    iter,
    sync::Arc,
};

/// Timeout for the reply to a forwarded request.
pub const FORWARD_TIMEOUT: Duration = Duration::from_millis(300);

/// Maximum number of records in one reply.
const RECORDS_PER_REPLY_MAX: usize = 64;

/// The operation of a forwarded request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum ForwardOp {
    Register(Instance),
    Deregister,
    Beat(Option<Instance>),
}

/// A forwarded request, sent to the node that is responsible for the client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ForwardRequest {
    number: u64,
    /// Time of the request on the sender's hybrid clock.
    at: HybridTime,
    client: (Arc<str>, u16),
    service: ServiceKey,
    pub(crate) address: InstanceAddress,
    op: ForwardOp,
    /// Version of the client's registration on the sending node.
    known: Option<Version>,
}

impl ForwardRequest {
    pub(crate) fn is_beat(&self) -> bool {
        matches!(self.op, ForwardOp::Beat(_))
    }
}

/// The reply to a forwarded request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ForwardReply {
    number: u64,
    outcome: ForwardOutcome,
    /// Hybrid clock of the replying node. The forwarding node advances its own clock to this time,
    /// because a later request with an earlier time would be refused.
    clock: HybridTime,
    /// Records that the sender of the request may not have yet.
    pub(crate) records: Vec<Record<RegistrationKey, Registration>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum ForwardOutcome {
    Done,
    Beat { known: bool, interval: Duration },
    Refused,
}

#[cfg(test)]
impl ForwardRequest {
    /// A forged registration that no real node would send.
    pub(crate) fn forged(
        number: u64,
        at: HybridTime,
        one: &Instance,
        service: &ServiceKey,
    ) -> Self {
        let op = ForwardOp::Register(Instance { weight: 9.0, ..one.clone() });
        let (client, address) = ((one.ip.clone(), one.port), InstanceAddress::of(one));
        Self { number, at, client, service: service.clone(), address, op, known: None }
    }
}

#[cfg(test)]
impl ForwardReply {
    /// A forged reply that no real node would send.
    pub(crate) fn forged(number: u64, clock: HybridTime) -> Self {
        Self { number, outcome: ForwardOutcome::Done, clock, records: Vec::new() }
    }
}

/// A forwarded request without a reply.
#[derive(Debug)]
struct PendingForward {
    to: NodeId,
    due: Instant,
    /// The hybrid time right after that of the request. It is taken in advance, because the timeout
    /// can be noticed after a long pause, and must not override what the client has done elsewhere
    /// meanwhile.
    after: HybridTime,
    from: ConnectionId,
    id: RequestId,
    request: Request,
}

/// Forwarded requests that wait for a reply.
#[derive(Debug, Default)]
pub(crate) struct Forwarding {
    last_number: u64,
    pending: BTreeMap<u64, PendingForward>,
    due: BTreeSet<(Instant, u64)>,
    /// Nodes that did not answer a forwarded request in time, and have acknowledged no delta since.
    unresponsive: BTreeSet<NodeId>,
}

impl Forwarding {
    pub(super) fn new(generation: HybridTime) -> Self {
        Self { last_number: generation.0, ..Self::default() }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Number of forwarded requests that wait for a reply.
    pub(crate) fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// Marks a node as responsive: messages arrive in both directions.
    pub(super) fn mark_responsive(&mut self, node: NodeId) {
        self.unresponsive.remove(&node);
    }

    /// Ends the wait for a node that cannot reply any more. The requests that were forwarded to it
    /// time out at once.
    pub(super) fn give_up(&mut self, now: Instant, node: NodeId) {
        for (number, pending) in self.pending.iter_mut().filter(|(_, one)| one.to == node) {
            self.due.remove(&(pending.due, *number));
            pending.due = now;
            self.due.insert((now, *number));
        }
    }

    /// Forwards a request to the node that is responsible for its client. Returns the request if
    /// this node must execute it.
    pub(crate) fn forward(
        &mut self,
        context: &mut Context,
        ephemeral: &mut Ephemeral,
        from: ConnectionId,
        id: RequestId,
        request: Request,
    ) -> Option<Request> {
        let Some(to) = self.receiver(context, &request) else { return Some(request) };
        let number = self.last_number + 1;
        let Some(message) = forward_request(context, ephemeral, number, &request) else {
            return Some(request);
        };
        context.send(to, PeerBody::ForwardRequest(Box::new(message)));
        self.last_number = number;
        let due = context.time.instant().after(FORWARD_TIMEOUT);
        self.due.insert((due, number));
        let after = ephemeral.clock().tick(context.time.now());
        self.pending.insert(number, PendingForward { to, due, after, from, id, request });
        None
    }

    /// The peer to forward the request to. `None` if this node should execute it, or if the peer is
    /// unlikely to reply.
    fn receiver(&self, context: &Context, request: &Request) -> Option<NodeId> {
        let is_full = self.pending.len() >= FORWARDS_PENDING_MAX;
        if context.nodes.alive.is_empty()
            || is_full
            || request.check_lengths(context.settings.metadata_chars_max).is_err()
        {
            return None;
        }
        let (client, _) = subject(request)?;
        context.nodes.responsible_peer(client).filter(|to| !self.unresponsive.contains(to))
    }

    /// Removes a request to which `from` has replied.
    fn take(&mut self, from: NodeId, number: u64) -> Option<PendingForward> {
        self.pending.get(&number).filter(|pending| pending.to == from)?;
        let pending = self.pending.remove(&number)?;
        self.due.remove(&(pending.due, number));
        Some(pending)
    }

    /// Removes the next request that got no reply in time.
    fn take_expired(&mut self, now: Instant) -> Option<PendingForward> {
        self.due.first().filter(|(at, _)| *at <= now)?;
        let (_, number) = self.due.pop_first()?;
        let pending = self.pending.remove(&number).expect("what is due is pending");
        self.unresponsive.insert(pending.to);
        Some(pending)
    }
}

/// Client and service of a request; `None` for the kinds of request that are never forwarded.
fn subject(request: &Request) -> Option<(&ClientId, &ServiceKey)> {
    match request {
        Request::Register { client, service, .. }
        | Request::Deregister { client, service, .. }
        | Request::Beat { client, service, .. } => Some((client, service)),
        _ => None,
    }
}

/// Creates the message that forwards a request of an HTTP client; `None` for all other requests.
fn forward_request(
    context: &mut Context,
    ephemeral: &mut Ephemeral,
    number: u64,
    request: &Request,
) -> Option<ForwardRequest> {
    let address = |ip: &Arc<str>, port: &u16, cluster_name: &Arc<str>| InstanceAddress {
        ip: ip.clone(),
        port: *port,
        cluster_name: cluster_name.clone(),
    };
    let (client, service, address, op) = match request {
        Request::Register { client, service, instance } => {
            let address = InstanceAddress::of(instance);
            (client, service, address, ForwardOp::Register(instance.clone()))
        }
        Request::Deregister { client, service, ip, port, cluster_name } => {
            (client, service, address(ip, port, cluster_name), ForwardOp::Deregister)
        }
        Request::Beat { client, service, full, ip, port, cluster_name } => {
            (client, service, address(ip, port, cluster_name), ForwardOp::Beat(full.clone()))
        }
        _ => return None,
    };
    let ClientId::Address { ip, port } = client else { return None };
    let known = ephemeral.find(&RegistrationKey {
        service: service.clone().into(),
        address: Arc::new(address.clone()),
        client: Arc::new(client.clone()),
    });
    let version = known.map(|(_, entry)| entry.version);
    if let Some((key, _)) = known.filter(|_| matches!(op, ForwardOp::Beat(_))) {
        let key = key.clone();
        ephemeral.step(context, Input::Activity { key });
    }
    Some(ForwardRequest {
        number,
        at: ephemeral.clock().tick(context.time.now()),
        client: (ip.clone(), *port),
        service: service.clone(),
        address,
        op,
        known: version,
    })
}

impl Naming {
    /// Executes a request that a peer has forwarded, or refuses it.
    pub(super) fn execute_forwarded(&mut self, from: NodeId, request: ForwardRequest) {
        let ForwardRequest { number, at, client: (ip, port), service, address, op, known } =
            request;
        let key = RegistrationKey {
            service: self.views.shared_key(&service),
            address: Arc::new(address),
            client: Arc::new(ClientId::Address { ip, port }),
        };
        let needs_tombstone = known.is_some() || matches!(op, ForwardOp::Deregister);
        let is_refused = self.is_outdated(&key, &op, at) || self.context.nodes.is_leaving;
        let (outcome, changed) = if is_refused {
            (ForwardOutcome::Refused, Vec::new())
        } else {
            self.ephemeral.begin_forwarded(at);
            let outcome = self.execute_op(&key, op);
            (outcome, self.ephemeral.end_forwarded())
        };
        // Publishes before the clock is read for the reply. The clock is then past the new views,
        // so the next views of the forwarding node get greater versions.
        self.publish_changed();
        let registrations = self.ephemeral.registrations();
        let of_client = self.ephemeral.by_client().registrations_in(&key.client, &key.service);
        let unknown = of_client
            .into_iter()
            .filter(|key| registrations.get(key).is_some_and(|entry| Some(entry.version) != known));
        // The sender may list a registration or a fallback that this node has never had.
        let deleted = (needs_tombstone && registrations.get(&key).is_none()).then_some(key);
        let keys: BTreeSet<RegistrationKey> = unknown.chain(changed).chain(deleted).collect();
        let records = keys.iter().filter_map(|key| registrations.state(key));
        let records = records.take(RECORDS_PER_REPLY_MAX).collect();
        let clock = self.ephemeral.clock().last();
        let reply = ForwardReply { number, outcome, clock, records };
        self.context.send(from, PeerBody::ForwardReply(reply));
    }

    /// Whether the request is older than a state that it would overwrite.
    fn is_outdated(&self, key: &RegistrationKey, op: &ForwardOp, at: HybridTime) -> bool {
        let registrations = self.ephemeral.registrations();
        let of_client = self.ephemeral.by_client().registrations_in(&key.client, &key.service);
        let entry = of_client.first().and_then(|key| registrations.get(key));
        let is_healthy =
            entry.is_some_and(|entry| registrations.owns(entry) && entry.value.instance.healthy);
        if is_healthy && matches!(op, ForwardOp::Beat(_)) {
            return false; // it changes nothing
        }
        let at_address = self.ephemeral.at_address(&key.service, &key.address);
        let now = self.context.time.now();
        iter::once(key)
            .chain(&of_client)
            .chain(at_address.map(|(key, _)| key))
            .any(|key| registrations.is_outdated(now, key, at))
    }

    fn execute_op(&mut self, key: &RegistrationKey, op: ForwardOp) -> ForwardOutcome {
        let reply = match op {
            ForwardOp::Register(instance) if InstanceAddress::of(&instance) == *key.address => {
                self.register(&key.client, &key.service, vec![instance])
            }
            ForwardOp::Register(_) => return ForwardOutcome::Refused,
            ForwardOp::Deregister => Ok(self.deregister(key)),
            ForwardOp::Beat(full) => self.beat(key, full),
        };
        match reply {
            Ok(Reply::Done) => ForwardOutcome::Done,
            Ok(Reply::Beat { known, interval }) => ForwardOutcome::Beat { known, interval },
            // The sender then executes the request itself, so its client receives the exact error.
            Ok(_) | Err(_) => ForwardOutcome::Refused,
        }
    }

    /// Merges the records of a reply and answers the client.
    pub(super) fn receive_forward_reply(&mut self, from: NodeId, reply: ForwardReply) {
        self.peers.forwarding.mark_responsive(from);
        let ForwardReply { number, outcome, clock, mut records } = reply;
        if clock > HYBRID_TIME_MAX || records.len() > RECORDS_PER_REPLY_MAX {
            return self.context.invalid_message(from, "reply to a forwarded request");
        }
        self.ephemeral.clock().observe(self.context.time.now(), clock);
        self.ephemeral.share_record_texts(&mut self.context, &mut self.views, &mut records);
        for record in records {
            self.ephemeral.step(&mut self.context, Input::Merge { from, record });
        }
        // If the request is no longer pending, the reply is late: this node has already executed
        // the request itself.
        let Some(pending) = self.peers.forwarding.take(from, number) else { return };
        // Sessions rely on the type of a reply, so an outcome of another kind of request counts as
        // a refusal.
        let is_beat = matches!(pending.request, Request::Beat { .. });
        match outcome {
            ForwardOutcome::Done if !is_beat => self.reply(pending.from, pending.id, Reply::Done),
            ForwardOutcome::Beat { known: true, interval } if is_beat => {
                self.reply(pending.from, pending.id, Reply::Beat { known: true, interval });
            }
            // Executes the request here. The reply "unknown instance" is not final, because a peer
            // that has just started may lack records that this node has.
            ForwardOutcome::Done | ForwardOutcome::Beat { .. } | ForwardOutcome::Refused => {
                self.execute(pending.from, pending.id, pending.request);
            }
        }
    }

    /// Executes requests that got no reply in time, as far as the budget allows.
    pub(crate) fn execute_expired_forwards(&mut self) {
        while self.context.budget.has_room() {
            let now = self.context.time.instant();
            let Some(pending) = self.peers.forwarding.take_expired(now) else { return };
            self.context.budget.spend(1);
            let (client, service) = subject(&pending.request).expect("it was forwarded");
            let (client, service) = (Arc::new(client.clone()), self.views.shared_key(service));
            self.execute(pending.from, pending.id, pending.request);
            self.ephemeral.renew(&mut self.context, &client, &service, pending.after);
        }
    }
}
