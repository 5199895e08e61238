//! The inputs of a host. Each method passes its input to the component that owns the state, and
//! then runs the driver, which steps the node with whatever the component has queued.

use crate::{
    AcceptError, Arrival, BadFrame, CacheCall, Chunk, DiskDone, DiskLane, Flow, Host, IdentityCall,
    InboundId, KeyName, LinkId, OpenedBackup, PasswordReset, Reading, StreamId, TransportId,
    WorkResult, links::DialerInput, panic_text, work::TaskResult,
};
use access::KnownAddresses;
use base::{Lane, Now};
use bytes::Bytes;
use edge::{CacheReply, HostReply, IdentityError, IdentityReply, Reloaded, Views};
use membership::{Introduction, LinkRefusal, Secret};
use node::{Halt, Input, Node};
use std::{
    net::{IpAddr, SocketAddr},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    task::{Poll, Waker},
};
use store::ToNode;

/// Timers, and the life of the node.
impl Host {
    /// Processes all due timers, for a caller with only one thread.
    pub fn wake(&self, now: Now) {
        self.wake_node(now);
        self.wake_sessions(now);
    }

    /// Processes the due timers of the node, its links and its disk. It touches no session, so that
    /// consensus never waits for a response to be rendered. If sessions have work, it raises
    /// `Sessions::signal`, and `wake_sessions` must follow.
    pub fn wake_node(&self, now: Now) {
        let due = self.timers.expire_for_node(now.instant);
        if due.node {
            self.lanes.push(Input::Wake);
            self.lanes.resume_clients();
        }
        if due.reclaim {
            self.disk.reclaim(now);
        }
        if due.links {
            self.links.wake(now);
        }
        let ready = self.driver.run_one_batch(now);
        self.sessions.defer(ready, due.sessions);
    }

    /// Processes the due timers of sessions, and the outputs that `wake_node` has left for them.
    pub fn wake_sessions(&self, now: Now) {
        let due = self.timers.expire_for_sessions(now.instant);
        if due.udp {
            self.udp.post(nacos::UdpInput::Wake);
        }
        if due.audit {
            self.auditor.submit_repeats(now);
        }
        if due.shedding
            && let Some(batch) = self.sessions.next_to_shed(now)
        {
            self.drain(now, &batch);
        }
        self.sessions.wake(now, &due);
        self.driver.run(now);
        self.timers.sessions_woken();
    }

    /// Makes the node unready, so that load balancers send no new clients. It serves as before.
    pub fn announce_stop(&self, now: Now) {
        self.driver.step(now, Input::Stopping);
    }

    /// Begins to hand the cache primaries over. [`Self::leave`] waits for that until `limit` has
    /// passed.
    pub fn hand_over_primaries(&self, now: Now, limit: base::Duration) {
        self.driver.step(now, Input::HandOverPrimaries(limit));
    }

    /// Prepares the node to stop. The node transfers its leadership and announces its departure to
    /// the peers. `Lifecycle::has_left` returns `true` when this is done; how long that takes
    /// depends on the peers.
    pub fn leave(&self, now: Now) {
        self.driver.step(now, Input::Leave);
    }

    /// Lets the election timer expire now. Only simulations call this.
    pub fn expire_election_timer(&self, now: Now) {
        self.driver.step(now, Input::ElectionTimeout);
    }

    /// Calls `run`, which is the loop of a worker thread. If `run` panics, the node halts, because
    /// no other thread takes over this work.
    pub fn halt_on_panic(&self, run: impl FnOnce()) {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(run)) {
            self.driver.halt(Halt::transient(panic_text(panic.as_ref())));
        }
    }

    /// Proposes the next change that the reset still needs: create the user, set the password, or
    /// grant the role. Returns `true` once the reset is complete. Call it repeatedly until then,
    /// because a proposal can fail, for example without a leader.
    pub fn reset_administrator(&self, now: Now, reset: &PasswordReset) -> bool {
        let Some(input) = reset.next_request(&self.views.access()) else { return true };
        // If the lane is full, the request is dropped, and the next call tries again.
        if self.lanes.try_push(input).is_ok() {
            self.driver.run(now);
        }
        false
    }

    /// The addresses from which users have logged in, which `server` stores. The `Arc` is the same
    /// until they change.
    #[must_use]
    pub fn known_addresses(&self, now: Now) -> Arc<KnownAddresses> {
        self.driver.read(now, Node::known_addresses)
    }

    /// Takes over the known addresses from before a restart. Call it before the first client
    /// connects.
    pub fn restore_known_addresses(&self, now: Now, known: Arc<KnownAddresses>) {
        self.driver.restore_known_addresses(now, known);
    }

    /// Adds the load since the last call. `requests` is the number of all requests since the start.
    pub fn record_load(&self, now: Now, requests: u64) {
        self.load.record(now, &self.driver.read(now, Node::counters), requests);
    }
}

