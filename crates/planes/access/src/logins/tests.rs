//! Attempts to beat the limits.

use super::{known_addresses::ADDRESSES_PER_USER_MAX, *};
use crate::User;
use proptest::prelude::*;

const RIGHT: u32 = 0;
const HOME: &str = "10.0.0.1";
const DAY_S: u64 = 86_400;

/// A node with the user `ann`.
struct Node {
    logins: Logins,
    view: View,
    now: Now,
    verifier: Verifier,
}

fn attempt(user: &str, address: &str, password: u32) -> LoginAttempt {
    let password = PasswordDigest(u128::from(password).to_be_bytes());
    LoginAttempt { user: user.into(), address: address.into(), password }
}

fn address(number: u32) -> String {
    core::net::Ipv4Addr::from_bits(0x0b00_0000 + number).to_string()
}

impl Node {
    fn new(verifier: Verifier) -> Self {
        let mut view = View::empty();
        view.users.insert("ann".into(), User::new("hash".into()));
        let logins = Logins { guesses_max: 1000, ..Logins::new(FAILURES_MAX) };
        Self { logins, view, now: Now { instant: Instant::START, unix_ms: 1 }, verifier }
    }

    fn wait(&mut self, seconds: u64) {
        self.now = self.now.after(Duration::from_secs(seconds));
    }

    fn begin(&mut self, user: &str, address: &str, password: u32) -> Reply {
        self.logins.begin(self.now, &self.view, &attempt(user, address, password), self.verifier)
    }

    /// Runs a whole check. Returns whether the client learns its outcome.
    fn check(&mut self, user: &str, address: &str, password: u32) -> bool {
        let reply = self.begin(user, address, password);
        let attempt = attempt(user, address, password);
        if reply == Reply::Proceed && password == RIGHT {
            self.logins.succeed(self.now, &self.view, &attempt);
        } else if reply == Reply::Proceed {
            self.logins.fail(self.now.instant, &attempt);
        }
        reply.limit().is_none()
    }

    /// Sends 2000 wrong passwords. Returns the number of outcomes.
    fn attack(&mut self, user: &str, address: impl Fn(u32) -> String) -> usize {
        (1..=2000).filter(|&number| self.check(user, &address(number), number)).count()
    }

    fn knows(&self, address: &str) -> bool {
        self.logins.known.contains("ann", ClientNetwork::of(address), self.now.unix_ms)
    }
}

#[test]
fn delayed_reply_does_not_depend_on_password() {
    for verifier in [Verifier::Local, Verifier::Directory] {
        let mut node = Node::new(verifier);
        node.check("ann", HOME, RIGHT);
        let pending = 9999;
        node.begin("ann", HOME, pending);
        assert_eq!(node.attack("ann", |_| HOME.into()), 4);
        for password in [RIGHT, 1, pending, 5000] {
            assert_eq!(
                node.begin("ann", HOME, password),
                Reply::TooManyFailures { retry_after: MINUTE }
            );
        }
    }
}

#[test]
fn pending_attempts_count() {
    let mut node = Node::new(Verifier::Local);
    assert_eq!((1..100).filter(|&it| node.begin("ann", HOME, it) == Reply::Proceed).count(), 5);
}

#[test]
fn fleet_with_one_password_counts_once() {
    let mut node = Node::new(Verifier::Local);
    for pod in 0..500 {
        assert_eq!(node.begin("ann", &address(pod), RIGHT), Reply::Proceed);
        assert_eq!(node.begin("ann", HOME, RIGHT), Reply::Proceed);
        assert!(node.check("ann", &address(pod), 7), "an outdated password");
    }
    assert_eq!(node.logins.guesses.len(), 4);
}

#[test]
fn spellings_and_ipv6_prefix_share_a_limit() {
    let attack = |address: fn(u32) -> String| Node::new(Verifier::Local).attack("ann", address);
    assert_eq!(attack(|it| format!("2001:db8::{it:x}:0:0:1")), 5);
    assert_eq!(attack(|it| [HOME, "::ffff:10.0.0.1"][it as usize % 2].into()), 5);
    assert_eq!(attack(|it| format!("junk{it}")), 5);
    assert_eq!(attack(|it| format!("2001:db8:0:{it:x}::1")), 15);
}

