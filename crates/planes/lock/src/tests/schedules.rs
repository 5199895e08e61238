//! Exhaustive small schedules: two clients and two nodes, with every order of requests, commits,
//! losses, pauses and leader changes.
//!
//! The test checks what clients rely on: a client with a grant believes that it holds the lock
//! until the ttl has passed, counted from its request. Two clients must never believe so at the
//! same time.

use super::cluster::{Cluster, connection};
use crate::{Outcome, Request, Requester, Token};
use base::{Duration, Instant};
use std::collections::BTreeMap;

const TTL: Duration = Duration::from_millis(200);
const HALF: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug)]
enum Move {
    /// A client acquires the lock and is willing to wait.
    Acquire(usize),
    /// A client renews the lease it last received.
    Renew(usize),
    Release(usize),
    /// A client's connection closes, and the client reconnects.
    Break(usize),
    CommitOldest,
    CommitNewest,
    LoseOldest,
    /// The node answers "outcome unknown".
    GiveUpOldest,
    HalfTtl,
    OtherLeader,
}

const MOVES: [Move; 14] = [
    Move::Acquire(0),
    Move::Acquire(1),
    Move::Renew(0),
    Move::Renew(1),
    Move::Release(0),
    Move::Release(1),
    Move::Break(0),
    Move::Break(1),
    Move::CommitOldest,
    Move::CommitNewest,
    Move::LoseOldest,
    Move::GiveUpOldest,
    Move::HalfTtl,
    Move::OtherLeader,
];

#[derive(Clone, Default)]
struct Client {
    connection: u64,
    /// Time at which each request was sent.
    sent_at: BTreeMap<Requester, Instant>,
    /// Last received token, and the end of its lease as computed by the client.
    holds: Option<(Token, Instant)>,
    /// Token that the client released. The client ignores late replies with this token.
    released: Option<Token>,
}

#[derive(Clone)]
struct World {
    cluster: Cluster,
    clients: [Client; 2],
    greatest: Token,
}

impl World {
    fn new() -> Self {
        Self { cluster: Cluster::new(2), clients: Default::default(), greatest: Token(0) }
    }

    /// Returns `false` if the move is impossible in this state.
    fn make(&mut self, step: Move) -> bool {
        let now = self.cluster.now.instant;
        match step {
            Move::Acquire(who) => {
                let key = "k".into();
                let owner = if who == 0 { "alice".into() } else { "bob".into() };
                self.ask(who, Request::Acquire { key, owner, ttl: TTL, wait: HALF });
            }
            Move::Renew(who) | Move::Release(who) => {
                let Some((token, _)) = self.clients[who].holds else { return false };
                let key = "k".into();
                if matches!(step, Move::Renew(_)) {
                    self.ask(who, Request::Renew { key, token, ttl: None });
                } else {
                    self.clients[who].holds = None;
                    self.clients[who].released = Some(token);
                    self.ask(who, Request::Release { key, token: Some(token) });
                }
            }
            Move::Break(who) => {
                let client = &mut self.clients[who];
                if client.sent_at.is_empty() {
                    return false;
                }
                let from = connection(who, client.connection);
                client.sent_at.clear();
                client.connection += 1;
                self.cluster.step(who, crate::Input::Closed(from));
            }
            Move::CommitOldest | Move::CommitNewest | Move::LoseOldest | Move::GiveUpOldest
                if self.cluster.pending.is_empty() =>
            {
                return false;
            }
            Move::CommitOldest => self.cluster.commit(0),
            Move::CommitNewest if self.cluster.pending.len() < 2 => return false,
            Move::CommitNewest => self.cluster.commit(self.cluster.pending.len() - 1),
            Move::LoseOldest => self.cluster.lose(0),
            Move::GiveUpOldest if self.cluster.pending[0].requester.is_none() => return false,
            Move::GiveUpOldest => self.cluster.give_up(0),
            Move::HalfTtl => self.cluster.advance(HALF, false),
            Move::OtherLeader => self.cluster.lead(1 - self.cluster.leader),
        }
        self.receive_replies(now);
        true
    }

    fn ask(&mut self, who: usize, request: Request) {
        let now = self.cluster.now.instant;
        let requester = self.cluster.ask(connection(who, self.clients[who].connection), request);
        self.clients[who].sent_at.insert(requester, now);
    }

    fn receive_replies(&mut self, _: Instant) {
        for (requester, text, outcome) in std::mem::take(&mut self.cluster.replies) {
            let who = usize::try_from(requester.connection.node.0).expect("small");
            let client = &mut self.clients[who];
            // Replies to a closed connection are lost.
            let Some(sent_at) = client.sent_at.remove(&requester) else { continue };
            match outcome {
                Some(Outcome::Granted { token, .. } | Outcome::Renewed { token, .. }) => {
                    if client.released != Some(token) {
                        let until = sent_at.after(TTL);
                        let until = client.holds.map_or(until, |(_, before)| before.max(until));
                        client.holds = Some((token, until));
                    }
                }
                Some(Outcome::NotHeld { .. }) => client.holds = None,
                Some(_) | None => assert!(!text.is_empty()),
            }
        }
    }

    fn check(&mut self, path: &[Move]) {
        let now = self.cluster.now.instant;
        let holders =
            self.clients.iter().filter(|client| client.holds.is_some_and(|(_, until)| until > now));
        assert!(holders.count() < 2, "both clients hold the lock after {path:?}");
        if let Some(lease) = self.cluster.nodes[0].lease("k") {
            assert!(lease.token >= self.greatest, "the token decreased after {path:?}");
            self.greatest = lease.token;
        }
        let [one, other] = [&self.cluster.nodes[0], &self.cluster.nodes[1]];
        assert_eq!(one.leases, other.leases, "after {path:?}");
        assert_eq!(one.queues, other.queues, "after {path:?}");
    }
}

/// Examines all schedules that continue `path` by up to `depth` moves. Returns their number.
fn explore(world: &World, path: &mut Vec<Move>, depth: usize) -> usize {
    if depth == 0 {
        return 1;
    }
    let mut count = 1;
    for step in MOVES {
        let mut next = world.clone();
        if !next.make(step) {
            continue;
        }
        path.push(step);
        next.check(path);
        count += explore(&next, path, depth - 1);
        path.pop();
    }
    count
}

#[test]
fn schedules_from_free_lock_have_one_holder() {
    let count = explore(&World::new(), &mut Vec::new(), 5);
    assert!(count > 5_000, "{count}");
}

#[test]
fn schedules_from_held_lock_with_waiter_have_one_holder() {
    let mut world = World::new();
    let mut path = vec![Move::Acquire(0), Move::CommitOldest, Move::Acquire(1), Move::CommitOldest];
    for step in path.clone() {
        assert!(world.make(step));
    }
    let count = explore(&world, &mut path, 5);
    assert!(count > 5_000, "{count}");
}

#[test]
fn schedules_from_expiring_lease_have_one_holder() {
    let mut world = World::new();
    let mut path = vec![
        Move::Acquire(0),
        Move::CommitOldest,
        Move::HalfTtl,
        Move::Acquire(1),
        Move::Renew(0),
        Move::HalfTtl,
    ];
    for step in path.clone() {
        assert!(world.make(step));
    }
    let count = explore(&world, &mut path, 5);
    assert!(count > 5_000, "{count}");
}
