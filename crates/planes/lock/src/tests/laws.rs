//! Property tests: locks behave like a simple model, can be restored from their rows, and all
//! leases end under random schedules.

use super::cluster::{Cluster, connection};
use crate::{
    Command, Input, Lease, LeaseEnd, Lock, Outcome, Output, Request, Requester, Token, ViewUpdate,
    Waiter,
};
use base::{Duration, LogIndex, Now, RequestId, Row};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

const KEYS: [&str; 2] = ["a", "a/b"];

fn requester(id: u64) -> Requester {
    Requester { connection: connection(9, 1), id: RequestId(id) }
}

/// Queue of a lock: log index and owner of each request. The first one holds the lock.
type Line = VecDeque<(LogIndex, Arc<str>)>;
type State = (BTreeMap<Arc<str>, Lease>, BTreeMap<Arc<str>, BTreeMap<LogIndex, Waiter>>);

/// Reference implementation: the queue of each lock, the token of each holder, and the holds of
/// each token.
#[derive(Debug, Default)]
struct Model(BTreeMap<Arc<str>, Line>, BTreeMap<Arc<str>, Token>, BTreeMap<Token, u32>);

impl Model {
    fn apply(&mut self, index: LogIndex, command: &Command) -> Option<Outcome> {
        match command {
            Command::Acquire { key, owner, ttl_ms, wait_ms, .. } => {
                let line = self.0.entry(key.clone()).or_default();
                let granted = |token| Outcome::Granted { token, ttl_ms: *ttl_ms };
                match line.front() {
                    None => {
                        line.push_back((index, owner.clone()));
                        self.1.insert(key.clone(), index.into());
                        Some(granted(index.into()))
                    }
                    Some((_, holder)) if holder == owner => Some(granted(self.1[key])),
                    Some((_, holder)) if *wait_ms == 0 => {
                        Some(Outcome::Held { owner: holder.clone(), token: self.1[key] })
                    }
                    Some(_) => {
                        line.push_back((index, owner.clone()));
                        None
                    }
                }
            }
            Command::Renew { key, token, ttl_ms, .. } => Some(match self.current(key) {
                Some(current) if current == *token => {
                    Outcome::Renewed { token: *token, ttl_ms: ttl_ms.expect("given") }
                }
                current => Outcome::NotHeld { current },
            }),
            Command::Release { key, token, .. } => Some(match self.current(key) {
                Some(current) if token.is_none_or(|token| token == current) => {
                    self.next(index, key);
                    Outcome::Released
                }
                current => Outcome::NotHeld { current },
            }),
            Command::End { leases, waiters, .. } => {
                for (key, ticket) in waiters {
                    let holds = self.current(key);
                    if let (Some(line), Some(_)) = (self.0.get_mut(key), holds) {
                        let holder = line.pop_front().expect("held");
                        line.retain(|(of, _)| of != ticket);
                        line.push_front(holder);
                    }
                }
                for LeaseEnd { key, .. } in leases {
                    self.next(index, key);
                }
                Some(Outcome::Ended)
            }
            Command::Abandon { leases, .. } => {
                leases.iter().for_each(|end| self.next(index, &end.key));
                Some(Outcome::Ended)
            }
            Command::Enter { key, owner, is_reentrant, .. } => {
                Some(self.enter(index, key, owner, *is_reentrant))
            }
            Command::Leave { key, owner, .. } => Some(self.leave(index, key, owner)),
            Command::KeepAlive { key, owner, ttl_ms, .. } => {
                Some(match self.token_of(key, owner) {
                    Some(token) => Outcome::Renewed { token, ttl_ms: *ttl_ms },
                    None => Outcome::NotHeld { current: self.current(key) },
                })
            }
        }
    }

    fn enter(&mut self, index: LogIndex, key: &Arc<str>, owner: &Arc<str>, again: bool) -> Outcome {
        let line = self.0.entry(key.clone()).or_default();
        if line.is_empty() {
            line.push_back((index, owner.clone()));
            self.1.insert(key.clone(), index.into());
        }
        let (holder, token) = (line[0].1.clone(), self.1[key]);
        let count = self.2.entry(token).or_default();
        if holder != *owner || (*count > 0 && !again) {
            return Outcome::Held { owner: holder, token };
        }
        *count += 1;
        Outcome::Holds { token, count: *count }
    }

