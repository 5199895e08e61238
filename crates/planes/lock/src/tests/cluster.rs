//! Several nodes with a common log and clock, without a network. Proposals wait until a test
//! commits them.

use crate::{Applied, Command, Input, Lock, Outcome, Output, Request, Requester, ViewUpdate};
use base::{ConnectionId, Duration, HybridTime, LogIndex, NodeId, Now, RequestId};
use testkit::{Tables, Wait};

/// A proposal in flight: the node that proposed it, and the client's request that caused it, if
/// any.
#[derive(Clone, Debug)]
pub(super) struct Pending {
    pub(super) origin: usize,
    pub(super) requester: Option<Requester>,
    pub(super) command: Command,
}

#[derive(Clone)]
pub(super) struct Cluster {
    pub(super) now: Now,
    pub(super) nodes: Vec<Lock>,
    pub(super) leader: usize,
    pub(super) pending: Vec<Pending>,
    /// Whether scripts hold proposals back until `commit`.
    pub(super) holds: bool,
    /// Node that applies no entries until it receives a snapshot.
    pub(super) lagging: Option<usize>,
    pub(super) index: u64,
    tables: Tables,
    /// Replies to clients, each as text and as the outcome of its command.
    pub(super) replies: Vec<(Requester, String, Option<Outcome>)>,
    pub(super) views: Vec<String>,
    /// Journal events of the first node.
    pub(super) events: Vec<String>,
    requests: u64,
}

pub(super) fn connection(node: usize, counter: u64) -> ConnectionId {
    ConnectionId { node: NodeId(node as u64), boot: HybridTime(1), counter }
}

impl Cluster {
    pub(super) fn new(nodes: usize) -> Self {
        let mut cluster = Self {
            now: Now::START,
            nodes: vec![Lock::new(); nodes],
            leader: 0,
            pending: Vec::new(),
            holds: false,
            lagging: None,
            index: 0,
            tables: Tables::default(),
            replies: Vec::new(),
            views: Vec::new(),
            events: Vec::new(),
            requests: 0,
        };
        cluster.lead(0);
        cluster
    }

    pub(super) fn step(&mut self, node: usize, input: Input) {
        self.nodes[node].step(self.now, input);
        self.drain(node);
    }

    pub(super) fn ask(&mut self, from: ConnectionId, request: Request) -> Requester {
        self.requests += 1;
        let id = RequestId(self.requests);
        let node = usize::try_from(from.node.0).expect("small");
        self.step(node, Input::Request { from, id, request });
        Requester { connection: from, id }
    }

    pub(super) fn lead(&mut self, leader: usize) {
        self.leader = leader;
        for node in 0..self.nodes.len() {
            self.step(node, Input::Leads(node == leader));
        }
    }

    /// Commits a proposal and applies it on every node.
    pub(super) fn commit(&mut self, at: usize) {
        let Pending { origin, requester, command } = self.pending.remove(at);
        self.index += 1;
        let lagging = self.lagging;
        for node in (0..self.nodes.len()).filter(|node| Some(*node) != lagging) {
            let Applied { outcome, rows } = self.nodes[node].apply(LogIndex(self.index), &command);
            if node == 0 {
                self.tables.write(rows);
            }
            self.drain(node);
            if let (true, Some(requester), Some(outcome)) = (node == origin, requester, outcome) {
                self.replies.push((requester, format!("{outcome:?}"), Some(outcome)));
            }
            self.step(node, Input::Applied);
        }
    }

    /// Loses a proposal; the node informs the client.
    pub(super) fn lose(&mut self, at: usize) {
        let Pending { origin, requester, .. } = self.pending.remove(at);
        if let Some(requester) = requester {
            self.replies.push((requester, "Lost".into(), None));
            self.step(origin, Input::Unanswered { requester, maybe_written: false });
        }
    }

    /// The node stops waiting for a proposal, which may still be committed.
    pub(super) fn give_up(&mut self, at: usize) {
        let origin = self.pending[at].origin;
        if let Some(requester) = self.pending[at].requester.take() {
            self.replies.push((requester, "Unknown outcome".into(), None));
            self.step(origin, Input::Unanswered { requester, maybe_written: true });
        }
    }

    pub(super) fn commit_all(&mut self) {
        while !self.pending.is_empty() {
            self.commit(0);
        }
    }

    fn drain(&mut self, node: usize) {
        while let Some(output) = self.nodes[node].poll() {
            match output {
                Output::Propose { to, id, command } => {
                    let requester = Some(Requester { connection: to, id });
                    self.pending.push(Pending { origin: node, requester, command });
                }
                Output::ProposeInternal(command) => {
                    self.pending.push(Pending { origin: node, requester: None, command });
                }
                Output::Reply { to, id, reply } => {
                    let outcome = match &reply {
                        crate::Reply::Outcome(outcome) => Some(outcome.clone()),
                        crate::Reply::Unknown | crate::Reply::Refused(_) => None,
                    };
                    let text = match reply {
                        crate::Reply::Outcome(outcome) => format!("{outcome:?}"),
                        crate::Reply::Unknown => "Unknown".into(),
                        crate::Reply::Refused(why) => why.to_string(),
                    };
                    self.replies.push((Requester { connection: to, id }, text, outcome));
                }
                Output::Publish(ViewUpdate::Held(view)) if node == 0 => self.views.push(format!(
                    "{} by {} with {}, {} wait",
                    view.key, view.lease.owner, view.lease.token, view.waiters
                )),
                Output::Publish(ViewUpdate::Free(key)) if node == 0 => {
                    self.views.push(format!("{key} free"))
                }
                Output::Publish(_) => {}
                Output::Event(kind, subject) if node == 0 => {
                    self.events.push(format!("{subject}: {kind:?}"));
                }
                Output::Event(..) => {}
                Output::Halt(why) => self.views.push(format!("halt: {why}")),
            }
        }
    }

    /// Advances the time, wakes nodes at their deadlines, and commits proposals if `commits`.
    pub(super) fn advance(&mut self, time: Duration, commits: bool) {
        if commits {
            self.commit_all();
        }
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.nodes.iter().filter_map(Lock::deadline).min(), &mut self.now) {
            for node in 0..self.nodes.len() {
                if self.nodes[node].deadline().is_some_and(|due| due <= self.now.instant) {
                    self.step(node, Input::Wake);
                }
            }
            if commits {
                self.commit_all();
            }
        }
    }

    /// Replaces the state of the lagging node with the current rows. Its client connections stay
    /// open.
    pub(super) fn install_snapshot(&mut self) {
        let node = self.lagging.take().expect("`lag` comes first");
        self.step(node, Input::Reset);
        self.step(node, Input::Restore(self.tables.rows()));
        self.step(node, Input::Restored);
    }

    /// Restarts a node from its rows. Its client connections are lost.
    pub(super) fn restart(&mut self, node: usize) {
        self.nodes[node] = Lock::new();
        self.step(node, Input::Restore(self.tables.rows()));
        self.step(node, Input::Restored);
        self.step(node, Input::Leads(node == self.leader));
    }
}
