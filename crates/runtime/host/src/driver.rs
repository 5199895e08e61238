//! Processing of queued inputs by the node, on the thread that delivered them.

mod outputs;
#[cfg(test)]
mod tests;

use crate::{
    DiskJobs, FirstSecrets, Interceptor, Lifecycle, Links, QueuedJob, Sessions, Settings, Timers,
    ViewStore,
    clock::ClockCeiling,
    interceptor::PassThrough,
    lanes::{Lanes, can_wait},
    mutex::{Mutex, lock, rank, try_lock},
    session::Ready,
    timers::Timer,
    wiring::{Components, Shared},
};
use access::KnownAddresses;
use base::{ConnectionId, Duration, Instant, Now, RequestId, Rng};
use edge::HostReply;
use node::{Halt, Input, LargeWrite, Node, Output};
use outputs::OutputRouter;
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

/// A thread steps the inputs of other threads for this long, and then leaves the rest to the timer.
/// Its own task waits meanwhile, and may be the one that reads the heartbeats of a peer.
const DRIVE_TIME_MAX: Duration = Duration::from_millis(10);
/// Work for clients after which a batch ends; see [`Node::work_done`]. It takes a few milliseconds.
/// An input is atomic, so the last one of a batch can exceed the limit.
const BATCH_WORK_MAX: u64 = 256;

/// State behind the node's lock.
pub(crate) struct NodeCell {
    node: Node,
    rng: Rng,
    ceiling: ClockCeiling,
    interceptor: Box<dyn Interceptor>,
    /// Whether the Raft engine has been offered a snapshot from a peer, and has not yet installed
    /// or rejected it.
    offered: bool,
    /// The last `Input::DiskPending`.
    disk_pending_since: Option<Instant>,
}

impl NodeCell {
    pub(crate) fn new(node: Node, rng: Rng, ceiling: ClockCeiling) -> Self {
        let interceptor = Box::new(PassThrough);
        Self { node, rng, ceiling, interceptor, offered: false, disk_pending_since: None }
    }
}

/// The only owner of the node.
///
/// # Invariants
///
/// * A thread that finds the node locked leaves its inputs in the lanes. So whoever releases the
///   lock checks the lanes again.
/// * While the clients' lanes are paused, the node's timer is due. It resumes them.
/// * Sessions are stepped only after the lock is released.
/// * A halted node is never stepped with another batch.
pub(crate) struct Driver {
    node: Mutex<NodeCell, { rank::MACHINE }>,
    outputs: OutputRouter,

    sessions: Arc<Sessions>,
    links: Arc<Links>,
    disk: Arc<DiskJobs>,
    first_secrets: Arc<FirstSecrets>,
    lifecycle: Arc<Lifecycle>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
}

impl Driver {
    pub(crate) fn new(
        settings: &Settings,
        shared: &Shared,
        components: &Components,
        sessions: &Arc<Sessions>,
        node: NodeCell,
    ) -> Self {
        Self {
            node: Mutex::new(node),
            outputs: OutputRouter::new(settings, shared, components),
            sessions: Arc::clone(sessions),
            links: Arc::clone(&components.links),
            disk: Arc::clone(&components.disk),
            first_secrets: Arc::clone(&components.first_secrets),
            lifecycle: Arc::clone(&shared.lifecycle),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
        }
    }

    /// Steps the node, and the sessions that receive its outputs, until no work is left.
    pub(crate) fn run(&self, now: Now) {
        let (mut ready, mut has_driven) = (Ready::new(), false);
        loop {
            self.sessions.step(now, &mut ready);
            if let Some(latest) = self.lanes.advance(now) {
                if has_driven
                    && latest.instant.since(now.instant) > DRIVE_TIME_MAX
                    && ready.is_empty()
                {
                    return self.timers.set(Timer::Node, Some(now.instant));
                }
                if self.try_drive(now, &mut ready) {
                    has_driven = true;
                    continue;
                }
            }
            if ready.is_empty() {
                break;
            }
        }
    }

    /// Steps only the node, with one batch, and leaves further inputs to the timer. Returns the
    /// sessions that must be stepped.
    pub(crate) fn run_one_batch(&self, now: Now) -> Ready {
        let mut ready = Ready::new();
        if !self.lanes.is_empty() && self.try_drive(now, &mut ready) && !self.lanes.is_empty() {
            self.timers.set(Timer::Node, Some(now.instant));
        }
        ready
    }

    /// Queues an input for the node, and runs.
    pub(crate) fn step(&self, now: Now, input: Input) {
        self.lanes.push(input);
        self.run(now);
    }

    /// Passes a reply of the host to a session, unless it has ended, and runs.
    pub(crate) fn answer(&self, now: Now, session: ConnectionId, id: RequestId, reply: HostReply) {
        if self.sessions.answer(now, session, id, reply) {
            self.run(now);
        }
    }

    /// Like [`Self::answer`], for requests that share one reply.
    pub(crate) fn answer_all(
        &self,
        now: Now,
        requests: Vec<(ConnectionId, RequestId)>,
        reply: HostReply,
    ) {
        let replies = std::iter::repeat_n(reply, requests.len());
        for ((session, id), reply) in requests.into_iter().zip(replies) {
            self.answer(now, session, id, reply);
        }
    }

    /// Waits for the node's lock, and reads from the node.
    pub(crate) fn read<T>(&self, now: Now, read: impl FnOnce(&Node) -> T) -> T {
        let value = self.inspect(read);
        // Another thread may have queued an input meanwhile, and relies on the lock holder to
        // process it.
        self.run(now);
        value
    }

