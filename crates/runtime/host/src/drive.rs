//! Processing of queued inputs by the node, on the thread that delivered them.

use crate::{
    DiskDone, DiskLane, GeneratedPassword, Host, NodeCell, QueuedJob, Timers, Work, WorkResult,
    disk::{RECLAIM_INTERVAL, RECLAIM_INTERVAL_FULL},
    mutex::lock,
    session::{AnySlot, ClientsTask, Ready},
    start::{CLOCK_AHEAD_MS, CLOCK_RUNS, clock_ceiling},
    work::{RequestedRead, Task, TaskResult, WorkOwner},
};
use base::{ConnectionId, Duration, HybridTime, Instant, Now, RequestId, Rng};
use edge::{Notification, Reply, SessionEvent, Views};
use node::{DiskJob, Halt, Input, LargeWrite, Notice, Output, ViewUpdate};
use std::{
    net::IpAddr,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, TryLockError, atomic::Ordering},
};

/// A thread steps the inputs of other threads for this long, and then leaves the rest to the timer. Its own task waits
/// meanwhile, and may be the one that reads the heartbeats of a peer.
const DRIVE_TIME_MAX: Duration = Duration::from_millis(10);

impl Host {
    /// Processes all due timers, for a caller with only one thread.
    pub fn wake(&self, now: Now) {
        self.wake_node(now);
        self.wake_sessions(now);
    }

    /// Processes the due timers of the node, its links and its disk. It touches no session, so that consensus never waits for
    /// a response to be rendered. If sessions have work, it raises `signals.session`, and `wake_sessions` must follow.
    pub fn wake_node(&self, now: Now) {
        let is_due = |timer: Option<Instant>| timer.is_some_and(|at| at <= now.instant);
        let mut timers = lock(&self.timers);
        if is_due(timers.node) {
            timers.node = None;
            self.push_input(Input::Wake);
        }
        let reclaims = is_due(timers.reclaim);
        let links = is_due(timers.links);
        let sessions = is_due(timers.first_of_sessions());
        timers.is_waking_sessions |= sessions;
        drop(timers);
        if reclaims {
            self.schedule_reclaim(now);
            let must_urge = lock(&self.disk_jobs).must_urge_reclaim();
            if must_urge {
                self.push_disk_job(QueuedJob::UrgeReclaim);
            }
            for lane in DiskLane::ALL {
                self.push_disk_job(QueuedJob::Reclaim(lane));
            }
        }
        if links {
            self.wake_links(now);
        }
        let mut ready = Ready::new();
        let has_inputs = || !lock(&self.lanes).is_empty();
        if has_inputs() && self.try_drive(now, &mut ready) && has_inputs() {
            self.set_deadline(|timers| &mut timers.node, Some(now.instant));
        }
        if sessions || !ready.is_empty() || self.udp.has_input() || self.has_clients_task() {
            lock(&self.timers).ready.extend(ready);
            self.signals.session.raise();
        }
    }

    /// Processes the due timers of sessions, and the outputs that `wake_node` has left for them.
    pub fn wake_sessions(&self, now: Now) {
        let mut timers = lock(&self.timers);
        let mut due = Vec::new();
        while let Some(&(at, session)) = timers.sessions.first()
            && at <= now.instant
        {
            timers.sessions.pop_first();
            due.push(session);
        }
        if timers.udp.is_some_and(|at| at <= now.instant) {
            self.udp.post(nacos::UdpInput::Wake);
        }
        let moves = timers.moves.is_some_and(|at| at <= now.instant);
        let shedding = timers.shedding.take_if(|at| *at <= now.instant).is_some();
        let slow_clients = timers.slow_clients.take_if(|at| *at <= now.instant).is_some();
        let audit = timers.audit.take_if(|at| *at <= now.instant).is_some();
        let ready = std::mem::take(&mut timers.ready);
        drop(timers);
        if audit {
            self.submit_repeats(now);
        }
        if shedding {
            self.shed_clients(now);
        }
        if slow_clients {
            self.close_slow_clients(now);
        }
        let mut slots: Vec<Arc<dyn AnySlot>> =
            due.into_iter().filter_map(|session| self.slot(session)).collect();
        slots.iter().for_each(|slot| slot.wake());
        if moves {
            slots.extend(self.move_some(now));
        }
        slots.extend(ready.into_values());
        self.run(now, &slots);
        self.change_timers(|timers| timers.is_waking_sessions = false);
    }