/// Clients.
impl Host {
    /// Processes something received on a connection. Unless another thread is stepping the node,
    /// all resulting work is done when this method returns. The exception is work that waits for
    /// the disk, a worker thread, another node or another client, or for the timer during a burst.
    pub fn deliver(&self, now: Now, transport: TransportId, arrival: Arrival) {
        if self.sessions.deliver(now, transport, arrival) {
            self.driver.run(now);
        }
    }

    /// Records that the previous chunk of a stream was sent, and polls the next one; `None` at the
    /// end of the stream.
    pub fn poll_stream(
        &self,
        now: Now,
        transport: TransportId,
        stream: StreamId,
        waker: &Waker,
    ) -> Poll<Option<Chunk>> {
        let Some(connection) = self.connections.connection(transport) else {
            return Poll::Ready(None);
        };
        let has_sent = connection.streams().accept_rest(now.instant, stream);
        if let (true, StreamId::Events(call)) = (has_sent, stream)
            && self.sessions.chunk_sent(now, transport, call)
        {
            self.driver.run(now);
        }
        connection.streams().poll(stream, waker)
    }

    /// Removes a closed connection, and ends its sessions. The journal records `reason`, unless a
    /// session closed the connection for another reason.
    pub fn close(&self, now: Now, transport: TransportId, reason: &'static str) {
        if self.sessions.close(now, transport, reason) {
            self.driver.run(now);
        }
    }

    /// Processes a received datagram.
    pub fn datagram(&self, now: Now, from: SocketAddr, bytes: Bytes) {
        self.udp.post(nacos::UdpInput::Datagram { from, bytes });
        self.driver.run(now);
    }

    /// Marks the node as about to stop, which its status then shows. Returns all open connections,
    /// which the caller passes to `drain`.
    pub fn begin_drain(&self) -> Vec<TransportId> {
        self.views.drain();
        self.connections.transports()
    }

    /// Upper bound for the number of instances that this node's clients register again when they
    /// move.
    pub fn instances_to_move(&self, now: Now) -> usize {
        self.driver.read(now, Node::status).counts.responsible_instances
    }

    /// Asks the clients of these connections to use another node. A client with a gRPC stream is
    /// notified, and is disconnected if it does not leave by itself. Any other connection is closed
    /// after its pending requests are answered.
    pub fn drain(&self, now: Now, transports: &[TransportId]) {
        let asked = self.sessions.ask_to_move(now, transports);
        self.driver.run(now);
        for connection in asked {
            connection.retire_unless_sdk();
        }
    }
}

/// Peers. The module `links` describes the order of the calls.
impl Host {
    /// Reports that both lanes of a dialed link are connected and that both ends have
    /// authenticated. If this node authenticated with a join token, `welcome` is the cluster secret
    /// that the peer has sent. The link is then closed and dialed again with that secret.
    pub fn link_opened(&self, now: Now, link: LinkId, peer: Introduction, welcome: Option<Secret>) {
        self.links.opened(now, link, peer, welcome);
        self.driver.run(now);
    }

    /// Reports that the other node refused the link.
    pub fn link_refused(&self, now: Now, link: LinkId, why: LinkRefusal) {
        self.links.step_dialer(now, DialerInput::Refused { link, why });
        self.driver.run(now);
    }

    /// Reports that a link was lost, or that dialing failed.
    pub fn link_closed(&self, now: Now, link: LinkId, reason: String) {
        self.links.step_dialer(now, DialerInput::Closed { link, why: reason });
        self.driver.run(now);
    }

    /// Like [`Self::link_closed`], if the other machine has closed or reset the connection.
    pub fn link_closed_by_peer(&self, now: Now, link: LinkId, reason: String) {
        self.links.step_dialer(now, DialerInput::ClosedByPeer { link, why: reason });
        self.driver.run(now);
    }

    /// Reports that dialing failed because the other machine has answered that nothing listens at
    /// the port (`ECONNREFUSED`).
    pub fn link_port_closed(&self, now: Now, link: LinkId, reason: String) {
        self.links.step_dialer(now, DialerInput::PortClosed { link, why: reason });
        self.driver.run(now);
    }