    /// Like [`Self::read`], but without side effects. No other thread may use the host meanwhile:
    /// its inputs would stay queued.
    pub(crate) fn inspect<T>(&self, read: impl FnOnce(&Node) -> T) -> T {
        read(&lock(&self.node).node)
    }

    pub(crate) fn restore_known_addresses(&self, now: Now, known: Arc<KnownAddresses>) {
        lock(&self.node).node.restore_known_addresses(known);
        self.run(now);
    }

    pub(crate) fn intercept(&self, interceptor: Box<dyn Interceptor>) {
        lock(&self.node).interceptor = interceptor;
    }

    /// Halts the node because the disk is not reliable any more.
    pub(crate) fn fail(&self, now: Now, reason: &str) {
        let mut cell = lock(&self.node);
        let last = cell.node.stop(now, reason);
        drop(cell);
        if let Some(Output::Halt(halt)) = last {
            self.halt(halt);
        }
    }

    /// Stops the node for good, and closes all connections and links.
    pub(crate) fn halt(&self, halt: Halt) {
        self.lifecycle.halt(halt, || {
            self.disk.end();
            self.sessions.end();
            self.links.end();
        });
    }

    /// Holds the node's lock, as a busy thread does.
    #[cfg(test)]
    pub(crate) fn hold(&self) -> std::sync::MutexGuard<'_, NodeCell> {
        self.node.hold()
    }

    /// Steps the node with one batch, after which the caller must check the lanes again. Returns
    /// `false` if the node has halted, or if another thread holds its lock and so will process the
    /// queued inputs.
    fn try_drive(&self, now: Now, ready: &mut Ready) -> bool {
        let Some(mut cell) = try_lock(&self.node) else { return false };
        if self.lifecycle.halted().is_some() {
            self.lanes.clear();
            return false;
        }
        let stepped = catch_unwind(AssertUnwindSafe(|| self.drive(now, &mut cell, ready)));
        match stepped {
            Ok(large_writes) => {
                drop(cell);
                for write in large_writes {
                    let input = write.encode(&|key, md5| self.views.published_content(key, md5));
                    self.lanes.push(input);
                }
                self.views.trim_past_lists();
                true
            }
            Err(panic) => {
                // The replies of a broken step must not leave.
                ready.clear();
                // Still under the lock, or another thread could step the broken node first.
                self.halt(Halt::transient(panic_text(panic.as_ref())));
                false
            }
        }
    }

    /// Steps the node with one batch and distributes its outputs. The caller holds the node's lock,
    /// and encodes the returned writes after releasing it.
    #[inline(never)] // `bench steps` counts the instructions of each call.
    fn drive(&self, now: Now, cell: &mut NodeCell, ready: &mut Ready) -> Vec<LargeWrite> {
        let (now, batch) = self.lanes.take_batch(now);
        self.watch_disk(now, cell);
        self.step_batch(now, cell, batch);
        let (mut halted, mut large_writes) = (None, Vec::new());
        while halted.is_none()
            && let Some(output) = cell.interceptor.poll(&mut cell.node)
        {
            match output {
                Output::Halt(halt) => halted = Some(halt),
                Output::NeedSecrets => self.first_secrets.create(&mut cell.rng),
                Output::Encode(write) => large_writes.push(*write),
                output => self.outputs.route(now, output, ready),
            }
        }
        if cell.offered && !cell.node.installs() {
            cell.offered = false;
            self.links.snapshot_decided();
        }
        if let Some(ceiling) = cell.ceiling.raise(now, cell.node.clock_high_water()) {
            self.disk.push(QueuedJob::Clock(ceiling));
        }
        self.watch_disk(now, cell);
        let deadline =
            if self.lanes.are_clients_paused() { Some(now.instant) } else { cell.node.deadline() };
        self.timers.set(Timer::Node, deadline);
        self.links.resume_inbounds();
        if let Some(halt) = halted {
            self.halt(halt);
        }
        large_writes
    }

    /// Steps the node until the batch ends, or its clients have used up their share.
    ///
    /// In that case, releasing the lock is not enough. The threads that bring more such inputs also
    /// run the timer and the links to peers, so they must be kept from starting the next batch.
    fn step_batch(&self, now: Now, cell: &mut NodeCell, batch: Vec<Input>) {
        let mut inputs = batch.into_iter();
        let mut work = 0;
        while work < BATCH_WORK_MAX {
            let Some(input) = inputs.next() else { return };
            let is_limited = can_wait(&input);
            let work_before = cell.node.work_done();
            cell.offered |= crate::links::offers_snapshot(&input);
            cell.interceptor.step(&mut cell.node, now, input);
            if is_limited {
                work += cell.node.work_done() - work_before;
            }
        }
        self.lanes.pause_clients(inputs.collect());
    }

    /// Tells the node how long its disk has been busy. The node itself does not know all jobs.
    fn watch_disk(&self, now: Now, cell: &mut NodeCell) {
        let since = self.disk.watch(now.instant);
        if since != cell.disk_pending_since {
            cell.disk_pending_since = since;
            cell.node.step(now, Input::DiskPending(since));
        }
    }
}

/// Describes a caught panic for the log.
#[must_use]
pub fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned());
    format!("broken invariant: {}", text.unwrap_or_else(|| "unknown".to_owned()))
}
