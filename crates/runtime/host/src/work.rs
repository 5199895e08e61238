//! Jobs for worker threads: bcrypt, syntax checks, the steps of heavy operations, config archives,
//! parts of backups, computations of the node, and reads that other nodes have forwarded. Each job
//! can take tens of milliseconds, and a heavy step even longer.

use crate::{
    Settings, Signal, limits,
    mutex::{Mutex, lock},
    session::Slots,
    view::ViewStore,
};
use base::{ConnectionId, Deferred, Limit, NodeId, Now, RequestId};
use bytes::Bytes;
use edge::{Backup, HeavyStep, HostReply, Job, QuotaOwner};
use node::{Computed, InitialSecrets, QueryId};
use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::Arc,
};

/// Default maximum number of jobs per client address that wait for a worker. Further jobs are
/// rejected as overloaded. With one worker and 60 ms per job, the last job of a full queue waits
/// about four seconds.
pub const WORK_LEN_MAX: usize = 64;

/// Maximum number of heavy requests of one client that wait for a worker. Further ones are rejected
/// as overloaded.
pub const HEAVY_LEN_MAX: usize = 64;

/// Default cost of new bcrypt hashes, about 60 ms each.
pub const BCRYPT_COST: u32 = 10;

/// Dummy hash with the cost [`BCRYPT_COST`]. If a user does not exist, the password is checked
/// against this hash and the result is ignored. So a login takes equally long for known and unknown
/// users.
const NO_PASSWORD: &str = "$2b$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy";

/// A job for a worker thread.
#[derive(Debug)]
pub struct Work {
    pub(crate) owner: WorkOwner,
    pub(crate) task: Task,
}

/// Receiver of the result.
#[derive(Debug)]
pub(crate) enum WorkOwner {
    /// Requests of sessions. Only a `Task::Verify` can have several.
    Sessions(Vec<(ConnectionId, RequestId)>),
    Node,
}

impl WorkOwner {
    pub(crate) fn into_requests(self) -> Vec<(ConnectionId, RequestId)> {
        let Self::Sessions(requests) = self else { unreachable!("only sessions want replies") };
        requests
    }
}

/// A password to compare with a user's hash.
#[derive(PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) user: Arc<str>,
    pub(crate) password: String,
    pub(crate) hash: Option<Arc<str>>,
}

pub(crate) enum Task {
    Verify(Candidate),
    Hash { password: String, cost: u32, salt: [u8; 16], current: Option<Arc<str>> },
    Inspect(Bytes),
    Pack(Vec<(Arc<str>, Arc<str>)>),
    ReadBackup(Backup),
    Job(Job, Arc<ViewStore>),
    Step(HeavyStep, WorkLane),
    Secrets { token_key: access::Secret, password: String, cost: u32, salt: [u8; 16] },
    NodeRead(ForwardedRequest),
    Compute(Deferred<Box<Computed>>),
}

/// Request that another node has forwarded. The session that answers it runs on the worker thread,
/// because a large response would delay heartbeats on the thread of the link.
pub(crate) struct ForwardedRequest {
    /// The other node, and its id for the query.
    pub(crate) query: (NodeId, QueryId),
    pub(crate) request: node::Forwarded,
    pub(crate) received: Now,
}

/// A kind of jobs with its own queue and threads, so that large contents do not delay logins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkLane {
    /// Password hashes, parts of backups, the node's own jobs, and the start of forwarded requests.
    General,
    /// Long computations of light operations, such as the syntax check of a publish.
    Checks,
    /// Steps of heavy operations, and archives.
    Heavy,
    /// Heavy steps of requests that a client has sent to this node through another one. That node
    /// waits only for `node::REPLY_TIMEOUT`.
    Forwarded,
    /// Heavy steps for this node's part of a list that is merged from all nodes. They have the same
    /// timeout, and a forwarded comparison would make this node look silent to all clients.
    Parts,
}

impl WorkLane {
    const ALL: [Self; 5] = [Self::General, Self::Checks, Self::Heavy, Self::Forwarded, Self::Parts];
}