    /// Processes a frame that has come back on a dialed link.
    ///
    /// # Errors
    /// If the frame is not a valid status. The caller must close the link.
    pub fn link_status(&self, now: Now, link: LinkId, frame: &[u8]) -> Result<(), BadFrame> {
        self.links.receive_status(now, link, frame)?;
        self.driver.run(now);
        Ok(())
    }

    /// Accepts a connection from a peer that has authenticated with `key` and has sent its
    /// `Introduction`. Closes an earlier connection with the same node and lane.
    ///
    /// # Errors
    /// If the connection is rejected. The caller must close it, unless the error is
    /// `AcceptError::Undecided`; in that case, try again shortly.
    pub fn accept(
        &self,
        now: Now,
        peer: &Introduction,
        lane: Lane,
        key: KeyName,
    ) -> Result<InboundId, AcceptError> {
        let accepted = self.links.accept(now, peer, lane, key);
        if accepted.as_ref().is_err_and(AcceptError::is_reported_to_node) {
            self.driver.run(now);
        }
        accepted
    }

    /// Reports that an accepted connection leads from the address `from` to the local address `to`.
    /// While it is open, the node warns if the peer advertises a [`membership::WrongAddress`].
    pub fn check_peer_address(&self, now: Now, inbound: InboundId, from: IpAddr, to: IpAddr) {
        self.links.check_address(inbound, from, to);
        self.driver.run(now);
    }

    /// Processes a frame from an accepted connection, and then steps the node with the resulting
    /// input.
    ///
    /// # Errors
    /// If the frame is invalid. The caller must close the connection; nothing else changed.
    pub fn peer_frame(&self, now: Now, inbound: InboundId, frame: Bytes) -> Result<Flow, BadFrame> {
        self.peer_frames(now, inbound, [frame])
    }

    /// Like [`Self::peer_frame`], for the frames of one read. The node handles them together, so
    /// they share its disk write and its replies. Once reading must pause, no more are taken.
    ///
    /// # Errors
    /// If a frame is invalid. The caller must close the connection; earlier frames are processed.
    pub fn peer_frames(
        &self,
        now: Now,
        inbound: InboundId,
        frames: impl IntoIterator<Item = Bytes>,
    ) -> Result<Flow, BadFrame> {
        let mut received = Ok(());
        for frame in frames {
            received = self.links.receive(now, inbound, frame);
            if received.is_err() || self.links.reading(inbound) != Reading::Go {
                break;
            }
        }
        self.driver.run(now);
        received?;
        Ok(if self.links.reading(inbound) == Reading::Pause { Flow::Pause } else { Flow::Go })
    }

    /// Reports that more bytes of an incomplete frame have arrived. Call this about twice a second
    /// during a long frame.
    pub fn peer_progress(&self, now: Now, inbound: InboundId) {
        self.links.note_activity(inbound);
        self.driver.run(now);
    }

    /// Reports that an accepted connection was closed.
    pub fn inbound_closed(&self, now: Now, inbound: InboundId) {
        self.links.close_inbound(inbound);
        self.driver.run(now);
    }

    /// Reports that a node at the address `by` has dialed this node and treats it as a member of
    /// its cluster. This node has no cluster secret, so it could not authenticate the dialing node.
    pub fn member_expected(&self, now: Now, by: IpAddr) {
        self.driver.step(now, Input::MemberExpected { by });
    }
}

/// The disk, the workers, the stores, and other work that the caller has taken.
impl Host {
    /// Processes completions of disk jobs.
    pub fn disk_done(&self, now: Now, lane: DiskLane, done: Vec<DiskDone>) {
        self.disk.finish_batch(lane);
        for done in done {
            match done {
                DiskDone::IdentityKept => self.lanes.push(Input::IdentityKept),
                DiskDone::Snapshot(done) => self.links.snapshot_done(now, done),
                DiskDone::Backup(OpenedBackup { to, id, backup }) => {
                    self.driver.answer(now, to, id, HostReply::BackupBegun(backup));
                }
                DiskDone::Persisted(id) => self.lanes.push(Input::Persisted(id)),
                DiskDone::Checkpointed(applied) => self.lanes.push(Input::Checkpointed(applied)),
                DiskDone::Loaded { id, rows } => self.lanes.push(Input::Loaded { id, rows }),
                DiskDone::Piece { rows, next } => {
                    self.disk.restored_piece(rows, next);
                    self.driver.run(now);
                }
                DiskDone::Appended(bytes) => self.disk.count_appended(bytes),
                DiskDone::Next(job) => self.disk.push(job),
                DiskDone::Expired(through) => self.lanes.push(Input::CompactLog(through)),
                DiskDone::WarmStartBroken => self.lanes.push(Input::WarmStartBroken),
                DiskDone::Full(is_full) => self.disk.set_full(now, lane, is_full),
                DiskDone::Failed(reason) => self.driver.fail(now, &reason),
            }
        }
        if self.disk.report_damage() {
            self.driver.run(now);
        }
        self.driver.run(now);
    }