    /// Processes completions of disk jobs.
    pub fn disk_done(&self, now: Now, lane: DiskLane, done: Vec<DiskDone>) {
        if lock(&self.disk_jobs).finish_batch(lane) {
            self.disk_signal(DiskLane::Log).raise();
        }
        for done in done {
            match done {
                DiskDone::IdentityKept => self.push_input(Input::IdentityKept),
                DiskDone::Snapshot(done) => self.snapshot_done(now, done),
                DiskDone::Backup(opened) => self.backup_opened(now, opened),
                DiskDone::Persisted(id) => self.push_input(Input::Persisted(id)),
                DiskDone::Checkpointed(applied) => self.push_input(Input::Checkpointed(applied)),
                DiskDone::Loaded { id, rows } => self.push_input(Input::Loaded { id, rows }),
                DiskDone::Piece { rows, next } => {
                    self.restored_piece(now, rows, next);
                }
                DiskDone::Appended(bytes) => lock(&self.disk_jobs).count_appended(bytes),
                DiskDone::Next(job) => self.push_disk_job(job),
                DiskDone::Expired(through) => self.push_input(Input::CompactLog(through)),
                DiskDone::Full(is_full) => self.set_disk_full(now, lane, is_full),
                DiskDone::Failed(reason) => self.fail(now, &reason),
            }
        }
        self.report_damage(now);
        self.run(now, &[]);
    }

    /// Tells the node once that its tables are damaged. The table worker can find that, or a worker that reads a backup.
    fn report_damage(&self, now: Now) {
        if let Err(error) = self.damage.check()
            && !self.is_damage_reported.swap(true, Ordering::Relaxed)
        {
            self.notice(Notice::TablesDamaged(error.to_string()));
            self.push_input(Input::TablesDamaged);
            self.run(now, &[]);
        }
    }

    fn set_disk_full(&self, now: Now, lane: DiskLane, is_full: bool) {
        // Stays locked, so that the reports of both workers reach the node in the order in which they were recorded.
        let mut queues = lock(&self.disk_jobs);
        if queues.set_disk_full(lane, is_full) {
            self.notice(if is_full { Notice::DiskFull } else { Notice::DiskFree });
            self.push_input(Input::DiskFull(is_full));
            drop(queues);
            self.schedule_reclaim(now);
        }
    }

    pub(crate) fn schedule_reclaim(&self, now: Now) {
        self.change_timers(|timers| {
            let queues = lock(&self.disk_jobs);
            let is_urgent = queues.is_disk_full() || queues.needs_space;
            let interval = if is_urgent { RECLAIM_INTERVAL_FULL } else { RECLAIM_INTERVAL };
            timers.reclaim = Some(now.instant.after(interval));
        });
    }

    /// Processes the result of a worker job.
    pub fn work_done(&self, now: Now, done: WorkResult) {
        self.report_damage(now);
        match done.owner {
            WorkOwner::Node => match done.result {
                TaskResult::Secrets(initial) => {
                    if let Some(generated) = &mut *lock(&self.generated_password) {
                        generated.hash = initial.password_hash.clone();
                    }
                    self.push_input(Input::Secrets(initial));
                    self.run(now, &[]);
                }
                TaskResult::Computed(result) => {
                    self.push_input(Input::Computed(result));
                    self.run(now, &[]);
                }
                TaskResult::NodeRead(read) => self.answer_node_read(now, read),
                TaskResult::Reply(_) => unreachable!("only sessions want replies"),
            },
            WorkOwner::Sessions(requests) => {
                let TaskResult::Reply(reply) = done.result else {
                    unreachable!("only the node wants secrets")
                };
                let replies = std::iter::repeat_n(reply, requests.len());
                for ((session, id), reply) in requests.into_iter().zip(replies) {
                    let Some(slot) = self.slot(session) else { continue };
                    slot.post(SessionEvent::Reply { id, reply: reply.into() });
                    self.run(now, &[slot]);
                }
            }
        }
    }