impl Task {
    fn lane(&self) -> WorkLane {
        match self {
            Self::Job(..) => WorkLane::Checks,
            Self::Inspect(_) | Self::Pack(_) => WorkLane::Heavy,
            Self::Step(_, lane) => *lane,
            Self::Verify(_)
            | Self::Hash { .. }
            | Self::ReadBackup(_)
            | Self::Secrets { .. }
            | Self::NodeRead(_)
            | Self::Compute(_) => WorkLane::General,
        }
    }

    /// Whether the job continues a request that has had a turn before.
    fn is_continuation(&self) -> bool {
        match self {
            Self::Step(step, WorkLane::Heavy) => !step.is_first,
            // It has begun on another node.
            Self::Step(..) => true,
            _ => false,
        }
    }
}

/// The jobs that wait for a worker thread.
pub struct WorkQueue {
    queues: [Mutex<FairQueue>; WorkLane::ALL.len()],
    /// Raised when there is a job.
    pub signal: Signal,

    slots: Arc<Slots>,
}

impl WorkQueue {
    pub(crate) fn new(settings: &Settings, slots: &Arc<Slots>) -> Self {
        let queue = |lane| match lane {
            WorkLane::General | WorkLane::Checks => {
                FairQueue::new(limits::PASSWORD_CHECKS, settings.limits.work_len_max)
            }
            WorkLane::Heavy | WorkLane::Forwarded | WorkLane::Parts => {
                FairQueue::new(limits::HEAVY_REQUESTS, HEAVY_LEN_MAX)
            }
        };
        Self {
            queues: WorkLane::ALL.map(queue).map(Mutex::new),
            signal: Signal::default(),
            slots: Arc::clone(slots),
        }
    }

    fn queue(&self, lane: WorkLane) -> &Mutex<FairQueue> {
        &self.queues[lane as usize]
    }

    /// Takes the next job of any lane, for a caller without threads.
    #[must_use]
    pub fn take(&self) -> Option<Work> {
        WorkLane::ALL.into_iter().find_map(|lane| self.take_from(lane))
    }

    /// Takes the next job for a worker thread. Skips jobs of connections that are closed.
    #[must_use]
    pub fn take_from(&self, lane: WorkLane) -> Option<Work> {
        loop {
            let work = lock(self.queue(lane)).pop()?;
            let is_closed = |(session, _): &(ConnectionId, _)| self.slots.get(*session).is_none();
            match &work.owner {
                WorkOwner::Sessions(requests) if requests.iter().all(is_closed) => {}
                WorkOwner::Sessions(_) | WorkOwner::Node => return Some(work),
            }
        }
    }

    pub(crate) fn push_for_node(&self, task: Task) {
        let queued = self.push(None, Work { owner: WorkOwner::Node, task });
        assert!(queued.is_ok(), "only work of clients is limited");
    }

    /// Queues a job of the client at `source`; see [`FairQueue::push`].
    pub(crate) fn push(&self, source: Option<IpAddr>, work: Work) -> Result<(), Limit> {
        lock(self.queue(work.task.lane())).push(source, work)?;
        self.signal.raise();
        Ok(())
    }
}

/// The address of a connection, or `None` for the node itself. Heavy steps also name their user or
/// forwarded address, because many clients can share a proxy.
type Client = (Option<IpAddr>, Option<QuotaOwner>);

/// Queued jobs, with one queue per client. The queues are served round-robin, so a flood of jobs
/// delays another client by only one job.
#[derive(Debug)]
struct FairQueue {
    limit: Limit,
    len_max: usize,
    /// Invariant: no queue is empty.
    queues: BTreeMap<Client, VecDeque<Work>>,
    /// Client whose job was started last.
    last: Client,
}

impl FairQueue {
    fn new(limit: Limit, len_max: usize) -> Self {
        Self { limit, len_max, queues: BTreeMap::new(), last: (None, None) }
    }