    /// Sets the TLS certificates of this node. The first call must precede the disk jobs.
    pub fn set_certificates(&self, now: Now, all: Vec<edge::Certificate>) {
        self.driver.step(now, Input::Certificates(all));
    }

    /// Reports that the node at a dialed address has presented an expired certificate.
    pub fn peer_certificate_expired(&self, now: Now, address: membership::Address) {
        self.driver.step(now, Input::PeerCertificateExpired(address));
    }

    /// Sets the size of the disk in bytes, from which the leader derives the size limit of the
    /// config history.
    pub fn set_disk_capacity(&self, now: Now, bytes: u64) {
        self.driver.step(now, Input::DiskCapacity(bytes));
    }

    /// Sets the free space of the disk in bytes. Configs stop growing before it runs out.
    pub fn set_disk_available(&self, now: Now, bytes: u64) {
        self.driver.step(now, Input::DiskAvailable(bytes));
        // If another thread is stepping the node, the next measurement sees the change.
        let needs_space = self.driver.read(now, Node::needs_disk_space);
        if self.lifecycle.halted().is_none() {
            self.disk.set_needs_space(now, needs_space);
        }
    }

    /// Processes the result of a worker job.
    pub fn work_done(&self, now: Now, done: WorkResult) {
        if self.disk.report_damage() {
            self.driver.run(now);
        }
        match done.result {
            TaskResult::Secrets(secrets) => {
                self.first_secrets.hashed(&secrets);
                self.driver.step(now, Input::Secrets(secrets));
            }
            TaskResult::Computed(result) => self.driver.step(now, Input::Computed(result)),
            TaskResult::NodeRead(read) => {
                if self.sessions.answer_node_read(now, read) {
                    self.driver.run(now);
                }
            }
            TaskResult::Step(step) => {
                for (session, id) in done.owner.into_requests() {
                    self.sessions.run_heavy_step(now, session, &step);
                    self.driver.answer(now, session, id, HostReply::Stepped);
                }
            }
            TaskResult::Reply(reply) => {
                self.driver.answer_all(now, done.owner.into_requests(), reply);
            }
        }
    }

    /// Reports the result of a health check.
    pub fn checked(&self, now: Now, id: u64, healthy: bool) {
        self.driver.step(now, Input::Checked { id, healthy });
    }

    /// Reports whether the receiver of a webhook has accepted the event from `deliveries`.
    pub fn delivered(&self, now: Now, webhook: Arc<str>, result: Result<(), webhook::Failure>) {
        self.driver.step(now, Input::Delivered { webhook, result });
    }

    /// Sends the result of a reload to all clients that have requested one.
    pub fn reloaded(&self, now: Now, result: &Result<Reloaded, Arc<str>>) {
        for (session, id) in self.reloads.take() {
            self.driver.answer(now, session, id, HostReply::Reloaded(result.clone()));
        }
    }

    /// Sends the replies of the stores to the client that waits for them.
    pub fn answer_cache_call(&self, now: Now, call: &CacheCall, replies: Vec<CacheReply>) {
        self.driver.answer(now, call.session, call.id, HostReply::Cache(replies));
    }

    /// Passes a provider's answer to the sessions that wait for it.
    pub fn identity_answered(
        &self,
        now: Now,
        call: IdentityCall,
        answer: Result<IdentityReply, IdentityError>,
    ) {
        self.driver.answer_all(
            now,
            self.identity_requests.finish(call),
            HostReply::Identity(answer),
        );
    }

    /// Passes an output of the store with this number to the node.
    pub fn deliver_store_mail(&self, now: Now, store: u8, mail: ToNode) {
        self.stores.pass_to_node(store, mail);
        self.driver.run(now);
    }

    /// Sets the address that the stores announce to clients: see [`shards::Input::Address`].
    pub fn set_store_ip(&self, now: Now, ip: IpAddr) {
        self.driver.step(now, Input::StoreIp(ip));
    }

    /// Tells the node why the store with this number cannot use its files, or with `None` that it
    /// tries again.
    pub fn report_store_damage(&self, now: Now, store: u8, reason: Option<Arc<str>>) {
        self.driver.step(now, Input::StoreDamage(store, reason));
    }
}