    /// Calls `run`, which is the loop of a worker thread. If `run` panics, the node halts, because no other thread takes
    /// over this work.
    pub fn halt_on_panic(&self, run: impl FnOnce()) {
        if let Err(panic) = catch_unwind(AssertUnwindSafe(run)) {
            self.halt(Halt::transient(panic_text(panic.as_ref())));
        }
    }

    /// Processes the queued inputs of the sessions in `slots`. Then steps the node, and the sessions that receive its
    /// outputs, until no work is left.
    pub(crate) fn run(&self, now: Now, slots: &[Arc<dyn AnySlot>]) {
        for slot in slots {
            slot.step(self, now);
        }
        let (mut ready, mut has_driven) = (Ready::new(), false);
        loop {
            for slot in ready.values() {
                slot.step(self, now);
            }
            ready.clear();
            self.step_udp(now);
            self.run_clients_tasks(now, &mut ready);
            let (latest, is_empty) = {
                let mut lanes = lock(&self.lanes);
                (lanes.advance(now), lanes.is_empty())
            };
            if !is_empty
                && has_driven
                && latest.instant.since(now.instant) > DRIVE_TIME_MAX
                && ready.is_empty()
            {
                return self.set_deadline(|timers| &mut timers.node, Some(now.instant));
            }
            if is_empty {
                if ready.is_empty() {
                    break;
                }
                continue;
            }
            if self.try_drive(now, &mut ready) {
                has_driven = true;
            } else if ready.is_empty() {
                break;
            }
        }
    }

    /// Waits for the node's lock, and reads from the node.
    pub(crate) fn with_node<T>(&self, now: Now, read: impl FnOnce(&node::Node) -> T) -> T {
        let value = read(&lock(&self.node).node);
        // Another thread may have queued an input meanwhile, and relies on the lock holder to process it.
        self.run(now, &[]);
        value
    }

    /// Steps the node with one batch, after which the caller must check the lanes again. Returns `false` if the node has
    /// halted, or if another thread holds its lock and so will process the queued inputs.
    fn try_drive(&self, now: Now, ready: &mut Ready) -> bool {
        let mut cell = match self.node.try_lock() {
            Ok(cell) => cell,
            Err(TryLockError::WouldBlock) => return false,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
        };
        if self.halted().is_some() {
            lock(&self.lanes).clear();
            return false;
        }
        let stepped = catch_unwind(AssertUnwindSafe(|| self.drive(now, &mut cell, ready)));
        drop(cell);
        match stepped {
            Ok(large_writes) => {
                for write in large_writes {
                    self.push_input(write.encode(&|key, md5| self.published_content(key, md5)));
                }
                self.views.trim_past_lists();
                true
            }
            Err(panic) => {
                // The replies of a broken step must not leave.
                ready.clear();
                self.halt(Halt::transient(panic_text(panic.as_ref())));
                false
            }
        }
    }