    fn leave(&mut self, index: LogIndex, key: &Arc<str>, owner: &str) -> Outcome {
        let Some(token) = self.token_of(key, owner) else {
            return Outcome::NotHeld { current: self.current(key) };
        };
        let count = self.2.entry(token).or_default();
        *count = count.saturating_sub(1);
        if *count > 0 {
            return Outcome::Holds { token, count: *count };
        }
        self.next(index, key);
        Outcome::Released
    }

    fn token_of(&self, key: &str, owner: &str) -> Option<Token> {
        self.current(key).filter(|_| *self.0[key][0].1 == *owner)
    }

    fn current(&self, key: &str) -> Option<Token> {
        self.1.get(key).copied()
    }

    fn next(&mut self, index: LogIndex, key: &Arc<str>) {
        let Some(line) = self.0.get_mut(key) else { return };
        line.pop_front();
        if line.is_empty() {
            self.1.remove(key);
        } else {
            self.1.insert(key.clone(), index.into());
        }
    }
}

#[derive(Clone, Debug)]
enum Change {
    Acquire {
        key: usize,
        owner: u8,
        ttl_ms: u64,
        wait_ms: u64,
    },
    /// Uses the current token if `right` is true, otherwise a wrong token. `right` means the same
    /// in `Release` and `End`.
    Renew {
        key: usize,
        right: bool,
    },
    Release {
        key: usize,
        right: bool,
        any: bool,
    },
    End {
        key: usize,
        right: bool,
    },
    GiveUp {
        key: usize,
        at: usize,
    },
    Enter {
        key: usize,
        owner: u8,
        is_reentrant: bool,
    },
    Leave {
        key: usize,
        owner: u8,
    },
    KeepAlive {
        key: usize,
        owner: u8,
    },
}

fn change() -> impl Strategy<Value = Change> {
    let key = 0..KEYS.len();
    prop_oneof![
        4 => (key.clone(), 0..4u8, 100..900u64, prop_oneof![Just(0u64), 1..900u64])
            .prop_map(|(key, owner, ttl_ms, wait_ms)| Change::Acquire { key, owner, ttl_ms, wait_ms }),
        1 => (key.clone(), any::<bool>()).prop_map(|(key, right)| Change::Renew { key, right }),
        1 => (key.clone(), any::<bool>(), any::<bool>())
            .prop_map(|(key, right, any)| Change::Release { key, right, any }),
        1 => (key.clone(), any::<bool>()).prop_map(|(key, right)| Change::End { key, right }),
        1 => (key.clone(), 0..3usize).prop_map(|(key, at)| Change::GiveUp { key, at }),
        4 => (key.clone(), 0..2u8, any::<bool>())
            .prop_map(|(key, owner, is_reentrant)| Change::Enter { key, owner, is_reentrant }),
        2 => (key.clone(), 0..2u8).prop_map(|(key, owner)| Change::Leave { key, owner }),
        1 => (key, 0..2u8).prop_map(|(key, owner)| Change::KeepAlive { key, owner }),
    ]
}

