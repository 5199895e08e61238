//! Locks under random faults: nodes crash and restart, links break and recover, while three clients
//! want the same lock.
//!
//! A client may rely on a grant or a renewal for the ttl, counted from the time of its request. The
//! test checks that two clients never rely on the lock at the same time. It also checks fencing: a
//! request sent after a grant was received gets a greater token.

use super::{Cluster, ordered};
use base::{Duration, Instant, NodeId, RequestId, Rng};
use edge::{Reply, Request};
use lock::{Outcome, Token};

const TTL: Duration = Duration::from_secs(2);
const STEPS: usize = 80;

#[derive(Default)]
struct Client {
    /// Pending request: its id, node and time, and the greatest token that any client had received
    /// by then.
    pending: Option<(RequestId, NodeId, Instant, Token)>,
    holds: Option<(Token, Instant)>,
}

struct Run {
    cluster: Cluster,
    rng: Rng,
    clients: [Client; 3],
    greatest_token: Token,
    /// Client of each token.
    owners: std::collections::BTreeMap<Token, usize>,
    grants: usize,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut cluster = Cluster::new(3, false);
        cluster.wait(Duration::from_secs(5));
        Self {
            cluster,
            rng: Rng::from_seed(testkit::seed_bytes(seed)),
            clients: Default::default(),
            greatest_token: Token(0),
            owners: Default::default(),
            grants: 0,
        }
    }

    fn below(&mut self, end: u64) -> u64 {
        self.rng.next_u64() % end
    }

    fn step(&mut self) {
        match self.below(10) {
            0 => self.kill_or_start(),
            1 => {
                let (one, by) = (self.below(3), 1 + self.below(2));
                let (a, b) = (NodeId(1 + one), NodeId(1 + (one + by) % 3));
                self.cluster.cut.insert(ordered(a, b));
                self.cluster.unlink(a, b);
            }
            2 | 3 => self.heal(),
            _ => {
                for who in 0..self.clients.len() {
                    self.act(who);
                }
            }
        }
        let millis = 1 + self.below(900);
        for _ in 0..3 {
            self.cluster.wait(Duration::from_millis(millis / 3));
            self.hear();
        }
    }

    /// Stops a random node, or restarts the one that is down. At most one node is down at a time.
    fn kill_or_start(&mut self) {
        let down = (1..=3).map(NodeId).find(|id| !self.cluster.nodes.contains_key(id));
        let id = match down {
            Some(id) => return self.cluster.start(id),
            None => NodeId(1 + self.below(3)),
        };
        self.cluster.kill(id);
        for client in &mut self.clients {
            client.pending = client.pending.filter(|(_, node, ..)| *node != id);
        }
    }

    fn heal(&mut self) {
        let cut = std::mem::take(&mut self.cluster.cut);
        for (a, b) in cut {
            if self.cluster.nodes.contains_key(&a) && self.cluster.nodes.contains_key(&b) {
                self.cluster.link(a, b);
            }
        }
    }

    fn act(&mut self, who: usize) {
        let now = self.cluster.now.instant;
        let client = &mut self.clients[who];
        client.holds = client.holds.filter(|(_, until)| *until > now);
        if client.pending.is_some() {
            return;
        }
        let holds = client.holds;
        let request = match (holds, self.below(3)) {
            (Some((token, _)), 0) => {
                self.clients[who].holds = None;
                lock::Request::Release { key: "job".into(), token: Some(token) }
            }
            (Some((token, _)), _) => lock::Request::Renew { key: "job".into(), token, ttl: None },
            (None, chance) => lock::Request::Acquire {
                key: "job".into(),
                owner: format!("client {who}").into(),
                ttl: TTL,
                wait: Duration::from_millis(700 * chance),
            },
        };
        let alive: Vec<NodeId> = self.cluster.nodes.keys().copied().collect();
        let chosen = self.below(alive.len() as u64);
        let node = alive[usize::try_from(chosen).expect("small")];
        let id = RequestId(self.cluster.last_request + 1);
        self.clients[who].pending = Some((id, node, now, self.greatest_token));
        self.cluster.ask(node, Request::Lock(request));
        self.hear();
    }

    fn hear(&mut self) {
        for (id, reply) in std::mem::take(&mut self.cluster.replies) {
            let mine = |client: &Client| client.pending.is_some_and(|(sent, ..)| sent == id);
            let Some(who) = self.clients.iter().position(mine) else { continue };
            let (_, _, sent, previous) = self.clients[who].pending.take().expect("just found");
            match reply {
                Reply::Lock(lock::Reply::Outcome(Outcome::Granted { token, .. })) => {
                    let owner = *self.owners.entry(token).or_insert(who);
                    assert_eq!(owner, who, "{token} was granted to two");
                    let again = self.owners.get(&previous) == Some(&who) && token == previous;
                    assert!(token > previous || again, "{token} after {previous}");
                    self.greatest_token = self.greatest_token.max(token);
                    self.clients[who].holds = Some((token, sent.after(TTL)));
                    self.grants += 1;
                }
                Reply::Lock(lock::Reply::Outcome(Outcome::Renewed { token, .. })) => {
                    self.clients[who].holds = Some((token, sent.after(TTL)));
                }
                Reply::Lock(lock::Reply::Outcome(Outcome::NotHeld { .. })) => {
                    self.clients[who].holds = None;
                }
                Reply::Lock(_) | Reply::Unavailable(_) => {}
                other => panic!("{other:?}"),
            }
        }
        let now = self.cluster.now.instant;
        let rely = self.clients.iter().filter(|c| c.holds.is_some_and(|(_, until)| until > now));
        assert!(rely.count() < 2, "two rely on the lock at {now}");
    }

    /// Without further faults, every client that wants the lock must get it. Returns the number of
    /// grants.
    fn end(mut self) -> usize {
        if let Some(id) = (1..=3).map(NodeId).find(|id| !self.cluster.nodes.contains_key(id)) {
            self.cluster.start(id);
        }
        self.heal();
        self.cluster.wait(Duration::from_secs(15));
        self.hear();
        for who in 0..self.clients.len() {
            self.clients[who] = Client::default();
            let owner = format!("late {who}").into();
            let (ttl, wait) = (TTL, Duration::from_secs(60));
            let request = lock::Request::Acquire { key: "job".into(), owner, ttl, wait };
            self.cluster.ask(NodeId(1 + who as u64), Request::Lock(request));
        }
        self.cluster.wait(Duration::from_secs(10));
        let granted = |(_, reply): &(RequestId, Reply)| {
            matches!(reply, Reply::Lock(lock::Reply::Outcome(Outcome::Granted { .. })))
        };
        assert_eq!(self.cluster.replies.iter().filter(|reply| granted(reply)).count(), 3);
        self.grants
    }
}

#[test]
fn lock_has_one_holder_despite_random_crashes() {
    let mut grants = 0;
    for seed in testkit::seeds(0..testkit::cases(1, 12)) {
        let mut run = Run::new(seed);
        for _ in 0..STEPS {
            run.step();
        }
        grants += run.end();
    }
    if testkit::seeds_are_overridden() || !testkit::runs_all_cases() {
        return;
    }
    assert!(grants > 60, "only {grants} grants: nothing was tried");
}