    /// Steps the node with one batch and distributes its outputs. The caller holds the node's lock, and encodes the
    /// returned writes after releasing it.
    #[inline(never)] // `bench steps` counts the instructions of each call.
    fn drive(&self, now: Now, cell: &mut NodeCell, ready: &mut Ready) -> Vec<LargeWrite> {
        // The batch is taken before the loop. Inside the `for` expression, the lanes would stay locked for the whole
        // loop, and other threads could not queue inputs.
        let (now, batch) = {
            let mut lanes = lock(&self.lanes);
            (lanes.advance(now), lanes.batch())
        };
        self.watch_disk(now, cell);
        for input in batch {
            cell.offered |= crate::links::offers_snapshot(&input);
            cell.interceptor.step(&mut cell.node, now, input);
        }
        let (mut halted, mut large_writes) = (None, Vec::new());
        while halted.is_none()
            && let Some(output) = cell.interceptor.poll(&mut cell.node)
        {
            match output {
                Output::Halt(halt) => halted = Some(halt),
                Output::NeedSecrets => self.make_secrets(&mut cell.rng),
                Output::Encode(write) => large_writes.push(*write),
                output => self.carry_out(now, output, ready),
            }
        }
        if cell.offered && !cell.node.installs() {
            cell.offered = false;
            self.snapshot_decided();
        }
        self.raise_ceiling(now, cell);
        self.watch_disk(now, cell);
        self.set_deadline(|timers| &mut timers.node, cell.node.deadline());
        self.resume_inbounds();
        if let Some(halt) = halted {
            self.halt(halt);
        }
        large_writes
    }

    /// Tells the node how long its disk has been busy. The node itself does not know all jobs.
    fn watch_disk(&self, now: Now, cell: &mut NodeCell) {
        let since = lock(&self.disk_jobs).watch(now.instant);
        if since != cell.disk_pending_since {
            cell.disk_pending_since = since;
            cell.node.step(now, Input::DiskPending(since));
        }
    }

    /// The content with this md5 among the formal and gray versions of a config.
    pub(crate) fn published_content(&self, key: &config::ConfigKey, md5: &str) -> Option<Arc<str>> {
        let (formal, grays) = (self.views.config(key), self.views.grays(key));
        let grays = grays.iter().flat_map(|grays| grays.versions.values());
        let mut entries = formal.as_deref().into_iter().chain(grays.map(|gray| &gray.entry));
        entries.find(|entry| *entry.md5 == *md5).map(|entry| Arc::clone(&entry.content))
    }

    fn carry_out(&self, now: Now, output: Output, ready: &mut Ready) {
        match output {
            Output::Publish(update) => self.publish(now, update, ready),
            Output::Reply { to, id, reply } => {
                if let Some(limit) = reply.limit() {
                    self.counters.reject(limit);
                }
                self.reply_to(to, id, reply, ready);
            }
            Output::Notify { to, notification } => self.notify(to, notification, ready),
            Output::Disk(job) => self.start_disk_job(now, job, ready),
            Output::Notice(what) => self.notice(what),
            Output::Audited(record) => self.queue_audit_line(record),
            Output::Check(check) => self.queue_check(check),
            Output::Order(store, order) => self.stores.put_order(store, order),
            Output::Published { except, publications } => {
                self.pass_published(except, &publications)
            }
            Output::Links(addresses) => self.set_wanted_links(now, addresses),
            Output::QueryClients { from, id, query } => {
                self.queue_clients_task(ClientsTask::Query { from, id, query });
            }
            Output::Read { from, id, read } => {
                let received = now.instant;
                let read = RequestedRead { query: (from, id), read, received };
                self.push_node_work(Task::NodeRead(read));
            }
            Output::Compute(computation) => self.push_node_work(Task::Compute(computation)),
            Output::Left => {
                self.left.store(true, Ordering::Relaxed);
                self.signals.state.raise();
            }
            Output::Peer { to, message } => self.send_to_peer(now, to, message),
            Output::ReportHealth(report) => self.report_health(now, &report),
            Output::SendSnapshot { to, through, message } => {
                self.send_snapshot(to, through, message);
            }
            Output::NeedSecrets | Output::Encode(_) | Output::Halt(_) => {
                unreachable!("`drive` handles it")
            }
        }
    }