#[test]
fn distributed_attack_delays_only_new_addresses() {
    let mut node = Node::new(Verifier::Local);
    node.view.users.insert("eve".into(), User::new("hash".into()));
    node.check("ann", HOME, RIGHT);
    assert_eq!(node.attack("ann", address), 15);
    assert!(node.check("ann", HOME, RIGHT));
    assert!(node.check("ann", "::1", RIGHT));
    assert!(node.check("eve", "10.0.0.2", RIGHT));
    assert!(!node.check("ann", "10.0.0.2", RIGHT), "known only for another user");
    assert_eq!(node.attack("nobody", address), 15, "like an existing user");
}

#[test]
fn junk_names_neither_reset_nor_delay_users() {
    for (verifier, victim) in [(Verifier::Local, "ann"), (Verifier::Directory, "newcomer")] {
        let mut node = Node::new(verifier);
        assert_eq!(node.attack(victim, |_| HOME.into()), 5);
        for number in 1..5000 {
            node.check(&format!("junk{number}"), &address(number), number);
        }
        assert!(!node.check(victim, HOME, RIGHT));
        assert!(node.check("ann", "10.0.0.2", RIGHT));
        assert!(node.logins.guesses.len() + node.logins.decoys.len() < 1020);
        node.wait(3600);
        assert!(node.check(victim, HOME, RIGHT));
    }
}

#[test]
fn one_address_cannot_block_first_directory_logins() {
    let mut node = Node::new(Verifier::Directory);
    assert_eq!((1..5000).filter(|&it| node.check(&format!("junk{it}"), HOME, it)).count(), 100);
    assert!(node.check("newcomer", "10.0.0.2", RIGHT));
}

#[test]
fn directory_result_is_reused_for_one_minute() {
    let mut node = Node::new(Verifier::Directory);
    for (password, reused) in [(RIGHT, Reply::KnownRight), (1, Reply::KnownWrong)] {
        node.check("ann", HOME, password);
        node.wait(59);
        assert_eq!(node.begin("ann", HOME, password), reused);
        node.wait(1);
        assert_eq!(node.begin("ann", HOME, password), Reply::Proceed);
    }
}

#[test]
fn only_a_new_password_resets_the_count() {
    let mut node = Node::new(Verifier::Local);
    node.attack("ann", address);
    for (hash, resets) in [("hash", false), (NO_PASSWORD, false), ("new", true)] {
        node.logins.follow(&node.view, &Edit::PutUser("ann".into(), User::new(hash.into())), 0);
        assert_eq!(node.check("ann", HOME, RIGHT), resets);
    }
}

#[test]
fn known_address_ends_by_age_deletion_or_eviction() {
    let mut node = Node::new(Verifier::Local);
    node.check("ann", HOME, RIGHT);
    node.wait(29 * DAY_S);
    assert!(node.knows(HOME));
    node.wait(DAY_S);
    assert!(!node.knows(HOME));
    node.check("ann", HOME, RIGHT);
    for (deleted_ms, stays) in [(1, true), (node.now.unix_ms, false)] {
        node.logins.follow(&node.view, &Edit::DropUser("ann".into()), deleted_ms);
        assert_eq!(node.knows(HOME), stays);
    }
    for number in (0..).take(ADDRESSES_PER_USER_MAX + 1) {
        node.wait(1);
        node.check("ann", &address(number), RIGHT);
    }
    assert!(!node.knows(&address(0)) && node.knows(&address(1)));
}

fn assert_bound(times: &[Instant], per_minute: usize, per_hour: usize) {
    for (limit, window) in [(per_minute, MINUTE), (per_hour, 60 * MINUTE)] {
        assert!(times.windows(limit + 1).all(|it| it[limit].since(it[0]) >= window));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// Address 0 is a NAT that the attacker shares with a real client.
    #[test]
    fn no_schedule_exceeds_the_bound(steps in prop::collection::vec((0..6u64, 0..6u32, any::<bool>()), 2000)) {
        let mut node = Node::new(Verifier::Local);
        let mut outcomes = vec![Vec::new(); 6];
        for (password, (pause, source, is_abandoned)) in (1..).zip(steps) {
            node.wait(pause);
            node.check("ann", &address(0), RIGHT);
            let is_answered = if is_abandoned {
                node.begin("ann", &address(source), password) == Reply::Proceed
            } else {
                node.check("ann", &address(source), password)
            };
            if is_answered {
                outcomes[source as usize].push(node.now.instant);
            }
        }
        for times in &outcomes {
            assert_bound(times, 5, 30);
        }
        let mut from_new = outcomes[1..].concat();
        from_new.sort();
        prop_assert!(from_new.len() > 90);
        assert_bound(&from_new, 15, 90);
    }
}