fn command(lock: &Lock, change: &Change, index: u64) -> Command {
    let (at_ms, requester) = (index, requester(index));
    let owner_name = |owner: u8| Arc::<str>::from(format!("o{owner}"));
    let named = |key: usize| Arc::<str>::from(KEYS[key]);
    let token = |key: usize, right: bool| {
        let current = lock.lease(KEYS[key]).map_or(Token(0), |lease| lease.token);
        if right { current } else { Token(current.0 + 1_000) }
    };
    match *change {
        Change::Acquire { key, owner, ttl_ms, wait_ms } => {
            let (key, owner) = (named(key), owner_name(owner));
            Command::Acquire { key, owner, ttl_ms, wait_ms, requester, at_ms }
        }
        Change::Renew { key, right } => {
            let token = token(key, right);
            Command::Renew { key: named(key), token, ttl_ms: Some(77), at_ms }
        }
        Change::Release { key, right, any } => {
            let token = (!any).then(|| token(key, right));
            Command::Release { key: named(key), token, at_ms }
        }
        Change::End { key, right } => {
            let lease = lock.lease(KEYS[key]);
            let renewed = lease.map_or(LogIndex(0), |lease| lease.renewed);
            let end = LeaseEnd { key: named(key), token: token(key, right), renewed };
            let leases = if lease.is_some() && right { vec![end] } else { Vec::new() };
            Command::End { leases, waiters: Vec::new(), at_ms }
        }
        Change::Enter { key, owner, is_reentrant } => {
            let (key, owner) = (named(key), owner_name(owner));
            Command::Enter { key, owner, ttl_ms: 88, is_reentrant, requester, at_ms }
        }
        Change::Leave { key, owner } => {
            Command::Leave { key: named(key), owner: owner_name(owner), at_ms }
        }
        Change::KeepAlive { key, owner } => {
            let (key, owner) = (named(key), owner_name(owner));
            Command::KeepAlive { key, owner, ttl_ms: 99, requester, at_ms }
        }
        Change::GiveUp { key, at } => {
            let queue = lock.queues.get(KEYS[key]);
            let ticket = queue.and_then(|queue| queue.keys().nth(at).copied());
            let waiters = ticket.map(|ticket| (named(key), ticket)).into_iter().collect();
            Command::End { leases: Vec::new(), waiters, at_ms }
        }
    }
}

fn state(lock: &Lock) -> State {
    (lock.leases.clone(), lock.queues.clone())
}

proptest! {
    #[test]
    fn apply_matches_model_and_rows_restore_the_state(
        changes in proptest::collection::vec(change(), 1..60),
    ) {
        let (mut lock, mut model) = (Lock::new(), Model::default());
        let mut tables = testkit::Tables::default();
        let mut greatest: BTreeMap<&str, Token> = BTreeMap::new();
        for (at, change) in changes.iter().enumerate() {
            let index = LogIndex(at as u64 + 1);
            let command = command(&lock, change, index.0);
            let before: BTreeMap<&str, Option<Token>> =
                KEYS.iter().map(|key| (*key, lock.lease(key).map(|lease| lease.token))).collect();
            let applied = lock.apply(index, &command);
            prop_assert_eq!(&applied.outcome, &model.apply(index, &command), "{:?}", command);
            tables.write(applied.rows);
            for key in KEYS {
                let token = lock.lease(key).map(|lease| lease.token);
                prop_assert_eq!(token, model.current(key));
                if let Some(token) = token.filter(|token| before[key] != Some(*token)) {
                    prop_assert!(greatest.insert(key, token).is_none_or(|last| last < token));
                }
            }
            let waiters: usize = lock.queues.values().map(BTreeMap::len).sum();
            prop_assert_eq!(lock.len(), (lock.leases.len(), waiters));
            prop_assert!(lock.queues.iter().all(|(key, queue)| !queue.is_empty() && lock.leases.contains_key(key)));
        }
        let mut restored = Lock::new();
        // The order of the rows does not matter.
        let pieces: Vec<Row> = tables.rows().into_iter().rev().collect();
        restored.step(Now::START, Input::Restore(pieces));
        restored.step(Now::START, Input::Restored);
        prop_assert_eq!(state(&restored), state(&lock));
        prop_assert_eq!(restored.len(), lock.len());
    }

    #[test]
    fn published_views_match_held_locks(changes in proptest::collection::vec(change(), 1..60)) {
        let mut lock = Lock::new();
        let mut views = BTreeMap::new();
        for (at, change) in changes.iter().enumerate() {
            let index = at as u64 + 1;
            let command = command(&lock, change, index);
            lock.apply(LogIndex(index), &command);
            while let Some(output) = lock.poll() {
                match output {
                    Output::Publish(ViewUpdate::Held(view)) => { views.insert(view.key.clone(), view); }
                    Output::Publish(ViewUpdate::Free(key)) => { views.remove(&key); }
                    Output::Event(..) => {}
                    other => prop_assert!(false, "{:?}", other),
                }
            }
            prop_assert_eq!(views.len(), lock.leases.len());
            for (key, view) in &views {
                prop_assert_eq!(&view.lease, &lock.leases[key]);
                prop_assert_eq!(view.waiters, lock.queues.get(key).map_or(0, BTreeMap::len));
            }
        }
    }

    /// With random delays of the log and changes of the leader, every waiter gets one reply, no
    /// lock stays held, and the leader keeps no timers.
    #[test]
    fn all_locks_and_waiters_end_eventually(
        steps in proptest::collection::vec((0..6u8, 0..3usize, 0..4u64, 1..900u64), 1..50),
    ) {
        let mut cluster = Cluster::new(3);
        let mut requests = Vec::new();
        for (what, node, who, millis) in steps {
            match what {
                0 | 1 => requests.push(cluster.ask(connection(node, who), Request::Acquire {
                    key: KEYS[usize::from(what)].into(),
                    owner: format!("{node}.{who}").into(),
                    ttl: Duration::from_millis(100 + millis),
                    wait: Duration::from_millis(millis),
                })),
                2 => cluster.lead(node),
                3 if !cluster.pending.is_empty() => cluster.lose(who as usize % cluster.pending.len()),
                4 if !cluster.pending.is_empty() => cluster.commit(who as usize % cluster.pending.len()),
                5 if who == 3 && !cluster.pending.is_empty() => cluster.give_up(0),
                _ => cluster.advance(Duration::from_millis(millis), who % 2 == 0),
            }
        }
        cluster.advance(Duration::from_secs(60), true);
        for requester in requests {
            let answers = cluster.replies.iter().filter(|(to, ..)| *to == requester).count();
            prop_assert_eq!(answers, 1, "{:?}", requester);
        }
        for node in &cluster.nodes {
            prop_assert_eq!(node.len(), (0, 0));
            prop_assert_eq!(node.timers_len(), 0);
            prop_assert_eq!(node.deadline(), None);
        }
    }
}