    /// Queues a disk job of the node. Jobs that open a snapshot or a backup are replaced by jobs of the host, because
    /// the host limits and tracks these transfers.
    fn start_disk_job(&self, now: Now, job: DiskJob, ready: &mut Ready) {
        match job {
            DiskJob::OpenSnapshot { to } => self.open_snapshot(to),
            DiskJob::OpenBackup { to, id, clock } => self.open_backup(now, (to, id), clock, ready),
            DiskJob::Persist { .. }
            | DiskJob::Tables { .. }
            | DiskJob::Checkpoint
            | DiskJob::Load { .. }
            | DiskJob::Restore { .. }
            | DiskJob::Identity(_)
            | DiskJob::WarmStart(_) => self.push_disk_job(job.into()),
        }
    }

    /// Passes a reply to the session that sent the request. If no session has the id `to`, the reply goes to the UDP
    /// session, because `to` may identify a UDP subscriber.
    pub(crate) fn reply_to(
        &self,
        to: ConnectionId,
        id: RequestId,
        reply: Reply,
        ready: &mut Ready,
    ) {
        if let Some(slot) = self.slot(to) {
            slot.post(SessionEvent::Reply { id, reply });
            ready.insert(to, slot);
        } else {
            self.udp.post(nacos::UdpInput::Answer { connection: to, id, answer: reply });
        }
    }

    /// Passes a notification to a session. If no session has the id `to`, a changed service list goes to the UDP
    /// session, because `to` may identify a UDP subscriber.
    fn notify(&self, to: ConnectionId, notification: Notification, ready: &mut Ready) {
        if let Some(slot) = self.slot(to) {
            slot.post(SessionEvent::Notification(notification));
            ready.insert(to, slot);
        } else if let Notification::Service { view, .. } = notification {
            self.udp.post(nacos::UdpInput::Push { connection: to, view });
        }
    }

    /// Updates a view, and notifies the sessions and tasks that wait for its changes.
    fn publish(&self, now: Now, update: ViewUpdate, ready: &mut Ready) {
        let of_access = matches!(update, ViewUpdate::Access(_));
        let of_health = matches!(update, ViewUpdate::Health(_));
        let of_cluster =
            if let ViewUpdate::Cluster(view) = &update { Some(view.clone()) } else { None };
        let turned = matches!(&update, ViewUpdate::ReadStatus(new)
            if new.ready != self.views.read_status().ready
                || new.caught_up != self.views.read_status().caught_up);
        let (mut cache_moved, mut renamed) = (false, false);
        if let Some(view) = &of_cluster {
            self.notice_members(view);
            cache_moved = self.views.cluster().is_none_or(|before| before.cache != view.cache);
            renamed = self.names() != view.names;
        }
        let sheds_load = matches!(&update, ViewUpdate::Health(health) if health.sheds_load());
        self.views.update(now, update);
        if sheds_load {
            self.set_deadline(|timers| &mut timers.shedding, Some(now.instant));
        }
        if of_access {
            self.notify_access_watchers(ready);
        }
        if turned || renamed || of_health {
            self.signals.state.raise();
        }
        if cache_moved {
            self.cache_requests.moved.raise();
        }
        if let Some(view) = of_cluster {
            self.review_inbounds(&view);
            // Wakes the server, because this may be the first view that contains the cluster secret. The server accepts
            // peer connections only once this node knows the secret.
            self.signals.link.raise();
        }
    }

    /// Raises the ceiling, which is the persisted upper bound of the hybrid clock, before the clock reaches it. After a
    /// restart, the clock starts above the ceiling, even if the wall clock was set back. This is necessary because
    /// subscribers ignore a service list whose version is older than that of their current list.
    fn raise_ceiling(&self, now: Now, cell: &mut NodeCell) {
        let near = HybridTime::from_unix_ms(cell.node.clock_high_water().unix_ms() + 500);
        if near > cell.ceiling {
            // If the ceiling is reached again within `CLOCK_RUNS`, the hybrid clock is following a peer whose clock is
            // ahead. The ceiling is then raised by a larger step.
            let runs = now.instant.since(cell.ceiling_raised) < CLOCK_RUNS;
            let reached = if runs { near.unix_ms() + CLOCK_AHEAD_MS } else { near.unix_ms() };
            cell.ceiling = clock_ceiling(HybridTime::from_unix_ms(reached), now);
            cell.ceiling_raised = now.instant;
            self.push_disk_job(QueuedJob::Clock(cell.ceiling));
        }
    }