    /// Queues a job, or adds its request to an equal check of a password. So all instances of an
    /// application can start at once behind one address.
    ///
    /// # Errors
    /// If too many jobs of this client wait. Jobs of the node itself are always accepted. So are
    /// continuations, which go first, so that few requests are in progress at once.
    fn push(&mut self, source: Option<IpAddr>, work: Work) -> Result<(), Limit> {
        let owner = match &work.task {
            Task::Step(step, _) => Some(step.owner.clone()),
            _ => None,
        };
        let queue = self.queues.entry((source, owner)).or_default();
        if work.task.is_continuation() {
            queue.push_front(work);
            return Ok(());
        }
        if let (Task::Verify(candidate), WorkOwner::Sessions(new)) = (&work.task, &work.owner) {
            let is_equal = |task: &Task| matches!(task, Task::Verify(other) if other == candidate);
            let equal = queue.iter_mut().find(|waiting| is_equal(&waiting.task));
            if let Some(Work { owner: WorkOwner::Sessions(requests), .. }) = equal {
                requests.extend(new);
                return Ok(());
            }
        }
        if source.is_some() && queue.len() >= self.len_max {
            return Err(self.limit);
        }
        queue.push_back(work);
        Ok(())
    }

    fn pop(&mut self) -> Option<Work> {
        let after = (std::ops::Bound::Excluded(&self.last), std::ops::Bound::Unbounded);
        let next = self.queues.range(after).next().or_else(|| self.queues.iter().next());
        let client = next?.0.clone();
        let queue = self.queues.get_mut(&client).expect("just found");
        let mut work = queue.pop_front().expect("no queue is empty");
        self.merge_equal_checks(&mut work);
        self.queues.retain(|_, queue| !queue.is_empty());
        self.last = client;
        Some(work)
    }

    /// Lets a password check also answer the equal checks that are next in their queues. So a fleet
    /// with many addresses waits for one hash.
    fn merge_equal_checks(&mut self, work: &mut Work) {
        let Work { task: Task::Verify(candidate), owner: WorkOwner::Sessions(requests) } = work
        else {
            return;
        };
        for queue in self.queues.values_mut() {
            if let Some(Work { task: Task::Verify(other), owner: WorkOwner::Sessions(more) }) =
                queue.front()
                && other == candidate
            {
                requests.extend(more);
                queue.pop_front();
            }
        }
    }
}

/// Result of a job, for `Host::work_done`.
#[derive(Debug)]
pub struct WorkResult {
    pub(crate) owner: WorkOwner,
    pub(crate) result: TaskResult,
}

pub(crate) enum TaskResult {
    /// Reply for a session.
    Reply(HostReply),
    /// Secrets for the node.
    Secrets(InitialSecrets),
    /// Result of a computation of the node.
    Computed(Box<Computed>),
    /// Read for another node, which `Host::work_done` answers on the worker thread.
    NodeRead(ForwardedRequest),
    /// Step of a heavy operation, which `Host::work_done` runs on the worker thread.
    Step(HeavyStep),
}

impl Work {
    /// Runs the job. The duration depends on the cost of the hash or the size of the archive.
    #[must_use]
    pub fn run(self) -> WorkResult {
        let result = match self.task {
            Task::Verify(Candidate { password, hash, .. }) => {
                let known = hash.is_some();
                let hash = hash.as_deref().unwrap_or(NO_PASSWORD);
                let right = bcrypt::verify(password.as_bytes(), hash).unwrap_or(false) && known;
                TaskResult::Reply(HostReply::Verified(right))
            }
            Task::Hash { password, cost, salt, current } => {
                let equal = current.filter(|hash| bcrypt::verify(&password, hash).unwrap_or(false));
                let hash = equal.unwrap_or_else(|| hash_password(&password, cost, salt));
                TaskResult::Reply(HostReply::Hashed(hash))
            }
            Task::Inspect(bytes) => {
                TaskResult::Reply(HostReply::Inspected(archive::Archive::inspect(bytes)))
            }
            Task::Pack(files) => TaskResult::Reply(HostReply::Packed(archive::pack(&files))),
            Task::ReadBackup(backup) => {
                TaskResult::Reply(HostReply::BackupPart(backup.0.next_part()))
            }
            Task::Job(job, views) => TaskResult::Reply(job.run(&*views)),
            Task::Secrets { token_key, password, cost, salt } => {
                let password_hash = Some(hash_password(&password, cost, salt));
                TaskResult::Secrets(InitialSecrets { token_key, password_hash })
            }
            Task::Compute(computation) => TaskResult::Computed(computation.into_value()),
            Task::NodeRead(read) => TaskResult::NodeRead(read),
            Task::Step(step, _) => TaskResult::Step(step),
        };
        WorkResult { owner: self.owner, result }
    }
}