#[test]
fn full_tables_reject_new_locks_and_waiters() {
    let mut lock = Lock::new();
    let acquire = |key: String, id: u64, wait_ms: u64| Command::Acquire {
        key: key.into(),
        owner: format!("o{id}").into(),
        ttl_ms: 1_000,
        wait_ms,
        requester: requester(id),
        at_ms: 0,
    };
    for id in 1..=crate::WAITERS_PER_LOCK_MAX as u64 + 1 {
        lock.apply(LogIndex(id), &acquire("k".into(), id, 1));
    }
    let outcome = lock.apply(LogIndex(9_000), &acquire("k".into(), 9_000, 1)).outcome;
    let limit = crate::WAITERS_PER_LOCK_MAX;
    assert_eq!(outcome, Some(Outcome::Full { what: "waiters of this lock", limit }));
    for id in 1..crate::LOCKS_MAX as u64 {
        lock.apply(LogIndex(10_000 + id), &acquire(id.to_string(), 10_000 + id, 0));
        lock.outputs.clear();
    }
    let outcome = lock.apply(LogIndex(200_000), &acquire("one more".into(), 200_000, 0)).outcome;
    assert_eq!(outcome, Some(Outcome::Full { what: "locks", limit: crate::LOCKS_MAX }));
    // After a restore, the timers are set in several steps.
    lock.reset_timers();
    lock.step(Now::START, Input::Restore(Vec::new()));
    lock.step(Now::START, Input::Restored);
    assert!(lock.timers_len() < crate::LOCKS_MAX / 10);
    let mut steps = 0;
    while lock.deadline().is_some_and(|due| due <= Now::START.instant) {
        lock.step(Now::START, Input::Wake);
        steps += 1;
    }
    assert!(steps > 100, "{steps}");
    assert_eq!(lock.timers_len(), crate::LOCKS_MAX + crate::WAITERS_PER_LOCK_MAX);
}

#[test]
fn invalid_row_stops_the_node() {
    for (table, key, value) in [
        (0, b"k".to_vec(), None),
        (0, b"k".to_vec(), Some(Vec::new())),
        (0, b"k".to_vec(), Some(vec![2, 0])),
        (1, b"k".to_vec(), Some(vec![1, 200])),
        (2, b"k".to_vec(), Some(vec![1])),
    ] {
        let mut lock = Lock::new();
        lock.step(Now::START, Input::Restore(vec![Row { table, key, value }]));
        assert!(matches!(lock.poll(), Some(Output::Halt(_))), "table {table}");
    }
}