    fn notify_access_watchers(&self, ready: &mut Ready) {
        for session in lock(&self.access_watchers).iter() {
            if let Some(slot) = self.slot(*session) {
                slot.post(SessionEvent::AccessChanged);
                ready.insert(*session, slot);
            }
        }
    }

    /// Creates the secrets for the first start of a cluster: the key that signs login tokens, and the password of the first
    /// administrator. The password is generated unless it is configured.
    fn make_secrets(&self, rng: &mut Rng) {
        let token_key = crate::token_keys::random(rng);
        let mut salt = [0; 16];
        rng.fill(&mut salt);
        let password = self.settings.admin_password.clone().unwrap_or_else(|| {
            let generated = crate::start::password(rng);
            let password = GeneratedPassword { text: generated.clone(), hash: None };
            *lock(&self.generated_password) = Some(password);
            generated
        });
        let cost = self.settings.bcrypt_cost;
        let task = Task::Secrets { token_key, password, cost, salt };
        self.push_node_work(task);
    }

    fn push_node_work(&self, task: Task) {
        let queued = self.push_work(None, Work { owner: WorkOwner::Node, task });
        assert!(queued.is_ok(), "only work of clients is limited");
    }

    pub(crate) fn push_work(&self, source: Option<IpAddr>, work: Work) -> Result<(), ()> {
        lock(&self.work).push(source, work)?;
        self.signals.work.raise();
        Ok(())
    }

    pub(crate) fn push_input(&self, input: Input) {
        let queued = lock(&self.lanes).push(input);
        assert!(queued.is_ok(), "only requests of clients are limited");
    }

    pub(crate) fn push_disk_job(&self, job: QueuedJob) {
        let lane = job.lane();
        if lock(&self.disk_jobs).push(job) {
            self.disk_signal(lane).raise();
        }
    }

    pub(crate) fn set_deadline(
        &self,
        of: impl FnOnce(&mut Timers) -> &mut Option<Instant>,
        deadline: Option<Instant>,
    ) {
        self.change_timers(|timers| *of(timers) = deadline);
    }

    pub(crate) fn change_timers(&self, change: impl FnOnce(&mut Timers)) {
        let mut timers = lock(&self.timers);
        change(&mut timers);
        let closer = timers.first().is_some_and(|at| timers.alarm.is_none_or(|alarm| at < alarm));
        drop(timers);
        if closer {
            self.signals.timer.raise();
        }
    }

    /// Sets the deadline of a session in the host's timers. `registered` is the deadline that the timers contain now.
    pub(crate) fn set_session_deadline(
        &self,
        session: ConnectionId,
        registered: &mut Option<Instant>,
        deadline: Option<Instant>,
    ) {
        // An earlier deadline stays in the timers, because waking too early is harmless: the session then registers its
        // real deadline again. This avoids a timer update for each received message that postpones the deadline.
        if let (Some(registered), Some(at)) = (*registered, deadline)
            && registered <= at
        {
            return;
        }
        if *registered == deadline {
            return;
        }
        self.change_timers(|timers| {
            if let Some(at) = std::mem::replace(registered, deadline) {
                timers.sessions.remove(&(at, session));
            }
            timers.sessions.extend(deadline.map(|at| (at, session)));
        });
    }

    /// Halts the node because the disk is not reliable any more.
    fn fail(&self, now: Now, reason: &str) {
        let mut cell = lock(&self.node);
        let last = cell.node.stop(now, reason);
        drop(cell);
        if let Some(Output::Halt(halt)) = last {
            self.halt(halt);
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