/// Bcrypt hash of a password.
///
/// # Panics
/// If `cost` is outside 4..=31. Settings are checked for this earlier.
pub fn hash_password(password: &str, cost: u32, salt: [u8; 16]) -> Arc<str> {
    let parts = bcrypt::hash_with_salt(password.as_bytes(), cost, salt)
        .expect("the cost was checked, and longer passwords are cut as everywhere");
    parts.to_string().into()
}

impl std::fmt::Debug for Task {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Verify(_) => "Verify(..)",
            Self::Hash { .. } => "Hash(..)",
            Self::Inspect(_) => "Inspect(..)",
            Self::Pack(_) => "Pack(..)",
            Self::ReadBackup(_) => "ReadBackup(..)",
            Self::Compute(_) => "Compute(..)",
            Self::Job(..) => "Job(..)",
            Self::Step(..) => "Step(..)",
            Self::Secrets { .. } => "Secrets(..)",
            Self::NodeRead(_) => "NodeRead(..)",
        })
    }
}

impl std::fmt::Debug for TaskResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Reply(HostReply::Verified(true)) => "Verified(true)",
            Self::Reply(HostReply::Verified(false)) => "Verified(false)",
            Self::Reply(_) => "Reply(..)",
            Self::Step(_) => "Step(..)",
            Self::Computed(_) => "Computed(..)",
            Self::Secrets(_) => "Secrets(..)",
            Self::NodeRead(_) => "NodeRead(..)",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(password: &str) -> Work {
        let task =
            Task::Hash { password: password.to_owned(), cost: 4, salt: [0; 16], current: None };
        Work { owner: WorkOwner::Node, task }
    }

    fn of(work: Option<Work>) -> String {
        match work.map(|work| work.task) {
            Some(Task::Hash { password, .. }) => password,
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn unknown_user_costs_a_full_bcrypt_check() {
        let parts: bcrypt::HashParts =
            NO_PASSWORD.parse().expect("a hash, or its check ends at once");
        assert_eq!(parts.get_cost(), BCRYPT_COST);
        let verify = |hash: Option<&str>, password: &str| {
            let (password, hash) = (password.to_owned(), hash.map(Into::into));
            let task = Task::Verify(Candidate { user: "ann".into(), password, hash });
            format!("{:?}", Work { owner: WorkOwner::Node, task }.run().result)
        };
        let four = hash_password("right", 4, [0; 16]);
        assert_eq!(verify(Some(&four), "right"), "Verified(true)");
        assert_eq!(verify(Some(&four), "wrong"), "Verified(false)");
        assert_eq!(verify(None, "wrong"), "Verified(false)");
    }

    #[test]
    fn work_queue_is_fair_between_addresses() {
        let (flood, other) = (IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        let mut works = FairQueue::new(limits::PASSWORD_CHECKS, WORK_LEN_MAX);
        for _ in 0..WORK_LEN_MAX {
            works.push(Some(flood), hash("flood")).expect("below the limit");
        }
        assert!(works.push(Some(flood), hash("flood")).is_err());
        works.push(Some(other), hash("other")).expect("another address");
        works.push(None, hash("node")).expect("the node itself");
        let order: Vec<String> = (0..4).map(|_| of(works.pop())).collect();
        assert_eq!(order, ["flood", "other", "node", "flood"]);
        while works.pop().is_some() {}
        assert!(works.queues.is_empty());
    }
}
